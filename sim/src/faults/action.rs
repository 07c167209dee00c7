//! The physical effects of faults, as the core applies them.

use std::collections::BTreeSet;

use super::hosted::applications::{ApplicationFault, Disturbance};
use super::hosted::{Control, Preemption};
use super::protocols::Redelivery;
use super::{DiskAfterCrash, DiskTrouble, LinkRule, MessageFilter, ProcessorTime};
use crate::base::id::{Endpoint, NodeId};
use crate::base::time::Ppm;
use crate::facts::Command;

/// The action of the world for a fault, in absolute terms.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub enum Action {
    /// Put a rule on these directed links, until the fault ends.
    Links {
        /// The rule.
        rule: LinkRule,
        /// The messages that it applies to.
        about: MessageFilter,
        /// The links, each from sender to receiver.
        links: Vec<(Endpoint, Endpoint)>,
    },
    /// Kill these processes. They start again when the fault ends.
    Crash {
        /// The nodes.
        nodes: Vec<NodeId>,
        /// The part of their disks that survives.
        keep: DiskAfterCrash,
        /// Number of effects of the node before the crash: not 0 for a crash between two effects of
        /// one handler.
        after_effects: u32,
    },
    /// Stop these processes. They resume when the fault ends.
    Pause {
        /// The nodes.
        nodes: Vec<NodeId>,
    },
    /// Do the same between two effects of one handler. The others follow when the fault ends.
    PauseBetweenEffects {
        /// The nodes.
        nodes: Vec<NodeId>,
        /// Number of effects of the node before the pause.
        after_effects: u32,
    },
    /// Let events take processor time on these nodes, until the fault ends.
    Processor {
        /// The nodes.
        nodes: Vec<NodeId>,
        /// The time that they take.
        takes: ProcessorTime,
    },
    /// Restart these nodes [as their next version](crate::node::Node::upgraded). They are restarted
    /// as the present one when the fault ends.
    Upgrade {
        /// The nodes.
        nodes: Vec<NodeId>,
    },
    /// Disturb these disks, until the fault ends.
    Disk {
        /// The nodes.
        nodes: Vec<NodeId>,
        /// The kind of disturbance.
        trouble: DiskTrouble,
    },
    /// Damage one durable record on each of these disks, for good.
    Rot {
        /// The nodes.
        nodes: Vec<NodeId>,
        /// The record: at this share of the way from the oldest to the newest. The newest itself
        /// only at 100%.
        place: Ppm,
    },
    /// Overwrite one durable record on each of these disks by a copy of the newest, for good.
    Misdirect {
        /// The nodes.
        nodes: Vec<NodeId>,
        /// The record: at this share of the way from the oldest to the newest.
        place: Ppm,
    },
    /// Move the clocks of these nodes, for good.
    Jump {
        /// The nodes.
        nodes: Vec<NodeId>,
        /// By how much, in nanoseconds.
        by: i64,
    },
    /// Give these nodes a command, once. Nodes that are down do not get it.
    Command {
        /// The nodes.
        nodes: Vec<NodeId>,
        /// The command.
        command: Command,
    },
    /// Let the clocks of these nodes run fast or slow, until the fault ends.
    Drift {
        /// The nodes.
        nodes: Vec<NodeId>,
        /// By how much, in parts per million; negative if slow.
        rate: i32,
    },
    /// Stop the processes of these hosted nodes. They start again when the fault ends.
    Stop {
        /// The nodes.
        nodes: Vec<NodeId>,
        /// How they are stopped.
        control: Control,
    },
    /// Run an operator command on these hosted nodes, once.
    Exec {
        /// The nodes.
        nodes: Vec<NodeId>,
        /// The name of the command.
        command: String,
    },
    /// Stall threads of these hosted nodes, until the fault ends.
    Preempt {
        /// The nodes.
        nodes: Vec<NodeId>,
        /// Where and for how long.
        how: Box<Preemption>,
    },
    /// Disturb the connections, the names or the processes of these hosted nodes.
    Application {
        /// The nodes.
        nodes: Vec<NodeId>,
        /// The disturbance.
        how: Box<ApplicationFault>,
    },
    /// Let the clients of hosted nodes only read, until the fault ends.
    ReadBack,
    /// Multiply the rate of an open loop, until the fault ends.
    Burst {
        /// The factor.
        factor: u64,
    },
    /// Deliver copies of earlier messages, once.
    Redeliver(Box<Redelivery>),
    /// Let idle clients send one request to each of these nodes.
    Request {
        /// The nodes.
        nodes: Vec<NodeId>,
        /// Whether the operation is a read; any operation if `None`.
        is_read: Option<bool>,
    },
    /// Restart the clients that wait for these nodes.
    RestartClients {
        /// The nodes.
        nodes: Vec<NodeId>,
    },
}

impl Action {
    /// Returns the effect of an application fault.
    pub(crate) fn disturbance(&self) -> Option<Disturbance> {
        if let Action::Application { how, .. } = self { Some(how.what) } else { None }
    }

    /// Returns whether it is over as soon as it is carried out.
    pub(crate) fn is_instantaneous(&self) -> bool {
        match self {
            Action::Rot { .. }
            | Action::Misdirect { .. }
            | Action::Jump { .. }
            | Action::Command { .. }
            | Action::Redeliver(_)
            | Action::Request { .. }
            | Action::RestartClients { .. }
            | Action::Exec { .. } => true,
            Action::Application { how, .. } => {
                matches!(how.what, Disturbance::ResetConnection | Disturbance::KillChild)
            }
            _ => false,
        }
    }

    /// Returns the number of its nodes if it affects each of them once, and otherwise 0.
    pub(crate) fn expected_effects(&self) -> u64 {
        match self {
            Action::Crash { nodes, .. }
            | Action::Pause { nodes }
            | Action::PauseBetweenEffects { nodes, .. }
            | Action::Rot { nodes, .. }
            | Action::Misdirect { nodes, .. }
            | Action::Command { nodes, command: Command::Campaign } => nodes.len() as u64,
            _ => 0,
        }
    }

    /// Returns the nodes that the action is about; for links, those at either end.
    pub fn nodes(&self) -> BTreeSet<NodeId> {
        let node = |end: &Endpoint| if let Endpoint::Node(node) = end { Some(*node) } else { None };
        match self {
            Action::Links { links, .. } => {
                links.iter().flat_map(|(from, to)| [node(from), node(to)]).flatten().collect()
            }
            Action::ReadBack | Action::Burst { .. } => BTreeSet::new(),
            Action::Redeliver(fault) => fault.links.iter().flat_map(|&(from, to)| [from, to]).collect(),
            Action::Crash { nodes, .. }
            | Action::Request { nodes, .. }
            | Action::RestartClients { nodes }
            | Action::Pause { nodes }
            | Action::PauseBetweenEffects { nodes, .. }
            | Action::Processor { nodes, .. }
            | Action::Upgrade { nodes }
            | Action::Misdirect { nodes, .. }
            | Action::Disk { nodes, .. }
            | Action::Rot { nodes, .. }
            | Action::Jump { nodes, .. }
            | Action::Command { nodes, .. }
            | Action::Stop { nodes, .. }
            | Action::Exec { nodes, .. }
            | Action::Preempt { nodes, .. }
            | Action::Application { nodes, .. }
            | Action::Drift { nodes, .. } => nodes.iter().copied().collect(),
        }
    }
}
