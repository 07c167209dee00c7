//! The interface between the core and the nodes of a cluster.

use erased_serde::Serialize;

use super::Core;
use super::inspection::Inspector;
use crate::base::id::{NodeId, RequestId};
use crate::base::rng::Seed;
use crate::base::slab::Handle;
use crate::base::time::{Instant, Span};
use crate::check::invariant::Now;
use crate::facts::{Cluster, Command};
use crate::faults::DiskAfterCrash;
use crate::faults::hosted::Control;
use crate::judge::{CheckResult, Declarations, Traits};
use crate::machine::disk::RecordId;
use crate::machine::network::Name;
use crate::machine::timers::Slot;
use crate::node::hosted::{Hosting, Storage};
use crate::node::{DiskError, Recovered};

/// Why a node has stopped applying its effects.
#[derive(Clone, Copy)]
pub(super) enum Stop {
    /// No effects are left.
    Done,
    /// A pause was armed for this point. The remaining effects follow it.
    Paused,
    /// The disk has refused an effect. The remaining ones are dropped.
    Disk(DiskError),
    /// A crash was armed for this point.
    Crash(DiskAfterCrash),
    /// The node exits, for this reason.
    Halt(&'static str),
}

/// The outcome of sending a message.
pub(super) enum Fate {
    Queued,
    Lost,
    /// Two copies arrive, at these times. The caller clones the message and queues them.
    Duplicated(Instant, Instant),
}

/// The infrequent inputs of a node.
pub(super) enum Input<'a> {
    Connection {
        peer: NodeId,
        up: bool,
    },
    /// With its index among the issued commands.
    Command(usize, &'a Command),
    Control(&'a Control),
    DiskError(DiskError),
}

/// A message in flight.
pub(super) struct MessageRef<'a> {
    pub(super) name: Name,
    pub(super) routine: bool,
    pub(super) body: &'a dyn Serialize,
}

/// The nodes of a cluster, with their invariants and all values of the protocol's own types. The
/// core refers to messages, records and timers by number.
///
/// A method that returns [`Stop`] applies the node's effects to the core. The `on_` methods and
/// `boot` first run a handler, and afterwards check the invariants. The node must be up.
pub(super) trait Nodes: Inspector + Declarations {
    fn traits(&self) -> Traits;
    /// Returns `None` unless the nodes are hosted.
    fn hosting(&self) -> Option<Hosting>;
    fn boxed_clone<'s>(&self) -> Box<dyn Nodes + 's>
    where
        Self: 's;

    // Handlers.
    fn boot(&mut self, core: &mut Core<'_>, node: NodeId, disk: &Recovered<RecordId>) -> Stop;
    fn on_message(&mut self, core: &mut Core<'_>, from: NodeId, to: NodeId, msg: Handle) -> Stop;
    /// `op` is the index of the operation in the history.
    fn on_request(&mut self, core: &mut Core<'_>, to: NodeId, id: RequestId, op: usize) -> Stop;
    fn on_timer(&mut self, core: &mut Core<'_>, node: NodeId, slot: Slot) -> Stop;
    fn on_input(&mut self, core: &mut Core<'_>, node: NodeId, input: Input<'_>) -> Stop;

    // Deferred effects.
    /// Applies the oldest `count` effects that wait for a sync.
    fn release_effects(&mut self, core: &mut Core<'_>, node: NodeId, count: usize) -> Stop;
    /// Drops the oldest `count` effects that wait for a sync.
    fn drop_effects(&mut self, node: NodeId, count: usize);
    /// Applies the effects that a pause has interrupted.
    fn resume_effects(&mut self, core: &mut Core<'_>, node: NodeId) -> Stop;

    // Life cycle.
    fn before_run(&mut self, seed: Seed);
    fn reseeds(&self) -> &[(crate::base::time::Instant, u64)];
    fn fault_handler(&self) -> Option<&dyn crate::node::hosted::FaultHandler>;
    /// Drops the timers and deferred effects of a node. Its last state stays, for `voter_sets`.
    fn kill(&mut self, node: NodeId);
    /// Drops the last state of a node that is down.
    fn forget(&mut self, node: NodeId);
    /// Prepares the configuration of the next version.
    fn upgrade(&mut self);

    // Messages and records.
    fn message(&self, msg: Handle) -> MessageRef<'_>;
    fn discard(&mut self, msg: Handle);
    fn duplicate(&mut self, msg: Handle) -> Handle;
    /// Adds the expiry of a timer to the trace, without calling its handler.
    fn record_timer(&self, core: &mut Core<'_>, node: NodeId, slot: Slot);
    /// Returns the file and the content of a record.
    fn record(&self, node: NodeId, record: RecordId) -> (&'static str, &dyn Serialize);

    // The queries of `Node`.
    fn storage(&self, node: NodeId) -> Option<&dyn Storage>;
    fn shares(&self, node: NodeId, cluster: Cluster) -> Vec<crate::facts::KeyShare>;
    fn details(&self, node: NodeId) -> Vec<(&'static str, String)>;
    fn is_aborted(&self, node: NodeId) -> bool;
    fn serves_within(&self, round_trip: Span) -> Option<Span>;
    /// Returns whether a copy of a node serves this operation of the history under its lease.
    fn reads_by_lease(&self, core: &Core<'_>, node: NodeId, id: RequestId, op: usize) -> bool;

    // Debugging.
    /// Calls `breakpoint` from a stack frame in which a debugger sees the nodes.
    fn expose(&self, event: u64, breakpoint: fn());
    /// Traces the effects of a handler that has panicked.
    fn trace_requested_effects(&self, core: &mut Core<'_>);

    // The hooks of `Invariants`.
    fn before_crash(&mut self, node: NodeId, now: Now) -> CheckResult;
    fn after_crash(&mut self, node: NodeId, now: Now);
    fn after_silent_loss(&mut self, node: NodeId);
}

impl Clone for Box<dyn Nodes + '_> {
    fn clone(&self) -> Self {
        (**self).boxed_clone()
    }
}

/// The nodes while they are outside the core. They return to it even if a handler panics.
struct Lent<'c, 'a> {
    nodes: Option<Box<dyn Nodes + 'a>>,
    core: &'c mut Core<'a>,
}

impl Drop for Lent<'_, '_> {
    #[inline(always)]
    fn drop(&mut self) {
        // `None` needs no destructor call.
        std::mem::forget(std::mem::replace(&mut self.core.nodes, self.nodes.take()));
    }
}

impl<'a> Core<'a> {
    /// Calls `act` with mutable access to both the nodes and the core.
    #[inline(always)]
    pub(super) fn with_nodes<R>(&mut self, act: impl FnOnce(&mut (dyn Nodes + 'a), &mut Self) -> R) -> R {
        let mut lent = Lent { nodes: self.nodes.take(), core: self };
        let result = act(lent.nodes.as_deref_mut().expect("not called within `with_nodes`"), lent.core);
        // Without optimization, the call of a destructor would not be inlined.
        std::mem::forget(std::mem::replace(&mut lent.core.nodes, lent.nodes.take()));
        std::mem::forget(lent);
        result
    }
}
