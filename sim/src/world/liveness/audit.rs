//! At the level `eventual`, checks that the cluster at rest has [lost](lost_writes) no write. At
//! other levels, the same reads give a history of only writes something to check.
//!
//! The clients of programs have final reads. Other clients read every written key here, and repeat
//! each read that lacks a write, at other nodes and at doubling intervals, until the bound.

use super::convergence::STEP;
use crate::base::id::{ClientId, NodeId};
use crate::base::time::{Instant, Ppm, Span};
use crate::check::Verdict;
use crate::check::lost_writes::{self, Report, Rest, SIGNATURE};
use crate::plan::guarantee::EVENTUAL;
use crate::spec::any::Op;
use crate::world::Core;

/// The faults after which a session's earlier write may get the later version.
const REORDERING_FAULTS: [&str; 4] = ["clock-jump", "clock-drift", "duplicate", "redeliver"];

/// The reads of the written keys.
#[derive(Clone, Default)]
pub(super) struct Audit {
    since: Option<Instant>,
    until: Option<Instant>,
    /// The reads of the present round that no client has invoked yet.
    reads: Vec<Op>,
    rounds: usize,
    /// When the next round may begin. `None` in the last one.
    next_round: Option<Instant>,
}

impl Core<'_> {
    pub(super) fn audits_writes(&self) -> bool {
        self.plan.level() == Some(EVENTUAL) && !self.plan.disables(SIGNATURE)
    }

    /// Returns whether keys were written, and the history is checked although it has no read.
    fn has_unread_writes(&self) -> bool {
        self.plan.check.linearizable
            && !(0..self.operations.len()).any(|index| self.operations.get(index).is_read)
            && !self.find_lost_writes().open.is_empty()
    }

    /// Returns why a correct store may lack a write that only some of its nodes had.
    fn audit_obstacle(&self) -> Option<&'static str> {
        let has_loss = |node| self.has_lost_data(node) || self.loss_faults(node).next().is_some();
        if self.plan.checks_beyond_assumptions() {
            None
        } else if NodeId::all(self.plan.nodes).any(has_loss) {
            Some("a disk that lost data may have held the only copy of a write")
        } else {
            let is_lasting = self.injector.in_force().any(|(_, fault, _)| fault.permanent);
            is_lasting.then_some("a permanent fault may hide the only copy of a write")
        }
    }

    /// Compares the replicas, and then reads the written keys. Returns when to continue.
    pub(super) fn check_at_rest(&mut self, since: Instant) -> Option<Instant> {
        if self.recovery.audit.since.is_none() {
            let next = self.compare_at_rest(since);
            let needs_reads = || match self.audits_writes() {
                true => self.audit_obstacle().is_none(),
                false => self.has_unread_writes(),
            };
            if next.is_some() || self.verdict.is_some() || !needs_reads() {
                return next;
            }
            self.close_figures();
            self.recovery.audit = Audit { since: Some(self.now), next_round: Some(self.now), ..Audit::default() };
        }
        let is_idle = |client: &ClientId| self.clients[client.index()].waits_for().is_none();
        let idle = Vec::from_iter((0..self.clients.len()).map(ClientId::at).filter(is_idle));
        if self.recovery.audit.reads.is_empty() && idle.len() == self.clients.len() {
            let reads = self.find_lost_writes().open;
            let (now, audit) = (self.now, &mut self.recovery.audit);
            let Some(due) = audit.next_round.filter(|_| !reads.is_empty()) else {
                audit.until = Some(now);
                return None;
            };
            if now < due {
                return Some(due);
            }
            let first = audit.since?;
            let last = first + self.plan.clients.give_up + self.recovery.bound;
            audit.next_round = (now < last).then(|| last.min(now + now.since(first).max(STEP)));
            (audit.reads, audit.rounds) = (reads, audit.rounds + 1);
        }
        idle.into_iter().take(self.recovery.audit.reads.len()).for_each(|client| self.wake_at(client, self.now));
        Some(self.now + STEP)
    }

    /// Makes a client's next operation one of these reads. Returns whether there is one.
    pub(super) fn prepare_audit_read(&mut self, client: ClientId) -> bool {
        let audit = &mut self.recovery.audit;
        let Some(read) = audit.reads.pop() else { return false };
        let node = NodeId::at((audit.rounds + client.index()) % self.plan.nodes);
        self.clients[client.index()].requested = Some((node, None));
        self.operations.prepare_built_in(&read);
        true
    }

    fn find_lost_writes(&self) -> Report {
        let (plan, audit) = (self.plan, &self.recovery.audit);
        let (since, delay) = match (audit.since.or(self.final_reads_start()), plan.heal) {
            (Some(since), _) => (since, Span::ZERO),
            // The script of a program has its own reads.
            (None, Some(heal)) => (heal.at + heal.within, heal.within),
            (None, None) => (Instant::MAX, Span::ZERO),
        };
        let is_reordered = self.injector.injected().iter().any(|fault| REORDERING_FAULTS.contains(&fault.kind));
        let rest = Rest {
            period: since..audit.until.unwrap_or(Instant::MAX),
            delay,
            timeout: plan.clients.timeout,
            give_up: plan.clients.give_up,
            has_session_order: !is_reordered && plan.network.duplicate == Ppm::ZERO,
        };
        lost_writes::check(&self.operations.built_in_history(), &rest)
    }

    /// Adds the result of the reads to the findings of a run that has passed so far.
    pub(in crate::world) fn check_lost_writes(&mut self) {
        if !self.audits_writes() || self.healed.is_none() || self.findings.verdict() != Verdict::Pass {
            return;
        }
        if let Some(why) = self.audit_obstacle() {
            return self.findings.leave_open(SIGNATURE, why);
        }
        let Report { open, lost } = self.find_lost_writes();
        match lost.filter(|_| self.hosted.is_some() || self.recovery.audit.until.is_some()) {
            Some(violation) => self.findings.add(Verdict::Violation(violation)),
            None if open.is_empty() => {}
            None => self.findings.leave_open(SIGNATURE, "a written key could not be read at rest"),
        }
    }
}
