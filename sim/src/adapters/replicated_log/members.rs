//! The members that a consensus crate reports, and the quorums that follow from them.

use std::collections::BTreeSet;

use super::{Consensus, Replica};
use crate::base::id::NodeId;
use crate::facts::{Fact, Role};

/// The voter sets of which a quorum needs a majority each: one, or two in a joint configuration.
pub(super) type Configuration = Vec<BTreeSet<NodeId>>;

impl<C: Consensus> Replica<C> {
    /// Reports the voters that the crate uses on this node from now on. During a joint
    /// configuration, `outgoing` has the former voters; otherwise it is empty.
    ///
    /// An adapter whose members can change calls this when it starts, and after each change. The
    /// checks of quorums and of liveness follow it. It stores nothing.
    pub fn set_members(&self, voters: &[NodeId], outgoing: &[NodeId]) {
        let sets = [voters, outgoing].into_iter().filter(|set| !set.is_empty());
        let sets: Configuration = sets.map(|set| set.iter().copied().collect()).collect();
        let has_completed_change = self.io.update(|progress| {
            progress.declared.configurations.retain(|known| *known != sets);
            progress.declared.configurations.push(sets.clone());
            let has_changed = progress.members.replace(sets.clone()).is_some_and(|before| before != sets);
            has_changed && outgoing.is_empty() && progress.observation.role == Role::Leader
        });
        if has_completed_change {
            self.io.declare(Fact::ChangedMembers);
        }
    }
}

/// The configurations under which an entry may have been committed.
///
/// Crates differ in when a configuration takes effect, so each one counts for all entries that were
/// written while some node was using it.
#[derive(Clone, Debug)]
pub(super) struct Quorums {
    /// The configuration of each node.
    current: Vec<Configuration>,
    /// Each with the last index that it may have committed.
    retired: Vec<(Configuration, u64)>,
    highest_index: u64,
}

impl Quorums {
    pub(super) fn new(nodes: usize) -> Quorums {
        Quorums { current: vec![vec![NodeId::all(nodes).collect()]; nodes], retired: Vec::new(), highest_index: 0 }
    }

    pub(super) fn note_write(&mut self, index: u64) {
        self.highest_index = self.highest_index.max(index);
    }

    pub(super) fn update(&mut self, node: NodeId, configuration: &Configuration) {
        if self.current[node.index()] != *configuration {
            let old = std::mem::replace(&mut self.current[node.index()], configuration.clone());
            self.retired.retain(|(known, _)| *known != old);
            self.retired.push((old, self.highest_index));
        }
    }

    /// Returns whether the nodes that `holds` selects may have committed the entry at this index.
    pub(super) fn is_quorum(&self, index: u64, holds: &dyn Fn(NodeId) -> bool) -> bool {
        let has_majority = |set: &BTreeSet<NodeId>| set.iter().filter(|node| holds(**node)).count() > set.len() / 2;
        let retired = self.retired.iter().filter(|(_, last)| index <= *last).map(|(sets, _)| sets);
        self.current.iter().chain(retired).any(|sets| !sets.is_empty() && sets.iter().all(has_majority))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_configuration_counts_only_for_the_entries_of_its_time() {
        let set = |nodes: &[usize]| nodes.iter().map(|&index| NodeId::at(index)).collect::<BTreeSet<_>>();
        let mut quorums = Quorums::new(3);
        let mut switch = |index, configuration: Configuration| {
            quorums.note_write(index);
            NodeId::all(3).for_each(|node| quorums.update(node, &configuration));
        };
        switch(4, vec![set(&[0])]);
        switch(7, vec![set(&[0]), set(&[1, 2])]);
        let is_quorum = |index, nodes: &[usize]| quorums.is_quorum(index, &|node| set(nodes).contains(&node));
        assert!(is_quorum(4, &[1, 2]) && !is_quorum(5, &[1, 2]));
        assert!(is_quorum(7, &[0]) && !is_quorum(8, &[0]));
        assert!(is_quorum(8, &[0, 1, 2]) && !is_quorum(8, &[0, 1]));
    }
}
