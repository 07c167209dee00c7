//! Relays calls to a leader that the caller cannot reach.
//!
//! The leader of one group must be able to call the leader of another, for example to release the
//! locks of an abandoned transaction. The link between them may be down, or the caller's replica of
//! the other group may be faulty and know no leader. So a call that keeps timing out is also sent
//! through each peer in turn. Calls are idempotent, so a relayed copy is just a delayed duplicate.

use shaketable_sim::base::id::NodeId;
use shaketable_sim::node::Ctx;

use super::calls::{Call, MAX_PATIENCE};
use super::layer::{Layer, StoreOp};
use super::{Host, Msg, Timer, leader};

/// Set in the group number of a call that the receiver should relay.
pub(super) const RELAY: u8 = 0x80;

impl<L: Layer> Host<L> {
    /// Sends a copy of a call that has timed out through a peer, if it is due for that. With a
    /// single group there is no need: clients retry at a node that reaches its leader.
    pub(super) fn request_relay(&self, call: Call, group: usize, ctx: &mut Ctx<'_, Self>) {
        if self.groups.len() > 1
            && let leader = leader(&self.groups[group])
            && leader != Some(ctx.me())
            && let (Some(peer), Some(op)) = (self.calls.relay_for(call, ctx.me(), leader), self.calls.op(call))
        {
            ctx.send(peer, Msg::Call { call, group: group as u8 | RELAY, op: op.clone() });
        }
    }

    /// Makes a call for another node, once: retries are up to that node.
    #[cold]
    pub(super) fn relay(&mut self, origin: (NodeId, Call), group: u8, op: StoreOp<L>, ctx: &mut Ctx<'_, Self>) {
        let Some(leader) = leader(&self.groups[group as usize]) else { return };
        let (call, to) = self.calls.begin(group as usize, op, leader, ctx.rng());
        self.calls.relayed.insert(call, origin);
        self.ask_again(call, to, ctx);
        ctx.set_timer(Timer::Call(call), MAX_PATIENCE);
    }
}
