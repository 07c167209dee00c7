//! Hinted handoff (Dynamo §4.6): a node hands over its hints when their owners are back, and
//! deletes them when they are acknowledged.

use shaketable_sim::base::id::{Key, NodeId};
use shaketable_sim::node::Ctx;
use shaketable_sim::spec::Spec;

use super::types::{Msg, Record, Timer};
use super::versions::{Object, Past};
use super::{Dynamo, milestones};

/// The default of `journal-limit` in long runs.
const LONG_RUN_JOURNAL_LIMIT: usize = 100;

impl<S: Spec> Dynamo<S> {
    /// Keeps versions of a key that it has received.
    /// - An owner keeps them for itself.
    /// - A stand-in keeps them as a hint for the owner that it replaces.
    /// - If `stands_for` names no owner, the node keeps them as a hint for all owners.
    pub(super) fn keep(
        &mut self,
        key: Key,
        object: &Object<S::State>,
        stands_for: Option<NodeId>,
        ctx: &mut Ctx<'_, Self>,
    ) {
        let owners = self.preferences.owners(key);
        let Some(replica) = &self.replica else { return };
        let record = match stands_for.filter(|owner| owners.contains(owner)) {
            _ if owners.contains(&ctx.me()) => replica.own(key, object, &self.config),
            Some(owner) => replica.stand_in(key, object, [owner], &self.config),
            None => replica.stand_in(key, object, owners, &self.config),
        };
        self.write(record, ctx);
    }

    /// Writes a record, if there is one, and applies it.
    pub(super) fn write(&mut self, record: Option<Record<S::State>>, ctx: &mut Ctx<'_, Self>) {
        let (Some(record), Some(replica)) = (record, &mut self.replica) else { return };
        let owned = record.key().is_some_and(|key| replica.owns(key));
        replica.apply(&record);
        match record {
            Record::Hinted { .. } if owned => ctx.reached(milestones::RESIGNED),
            Record::Hinted { .. } => ctx.reached(milestones::HINT_KEPT),
            Record::HandedOver { key } => {
                self.stints.remove(&key);
                ctx.reached(milestones::HINT_HANDED);
                if replica.is_empty() && !self.preferences.has(ctx.me()) {
                    ctx.reached(milestones::LEFT);
                }
            }
            Record::Collected { key } => _ = self.stints.remove(&key),
            Record::Formatted | Record::Owned { .. } | Record::Ring { .. } | Record::Forgotten { .. } => {}
        }
        self.counter = self.counter.max(replica.counter());
        let changed = record.key();
        ctx.write(record);
        let limit = self.config.journal_limit.or_else(|| ctx.is_long_run().then_some(LONG_RUN_JOURNAL_LIMIT));
        if let Some(records) = limit.and_then(|limit| replica.compacted(limit)) {
            ctx.reached(milestones::COMPACTED);
            ctx.compact(records);
        }
        changed.into_iter().for_each(|key| self.tear_ticket(key));
    }

    /// Sets the timer for the next handoff.
    pub(super) fn await_handoff(&self, ctx: &mut Ctx<'_, Self>) {
        let wait = ctx.rng().span(self.config.handoff);
        ctx.set_timer(Timer::Handoff, wait);
    }

    /// Begins to send all hints whose owners are alive again, and have no backlog.
    pub(super) fn hand_over(&mut self, ctx: &mut Ctx<'_, Self>) {
        let hints = self.replica.iter().flat_map(|replica| replica.hints());
        let all = hints.flat_map(|(key, hint)| hint.missing.iter().map(move |&owner| (owner, key)));
        self.unsent_hints = all.filter(|&(owner, _)| self.swim.is_healthy(owner) && ctx.backlog(owner) == 0).collect();
        self.unsent_hints.reverse();
        self.send_hints(ctx);
        self.await_handoff(ctx);
    }

    /// Sends the next batch of them.
    fn send_hints(&mut self, ctx: &mut Ctx<'_, Self>) {
        let ring = self.preferences.epoch();
        let hint = |key: Key| self.replica.as_ref().and_then(|replica| replica.hint(key));
        let count = ctx.batch_len(self.unsent_hints.iter().rev().map(|(_, key)| hint(*key).map(|hint| &hint.object)));
        let handoff = |(owner, key): (NodeId, Key)| {
            Some((owner, Msg::Handoff { key, object: hint(key)?.object.handed_in((ring.number, ring.by)) }))
        };
        let batch = self.unsent_hints.split_off(self.unsent_hints.len() - count);
        let handoffs = Vec::from_iter(batch.into_iter().rev().filter_map(handoff));
        // Versions must be durable before another node hears of them.
        ctx.after_sync(|ctx| handoffs.into_iter().for_each(|(owner, msg)| ctx.send(owner, msg)));
    }

    pub(super) fn on_handoff(&mut self, from: NodeId, key: Key, object: &Object<S::State>, ctx: &mut Ctx<'_, Self>) {
        if !self.preferences.owns(ctx.me(), key) {
            return; // The sender has another ring.
        }
        self.keep(key, object, None, ctx);
        let epoch = self.preferences.epoch();
        let is_first = self.taken_over.insert(key, epoch) != Some(epoch);
        self.keys_received += usize::from(is_first && self.preferences.has_gained(ctx.me(), key));
        let past = object.past().clone();
        ctx.after_sync(|ctx| ctx.send(from, Msg::Handed { key, past }));
    }

    pub(super) fn on_handed(&mut self, from: NodeId, key: Key, past: &Past, ctx: &mut Ctx<'_, Self>) {
        if self.unsent_hints.last().is_some_and(|(owner, _)| ctx.backlog(*owner) == 0) {
            self.send_hints(ctx);
        }
        // If this node has owned the key since the handoff, the sender may have handed it back.
        let owned_in = self.taken_over.get(&key).copied().or(self.recovered_ring);
        if past.handed_in.0.zip(owned_in).is_some_and(|(handed_in, ring)| handed_in < (ring.number, ring.by)) {
            return;
        }
        let record = self.replica.as_ref().and_then(|replica| replica.handed_over(key, from, past, self.config.rules));
        if let Some(Record::HandedOver { .. }) = record {
            self.handed_over.push((key, past.clone()));
        }
        self.write(record, ctx);
    }
}
