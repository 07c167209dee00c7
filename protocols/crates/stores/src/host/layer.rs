//! The layer: what a node does besides keeping its groups.

use std::fmt::Debug;
use std::hash::Hash;

use shaketable_sim::base::id::{NodeId, RequestId};
use shaketable_sim::base::rng::Stream;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::facts::{Milestone, VoterSet};
use shaketable_sim::node::{Ctx, Invariants, Message};
use shaketable_sim::spec::{Data, Spec};

pub use super::calls::Call;
use shaketable_protocols::raft::Raft;
use shaketable_protocols::raft::types::RecordOf;

use super::calls::Calls;
use super::journal::Journal;
use super::{Config, Host, Msg, Timer};

/// A protocol on top of replicated groups: the part of each node.
///
/// It asks groups by [calls](LayerCtx::call), which are repeated until they are answered. So all
/// operations that it calls must be [idempotent](Spec::is_idempotent).
pub trait Layer: Clone + Debug + 'static {
    /// Its own parameters.
    type Config: Clone + Debug + 'static;
    /// The state machine of each group.
    type Store: Spec;
    /// The service that clients use.
    type Service: Spec;
    /// Its messages.
    type Msg: Message;
    /// Its timers.
    type Timer: Copy + Ord + Debug + Hash + 'static;
    /// Its records.
    type Record: Data;
    /// What must hold besides Raft's properties.
    type Invariants: Invariants<Host<Self>>;

    /// The milestones of a node, with those of Raft.
    const MILESTONES: &'static [Milestone];

    /// Returns the voter sets of nodes that are in no group and are needed to serve: see
    /// [`Node::other_quorums`](shaketable_sim::node::Node::other_quorums).
    fn other_quorums(config: &Config<Self::Config>, nodes: usize) -> Vec<VoterSet> {
        let _ = (config, nodes);
        Vec::new()
    }

    /// See [`Node::replaceable_disks`](shaketable_sim::node::Node::replaceable_disks).
    fn replaceable_disks(config: &Config<Self::Config>, nodes: usize) -> Option<VoterSet> {
        let _ = (config, nodes);
        None
    }

    /// Returns how long the layer may keep all clients waiting while its groups serve.
    fn blocks_for(config: &Self::Config) -> Span {
        let _ = config;
        Span::ZERO
    }

    /// Starts the layer. `records` are its own; `None` if they were lost with the disk.
    fn boot(config: &Self::Config, records: Option<Vec<Self::Record>>, ctx: &mut LayerCtx<'_, '_, Self>) -> Self;

    /// Returns the group that carries out this operation by itself, under the id of its client, and
    /// the operation there. `None` if the layer has to do something first.
    fn direct(op: &ServiceOp<Self>, groups: usize) -> Option<(usize, StoreOp<Self>)>;

    /// Returns the client's result for that of a group.
    fn answer(ret: StoreRet<Self>) -> <Self::Service as Spec>::Ret;

    /// Handles an operation that is not [direct](Layer::direct).
    fn on_request(&mut self, id: RequestId, op: ServiceOp<Self>, ctx: &mut LayerCtx<'_, '_, Self>) {
        let _ = op;
        ctx.reject(id, None);
    }

    /// Handles a message of another node's layer, or its own.
    fn on_message(&mut self, from: NodeId, msg: Self::Msg, ctx: &mut LayerCtx<'_, '_, Self>) {
        let _ = (from, msg, ctx);
    }

    /// Handles a timer.
    fn on_timer(&mut self, timer: Self::Timer, ctx: &mut LayerCtx<'_, '_, Self>) {
        let _ = (timer, ctx);
    }

    /// Handles the result of a call.
    fn on_return(&mut self, call: Call, ret: StoreRet<Self>, ctx: &mut LayerCtx<'_, '_, Self>) {
        let _ = (call, ret, ctx);
    }

    /// A group that this node leads has applied something. This must cost little if there is
    /// nothing to do.
    fn on_applied(&mut self, group: usize, ctx: &mut LayerCtx<'_, '_, Self>) {
        let _ = (group, ctx);
    }

    /// A replica on this node, leader or not, has applied something: entries, or a snapshot if it
    /// was `restored`. This comes before [`Layer::on_applied`].
    fn on_advanced(&mut self, group: usize, restored: bool, ctx: &mut LayerCtx<'_, '_, Self>) {
        let _ = (group, restored, ctx);
    }
}

/// An operation of a layer's service.
pub type ServiceOp<L> = <<L as Layer>::Service as Spec>::Op;

/// An operation of a layer's groups.
pub type StoreOp<L> = <<L as Layer>::Store as Spec>::Op;

/// A result of a layer's groups.
pub type StoreRet<L> = <<L as Layer>::Store as Spec>::Ret;

/// The context of a layer's handler: like [`Ctx`], and with the groups.
pub struct LayerCtx<'a, 'c, L: Layer> {
    pub(super) ctx: &'a mut Ctx<'c, Host<L>>,
    pub(super) groups: &'a [Raft<L::Store>],
    pub(super) journal: &'a mut Journal<RecordOf<L::Store>, L::Record>,
    pub(super) calls: &'a mut Calls<StoreOp<L>>,
}

impl<'a, L: Layer> LayerCtx<'a, '_, L> {
    /// Returns this node.
    pub fn me(&self) -> NodeId {
        self.ctx.me()
    }

    /// Returns the number of nodes.
    pub fn nodes(&self) -> usize {
        self.ctx.nodes()
    }

    /// Returns what this node's clock shows.
    pub fn now(&self) -> Instant {
        self.ctx.now()
    }

    /// Returns whether the bounds of long runs apply.
    pub fn is_long_run(&self) -> bool {
        self.ctx.is_long_run()
    }

    /// Returns the node's [monotonic clock](Ctx::monotonic).
    pub fn monotonic(&self) -> Instant {
        self.ctx.monotonic()
    }

    /// Returns the node's random stream.
    pub fn rng(&mut self) -> &mut Stream {
        self.ctx.rng()
    }

    /// Returns this node's replicas of the groups; none if it is no member.
    pub fn groups(&self) -> &'a [Raft<L::Store>] {
        self.groups
    }

    /// Sends a message to the layer of a node.
    #[track_caller]
    pub fn send(&mut self, to: NodeId, msg: L::Msg) {
        self.ctx.send(to, Msg::Layer(msg));
    }

    /// Returns the context of the host, which knows its backlogs.
    pub fn host(&self) -> &Ctx<'_, Host<L>> {
        self.ctx
    }

    /// Responds to a client.
    #[track_caller]
    pub fn reply(&mut self, to: RequestId, ret: <L::Service as Spec>::Ret) {
        self.ctx.reply(to, ret);
    }

    /// Rejects a client's request, which certainly has no effect.
    #[track_caller]
    pub fn reject(&mut self, to: RequestId, hint: Option<NodeId>) {
        self.ctx.reject(to, hint);
    }

    /// Sets a timer.
    #[track_caller]
    pub fn set_timer(&mut self, timer: L::Timer, after: Span) {
        self.ctx.set_timer(Timer::Layer(timer), after);
    }

    /// Cancels a timer.
    #[track_caller]
    pub fn cancel_timer(&mut self, timer: L::Timer) {
        self.ctx.cancel_timer(Timer::Layer(timer));
    }

    /// Appends a record of the layer to the journal.
    #[track_caller]
    pub fn write(&mut self, record: L::Record) {
        let record = self.journal.write_layer(record);
        self.ctx.write(record);
    }

    /// Replaces all records of the layer.
    #[track_caller]
    pub fn compact(&mut self, records: Vec<L::Record>) {
        let records = self.journal.replace_layer(records);
        self.ctx.compact(records);
    }

    /// Sends a message to the layer of a node, once everything written so far is durable.
    #[track_caller]
    pub fn send_after_sync(&mut self, to: NodeId, msg: L::Msg) {
        self.ctx.pass(Some(shaketable_sim::node::Effect::Sync { held: 1 }));
        self.send(to, msg);
    }

    /// Counts a milestone.
    #[track_caller]
    pub fn reached(&mut self, milestone: Milestone) {
        self.ctx.reached(milestone);
    }

    /// Lets a group carry out an idempotent operation. The result comes to [`Layer::on_return`],
    /// unless this node crashes before.
    pub fn call(&mut self, group: usize, op: StoreOp<L>) -> Call {
        let leader = self.leader(group);
        let (call, to) = self.calls.begin(group, op, leader, self.ctx.rng());
        let op = self.calls.op(call).expect("it has just begun").clone();
        self.ctx.send(to, Msg::Call { call, group: group as u8, op });
        self.ctx.set_timer(Timer::Call(call), super::calls::PATIENCE);
        call
    }

    /// Stops waiting for the result of a call. It may take effect all the same.
    pub fn drop_call(&mut self, call: Call) {
        if self.calls.end(call) {
            self.ctx.cancel_timer(Timer::Call(call));
        }
    }

    /// Returns the node that leads a group, as far as this node knows; else this node. A node
    /// without replicas goes by who has answered its calls.
    pub fn leader(&self, group: usize) -> NodeId {
        self.groups.get(group).map_or(self.calls.guess, |replica| super::leader(replica).unwrap_or(self.ctx.me()))
    }
}
