//! The acceptor: it promises and accepts, and both are durable before it answers (§2.2, §2.5).

use shaketable_sim::base::id::NodeId;
use shaketable_sim::node::Ctx;
use shaketable_sim::spec::Spec;

use super::Paxos;
use super::types::{Ballot, Msg, Record, Slot, Timer, Vote};

impl<S: Spec> Paxos<S> {
    /// Phase 1b: promises a ballot. The answer reports everything that was accepted in the slots
    /// that the proposer does not know to be decided, and which slots were dropped, since those are
    /// decided. An acceptor that has granted a lease does not answer: its promise to the leader
    /// ends by itself.
    pub(super) fn on_prepare(
        &mut self,
        from: NodeId,
        ballot: Ballot,
        first: Slot,
        handed_over: Option<Ballot>,
        ctx: &mut Ctx<'_, Self>,
    ) {
        if self.keeps_to_leader(handed_over, ctx) {
            return;
        }
        if !self.config.rules.may_promise(self.promised, ballot) {
            return ctx.send(from, Msg::Nack(self.promised));
        }
        self.give_way(ballot, ctx);
        if ballot > self.promised {
            self.promise(ballot, ctx);
            self.on_contention(ballot, ctx);
            // Gives the proposer time to make use of the promise.
            ctx.set_timer(Timer::Election, self.timeout);
        }
        let (votes, dropped) = (self.ledger.votes_from(first), self.ledger.start());
        // An earlier promise with the same values may still be in the backlog.
        if !votes.is_empty() && self.contention.doublings() > 0 && ctx.backlog(from) > 0 {
            return;
        }
        ctx.after_sync(|ctx| ctx.send(from, Msg::Promise { ballot, votes, dropped }));
    }

    /// Phase 2b: accepts a proposal.
    ///
    /// - In a slot that was dropped the vote is not stored, since later proposers are told that the
    ///   slot is decided. But the proposer may need the answer, and the vote is a promise like any
    ///   other.
    /// - An acceptor votes only where it knows that it is one of the slot's servers. The decisions
    ///   that the message announces are learned before the vote only if that is needed to find it
    ///   out.
    pub(super) fn on_accept(
        &mut self,
        from: NodeId,
        slot: Slot,
        vote: Vote<S::Op>,
        commit: Slot,
        ctx: &mut Ctx<'_, Self>,
    ) {
        let rules = self.config.rules;
        let ballot = vote.ballot;
        if !rules.may_accept(self.promised, ballot) {
            return ctx.send(from, Msg::Nack(self.promised));
        }
        self.hear(ballot, ctx);
        if !self.runs(slot) {
            self.learn_up_to(ballot, commit, ctx);
            if !self.runs(slot) {
                return;
            }
        }
        let promised = rules.promise_after_accept(self.promised, ballot);
        if self.ledger.start() >= slot && promised > self.promised {
            ctx.write(Record::Promised(promised));
        }
        self.promised = promised;
        if self.ledger.start() < slot && self.ledger.vote(slot) != Some(&vote) {
            ctx.write(Record::Accepted { slot, vote: vote.clone() });
            self.ledger.accept(slot, vote);
        }
        ctx.after_sync(|ctx| ctx.send(from, Msg::Accepted { ballot, slot }));
        self.learn_up_to(ballot, commit, ctx);
    }

    /// Returns whether this node may vote in a slot: it is known to be one of its servers, or the
    /// slot is decided, where a vote changes nothing. So the votes that choose a value show that a
    /// quorum of its servers knows, durably, all decisions up to α slots before.
    fn runs(&self, slot: Slot) -> bool {
        let (configurations, applied) = (self.replica.configurations(), self.replica.applied());
        let settled = configurations.settles(slot, applied, self.config.rules);
        slot <= applied || (settled && configurations.of(slot).has(self.me))
    }

    /// Promises a ballot. No other node may hear of it before the next sync.
    pub(super) fn promise(&mut self, ballot: Ballot, ctx: &mut Ctx<'_, Self>) {
        self.promised = ballot;
        self.seen = self.seen.max(ballot);
        ctx.write(Record::Promised(ballot));
    }
}
