//! Joining and leaving (Dynamo §4.8.1, §4.9): an operator sends a new ring to any node. Nodes tell
//! each other of it, and hand over the keys that they no longer own.
//!
//! How a ring spreads:
//! - A ring is durable at a node before it is in force there, so no node ever returns to an earlier
//!   one.
//! - Messages that name a ring, and those of the failure detector, show two nodes whether they have
//!   the same one. The node with the older ring is sent the newer.
//! - Of two rings made at once, the one with the greater epoch stays. The other may have been in
//!   force at some nodes, and is replaced like any earlier ring.
//!
//! How keys move:
//! - A node keeps a key that it no longer owns as a hint for all present owners, until each of them
//!   has acknowledged it (§4.6).
//! - That is all it takes from one ring to any later one. So a node may miss rings, and a ring may
//!   be replaced before any node has handed over anything: a node with a version either owns the
//!   key by its own ring, or hands it over.
//! - A node that stays an owner updates the added owners when it compares with them (§4.7).
//!
//! Until then an added owner may know nothing of a key, and a quorum of such owners answers
//! accordingly. So gets may miss acknowledged writes, and puts that have missed them create
//! siblings. No acknowledged write is lost.

use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::node::Ctx;
use shaketable_sim::spec::Spec;

use super::membership::{Epoch, Ring};
use super::types::{Msg, Record};
use super::{Dynamo, milestones};

impl<S: Spec> Dynamo<S> {
    /// Makes a ring of these members for an operator, without those that are no nodes. Does nothing
    /// if there are fewer members than copies of each key.
    pub(super) fn make_ring(&mut self, mut members: Vec<NodeId>, ctx: &mut Ctx<'_, Self>) {
        members.retain(|member| member.index() < ctx.nodes());
        members.compact_sort();
        members.dedup();
        // The latest ring may not be in force yet, and is about to replace the one that is.
        let latest = self.latest();
        if members.len() < self.config.replicas {
            return ctx.ignore_command("name at least as many `members` as there are `replicas` in [dynamo]");
        } else if members == latest.members {
            return ctx.ignore_command(shaketable_protocols::shared::commands::NEEDS_OTHER_MEMBERS);
        }
        let epoch = Epoch { number: latest.epoch.number + 1, by: ctx.me() };
        self.adopt(&Ring { epoch, members }, ctx);
    }

    /// Returns whether a node that has named its ring in a message has the same one as this node.
    /// If not, sends it this node's ring.
    pub(super) fn agrees(&self, from: NodeId, epoch: Epoch, ctx: &mut Ctx<'_, Self>) -> bool {
        let agrees = epoch == self.preferences.epoch();
        if !agrees {
            self.send_ring(from, ctx);
        }
        agrees
    }

    /// Handles the ring of another node: adopts it if it is later, and sends back this node's ring
    /// if it is earlier.
    pub(super) fn on_ring(&mut self, from: NodeId, ring: &Ring, ctx: &mut Ctx<'_, Self>) {
        if self.config.rules.supersedes(ring.epoch, self.latest().epoch) {
            self.adopt(ring, ctx);
        } else if ring.epoch < self.preferences.epoch() {
            self.send_ring(from, ctx);
        }
    }

    /// Sends the ring that is in force. A ring that this node created and then recovered from its
    /// journal must be durable first: if it were lost, the node could reuse its epoch.
    fn send_ring(&self, to: NodeId, ctx: &mut Ctx<'_, Self>) {
        let ring = self.preferences.ring().clone();
        if self.recovered_ring == Some(ring.epoch) && ring.epoch.by == ctx.me() {
            ctx.after_sync(|ctx| ctx.send(to, Msg::Ring { ring }));
        } else {
            ctx.send(to, Msg::Ring { ring });
        }
    }

    /// Makes a newer ring durable.
    fn adopt(&mut self, ring: &Ring, ctx: &mut Ctx<'_, Self>) {
        self.write(Some(Record::Ring { ring: ring.clone() }), ctx);
        let (me, kept) = (ctx.me(), Msg::RingKept { ring: ring.clone() });
        ctx.after_sync(|ctx| ctx.send(me, kept));
    }

    /// Puts a newer ring in force, now that it is durable.
    pub(super) fn on_ring_kept(&mut self, ring: Ring, ctx: &mut Ctx<'_, Self>) {
        let (old, new) = (self.preferences.epoch(), ring.epoch);
        if !self.config.rules.supersedes(new, old) {
            return; // A later ring became durable at the same time.
        }
        ctx.reached(milestones::RING_CHANGED);
        if new.number == old.number {
            ctx.reached(milestones::RING_OVERRULED);
        }
        self.preferences = self.preferences.followed_by(ring, &self.config);
        self.settle(ctx);
    }

    /// Changes how this node keeps each key, according to the present ring.
    pub(super) fn settle(&mut self, ctx: &mut Ctx<'_, Self>) {
        let Some(replica) = &self.replica else { return };
        let preferences = &self.preferences;
        let owners = |key| preferences.owners(key).into_iter().collect();
        for record in replica.settled(ctx.me(), owners, self.config.rules) {
            self.write(Some(record), ctx);
        }
    }

    /// Returns the latest ring that this node has written, durable or not yet.
    fn latest(&self) -> &Ring {
        let written = self.replica.as_ref().and_then(|replica| replica.ring());
        written.unwrap_or(self.preferences.ring())
    }
}
