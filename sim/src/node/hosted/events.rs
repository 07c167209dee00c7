//! What hosted nodes report about the life cycle of their processes.

use crate::base::id::NodeId;
use crate::base::time::{Instant, Span};
use crate::check::PropertyId;
use crate::faults::trigger::Phase;
use crate::result::reason::Reason;
use crate::result::remark::Remark;
use crate::result::{CrashSite, Symptom};

/// An event of a hosted node that the core acts on.
pub enum HostedEvent {
    /// A service has exited with code 0. The fields are the report if it should have kept running.
    Completed(String, Symptom),
    /// A hosted node requests a period without faults.
    StopFaults(Span),
    /// Another machine has input that has bypassed the network, such as that of a Unix socket.
    Wake(NodeId),
    /// The injected fault with this index has had an effect.
    FaultActed(usize),
    /// Something to tell the user once.
    Remark(Box<Remark>),
    /// The logs do not allow a property to be checked in full.
    Unchecked(Box<(PropertyId, Reason)>),
    /// A hosted node has reached a crash site, and has executed nothing since.
    Site(CrashSite),
    /// A hosted node has entered the function with this digest for the first time.
    Entered(u64),
    /// A hosted node has logged that this node leads this epoch.
    Elected(NodeId, u64),
    /// A member of a consensus group has logged an applied index.
    Applied(Box<AppliedLine>),
    /// A member of a consensus group has logged the hash of its state after this index.
    State(u64, String),
    /// The command that adds or removes a member has ended. A failure comes with its description.
    MemberCommandEnded(Option<String>),
    /// The command `after` of a scenario with clients has ended.
    AfterEnded,
    /// A decoded request for which a trigger may wait has been sent or delivered.
    Request {
        /// The kind of message that triggers know it by.
        kind: &'static str,
        /// The machines of the caller and of the server.
        route: (NodeId, NodeId),
        /// Its stage.
        phase: Phase,
    },
}

/// What a line that matches the log pattern `applied` says.
pub struct AppliedLine {
    /// The index.
    pub index: u64,
    /// The entry at that index, or a hash of it.
    pub entry: Option<String>,
    /// The index in the last such line since the node started.
    pub previous: Option<u64>,
}

/// A hosted node's part in its cluster.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Standing {
    /// A member.
    #[default]
    Member,
    /// Its removal has been requested, and may have taken effect.
    Leaving,
    /// It has been removed.
    Removed,
    /// It has been added again, and is not ready yet.
    Joining,
}

/// The nodes and links that the faults in force affect.
#[derive(Clone, Default)]
pub struct Outages {
    /// The nodes whose machine or process is down.
    pub stopped: Vec<NodeId>,
    /// The nodes that are paused or slowed.
    pub stalled: Vec<NodeId>,
    /// The nodes with a slow, full or failing disk.
    pub disks: Vec<NodeId>,
    /// The running nodes with an application fault, which may or may not affect their clients.
    pub disturbed: Vec<NodeId>,
    /// The directed links between nodes.
    pub links: Vec<(NodeId, NodeId)>,
}

/// The state of a machine when its run ends.
#[derive(Clone, Copy)]
pub struct FinalState {
    /// Its monotonic clock.
    pub now: Instant,
    /// Whether it has power.
    pub is_up: bool,
    /// Whether a fault pauses it.
    pub is_paused: bool,
}

/// The times at which a passing run is about to end.
#[derive(Clone, Copy)]
pub struct RunEnd {
    /// The node's monotonic time.
    pub now: Instant,
    /// The time since the heal, or since time 0 if no fault was injected.
    pub without_faults: Span,
    /// The time since the recovery bound, or zero before it.
    pub past_bound: Span,
    /// The time for which the run has already waited for its nodes.
    pub overtime: Span,
    /// Whether a fault has outlasted the heal.
    pub has_permanent_fault: bool,
}

/// Why a run cannot pass yet.
pub enum Unfinished {
    /// More time will decide.
    Waiting,
    /// The invariant with this name is violated, as the text describes.
    Violated(&'static str, String, Symptom),
    /// The time is up, as the text describes.
    Inconclusive(String),
}
