//! Committed entries: a leader commits only what a quorum has, later leaders have it, and no server
//! applies anything else there (§5.3, §5.4).

use shaketable_sim::base::id::NodeId;
use shaketable_sim::check::invariant::{InvariantViolation, NodeEvent};
use shaketable_sim::facts::view::Subject;

use super::{Committed, KNEW, LEADER_COMPLETENESS, RaftInvariants, STATE_MACHINE_SAFETY, View};
use crate::raft::configuration::Configuration;
use crate::raft::progress::Progress;
use crate::raft::types::{EntryId, LogIndex, Payload, Term};

impl RaftInvariants {
    /// Checks the commit index that a leader has advanced, unless another server knew the entries
    /// to be committed before: the last of them is of the leader's own term (§5.4.2), and a quorum
    /// has it. `known` is the length of the log before this event. The last configuration in it was
    /// in force.
    pub(super) fn committed_by_quorum<O: Clone>(
        &self,
        id: NodeId,
        view: &View<'_, O>,
        known: usize,
    ) -> Result<(), Box<InvariantViolation>> {
        let commit = view.commit.get() as usize;
        if view.peers.is_empty() || commit <= self.committed.len() {
            return Ok(());
        }
        let entry = EntryId { term: view.log.term_at(view.commit).unwrap_or_default(), index: view.commit };
        let configuration = in_force(view, &self.servers[id.index()].configurations, LogIndex::new(known as u64));
        self.quorum_has(id, view.term, entry, view.peers, configuration)
    }

    #[inline(never)]
    fn quorum_has(
        &self,
        id: NodeId,
        term: Term,
        entry: EntryId,
        peers: &[Progress],
        configuration: &Configuration,
    ) -> Result<(), Box<InvariantViolation>> {
        let commit = entry.index.get() as usize;
        let takes = || format!("{id}, leader of term {term}, commits entry {entry}");
        let violation = |story| {
            InvariantViolation::new(LEADER_COMPLETENESS, story)
                .subject(Subject::Index(entry.index.get()))
                .against_any(self.appended(entry), "appended the entry")
        };
        if entry.term != term {
            let story = format!(
                "{}; expected an entry from term {term}, because a later leader can still overwrite an entry from an earlier term",
                takes()
            );
            return Err(violation(story));
        }
        let has = |server: &&NodeId| {
            peers[server.index()].matched >= entry.index
                && (self.copies[server.index()].counted >= commit || self.lacks_disk(**server))
        };
        match configuration.voter_sets().find(|voters| voters.iter().filter(has).count() <= voters.len() / 2) {
            None => Ok(()),
            Some(voters) => {
                let names =
                    |some: &mut dyn Iterator<Item = &NodeId>| some.map(NodeId::to_string).collect::<Vec<_>>().join(" ");
                let holders = names(&mut voters.iter().filter(has));
                let story = format!(
                    "{}, but of its voters ({}) only ({holders}) store it; expected a majority, because a later leader may lack it",
                    takes(),
                    names(&mut voters.iter())
                );
                Err(violation(story))
            }
        }
    }

    /// Checks that a new leader has everything that was committed in earlier terms. Since a chain
    /// covers the whole log, it is enough to compare the last such entry.
    pub(super) fn completeness_of_new_leader(&mut self, id: NodeId) -> Result<(), Box<InvariantViolation>> {
        let leader = &self.servers[id.index()];
        match self.committed.iter().rposition(|committed| committed.term < leader.term) {
            Some(place) => self.completeness(id, place, (self.committed[place].by, KNEW)).or_else(|violation| {
                self.explain_by_loss(id, Some(place), None);
                self.report(violation)
            }),
            None => Ok(()),
        }
    }

    /// Checks that a leader has the entry that was committed at `place` (an index, from 0).
    /// `earlier` is the event that a violation contradicts.
    fn completeness(
        &self,
        id: NodeId,
        place: usize,
        earlier: (NodeEvent, &'static str),
    ) -> Result<(), Box<InvariantViolation>> {
        let (leader, committed) = (&self.servers[id.index()], &self.committed[place]);
        if leader.chain.get(place) == Some(&committed.chain) {
            return Ok(());
        }
        let story = format!(
            "{id} is leader of term {}, but is missing entry {} (or an earlier one), which was committed in term {}",
            leader.term,
            place + 1,
            committed.term
        );
        Err(InvariantViolation::new(LEADER_COMPLETENESS, story)
            .subject(Subject::Index(place as u64 + 1))
            .against(earlier.0, earlier.1))
    }

    /// Checks the entries that a server has learned to be committed since the last look at it.
    pub(super) fn take_commits(&mut self, id: NodeId) -> Result<(), Box<InvariantViolation>> {
        let seen = &self.servers[id.index()];
        let (from, term) = (seen.checked, seen.term);
        let to = seen.chain.len().min(seen.commit.get() as usize);
        let known =
            seen.chain.get(from..to).unwrap_or_default().iter().zip(self.committed.get(from..).unwrap_or_default());
        let matching = known.take_while(|(chain, committed)| **chain == committed.chain).count();
        for place in from + matching..to {
            let chain = self.servers[id.index()].chain[place];
            match self.committed.get(place) {
                Some(committed) if committed.chain == chain => {}
                Some(&committed) => {
                    self.explain_by_loss(id, Some(place), None);
                    let index = place + 1;
                    let story = format!(
                        "{id} applies an entry at index {index} (or earlier) that differs from the entry committed there in term {}",
                        committed.term
                    );
                    return self.report(
                        InvariantViolation::new(STATE_MACHINE_SAFETY, story)
                            .subject(Subject::Index(index as u64))
                            .against(committed.by, KNEW),
                    );
                }
                None => {
                    self.committed.push(Committed { chain, term, by: self.seen(id) });
                    self.selection.filter(self.completeness_of_later_leaders(place))?;
                }
            }
        }
        self.servers[id.index()].checked = to;
        Ok(())
    }

    /// Checks that all leaders of later terms have an entry that has just become known to be
    /// committed.
    fn completeness_of_later_leaders(&self, place: usize) -> Result<(), Box<InvariantViolation>> {
        let later = |id: &NodeId| {
            let server = &self.servers[id.index()];
            server.leads && server.term > self.committed[place].term
        };
        let election = |id: NodeId| self.leaders.of(self.servers[id.index()].term.get());
        let elected = |id: NodeId| (election(id).expect("it is a leader"), "was elected leader");
        let check = |id| self.completeness(id, place, elected(id));
        NodeId::all(self.servers.len()).filter(later).try_for_each(check)
    }
}

/// Returns the last configuration in a log up to `last`. `places` are the indexes of those that
/// were seen in it.
fn in_force<'a, O: Clone>(view: &View<'a, O>, places: &[LogIndex], last: LogIndex) -> &'a Configuration {
    let place = places.iter().rev().find(|&&place| place <= last).copied().unwrap_or_default();
    match view.log.get(place).map(|entry| &entry.payload) {
        Some(Payload::Config(configuration)) => configuration,
        _ => view.base, // It was dropped.
    }
}
