//! Agrees on the next members, by single-decree Paxos among the present ones (Paxos §2.2).

use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::sorted::Map;

use super::types::{Acceptor, Body, Layer, Round, Saved, Vote};
use super::{Ctx, RingNode};

/// An acceptor leaves a proposer this many retry intervals before it completes the proposal itself.
const PATIENCE: u64 = 4;

/// The volatile state of a proposer.
#[derive(Clone, Debug, Default)]
pub(super) struct Proposer {
    attempt: Option<Attempt>,
    /// The highest round that has refused an attempt.
    rival: u64,
    /// The number of refused attempts. Rivals back off further after each.
    refusals: u64,
}

#[derive(Clone, Debug)]
struct Attempt {
    round: Round,
    /// `None` in the first phase.
    proposal: Option<Vote>,
    /// The nodes that have answered the current phase, with their votes.
    answers: Map<NodeId, Option<Vote>>,
}

impl RingNode {
    /// Begins or continues an attempt. Returns whether there is anything to propose.
    pub(super) fn propose(&mut self, ctx: &mut Ctx<'_>) -> bool {
        self.goal.take_if(|goal| *goal == self.store.ring.view.members);
        if self.goal.is_none() && self.acceptor.vote.is_none() {
            return false;
        }
        if self.proposer.attempt.is_none() {
            let round = (self.acceptor.promised.map_or(0, |(number, _)| number).max(self.proposer.rival) + 1, ctx.me());
            self.proposer.attempt = Some(Attempt { round, proposal: None, answers: Map::new() });
            // Its own promise keeps the node from using the round again after a restart.
            self.save(Acceptor { promised: Some(round), ..self.acceptor.clone() }, ctx);
        }
        ctx.after_sync(|ctx| self.ask_acceptors(ctx));
        true
    }

    fn ask_acceptors(&self, ctx: &mut Ctx<'_>) {
        let Some(Attempt { round, proposal, answers }) = &self.proposer.attempt else { return };
        let candidates = self.goal.as_deref().filter(|_| proposal.is_none()).unwrap_or_default();
        let is_asked = |node: &NodeId| self.view().members.contains(node) || candidates.contains(node);
        // One more answer lets the proposer reconsider a goal that has changed meanwhile.
        let is_due =
            |node: &NodeId| *node == round.1 && proposal.is_none() || is_asked(node) && !answers.contains_key(node);
        for node in NodeId::all(ctx.nodes()).filter(is_due) {
            self.send(node, proposal.clone().map_or(Body::Prepare(*round), Body::Accept), ctx);
        }
    }

    fn save(&mut self, acceptor: Acceptor, ctx: &mut Ctx<'_>) {
        if acceptor != self.acceptor {
            ctx.write(Layer::Membership(Box::new(Saved::Voted(acceptor.clone()))));
            self.acceptor = acceptor;
        }
    }

    /// Phases 1(b) and 2(b).
    pub(super) fn vote(&mut self, proposer: NodeId, round: Round, proposal: Option<Vote>, ctx: &mut Ctx<'_>) {
        if Some(round) >= self.acceptor.promised {
            if proposal.is_some() && proposer != ctx.me() {
                self.retry_change(PATIENCE, ctx);
            }
            self.save(Acceptor { promised: Some(round), vote: proposal.or(self.acceptor.vote.clone()) }, ctx);
        }
        ctx.after_sync(|ctx| self.send(proposer, Body::Voted(self.acceptor.clone()), ctx));
    }

    pub(super) fn on_voted(&mut self, from: NodeId, Acceptor { promised, vote }: Acceptor, ctx: &mut Ctx<'_>) {
        let (Some(attempt), Some(promised)) = (&mut self.proposer.attempt, promised) else { return };
        if promised > attempt.round {
            self.proposer = Proposer { attempt: None, rival: promised.0, refusals: self.proposer.refusals + 1 };
            return self.retry_change(self.proposer.refusals.min(PATIENCE) * PATIENCE, ctx);
        }
        if promised < attempt.round || (attempt.proposal.is_some() && vote != attempt.proposal) {
            return; // It answers an earlier attempt or phase.
        }
        attempt.answers.insert(from, vote);
        let members = &self.store.ring.view.members;
        let has_answered = |node: &NodeId| attempt.answers.contains_key(node);
        if members.iter().filter(|node| has_answered(node)).count() * 2 <= members.len() {
            return;
        }
        if let Some(chosen) = attempt.proposal.take() {
            return self.announce(members.clone(), Some(chosen.members), ctx);
        }
        let earlier = attempt.answers.values().flatten().max_by_key(|vote| vote.round).map(|vote| &vote.members[..]);
        // A transfer cannot end without one of the next members, so it does not begin without one.
        let own = self.goal.as_deref().filter(|goal| goal.iter().all(has_answered));
        if let Some(next) = self.store.config.rules.next_members(earlier, own) {
            (attempt.proposal, attempt.answers) = (Some(Vote { round: attempt.round, members: next }), Map::new());
            self.ask_acceptors(ctx);
        }
    }
}
