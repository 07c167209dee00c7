//! The physical effects of faults, as the core applies them.

use std::collections::BTreeSet;

use super::hosted::applications::{ApplicationFault, Disturbance};
use super::hosted::{Control, Preemption};
use super::protocols::Redelivery;
use super::{Action, DiskAfterCrash, DiskTrouble, LinkRule, MessageFilter, ProcessorTime};
use crate::id::{Endpoint, NodeId};
use crate::node::Command;
use crate::time::Ppm;

/// The internal form of [`Action`], which documents the variants. `Action` is released and cannot
/// grow, so a new physical effect is a variant of this type alone.
#[derive(Clone)]
pub(crate) enum Impact {
    Links { rule: LinkRule, about: MessageFilter, links: Vec<(Endpoint, Endpoint)> },
    Crash { nodes: Vec<NodeId>, keep: DiskAfterCrash, after_effects: u32 },
    Pause { nodes: Vec<NodeId> },
    PauseBetweenEffects { nodes: Vec<NodeId>, after_effects: u32 },
    Processor { nodes: Vec<NodeId>, takes: ProcessorTime },
    Upgrade { nodes: Vec<NodeId> },
    Disk { nodes: Vec<NodeId>, trouble: DiskTrouble },
    Rot { nodes: Vec<NodeId>, place: Ppm },
    Misdirect { nodes: Vec<NodeId>, place: Ppm },
    Jump { nodes: Vec<NodeId>, by: i64 },
    Command { nodes: Vec<NodeId>, command: Command },
    Drift { nodes: Vec<NodeId>, rate: i32 },
    Stop { nodes: Vec<NodeId>, control: Control },
    Exec { nodes: Vec<NodeId>, command: String },
    Preempt { nodes: Vec<NodeId>, how: Box<Preemption> },
    Application { nodes: Vec<NodeId>, how: Box<ApplicationFault> },
    Redeliver(Box<Redelivery>),
    Request { nodes: Vec<NodeId>, is_read: Option<bool> },
}

impl From<Action> for Impact {
    fn from(action: Action) -> Impact {
        match action {
            Action::Links { rule, about, links } => Impact::Links { rule, about, links },
            Action::Crash { nodes, keep, after_effects } => Impact::Crash { nodes, keep, after_effects },
            Action::Pause { nodes } => Impact::Pause { nodes },
            Action::PauseBetweenEffects { nodes, after_effects } => {
                Impact::PauseBetweenEffects { nodes, after_effects }
            }
            Action::Processor { nodes, takes } => Impact::Processor { nodes, takes },
            Action::Upgrade { nodes } => Impact::Upgrade { nodes },
            Action::Disk { nodes, trouble } => Impact::Disk { nodes, trouble },
            Action::Rot { nodes, place } => Impact::Rot { nodes, place },
            Action::Misdirect { nodes, place } => Impact::Misdirect { nodes, place },
            Action::Jump { nodes, by } => Impact::Jump { nodes, by },
            Action::Command { nodes, command } => Impact::Command { nodes, command },
            Action::Drift { nodes, rate } => Impact::Drift { nodes, rate },
        }
    }
}

impl Impact {
    /// Returns the effect of an application fault.
    pub(crate) fn disturbance(&self) -> Option<Disturbance> {
        if let Impact::Application { how, .. } = self { Some(how.what) } else { None }
    }

    /// Returns whether it is over as soon as it is carried out.
    pub(crate) fn is_instantaneous(&self) -> bool {
        match self {
            Impact::Rot { .. }
            | Impact::Misdirect { .. }
            | Impact::Jump { .. }
            | Impact::Command { .. }
            | Impact::Redeliver(_)
            | Impact::Request { .. }
            | Impact::Exec { .. } => true,
            Impact::Application { how, .. } => {
                matches!(how.what, Disturbance::ResetConnection | Disturbance::KillChild)
            }
            _ => false,
        }
    }

    /// Returns the nodes that the action is about; for links, those at either end.
    pub(crate) fn nodes(&self) -> BTreeSet<NodeId> {
        let node = |end: &Endpoint| if let Endpoint::Node(node) = end { Some(*node) } else { None };
        match self {
            Impact::Links { links, .. } => {
                links.iter().flat_map(|(from, to)| [node(from), node(to)]).flatten().collect()
            }
            Impact::Redeliver(fault) => fault.links.iter().flat_map(|&(from, to)| [from, to]).collect(),
            Impact::Crash { nodes, .. }
            | Impact::Request { nodes, .. }
            | Impact::Pause { nodes }
            | Impact::PauseBetweenEffects { nodes, .. }
            | Impact::Processor { nodes, .. }
            | Impact::Upgrade { nodes }
            | Impact::Misdirect { nodes, .. }
            | Impact::Disk { nodes, .. }
            | Impact::Rot { nodes, .. }
            | Impact::Jump { nodes, .. }
            | Impact::Command { nodes, .. }
            | Impact::Stop { nodes, .. }
            | Impact::Exec { nodes, .. }
            | Impact::Preempt { nodes, .. }
            | Impact::Application { nodes, .. }
            | Impact::Drift { nodes, .. } => nodes.iter().copied().collect(),
        }
    }
}
