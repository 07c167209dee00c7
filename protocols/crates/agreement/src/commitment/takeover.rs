//! What three-phase commit adds: participants know that all have voted yes before any of them is
//! told to commit, so those that are up can decide without their coordinator.

use shaketable_sim::base::id::{NodeId, RequestId};
use shaketable_sim::node::Ctx;
use shaketable_sim::spec::lists;

use super::coordinator::{Coordinated, Phase};
use super::participant::Branch;
use super::types::{Decision, Record, Standing, Timer, Word};
use super::{AtomicCommit, Phases, milestones};

impl AtomicCommit {
    pub(super) fn is_three_phase(&self) -> bool {
        self.config.phases != Phases::Two
    }

    /// Tells all participants that all have voted yes.
    pub(super) fn pre_commit(&mut self, id: RequestId, answer: lists::Ret, ctx: &mut Ctx<'_, Self>) {
        let (Phases::Three { answers }, Some(transaction)) = (self.config.phases, self.coordinated.get_mut(&id)) else {
            return;
        };
        let participants = transaction.participants.clone();
        transaction.phase = Phase::PreCommitting { answer: answer.clone(), ready: Vec::new() };
        if !self.commit_if_ready(id, false, ctx) {
            ctx.set_timer(Timer::Readies(id), answers);
            participants.iter().for_each(|&to| ctx.send(to, Word::PreCommit(answer.clone()).about(id)));
        }
    }

    pub(super) fn on_pre_commit(&mut self, from: NodeId, id: RequestId, answer: lists::Ret, ctx: &mut Ctx<'_, Self>) {
        let Some(branch) = self.branches.get_mut(&id) else { return };
        if branch.pre_committed.is_none() {
            branch.pre_committed = Some(answer.clone());
            ctx.write(Record::PreCommitted { id, answer });
        }
        ctx.after_sync(|ctx| ctx.send(from, Word::Ready.about(id)));
    }

    pub(super) fn on_ready(&mut self, from: NodeId, id: RequestId, ctx: &mut Ctx<'_, Self>) {
        if let Some(Coordinated { phase: Phase::PreCommitting { ready, .. }, .. }) = self.coordinated.get_mut(&id)
            && !ready.contains(&from)
        {
            ready.push(from);
            self.commit_if_ready(id, false, ctx);
        }
    }

    /// Commits if all participants that are up are ready. `waited` tells whether the others have
    /// had the time to answer. Returns whether it has.
    pub(super) fn commit_if_ready(&mut self, id: RequestId, waited: bool, ctx: &mut Ctx<'_, Self>) -> bool {
        let Some(Coordinated { participants, phase: Phase::PreCommitting { answer, ready }, .. }) =
            self.coordinated.get(&id)
        else {
            return false;
        };
        let may = self.config.rules.may_commit_after_pre_commit(ready.len(), participants.len(), waited);
        if may {
            let answer = answer.clone();
            ctx.cancel_timer(Timer::Readies(id));
            self.decide(id, Decision::Commit(answer), ctx);
        }
        may
    }

    /// A participant that is in doubt asks: the coordinator, or in three-phase commit everybody.
    pub(super) fn ask(&mut self, id: RequestId, ctx: &mut Ctx<'_, Self>) {
        let (me, phases) = (self.me, self.config.phases);
        let Some(branch) = self.branches.get_mut(&id) else { return };
        let Phases::Three { answers } = phases else {
            return ctx.resend(branch.participants[0], Word::Ask.about(id));
        };
        branch.states.clear();
        branch.participants.iter().filter(|node| **node != me).for_each(|&to| ctx.send(to, Word::Ask.about(id)));
        ctx.set_timer(Timer::States(id), answers);
    }

    /// Another participant knows no decision: tells it what this node knows. One that has not voted
    /// yes never will.
    pub(super) fn tell_state(&mut self, from: NodeId, id: RequestId, ctx: &mut Ctx<'_, Self>) {
        if let Some(decision) = self.outcomes.get(&id) {
            return ctx.send(from, Word::Decide(decision.clone()).about(id));
        }
        let standing = match (self.coordinated.get(&id), self.branches.get(&id)) {
            (Some(_), _) => Standing::Coordinating,
            (None, Some(branch)) => branch.standing(),
            (None, None) => {
                self.settle(id, Decision::Abort, ctx);
                return ctx.send(from, Word::Decide(Decision::Abort).about(id));
            }
        };
        ctx.send(from, Word::State(standing).about(id));
    }

    pub(super) fn on_state(&mut self, from: NodeId, id: RequestId, standing: Standing) {
        if let Some(branch) = self.branches.get_mut(&id) {
            branch.states.retain(|(node, _)| *node != from);
            branch.states.push((from, standing));
        }
    }

    /// All participants that are up have told what they know: the first of them takes the place of
    /// a coordinator that is down.
    ///
    /// A node that has crashed since it voted may have missed a decision, and does not count. If
    /// that is true of all, they decide when every one of them is back: then none has.
    pub(super) fn take_over(&mut self, id: RequestId, ctx: &mut Ctx<'_, Self>) {
        let (me, rules) = (self.me, self.config.rules);
        let Some(branch) = self.branches.get(&id).filter(|_| !self.coordinated.contains_key(&id)) else { return };
        let mut states: Vec<(NodeId, Option<&lists::Ret>, bool)> = Vec::new();
        let own = (me, branch.standing());
        for (node, standing) in branch.states.iter().chain([&own]) {
            match standing {
                Standing::Coordinating => return,
                Standing::Participating { pre_committed, recovered } => {
                    states.push((*node, pre_committed.as_ref(), *recovered));
                }
            }
        }
        if states.iter().any(|(.., recovered)| !recovered) {
            states.retain(|(.., recovered)| !recovered);
        } else if states.len() < branch.participants.len() {
            return;
        }
        let up: Vec<NodeId> = states.iter().map(|(node, ..)| *node).collect();
        if !up.contains(&me) || !rules.takes_over(me, &up) {
            return;
        }
        ctx.reached(milestones::TAKEN_OVER);
        let others: Vec<bool> =
            states.iter().filter(|(node, ..)| *node != me).map(|(_, known, _)| known.is_some()).collect();
        let commit = rules.must_commit(branch.pre_committed.is_some(), &others);
        let answer = states.iter().find_map(|(_, known, _)| *known).filter(|_| commit).cloned();
        let phase = Phase::Deciding(Decision::Abort);
        let participants = branch.participants.clone();
        self.coordinated.insert(id, Coordinated { clients: Vec::new(), participants, phase });
        match answer {
            Some(answer) => self.pre_commit(id, answer, ctx),
            None => self.decide(id, Decision::Abort, ctx),
        }
    }
}

impl Branch {
    fn standing(&self) -> Standing {
        Standing::Participating { pre_committed: self.pre_committed.clone(), recovered: self.recovered }
    }
}
