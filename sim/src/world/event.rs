//! The entries of the event queue.

use crate::base::id::{ClientId, NodeId, RequestId};
use crate::base::slab::Handle;
use crate::machine::queue::Due;
use crate::machine::timers::Slot;

/// The result of a request, or its rejection.
pub(super) type Answer = Result<Handle, Rejection>;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Rejection {
    /// The node cannot serve the request. It may name one that can.
    Unable(Option<NodeId>),
    Overloaded,
}

/// Something that happens at an instant.
#[derive(Clone, Copy)]
pub(super) enum Event {
    /// A message arrives at another node. `connection` is the number of the connection that it
    /// belongs to, if the protocol has any.
    Message { from: NodeId, to: NodeId, connection: u16, msg: Handle },
    /// A node learns that its connection to another one has broken, or that there is a new one.
    Connection { node: NodeId, peer: NodeId, incarnation: u32, number: u16 },
    /// A message arrives at the node that sent it, in the same incarnation.
    SelfMessage { node: NodeId, incarnation: u32, msg: Handle },
    /// A request arrives at a node. `op` is its index in the history.
    Request { to: NodeId, id: RequestId, op: u32 },
    /// A response arrives at a client.
    Answer { from: NodeId, id: RequestId, answer: Answer },
    /// The machine of a hosted client gets an operation.
    HostedRequest { id: RequestId, op: u32 },
    /// The machine of a hosted client ends an operation.
    HostedAnswer { id: RequestId, answer: Answer },
    /// A timer may have expired. `due` is when this event was first queued, even if the node has
    /// been paused since.
    Timer { node: NodeId, incarnation: u32, slot: Slot, due: Due },
    /// A sync returns.
    Synced { node: NodeId, incarnation: u32 },
    /// An operator gives a node the command of this index.
    Command { node: NodeId, command: usize },
    /// A hosted node gets its next instruction.
    Control { node: NodeId, incarnation: u32 },
    /// One reason for a node to be down is over. It starts if there is no other.
    Boot { node: NodeId },
    /// The processor of a node is free again.
    Free { node: NodeId, incarnation: u32 },
    /// A message may have passed the interfaces.
    Transferred,
    /// A client's wait may be over.
    Wake { client: ClientId },
    /// The next operation of an open loop is due.
    Arrival,
    /// The schedule of the test commands takes a step.
    TestTick,
    /// The operator of hosted nodes takes a step of a membership change.
    OperatorTick,
    /// The planned fault of this index is due.
    FaultDue { planned: usize },
    /// The time of the injected fault of this index is over.
    FaultOver { applied: usize },
    /// The reseed of this index is due.
    Reseed { index: usize },
    /// The rolling restart of this index stops or starts a node.
    RollingStep { applied: usize, step: u32 },
    /// All faults end, except permanent ones.
    Heal,
    /// The cluster must have recovered.
    Deadline,
}
