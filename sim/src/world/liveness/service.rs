//! Service after the heal: every client must be served until the run ends, most operations must
//! succeed, and writes must not stop.

use std::collections::BTreeSet;

use super::healing::Healed;
use super::reachability::CutOff;
use crate::id::{ClientId, NodeId};
use crate::sorted::Set;
use crate::time::{Instant, Span};
use crate::world::Core;
use crate::world::clients::Client;

/// Fewer reads or writes may all fail by chance.
pub(in crate::world) const MIN_FAILURES: usize = 5;

/// A failure of the service after the heal.
pub(super) enum Outage {
    /// These clients are not served.
    Clients(Vec<ClientId>),
    /// Most operations or all writes fail, as described.
    Operations(String),
}

impl Core<'_> {
    /// The run is over: fails it if the cluster has recovered and serves some client no more.
    pub(in crate::world) fn check_service_at_end(&mut self) {
        let Some(healed) = self.healed.clone().filter(|_| self.verdict.is_none() && self.checks_liveness()) else {
            return;
        };
        if self.plan.heal.is_none_or(|heal| self.now < healed.at + heal.within) {
            return; // It was not checked whether the cluster has recovered.
        }
        if let Some(story) = self.unfinished_change(&healed).filter(|_| healed.changing) {
            return self.fail("liveness", "membership-change".to_owned(), vec![story]);
        }
        match self.find_outage(&healed, self.recovery.within).filter(|_| !self.bound_outlasts_workload()) {
            Some(Outage::Clients(unserved)) => self.blame(&healed, &unserved, &[]),
            Some(Outage::Operations(story)) => self.fail("liveness", "service".to_owned(), vec![story]),
            None => {}
        }
    }

    /// Returns the outage that violates the recovery bound `within`, if a quorum is available.
    pub(super) fn find_outage(&self, healed: &Healed, within: Span) -> Option<Outage> {
        let health = self.observed_health();
        let core = self.core_since(healed, &health);
        let cut_off = self.cut_off_from_leaders(&health, &core);
        let unserved = self.unserved(healed, &core, &cut_off, within);
        let outage = if unserved.is_empty() {
            let story = self.mostly_in_vain(healed, &cut_off, within);
            Outage::Operations(story.or_else(|| self.serves_only_reads(healed, &cut_off, within))?)
        } else {
            Outage::Clients(unserved)
        };
        self.membership_views().without_quorum(&core).is_none().then_some(outage)
    }

    /// Returns a description if nine tenths of the operations came to nothing, among those that
    /// clients invoked once the cluster had had half of its time to recover: a leader that resigns
    /// again and again serves every client now and then.
    fn mostly_in_vain(&self, healed: &Healed, cut_off: &CutOff, within: Span) -> Option<String> {
        let from = healed.at + Span::nanos(within.as_nanos() / 2);
        let pending: Set<usize> = self.clients.iter().filter_map(Client::waits_for).collect();
        let history = (0..self.operations.len()).map(|index| (index, self.operations.get(index)));
        // Final reads stop at their first success, so their share of failures means nothing.
        let until = self.final_reads_start().unwrap_or(Instant::MAX);
        let late = history.rev().take_while(|(_, operation)| operation.invoked >= from);
        let late = late.filter(|(_, operation)| operation.invoked < until);
        let ended =
            late.filter(|(index, operation)| !pending.contains(index) && !cut_off.has_client(operation.id.client));
        let (all, served) =
            ended.fold((0, 0), |(all, served), (_, operation)| (all + 1, served + usize::from(operation.returned)));
        (all >= 50 && served * 10 <= all)
            .then(|| format!("of {all} operations invoked since {from}, {} did not succeed", all - served))
    }

    /// Returns a description if writes do not succeed, although clients have tried for half of the
    /// time to recover. Reads alone satisfy the other checks, and linearizability.
    fn serves_only_reads(&self, healed: &Healed, cut_off: &CutOff, within: Span) -> Option<String> {
        if self.hosted.is_some() {
            return None; // Programs get the same check after their final reads.
        }
        let counts = |client| !cut_off.has_client(client);
        let (lasted, story) =
            self.unanswered(false, healed.at, &counts).or_else(|| self.writes_stopped(within, &counts))?;
        (lasted.times(2) >= within).then(|| format!("the faults ended at {}, but {story}", healed.at))
    }

    /// If writes succeeded after the heal and then stopped for half of `within`, returns for how
    /// long they have failed, and a description. As in [`unserved`](Self::unserved), a cluster that
    /// has recovered once may be overloaded, so it also gets the time for ten attempts.
    pub(in crate::world) fn writes_stopped(
        &self,
        within: Span,
        counts: &dyn Fn(ClientId) -> bool,
    ) -> Option<(Span, String)> {
        let (lasted, story) = self.writes_since_success(counts)?;
        (lasted.times(2) >= within && lasted >= self.plan.clients.timeout.times(10)).then_some((lasted, story))
    }

    /// Like [`unanswered`](Self::unanswered), for the writes after the last successful response.
    /// Earlier writes may still be queued behind that one, which is latency and not an outage.
    pub(super) fn writes_since_success(&self, counts: &dyn Fn(ClientId) -> bool) -> Option<(Span, String)> {
        let written = self.healed.as_ref().filter(|_| self.checks_liveness())?.written?;
        self.unanswered(false, written + Span::nanos(1), counts)
    }

    /// If all reads, or all writes, of some clients have failed since a time, returns for how long
    /// they were attempted, and a description.
    pub(in crate::world) fn unanswered(
        &self,
        is_read: bool,
        since: Instant,
        counts: &dyn Fn(ClientId) -> bool,
    ) -> Option<(Span, String)> {
        let history = (0..self.operations.len()).rev().map(|index| self.operations.get(index));
        let mut attempts = Vec::new();
        for operation in history.take_while(|one| one.invoked >= since).filter(|one| one.is_read == is_read) {
            if operation.returned {
                return None;
            }
            attempts.extend(counts(operation.id.client).then_some(operation.invoked));
        }
        let (count, kind) = (attempts.len(), if is_read { "reads" } else { "writes" });
        let lasted = attempts.first()?.since(*attempts.last()?);
        (count >= MIN_FAILURES).then(|| (lasted, format!("none of the {count} {kind} since {since} has succeeded")))
    }

    /// Returns the clients that were not served for long, although they tried all the while: for
    /// half of the time that the cluster has to recover. One that sent its request just now has not
    /// waited long, and neither has one that soon gave up and sends no more.
    ///
    /// A client that was served since the heal may have to wait twice as long while others are
    /// served, since a cluster can be overloaded, and must have had time for ten attempts.
    pub(super) fn unserved(
        &self,
        healed: &Healed,
        core: &BTreeSet<NodeId>,
        cut_off: &CutOff,
        within: Span,
    ) -> Vec<ClientId> {
        if self.has_test_commands() {
            return Vec::new(); // They have their own deadline.
        }
        let half = Span::nanos(within.as_nanos() / 2);
        let again = if self.now.since(healed.served) >= half { half } else { within };
        let again = again.max(self.plan.clients.timeout.times(10));
        let unserved = |client: &ClientId| {
            let client = &self.clients[client.index()];
            let enough = if client.served_since_heal { again } else { half };
            let tried_until = if client.waits_for().is_some() { self.now } else { client.gave_up };
            let tried = |asked: Instant| asked <= tried_until && tried_until.since(asked) >= enough;
            client.unserved_since.is_some_and(tried) && client.has_asked(core, self.plan.nodes)
        };
        (0..self.clients.len())
            .map(ClientId::at)
            .filter(unserved)
            .filter(|&client| !cut_off.has_client(client))
            .collect()
    }
}
