//! Converts the states of hunts. An old one is recognized by the form of its coverage.

use serde_json::{Value, json};

use super::{coverage, notice};

/// Converts the body of a state file if it is old. Returns `None` if it is old and invalid.
///
/// A hunt takes the cases of another build, but never continues its search. The plans for further
/// runs are therefore dropped: the corpus, and the origins of due runs and of examples.
pub(crate) fn upgrade(body: &mut Value) -> Option<()> {
    if !coverage::is_old(&body["state"]["lanes"][0]["coverage"]) {
        return Some(());
    }
    body["state"]["rest"] = json!([]);
    for lane in body["state"]["lanes"].as_array_mut()? {
        let coverage = coverage::read(&lane["coverage"])?;
        lane["coverage"] = json!(coverage);
        lane.as_object_mut()?.retain(|key, _| key != "trail" && key != "branches");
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
        let mut whole: Value = include_str!("../../tests/stored/votes.hunt").parse().unwrap();
        upgrade(&mut whole["body"]).unwrap();
        let state: State = serde_json::from_str(&whole["body"]["state"].to_string()).unwrap();
        let evidence = &state.lanes[0].coverage.evidence;
        assert!(!state.finds.is_empty() && evidence.passed > 0 && evidence.exempt.by_name().len() == 5);
        assert!(!evidence.command_remedies.is_empty());
        assert!(evidence.remarks.iter().any(|(remark, _)| remark.effect == RemarkEffect::ListedIfAlways));
    }
}
