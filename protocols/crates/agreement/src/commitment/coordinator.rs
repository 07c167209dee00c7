//! The coordinator: it asks all participants for their votes, decides, and tells them.

use shaketable_protocols::shared::locking;
use shaketable_sim::base::id::{Key, NodeId, RequestId};
use shaketable_sim::base::sorted::Map;
use shaketable_sim::node::Ctx;
use shaketable_sim::spec::{any, lists};

use super::rules::Memory;
use super::types::{Decision, News, Record, Timer, Word};
use super::{AtomicCommit, Phases, milestones};

/// A transaction at its coordinator.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Coordinated {
    /// The requests that wait for the outcome: attempts at the same operation.
    pub(super) clients: Vec<RequestId>,
    /// All participants, the coordinator first.
    pub participants: Vec<NodeId>,
    /// How far it has come.
    pub(super) phase: Phase,
}

/// How far a transaction has come.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Phase {
    /// Votes are being collected: who has voted yes, and the lists that each has read.
    Voting { op: lists::Op, votes: Vec<NodeId>, reads: Map<NodeId, Vec<Vec<u64>>> },
    /// Three-phase commit: the participants are being told that all have voted yes.
    PreCommitting { answer: lists::Ret, ready: Vec<NodeId> },
    /// The decision is being made durable.
    Deciding(Decision),
    /// The decision is durable, and these have carried it out.
    Telling { decision: Decision, done: Vec<NodeId> },
}

impl AtomicCommit {
    /// Returns the node that has a list.
    pub(super) fn owner(&self, list: Key) -> NodeId {
        NodeId::at(list.index() % self.nodes)
    }

    /// Returns the participants of a transaction. The first one, which has the lowest list,
    /// coordinates it.
    fn participants(&self, op: &lists::Op) -> Vec<NodeId> {
        let lowest = op.steps.iter().map(|step| step.key).min().map(|list| self.owner(list));
        let owners = || op.steps.iter().map(|step| self.owner(step.key));
        let others =
            NodeId::all(self.nodes).filter(|node| Some(*node) != lowest && owners().any(|owner| owner == *node));
        lowest.into_iter().chain(others).collect()
    }

    pub(super) fn begin(&mut self, id: RequestId, op: lists::Op, ctx: &mut Ctx<'_, Self>) {
        let participants = self.participants(&op);
        if participants.first() != Some(&self.me) {
            return ctx.reject(id, participants.first().copied());
        }
        if let Some(answer) = self.answer(id) {
            return ctx.reply(id, any::Ret::Lists(answer.clone()));
        }
        let same = self.coordinated.iter_mut().find(|(earlier, _)| earlier.op == id.op);
        if let Some((_, Coordinated { clients, phase, .. })) = same {
            return match phase {
                Phase::Telling { decision: Decision::Commit(answer), .. } => {
                    ctx.reply(id, any::Ret::Lists(answer.clone()))
                }
                _ => clients.push(id),
            };
        }
        // An earlier attempt whose outcome is open, or a late copy of a request.
        if self.has_ended(id) || self.branches.keys().any(|earlier| earlier.op == id.op) {
            return ctx.reject(id, None);
        }
        for &participant in &participants {
            let steps = op.steps.iter().filter(|step| self.owner(step.key) == participant).cloned().collect();
            ctx.send(participant, Word::Prepare { participants: participants.clone(), steps }.about(id));
        }
        ctx.set_timer(Timer::Votes(id), self.config.votes);
        let phase = Phase::Voting { op, votes: Vec::new(), reads: Map::new() };
        self.coordinated.insert(id, Coordinated { clients: vec![id], participants, phase });
    }

    pub(super) fn on_vote(
        &mut self,
        from: NodeId,
        id: RequestId,
        vote: Option<Vec<Vec<u64>>>,
        ctx: &mut Ctx<'_, Self>,
    ) {
        let (rules, nodes) = (self.config.rules, self.nodes);
        let Some(Coordinated { participants, phase: Phase::Voting { op, votes, reads }, .. }) =
            self.coordinated.get_mut(&id)
        else {
            return;
        };
        let Some(read) = vote else { return self.abort(id, ctx) };
        if !rules.counts_vote(votes, from) {
            return;
        }
        votes.push(from);
        reads.insert(from, read);
        if !rules.may_commit(votes.len(), participants.len()) {
            return;
        }
        let answer = locking::answer(op, reads, |list| NodeId::at(list.index() % nodes));
        ctx.reached(milestones::ALL_PREPARED);
        ctx.cancel_timer(Timer::Votes(id));
        match self.config.phases {
            Phases::Two => self.decide(id, Decision::Commit(answer), ctx),
            Phases::Three { .. } => self.pre_commit(id, answer, ctx),
        }
    }

    /// Gives a transaction up that is not decided. This leaves no record: a participant that asks
    /// is told that it was aborted.
    pub(super) fn abort(&mut self, id: RequestId, ctx: &mut Ctx<'_, Self>) {
        let Some(Coordinated { clients, participants, .. }) = self.coordinated.remove(&id) else { return };
        ctx.cancel_timer(Timer::Votes(id));
        self.news.0.push((id, News::Decided { commit: false }));
        participants.iter().for_each(|&to| ctx.send(to, Word::Decide(Decision::Abort).about(id)));
        clients.iter().for_each(|&client| ctx.reject(client, None));
    }

    /// Makes a decision durable before anybody hears of it.
    pub(super) fn decide(&mut self, id: RequestId, decision: Decision, ctx: &mut Ctx<'_, Self>) {
        let (me, Some(transaction)) = (self.me, self.coordinated.get_mut(&id)) else { return };
        transaction.phase = Phase::Deciding(decision.clone());
        ctx.write(Record::Decided { id, participants: transaction.participants.clone(), decision });
        ctx.after_sync(|ctx| ctx.send(me, Word::Decided.about(id)));
    }

    /// The decision is durable: answers the client and tells the participants.
    pub(super) fn on_decided(&mut self, id: RequestId, ctx: &mut Ctx<'_, Self>) {
        let Some(Coordinated { clients, phase, .. }) = self.coordinated.get_mut(&id) else { return };
        let Phase::Deciding(decision) = phase else { return };
        let decision = decision.clone();
        *phase = Phase::Telling { decision: decision.clone(), done: Vec::new() };
        if let (Some(client), Decision::Commit(answer)) = (clients.last(), &decision) {
            ctx.reply(*client, any::Ret::Lists(answer.clone()));
        }
        self.news.0.push((id, News::Decided { commit: decision.is_commit() }));
        self.tell(id, ctx);
    }

    /// Tells the decision again, unless it may still be in a backlog.
    pub(super) fn tell_again(&mut self, id: RequestId, ctx: &mut Ctx<'_, Self>) {
        if ctx.has_backlog() && self.coordinated.contains_key(&id) {
            return ctx.set_timer(Timer::Tell(id), self.config.in_doubt);
        }
        self.tell(id, ctx);
    }

    /// Tells all participants that have not carried out the decision, and repeats that after a
    /// while.
    pub(super) fn tell(&mut self, id: RequestId, ctx: &mut Ctx<'_, Self>) {
        let Some(Coordinated { participants, phase: Phase::Telling { decision, done }, .. }) =
            self.coordinated.get(&id)
        else {
            return;
        };
        for &to in participants.iter().filter(|node| !done.contains(node)) {
            ctx.send(to, Word::Decide(decision.clone()).about(id));
        }
        ctx.set_timer(Timer::Tell(id), self.config.in_doubt);
        self.forget_if_done(id, ctx);
    }

    pub(super) fn on_done(&mut self, from: NodeId, id: RequestId, ctx: &mut Ctx<'_, Self>) {
        if let Some(Coordinated { phase: Phase::Telling { done, .. }, .. }) = self.coordinated.get_mut(&id)
            && !done.contains(&from)
        {
            done.push(from);
            self.forget_if_done(id, ctx);
        }
    }

    fn forget_if_done(&mut self, id: RequestId, ctx: &mut Ctx<'_, Self>) {
        let Some(Coordinated { participants, phase: Phase::Telling { decision, done }, .. }) =
            self.coordinated.get(&id)
        else {
            return;
        };
        // Nobody reports an abort: those who miss it ask.
        if !decision.is_commit() || self.config.rules.may_forget(done.len(), participants.len()) {
            self.coordinated.remove(&id);
            ctx.cancel_timer(Timer::Tell(id));
            ctx.write(Record::Ended { id });
        }
    }

    /// Two-phase commit: a participant has voted yes and knows no decision.
    pub(super) fn on_ask(&mut self, from: NodeId, id: RequestId, ctx: &mut Ctx<'_, Self>) {
        let memory = match self.coordinated.get(&id).map(|transaction| &transaction.phase) {
            None => Memory::Nothing,
            Some(Phase::Telling { decision, .. }) => {
                let decision = decision.clone();
                return ctx.resend(from, Word::Decide(decision).about(id));
            }
            Some(_) => Memory::Undecided,
        };
        if self.config.rules.presumes_abort(memory) {
            ctx.send(from, Word::Decide(Decision::Abort).about(id));
        }
    }
}
