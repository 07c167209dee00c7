//! The decisions on which the safety of the Synod rests, each a pure function that cites its paper.
//!
//! §: Lamport, "Paxos Made Simple", 2001. Parliament §: Lamport, "The Part-Time Parliament", 1998.
//!
//! The default bodies follow the papers; [`Paper`] changes none of them. A node holds its rules as
//! `&'static dyn Rules`, so a variant of one rule runs with exactly the code of the correct Synod.

use std::fmt::Debug;

use shaketable_sim::base::id::NodeId;

use super::types::Ballot;

/// The decisions of single-decree Paxos. See the [module](self).
pub trait Rules: Debug + Sync {
    /// Returns a ballot that no proposer has used (§2.5): its round is above all that this proposer
    /// has tried (which it remembers in stable storage) or heard of, and it contains the proposer's
    /// id. So different proposers choose from disjoint sets, and none uses a number twice.
    ///
    /// Without it, two values are proposed with one number, and "the highest-numbered proposal" is
    /// not unique.
    fn next_ballot(&self, seen: Option<Ballot>, me: NodeId) -> Ballot {
        Ballot { round: seen.map_or(0, |seen| seen.round) + 1, node: me }
    }

    /// §2.2, phase 1: an acceptor promises every ballot that is not below its promise. It repeats
    /// its answer to a repeated request: that ballot has a single owner, which has already been
    /// told everything that matters.
    ///
    /// Without it, an older proposer continues with phase 2 after a newer one has been told which
    /// value to propose.
    fn may_promise(&self, promised: Ballot, asked: Ballot) -> bool {
        asked >= promised
    }

    /// §2.2, P1a: "an acceptor can accept a proposal numbered n iff it has not responded to a
    /// prepare request having a number greater than n."
    ///
    /// Without it, a value can be chosen after a proposer was promised that it would not be.
    fn may_accept(&self, promised: Ballot, proposed: Ballot) -> bool {
        proposed >= promised
    }

    /// Accepting a ballot also promises it: §2.2 implies this, and Parliament §2.1, B3 rests on it.
    ///
    /// Without it, an acceptor that missed the prepare accepts a newer proposal, and an older one
    /// after it.
    fn promise_after_accept(&self, promised: Option<Ballot>, accepted: Ballot) -> Option<Ballot> {
        promised.max(Some(accepted))
    }

    /// §2.2, phase 2: a promise counts only for the ballot that it was made for.
    ///
    /// An answer to an earlier attempt reports what was accepted at that time, and does not keep
    /// its sender from accepting proposals below the present ballot.
    fn counts_promise(&self, promised: Ballot, ballot: Ballot) -> bool {
        promised == ballot
    }

    /// §2.2, §2.3: a majority consists of acceptors, not of messages, so each acceptor counts once.
    /// Messages "can be duplicated" (§2.1).
    ///
    /// Without it, one acceptor whose answer arrives twice can make up a majority.
    fn counts_answer(&self, counted: &[NodeId], from: NodeId) -> bool {
        !counted.contains(&from)
    }

    /// §2.2: "any two majorities have at least one acceptor in common."
    ///
    /// With fewer acceptors, a value that one group has chosen may be unknown to every member of
    /// another.
    fn is_majority(&self, acceptors: usize, nodes: usize) -> bool {
        acceptors > nodes / 2
    }

    /// §2.2, P2c and phase 2: of the proposals that a majority reports as accepted, only the value
    /// of the highest-numbered one may be proposed. Returns its index in `reported`, or `None` if
    /// there is none and the proposer is free to choose.
    ///
    /// Another value, or that of a lower ballot, may differ from one that is already chosen.
    fn value_to_propose(&self, reported: &[Ballot]) -> Option<usize> {
        (0..reported.len()).max_by_key(|&place| reported[place])
    }

    /// §2.2: a value is chosen when a majority of the acceptors has accepted a single proposal with
    /// it. So acceptances count together only if they are of one ballot.
    ///
    /// A value that a majority has accepted in different ballots is not chosen: a higher ballot may
    /// still choose another.
    fn counts_together(&self, accepted: Ballot, other: Ballot) -> bool {
        accepted == other
    }
}

/// The rules as they stand in the papers.
#[derive(Clone, Copy, Debug)]
pub struct Paper;

impl Rules for Paper {}

#[cfg(test)]
#[path = "rules_tests.rs"]
mod tests;
