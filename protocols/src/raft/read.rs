//! Linearizable reads that do not go through the log: ReadIndex (§8, thesis §6.4).
//!
//! A round of confirmation is a round of heartbeats.

use shaketable_sim::base::id::{NodeId, RequestId};
use shaketable_sim::node::Ctx;
use shaketable_sim::spec::Spec;

use super::configuration::InForce;
use super::leader::Leader;
use super::rules::Reading;
use super::types::{LogIndex, Round};
use super::{Raft, Role, milestones};
use crate::shared::reads::PendingRead;

impl<S: Spec> Raft<S> {
    pub(super) fn on_read(&mut self, id: RequestId, op: S::Op, ctx: &mut Ctx<'_, Self>) {
        let rules = self.config.rules;
        let Role::Leader(leader) = &self.role else { return };
        let index = rules.read_index(self.commit, leader.first);
        if self.leases() && self.machine.applied() >= index && self.has_lease(ctx) {
            ctx.reply_by_lease(id, self.machine.read(&op));
            return ctx.reached(milestones::READ_BY_LEASE);
        }
        let Role::Leader(leader) = &mut self.role else { return };
        let confirmed = leader.confirmed_round(self.membership.now(self.commit));
        let round = rules.read_round(leader.round, confirmed);
        leader.reads.push(PendingRead { id, op, index, round });
        self.serve_reads(ctx);
    }

    /// Answers the reads that may be answered. If others wait for a later round, begins it as soon
    /// as the current one is confirmed.
    #[inline(always)]
    pub(super) fn serve_reads(&mut self, ctx: &mut Ctx<'_, Self>) {
        if matches!(&self.role, Role::Leader(leader) if !leader.reads.is_empty()) {
            self.serve_pending_reads(ctx);
        }
    }

    fn serve_pending_reads(&mut self, ctx: &mut Ctx<'_, Self>) {
        loop {
            let Role::Leader(leader) = &mut self.role else { return };
            if leader.reads.is_empty() {
                return;
            }
            let rules = self.config.rules;
            let confirmed = leader.confirmed_round(self.membership.now(self.commit));
            let applied = self.machine.applied();
            let may_answer = |read: &PendingRead<S::Op, LogIndex, Round>| {
                rules.may_answer_read(Reading { index: read.index, applied, round: read.round, confirmed })
            };
            while let Some(read) = leader.reads.pop_if(may_answer) {
                ctx.reply(read.id, self.machine.read(&read.op));
                ctx.reached(milestones::READ_AFTER_ROUND);
            }
            if !leader.reads.need_next_round(&leader.round, &confirmed) {
                return;
            }
            leader.begin_round(self.me, ctx.now());
            self.send_round(ctx);
        }
    }
}

impl<S: Spec> Leader<S> {
    /// Returns the last round that a quorum has confirmed.
    pub(super) fn confirmed_round(&self, members: &InForce) -> Round {
        // It is nearly always the current one or the one before, which are cheaper to check.
        let round = |server: NodeId| self.peers[server.index()].round.get();
        members.reached_near(self.round.get(), round).map_or(Round::ZERO, Round::new)
    }
}
