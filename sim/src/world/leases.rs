//! Checks that a deposed leader's lease has expired before its successor commits.
//!
//! A stale read shows an overlap only if a client reads in a window of a few milliseconds. This
//! check sends the read to a copy of the old leader instead, so it does not alter the run.

use super::Core;
use super::nodes::Nodes;
use crate::base::id::{NodeId, OpId, RequestId};
use crate::facts::{ConsensusChecks, Role};

impl Core<'_> {
    /// Checks the rivals of a leader that has just committed.
    #[inline(never)]
    pub(super) fn check_leases(&mut self, nodes: &dyn Nodes, leader: NodeId) {
        // The nodes may belong to several groups.
        if !self.traits.is_built_in && self.traits.consensus == ConsensusChecks::NONE {
            return;
        }
        let new = self.machines[leader.index()].observation;
        for node in NodeId::all(self.plan.nodes) {
            let machine = &self.machines[node.index()];
            let old = machine.observation;
            let is_deposed = old.role == Role::Leader && old.epoch < new.epoch && old.commit < new.commit;
            if is_deposed && !machine.is_paused() && self.would_read_by_lease(nodes, node) {
                let (word, new, old) = (self.traits.epoch_name, new.epoch, old.epoch);
                let story = format!(
                    "{leader} has committed in {word} {new}, but {node} would still serve a read under its lease from {word} {old}"
                );
                self.fail("lease", "overlap".to_owned(), vec![story]);
            }
        }
    }

    /// Repeats the clients' latest read at a copy of a node.
    fn would_read_by_lease(&self, nodes: &dyn Nodes, node: NodeId) -> bool {
        let Some(read) = (0..self.operations.len()).rfind(|&index| self.operations.get(index).is_read) else {
            return false;
        };
        let id = RequestId { op: OpId { seq: u32::MAX, ..self.operations.get(read).id }, attempt: 1 };
        let is_excused = !self.plan.checks_beyond_assumptions() && self.has_clock_error_behind_lease(node, id.op);
        !is_excused && nodes.reads_by_lease(self, node, id, read)
    }
}
