//! The checks that only hosted nodes need, because their state is hidden and their setup may be
//! wrong.

pub(crate) mod indexes;

use std::collections::BTreeSet;

use super::Cluster;
use super::health::{CutOff, Grade, Health};
use super::membership::Membership;
use super::output::Draft;
use super::recovery::{Recovery, Scope};
use crate::base::id::{Endpoint, NodeId};
use crate::base::time::{Instant, Span};
use crate::check::{Abort, Indecision, PropertyClass, PropertyId, Verdict};
use crate::facts::Role;
use crate::node::hosted::{NeededFor, Requirement, final_reads_start};
use crate::result::table::{Finding, Table};

pub(crate) use indexes::AppliedIndexes;

/// Fewer writes may all fail by chance.
const MIN_FAILURES: usize = 5;

/// The time in which a hosted node must refuse damaged data after its start, or else is compared.
const VERIFICATION: Span = Span::secs(10);

/// Returns the planned duration of the final reads.
pub(super) fn read_window(cluster: &Cluster<'_>) -> Span {
    cluster.plan.clients.give_up + cluster.plan.clients.timeout
}

/// Returns the number of final reads that the running nodes have yet to answer.
pub(super) fn missing_reads(cluster: &Cluster<'_>) -> usize {
    let is_running = |node: NodeId| cluster.node(node).is_running();
    cluster.final_reads_start().and_then(|since| cluster.history.count_missing_reads(since, &is_running)).unwrap_or(0)
}

/// Returns whether clients are busy with final reads from nodes that need not serve them.
pub(super) fn reads_only_outside(cluster: &Cluster<'_>, core: &BTreeSet<NodeId>) -> bool {
    let Some(since) = cluster.final_reads_start().filter(|&start| start <= cluster.now) else { return false };
    missing_reads(cluster) > 0 && cluster.history.count_missing_reads(since, &|node| core.contains(&node)) == Some(0)
}

/// Returns whether hosted nodes without any fault have served until the end of their workload. If a
/// check then lacks some operation, the client is more likely at fault than the cluster.
pub(super) fn has_served_without_faults(cluster: &Cluster<'_>, recovery: &Recovery) -> bool {
    let (served, end) = (recovery.last_served(), cluster.now.min(final_reads_start(cluster.plan)));
    let has_served = served > recovery.scope.healed_at() && served + read_window(cluster) >= end;
    cluster.hosted.is_some() && !cluster.has_effective_fault() && has_served
}

/// Adds the workload's own checks to the final ones, and checks that the scenario has worked as it
/// was meant to.
pub(super) fn review(cluster: &Cluster<'_>, table: &Table, healed_at: Option<Instant>, draft: &mut Draft) {
    let Some(hosting) = cluster.hosting() else { return };
    // A run that has hit a limit has no complete history.
    let is_open = matches!(draft.verdict(table), Verdict::Pass | Verdict::Inconclusive(Indecision { abort: None, .. }));
    if is_open && cluster.plan.check.linearizable {
        let pending = Vec::from_iter(cluster.clients().filter_map(|client| cluster.client(client).pending));
        draft.add(cluster.plan, cluster.history.review(&pending).and_then(Finding::of));
    }
    let verdict = draft.verdict(table);
    let is_missed = |required: &&Requirement| cluster.coverage.milestones.get(required.milestone) == Some(&0);
    let Some(missed) = hosting.required.iter().filter(is_missed).find(|it| is_needed(it, &verdict)) else {
        if verdict == Verdict::Pass {
            let lack = check_final_reads(cluster, healed_at).or_else(|| check_writes(cluster, healed_at));
            draft.add(cluster.plan, lack);
        }
        return;
    };
    draft.has_missed_requirement = true;
    if verdict != Verdict::Pass && missed.needed_for == NeededFor::PassOrStall && cluster.has_effective_fault() {
        let name = missed.milestone;
        draft.notes.push(format!("a run without faults reaches a milestone that this one never did: {name}"));
    } else {
        let why = format!("{} this scenario: {}", Abort::CannotSimulate, missed.otherwise);
        draft.add(cluster.plan, [Finding::Invalid(Indecision { why, abort: Some(Abort::CannotSimulate) })]);
    }
}

/// Returns whether a verdict is wrong if the run has not reached this milestone.
fn is_needed(required: &Requirement, verdict: &Verdict) -> bool {
    match (required.needed_for, verdict) {
        (NeededFor::Pass | NeededFor::PassOrStall, Verdict::Pass) => true,
        (NeededFor::PassOrStall, Verdict::Violation(violation)) => {
            matches!(violation.class, PropertyClass::Liveness | PropertyClass::Recovery)
        }
        (NeededFor::Rejoin, Verdict::Violation(violation)) => violation.property_id() == PropertyId::REJOIN,
        _ => false,
    }
}

/// A healed cluster whose data was not read back has not passed.
fn check_final_reads(cluster: &Cluster<'_>, healed_at: Option<Instant>) -> Option<Finding> {
    healed_at?;
    let missing = missing_reads(cluster);
    let remedy = "raise `give-up` in [clients], or use fewer keys";
    (missing > 0).then(|| Finding::undecided(format!("{missing} final reads did not complete; {remedy}")))
}

/// A cluster that serves only reads has not passed: any history of it is linearizable.
fn check_writes(cluster: &Cluster<'_>, healed_at: Option<Instant>) -> Option<Finding> {
    let since = healed_at.unwrap_or(Instant::ZERO);
    let mut count = 0;
    for write in cluster.history.iter().rev().take_while(|op| op.invoked >= since).filter(|op| !op.is_read) {
        if write.returned {
            return None;
        }
        count += 1;
    }
    (count >= MIN_FAILURES && !cluster.has_test_commands())
        .then(|| Finding::undecided(format!("none of the {count} writes since {since} has succeeded")))
}

/// Returns the nodes that a command can expect to have recovered, and that `asker` can reach. Its
/// requests may be the first that a fault meets, so every fault in force counts. A script cannot be
/// repeated without a slow node, so it gets only the healthy ones.
pub(super) fn select_nodes(
    cluster: &Cluster<'_>,
    scope: &mut Scope,
    asker: Endpoint,
    changing: &BTreeSet<NodeId>,
) -> BTreeSet<NodeId> {
    let health = Health::expected(cluster);
    let cut_off = CutOff::new(cluster, &health, &scope.core(cluster, &health));
    let mut selected = scope.required_nodes(cluster, &health, &cut_off, scope.members());
    // A node may refuse damaged data. If it becomes ready instead, it must not serve them.
    let is_linked = |one: Endpoint, other: NodeId| health.link(one, Endpoint::Node(other)) == Grade::Healthy;
    let serves_despite_loss = |&node: &NodeId| {
        let is_ready = cluster.node(node).is_up && cluster.hosted.is_some_and(|it| it.has_become_ready(node));
        may_serve_damage(cluster, &health, node)
            && is_ready
            && selected.iter().all(|&other| is_linked(Endpoint::Node(node), other))
    };
    selected.extend(Vec::from_iter(cluster.nodes().filter(serves_despite_loss)));
    selected.retain(|&node| is_linked(asker, node) && !changing.contains(&node));
    let membership = Membership::of(cluster);
    for node in cluster.nodes().filter(|node| !selected.contains(node) && membership.includes(*node)) {
        scope.omit(Endpoint::Node(node));
    }
    selected
}

fn may_serve_damage(cluster: &Cluster<'_>, health: &Health, node: NodeId) -> bool {
    let has_refused = cluster.node(node).observation.role == Role::Faulty;
    cluster.is_lost(node) && !has_refused && health.node(node) == Grade::Healthy
}

/// Returns whether the final checks must wait until after `at` for a node that may still refuse
/// damaged data.
pub(crate) fn awaits_verification(cluster: &Cluster<'_>, healed_at: Instant, at: Instant) -> bool {
    let Some(hosted) = cluster.hosted.filter(|it| it.hosting().unlists_exempt_nodes) else { return false };
    cluster.nodes().filter(|&node| cluster.is_lost(node)).any(|node| {
        // The heal restarts a node that is down.
        let start = if cluster.node(node).is_up { hosted.booted_at(node) } else { healed_at };
        at < start + VERIFICATION && may_serve_damage(cluster, &Health::expected(cluster), node)
    })
}
