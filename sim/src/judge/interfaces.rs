//! The read-only interfaces behind a [`Cluster`](super::Cluster). The engine implements them, and
//! so does the fake cluster of the tests.

use std::collections::BTreeSet;
use std::fmt::Display;

use super::hosted::AppliedIndexes;
use super::membership::VotersOfKeys;
use super::rules::Rules;
use crate::base::id::{ClientId, Key, NodeId, OpId, RequestId};
use crate::base::sorted::Set;
use crate::base::time::{Instant, Ppm, Span};
use crate::check::Verdict;
use crate::check::invariant::{InvariantViolation, Now};
use crate::facts::{self, ConsensusChecks, Milestone, NodeLoad, Observation, Role, VoterSet};
use crate::faults::{Action, InjectedFault};
use crate::machine::clock::Clock;
use crate::node::Excess;
use crate::node::hosted::Hosting;
use crate::param::target::NodeView;
use crate::plan::Plan;
use crate::plan::workload::NextRequest;
use crate::spec::any::Any;
use crate::spec::history;

/// The result of a protocol's invariants.
pub(crate) type CheckResult = Result<(), Box<InvariantViolation>>;

/// A fault in force, with its index among the injected faults.
pub(crate) type InForce<'a> = (usize, &'a InjectedFault, &'a Action);

/// The properties of a protocol that are constant during a run.
#[derive(Clone, Copy)]
pub(crate) struct Traits {
    pub(crate) connected: bool,
    pub(crate) copyable: bool,
    pub(crate) is_built_in: bool,
    /// Whether the nodes host a consensus crate.
    pub(crate) is_adapter: bool,
    pub(crate) consensus: ConsensusChecks,
    pub(crate) declares_log: bool,
    pub(crate) limits_membership_changes: bool,
    pub(crate) blocking_reads: bool,
    pub(crate) several_logs: bool,
    pub(crate) converges: bool,
    pub(crate) syncs_at_boot: bool,
    pub(crate) connected_clients: bool,
    pub(crate) epoch_name: &'static str,
    pub(crate) milestones: &'static [Milestone],
    pub(crate) clock_bound: Option<Ppm>,
    pub(crate) lease_length: Option<Span>,
}

impl Traits {
    /// Returns whether a copy of a node can show that it holds a lease on the log that it reports.
    pub(crate) fn has_leases(&self) -> bool {
        self.lease_length.is_some() && self.copyable && !self.several_logs
    }
}

/// A node and its machine.
#[derive(Clone, Copy, Default)]
pub(crate) struct NodeState {
    /// Whether its process runs.
    pub(crate) is_up: bool,
    /// Whether a fault pauses it or stops its processes.
    pub(crate) is_paused: bool,
    /// Whether a fault stops its processes, while its machine runs.
    pub(crate) is_stopped: bool,
    /// Whether a membership change has removed it, whatever its role.
    pub(crate) is_removed: bool,
    /// The number of its boots.
    pub(crate) incarnation: u32,
    /// The node as it was observed after it last acted.
    pub(crate) observation: Observation,
    /// Its role, which is its last one while it is down.
    pub(crate) last_role: Role,
    pub(crate) data: DataState,
    /// When its number of applied entries last changed.
    pub(crate) advanced: Instant,
    /// When it last became a candidate, and the leader.
    pub(crate) candidate_since: Instant,
    pub(crate) leader_since: Instant,
    /// The number of events that wait for it, and the processor time of the last one that took any.
    pub(crate) queued_events: u64,
    pub(crate) time_per_event: Span,
}

impl NodeState {
    /// Returns whether it can handle events.
    pub(super) fn is_running(&self) -> bool {
        self.is_up && !self.is_paused
    }
}

/// Whether a node has the data that others rely on.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum DataState {
    #[default]
    Intact,
    Lost,
    /// It has noticed a loss. The protocol says when it has everything again.
    Restoring,
}

/// A client.
#[derive(Clone, Copy)]
pub(crate) struct ClientState {
    /// The sequence number of its last operation.
    pub(crate) seq: u32,
    /// The index in the history of its pending operation.
    pub(crate) pending: Option<usize>,
    /// The node that it has last contacted.
    pub(crate) target: NodeId,
    /// Since when it has asked without being answered, or the heal if that was later.
    pub(crate) unserved_since: Option<Instant>,
    /// The number of its attempts since then.
    pub(crate) attempts_unserved: usize,
    /// When it last gave up an operation.
    pub(crate) gave_up: Instant,
}

impl ClientState {
    /// Returns whether it has asked one of these nodes, or has tried so often that it must have.
    pub(super) fn has_asked(&self, core: &BTreeSet<NodeId>, nodes: usize) -> bool {
        core.contains(&self.target) || self.attempts_unserved >= nodes
    }
}

/// The machines, the clients and the faults of a run.
pub(crate) trait State {
    fn node(&self, node: NodeId) -> NodeState;
    fn client(&self, client: ClientId) -> ClientState;
    /// Returns the nodes as the targets of faults see them.
    fn targets(&self) -> Vec<NodeView>;
    /// Returns the injected faults, in order.
    fn faults(&self) -> &[InjectedFault];
    fn faults_in_force(&self) -> Vec<InForce<'_>>;
    /// Returns the faults that have damaged records which a node has yet to read.
    fn unread_damage(&self, node: NodeId) -> Vec<usize>;
    /// Returns the voter sets that a node knew when its disk was lost, after the number of entries
    /// that were decided then.
    fn forgotten_voters(&self, node: NodeId) -> (u64, &[VoterSet]);
    /// Returns the clock that a node would have without faults.
    fn own_clock(&self, node: NodeId) -> Clock;
    /// Returns the voters before the first request for a membership change, once there is one.
    fn settled_voters(&self) -> Option<&VotersOfKeys>;
    /// Returns the members that the latest request names, unless it is known to be complete.
    fn requested_members(&self) -> Option<&[NodeId]>;
    /// Returns whether a request from within the duration is queued or in flight.
    fn has_measured_requests(&self) -> bool;
    /// Returns the clients that have had no success since such a request has failed.
    fn unserved_clients(&self) -> Vec<ClientId>;
    /// Tells a watchdog whether a check is running that has a budget of its own.
    fn set_checking(&self, is_checking: bool);
}

/// An invariant of a protocol.
#[derive(Clone, Copy)]
pub(crate) struct Invariant {
    pub(crate) name: &'static str,
    /// Whether it is checked only after the heal.
    pub(crate) is_after_heal: bool,
    /// Why it has had nothing to compare, if the protocol says so.
    pub(crate) unchecked: Option<&'static str>,
    /// The counter or the milestone without which it has had nothing to compare.
    pub(crate) evidence: Option<&'static str>,
}

/// What the nodes declare, and the invariants of their protocol.
pub(crate) trait Declarations {
    fn highest_log_term(&self, node: NodeId) -> u64;
    fn learners(&self, node: NodeId) -> Vec<NodeId>;
    fn load(&self, node: NodeId) -> NodeLoad;
    fn is_restored(&self, node: NodeId) -> bool;
    fn voter_sets(&self, node: NodeId, cluster: facts::Cluster) -> Option<Vec<VoterSet>>;
    fn voters_of(&self, node: NodeId, key: Key) -> Option<VoterSet>;
    fn commit_quorum(&self, node: NodeId, voters: &VoterSet) -> usize;
    fn share_voter_sets(&self, one: NodeId, other: NodeId) -> bool;
    fn replicas(&self) -> BTreeSet<NodeId>;
    fn other_quorums(&self) -> Vec<VoterSet>;
    fn replaceable_disks(&self) -> Option<VoterSet>;
    /// Returns those of the `included` nodes that a target of faults names.
    fn named(&self, name: &str, included: &dyn Fn(NodeId) -> bool) -> Vec<NodeId>;

    /// Returns the protocol's own invariants.
    fn invariants(&self) -> Vec<Invariant>;
    /// Checks the invariants of a recovered cluster, on the `included` nodes.
    fn after_heal(&self, now: Now, included: &dyn Fn(NodeId) -> bool, history: &dyn History) -> CheckResult;
    /// Describes how the states of these nodes differ, if they do.
    fn divergence(&self, replicas: &[NodeId]) -> Option<String>;
    fn excuse(&self, violation: &InvariantViolation) -> Option<String>;
    fn doc(&self, property: &str) -> Option<&'static str>;
    fn tolerates(&self, excess: Excess) -> bool;
    /// Returns the rules of consensus, if the run checks any.
    fn rules(&self) -> Option<&Rules>;
}

/// Returns whether a copy of a node serves the operation with this index under its lease.
pub(crate) type ReadsByLease<'a> = &'a dyn Fn(NodeId, RequestId, usize) -> bool;

/// An operation in the history.
pub(crate) struct OperationRef<'a> {
    pub(crate) id: OpId,
    pub(crate) op: &'a dyn Display,
    pub(crate) invoked: Instant,
    pub(crate) returned: bool,
    pub(crate) is_read: bool,
}

/// The responses that a check of the history uses. The other operations have an unknown outcome.
pub(crate) enum Responses<'a> {
    All,
    Except(&'a Set<OpId>),
    ExceptReadsFrom(Instant),
}

/// An operation that shows what the run has written.
#[derive(Clone, Copy)]
pub(crate) struct FinalRead {
    /// The index of a write in the history.
    pub(crate) source: usize,
    /// Which of that write's final reads it is.
    pub(crate) nth: usize,
    pub(crate) key: Key,
}

/// The reads that a history lacks.
#[derive(Default)]
pub(crate) struct Unread {
    /// A buffer needs one for each of its values, and one more.
    pub(crate) reads: Vec<FinalRead>,
    /// Whether the service names no read for some write.
    pub(crate) has_unnamed: bool,
}

/// The result of the checker of a history.
pub(crate) struct HistoryResult {
    pub(crate) verdict: Verdict,
    /// Whether the workload's own checks have replaced those that the plan selects.
    pub(crate) is_of_workload: bool,
}

/// The workload and the history of a run.
pub(crate) trait History {
    /// Returns the typed history, for the invariants of the protocol.
    fn values(&self) -> &dyn std::any::Any;
    fn len(&self) -> usize;
    fn get(&self, index: usize) -> OperationRef<'_>;
    fn describe(&self, index: usize) -> String;
    fn turn(&self, id: OpId) -> NextRequest;
    /// Returns the history, if its service is built in.
    fn built_in(&self) -> history::History<Any>;
    fn has_transactions(&self) -> bool;
    /// Returns whether some response has more than an acknowledgement.
    fn has_returned_data(&self) -> bool;
    /// Returns the reads of the written keys, unless they were invoked from this time on and have
    /// succeeded.
    fn unread(&self, since: Instant) -> Unread;
    /// Returns whether the workload of hosted nodes has its own final reads.
    fn has_final_reads(&self) -> bool;
    /// Returns whether the clients of hosted nodes can send those of [`History::unread`].
    fn reads_after_scripts(&self) -> bool;
    /// Returns the number of final reads that are missing, apart from those for nodes that are not
    /// `included`. `None` if the workload has none.
    fn count_missing_reads(&self, since: Instant, included: &dyn Fn(NodeId) -> bool) -> Option<usize>;
    fn check(&self, plan: &Plan, responses: Responses<'_>) -> HistoryResult;
    /// Applies the workload's checks of the operations that have ended. Returns any verdict but a
    /// pass.
    fn review(&self, pending: &[usize]) -> Option<Verdict>;
}

impl dyn History + '_ {
    pub(crate) fn iter(&self) -> impl DoubleEndedIterator<Item = OperationRef<'_>> {
        (0..self.len()).map(|index| self.get(index))
    }
}

/// What only a hosted cluster has.
pub(crate) trait HostedNodes {
    fn hosting(&self) -> &Hosting;
    fn indexes(&self) -> &AppliedIndexes;
    /// Returns when the latest final reads start, if the workload has any.
    fn reads_start(&self) -> Instant;
    fn has_test_commands(&self) -> bool;
    /// Returns whether they have yet to finish.
    fn awaits_test_commands(&self) -> bool;
    /// Returns when a node last booted.
    fn booted_at(&self, node: NodeId) -> Instant;
    /// Returns whether it has logged `ready` since, if the scenario has that pattern.
    fn has_become_ready(&self, node: NodeId) -> bool;
    /// Returns the members, and those after the step in progress, if an operator changes them.
    fn operated_voter_sets(&self) -> Option<Vec<VoterSet>>;
    /// Returns the node that is being added, and will have to catch up.
    fn joining_node(&self) -> Option<NodeId>;
    /// Describes the operator's step in progress.
    fn describe_operator(&self) -> Vec<String>;
}
