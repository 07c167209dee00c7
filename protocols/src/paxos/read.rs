//! Linearizable reads that need no slot: a quorum confirms the leader after the read has arrived
//! (Live §5.2 describes the problem).
//!
//! A round of confirmation is a [`HeartbeatRound`], which heartbeats carry.

use shaketable_sim::base::id::{NodeId, RequestId};
use shaketable_sim::base::time::Instant;
use shaketable_sim::node::Ctx;
use shaketable_sim::spec::Spec;

use super::leader::Leader;
use super::members::Configuration;
use super::rules::Reading;
use super::types::{Ballot, HeartbeatRound, Slot};
use super::{Paxos, Role, milestones};
use crate::shared::reads::PendingRead;

impl<S: Spec> Paxos<S> {
    pub(super) fn on_read(&mut self, id: RequestId, op: S::Op, ctx: &mut Ctx<'_, Self>) {
        let Role::Leader(leader) = &self.role else { return };
        let index = self.ledger.commit().max(leader.taken_over);
        if self.replica.applied() >= index && self.is_prepared(&leader.promises) && self.has_lease(ctx) {
            ctx.reply_by_lease(id, self.replica.read(&op));
            return ctx.reached(milestones::READ_BY_LEASE);
        }
        let Role::Leader(leader) = &mut self.role else { return };
        leader.reads.push(PendingRead { id, op, index, round: leader.beat.next() });
        self.serve_reads(ctx);
    }

    pub(super) fn on_alive(&mut self, from: NodeId, ballot: Ballot, beat: HeartbeatRound, ctx: &mut Ctx<'_, Self>) {
        let Role::Leader(leader) = &mut self.role else { return };
        if ballot == leader.ballot {
            leader.heard.insert(from);
            let confirmed = &mut leader.confirmed[from.index()];
            *confirmed = beat.max(*confirmed);
            self.renew_lease();
            self.serve_reads(ctx);
            self.reconfigure_if_ready(ctx);
        }
    }

    /// Returns the last heartbeat round that is answered by a phase-2 quorum of each configuration
    /// that runs any of the next α slots.
    ///
    /// A leader with a higher ballot, unknown to this one, can have chosen something in any of
    /// those slots. For that it needed only promises from a phase-1 quorum of that slot's servers.
    /// Beyond those slots it can have chosen nothing, unless it has also chosen something in the
    /// first of them.
    pub(super) fn confirmed(&self, leader: &Leader<S::Op>) -> HeartbeatRound {
        // It is nearly always the current one or the one before, which are cheaper to check.
        let recent = [leader.beat, leader.beat.minus(1)];
        if let Some(beat) = recent.into_iter().find(|&beat| self.is_confirmed(leader, beat)) {
            return beat;
        }
        let reached = |configuration: &Configuration| configuration.reached(|node| leader.confirmed[node.index()]);
        self.window().map(reached).min().expect("some configuration runs the next slot")
    }

    /// Returns whether [`Paxos::confirmed`] is at least this round.
    pub(super) fn is_confirmed(&self, leader: &Leader<S::Op>, beat: HeartbeatRound) -> bool {
        self.window().all(|configuration| {
            let answered = configuration.members().iter().filter(|node| leader.confirmed[node.index()] >= beat);
            answered.count() >= configuration.quorums().phase2()
        })
    }

    /// Answers the reads that may be answered. If others wait for a later round, begins it as soon
    /// as the current one is answered.
    pub(super) fn serve_reads(&mut self, ctx: &mut Ctx<'_, Self>) {
        loop {
            let Role::Leader(leader) = &self.role else { return };
            if leader.reads.is_empty() || !self.is_prepared(&leader.promises) {
                return;
            }
            let (confirmed, applied) = (self.confirmed(leader), self.replica.applied());
            let Role::Leader(leader) = &mut self.role else { return };
            let (rules, taken_over) = (self.config.rules, leader.taken_over);
            let may_answer = |read: &PendingRead<S::Op, Slot, HeartbeatRound>| {
                let index = read.index.max(taken_over);
                rules.may_answer_read(Reading { index, applied, beat: read.round, confirmed })
            };
            while let Some(read) = leader.reads.pop_if(may_answer) {
                ctx.reply(read.id, self.replica.read(&read.op));
                ctx.reached(milestones::READ_CONFIRMED);
            }
            if !leader.reads.need_next_round(&leader.beat, &confirmed) {
                return;
            }
            leader.begin_beat(self.me, ctx.now());
            self.renew_lease();
            self.send_heartbeats(ctx);
        }
    }
}

impl<O> Leader<O> {
    /// Begins the next heartbeat round.
    pub(super) fn begin_beat(&mut self, me: NodeId, now: Instant) {
        (self.beat, self.begun) = (self.beat.next(), now);
        // The leader itself has promised no higher ballot, or it would not lead; alone in its
        // cluster, it is a quorum.
        self.confirmed[me.index()] = self.beat;
    }
}
