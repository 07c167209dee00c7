//! Planted bugs of the Synod: each replaces one rule of the paper, or changes the effects of a
//! node.
//!
//! A planted bug is one line in the table below. The correct code does not know about any of them.

use shaketable_protocols::shared::tables::bugs;
use shaketable_protocols::tamper::{AcksBeforeSync, Tamper};
use shaketable_sim::base::id::NodeId;
use shaketable_sim::node::{Effect, EffectOf};
use shaketable_sim::spec::Spec;
use shaketable_sim::spec::any::Any;

use super::Synod;
use super::rules::Rules;
use super::types::{Ballot, Record};

bugs! {
    Synod<Any>;

    "proposes-own-value": Planted::Rules(&ProposesOwnValue),
        doc: "a proposer proposes its client's value even when a promise reported an accepted value",
        source: "§2.2, P2c: the standard textbook mutant",
        caught_by: "invariant/p2c";
    "takes-lowest-ballot-value": Planted::Rules(&TakesLowestBallotValue),
        doc: "a proposer picks the reported value with the lowest ballot instead of the highest",
        source: "§2.2, P2c; EPaxos #20 lost track of which of two values was newer",
        caught_by: "invariant/p2c";
    "value-by-count": Planted::Rules(&ValueByCount),
        doc: "a proposer picks the value that most promises report instead of the one with the highest ballot",
        source: "§2.2, P2c: the highest ballot determines the value, not a majority vote",
        caught_by: "invariant/p2c";
    "accepts-below-promise": Planted::Rules(&AcceptsBelowPromise),
        doc: "an acceptor accepts every proposal, even below its promise",
        source: "§2.2, P1a",
        caught_by: "invariant/p1a";
    "promises-below-promise": Planted::Rules(&PromisesBelowPromise),
        doc: "an acceptor promises a lower ballot after a higher one, so a stale proposer proceeds to phase 2",
        source: "§2.2, phase 1: \"greater than that of any prepare request to which it has already responded\"",
        caught_by: "invariant/promise-kept";
    "accept-does-not-raise-promise": Planted::Rules(&AcceptDoesNotRaisePromise),
        doc: "an acceptor does not raise its promise when it accepts a higher ballot, so it still accepts lower ones",
        source: "an easily missed detail of §2.2; consensus-essence",
        caught_by: "invariant/vote-kept";
    "quorum-by-messages": Planted::Rules(&QuorumByMessages),
        doc: "quorums count responses instead of acceptors, so a duplicated response counts twice",
        source: "§2.1 (messages \"can be duplicated\"), §2.2",
        caught_by: "invariant/chosen-by-majority";
    "half-is-a-majority": Planted::Rules(&HalfIsAMajority),
        doc: "exactly half of the acceptors count as a majority, so four acceptors form two disjoint quorums",
        source: "§2.2 (\"any two majorities have at least one acceptor in common\")",
        caught_by: "invariant/chosen-by-majority";
    "stale-promise-counted": Planted::Rules(&StalePromiseCounted),
        doc: "a proposer counts promises for one of its earlier ballots",
        source: "§2.2, phase 2; MyPaxos #18",
        caught_by: "invariant/promise-kept";
    "learner-mixes-ballots": Planted::Rules(&LearnerMixesBallots),
        doc: "a learner counts acceptances of the same value together across different ballots",
        source: "§2.3",
        caught_by: "invariant/chosen-by-majority";
    "ballot-not-durable": Planted::Effects(&Forgets::Ballots),
        doc: "a proposer does not persist the ballots that it has tried, so it reuses one after a restart",
        source: "§2.5 (\"remembers (in stable storage) the highest-numbered proposal it has tried to issue\"); phxpaxos #145",
        caught_by: "invariant/one-value-per-ballot";
    "promise-not-durable": Planted::Effects(&Forgets::Promises),
        doc: "an acceptor does not persist its promise, so it accepts lower ballots after a restart",
        source: "§2.5; SwiftPaxos #3",
        caught_by: "invariant/promise-kept";
    "vote-not-durable": Planted::Effects(&Forgets::Votes),
        doc: "an acceptor does not persist accepted values, so it reports none to the next proposer after a restart",
        source: "§2.5; AtlasDB timelock #1504",
        caught_by: "invariant/vote-kept";
    "answers-before-sync": Planted::Effects(&AcksBeforeSync),
        doc: "an acceptor responds before its promise or vote is durable, so a power failure loses state that other nodes rely on",
        source: "§2.5 (\"before actually sending the response\")",
        caught_by: "invariant/vote-kept";
}

#[derive(Debug)]
struct ProposesOwnValue;

impl Rules for ProposesOwnValue {
    fn value_to_propose(&self, _: &[Ballot]) -> Option<usize> {
        None
    }
}

#[derive(Debug)]
struct TakesLowestBallotValue;

impl Rules for TakesLowestBallotValue {
    fn value_to_propose(&self, reported: &[Ballot]) -> Option<usize> {
        (0..reported.len()).min_by_key(|&place| reported[place])
    }
}

#[derive(Debug)]
struct ValueByCount;

impl Rules for ValueByCount {
    fn value_to_propose(&self, reported: &[Ballot]) -> Option<usize> {
        let count = |ballot: Ballot| reported.iter().filter(|&&other| other == ballot).count();
        (0..reported.len()).max_by_key(|&place| (count(reported[place]), reported[place]))
    }
}

#[derive(Debug)]
struct AcceptsBelowPromise;

impl Rules for AcceptsBelowPromise {
    fn may_accept(&self, _: Ballot, _: Ballot) -> bool {
        true
    }
}

#[derive(Debug)]
struct PromisesBelowPromise;

impl Rules for PromisesBelowPromise {
    fn may_promise(&self, _: Ballot, _: Ballot) -> bool {
        true
    }
}

#[derive(Debug)]
struct AcceptDoesNotRaisePromise;

impl Rules for AcceptDoesNotRaisePromise {
    fn promise_after_accept(&self, promised: Option<Ballot>, _: Ballot) -> Option<Ballot> {
        promised
    }
}

#[derive(Debug)]
struct QuorumByMessages;

impl Rules for QuorumByMessages {
    fn counts_answer(&self, _: &[NodeId], _: NodeId) -> bool {
        true
    }
}

#[derive(Debug)]
struct HalfIsAMajority;

impl Rules for HalfIsAMajority {
    fn is_majority(&self, acceptors: usize, nodes: usize) -> bool {
        2 * acceptors >= nodes
    }
}

#[derive(Debug)]
struct StalePromiseCounted;

impl Rules for StalePromiseCounted {
    fn counts_promise(&self, _: Ballot, _: Ballot) -> bool {
        true
    }
}

#[derive(Debug)]
struct LearnerMixesBallots;

impl Rules for LearnerMixesBallots {
    fn counts_together(&self, _: Ballot, _: Ballot) -> bool {
        true
    }
}

/// The records that are never written, so that their content is in memory only.
#[derive(Debug)]
enum Forgets {
    Ballots,
    Promises,
    Votes,
}

impl<S: Spec> Tamper<Synod<S>> for Forgets {
    fn edit_effects(&self, effects: &mut Vec<EffectOf<Synod<S>>>) {
        let forgotten = |record: &Record<S::Op>| match self {
            Forgets::Ballots => matches!(record, Record::Tried { .. }),
            Forgets::Promises => matches!(record, Record::Promised { .. }),
            Forgets::Votes => matches!(record, Record::Accepted { .. }),
        };
        effects.retain(|effect| !matches!(effect, Effect::Write(record) if forgotten(record)));
    }
}
