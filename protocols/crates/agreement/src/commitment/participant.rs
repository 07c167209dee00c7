//! The participant: it locks its lists for a transaction, votes, and carries out the decision.

use shaketable_protocols::shared::locking;
use shaketable_sim::base::id::{NodeId, OpId, RequestId};
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::node::Ctx;
use shaketable_sim::spec::{list, lists};

use super::types::{Age, Decision, News, Record, Standing, Timer, Word};
use super::{AtomicCommit, milestones};

/// The part of a transaction at one participant, from the vote to the decision.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Branch {
    /// All participants, the coordinator first.
    pub participants: Vec<NodeId>,
    /// The steps on this participant's lists.
    pub steps: Vec<list::Op>,
    /// The lists that it has read, in order.
    pub reads: Vec<Vec<u64>>,
    /// Whether it is durable, so that the participant has voted.
    pub(super) voted: bool,
    /// The answer for the client, if the participant knows that all have voted yes.
    pub(super) pre_committed: Option<lists::Ret>,
    /// Whether the participant has crashed since it voted.
    pub(super) recovered: bool,
    /// What the others know, while the participant asks: only in three-phase commit.
    pub(super) states: Vec<(NodeId, Standing)>,
}

impl Branch {
    /// Returns the branch of a participant that is about to vote.
    pub(super) fn new(participants: Vec<NodeId>, steps: Vec<list::Op>, reads: Vec<Vec<u64>>) -> Branch {
        Branch { participants, steps, reads, voted: false, pre_committed: None, recovered: false, states: Vec::new() }
    }
}

/// A participant's part of a transaction that still needs locks.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Asked {
    pub(super) id: RequestId,
    pub(super) participants: Vec<NodeId>,
    pub(super) steps: Vec<list::Op>,
}

impl AtomicCommit {
    /// Returns whether this transaction, or a later one of its client, has ended here. A late copy
    /// of its messages must not begin it again.
    pub(super) fn has_ended(&self, id: RequestId) -> bool {
        self.outcomes.range(id..).next().is_some_and(|(later, _)| later.op.client == id.op.client)
    }

    /// Returns the answer to the operation of this request, if one of its attempts has committed.
    pub(super) fn answer(&self, id: RequestId) -> Option<&lists::Ret> {
        let attempt = |attempt| RequestId { attempt, ..id };
        self.outcomes.range(attempt(0)..=attempt(u16::MAX)).find_map(|(committed, decision)| match decision {
            Decision::Commit(answer) if self.config.rules.is_same_operation(*committed, id) => Some(answer),
            _ => None,
        })
    }

    pub(super) fn on_prepare(&mut self, asked: Asked, ctx: &mut Ctx<'_, Self>) {
        match self.branches.get(&asked.id) {
            // A copy. The vote may have been lost.
            Some(branch) if branch.voted => self.vote(asked.id, ctx),
            Some(_) => {}
            None if self.waiting.iter().any(|waiting| waiting.id == asked.id) => {}
            None => self.lock(asked, ctx),
        }
    }

    /// Locks the lists of a transaction and writes down what its vote rests on; or lets it wait, or
    /// turns it away.
    fn lock(&mut self, asked: Asked, ctx: &mut Ctx<'_, Self>) {
        let rules = self.config.rules;
        let Asked { id, participants, steps } = &asked;
        let coordinator = participants[0];
        if self.has_ended(*id) || self.answer(*id).is_some() {
            return ctx.send(coordinator, Word::Vote(None).about(*id));
        }
        let in_the_way = self.branches.iter().filter(|(_, branch)| {
            let conflict = |step: &list::Op| {
                let held = locking::access_to(step.key, &branch.steps)
                    .filter(|held| rules.keeps_lock(*held, branch.recovered));
                held.is_some_and(|held| rules.conflicts(locking::access(step), held))
            };
            steps.iter().any(conflict)
        });
        let in_the_way: Vec<Age> = in_the_way.map(|(holder, _)| Age::of(*holder)).collect();
        if !in_the_way.is_empty() {
            if in_the_way.iter().all(|holder| rules.may_wait(Age::of(*id), *holder)) {
                ctx.reached(milestones::WAITED);
                self.waiting.push(asked);
            } else {
                ctx.reached(milestones::TURNED_AWAY);
                ctx.send(coordinator, Word::Vote(None).about(*id));
            }
            return;
        }
        let reads = locking::read(&self.lists, steps);
        let Asked { id, participants, steps } = asked;
        let branch = Branch::new(participants, steps, reads);
        let Branch { participants, steps, reads, .. } = branch.clone();
        self.branches.insert(id, branch);
        ctx.write(Record::Prepared { id, participants, steps, reads });
        let me = self.me;
        ctx.after_sync(|ctx| ctx.send(me, Word::Prepared.about(id)));
    }

    /// What the vote rests on is durable.
    pub(super) fn on_prepared(&mut self, id: RequestId, ctx: &mut Ctx<'_, Self>) {
        let Some(branch) = self.branches.get_mut(&id) else { return }; // It was aborted meanwhile.
        branch.voted = true;
        self.news.0.push((id, News::Prepared));
        self.vote(id, ctx);
        ctx.set_timer(Timer::InDoubt(id), self.config.in_doubt);
    }

    fn vote(&self, id: RequestId, ctx: &mut Ctx<'_, Self>) {
        let branch = &self.branches[&id];
        ctx.send(branch.participants[0], Word::Vote(Some(branch.reads.clone())).about(id));
    }

    /// The participant has waited long for a decision.
    pub(super) fn on_doubt(&mut self, id: RequestId, ctx: &mut Ctx<'_, Self>) {
        let Some(branch) = self.branches.get(&id) else { return };
        if self.config.rules.may_abort_alone(branch.voted) {
            return self.settle(id, Decision::Abort, ctx);
        }
        ctx.set_timer(Timer::InDoubt(id), self.config.between_questions());
        if !self.coordinated.contains_key(&id) {
            ctx.reached(milestones::IN_DOUBT);
            self.ask(id, ctx);
        }
    }

    /// Carries out a decision. A commit is reported to the node that told of it once it is durable.
    pub(super) fn on_decide(&mut self, from: NodeId, id: RequestId, decision: Decision, ctx: &mut Ctx<'_, Self>) {
        let commit = decision.is_commit();
        self.settle(id, decision, ctx);
        if commit {
            ctx.after_sync(|ctx| ctx.send(from, Word::Done.about(id)));
        }
    }

    /// Applies or drops a branch, remembers that, and lets go of its locks.
    pub(super) fn settle(&mut self, id: RequestId, decision: Decision, ctx: &mut Ctx<'_, Self>) {
        self.waiting.retain(|asked| asked.id != id);
        let Some(branch) = self.branches.remove(&id) else {
            // It has not voted, so only an abort is news.
            if !self.has_ended(id) && !decision.is_commit() {
                self.remember(id, decision);
            }
            return;
        };
        ctx.cancel_timer(Timer::InDoubt(id));
        if decision.is_commit() {
            locking::append(&mut self.lists, &branch.steps);
        }
        self.news.0.push((id, News::Decided { commit: decision.is_commit() }));
        ctx.write(Record::Settled { id, decision: decision.clone() });
        self.remember(id, decision);
        let mut waiting = std::mem::take(&mut self.waiting);
        waiting.compact_sort_by_key(|asked| Age::of(asked.id));
        waiting.into_iter().for_each(|asked| self.lock(asked, ctx));
    }

    /// Remembers how a transaction has ended. Two-phase commit needs to know that only until its
    /// client has gone on; three-phase commit needs it for nodes that ask later.
    pub(super) fn remember(&mut self, id: RequestId, decision: Decision) {
        if !self.is_three_phase() {
            let at = |seq| RequestId { op: OpId { seq, ..id.op }, attempt: 0 };
            let over: Vec<RequestId> = self.outcomes.range(at(0)..at(id.op.seq)).map(|(id, _)| *id).collect();
            over.iter().for_each(|id| drop(self.outcomes.remove(id)));
        }
        self.outcomes.insert(id, decision);
    }
}
