//! At the level `eventual`, checks that the cluster at rest has [lost](lost_writes) no write.

use std::ops::Range;

use super::Cluster;
use super::convergence;
use super::health::Health;
use super::recovery::Scope;
use crate::base::time::{Instant, Ppm, Span};
use crate::check::lost_writes::{self, LOST_WRITE, Report, Rest, SIGNATURE};
use crate::check::{CheckKind, PropertyClass, PropertyId, Violation};
use crate::plan::Plan;
use crate::plan::guarantee::EVENTUAL;
use crate::result::reason::Reason;
use crate::result::table::Finding;
use crate::spec::Spec;
use crate::spec::any::Any;
use crate::spec::history::Outcome;

pub(super) const PROPERTY: PropertyId = PropertyId::new(CheckKind::Consistency, LOST_WRITE);

/// The faults after which a session's earlier write may get the later version.
const REORDERING_FAULTS: [&str; 4] = ["clock-jump", "clock-drift", "duplicate", "redeliver"];

pub(super) fn is_checked(plan: &Plan) -> bool {
    plan.level() == Some(EVENTUAL) && !plan.disables(SIGNATURE)
}

/// Returns why a correct store may lack a write that only some of its nodes had.
pub(super) fn obstacle(cluster: &Cluster<'_>, scope: &Scope) -> Option<&'static str> {
    let has_loss = |node| cluster.has_lost_data(node) || !cluster.loss_faults(node).is_empty();
    if cluster.plan.checks_beyond_assumptions() {
        None
    } else if cluster.nodes().any(has_loss) {
        Some("a disk that lost data may have held the only copy of a write")
    } else if scope.spares_degraded() || Health::expected(cluster).has_failures() {
        Some("a permanent fault may hide the only copy of a write")
    } else {
        None
    }
}

/// Compares the writes with the reads at rest. `audit` is their period, unless hosted nodes have
/// their own.
pub(super) fn find(cluster: &Cluster<'_>, audit: Option<Range<Instant>>) -> Report {
    let plan = cluster.plan;
    let (period, delay) = match (audit, cluster.final_reads_start(), plan.heal) {
        (Some(period), ..) => (period, Span::ZERO),
        (None, Some(since), _) => (since..Instant::MAX, Span::ZERO),
        // The script of a hosted node has its own reads.
        (None, None, Some(heal)) => (heal.at + heal.within..Instant::MAX, heal.within),
        (None, None, None) => (Instant::MAX..Instant::MAX, Span::ZERO),
    };
    let is_reordered = cluster.state.faults().iter().any(|fault| REORDERING_FAULTS.contains(&fault.kind));
    let rest = Rest {
        period,
        delay,
        timeout: plan.clients.timeout,
        give_up: plan.clients.give_up,
        has_session_order: !is_reordered && plan.network.duplicate == Ppm::ZERO,
    };
    lost_writes::check(&cluster.history.built_in(), &rest)
}

/// Returns the result of the check.
pub(super) fn result(cluster: &Cluster<'_>, scope: &Scope, audit: Option<Range<Instant>>) -> Finding {
    let open = |why| Finding::open(PROPERTY, Reason::nothing_compared(why));
    if let Some(why) = obstacle(cluster, scope) {
        return open(why);
    }
    let has_read_all = cluster.hosted.is_some() || audit.as_ref().is_some_and(|period| period.end < Instant::MAX);
    let report = find(cluster, audit);
    if has_read_all && let Some(violation) = report.lost {
        // Unless the replicas are known to agree, a slow one may still have the write.
        let have_converged = cluster.hosted.is_none() && convergence::is_checked(cluster);
        let class = if have_converged { PropertyClass::Safety } else { PropertyClass::FinalReads };
        return Finding::broken(Violation { class, ..violation });
    }
    let history = cluster.history.built_in();
    if !report.open.is_empty() {
        open("a written key could not be read at rest")
    } else if !history.iter().any(|it| !Any::is_read(&it.op) && matches!(it.outcome, Outcome::Ok { .. })) {
        open("no write was acknowledged")
    } else {
        Finding::held(PROPERTY)
    }
}
