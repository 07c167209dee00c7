//! Decides whether a fault excuses a violation. Two conditions must hold:
//!
//! 1. The fault exceeds the protocol's fault model by enough to matter. This module finds such
//!    faults, from the records that `disks` and `clocks` keep during the run.
//! 2. The violation disappears when the run is repeated with these faults removed, ended by the
//!    heal, or clamped to the model. The engine executes that control run.
//!
//! With `beyond-assumptions` in `[check]`, nothing is excused, and a violation names the fault that
//! meets the first condition.
//!
//! Removing a fault also changes the schedule, so a rare bug may not recur in the repetition. The
//! first condition is therefore strict:
//!
//! - Ignored syncs, a misdirected write and corruption of the newest record explain any violation,
//!   including a panic, if synced data was lost before it. For corruption, a node must also have
//!   booted from that disk.
//! - Wiped or corrupted disks explain any violation if more nodes lost data than the model allows.
//! - Lost disks and permanent faults explain a liveness violation if the remaining nodes are no
//!   quorum at the heal's deadline. So does a membership change of `registry` with plain elections,
//!   in which a removed server can depose every leader.
//! - Clock error beyond `Node::clock_bound` explains the reads that were served from a lease while
//!   the holder's clock was too slow or set back, or another clock was too fast or set forward. The
//!   history must be correct without those reads.
//! - Earlier clock error beyond the fault model explains a liveness violation. It explains any
//!   violation if the protocol tolerates no jumps and has no clock bound.
//! - Clocks that differ by more than the model's skew even without faults explain any violation.
//! - An effective permanent fault explains a property about time if it degrades a node or link, or
//!   if it is a cut that the model excludes. Any explains final reads that differ.
//! - So does a network that loses most round trips.
//! - So does a network or a disk on which a typical round trip outlasts the protocol's timeout.
//! - So do values that take longer than that timeout to replicate.
//! - An effective permanent cut also explains the invariants of a recovered cluster if it leaves
//!   the leader too few of the other nodes, such as chunk servers.

mod clocks;
mod disks;

use super::health::Health;
use super::recovery::Scope;
use super::{Cluster, collapse};
use crate::base::time::{Ppm, Span};
use crate::check::{CheckKind, PropertyClass, Violation};
use crate::faults::{Action, LinkRule};
use crate::node::Excess;
use crate::result::table::Finding;

pub(super) use clocks::{doubted_reads, excuse as clock_excuse};
pub(crate) use disks::LossCause;

/// What the faults of a run have done to its disks and clocks. The engine keeps it.
#[derive(Clone, Default)]
pub(crate) struct FaultLog {
    pub(crate) losses: disks::Losses,
    pub(crate) clocks: clocks::ClockErrors,
}

/// An excuse that meets the first condition.
pub(crate) struct Excuse {
    /// The fault, the node and the consequence, in a sentence.
    pub(crate) why: String,
    /// The changes that bring the run within the fault model. Never empty.
    pub(crate) remedies: Vec<Remedy>,
    /// Whether the violation stands even if the remedies remove it. A control run then only shows
    /// its cause.
    pub(crate) only_explains: bool,
}

/// A change to the faults of a run. Indexes refer to injected faults.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Remedy {
    Remove(usize),
    /// Lets the heal end a permanent fault, so that the run keeps the damage that it has done.
    EndAtHeal(usize),
    LimitDrift(usize, Ppm),
    /// Limits the drift that clocks have without faults.
    LimitBaseDrift(Ppm),
    /// Removes the offsets and the drift that clocks have without faults.
    SynchronizeClocks,
    /// Limits the time that messages and syncs take without faults.
    LimitBaseDelay(Span),
    /// Limits the loss that the network has without faults to that of a healthy link.
    LimitBaseLoss,
    /// Gives the values their own small size.
    UnpadValues,
}

impl Remedy {
    /// Returns the injected fault that it changes, if any.
    pub(crate) fn fault(self) -> Option<usize> {
        match self {
            Remedy::Remove(fault) | Remedy::EndAtHeal(fault) | Remedy::LimitDrift(fault, _) => Some(fault),
            Remedy::LimitBaseDrift(_)
            | Remedy::SynchronizeClocks
            | Remedy::LimitBaseDelay(_)
            | Remedy::LimitBaseLoss
            | Remedy::UnpadValues => None,
        }
    }
}

impl Excuse {
    fn removing(why: String, faults: impl IntoIterator<Item = usize>) -> Option<Excuse> {
        let remedies: Vec<Remedy> = faults.into_iter().map(Remedy::Remove).collect();
        (!remedies.is_empty()).then_some(Excuse { why, remedies, only_explains: false })
    }
}

const RECONFIGURE: &str = "reconfigure";

/// Returns an excuse for a finding, if a fault qualifies. `scope` is `None` before the heal, and
/// `claims` has the explanations that the protocol has given for the violations of its invariants.
pub(super) fn find(
    cluster: &Cluster<'_>,
    scope: Option<&Scope>,
    claims: &[(&str, String)],
    finding: &Finding,
) -> Option<Excuse> {
    if let Finding::LostQuorum(why) = finding {
        return Excuse::removing(why.clone(), scope?.faults_behind_lost_quorum().iter().copied());
    }
    let violation = &finding.failure()?.violation;
    claimed_excuse(cluster, claims, violation)
        .or_else(|| disks::excuse(cluster, violation))
        .or_else(|| degradation_excuse(cluster, scope?, violation))
        .or_else(|| membership_excuse(cluster, violation))
        .or_else(|| clocks::excuse(cluster, violation))
}

/// Returns whether anything but the planned faults may need an excuse.
pub(crate) fn may_exceed_without_faults(cluster: &Cluster<'_>) -> bool {
    let plan = cluster.plan;
    (excludes_membership_changes(cluster) && plan.faults.iter().any(|fault| fault.kind.name == RECONFIGURE))
        || cluster.traits.clock_bound.is_some_and(|bound| plan.clock.drift > bound)
        || cluster.model.is_some_and(|model| model.skew.is_some())
        || slowness_excuse(cluster).is_some()
        || size_excuse(cluster).is_some()
        || plan.is_too_lossy_to_recover()
}

/// Returns whether the protocol has declared that it need not recover from membership changes.
fn excludes_membership_changes(cluster: &Cluster<'_>) -> bool {
    cluster.traits.limits_membership_changes
        && cluster.model.is_some_and(|model| !model.commands.contains(&RECONFIGURE))
}

/// Returns whether the protocol must avoid this violation despite the fault.
fn is_tolerated(cluster: &Cluster<'_>, excess: Excess, violation: &Violation) -> bool {
    violation.class != PropertyClass::Liveness && cluster.declared().tolerates(excess)
}

/// The protocol does not say which injected fault it blames, so the control run removes those that
/// lost data or disturbed clocks, or else all of them.
fn claimed_excuse(cluster: &Cluster<'_>, claims: &[(&str, String)], violation: &Violation) -> Option<Excuse> {
    let is_claimed = |invariant: &str| violation.check == CheckKind::Invariant && violation.property == invariant;
    let (_, why) = claims.iter().rfind(|(invariant, _)| is_claimed(invariant))?;
    let FaultLog { losses, clocks } = cluster.fault_log;
    Excuse::removing(why.clone(), losses.faults().chain(clocks.faults()))
        .or_else(|| Excuse::removing(why.clone(), 0..cluster.state.faults().len()))
}

/// A removed member can depose every leader (Ongaro's thesis §4.2.3), so a protocol may exclude
/// membership changes from the commands that it recovers from.
fn membership_excuse(cluster: &Cluster<'_>, violation: &Violation) -> Option<Excuse> {
    if violation.class != PropertyClass::Liveness
        || cluster.coverage.reconfigurations == 0
        || !excludes_membership_changes(cluster)
    {
        return None;
    }
    let changes = cluster.state.faults().iter().enumerate().filter(|(_, fault)| fault.kind == RECONFIGURE);
    let (_, first) = changes.clone().next()?;
    let why = format!(
        "the command `{RECONFIGURE}` at {} changed the membership, which the fault model excludes with these parameters",
        first.at
    );
    Excuse::removing(why, changes.map(|(index, _)| index))
}

/// A node or link that is neither healthy nor dead can stall any protocol with timeouts, for
/// example as a slow leader that is never replaced. So can a cut link, unless the fault model
/// allows permanent faults. Neither explains a wrong result or a loss of data.
fn degradation_excuse(cluster: &Cluster<'_>, scope: &Scope, violation: &Violation) -> Option<Excuse> {
    // A collapse is measured against the same cluster before its trigger.
    if !violation.class.is_about_time() || violation.property_id() == collapse::PROPERTY {
        return None;
    }
    if cluster.plan.is_too_lossy_to_recover() {
        let loss = cluster.plan.network.loss;
        let why = format!("the network loses {loss} of the messages even after the heal, so no recovery bound applies");
        return Some(Excuse { why, remedies: vec![Remedy::LimitBaseLoss], only_explains: false });
    }
    let blame = |faults: Vec<usize>, effect: &str| {
        let first = &cluster.state.faults()[*faults.first()?];
        let why = format!("the permanent fault `{}` from {} {effect}", first.kind, first.at);
        Some(Excuse { why, remedies: faults.into_iter().map(Remedy::EndAtHeal).collect(), only_explains: false })
    };
    // A queue may have drained since the check that it has failed.
    let degrading = [&Health::observed(cluster).degrading_faults(), scope.degrading_faults()].concat();
    if !degrading.is_empty() {
        return blame(degrading, "degrades part of the cluster without stopping it, so no recovery bound applies");
    }
    let effective = Vec::from_iter(cluster.faults_in_force().filter(|(_, fault, _)| fault.acted > 0));
    let is_cut = |action: &Action| matches!(action, Action::Links { rule: LinkRule::Cut | LinkRule::Hold, .. });
    let cuts = || effective.iter().filter(|(.., action)| is_cut(action)).map(|(index, ..)| *index).collect();
    let excuse = match violation.class {
        PropertyClass::FinalReads => {
            blame(effective.iter().map(|(index, ..)| *index).collect(), "may keep the nodes from converging")
        }
        _ if cluster.model.is_some_and(|model| !model.for_ever) => {
            blame(cuts(), "cuts links, which the fault model allows only temporarily")
        }
        PropertyClass::Recovery if scope.is_service_blocked() => {
            blame(cuts(), "cuts the leader off from nodes that the service needs")
        }
        _ => None,
    };
    excuse.or_else(|| slowness_excuse(cluster)).or_else(|| size_excuse(cluster))
}

/// Blames the size of the values, if heartbeats must wait too long behind a single one.
fn size_excuse(cluster: &Cluster<'_>) -> Option<Excuse> {
    // Unless all nodes share one log, a value may have as few as three replicas.
    let has_one_log = cluster.traits.declares_log && !cluster.traits.several_logs && cluster.kinds.is_empty();
    let replicas = if has_one_log { cluster.plan.nodes } else { cluster.plan.nodes.min(3) };
    let (time, timeout) = (cluster.plan.replication_time(replicas - 1), cluster.protocol_timeout());
    (cluster.hosted.is_none() && time > timeout).then(|| Excuse {
        why: format!(
            "with `value-size` in [clients], one value takes {time} to replicate and outlasts the protocol's \
             timeout of {timeout}, so no recovery bound applies"
        ),
        remedies: vec![Remedy::UnpadValues],
        only_explains: false,
    })
}

/// Blames the network and the disks of a protocol, if they are too slow even without faults.
fn slowness_excuse(cluster: &Cluster<'_>) -> Option<Excuse> {
    let (round_trip, timeout) = (cluster.plan.typical_round_trip(), cluster.protocol_timeout());
    (cluster.hosted.is_none() && round_trip > timeout).then(|| Excuse {
        why: format!(
            "with `delay` in [network] and `sync` in [disk], a round trip takes about {round_trip} and outlasts \
             the protocol's timeout of {timeout}, so no recovery bound applies"
        ),
        remedies: vec![Remedy::LimitBaseDelay(Span::nanos(timeout.as_nanos() / 20))],
        only_explains: false,
    })
}
