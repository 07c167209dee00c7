//! A node's replicated log and its quorums, from which the simulator checks the rules of consensus
//! and draws figures.

use std::fmt::Debug;
use std::hash::Hash;
use std::ops::RangeInclusive;

use super::view::Cell;
use crate::base::digest::digest_of;
use crate::base::id::NodeId;

/// The replicated log of a node. [`Node::LOG`](crate::node::Node::LOG) declares it, and
/// [`Node::observe`](crate::node::Node::observe) adds the role, the epoch and the indexes.
///
/// The simulator relies on these conventions:
/// - Indexes count from 1. The node's entries up to its `commit` are decided.
/// - An entry or an epoch appears in the step that writes it. It counts as synced once the first
///   write of that step is.
/// - A node that votes or acknowledges in an epoch reports that epoch.
///
/// ```
/// # use shaketable_sim::facts::log::{Entry, Log};
/// struct Server {
///     /// The term and the command of each entry.
///     log: Vec<(u64, String)>,
/// }
///
/// impl Log for Server {
///     fn indexes(&self) -> std::ops::RangeInclusive<u64> {
///         1..=self.log.len() as u64
///     }
///     fn entry(&self, index: u64) -> Option<Entry<'_>> {
///         self.log.get(index as usize - 1).map(|entry| Entry::new(entry.0, entry))
///     }
/// }
/// ```
pub trait Log {
    /// Returns the first and the last index. A snapshot has replaced the entries before them.
    fn indexes(&self) -> RangeInclusive<u64>;

    /// Returns the entry at one of the [indexes](Log::indexes), or `None` for a gap.
    fn entry(&self, index: u64) -> Option<Entry<'_>>;

    /// Returns a [`digest`] of the state that the applied entries have made, including sessions.
    fn state(&self) -> Option<u64> {
        None
    }

    /// Returns the candidate that the node has voted for in its present epoch, if it must remember
    /// that over a restart.
    fn vote(&self) -> Option<NodeId> {
        None
    }

    /// Adds the sets of voters that this node needs now for one purpose. By default, that is a
    /// majority of the [replicas](crate::node::Node::replicas).
    fn quorums(&self, purpose: Purpose, quorums: &mut Quorums) {
        let _ = (purpose, quorums);
    }

    /// Returns whether votes and acknowledgements may pass through other nodes, as in a chain or a
    /// tree. A node's whole causal past then counts as evidence, which finds fewer bugs than its
    /// own messages do. All nodes must return the same value.
    fn relays(&self) -> bool {
        false
    }

    /// Returns a revision number, and the indexes whose entries may have changed since an earlier
    /// one. The revision is 0 when the node boots. Entries that were only appended need not be
    /// included.
    ///
    /// This only saves time: by default, each step inspects all entries after the commit index.
    fn changes_since(&self, revision: u64) -> (u64, RangeInclusive<u64>) {
        (revision, 1..=u64::MAX)
    }

    /// Returns whether reports call an index a slot.
    fn has_slots(&self) -> bool {
        false
    }

    /// Returns an entry as figures show it. By default, its text is the `Debug` form of its value.
    fn cell(&self, index: u64) -> Option<Cell> {
        let entry = self.entry(index)?;
        let cell = Cell::new(entry.epoch, format_args!("{:?}", entry.value));
        let cell = if entry.epoch == 0 { cell.version("") } else { cell };
        Some(cell.decided(entry.is_decided).proposed(entry.is_proposed))
    }
}

/// Returns the digest of a value. It is the same on all platforms.
pub fn digest(value: &impl Hash) -> u64 {
    digest_of(value)
}

/// An entry of a [`Log`].
#[derive(Clone, Copy, Debug)]
pub struct Entry<'a> {
    epoch: u64,
    value: &'a dyn Debug,
    pub(crate) digest: u64,
    pub(crate) is_proposed: bool,
    pub(crate) is_decided: bool,
}

impl<'a> Entry<'a> {
    /// Creates an entry that the node stores. `epoch` only selects its colour in figures.
    ///
    /// Two entries are the same if their values have the same hash. The value may include a term of
    /// Raft, but no ballot of Paxos, because a later leader proposes it again with another one.
    #[inline]
    pub fn new(epoch: u64, value: &'a (impl Hash + Debug)) -> Entry<'a> {
        Entry { epoch, value, digest: digest_of(value), is_proposed: false, is_decided: false }
    }

    /// Sets whether the node only proposes the entry, and has not written it.
    #[must_use]
    #[inline]
    pub fn proposed(self, is_proposed: bool) -> Self {
        Entry { is_proposed, ..self }
    }

    /// Sets whether the node knows that the entry is decided, even beyond its commit index.
    #[must_use]
    #[inline]
    pub fn decided(self, is_decided: bool) -> Self {
        Entry { is_decided, ..self }
    }

    /// Returns the entry without its text, which may be borrowed.
    pub(crate) fn detached(self) -> Entry<'static> {
        Entry { value: &(), ..self }
    }
}

/// The action for which a node needs a quorum.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Purpose {
    /// To become leader.
    Elect,
    /// To decide the entry at this index.
    Commit(u64),
    /// To answer a read, or to extend a lease.
    Read,
}

/// The sets of voters for one [`Purpose`]. A quorum of each is needed, as in a joint configuration.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub struct Quorums {
    /// The members of all sets.
    voters: Vec<NodeId>,
    sets: Vec<Set>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Set {
    /// Its members end here in `voters`.
    end: usize,
    quorum: usize,
    /// Whether the sets up to this one are sufficient.
    is_sufficient: bool,
}

impl Quorums {
    /// Adds a set of which a majority is needed.
    #[inline]
    pub fn majority(&mut self, voters: impl IntoIterator<Item = NodeId>) {
        let start = self.voters.len();
        self.voters.extend(voters);
        self.end_set((self.voters.len() - start) / 2 + 1);
    }

    /// Adds a set of which `quorum` members are needed.
    #[inline]
    pub fn at_least(&mut self, quorum: usize, voters: impl IntoIterator<Item = NodeId>) {
        self.voters.extend(voters);
        self.end_set(quorum);
    }

    /// Makes the sets that follow an alternative to the earlier ones.
    pub fn or(&mut self) {
        if let Some(last) = self.sets.last_mut() {
            last.is_sufficient = true;
        }
    }

    #[inline]
    fn end_set(&mut self, quorum: usize) {
        self.sets.push(Set { end: self.voters.len(), quorum, is_sufficient: false });
    }

    pub(crate) fn clear(&mut self) {
        self.voters.clear();
        self.sets.clear();
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.sets.is_empty()
    }

    /// Returns the members of each set, its quorum, and whether an alternative follows it.
    pub(crate) fn sets(&self) -> impl Iterator<Item = (&[NodeId], usize, bool)> {
        self.sets.iter().scan(0, |start, set| {
            Some((&self.voters[std::mem::replace(start, set.end)..set.end], set.quorum, set.is_sufficient))
        })
    }

    /// Returns whether there are sets, and the nodes that `agrees` selects are enough.
    #[inline(always)]
    pub(crate) fn are_met(&self, agrees: impl Fn(NodeId) -> bool) -> bool {
        let (mut start, mut is_met, mut is_open) = (0, true, false);
        for set in &self.sets {
            let (mut voters, mut missing) = (self.voters[start..set.end].iter(), set.quorum);
            while missing > 0
                && let Some(voter) = voters.next()
            {
                missing -= usize::from(agrees(*voter));
            }
            (start, is_met, is_open) = (set.end, is_met && missing == 0, !set.is_sufficient);
            if set.is_sufficient && std::mem::replace(&mut is_met, true) {
                return true;
            }
        }
        is_met && is_open
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_sets_of_one_alternative_are_needed() {
        let nodes = |indexes: &[usize]| indexes.iter().map(|&index| NodeId::at(index)).collect::<Vec<_>>();
        let mut quorums = Quorums::default();
        assert!(!quorums.are_met(|_| true));
        quorums.majority(nodes(&[0, 1, 2]));
        quorums.at_least(1, nodes(&[3, 4]));
        quorums.or();
        quorums.majority(nodes(&[5]));
        quorums.or();
        let are_met = |indexes: &[usize]| quorums.are_met(|node| indexes.contains(&node.index()));
        assert!(are_met(&[0, 2, 4]) && are_met(&[5]));
        assert!(!are_met(&[0, 1, 2]) && !are_met(&[0, 3, 4]) && !are_met(&[]));
    }
}
