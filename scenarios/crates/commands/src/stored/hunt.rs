//! Converts the states of hunts. An old one is recognized by the form of its coverage.

use serde_json::{Value, json};

use crate::stored::{coverage, notice, results};

/// The parts of a scenario's progress that only plan further runs.
const PLANS: [&str; 9] =
    ["archive", "branches", "classes", "patterns", "races", "requests", "shares", "sites", "trail"];

/// Converts the body of a state file if it is old. Returns `None` if it is old and invalid.
///
/// A hunt takes the cases of another build, but never continues its search. Its plans are therefore
/// dropped, and their types need not read any earlier form.
pub(crate) fn upgrade(body: &mut Value) -> Option<()> {
    upgrade_counts(body)?;
    for lane in body["state"]["lanes"].as_array_mut()?.iter_mut().filter(|lane| results::is_old(&lane["coverage"])) {
        // A state has no list of properties. A report implies those that have held.
        let passed = lane["coverage"]["evidence"]["passed"].as_u64().unwrap_or(0);
        results::upgrade(lane.get_mut("coverage")?, &[], passed)?;
    }
    Some(())
}

fn upgrade_counts(body: &mut Value) -> Option<()> {
    if !coverage::is_old(&body["state"]["lanes"][0]["coverage"]) {
        return Some(());
    }
    body["state"]["rest"] = json!([]);
    for lane in body["state"]["lanes"].as_array_mut()? {
        let coverage = coverage::read(&lane["coverage"])?;
        lane["coverage"] = json!(coverage);
        lane.as_object_mut()?.retain(|key, _| !PLANS.contains(&key.as_str()));
        notice::upgrade(lane, "runs")?;
    }
    Some(())
}

#[cfg(test)]
mod tests {
    use shaketable_sim::result::remark::RemarkEffect;

    use super::*;
    use crate::search::hunt::State;

    #[test]
    fn an_old_state_keeps_its_findings_and_its_evidence() {
        let mut whole: Value = include_str!("../../../../tests/stored/votes.hunt").parse().unwrap();
        whole["body"]["state"]["lanes"][0]["requests"] = json!({ "trials": "of an earlier form" });
        upgrade(&mut whole["body"]).unwrap();
        let state: State = serde_json::from_str(&whole["body"]["state"].to_string()).unwrap();
        let evidence = &state.lanes[0].coverage.evidence;
        assert!(!state.finds.is_empty() && evidence.passed > 0 && evidence.exempt.by_name().len() == 5);
        assert!(!evidence.command_remedies.is_empty());
        assert!(evidence.remarks.iter().any(|(remark, _)| remark.effect == RemarkEffect::ListedIfAlways));
    }
}
