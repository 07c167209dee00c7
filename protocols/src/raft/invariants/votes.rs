//! Votes: a server gives one vote a term and keeps it, also over a restart, and a candidate counts
//! only votes that were given to it (§5.2).
//!
//! A vote that was lost before it was durable was told to nobody, and may be given again. What must
//! survive is found at the servers that rely on it: candidates that count a vote, and voters that
//! were asked for one.

use std::collections::BTreeSet;

use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::sorted::Map;
use shaketable_sim::check::invariant::{InvariantViolation, NodeEvent};
use shaketable_sim::facts::view::Subject;

use super::ELECTION_SAFETY;
use crate::raft::configuration::Configuration;
use crate::raft::types::Term;

/// The part of a server's state that the checks of votes are about.
pub(super) struct View<'a> {
    pub(super) term: Term,
    pub(super) vote: Option<NodeId>,
    /// Whether it has found its disk lost and takes no part.
    pub(super) faulty: bool,
    pub(super) leads: bool,
    /// The votes that it has counted in its term, if it stands for election or leads.
    pub(super) votes: Option<&'a BTreeSet<NodeId>>,
}

/// The votes of all servers.
#[derive(Clone, Debug)]
pub(super) struct Votes {
    voters: Vec<Voter>,
}

/// A server, as of the last look at it.
#[derive(Clone, Debug, Default)]
struct Voter {
    term: Term,
    vote: Option<NodeId>,
    /// Whether it has crashed since.
    crashed: bool,
    /// Whether its disk was ever lost. Votes from before bind nobody: the server that comes back is
    /// another one with the same name.
    disk_lost: bool,
    /// By term: the candidate that it was last seen to have voted for.
    given: Map<Term, (NodeId, NodeEvent)>,
    /// Its last vote on which another event rests.
    relied_on: Option<Reliance>,
    /// The last term in which it was elected.
    led: Term,
}

/// A vote that must not be forgotten.
#[derive(Clone, Copy, Debug)]
struct Reliance {
    term: Term,
    candidate: NodeId,
    by: NodeEvent,
    /// What the other server did, as in [`InvariantViolation::against`].
    what: &'static str,
}

impl Votes {
    pub(super) fn new(nodes: usize) -> Votes {
        Votes { voters: vec![Voter::default(); nodes] }
    }

    pub(super) fn crashed(&mut self, id: NodeId) {
        self.voters[id.index()].crashed = true;
    }

    /// Checks the votes that a candidate or a new leader has counted: its voters have given them,
    /// and a leader has enough of them in the configuration that it goes by.
    pub(super) fn counted(
        &mut self,
        view: &View<'_>,
        configuration: &Configuration,
        now: NodeEvent,
    ) -> Result<(), Box<InvariantViolation>> {
        let id = now.node;
        let Some(votes) = view.votes.filter(|_| self.voters[id.index()].led != view.term) else { return Ok(()) };
        for &voter in votes {
            let seen = &self.voters[voter.index()];
            let given = seen.given.get(&view.term).copied();
            if seen.disk_lost {
                continue;
            }
            if given.is_none_or(|(candidate, _)| candidate != id) {
                let other = given.map_or("did not vote".to_owned(), |(other, _)| format!("voted for {other}"));
                let story =
                    format!("{id} counts a vote from {voter} in term {}, but in that term {voter} {other}", view.term);
                let breach = InvariantViolation::new(ELECTION_SAFETY, story).subject(Subject::Votes(view.term.get()));
                return Err(match given {
                    Some((_, vote)) => breach.against(vote, "cast its vote"),
                    None => {
                        let stale = seen.given.range(..view.term).rfind(|(_, (candidate, _))| *candidate == id);
                        breach.against_any(
                            stale.map(|(_, (_, vote))| *vote),
                            "voted for that candidate in an earlier term",
                        )
                    }
                });
            }
            self.rely(voter, Reliance { term: view.term, candidate: id, by: now, what: "counted the vote" });
        }
        if !view.leads {
            return Ok(());
        }
        self.voters[id.index()].led = view.term;
        match configuration.voter_sets().find(|voters| votes.len() <= voters.len() / 2) {
            None => Ok(()),
            Some(voters) => {
                let story = format!(
                    "{id} is leader of term {} with {} of {} votes; expected a majority, because the other servers can elect a second leader",
                    view.term,
                    votes.len(),
                    voters.len()
                );
                Err(InvariantViolation::new(ELECTION_SAFETY, story).subject(Subject::Votes(view.term.get())))
            }
        }
    }

    /// Checks that a server has kept its vote, and remembers a new one.
    pub(super) fn kept(&mut self, view: &View<'_>, now: NodeEvent) -> Result<(), Box<InvariantViolation>> {
        let id = now.node;
        if view.faulty {
            self.disk_lost(id);
            return Ok(());
        }
        let voter = &mut self.voters[id.index()];
        if !voter.crashed && (voter.term, voter.vote) == (view.term, view.vote) {
            return Ok(());
        }
        let (before, crashed) = ((voter.term, voter.vote), voter.crashed);
        (voter.term, voter.vote, voter.crashed) = (view.term, view.vote, false);
        let forgets = |(term, vote)| view.term < term || (view.term == term && vote != view.vote);
        if let Some(Reliance { term, candidate, by, what }) = voter.relied_on
            && forgets((term, Some(candidate)))
        {
            return Err(voter.forgotten(view, (term, candidate), id).against(by, what));
        }
        if let (false, (term, Some(candidate))) = (crashed, before)
            && forgets((term, Some(candidate)))
        {
            return Err(voter.forgotten(view, (term, candidate), id));
        }
        let Some(candidate) = view.vote else { return Ok(()) };
        let known = voter.given.get(&view.term).is_some_and(|(known, _)| *known == candidate);
        if !known {
            voter.given.insert(view.term, (candidate, now));
        }
        if candidate != id {
            // It was asked only after the candidate's vote for itself was durable.
            self.rely(candidate, Reliance { term: view.term, candidate, by: now, what: "voted for that candidate" });
        }
        Ok(())
    }

    /// Returns the votes that a server was seen to have given, by term.
    pub(super) fn given(&self, id: NodeId) -> Map<Term, NodeId> {
        self.voters[id.index()].given.iter().map(|(term, (candidate, _))| (*term, *candidate)).collect()
    }

    /// Returns whether a server was seen to have voted for this candidate in this term.
    pub(super) fn has_given(&self, id: NodeId, term: Term, candidate: NodeId) -> bool {
        self.voters[id.index()].given.get(&term).is_some_and(|(given, _)| *given == candidate)
    }

    /// Forgets what a server has promised: its disk was lost.
    pub(super) fn disk_lost(&mut self, id: NodeId) {
        let voter = &mut self.voters[id.index()];
        *voter = Voter { disk_lost: true, given: std::mem::take(&mut voter.given), ..Voter::default() };
    }

    fn rely(&mut self, voter: NodeId, reliance: Reliance) {
        let seen = &mut self.voters[voter.index()];
        if !seen.disk_lost && seen.relied_on.is_none_or(|known| known.term < reliance.term) {
            seen.relied_on = Some(reliance);
        }
    }
}

impl Voter {
    /// Returns the violation by a server that does not hold this vote any more.
    fn forgotten(&self, view: &View<'_>, (term, candidate): (Term, NodeId), id: NodeId) -> Box<InvariantViolation> {
        let holds = match view.vote {
            Some(other) if view.term == term => format!("now votes for {other} in the same term"),
            None if view.term == term => "has lost that vote and can vote again".to_owned(),
            _ => format!("is back in term {} and can vote again in term {term}", view.term),
        };
        let story = format!("{id} voted for {candidate} in term {term}, but {holds}");
        let breach = InvariantViolation::new(ELECTION_SAFETY, story).subject(Subject::Votes(term.get()));
        match self.given.get(&term) {
            Some((_, given)) => breach.against(*given, "cast its vote"),
            None => breach,
        }
    }
}
