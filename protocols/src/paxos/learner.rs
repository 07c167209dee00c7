//! The learner: how a node learns decisions, and applies them in order (§2.3, §3).
//!
//! Decisions are written to the journal so that a node need not ask for all of them after a
//! restart. Nothing waits until they are durable: they can be asked for again.

use shaketable_sim::base::id::NodeId;
use shaketable_sim::node::Ctx;
use shaketable_sim::spec::Spec;

use super::contention::Contention;
use super::types::{Ballot, HeartbeatRound, Msg, Received, Record, Slot, Value};
use super::{Paxos, Role, milestones};

/// The least number of messages in a burst that brings a node up to date, if there is enough to
/// send.
const LEAST_BURST: usize = 8;

impl<S: Spec> Paxos<S> {
    /// Handles a heartbeat. If the leader is ahead of what this node could learn from its own
    /// votes, the node asks it for decisions.
    pub(super) fn on_leader_heartbeat(
        &mut self,
        from: NodeId,
        ballot: Ballot,
        commit: Slot,
        beat: HeartbeatRound,
        ctx: &mut Ctx<'_, Self>,
    ) {
        if ballot < self.promised {
            return ctx.send(from, Msg::Nack(self.promised));
        }
        self.hear(ballot, ctx);
        self.contention = Contention::default();
        ctx.send(from, Msg::Alive { ballot, beat });
        self.learn_up_to(ballot, commit, ctx);
        if self.ledger.commit() < commit {
            self.ask_for_decisions(from, ctx);
        }
    }

    /// Asks a node for the decisions behind those that are known.
    pub(super) fn ask_for_decisions(&self, whom: NodeId, ctx: &mut Ctx<'_, Self>) {
        let first = self.ledger.commit().next();
        ctx.send(whom, Msg::Lacks { first, received: self.snapshots.received(whom, self.replica.applied()) });
    }

    /// Learns decisions from its own votes, up to the first gap: the leader of `ballot` has
    /// announced that all slots up to `commit` are decided.
    pub(super) fn learn_up_to(&mut self, ballot: Ballot, commit: Slot, ctx: &mut Ctx<'_, Self>) {
        while self.ledger.commit() < commit {
            let slot = self.ledger.commit().next();
            match self.ledger.vote(slot) {
                Some(vote) if self.config.rules.may_learn(vote.ballot, ballot) => {
                    let value = vote.value.clone();
                    self.learn(slot, value, ctx);
                }
                _ => break,
            }
        }
        self.apply_chosen(ctx);
    }

    /// Returns how many messages with decisions, or with parts of a snapshot, a node is sent at
    /// once: a window of them, and at least a few. Otherwise a leader that is a phase-2 quorum
    /// alone would decide faster than others could learn.
    pub(super) fn burst(&self) -> usize {
        self.config.window.max(LEAST_BURST)
    }

    /// Sends a node a burst of the decisions that it lacks, or of the snapshot that has replaced
    /// them.
    pub(super) fn on_lacks(&mut self, from: NodeId, first: Slot, received: Option<Received>, ctx: &mut Ctx<'_, Self>) {
        self.note_lag(from, first, received, ctx);
        if ctx.backlog(from) > 0 {
            return; // The backlog may already contain the missing slots.
        }
        if first <= self.ledger.start() {
            return self.send_snapshot(from, received, ctx);
        }
        let (batch, commit) = (self.config.batch, self.ledger.commit());
        let mut values = self.ledger.chosen_from(first, batch.saturating_mul(self.burst()));
        values.truncate(ctx.batch_len(&values));
        let sent = Slot::new(first.get() + values.len() as u64 - 1);
        for (number, values) in values.chunks(batch).enumerate() {
            let first = Slot::new(first.get() + (number * batch) as u64);
            ctx.send(from, Msg::Learn { first, values: values.to_vec(), sent, commit });
        }
    }

    /// Learns decisions, and asks for more if there are any.
    ///
    /// A leader ignores them. When it announces that a slot is decided, others take the decision
    /// from their votes for its own proposals, so it must know the decision from its own two
    /// phases. Otherwise a deposed leader could pass on a decision of its successor as if it were
    /// its own.
    pub(super) fn on_learn(
        &mut self,
        from: NodeId,
        first: Slot,
        values: Vec<Value<S::Op>>,
        sent: Slot,
        commit: Slot,
        ctx: &mut Ctx<'_, Self>,
    ) {
        if let Role::Leader(_) = self.role {
            return;
        }
        let before = self.ledger.commit();
        for (slot, value) in (first.get()..).map(Slot::new).zip(values) {
            self.learn(slot, value, ctx);
        }
        self.apply_chosen(ctx);
        let after = self.ledger.commit();
        if before < sent && sent <= after && after < commit {
            self.ask_for_decisions(from, ctx);
        }
        self.lead_if_prepared(ctx);
    }

    /// Writes a decision to the journal and stores it.
    pub(super) fn learn(&mut self, slot: Slot, value: Value<S::Op>, ctx: &mut Ctx<'_, Self>) {
        if !self.ledger.is_decided(slot) {
            ctx.write(Record::Chosen { slot, value: value.clone() });
            self.ledger.choose(slot, value);
        }
    }

    /// Applies the decisions that are not applied yet, in order, and answers their clients (§3).
    pub(super) fn apply_chosen(&mut self, ctx: &mut Ctx<'_, Self>) {
        let rules = self.config.rules;
        while let Some((slot, value)) = self.ledger.next_chosen(self.replica.applied()) {
            if !rules.may_apply(slot, self.replica.applied()) {
                break;
            }
            let applied = self.replica.apply(slot, value, rules);
            if applied.duplicate {
                ctx.reached(milestones::DUPLICATE_ABSORBED);
            }
            if let Role::Leader(leader) = &mut self.role
                && let Some(request) = leader.take_request(slot)
                && let Some(ret) = applied.ret
            {
                ctx.reply(request, ret.clone());
            }
        }
        self.compact_if_due(ctx);
    }
}
