//! The properties that the page of a run lists.

use serde_json::Value;
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::check::CHECKS;
use shaketable_sim::plan::guarantee::LEVELS;
use shaketable_text::recording::Recording;
use shaketable_text::recording::shown::Property;
use shaketable_text::{Check, CheckResult, Stage, Verdicts, stored};

use crate::scenario::tables::Tables;

/// Returns the properties of a run, each with its result.
pub(super) fn properties(recording: &Recording, checks: Option<Vec<Check>>, tables: &Tables) -> Vec<Property> {
    let name = recording.about.protocol.split('/').next().unwrap_or_default();
    let protocol = tables.protocols.iter().find(|protocol| protocol.name == name);
    let invariants = protocol.map_or(&[][..], |protocol| &protocol.properties);
    let mut checks = checks.unwrap_or_else(|| {
        let after_heal = protocol.map_or(&[][..], |protocol| protocol.after_heal);
        stored::trace::implied_checks(&recording.about.unchecked, invariants.iter().map(|known| known.name), after_heal)
    });
    let (verdict, violation) = (recording.outcome.as_ref().map(|outcome| &*outcome.verdict), recording.violation());
    // The operations of a custom workload decide which check its history gets.
    if violation.is_some_and(|violation| violation.signature.starts_with("isolation/")) {
        checks
            .iter_mut()
            .filter(|check| check.stage == Stage::History)
            .for_each(|check| check.name = "isolation".into());
    }
    checks.compact_sort_by_key(|check| check.name.starts_with("invariant/"));
    let mut results = recording.results.clone();
    // A page shows the invariants moment by moment, and these have held until the violation.
    let is_complete = |stage| verdict == Some("pass") || (violation.is_some() && stage == Stage::Event);
    stored::results::imply_held(&mut results, &checks, &|stage| is_complete(stage).into());
    let runs = Verdicts {
        runs: 1,
        violations: violation.iter().map(|violation| &*violation.signature).collect(),
        excused: verdict == Some("assumption-exceeded"),
        results: &results,
    };
    let property = |check: &Check| {
        let (name, result) = (check.short_name(), check.result(&runs));
        let docs = invariants.iter().map(|known| (known.name, known.doc)).chain(CHECKS.iter().copied());
        let subject = name.strip_prefix("consistency/").unwrap_or(name);
        let doc = docs.chain(LEVELS.iter().copied()).find(|(known, _)| *known == subject).map_or("", |(_, doc)| doc);
        Property {
            name: if name == "panic" { "no-panic" } else { name }.to_owned(),
            doc: match &result {
                CheckResult::NotChecked(why) => format!("Not tested: {why}. The property: {doc}"),
                _ => doc.to_owned(),
            },
            checked: !matches!(result, CheckResult::NotChecked(_)),
            broken: violation.filter(|_| result == CheckResult::Violated).map(|violation| violation.at),
        }
    };
    checks.iter().map(property).collect()
}

/// Returns the properties that programs have reported, starting with that of the verdict.
pub(super) fn reported_properties(footer: &Value, recording: &Recording) -> Vec<Property> {
    let property = |row: &Value| {
        let notes: Vec<&str> = ["kind", "location", "why"].iter().filter_map(|key| row[key].as_str()).collect();
        Property {
            name: row["name"].as_str().unwrap_or_default().to_owned(),
            doc: notes.join("; "),
            checked: row["why"].is_null(),
            broken: recording.violation().filter(|_| row["result"] == "violated").map(|found| found.at),
        }
    };
    let mut properties: Vec<Property> = footer["checks"].as_array().into_iter().flatten().map(property).collect();
    properties
        .compact_sort_by_key(|property| recording.violation().is_none_or(|found| found.signature != property.name));
    properties
}
