//! Copies of entries: a server keeps what a leader has counted as stored there, also over a
//! restart, and a leader commits only what a quorum has (§5.3, §5.4).
//!
//! Entries that were lost before they were durable were acknowledged to nobody. So what must
//! survive is found at the leader that relies on it, in its `matchIndex`. Only a conflicting entry
//! of a later leader may take the place of an entry that was counted.

use shaketable_sim::base::id::NodeId;
use shaketable_sim::check::invariant::{InvariantViolation, NodeEvent};
use shaketable_sim::facts::view::Subject;

use super::{KNEW, LEADER_COMPLETENESS, RaftInvariants};
use crate::raft::progress::Progress;
use crate::raft::types::Term;

/// The copies of one server.
#[derive(Clone, Debug, Default)]
pub(super) struct Copies {
    /// Number of its first entries that a leader has counted as stored there. At most the length of
    /// its log.
    pub(super) counted: usize,
    /// The leader that has counted the last of them.
    by: Option<NodeEvent>,
    /// The hashes of those entries, if its disk was lost and it does not take part again yet: until
    /// then nothing is expected of it.
    lost: Option<Vec<u64>>,
}

impl RaftInvariants {
    /// Checks the copies that a leader has counted since the last look at it.
    #[inline(always)]
    pub(super) fn count_copies(
        &mut self,
        id: NodeId,
        term: Term,
        peers: &[Progress],
    ) -> Result<(), Box<InvariantViolation>> {
        let is_new = |peer: &Progress, copies: &Copies| peer.matched.get() as usize > copies.counted;
        let Some(first) = peers.iter().zip(&self.copies).position(|(peer, copies)| is_new(peer, copies)) else {
            return Ok(());
        };
        for (place, peer) in (first..).zip(&peers[first..]) {
            if is_new(peer, &self.copies[place]) {
                self.count_copy(id, term, NodeId::at(place), peer.matched.get() as usize)?;
            }
        }
        Ok(())
    }

    /// Checks that a server has the first `count` entries of a leader's log, which that counts as
    /// stored there.
    #[inline(never)]
    fn count_copy(
        &mut self,
        id: NodeId,
        term: Term,
        holder: NodeId,
        count: usize,
    ) -> Result<(), Box<InvariantViolation>> {
        if self.lacks_disk(holder) {
            return Ok(());
        }
        let [server, leader] = [holder, id].map(|id| &self.servers[id.index()]);
        let counted = self.copies[holder.index()].counted;
        let fresh = server.chain.iter().zip(&leader.chain).take(count).skip(counted);
        let held = counted + fresh.take_while(|(held, own)| held == own).count();
        // A leader only counts as crashed while its hash chain is unknown.
        if held < count && server.term == term && !leader.crashed {
            let story = format!(
                "{id}, leader of term {term}, counts entry {count} as replicated on {holder}, but that log matches only up to index {held}"
            );
            let variants =
                self.entries.get(held).into_iter().flat_map(|known| std::iter::once(&known.first).chain(&known.others));
            let missing = variants.filter(|known| leader.chain.get(held) == Some(&known.chain)).map(|known| known.by);
            let violation =
                InvariantViolation::new(LEADER_COMPLETENESS, story).subject(Subject::Index(held as u64 + 1));
            return self.selection.report(violation.against_any(missing, "appended the first missing entry"));
        }
        // A server in a later term may have replaced the last entries since it acknowledged them.
        if held > counted {
            self.copies[holder.index()] = Copies { counted: held, by: Some(self.seen(id)), lost: None };
        }
        Ok(())
    }

    /// Checks that a server still has the entries that were counted, after its log has changed from
    /// an index (counted from 0) on. `old` are the hashes that it had there.
    pub(super) fn copies_kept(&mut self, id: NodeId, from: usize, old: &[u64]) -> Result<(), Box<InvariantViolation>> {
        let copies = &mut self.copies[id.index()];
        if copies.counted <= from {
            return Ok(());
        }
        let new = self.servers[id.index()].chain.get(from..).unwrap_or_default();
        let same = old.iter().zip(new).take_while(|(old, new)| old == new).count();
        let kept = from + same;
        if copies.counted <= kept {
            return Ok(());
        }
        if new.len() > same {
            copies.counted = kept; // Another entry has taken the place of the next.
            return Ok(());
        }
        let (count, by) = (copies.counted, copies.by);
        let story = format!(
            "the log of {id} ends at index {kept}; expected at least index {count}: a leader has counted \
             those entries as replicated there, and a later leader may lack them"
        );
        let breach = InvariantViolation::new(LEADER_COMPLETENESS, story).subject(Subject::Index(kept as u64 + 1));
        self.selection.report(match by {
            Some(by) => breach.against(by, "counted those entries as replicated"),
            None => breach,
        })
    }

    /// Notes that the disk of a server is lost.
    pub(super) fn disk_lost(&mut self, id: NodeId) {
        let copies = &mut self.copies[id.index()];
        if copies.lost.is_none() {
            let counted = self.servers[id.index()].chain.get(..copies.counted).unwrap_or_default().to_vec();
            *copies = Copies { lost: Some(counted), ..Copies::default() };
        }
    }

    /// Checks a server that takes part again after the loss of its disk: it must have what it had
    /// acknowledged before, as far as that is committed (thesis §11.7.3).
    pub(super) fn takes_part_again(&mut self, id: NodeId) -> Result<(), Box<InvariantViolation>> {
        let seen = &self.servers[id.index()];
        let Some(lost) = self.copies[id.index()].lost.take() else { return Ok(()) };
        let committed = lost.iter().zip(&self.committed).take_while(|(lost, known)| **lost == known.chain).count();
        let Some(last) = committed.checked_sub(1) else { return Ok(()) };
        if seen.chain.get(last) == Some(&lost[last]) {
            return Ok(());
        }
        let story = format!(
            "{id} rejoins after losing its disk, but is missing committed entry {committed}, which counts as \
             replicated there"
        );
        Err(InvariantViolation::new(LEADER_COMPLETENESS, story)
            .subject(Subject::Index(committed as u64))
            .against(self.committed[last].by, KNEW))
    }

    /// Returns whether a disk was lost whose server does not take part again yet.
    pub(super) fn lacks_disk(&self, id: NodeId) -> bool {
        self.copies[id.index()].lost.is_some()
    }
}
