//! Node kinds: groups of nodes with the same job, their duty to recover, and their exemptions.

use crate::base::id::NodeId;

/// What must hold for nodes of a kind after the heal.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Duty {
    /// The nodes hold replicas: a majority of them must work, and each must catch up with what was
    /// decided.
    CatchUp,
    /// The nodes hold no replicas, but the cluster does not serve without a majority of them: each
    /// must be up. An example is a view service.
    Up,
    /// Nothing: the cluster serves without them.
    Nothing,
    /// The requirements of [`Node::replicas`](crate::node::Node::replicas) and
    /// [`Node::other_quorums`](crate::node::Node::other_quorums), for non-majority quorums.
    Custom,
}

/// The nodes of one kind in a run.
pub(crate) struct NodeGroup {
    pub(crate) name: &'static str,
    pub(crate) duty: Duty,
    pub(crate) rules: GroupRules,
    pub(crate) members: Vec<NodeId>,
}

/// The classes of faults, each with its fault types. A type may be in several, or in none.
pub const FAULT_CLASSES: [(&str, &[&str]); 7] = [
    (
        "network",
        &[
            "partition",
            "isolate",
            "cut",
            "hold",
            "loss",
            "duplicate",
            "reorder",
            "slow-link",
            "narrow-link",
            "reset-connection",
            "drop-connection",
            "lose-response",
            "refuse-request",
            "fail-dns",
            "change-address",
        ],
    ),
    ("crash", &["crash", "wipe"]),
    ("kill", &["kill", "kill-child"]),
    ("terminate", &["terminate", "change-address", "rolling-restart"]),
    ("pause", &["pause", "slow-processor", "preempt"]),
    ("clock", &["clock-jump", "clock-drift"]),
    ("disk", &["slow-disk", "fail-sync", "full-disk", "ignore-sync", "misdirected-write", "rot", "wipe"]),
];

/// Returns whether a fault type ends processes, which then lose their memory.
pub fn ends_processes(fault: &str) -> bool {
    FAULT_CLASSES.iter().any(|(class, types)| ["crash", "kill", "terminate"].contains(class) && types.contains(&fault))
}

/// How faults and the heal treat the nodes of a kind.
#[derive(Clone, Copy, Debug, Default)]
pub struct GroupRules {
    /// Whether its nodes are a service.
    pub is_service: bool,
    /// Whether its nodes have completed before time 0.
    pub is_setup_job: bool,
    /// For each of the [`FAULT_CLASSES`], whether the nodes are exempt from it.
    pub exempt: [bool; FAULT_CLASSES.len()],
    /// The invariant for which the nodes must be notified of the heal.
    pub checked_after_heal: Option<&'static str>,
}

impl GroupRules {
    /// Returns a class that contains this fault type, and from which the nodes are exempt.
    pub fn exemption(&self, fault: &str) -> Option<&'static str> {
        let mut classes = FAULT_CLASSES.iter().zip(self.exempt);
        classes.find(|((_, types), is_exempt)| *is_exempt && types.contains(&fault)).map(|((class, _), _)| *class)
    }
}
