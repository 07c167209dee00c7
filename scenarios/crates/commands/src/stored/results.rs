//! Converts evidence without `results`, which counts only the properties that have not held.

use serde_json::{Map, Value, json};
use shaketable_sim::check::PropertyId;
use shaketable_sim::result::reason::{Reason, ReasonKind};
use shaketable_sim::result::table::{ResultCounts, RunResult};
use shaketable_sim::result::total::CountsBy;
use shaketable_text::stored::results::{UNOBSERVED, add_open, imply_held};
use shaketable_text::{Check, Stage};

/// Returns whether a coverage has no results of properties.
pub(super) fn is_old(coverage: &Value) -> bool {
    coverage["evidence"].get("results").is_none()
}

pub(super) fn lost_quorum() -> RunResult {
    RunResult::Open(Reason::new(ReasonKind::LostQuorum, "the quorum was lost", ""))
}

fn take<T: Default + serde::de::DeserializeOwned>(evidence: &mut Map<String, Value>, key: &str) -> Option<T> {
    evidence.remove(key).map_or(Some(T::default()), |value| serde_json::from_value(value).ok())
}

/// Converts such a coverage, in which this many runs have passed. Returns `None` if it is invalid.
pub(super) fn upgrade(coverage: &mut Value, checks: &[Check], passed: u64) -> Option<()> {
    let has_served = coverage["completed-ops"].as_u64() > Some(0);
    let has_candidate = coverage["milestones"]["candidate"].as_u64() > Some(0);
    let evidence = coverage.get_mut("evidence")?.as_object_mut()?;
    let mut results: ResultCounts = take(evidence, "results")?;
    for (key, result) in
        [("broken", RunResult::Excused), ("also-broken", RunResult::Violated), ("undecided", lost_quorum())]
    {
        for (signature, runs) in take::<CountsBy<String>>(evidence, key)?.iter() {
            results.add_runs(PropertyId::parse(signature)?, result.clone(), runs);
        }
    }
    for ((signature, why), runs) in take::<CountsBy<(String, String)>>(evidence, "open")?.iter() {
        add_open(&mut results, signature, why.clone(), runs);
    }
    let unobserved: u64 = take(evidence, "recovery-unobserved")?;
    if unobserved >= passed {
        add_open(&mut results, "liveness/service", UNOBSERVED.to_owned(), unobserved);
    }
    evidence.remove("sequence-completed");
    let completed: CountsBy<Stage> = take(evidence, "completed")?;
    let completed = |stage| if stage == Stage::History && !has_served { 0 } else { passed + completed.get(&stage) };
    imply_held(&mut results, checks, &completed);
    evidence.insert("results".to_owned(), json!(results));
    if let Some(remarks) = evidence.get_mut("remarks").and_then(Value::as_array_mut) {
        let needs_candidates = |entry: &Value| entry[0]["effect"] == "listed-without-candidates";
        remarks.retain(|entry| !(has_candidate && needs_candidates(entry)));
        for entry in remarks.iter_mut().filter(|entry| needs_candidates(entry)) {
            entry[0]["effect"] = "listed".into();
        }
    }
    Some(())
}
