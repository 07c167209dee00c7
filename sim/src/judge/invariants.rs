//! The invariants that a protocol checks after each step of a node.

use super::output::Output;
use super::{Cluster, Invariant, describe};
use crate::base::id::NodeId;
use crate::check::invariant::InvariantViolation;
use crate::check::{PropertyId, Violation};
use crate::result::reason::{Reason, ReasonKind};
use crate::result::table::Finding;

/// Describes a violation that was seen at some node, or else after the heal. Keeps the fault on
/// which the protocol blames it, if any.
pub(super) fn violation(
    cluster: &Cluster<'_>,
    output: &mut Output,
    node: Option<NodeId>,
    found: InvariantViolation,
) -> Violation {
    let declared = cluster.declared();
    output.claims.extend(declared.excuse(&found).map(|why| (found.property, why)));
    let doc = declared.doc(found.property);
    describe::invariant_violation(cluster, node, found, doc)
}

fn has_evidence(cluster: &Cluster<'_>, counter: &str) -> bool {
    match counter {
        "completed-writes" => cluster.history.iter().any(|operation| operation.returned && !operation.is_read),
        _ => cluster.coverage.count(counter) > 0,
    }
}

/// Returns the result of an invariant whose check has run without a violation.
pub(super) fn result(cluster: &Cluster<'_>, invariant: &Invariant) -> Finding {
    let property = PropertyId::invariant(invariant.name);
    match (invariant.unchecked, invariant.evidence) {
        (Some(why), _) => Finding::open(property, Reason::new(ReasonKind::NotApplicable, why, "")),
        (None, Some(counter)) if !has_evidence(cluster, counter) => {
            Finding::open(property, Reason::new(ReasonKind::NotApplicable, format!("the run had no `{counter}`"), ""))
        }
        (None, _) => Finding::held(property),
    }
}

/// Returns the results of those among the protocol's invariants that have followed the steps.
pub(super) fn results(cluster: &Cluster<'_>, own: &[Invariant]) -> Vec<Finding> {
    if cluster.nodes().all(|node| cluster.node(node).incarnation == 0) {
        return Vec::new();
    }
    own.iter()
        .filter(|it| !it.is_after_heal && cluster.plan.check.enables(it.name))
        .map(|it| result(cluster, it))
        .collect()
}
