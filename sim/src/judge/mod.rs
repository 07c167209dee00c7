//! The judge of a run: the checks, and the table of their results.
//!
//! Each check is a type with its own state. The engine tells the [`Judge`] of events, and lends it
//! a read-only [`Cluster`]. The judge records findings, and returns [`Request`]s.
//!
//! - `invariants`, `elections`, `rules` and `leases` follow the steps of nodes, and `sequence` the
//!   events that a scenario expects.
//! - `progress` requires a connected quorum to serve while faults are active.
//! - `recovery` bounds every wait after the heal, and `snapshot_loop` requires replicas to keep up.
//! - `collapse` requires an overload to end with its trigger, and `storm` that messages do not
//!   multiply.
//! - `convergence` compares the replicas at rest. `audit` then reads the written keys, and
//!   `lost_writes` judges these reads at the level `eventual`.
//! - `history` applies the `checkers`, and `hosted` has the checks that only hosted nodes need.
//! - `ending` decides when these final checks take place, and `excuses` whether a fault may explain
//!   a violation. `conclusion` then records the remaining results.
//! - `health` grades nodes and links, and `membership` knows the quorums.

mod audit;
mod checkers;
mod cluster;
pub(crate) mod collapse;
mod conclusion;
mod convergence;
mod describe;
mod elections;
mod ending;
pub(crate) mod excuses;
#[cfg(test)]
mod fake;
pub(crate) mod health;
mod history;
pub(crate) mod hosted;
mod interfaces;
mod invariants;
mod leases;
mod lost_writes;
pub(crate) mod membership;
mod output;
mod progress;
mod recovery;
pub(crate) mod rules;
mod sequence;
mod snapshot_loop;
mod storm;
#[cfg(test)]
mod tests;
pub(crate) mod unread;

use std::collections::BTreeSet;

use crate::base::id::{ClientId, NodeId};
use crate::base::time::{Instant, Span};
use crate::check::invariant::InvariantViolation;
use crate::check::{CheckKind, PropertyId, Verdict};
use crate::faults::trigger::TriggerEvent;
use crate::node::hosted::AppliedLine;
use crate::plan::Plan;
use crate::result::table::{Finding, Table};
use audit::Audit;
use collapse::Collapse;
use convergence::Convergence;
use elections::Elections;
use ending::Ending;
use leases::Leases;
use output::Output;
use progress::Progress;
use recovery::Recovery;
use rules::LoggedValues;
use sequence::Sequence;
use snapshot_loop::SnapshotLoops;
pub(crate) use storm::Frequent;
use storm::Storm;

pub(crate) use checkers::judge_history;
pub(crate) use cluster::Cluster;
pub(crate) use collapse::{Bottleneck, Resource};
pub(crate) use interfaces::{
    CheckResult, ClientState, DataState, Declarations, FinalRead, History, HistoryResult, HostedNodes, InForce,
    Invariant, NodeState, OperationRef, ReadsByLease, Responses, State, Traits, Unread,
};
pub(crate) use output::Request;
pub(crate) use recovery::Party;
pub(crate) use snapshot_loop::MIN_JUMP;

/// The checks of a run.
#[derive(Clone)]
pub(crate) struct Judge {
    checks: Checks,
    ending: Ending,
    output: Output,
}

#[derive(Clone)]
struct Checks {
    elections: Elections,
    logged: LoggedValues,
    /// `None` unless the plan checks leases, and the protocol has some.
    leases: Option<Leases>,
    /// `None` unless the plan expects a sequence of events.
    sequence: Option<Box<Sequence>>,
    /// `None` after the heal, and unless the protocol promises progress before it.
    progress: Option<Progress>,
    /// `None` before the heal.
    recovery: Option<Recovery>,
    snapshot_loops: SnapshotLoops,
    convergence: Convergence,
    audit: Audit,
    collapse: Collapse,
    storm: Storm,
}

/// The state of the run, and the findings of the engine.
impl Judge {
    /// `serves_within` is [`Node::serves_within`](crate::node::Node::serves_within).
    pub(crate) fn new(plan: &Plan, traits: &Traits, serves_within: &dyn Fn(Span) -> Option<Span>) -> Judge {
        let checks = Checks {
            elections: Elections::default(),
            logged: LoggedValues::default(),
            leases: Leases::new(plan, traits),
            sequence: Sequence::new(plan),
            progress: Progress::new(plan, serves_within),
            recovery: None,
            snapshot_loops: SnapshotLoops::default(),
            convergence: Convergence::default(),
            audit: Audit::default(),
            collapse: Collapse::default(),
            storm: Storm::default(),
        };
        Judge { checks, ending: Ending::new(plan), output: Output::default() }
    }

    /// Returns whether a finding has ended the run, or it has reached its end.
    #[inline]
    pub(crate) fn is_over(&self) -> bool {
        self.output.is_over()
    }

    /// Returns whether a finding has ended the run before the duration was over.
    pub(crate) fn is_cut_short(&self, cluster: &Cluster<'_>) -> bool {
        self.output.is_cut_short(cluster)
    }

    pub(crate) fn table(&self) -> &Table {
        self.output.table()
    }

    pub(crate) fn into_table(self) -> Table {
        self.output.into_table()
    }

    /// Returns the verdict so far, with the notes of the checks on a violation.
    pub(crate) fn verdict(&self) -> Verdict {
        let mut verdict = self.table().verdict();
        if let Verdict::Violation(violation) = &mut verdict {
            let second = violation.story.len().min(1);
            violation.story.splice(second..second, self.output.overload.iter().cloned());
            violation.story.extend_from_slice(&self.output.notes);
            violation.flood = self.output.flood.clone().filter(|_| violation.class.is_about_time());
            violation.story.extend(self.checks.audit.introduction(&violation.about));
        }
        verdict
    }

    pub(crate) fn take_requests(&mut self) -> Vec<Request> {
        self.output.take_requests()
    }

    /// Records a finding that ends the run, unless its property is disabled.
    pub(crate) fn report(&mut self, plan: &Plan, finding: Finding) {
        self.output.report(plan, finding);
    }

    /// Does the same with a violation that was found now.
    pub(crate) fn fail(&mut self, cluster: &Cluster<'_>, property: PropertyId, story: Vec<String>) {
        self.report(cluster.plan, Finding::broken(describe::violation(cluster, property, story)));
    }

    /// Records a finding without ending the run, unless the table has it.
    pub(crate) fn record(&mut self, plan: &Plan, finding: Finding) {
        if !self.table().findings().contains(&finding) {
            self.output.record(plan, [finding]);
        }
    }
}

/// The steps of nodes.
impl Judge {
    /// Takes the violation of an invariant after a step of some node, or else after the heal.
    pub(crate) fn on_invariant_violation(
        &mut self,
        cluster: &Cluster<'_>,
        node: Option<NodeId>,
        found: InvariantViolation,
    ) {
        if cluster.plan.check.enables(found.property) && !self.is_over() {
            let violation = invariants::violation(cluster, &mut self.output, node, found);
            self.report(cluster.plan, Finding::broken(violation));
        }
    }

    pub(crate) fn on_rule_violation(&mut self, cluster: &Cluster<'_>, node: NodeId, found: InvariantViolation) {
        self.report(cluster.plan, rules::finding(cluster, node, found));
    }

    /// A node has become leader.
    pub(crate) fn on_new_leader(&mut self, cluster: &Cluster<'_>, node: NodeId) {
        self.checks.elections.add_leader(cluster, node);
    }

    /// A node reports that it leads a new epoch.
    pub(crate) fn on_observed_election(&mut self, cluster: &Cluster<'_>, node: NodeId, epoch: u64) {
        for finding in self.checks.elections.check_observed(cluster, node, epoch) {
            self.report(cluster.plan, finding);
        }
    }

    /// A hosted node logs that.
    pub(crate) fn on_logged_election(&mut self, cluster: &Cluster<'_>, node: NodeId, epoch: u64) {
        if let Some(finding) = self.checks.elections.check(cluster, node, epoch, cluster.traits.consensus.one_leader) {
            self.report(cluster.plan, finding);
        }
    }

    pub(crate) fn on_logged_entry(&mut self, cluster: &Cluster<'_>, node: NodeId, line: &AppliedLine) {
        if let Some(finding) = self.checks.logged.check_entry(cluster, node, line) {
            self.report(cluster.plan, finding);
        }
    }

    pub(crate) fn on_logged_state(&mut self, cluster: &Cluster<'_>, node: NodeId, index: u64, hash: &str) {
        if let Some(finding) = self.checks.logged.check_state(cluster, node, index, hash) {
            self.report(cluster.plan, finding);
        }
    }

    /// Must follow each change of a role, an epoch or the active faults.
    pub(crate) fn on_leadership_change(&mut self, cluster: &Cluster<'_>) {
        if let Some(recovery) = &mut self.checks.recovery {
            recovery.update_campaigns(cluster);
        }
    }

    /// The observed state of a node has changed.
    #[inline]
    pub(crate) fn on_applied(&mut self, node: NodeId, applied: u64, now: Instant) {
        if let Some(recovery) = &mut self.checks.recovery {
            recovery.on_applied(node, applied, now);
        }
    }

    /// A node is about to advance by at least [`MIN_JUMP`] entries.
    pub(crate) fn on_large_advance(&mut self, cluster: &Cluster<'_>, node: NodeId, applied: u64) {
        if self.checks.recovery.is_some() {
            self.checks.snapshot_loops.on_large_advance(cluster, node, applied);
        }
    }

    #[inline]
    pub(crate) fn checks_leases(&self) -> bool {
        self.checks.leases.is_some()
    }

    pub(crate) fn on_leader_commit(&mut self, cluster: &Cluster<'_>, leader: NodeId, reads: ReadsByLease<'_>) {
        if let Some(finding) = self.checks.leases.as_mut().and_then(|leases| leases.check(cluster, leader, reads)) {
            self.report(cluster.plan, finding);
        }
    }

    /// A membership change has taken a step.
    pub(crate) fn on_change_step(&mut self, nodes: usize, now: Instant) {
        if let Some(recovery) = &mut self.checks.recovery {
            recovery.on_change_step(nodes, now);
        }
    }

    /// An operator has added a hosted node.
    pub(crate) fn on_new_member(&mut self, node: NodeId) {
        if let Some(recovery) = &mut self.checks.recovery {
            recovery.scope.add_member(node);
        }
    }

    #[inline]
    pub(crate) fn follows_sequence(&self) -> bool {
        self.checks.sequence.is_some()
    }

    /// Takes the result of an operation, before the event of its return.
    pub(crate) fn on_result(&mut self, result: &str) {
        if let Some(sequence) = &mut self.checks.sequence {
            sequence.set_result(result);
        }
    }

    /// Takes the parts of one event. A sequence ignores a recovery that follows the duration.
    pub(crate) fn on_events(&mut self, cluster: &Cluster<'_>, events: &[TriggerEvent]) {
        let is_within = self.checks.recovery.is_none() && cluster.now <= Instant::ZERO + cluster.plan.duration;
        let is_stated = is_within || !cluster.plan.heals_at_end();
        if is_stated && let Some(sequence) = &mut self.checks.sequence {
            sequence.follow_all(cluster, events);
        }
    }
}

/// The clients and the faults.
impl Judge {
    /// Returns the deadline that a request sets, or else the end of time.
    #[inline]
    pub(crate) fn on_request(&mut self, client: ClientId, is_read: bool, now: Instant) -> Instant {
        self.checks.recovery.as_mut().map_or(Instant::MAX, |recovery| recovery.on_request(client, is_read, now))
    }

    /// Does the same for a further attempt at that request.
    pub(crate) fn on_retry(&mut self, client: ClientId, now: Instant) -> Instant {
        self.checks.recovery.as_mut().map_or(Instant::MAX, |recovery| recovery.on_retry(client, now))
    }

    #[inline]
    pub(crate) fn on_success(&mut self, client: ClientId, now: Instant) {
        if let Some(progress) = &mut self.checks.progress {
            progress.restart(now);
        }
        if let Some(recovery) = &mut self.checks.recovery {
            recovery.on_success(client, now);
        }
    }

    /// A result has arrived after its client has given up. It still shows that the cluster serves.
    #[inline]
    pub(crate) fn on_late_result(&mut self, now: Instant) {
        if let Some(progress) = &mut self.checks.progress {
            progress.restart(now);
        }
    }

    /// A client has given up. Returns the deadline that this sets, or else the end of time.
    pub(crate) fn on_failure(&mut self, cluster: &Cluster<'_>, client: ClientId) -> Instant {
        self.checks.recovery.as_mut().map_or(Instant::MAX, |recovery| recovery.on_failure(cluster, client))
    }

    /// The online check of the history has found a violation.
    pub(crate) fn on_wrong_response(&mut self, cluster: &Cluster<'_>) {
        if let Some(finding) = history::confirm_wrong_response(cluster) {
            self.report(cluster.plan, finding);
        }
    }

    /// Returns whether [`Judge::check_progress`] must be called, because a client has waited until
    /// now.
    #[inline]
    pub(crate) fn is_progress_due(&self, now: Instant) -> bool {
        self.checks.progress.as_ref().is_some_and(|progress| progress.is_due(now))
    }

    pub(crate) fn check_progress(&mut self, cluster: &Cluster<'_>) {
        if let Some(finding) = self.checks.progress.as_mut().and_then(|progress| progress.check(cluster)) {
            self.report(cluster.plan, finding);
        }
    }

    /// Returns the check of progress, which must hear of every disturbance.
    pub(crate) fn progress(&mut self) -> Option<&mut Progress> {
        self.checks.progress.as_mut()
    }

    /// Takes the longest queue of a run with a limited capacity, at regular intervals.
    pub(crate) fn on_sample(&mut self, cluster: &Cluster<'_>, bottleneck: Option<Bottleneck>) {
        if let Some(finding) = self.checks.collapse.on_sample(cluster, bottleneck, self.checks.recovery.is_some()) {
            self.report(cluster.plan, finding);
        }
    }

    /// Returns whether it is time to call [`Judge::on_sample`].
    pub(crate) fn needs_sample(&self, now: Instant) -> bool {
        self.checks.collapse.needs_sample(now)
    }

    pub(crate) fn is_saturated(&self) -> bool {
        self.checks.collapse.is_saturated()
    }

    /// More events are pending than ever before. `culprit` finds the most frequent message.
    pub(crate) fn on_growth(&mut self, cluster: &Cluster<'_>, pending: u64, culprit: &dyn Fn() -> Option<Frequent>) {
        if let Some(story) = self.checks.storm.on_growth(cluster, pending) {
            let property = PropertyId::new(CheckKind::Liveness, "message-storm");
            let culprit = culprit();
            self.output.flood = culprit.as_ref().map(|culprit| culprit.flood.clone());
            self.fail(cluster, property, [story].into_iter().chain(culprit.map(|culprit| culprit.text)).collect());
        }
    }

    /// A fault has begun or ended.
    pub(crate) fn after_fault_change(&mut self, cluster: &Cluster<'_>) {
        if let Some(finding) = self.checks.progress.as_mut().and_then(|it| it.after_fault_change(cluster)) {
            self.report(cluster.plan, finding);
        }
    }

    /// The heal is about to end the faults.
    pub(crate) fn before_heal(&mut self, cluster: &Cluster<'_>) {
        self.check_progress(cluster);
        self.checks.progress = None;
    }

    /// It has done so, if there were any. `core` are the healthy and connected nodes.
    pub(crate) fn after_heal(&mut self, cluster: &Cluster<'_>, core: &BTreeSet<NodeId>, has_ended_fault: bool) {
        self.checks.recovery = Some(Recovery::new(cluster, core, has_ended_fault));
    }

    /// Returns the time of the heal, once that has happened.
    #[inline]
    pub(crate) fn healed_at(&self) -> Option<Instant> {
        self.checks.recovery.as_ref().map(|recovery| recovery.scope.healed_at())
    }
}
