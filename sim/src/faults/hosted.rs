//! The actions of the faults that affect the processes of a hosted node, while its machine runs.
//!
//! The crate that hosts the nodes declares the fault types, in
//! [`Hosting`](crate::node::hosted::Hosting).

pub mod applications;

use crate::base::id::{ClientId, NodeId};
use crate::base::rng::Delay;
use crate::base::time::Ppm;

/// The parameter of a stop that orders the restarts of services.
pub const AWAIT_DEPENDENCIES: &str = "await-dependencies";

/// The parameters of the fault `preempt`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Preemption {
    /// The seed for breakpoints and stalls.
    pub seed: u64,
    /// The probability that a thread stalls at a breakpoint.
    pub rate: Ppm,
    /// The duration of a stall.
    pub by: Delay,
    /// A part of the name or the file name of each eligible function.
    pub only: Option<String>,
}

/// An instruction for the processes of a hosted node.
#[derive(Clone, PartialEq, Eq, Debug, Hash)]
pub enum Control {
    /// Kill all processes.
    Kill,
    /// Ask the main process to exit.
    Terminate,
    /// Start the main process again.
    Restart,
    /// Run the operator command with this name.
    Exec(String),
    /// The faults have ended.
    Healed,
    /// Kill the test command in this slot. It does not count.
    Cancel(ClientId),
    /// Kill the test command in this slot, because its time is over.
    Expire(ClientId),
    /// All test commands have ended.
    FinishTests,
    /// Run the command that adds this node to the cluster.
    AddMember(NodeId),
    /// Run the command that removes this node from the cluster.
    RemoveMember(NodeId),
    /// Run the command `after` of a scenario with clients.
    RunAfter,
    /// Do not wait for the dependencies at the next restart.
    SkipDependencies,
}
