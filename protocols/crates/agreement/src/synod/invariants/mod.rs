//! Invariants of the Synod: the requirements P1a to P2c of "Paxos Made Simple" §2.2, and what they
//! are for. Checked after every event, on the node and the decree that it concerned.
//!
//! The monitor sees all promises, votes and proposals at once, which no node can. Losing one in a
//! crash before its sync is no violation, since no other node was told of it. What must survive is
//! what others rely on: promises that a proposer has counted, votes that a learner has heard of.

use std::collections::BTreeMap;
use std::hash::Hash;

use shaketable_protocols::shared::nested_map::NestedMap;
use shaketable_sim::base::digest::digest_of;
use shaketable_sim::base::id::{Key, NodeId};
use shaketable_sim::check::invariant::{InvariantViolation, Now, Property, Selection};
use shaketable_sim::facts::view::Subject;
use shaketable_sim::node::{Excess, Invariants};
use shaketable_sim::spec::Spec;
use shaketable_sim::spec::history::History;

use super::learner::Heard;
use super::proposer::Attempt;
use super::types::{Ballot, Vote};
use super::{Decree, Standing, Synod, Touched};

mod instance;

use instance::Instance;

/// "Only a single value is chosen." §2.1
pub const AGREEMENT: &str = "agreement";
/// "Only a value that has been proposed may be chosen." §2.1
pub const VALIDITY: &str = "validity";
/// "A process never learns that a value has been chosen unless it actually has been." §2.1
pub const CHOSEN_BY_MAJORITY: &str = "chosen-by-majority";
/// "Different proposals have different numbers." §2.2
pub const ONE_VALUE_PER_BALLOT: &str = "one-value-per-ballot";
/// A promise holds for ever. §2.2, §2.5
pub const PROMISE_KEPT: &str = "promise-kept";
/// A vote is never forgotten, nor replaced by a lower one. §2.2, §2.5
pub const VOTE_KEPT: &str = "vote-kept";
/// "An acceptor can accept a proposal numbered n iff it has not responded to a prepare request
/// having a number greater than n." §2.2
pub const P1A: &str = "p1a";
/// "If a proposal with value v is chosen, then every higher-numbered proposal issued by any
/// proposer has value v." §2.2
pub const P2B: &str = "p2b";
/// "For any v and n, if a proposal with value v and number n is issued, then there is a set S
/// consisting of a majority of acceptors such that either (a) no acceptor in S has accepted any
/// proposal numbered less than n, or (b) v is the value of the highest-numbered proposal among all
/// proposals numbered less than n accepted by the acceptors in S." §2.2
pub const P2C: &str = "p2c";

/// All properties of the Synod.
pub static PROPERTIES: &[Property] = &[
    Property { name: AGREEMENT, doc: "no two learners learn different values (§2.1)" },
    Property {
        name: VALIDITY,
        doc: "every proposed value was requested by a client, and every accepted or chosen value was proposed (§2.1)",
    },
    Property {
        name: CHOSEN_BY_MAJORITY,
        doc: "every learned value was accepted by a majority in a single ballot (§2.1, §2.3)",
    },
    Property { name: ONE_VALUE_PER_BALLOT, doc: "at most one value is proposed per ballot (§2.2, §2.5)" },
    Property {
        name: PROMISE_KEPT,
        doc: "an acceptor's promise never decreases, and every promise that a proposer counts was made and survives restarts (§2.2, §2.5)",
    },
    Property {
        name: VOTE_KEPT,
        doc: "once a learner has counted an acceptor's vote, the acceptor permanently holds that ballot or a higher one (§2.2, §2.5)",
    },
    Property { name: P1A, doc: "no acceptor accepts a ballot below its promise (§2.2)" },
    Property { name: P2B, doc: "once a value is chosen, every proposal with a higher ballot has that value (§2.2)" },
    Property {
        name: P2C,
        doc: "for every proposal, some majority has either accepted no lower ballot, or accepted the proposal's value in its highest lower ballot (§2.2)",
    },
];

/// Checks the properties during a run.
#[derive(Clone, Debug)]
pub struct Safety {
    /// By node: whether it has booted and not been checked since.
    booting: Vec<bool>,
    /// Indexed by key.
    decrees: Vec<Option<Box<Instance>>>,
    now: Now,
    selection: Selection,
}

/// The input of the properties: one node's part in one decree.
struct View<'a, O> {
    asked: Vec<&'a O>,
    attempt: Option<&'a Attempt<O>>,
    promised: Option<Ballot>,
    vote: Option<&'a Vote<O>>,
    heard: &'a BTreeMap<Ballot, Heard<O>>,
    decided: Option<&'a O>,
}

impl<'a, O: Clone + Eq> View<'a, O> {
    fn of(decree: &'a Decree<O>) -> View<'a, O> {
        View {
            asked: decree.clients.iter().map(|(_, op)| op).collect(),
            attempt: decree.proposer.attempt(),
            promised: decree.acceptor.promised(),
            vote: decree.acceptor.vote(),
            heard: decree.learner.heard(),
            decided: decree.learner.decided(),
        }
    }
}

impl<S: Spec> Invariants<Synod<S>> for Safety {
    const PROPERTIES: &'static [Property] = PROPERTIES;

    fn evidence(property: &str) -> Option<&'static str> {
        match property {
            AGREEMENT | VALIDITY | CHOSEN_BY_MAJORITY | VOTE_KEPT | P2B => Some("decrees-learned"),
            _ => Some("completed-ops"),
        }
    }

    fn new(nodes: usize) -> Self {
        Safety { booting: vec![true; nodes], decrees: Vec::new(), now: Now::default(), selection: Selection::default() }
    }

    fn select(&mut self, selection: &Selection) {
        self.selection = selection.clone();
    }

    fn at(&mut self, now: Now) {
        self.now = now;
    }

    fn after_event(&mut self, id: NodeId, node: &Synod<S>) -> Result<(), Box<InvariantViolation>> {
        if node.standing == Standing::Faulty {
            return Ok(());
        }
        match node.touched {
            Touched::One(key) => self.look_at(id, key, node)?,
            Touched::All => {
                let end = node.decrees.last_key_value().map_or(0, |(key, _)| key.index() + 1).max(self.decrees.len());
                let (mut decrees, unknown) = (node.decrees.iter().peekable(), Decree::default());
                for key in (0..end).map(Key::at) {
                    let decree = decrees.next_if(|(next, _)| **next == key).map(|(_, decree)| decree);
                    if decree.is_some() || self.decrees.get(key.index()).is_some_and(Option::is_some) {
                        self.look(id, key, &View::of(decree.unwrap_or(&unknown)))?;
                    }
                }
            }
        }
        self.booting[id.index()] = false;
        Ok(())
    }

    fn after_heal(&mut self, nodes: &[Option<&Synod<S>>], history: &History<S>) -> Result<(), Box<InvariantViolation>> {
        let mut asked = NestedMap::default();
        for operation in history {
            asked.insert((S::key(&operation.op), digest_of(&operation.op)), ());
        }
        for node in nodes.iter().flatten() {
            let decided = node.decrees.values().filter_map(|decree| decree.learner.decided());
            if let Some(stray) =
                decided.into_iter().find(|decided| asked.get(&(S::key(decided), digest_of(decided))).is_none())
            {
                let story = format!("{} learned `{stray}`, but no client requested it", node.me);
                return Err(InvariantViolation::new(VALIDITY, story).irreparable());
            }
        }
        Ok(())
    }

    fn tolerates(&self, excess: Excess) -> bool {
        matches!(excess, Excess::LostDisk(_))
    }

    fn after_crash(&mut self, id: NodeId) {
        self.crashed(id);
    }
}

impl Safety {
    fn crashed(&mut self, id: NodeId) {
        self.booting[id.index()] = true;
        for instance in self.decrees.iter_mut().flatten() {
            instance.crashed(id);
        }
    }

    fn look_at<S: Spec>(&mut self, id: NodeId, key: Key, node: &Synod<S>) -> Result<(), Box<InvariantViolation>> {
        let newest = node.decrees.last_key_value().filter(|(last, _)| **last == key).map(|(_, decree)| decree);
        match newest.or_else(|| node.decrees.get(&key)) {
            Some(decree) => self.look(id, key, &View::of(decree)),
            None => self.look(id, key, &View::of(&Decree::<S::Op>::default())),
        }
    }

    fn look<O: Clone + Hash>(
        &mut self,
        id: NodeId,
        key: Key,
        view: &View<'_, O>,
    ) -> Result<(), Box<InvariantViolation>> {
        let (nodes, booting) = (self.booting.len(), self.booting[id.index()]);
        if key.index() >= self.decrees.len() {
            self.decrees.resize_with(key.index() + 1, || None);
        }
        let instance =
            self.decrees[key.index()].get_or_insert_with(|| Box::new(Instance::unseen(nodes, self.selection.clone())));
        instance.now = self.now;
        instance.asked.extend(view.asked.iter().map(digest_of));
        let looked = instance
            .proposer(id, view.attempt)
            .and_then(|()| instance.acceptor(id, view.promised, view.vote, booting))
            .and_then(|()| instance.learner(id, view));
        looked.map_err(|mut breach| {
            breach.story = format!("for {key}, {}", breach.story);
            breach.subject(Subject::Key(key.to_string()))
        })
    }
}

#[cfg(test)]
mod tests;
