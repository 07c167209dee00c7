//! Hosted clients: each client has a machine of its own, which runs the protocol's node type.
//!
//! Real servers need this, because their client libraries speak the system's own protocol.
//! - The machine of client `i` is the node after the cluster's last, plus `i`. Its messages use the
//!   client's links. No fault targets it.
//! - It gets each operation once, at once, through `on_request`. The simulator never retries.
//! - It ends the operation with a reply, with a rejection if it certainly failed, or with a
//!   rejection whose hint is the machine itself if its outcome is unknown.

use super::node_names::NodeNames;
use crate::base::id::NodeId;
use crate::base::rng::Seed;
use crate::base::time::{Instant, Span};
use crate::facts::Milestone;
use crate::faults::FaultType;
use crate::machine::clock::{Clock, initial_error};
use crate::plan::{ClockPlan, Plan};

/// The settings of a protocol with hosted clients.
#[derive(Clone, Copy)]
pub struct Hosting {
    /// The names that reports use for the nodes.
    pub node_names: NodeNames,
    /// The fault types that only such nodes support.
    pub faults: &'static [FaultType],
    /// Replaces the milestones of the node type.
    pub milestones: &'static [Milestone],
    /// The milestone that some node must reach before clients start.
    pub ready: Option<&'static str>,
    /// Whether the machines are already running when their nodes first boot.
    pub starts_ready: bool,
    /// The invariants that the workload checks on the history.
    pub history_invariants: &'static [&'static str],
    /// Whether those replace the check of the history.
    pub has_only_invariants: bool,
    /// The milestones that a run must reach.
    pub required: &'static [Requirement],
    /// Whether a message from a node to itself takes as long as one between nodes.
    pub delays_self_messages: bool,
    /// Whether a cluster that does not serve its clients violates liveness.
    pub checks_liveness: bool,
    /// Whether the workload keeps each client at one node, even if its operations fail.
    pub pins_clients: bool,
    /// Whether clients read all data back after a fault.
    pub verifies_recovery: bool,
    /// Whether clients pause for longer during a long outage.
    pub backs_off: bool,
    /// `None` unless the scenario states how members are added and removed.
    pub membership: Option<Membership>,
    /// The time limit of the command `after`, if it follows the clients.
    pub after_within: Option<Span>,
    /// Whether the lists of a test command after the heal omit the nodes that need not recover.
    pub unlists_exempt_nodes: bool,
    /// Whether a clock fault outside the fault model excuses a violation.
    pub relies_on_clock: bool,
    /// Says how to raise `after_within`.
    pub longer_after_help: &'static str,
    /// Says how to keep the writes of the start-up from being lost.
    pub synced_startup_help: &'static str,
}

/// How a node returns to a hosted cluster.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Membership {
    /// It starts with its old data, and is then added.
    Restart,
    /// It is added, and then starts on an empty disk.
    Join,
}

/// The verdicts that are wrong if a run has not reached a milestone.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum NeededFor {
    /// A pass.
    Pass,
    /// A pass, and any failure to recover unless a fault explains the missing milestone.
    PassOrStall,
    /// A violation of `liveness/rejoin`.
    Rejoin,
}

/// A milestone that a run must reach. If it does not, the scenario is wrong.
#[derive(Clone, Copy)]
pub struct Requirement {
    /// The name of the milestone.
    pub milestone: &'static str,
    /// Says what is wrong.
    pub otherwise: &'static str,
    /// The conclusions that depend on it.
    pub needed_for: NeededFor,
}

/// Returns what the clock of a node shows at time 0.
pub fn initial_clock(plan: &ClockPlan, seed: Seed, node: NodeId) -> Instant {
    let (offset, drift) = initial_error(plan, seed, node);
    Clock::new(offset, drift).read(Instant::ZERO)
}

/// Returns when hosted clients stop their workload and read back all data.
pub fn final_reads_start(plan: &Plan) -> Instant {
    let window = (plan.clients.give_up + plan.clients.timeout).min(Span::nanos(plan.duration.as_nanos() / 5));
    Instant::ZERO + (plan.duration - window)
}
