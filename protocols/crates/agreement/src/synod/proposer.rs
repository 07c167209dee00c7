//! The proposer: it finds out which value it must propose, and proposes it (§2.2).

use shaketable_sim::base::id::NodeId;

use super::rules::Rules;
use super::types::{Ballot, Vote};

/// A proposer's state for one decree.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Proposer<O> {
    /// The highest ballot that it has tried or heard of. The ones it has tried are in stable
    /// storage.
    seen: Option<Ballot>,
    attempt: Option<Attempt<O>>,
}

/// An attempt to get a proposal accepted.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Attempt<O> {
    /// Phase 1: the proposer asks a majority for promises.
    Preparing {
        /// The ballot to be promised.
        ballot: Ballot,
        /// The value that it proposes if it is free to choose.
        own: O,
        /// The acceptors that have promised, in ascending order.
        promises: Vec<NodeId>,
        /// The proposals that those acceptors have accepted, by ballot.
        reported: Vec<Vote<O>>,
    },
    /// Phase 2: the proposer asks a majority to accept its proposal.
    Proposing {
        /// The proposal. Its value never changes for this ballot.
        vote: Vote<O>,
        /// The acceptors that have promised, in ascending order.
        promises: Vec<NodeId>,
    },
}

impl<O> Attempt<O> {
    /// Returns the acceptors that have promised the ballot, in ascending order.
    pub fn promises(&self) -> &[NodeId] {
        match self {
            Attempt::Preparing { promises, .. } | Attempt::Proposing { promises, .. } => promises,
        }
    }

    /// Returns the ballot of the attempt.
    pub fn ballot(&self) -> Ballot {
        match self {
            Attempt::Preparing { ballot, .. } => *ballot,
            Attempt::Proposing { vote, .. } => vote.ballot,
        }
    }
}

impl<O> Default for Proposer<O> {
    fn default() -> Self {
        Proposer { seen: None, attempt: None }
    }
}

impl<O: Clone> Proposer<O> {
    /// Restores the state from before a restart. The restart ends any attempt; `tried` is the
    /// highest ballot that was tried before it.
    pub fn recovered(tried: Option<Ballot>) -> Proposer<O> {
        Proposer { seen: tried, attempt: None }
    }

    /// Returns the highest ballot that it has tried or heard of.
    pub fn seen(&self) -> Option<Ballot> {
        self.seen
    }

    /// Returns the current attempt, if there is one.
    pub fn attempt(&self) -> Option<&Attempt<O>> {
        self.attempt.as_ref()
    }

    /// Starts phase 1 and returns its new ballot, which must be durable before it is sent to any
    /// node. This drops an earlier attempt.
    pub fn prepare(&mut self, own: O, me: NodeId, rules: &dyn Rules) -> Ballot {
        let ballot = rules.next_ballot(self.seen, me);
        self.seen = self.seen.max(Some(ballot));
        self.attempt = Some(Attempt::Preparing { ballot, own, promises: Vec::new(), reported: Vec::new() });
        ballot
    }

    /// Counts a promise. Returns the proposal for phase 2 if this promise completes a majority.
    pub fn on_promise(
        &mut self,
        from: NodeId,
        promised: Ballot,
        vote: Option<Vote<O>>,
        nodes: usize,
        rules: &dyn Rules,
    ) -> Option<Vote<O>> {
        let Some(Attempt::Preparing { ballot, own, promises, reported }) = &mut self.attempt else { return None };
        if !rules.counts_promise(promised, *ballot) || !rules.counts_answer(promises, from) {
            return None;
        }
        promises.insert(promises.partition_point(|&known| known < from), from);
        if let Some(vote) = vote {
            reported.insert(reported.partition_point(|known| known.ballot < vote.ballot), vote);
        }
        if !rules.is_majority(promises.len(), nodes) {
            return None;
        }
        let ballots: Vec<Ballot> = reported.iter().map(|vote| vote.ballot).collect();
        let bound = rules.value_to_propose(&ballots).map(|place| &reported[place].value);
        let vote = Vote { ballot: *ballot, value: bound.unwrap_or(own).clone() };
        let promises = std::mem::take(promises);
        self.attempt = Some(Attempt::Proposing { vote: vote.clone(), promises });
        Some(vote)
    }

    /// Notes that some acceptor has promised this ballot. Returns whether the proposer gives up its
    /// attempt: "it is probably a good idea to abandon a proposal if some proposer has begun trying
    /// to issue a higher-numbered one" (the end of §2.2).
    pub fn on_nack(&mut self, promised: Ballot) -> bool {
        self.seen = self.seen.max(Some(promised));
        self.attempt.take_if(|attempt| attempt.ballot() < promised).is_some()
    }

    /// Drops the attempt: the decree is decided.
    pub fn rest(&mut self) {
        self.attempt = None;
    }
}
