//! The calls with which the engine lets the judge end a run, and asks what the clients must do.

use super::{Phase, final_checks};
use crate::base::id::{ClientId, NodeId};
use crate::base::time::Instant;
use crate::judge::output::Request;
use crate::judge::recovery::{Party, Rule};
use crate::judge::{Cluster, FinalRead, Judge};

impl Judge {
    /// Must precede the first event.
    pub(crate) fn start(&mut self, cluster: &Cluster<'_>) {
        self.ending.start(cluster, &mut self.output);
    }

    /// Returns when [`Judge::on_horizon`] is due, if that is before the end.
    pub(crate) fn next_check(&self) -> Option<Instant> {
        let of_waits = self.rule().and_then(Rule::deadline).map(|(at, _)| at);
        of_waits.into_iter().chain(self.ending.rounds.readiness_check).min()
    }

    /// No event is left before this check, or before the end. Returns whether the run continues.
    pub(crate) fn on_horizon(&mut self, cluster: &Cluster<'_>, at: Instant) -> bool {
        self.ending.on_horizon(cluster, &mut self.checks, &mut self.output, at)
    }

    /// Returns whether a requested check is still due. The end of the test commands moves it,
    /// possibly to an instant that has one.
    pub(crate) fn is_deadline(&self, cluster: &Cluster<'_>) -> bool {
        let awaits_commands = cluster.hosted.is_some_and(|hosted| hosted.awaits_test_commands());
        self.ending.deadline == Some(cluster.now) && !(awaits_commands && cluster.has_lenient_bound())
    }

    pub(crate) fn on_deadline(&mut self, cluster: &Cluster<'_>) {
        self.ending.on_deadline(cluster, &mut self.checks, &mut self.output);
    }

    /// The run ends now, or at a later deadline that the user has chosen. It may still be extended.
    pub(crate) fn on_test_commands_finished(&mut self, cluster: &Cluster<'_>) {
        if cluster.has_lenient_bound() {
            self.ending.rounds.start = cluster.now;
            self.ending.schedule_deadline(&mut self.output, cluster.now);
        }
        self.output.request(Request::EndAt(cluster.now.max(self.ending.deadline.unwrap_or_default())));
    }

    /// Runs the final checks, unless they have run.
    pub(crate) fn decide(&mut self, cluster: &Cluster<'_>) {
        if !self.ending.is_decided {
            let draft = final_checks(cluster, &mut self.checks, &mut self.output, None);
            self.ending.decide(cluster, &mut self.checks, &mut self.output, draft);
        }
    }

    /// The run has reached its end.
    pub(crate) fn end(&mut self) {
        self.output.end();
    }

    /// Returns whether the run has left its planned course.
    pub(crate) fn is_ending(&self) -> bool {
        self.ending.phase != Phase::Planned
    }

    /// Returns whether it has needed more time than its requests in flight may take.
    pub(crate) fn is_extended(&self) -> bool {
        self.ending.is_extended
    }

    /// Returns whether it continues only so that waiting clients can repeat their requests.
    pub(crate) fn awaits_clients(&self) -> bool {
        matches!(self.ending.phase, Phase::Recovering { has_load: true, .. } | Phase::Probing { .. })
    }

    fn rule(&self) -> Option<&Rule> {
        self.checks.recovery.as_ref()?.rule.as_ref()
    }

    fn rule_mut(&mut self) -> Option<&mut Rule> {
        self.checks.recovery.as_mut()?.rule.as_mut()
    }

    /// Returns the oldest open wait since the heal, with its start.
    pub(crate) fn oldest_wait(&self) -> Option<(Instant, Party)> {
        let waits = self.rule()?.waits().filter_map(|(party, waiter)| Some((waiter.since()?, party)));
        waits.min_by_key(|(since, _)| *since)
    }

    /// Returns whether the end of a membership change may still be demanded.
    pub(crate) fn may_demand_change(&self) -> bool {
        self.rule().is_some_and(|rule| rule.waits().any(|(party, _)| party == Party::Change))
    }

    /// Returns the wait for which an idle client must repeat a request, and whether that is a read.
    pub(crate) fn repetition(&self, client: ClientId) -> Option<(Party, bool)> {
        self.rule()?.repetition(client)
    }

    /// Returns whether a client may send an operation of the other class for that wait.
    pub(crate) fn allow_detour(&mut self, party: Party, client: ClientId) -> bool {
        self.rule_mut().is_some_and(|rule| rule.allow_detour(party, client))
    }

    /// The request of that wait cannot be repeated.
    pub(crate) fn abandon(&mut self, party: Party, now: Instant) {
        if let Some(rule) = self.rule_mut() {
            rule.abandon(party, now);
        }
    }

    /// A client pauses, because nodes have refused its requests.
    pub(crate) fn on_throttle(&mut self, client: ClientId, now: Instant) {
        self.rule_mut().into_iter().for_each(|rule| rule.throttle(client, now));
    }

    /// Returns whether the final reads are in progress.
    pub(crate) fn is_auditing(&self) -> bool {
        self.checks.audit.is_reading()
    }

    /// Returns whether a final read waits for this client.
    #[inline]
    pub(crate) fn has_audit_read(&self, client: ClientId) -> bool {
        self.checks.audit.has_read_for(client)
    }

    /// Returns one that this client must send, with the node to ask if that matters.
    pub(crate) fn take_audit_read(&mut self, client: ClientId, nodes: usize) -> Option<(FinalRead, Option<NodeId>)> {
        self.checks.audit.take_read(client, nodes)
    }
}
