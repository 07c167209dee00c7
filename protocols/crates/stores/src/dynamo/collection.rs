//! Collection of tombstones: decides when a deleted key can be forgotten without its old versions
//! coming back.
//!
//! Old versions of the key may still be in any of these places, so it is not enough that time has
//! passed or that all owners have the tombstone:
//! - at an owner that was away when the tombstone was written;
//! - in a hint, at a stand-in or at a node that has left the ring;
//! - at a coordinator that has read or written them and asks again;
//! - in a message in flight.
//!
//! The steps:
//! 1. The most preferred owner of the key asks every node, in the ring or not, whether it knows
//!    nothing of the key but the tombstone, and coordinates no operation on it.
//! 2. A node that vouches for that returns a ticket. It drops the ticket as soon as it writes
//!    anything of the key, or one of its gets is told of another version.
//! 3. When all nodes have vouched, the grace passes. It is longer than any message is in flight.
//! 4. All nodes are asked again, and must return the same tickets.
//! 5. Every node may forget the key.
//!
//! Why no old version is left:
//! - Old versions are copied and never made. When all nodes have vouched, the only copies left are
//!   in messages that were sent before. By the second time all of these have arrived, and a node
//!   that took over anything from one has dropped its ticket.
//! - As copies come only from copies, there will never be one again. A node that forgets the key
//!   later, or never, does no harm: one that has forgotten it takes over the tombstone again.
//! - Tickets are in memory, and are lost in a restart. The state that a node vouches for is
//!   durable.
//!
//! While any node is away or has lost its disk, nothing is collected. The list of the key's writes
//! goes with the tombstone, and so does the record of which node made them: a coordinator that has
//! forgotten a key writes it under another name (see [`super::versions::Actor`]).

use std::collections::BTreeSet;

use shaketable_sim::base::id::{Key, NodeId};
use shaketable_sim::base::sorted::Map;
use shaketable_sim::node::Ctx;
use shaketable_sim::spec::Spec;

pub use super::types::Ticket;
use super::types::{Call, Msg, Record, Timer};
use super::versions::{Object, Past};
use super::{Dynamo, milestones};

/// A node's state of the collection of tombstones.
#[derive(Clone, Debug, Default)]
pub(super) struct Collection {
    /// The tombstones that it is about to collect.
    tombs: Map<Key, Tomb>,
    /// The valid tickets that it has issued, with the tombstones that they are for.
    tickets: Map<Key, (Past, Ticket)>,
}

/// A tombstone that is being collected.
#[derive(Clone, Debug)]
struct Tomb {
    past: Past,
    /// The call by which nodes were asked last.
    call: Call,
    /// The nodes that have vouched the first time, with their tickets.
    tickets: Map<NodeId, Ticket>,
    stage: Stage,
}

#[derive(Clone, Debug)]
enum Stage {
    /// Nodes are asked for the first time.
    Asked,
    /// All nodes have vouched, and the grace passes.
    Grace,
    /// Nodes are asked again. These have returned the same tickets.
    AskedAgain(BTreeSet<NodeId>),
}

impl<S: Spec> Dynamo<S> {
    /// Sets the timer for the next grace, if tombstones are collected at all.
    pub(super) fn await_grace(&self, ctx: &mut Ctx<'_, Self>) {
        if let Some(grace) = self.config.tombstone_grace {
            ctx.set_timer(Timer::Grace, grace);
        }
    }

    /// Moves each tombstone that this node collects one step on, after a grace has passed.
    pub(super) fn collect(&mut self, ctx: &mut Ctx<'_, Self>) {
        let call = self.next_call();
        let mut tombs = Map::new();
        for (key, past) in self.tombstones(ctx.me()) {
            let begun = self.collection.tombs.remove(&key).filter(|tomb| tomb.past == past);
            let (tickets, stage) = match begun {
                Some(Tomb { tickets, stage: Stage::Asked, .. }) if self.may_collect(key, tickets.keys(), ctx) => {
                    (tickets, Stage::Grace)
                }
                Some(Tomb { tickets, stage: Stage::Grace, .. }) => (tickets, Stage::AskedAgain(BTreeSet::new())),
                _ => (Map::new(), Stage::Asked),
            };
            tombs.insert(key, Tomb { past, call, tickets, stage });
        }
        let asked = tombs.iter().filter(|(_, tomb)| !matches!(tomb.stage, Stage::Grace));
        let asked: Vec<(Key, Past)> = asked.map(|(&key, tomb)| (key, tomb.past.clone())).collect();
        self.collection.tombs = tombs;
        if !asked.is_empty() {
            for node in NodeId::all(ctx.nodes()) {
                ctx.send(node, Msg::Vouch { call, tombs: asked.clone() });
            }
        }
        self.await_grace(ctx);
    }

    /// Returns the tombstones of keys for which this node is the most preferred.
    fn tombstones(&mut self, me: NodeId) -> Vec<(Key, Past)> {
        let Some(replica) = &self.replica else { return Vec::new() };
        let deleted = replica.owned().filter(|(_, object)| object.is_deleted());
        let preferences = &self.preferences;
        let first = |key| preferences.list(key).first() == Some(&me);
        deleted.filter(|&(key, _)| first(key)).map(|(key, object)| (key, object.past().clone())).collect()
    }

    /// Returns whether enough nodes have vouched for a key.
    fn may_collect<'a>(&mut self, key: Key, vouched: impl Iterator<Item = &'a NodeId>, ctx: &Ctx<'_, Self>) -> bool {
        let owners = self.preferences.owners(key).into_iter().collect();
        self.config.rules.may_collect(&vouched.copied().collect(), &owners, ctx.nodes())
    }

    /// Vouches for those tombstones whose keys this node knows nothing else of.
    pub(super) fn on_vouch(&mut self, from: NodeId, call: Call, tombs: &[(Key, Past)], ctx: &mut Ctx<'_, Self>) {
        let tickets = tombs.iter().filter_map(|(key, past)| Some((*key, self.vouch(*key, past)?))).collect();
        // The state that it vouches for must be durable: a crash must not bring back an earlier
        // one.
        ctx.after_sync(|ctx| ctx.send(from, Msg::Vouched { call, tickets }));
    }

    fn vouch(&mut self, key: Key, past: &Past) -> Option<Ticket> {
        if let Some((_, ticket)) = self.collection.tickets.get(&key).filter(|(known, _)| known == past) {
            return Some(*ticket); // An invalid ticket would have been removed.
        }
        let replica = self.replica.as_ref()?;
        let knows_nothing_else = replica.object(key).is_none() || replica.has_tombstone(key, past);
        if !knows_nothing_else || self.coordinates(key) {
            return None;
        }
        let ticket = Ticket(self.next_call());
        self.collection.tickets.insert(key, (past.clone(), ticket));
        Some(ticket)
    }

    pub(super) fn on_vouched(&mut self, from: NodeId, call: Call, tickets: &[(Key, Ticket)], ctx: &mut Ctx<'_, Self>) {
        let mut collectable = Vec::new();
        for &(key, ticket) in tickets {
            let Some(tomb) = self.collection.tombs.get_mut(&key).filter(|tomb| tomb.call == call) else { continue };
            let vouched: BTreeSet<NodeId> = match &mut tomb.stage {
                Stage::Asked => {
                    tomb.tickets.insert(from, ticket);
                    tomb.tickets.keys().copied().collect()
                }
                Stage::AskedAgain(again) if tomb.tickets.get(&from) == Some(&ticket) => {
                    again.insert(from);
                    again.clone()
                }
                Stage::AskedAgain(_) | Stage::Grace => continue,
            };
            let (past, again) = (tomb.past.clone(), matches!(tomb.stage, Stage::AskedAgain(_)));
            if self.config.rules.is_final(again) && self.may_collect(key, vouched.iter(), ctx) {
                collectable.push((key, past));
            }
        }
        if !collectable.is_empty() {
            self.on_collect(&collectable, ctx);
            let others: Vec<NodeId> = ctx.peers().collect();
            others.into_iter().for_each(|node| ctx.send(node, Msg::Collect { tombs: collectable.clone() }));
        }
    }

    /// Forgets keys of which no node knows anything but that they were deleted.
    pub(super) fn on_collect(&mut self, tombs: &[(Key, Past)], ctx: &mut Ctx<'_, Self>) {
        for (key, past) in tombs {
            // The key may have been written again since.
            if self.replica.as_ref().is_some_and(|replica| replica.has_tombstone(*key, past)) {
                ctx.reached(milestones::COLLECTED);
                self.collected.push((*key, past.clone()));
                self.write(Some(Record::Collected { key: *key }), ctx);
            }
        }
    }

    /// Drops the ticket for a key if a coordinator was told of anything but the tombstone that this
    /// node has vouched for. The coordinator keeps that version for as long as its get lacks
    /// answers, and may pass it on afterwards.
    pub(super) fn doubt_ticket(&mut self, key: Key, told: &Object<S::State>) {
        let is_vouched = |past: &Past| *told == Object::default() || (told.is_deleted() && told.past() == past);
        if self.collection.tickets.get(&key).is_some_and(|(past, _)| !is_vouched(past)) {
            self.tear_ticket(key);
        }
    }

    /// Drops the ticket for a key that is written: the node may now know something else of it.
    pub(super) fn tear_ticket(&mut self, key: Key) {
        self.collection.tickets.remove(&key);
    }
}
