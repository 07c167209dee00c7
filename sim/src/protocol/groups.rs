//! The node kinds of programs, which can be services and can be exempt from faults.

use super::{Duty, Protocol, ProtocolType, Service};
use crate::node::Node;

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
    pub is_service: bool,
    /// Whether the programs have completed before time 0.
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

impl<N: Node<Service: Service>> Protocol<N> {
    /// Adds a group of programs as a node kind.
    #[doc(hidden)]
    #[must_use]
    pub fn group(self, name: &'static str, nodes: usize, duty: Duty, rules: GroupRules) -> Self {
        let mut protocol = self.kind(name, "a group of nodes", nodes..=nodes, duty);
        if let Some(kind) = protocol.recipe.kinds.last_mut() {
            kind.rules = rules;
        }
        protocol
    }
}

impl ProtocolType {
    /// Returns the rules of each node kind, in the order of the nodes.
    #[doc(hidden)]
    pub fn group_rules(&self) -> impl Iterator<Item = GroupRules> {
        self.kinds.iter().map(|kind| kind.rules)
    }
}
