//! The check of the clients' history.

use super::excuses::{clock_excuse, doubted_reads};
use super::{Cluster, HistoryResult, Responses};
use crate::check::{CheckKind, PropertyId, Verdict, Violation};
use crate::plan::guarantee::EVENTUAL;
use crate::result::reason::Reason;
use crate::result::table::Finding;

const NO_VALUES: &str = "no operation returned a value, so no write was read back; add reads to the workload";

pub(super) fn run_checker(cluster: &Cluster<'_>, responses: Responses<'_>) -> HistoryResult {
    cluster.history.check(cluster.plan, responses)
}

/// Returns the violation among the responses that no clock can explain, if there is one.
fn without_doubted_reads(cluster: &Cluster<'_>, violation: Violation) -> Violation {
    if cluster.plan.checks_beyond_assumptions() {
        return violation;
    }
    match doubted_reads(cluster, &violation).map(|doubted| doubted.verdict_without) {
        Some(Verdict::Violation(other)) => other,
        _ => violation,
    }
}

/// Explains the violation that the online check has found. Returns `None` if the clocks may be to
/// blame, because violations of other kinds may still come.
pub(super) fn confirm_wrong_response(cluster: &Cluster<'_>) -> Option<Finding> {
    let verdict = run_checker(cluster, Responses::All).verdict;
    let is_checked = !cluster.plan.disables(CheckKind::Linearizability.name());
    assert!(verdict != Verdict::Pass || !is_checked, "the online history check contradicts the offline check");
    let Verdict::Violation(violation) = verdict else { return None };
    let violation = without_doubted_reads(cluster, violation);
    if !cluster.plan.checks_beyond_assumptions() && clock_excuse(cluster, &violation).is_some() {
        return None;
    }
    Some(Finding::broken(violation))
}

/// Returns whether the history so far violates a property that is not disabled.
pub(super) fn has_wrong_response(cluster: &Cluster<'_>) -> bool {
    if !cluster.plan.check.linearizable {
        return false;
    }
    cluster.state.set_checking(true);
    let verdict = run_checker(cluster, Responses::All).verdict;
    cluster.state.set_checking(false);
    matches!(verdict, Verdict::Violation(wrong) if !cluster.plan.disables(&wrong.signature()))
}

/// Checks the history of a run that has ended. A part of a history can only be wrong.
pub(super) fn check(cluster: &Cluster<'_>, is_cut_short: bool) -> Vec<Finding> {
    let HistoryResult { verdict, is_of_workload } = run_checker(cluster, Responses::All);
    let properties = properties(cluster, is_of_workload).into_iter();
    let reason = match verdict {
        Verdict::Violation(violation) if cluster.plan.disables(&violation.signature()) => {
            Reason::nothing_compared(format!("its check ended at {}, which is disabled", violation.signature()))
        }
        Verdict::Violation(violation) => return vec![Finding::broken(without_doubted_reads(cluster, violation))],
        Verdict::AssumptionExceeded(_) | Verdict::Inconclusive(_) => return Vec::from_iter(Finding::of(verdict)),
        Verdict::Pass if is_cut_short => return Vec::new(),
        Verdict::Pass if cluster.history.has_returned_data() => return properties.map(Finding::held).collect(),
        Verdict::Pass if cluster.coverage.completed_ops == 0 => Reason::nothing_compared("no operation completed"),
        Verdict::Pass => Reason::nothing_compared(NO_VALUES),
    };
    properties.map(|property| Finding::open(property, reason.clone())).collect()
}

/// Returns the properties that the checker has decided.
fn properties(cluster: &Cluster<'_>, is_of_workload: bool) -> Vec<PropertyId> {
    let plan = cluster.plan;
    let mut properties = Vec::new();
    if let Some(hosting) = cluster.hosting() {
        let enabled = hosting.history_invariants.iter().filter(|name| plan.check.enables(name));
        properties.extend(enabled.map(|name| PropertyId::invariant(name)));
    }
    match plan.consistency_property() {
        // The replicas of other protocols are compared directly.
        Some(EVENTUAL) if cluster.hosted.is_none() => {}
        Some(name) => properties.push(PropertyId { check: CheckKind::Consistency, name: name.to_owned().into() }),
        // The operations only start the commands.
        None if cluster.has_test_commands() => {}
        None if cluster.hosting().is_some_and(|hosting| hosting.has_only_invariants) => {}
        None if cluster.history.has_transactions() => properties.push(PropertyId::whole(CheckKind::Isolation)),
        None if is_of_workload => {}
        None => properties.push(PropertyId::whole(CheckKind::Linearizability)),
    }
    properties
}
