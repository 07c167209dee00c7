//! The recovery after the heal: no client, node or membership change waits longer than the bound.
//!
//! `rule` times the waits, and `scope` knows who is skipped. `catch_up`, `campaigns` and `change`
//! decide whether a wait is over.

mod campaigns;
mod catch_up;
mod change;
mod explain;
mod rule;
mod scope;

use std::collections::BTreeSet;

use super::Cluster;
use super::health::CutOff;
use super::hosted::{self, indexes};
use super::membership::Membership;
use super::output::{Output, is_disabled};
use crate::base::id::{ClientId, Endpoint, NodeId};
use crate::base::sorted::Set;
use crate::base::time::{Instant, Span};
use crate::check::{PropertyId, Violation};
use crate::result::reason::{Reason, ReasonKind};
use crate::result::table::Finding;
use crate::result::wait::patience;
use campaigns::Campaigns;
use catch_up::CatchUp;
use change::Change;

pub(crate) use rule::Party;
pub(super) use rule::Rule;
pub(super) use scope::Scope;

/// A wait reaches the bound only after this many attempts, however patient the clients are.
const MIN_ATTEMPTS: u64 = 8;

/// An attempt with the default timeout counts in full, however short the bound is.
const MIN_ATTEMPT_TIME: Span = Span::millis(500);

#[derive(Clone)]
pub(super) struct Recovery {
    pub(super) scope: Scope,
    /// `None` if liveness is not checked, and once it is decided.
    pub(super) rule: Option<Rule>,
    catch_up: CatchUp,
    campaigns: Campaigns,
    /// When a client was last answered, or else the time of the heal.
    served: Instant,
    /// The nodes that were between two campaigns at their deadline, which was therefore postponed.
    postponed: Set<NodeId>,
    /// The nodes that had recovered, and whether no change was in progress, at the latest check.
    recovered: BTreeSet<NodeId>,
    is_settled: bool,
    /// The final value of [`Rule::is_unobserved`], once the rule has ended without a violation.
    was_unobserved: Option<bool>,
    /// Whether a finding of the rule ends the run at its next planned check.
    has_failed: bool,
}

/// Returns how long an unanswered attempt counts toward the bound, if the clients wait for longer.
/// A few lost messages must not use up the bound. The connections of hosted nodes lose none.
fn attempt_limit(cluster: &Cluster<'_>) -> Option<Span> {
    let limit = Span::nanos(cluster.recovery_bound().as_nanos() / MIN_ATTEMPTS).max(MIN_ATTEMPT_TIME);
    (cluster.hosted.is_none() && patience(&cluster.plan.clients) > limit).then_some(limit)
}

impl Recovery {
    /// Starts at the heal. Test commands have their own deadlines.
    pub(super) fn new(cluster: &Cluster<'_>, core: &BTreeSet<NodeId>, has_ended_fault: bool) -> Recovery {
        let (plan, now) = (cluster.plan, cluster.now);
        let auditor = plan.clients.auditor();
        let mut rule =
            Rule::new(now, cluster.recovery_bound(), patience(&plan.clients), auditor.index() + 1, plan.nodes);
        if let Some(limit) = attempt_limit(cluster) {
            rule.limit_attempts(limit);
        }
        // The audit times its own reads.
        rule.exempt(auditor, now);
        for client in cluster.clients() {
            if cluster.has_test_commands() || plan.disables("liveness/service") {
                rule.exempt(client, now);
            } else if let Some(index) = cluster.client(client).pending {
                rule.request(client, cluster.history.get(index).is_read, now);
            }
        }
        Recovery {
            scope: Scope::new(cluster, has_ended_fault),
            rule: cluster.checks_liveness().then_some(rule),
            catch_up: CatchUp::new(cluster, core),
            campaigns: Campaigns::new(cluster),
            served: now,
            postponed: Set::new(),
            recovered: BTreeSet::new(),
            is_settled: false,
            was_unobserved: None,
            has_failed: false,
        }
    }

    pub(super) fn last_served(&self) -> Instant {
        self.served
    }

    pub(super) fn has_failed(&self) -> bool {
        self.has_failed
    }

    #[inline]
    pub(super) fn on_request(&mut self, client: ClientId, is_read: bool, now: Instant) -> Instant {
        self.rule.as_mut().map_or(Instant::MAX, |rule| rule.request(client, is_read, now))
    }

    pub(super) fn on_retry(&mut self, client: ClientId, now: Instant) -> Instant {
        self.rule.as_mut().map_or(Instant::MAX, |rule| rule.retry(client, now))
    }

    #[inline]
    pub(super) fn on_success(&mut self, client: ClientId, now: Instant) {
        self.served = now;
        if let Some(rule) = &mut self.rule {
            rule.succeed(client, now);
        }
    }

    pub(super) fn on_failure(&mut self, cluster: &Cluster<'_>, client: ClientId) -> Instant {
        let Some(rule) = &mut self.rule else { return Instant::MAX };
        let core = self.scope.core(cluster, &self.scope.health(cluster));
        if !cluster.client(client).has_asked(&core, cluster.plan.nodes) {
            rule.skip_pause(client, cluster.now);
        }
        rule.fail(client, cluster.now)
    }

    /// Records the progress of a lagging node, for which a membership change may be waiting too.
    #[inline]
    pub(super) fn on_applied(&mut self, node: NodeId, applied: u64, now: Instant) {
        if let Some(rule) = &mut self.rule
            && self.catch_up.advance(node, applied)
        {
            rule.advance(Party::Node(node), now);
            rule.advance(Party::Change, now);
        }
    }

    /// Records a step of a membership change. A learner's wait begins with the step that adds it.
    pub(super) fn on_change_step(&mut self, nodes: usize, now: Instant) {
        let Some(rule) = &mut self.rule else { return };
        for node in NodeId::all(nodes).filter(|node| !self.scope.members().contains(node)) {
            rule.advance(Party::Node(node), now);
        }
        rule.advance(Party::Change, now);
    }

    pub(super) fn update_campaigns(&mut self, cluster: &Cluster<'_>) {
        self.campaigns.update(cluster);
    }

    /// Returns the parties that have waited for at least half of the time since `start`. This
    /// selects what a report shows, and when invariants are checked. It decides no violation.
    pub(super) fn stalled(&self, cluster: &Cluster<'_>, start: Instant) -> Vec<(Party, Instant)> {
        let half = Span::nanos(cluster.now.since(start).as_nanos() / 2);
        self.rule.as_ref().map_or_default(|rule| rule.waiting_for(half, cluster.now))
    }

    /// Classifies a violation of a check. If faults degrade a part of the cluster, the check is
    /// repeated without that part, and the violation is confined to it if the check then passes.
    pub(super) fn narrow(
        &mut self,
        cluster: &Cluster<'_>,
        violation: Violation,
        check: impl FnOnce(&mut Recovery) -> Option<Violation>,
    ) -> Finding {
        if !violation.class.is_about_time() || !self.scope.spare_degraded(cluster) {
            return Finding::broken(violation);
        }
        check(self).map_or_else(|| Finding::confined(violation), Finding::broken)
    }

    fn overdue(&self, now: Instant) -> Option<Party> {
        let (deadline, party) = self.rule.as_ref()?.deadline()?;
        (deadline <= now).then_some(party)
    }

    /// Ends the waits that are over, and returns one that has still reached the bound.
    fn confirm_overdue(&mut self, cluster: &Cluster<'_>) -> Option<Party> {
        self.release_waits(cluster);
        while let Some(Party::Node(node)) = self.overdue(cluster.now)
            && self.await_next_campaign(cluster, node)
        {}
        self.overdue(cluster.now)
    }

    /// Postpones the deadline of a node that may have ended its last campaign, once. Only a further
    /// campaign shows that it has not rejoined. Returns whether it has done so.
    fn await_next_campaign(&mut self, cluster: &Cluster<'_>, node: NodeId) -> bool {
        let (Some(end), Some(rule)) = (self.campaigns.end_of_pause(cluster, node), &mut self.rule) else {
            return false;
        };
        if self.catch_up.is_behind(cluster, node) || !self.postponed.insert(node) {
            return false;
        }
        rule.advance(Party::Node(node), cluster.now.min(end - cluster.recovery_bound()));
        true
    }

    /// Records a violation if a wait has reached the bound. The run continues to its next planned
    /// check, because an incorrect response would be more serious.
    pub(super) fn enforce_bound(&mut self, cluster: &Cluster<'_>, output: &mut Output) {
        if self.overdue(cluster.now).is_none() {
            return;
        }
        let Some(party) = self.confirm_overdue(cluster) else { return };
        let finding = self.check_quorum(cluster, output).unwrap_or_else(|| {
            let violation = explain::violation(cluster, self, party);
            self.narrow(cluster, violation, |recovery| {
                let party = recovery.confirm_overdue(cluster)?;
                Some(explain::violation(cluster, recovery, party))
            })
        });
        if !finding.is_confined() {
            self.rule = None;
            self.has_failed = !is_disabled(cluster.plan, &finding);
        }
        output.record(cluster.plan, [finding]);
    }

    /// Returns a finding unless the remaining nodes are a quorum.
    pub(super) fn check_quorum(&mut self, cluster: &Cluster<'_>, output: &mut Output) -> Option<Finding> {
        let finding = self.scope.check_quorum(cluster).filter(|finding| !is_disabled(cluster.plan, finding))?;
        let stalled = self.stalled(cluster, self.scope.healed_at());
        if stalled.iter().any(|(party, _)| matches!(party, Party::Class { .. } | Party::Client(_))) {
            // The run ends before the recovery bound, so the clients might still be served.
            let reason = Reason::new(ReasonKind::LostQuorum, "the quorum was lost", "");
            output.record(cluster.plan, [Finding::open(PropertyId::SERVICE, reason)]);
        }
        Some(finding)
    }

    /// Ends the waits that are over, and those of skipped parties.
    pub(super) fn release_waits(&mut self, cluster: &Cluster<'_>) {
        let (membership, health) = (Membership::of(cluster), self.scope.health(cluster));
        let core = self.scope.core(cluster, &health);
        let cut_off = CutOff::new(cluster, &health, &core);
        self.scope.set_service_blocked(cut_off.blocks_service);
        self.release_clients(cluster, &core, &cut_off);

        let voters = self.scope.members().iter().copied().filter(|&node| membership.all_include(node));
        let joining = cluster.hosted.and_then(|hosted| hosted.joining_node());
        let members = BTreeSet::from_iter(voters.chain(cluster.learners()).chain(joining));
        self.recovered = self.scope.required_nodes(cluster, &health, &cut_off, &members);
        for node in cluster.nodes() {
            self.release_node(cluster, node, &membership, members.contains(&node));
        }

        let change = Change::of(cluster, &self.scope);
        self.is_settled = matches!(change, Change::Settled);
        if let Some(rule) = &mut self.rule
            && !change.is_unfinished()
            && !change::may_begin(cluster, &self.scope)
        {
            rule.release(Party::Change);
        }
    }

    fn release_clients(&mut self, cluster: &Cluster<'_>, core: &BTreeSet<NodeId>, cut_off: &CutOff) {
        let (now, bound) = (cluster.now, cluster.recovery_bound());
        let reads_elsewhere = self.overdue(now).is_some() && hosted::reads_only_outside(cluster, core);
        let Some(rule) = &mut self.rule else { return };
        for client in cluster.clients() {
            let state = cluster.client(client);
            let has_waited = state.unserved_since.is_some_and(|since| since + bound <= now);
            let has_missed_core = has_waited && !state.has_asked(core, cluster.plan.nodes);
            if has_missed_core && !cut_off.has_client(client) {
                rule.note_missed_nodes();
            }
            if cut_off.has_client(client) || reads_elsewhere || has_missed_core {
                rule.exempt(client, now);
                self.scope.omit(Endpoint::Client(client));
            }
        }
    }

    /// Ends the wait of a node that has recovered or is skipped. Any other does not count as
    /// recovered.
    fn release_node(&mut self, cluster: &Cluster<'_>, node: NodeId, membership: &Membership, is_member: bool) {
        let Some(rule) = &mut self.rule else { return };
        let is_needed = is_member || membership.others.iter().any(|set| set.members.contains(&node));
        if !self.recovered.contains(&node) {
            rule.release(Party::Node(node));
            // A node may be a voter of only some keys or groups.
            if is_needed || membership.includes(node) {
                self.scope.omit(Endpoint::Node(node));
            }
            return;
        }
        if self.catch_up.advance_transfer(cluster, node) {
            rule.advance(Party::Node(node), cluster.now);
            rule.advance(Party::Change, cluster.now);
        }
        // The consensus group of hosted nodes may consist of their coordinators.
        let may_lag = if cluster.hosted.is_some() { is_needed } else { is_member };
        let is_waiting = if may_lag {
            self.catch_up.is_behind(cluster, node) || self.campaigns.awaits_rejoin(cluster, node)
        } else {
            is_needed && !cluster.node(node).is_up && self.catch_up.is_behind(cluster, node)
        };
        if !is_waiting {
            rule.release(Party::Node(node));
        } else if rule.waits().any(|(party, _)| party == Party::Node(node)) {
            self.recovered.remove(&node);
        }
    }

    /// Returns whether a node had recovered when the waits were last released.
    pub(super) fn has_recovered(&self, node: NodeId) -> bool {
        self.recovered.contains(&node)
    }

    /// Returns the nodes that had to recover, and have.
    pub(super) fn recovered_nodes(&mut self, cluster: &Cluster<'_>) -> BTreeSet<NodeId> {
        self.release_waits(cluster);
        self.recovered.clone()
    }

    /// Requires a read and a write to succeed after the heal, as far as the workload has them, and
    /// an operation of each client that has given up its last one before the heal.
    pub(super) fn demand_missing_successes(&mut self, cluster: &Cluster<'_>) {
        let Some(rule) = &mut self.rule else { return };
        for is_read in [false, true] {
            let mut class = cluster.history.iter().rev().filter(|op| op.is_read == is_read).peekable();
            if let Some(client) = class.peek().map(|last| last.id.client)
                && !class.take_while(|op| op.invoked >= self.scope.healed_at()).any(|op| op.returned)
            {
                rule.demand(is_read, client, cluster.end);
            }
            // A read of the audit does not end the outage of the workload.
            let mut own = cluster.history.iter().rev().filter(|op| op.id.client != cluster.plan.clients.auditor());
            if let Some(failed) = own.find(|op| op.is_read == is_read).filter(|last| !last.returned) {
                rule.demand(is_read, failed.id.client, cluster.end);
            }
        }
        for client in cluster.clients() {
            let state = cluster.client(client);
            if state.pending.is_none()
                && state.gave_up > Instant::ZERO
                && let Some(last) = cluster.history.iter().rev().find(|op| op.id.client == client)
                && !last.returned
            {
                rule.demand_of(client, last.is_read, cluster.end);
            }
        }
    }

    /// Ends the rule, because the run is decided.
    pub(super) fn finish(&mut self) {
        if let Some(rule) = self.rule.take() {
            self.was_unobserved = Some(rule.is_unobserved());
        }
    }

    /// Returns the results of a recovery in which every wait has ended.
    pub(super) fn results(&self, cluster: &Cluster<'_>) -> Vec<Finding> {
        let Some(is_unobserved) = self.was_unobserved else { return Vec::new() };
        let mut results = Vec::new();
        if !cluster.has_test_commands() && cluster.plan.clients.count > 0 {
            results.push(self.result_of_service(is_unobserved));
            results.extend(self.scope.omitted_clients(&PropertyId::SERVICE));
        }
        let checks_rejoin = campaigns::is_checked(cluster);
        for &node in self.recovered.iter().filter(|&&node| !self.scope.omits(Endpoint::Node(node))) {
            let party = Endpoint::Node(node);
            results.push(match indexes::doubt(cluster, node) {
                Some(reason) => Finding::open(PropertyId::CATCH_UP, reason).about(party),
                None => Finding::held(PropertyId::CATCH_UP).about(party),
            });
            if checks_rejoin {
                results.push(Finding::held(PropertyId::REJOIN).about(party));
            }
        }
        results.extend(self.scope.omitted_nodes(&PropertyId::CATCH_UP));
        if checks_rejoin {
            results.extend(self.scope.omitted_nodes(&PropertyId::REJOIN));
        }
        if self.is_settled && cluster.coverage.reconfigurations > 0 {
            results.push(Finding::held(PropertyId::MEMBERSHIP_CHANGE));
        }
        results
    }

    fn result_of_service(&self, is_unobserved: bool) -> Finding {
        if is_unobserved {
            let cause = "no client repeated a failed request within the recovery bound";
            let remedy = "keep sending reads and writes after the heal, with a `clients.timeout` well below the bound";
            Finding::open(PropertyId::SERVICE, Reason::new(ReasonKind::UnobservedRecovery, cause, remedy))
        } else if self.served == self.scope.healed_at() {
            let reason = Reason::nothing_compared("no client observed a recovery after the heal");
            Finding::open(PropertyId::SERVICE, reason)
        } else {
            Finding::held(PropertyId::SERVICE)
        }
    }
}
