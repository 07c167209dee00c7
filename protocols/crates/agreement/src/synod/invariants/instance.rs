//! The record of one decree. Each check of a node extends it, or finds one of the properties
//! violated.

use std::hash::Hash;

use shaketable_sim::base::digest::digest_of;
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::sorted::{Map, Set};
use shaketable_sim::check::invariant::{InvariantViolation, NodeEvent, Now, Selection};

use super::super::proposer::Attempt;
use super::super::types::{Ballot, Vote};
use super::*;

/// The monitor's record of one decree. It identifies values by their digests.
#[derive(Clone, Debug)]
pub(super) struct Instance {
    /// The values that clients have proposed.
    pub(super) asked: Set<u64>,
    /// The value proposed with each ballot, and the first sight of a node proposing it.
    issued: Map<Ballot, (u64, NodeEvent)>,
    /// Further values of ballots in `issued`. Each has violated a disabled property.
    rivals: Vec<(Ballot, u64)>,
    /// By ballot: the last node that began to prepare it.
    prepared: Map<Ballot, NodeEvent>,
    /// Ballots whose proposers crashed in phase 1. The handler in which they crashed may have sent
    /// a proposal that the monitor did not see.
    unseen: Set<Ballot>,
    /// The value that each learner considers chosen, and the first sight of that.
    decided: Map<NodeId, (u64, NodeEvent)>,
    pub(super) nodes: Vec<Seen>,
    pub(super) now: Now,
    selection: Selection,
}

/// The monitor's record of one node.
#[derive(Clone, Debug, Default)]
pub(super) struct Seen {
    promised: Option<Ballot>,
    /// By promised ballot: the first sight of the node with that promise.
    promises: Map<Ballot, NodeEvent>,
    /// The highest promise of this node that a proposer has counted.
    owed: Option<Ballot>,
    /// The first sight of the proposer that counted it.
    owed_to: Option<NodeEvent>,
    /// The ballot of its current vote.
    vote: Option<Ballot>,
    /// All proposals that it has accepted, except those lost before they were durable.
    pub(super) accepted: Map<Ballot, (u64, NodeEvent)>,
    /// The ballots that learners have heard it accept, and the first sight of such a learner.
    heard: Map<Ballot, NodeEvent>,
    /// The ballot that it is preparing.
    preparing: Option<Ballot>,
    /// The last ballot that it has begun to prepare since it booted.
    tried: Option<Ballot>,
}

impl Seen {
    /// Adds to a breach the promise of this node that it contradicts.
    fn having_promised(&self, ballot: Option<Ballot>, breach: Box<InvariantViolation>) -> Box<InvariantViolation> {
        match ballot.and_then(|ballot| self.promises.range(ballot..).next()) {
            Some((_, made)) => breach.against(*made, "made the promise"),
            None => breach,
        }
    }
}

impl Instance {
    /// Notes a crash of a node: the ballot that it was preparing may have been proposed unseen.
    pub(super) fn crashed(&mut self, id: NodeId) {
        self.unseen.extend(self.nodes[id.index()].preparing.take());
        self.nodes[id.index()].tried = None;
    }

    /// Returns the record of a decree of which nothing was seen yet.
    pub(super) fn unseen(nodes: usize, selection: Selection) -> Instance {
        Instance {
            asked: Set::new(),
            issued: Map::new(),
            rivals: Vec::new(),
            prepared: Map::new(),
            unseen: Set::new(),
            decided: Map::new(),
            nodes: vec![Seen::default(); nodes],
            now: Now::default(),
            selection,
        }
    }

    /// Returns the present sight of a node.
    pub(super) fn seen(&self, node: NodeId) -> NodeEvent {
        NodeEvent::of(node, self.now)
    }

    pub(super) fn majority(&self) -> usize {
        self.nodes.len() / 2 + 1
    }

    pub(super) fn proposer<O: Hash>(
        &mut self,
        id: NodeId,
        attempt: Option<&Attempt<O>>,
    ) -> Result<(), Box<InvariantViolation>> {
        self.nodes[id.index()].preparing = None;
        let Some(attempt) = attempt else { return Ok(()) };
        let (ballot, now) = (attempt.ballot(), self.seen(id));
        self.ballot_unused(id, ballot)?;
        for &acceptor in attempt.promises() {
            let seen = &mut self.nodes[acceptor.index()];
            if seen.promised < Some(ballot) {
                let told = told(seen.promised);
                let story = format!(
                    "{id} counts a promise from {acceptor} for ballot {ballot}, but the highest promise of {acceptor} is {told}"
                );
                self.selection
                    .report(seen.having_promised(seen.promised, InvariantViolation::new(PROMISE_KEPT, story)))?;
            }
            if seen.owed < Some(ballot) {
                (seen.owed, seen.owed_to) = (Some(ballot), Some(now));
            }
        }
        match attempt {
            Attempt::Preparing { .. } => self.nodes[id.index()].preparing = Some(ballot),
            Attempt::Proposing { vote, .. } => self.issue(id, ballot, digest_of(&vote.value))?,
        }
        Ok(())
    }

    /// Checks a ballot that a node has begun to prepare: no other node has prepared it, nor this
    /// one before a restart (§2.5). A node may use a ballot again of which no other has heard,
    /// since a crash can undo it before it is durable.
    fn ballot_unused(&mut self, id: NodeId, ballot: Ballot) -> Result<(), Box<InvariantViolation>> {
        if self.nodes[id.index()].tried == Some(ballot) {
            return Ok(());
        }
        self.nodes[id.index()].tried = Some(ballot);
        let Some(before) = self.prepared.insert(ballot, self.seen(id)) else { return Ok(()) };
        let heard = |(place, node): (usize, &Seen)| place != id.index() && node.promises.contains_key(&ballot);
        if before.node == id && !self.nodes.iter().enumerate().any(heard) {
            return Ok(());
        }
        let again = if before.node == id { " before it restarted" } else { "" };
        let story = format!("{id} prepares ballot {ballot}, which {} had already prepared{again}", before.node);
        self.selection
            .report(InvariantViolation::new(ONE_VALUE_PER_BALLOT, story).against(before, "prepared the same ballot"))
    }

    /// Checks a new proposal: validity, one value per ballot, P2b and P2c.
    fn issue(&mut self, id: NodeId, ballot: Ballot, value: u64) -> Result<(), Box<InvariantViolation>> {
        match self.issued.get(&ballot) {
            Some((known, _)) if *known == value => return Ok(()),
            Some(_) if self.rivals.contains(&(ballot, value)) => return Ok(()),
            Some((_, by)) => {
                let story = format!(
                    "{id} proposes with ballot {ballot}, but a different value was already proposed with that ballot"
                );
                let violation = InvariantViolation::new(ONE_VALUE_PER_BALLOT, story);
                self.selection.report(violation.against(*by, "proposed the other value"))?;
            }
            None => {}
        }
        if !self.asked.contains(&value) {
            let story = format!("{id} proposes a value with ballot {ballot} that no client requested");
            self.selection.report(InvariantViolation::new(VALIDITY, story))?;
        }
        self.record(id, ballot, value);
        if !self.stands_behind(ballot, value) {
            let story = format!(
                "no majority permits the value that {id} proposes with ballot {ballot}; highest accepted ballots below it: {}",
                self.votes_below(ballot)
            );
            let votes = self.nodes.iter().filter_map(|seen| seen.accepted.range(..ballot).next_back());
            let breach = InvariantViolation::new(P2C, story);
            self.selection.report(
                votes.fold(breach, |breach, (_, (_, vote))| breach.against(*vote, "accepted a lower ballot")),
            )?;
        }
        if let Some((lower, ..)) =
            self.chosen().find(|&(chosen, known)| chosen < ballot && known != value && !self.is_disputed(chosen))
        {
            let story = format!(
                "{id} proposes a different value with ballot {ballot}; expected the value chosen in ballot {lower}"
            );
            return self.selection.report(
                InvariantViolation::new(P2B, story).against(self.issued[&lower].1, "proposed the chosen value"),
            );
        }
        Ok(())
    }

    /// Records a value that was not known for this ballot.
    fn record(&mut self, id: NodeId, ballot: Ballot, value: u64) {
        let now = self.seen(id);
        if self.issued.get_or_insert_with(ballot, || (value, now)).0 != value {
            self.rivals.push((ballot, value));
        }
    }

    /// Returns whether a ballot has several values, so that the chosen one is unknown.
    fn is_disputed(&self, ballot: Ballot) -> bool {
        self.rivals.iter().any(|(disputed, _)| *disputed == ballot)
    }

    /// Returns the ballots that a majority has accepted, as learners have heard, and their values.
    fn chosen(&self) -> impl Iterator<Item = (Ballot, u64)> {
        let majority = self.majority();
        let holders = |ballot: &Ballot| self.nodes.iter().filter(|seen| seen.heard.contains_key(ballot)).count();
        self.issued
            .iter()
            .filter(move |(ballot, _)| holders(ballot) >= majority)
            .map(|(&ballot, &(value, _))| (ballot, value))
    }

    /// Returns the last proposal below a ballot that each node has accepted.
    fn last_below(&self, ballot: Ballot) -> impl Iterator<Item = Option<(Ballot, u64)>> {
        let last =
            move |seen: &Seen| seen.accepted.range(..ballot).next_back().map(|(&ballot, &(value, _))| (ballot, value));
        self.nodes.iter().map(last)
    }

    /// Checks P2c with the largest candidates for S. For (a), these are all acceptors that have
    /// accepted nothing; for (b), given the highest-numbered proposal, all that have accepted no
    /// higher one.
    pub(super) fn stands_behind(&self, ballot: Ballot, value: u64) -> bool {
        let size =
            |fits: &dyn Fn(Option<(Ballot, u64)>) -> bool| self.last_below(ballot).filter(|&last| fits(last)).count();
        let behind =
            |highest: (Ballot, u64)| highest.1 == value && size(&|last| last <= Some(highest)) >= self.majority();
        size(&|last| last.is_none()) >= self.majority() || self.last_below(ballot).flatten().any(behind)
    }

    fn votes_below(&self, ballot: Ballot) -> String {
        let told = |(index, last): (usize, Option<(Ballot, u64)>)| {
            format!("{} accepted {}", NodeId::at(index), told(last.map(|(ballot, _)| ballot)))
        };
        self.last_below(ballot).enumerate().map(told).collect::<Vec<_>>().join(", ")
    }

    pub(super) fn acceptor<O: Hash>(
        &mut self,
        id: NodeId,
        promised: Option<Ballot>,
        vote: Option<&Vote<O>>,
        booting: bool,
    ) -> Result<(), Box<InvariantViolation>> {
        let (ballot, now) = (vote.map(|vote| vote.ballot), self.seen(id));
        let seen = &mut self.nodes[id.index()];
        let (before, held) = (seen.promised, seen.vote);
        (seen.promised, seen.vote) = (promised, ballot);
        if let Some(promised) = promised.filter(|_| promised != before) {
            seen.promises.get_or_insert_with(promised, || now);
        }
        if promised < seen.owed || (!booting && promised < before) {
            let relied = if booting { seen.owed } else { before.max(seen.owed) };
            let story = format!("the promise of {id} decreased from {} to {}", told(relied), told(promised));
            let breach = seen.having_promised(relied, InvariantViolation::new(PROMISE_KEPT, story));
            self.selection.report(match seen.owed_to.filter(|_| relied == seen.owed) {
                Some(counted) => breach.against(counted, "counted the promise"),
                None => breach,
            })?;
        }
        if booting {
            // Votes become durable in order. Those after the present one were lost before anyone
            // heard of them.
            seen.accepted.retain(|&accepted, _| Some(accepted) <= ballot);
        }
        if let Some(vote) = vote
            && (booting || held != ballot)
        {
            if !booting && ballot < before {
                let story = format!(
                    "{id} accepts ballot {}; expected at least ballot {}, which it had promised",
                    vote.ballot,
                    told(before)
                );
                self.selection.report(seen.having_promised(before, InvariantViolation::new(P1A, story)))?;
            }
            let value = digest_of(&vote.value);
            self.must_be_issued(id, vote.ballot, value)?;
            self.nodes[id.index()].accepted.insert(vote.ballot, (value, now));
        }
        self.vote_kept(id)
    }

    /// Checks that an accepted value, seen or heard of, was proposed with that ballot.
    fn must_be_issued(&mut self, id: NodeId, ballot: Ballot, value: u64) -> Result<(), Box<InvariantViolation>> {
        match self.issued.get(&ballot) {
            Some((known, _)) if *known == value => Ok(()),
            None if self.unseen.contains(&ballot) => self.issue(ballot.node, ballot, value),
            Some(_) if self.rivals.contains(&(ballot, value)) => Ok(()),
            Some(_) | None => {
                let story =
                    format!("{id} receives a value with ballot {ballot} that was never proposed with that ballot");
                let other = self.issued.get(&ballot).map(|(_, by)| *by);
                let violation = InvariantViolation::new(VALIDITY, story);
                self.selection.report(violation.against_any(other, "proposed a different value with that ballot"))?;
                self.record(id, ballot, value);
                Ok(())
            }
        }
    }

    fn vote_kept(&self, id: NodeId) -> Result<(), Box<InvariantViolation>> {
        let seen = &self.nodes[id.index()];
        match seen.heard.last_key_value() {
            Some((&heard, by)) if seen.vote < Some(heard) => {
                let story = format!(
                    "the highest accepted ballot of {id} is {}; expected at least {heard}, which a learner has counted",
                    told(seen.vote)
                );
                self.selection.report(InvariantViolation::new(VOTE_KEPT, story).against(*by, "counted the vote"))
            }
            _ => Ok(()),
        }
    }

    pub(super) fn learner<O: Clone + Hash>(
        &mut self,
        id: NodeId,
        view: &View<'_, O>,
    ) -> Result<(), Box<InvariantViolation>> {
        for (&ballot, heard) in view.heard {
            let news = heard.from.iter().any(|acceptor| !self.nodes[acceptor.index()].heard.contains_key(&ballot));
            if !news {
                continue;
            }
            let (value, now) = (digest_of(&heard.value), self.seen(id));
            self.must_be_issued(id, ballot, value)?;
            for acceptor in &heard.from {
                self.nodes[acceptor.index()].heard.get_or_insert_with(ballot, || now);
            }
            let is_chosen = self.chosen().any(|(chosen, _)| chosen == ballot);
            let other = self.issued.range(ballot..).find(|&(_, (other, _))| *other != value);
            if let (true, Some((other, (_, by)))) = (is_chosen, other)
                && !self.is_disputed(ballot)
            {
                let story = format!(
                    "a majority accepted ballot {ballot}, but a different value was proposed with ballot {other}"
                );
                self.selection.report(InvariantViolation::new(P2B, story).against(*by, "proposed the other value"))?;
            }
        }
        let Some(decided) = view.decided.map(digest_of) else { return Ok(()) };
        let others = self.decided.values().filter(|(other, _)| *other != decided).map(|(_, by)| *by);
        if let Some(first) = others.min_by_key(|by| by.event) {
            let story = format!("{id} learns a value that differs from the value that {} learned", first.node);
            self.selection
                .report(InvariantViolation::new(AGREEMENT, story).against(first, "learned the other value"))?;
        }
        if self.decided.get(&id).is_some_and(|(known, _)| *known == decided) {
            return Ok(());
        }
        self.decided.insert(id, (decided, self.seen(id)));
        if !self.chosen().any(|(ballot, value)| value == decided || self.rivals.contains(&(ballot, decided))) {
            let story =
                format!("{id} learns a value, but has not heard that a majority accepted it in a single ballot");
            let last_vote =
                |seen: &Seen| seen.accepted.values().rfind(|(value, _)| *value == decided).map(|(_, by)| *by);
            let violation = InvariantViolation::new(CHOSEN_BY_MAJORITY, story);
            self.selection
                .report(violation.against_any(self.nodes.iter().filter_map(last_vote), "accepted the value"))?;
        }
        Ok(())
    }
}

fn told(ballot: Option<Ballot>) -> String {
    ballot.map_or_else(|| "none".to_owned(), |ballot| ballot.to_string())
}
