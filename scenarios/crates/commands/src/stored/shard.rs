//! Converts the shards of sweeps. An old one is recognized by the form of its coverage.

use serde_json::{Value, json};
use shaketable_sim::result::Coverage;
use shaketable_text::Check;
use shaketable_text::stored::violation::upgrade_violation;

use crate::stored::{coverage, notice, results};

/// Converts the lines of an old shard, without the last. Returns `None` if they are anything else.
pub(crate) fn upgrade(body: &str) -> Option<String> {
    let mut lines = body.lines().map(str::parse::<Value>);
    let (mut head, first) = (lines.next()?.ok()?, lines.next()?.ok()?);
    let rest = lines.collect::<Result<Vec<Value>, _>>().ok()?;
    let parts = Vec::from_iter([first].into_iter().chain(rest));
    if !parts.iter().all(|part| results::is_old(&part["counts"]["coverage"])) {
        return None;
    }
    // No executable is empty, so such shards merge only with each other.
    head.as_object_mut()?.entry("executable").or_insert(json!({ "bytes": 0, "crc32": 0 }));
    let mut text = format!("{head}\n");
    for mut part in parts {
        if coverage::is_old(&part["counts"]["coverage"]) {
            part = upgrade_part(part)?;
        }
        let checks: Vec<Check> = serde_json::from_value(part["terms"]["checks"].clone()).unwrap_or_default();
        let passed = passing_runs(&part["counts"]);
        results::upgrade(part.pointer_mut("/counts/coverage")?, &checks, passed)?;
        text += &format!("{part}\n");
    }
    Some(text)
}

fn passing_runs(counts: &Value) -> u64 {
    let notices = ["inconclusive", "exceeded", "wavering"].map(|key| &counts[key]);
    let others = counts["violations"].as_array().into_iter().flatten().chain(notices);
    let ran = counts["ran"].as_u64().unwrap_or(0);
    others.filter_map(|runs| runs["seeds"].as_u64()).fold(ran, u64::saturating_sub)
}

fn upgrade_part(mut part: Value) -> Option<Value> {
    let mut coverage = coverage::read(&part["counts"]["coverage"])?;
    let terms = part.get_mut("terms")?.as_object_mut()?;
    let must_strike = terms.remove("must-strike").is_some() && terms.get("sought")?.is_null();
    let old = terms.remove("requirements").unwrap_or_default();
    if must_strike || !old.is_null() {
        // The other fields selected some of the stated faults.
        let names_faults = old["no-veto"] == true || old["timed"].get(0).is_some();
        let every_fault = must_strike || names_faults || old["every-fault"] == true;
        terms.insert("requirements".to_owned(), json!({ "fault": old["fault"] == true, "every-fault": every_fault }));
    }
    let counts = &mut part["counts"];
    for group in counts["violations"].as_array_mut().into_iter().flatten() {
        upgrade_violation(group.get_mut("cheapest")?);
    }
    if must_strike && old.is_null() && coverage.evidence.passed == 0 {
        estimate_evidence(counts, &mut coverage);
    }
    counts["coverage"] = json!(coverage);
    notice::upgrade(counts, "seeds")?;
    Some(part)
}

/// A missing fault is a gap in the evidence of passing runs, which the oldest shards do not count.
fn estimate_evidence(counts: &Value, coverage: &mut Coverage) {
    let passed = passing_runs(counts);
    let evidence = &mut coverage.evidence;
    (evidence.passed, evidence.fault_acted) = (passed, passed.min(coverage.faults_acted));
    if coverage.completed_ops > 0 {
        (evidence.has_workload, evidence.workload_completed) = (passed, passed);
    }
}

#[cfg(test)]
mod tests {
    use shaketable_sim::check::PropertyId;
    use shaketable_sim::result::properties::PropertyKind;
    use shaketable_sim::result::table::RunResult;
    use shaketable_sim::result::{NeverStruck, Obstacle};
    use shaketable_text::Evidence;

    use super::*;
    use crate::shards::Sheet;

    const PROGRAMS: &str = include_str!("../../../../tests/stored/programs.shard");
    const FIGURES: &str = include_str!("../../../../tests/stored/figures.shard");

    /// Reads an old shard, and checks that today's form keeps all of it.
    fn read(text: &str) -> Sheet {
        let sheet = Sheet::parse(text).unwrap();
        assert_eq!(Sheet::parse(&sheet.render()).as_ref(), Ok(&sheet));
        assert!(
            sheet.parts.iter().flat_map(|part| part.counts.coverage.milestones.keys()).all(|it| !it.contains('\t'))
        );
        sheet
    }

    #[test]
    fn an_old_shard_keeps_its_properties() {
        let sheet = read(PROGRAMS);
        let property = |name| sheet.parts.iter().find_map(|part| part.counts.coverage.property(name)).unwrap();
        let issued = property("assertion/a number is issued");
        assert_eq!((issued.kind, issued.location), (Some(PropertyKind::Reachable), "user.py:1 in main"));
        assert!(issued.hits > 0 && property("assertion/numbers increase").disabled);
    }

    #[test]
    fn a_shard_without_tables_keeps_what_has_held() {
        let part = read(include_str!("../../../../tests/stored/untabled.shard")).parts.remove(0);
        let held = Vec::from_iter(part.counts.coverage.evidence.results.with(RunResult::Held));
        assert_eq!(held.len(), 17);
        assert!(held.contains(&(&PropertyId::SERVICE, 2)) && held.iter().all(|(_, runs)| *runs == 2), "{held:?}");
    }

    #[test]
    fn an_old_shard_keeps_its_evidence_and_its_requirements() {
        let part = read(FIGURES).parts.remove(0);
        assert_eq!((part.counts.coverage.evidence.passed, part.counts.coverage.evidence.fault_acted), (3, 3));
        assert_eq!(json!(part.terms)["requirements"], json!({ "fault": true, "every-fault": true }));
    }

    #[test]
    fn a_fault_that_must_strike_prevents_a_pass_without_stored_evidence() {
        let never_struck = vec![NeverStruck { number: 1, kind: "crash".into(), reason: Obstacle::NoTarget }];
        let mut coverage = json!(Coverage { completed_ops: 5, never_struck, ..Coverage::default() });
        coverage.as_object_mut().unwrap().remove("evidence");
        let terms = json!({ "must-strike": 1, "sought": null });
        let part = upgrade_part(json!({ "terms": terms, "counts": { "ran": 2, "coverage": coverage } })).unwrap();
        let mut coverage: Coverage = serde_json::from_value(part["counts"]["coverage"].clone()).unwrap();
        coverage.evidence.requires_every_fault = part["terms"]["requirements"]["every-fault"] == true;
        assert!(Evidence(&coverage).is_insufficient());
    }
}
