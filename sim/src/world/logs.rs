//! Decides which nodes replicate the same log. Epochs, leaders and indexes are comparable only
//! among those.
//!
//! All groups of programs inherit the log patterns, but the replicas and each group of coordinators
//! have separate logs. A single node replicates nothing, so the coordinators that are declared one
//! by one, as the services of a Compose file are, share one log.

use super::Core;
use crate::base::id::NodeId;
use crate::node::groups::Duty;

/// A replicated log.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum LogId {
    Replicas,
    SingleCoordinators,
    /// The position of their group.
    Coordinators(usize),
}

impl Core<'_> {
    pub(super) fn log_of(&self, node: NodeId) -> LogId {
        let kinds = if self.hosted.is_some() { self.kinds } else { &[] };
        match kinds.iter().position(|kind| kind.duty == Duty::Up && kind.members.contains(&node)) {
            Some(group) if kinds[group].members.len() > 1 => LogId::Coordinators(group),
            Some(_) => LogId::SingleCoordinators,
            None => LogId::Replicas,
        }
    }

    /// Returns the nodes that share a log with this one, including itself.
    pub(super) fn log_peers(&self, node: NodeId) -> impl Iterator<Item = NodeId> {
        let log = self.log_of(node);
        NodeId::all(self.plan.nodes).filter(move |&other| self.log_of(other) == log)
    }
}
