//! Calls of a layer to the groups: who asks what, until the answer has come.

use shaketable_sim::base::id::{ClientId, NodeId, OpId, RequestId};
use shaketable_sim::base::rng::Stream;
use shaketable_sim::base::sorted::Map;
use shaketable_sim::base::time::Span;

/// The number of a call to a group, unique at its node while that is up.
pub type Call = u32;

/// How long a call waits for its answer before it is repeated for the first time, and then twice as
/// long, up to four times: repeating what a busy group has not got to yet makes it busier. A leader
/// that steps down drops what it was asked for without a word.
pub(super) const PATIENCE: Span = Span::millis(200);

/// The longest wait between two attempts.
pub(super) const MAX_PATIENCE: Span = Span::millis(800);

/// The first of the client numbers that stand for nodes. A scenario has fewer clients.
const CALLERS: usize = 60_000;

/// The calls that wait for an answer.
#[derive(Clone, Debug)]
pub(super) struct Calls<O> {
    open: Map<Call, Open<O>>,
    /// The number of the next call. The first is drawn, so that an answer to a call from before a
    /// restart is not taken for another's.
    next: Option<Call>,
    /// Number of nodes that have replicas.
    replicas: usize,
    /// The node that a node without replicas takes for the leader.
    pub(super) guess: NodeId,
    /// For each open call that is made for another node: that node and its own call.
    pub(super) relayed: Map<Call, (NodeId, Call)>,
}

/// A call that waits.
#[derive(Clone, Debug)]
struct Open<O> {
    group: usize,
    op: O,
    /// The node that was asked first.
    first: NodeId,
    /// The node that was asked last.
    asked: NodeId,
    /// How often it was repeated for want of an answer.
    repeated: u32,
}

impl<O: Clone> Calls<O> {
    pub(super) fn new(replicas: usize) -> Self {
        Calls { open: Map::new(), next: None, replicas, guess: NodeId::at(0), relayed: Map::new() }
    }

    pub(super) fn is_replica(&self, node: NodeId) -> bool {
        node.index() < self.replicas
    }

    /// Begins a call. Returns its number and the node to ask.
    pub(super) fn begin(&mut self, group: usize, op: O, leader: NodeId, rng: &mut Stream) -> (Call, NodeId) {
        let call = self.next.unwrap_or_else(|| rng.next() as Call);
        self.next = Some(call.wrapping_add(1));
        self.open.insert(call, Open { group, op, first: leader, asked: leader, repeated: 0 });
        (call, leader)
    }

    /// Returns the operation of a call.
    pub(super) fn op(&self, call: Call) -> Option<&O> {
        self.open.get(&call).map(|open| &open.op)
    }

    /// Returns the group of a call.
    pub(super) fn group(&self, call: Call) -> Option<usize> {
        self.open.get(&call).map(|open| open.group)
    }

    /// Notes that a call is repeated. Returns how long it waits now.
    pub(super) fn repeat(&mut self, call: Call) -> Span {
        let Some(open) = self.open.get_mut(&call) else { return PATIENCE };
        open.repeated += 1;
        PATIENCE.times(1 << open.repeated.min(2))
    }

    /// Returns where a node without replicas repeats a call: at each replica in turn, whatever
    /// hints it has followed, since they may lead to a node that is gone.
    pub(super) fn guess_again(&mut self, call: Call) -> NodeId {
        if let Some(open) = self.open.get(&call) {
            self.guess = NodeId::at((open.first.index() + open.repeated as usize + 1) % self.replicas);
        }
        self.guess
    }

    /// Returns the peer that should relay a call, from its second timeout on.
    pub(super) fn relay_for(&self, call: Call, me: NodeId, leader: Option<NodeId>) -> Option<NodeId> {
        let attempt = self.open.get(&call)?.repeated.checked_sub(2)? as usize;
        let peers = || NodeId::all(self.replicas).filter(|&peer| peer != me && Some(peer) != leader);
        peers().nth((call as usize % self.replicas + attempt).checked_rem(peers().count())?)
    }

    /// Ends a call. Returns whether it was open.
    pub(super) fn end(&mut self, call: Call) -> bool {
        self.open.remove(&call).is_some()
    }

    /// Notes that a call is sent to this node. Returns whether that is another than before.
    pub(super) fn ask(&mut self, call: Call, to: NodeId) -> bool {
        let Some(open) = self.open.get_mut(&call) else { return false };
        let another = open.asked != to;
        open.asked = to;
        another
    }
}

/// Returns the request that a call of a node is for the group.
pub(super) fn request(from: NodeId, call: Call) -> RequestId {
    RequestId { op: OpId { client: ClientId::at(CALLERS + from.index()), seq: call }, attempt: 1 }
}

/// Returns the node and its call, if a request stands for one.
pub(super) fn caller(request: RequestId) -> Option<(NodeId, Call)> {
    let node = request.op.client.index().checked_sub(CALLERS)?;
    Some((NodeId::at(node), request.op.seq))
}
