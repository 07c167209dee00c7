//! The leader of a partition: appends records, serves fetches, and maintains the ISR and the high
//! watermark.

use std::cmp::Ordering;

use shaketable_protocols::shared::repeats::Repeats;
use shaketable_protocols::shared::slice::Shared;
use shaketable_sim::base::id::{Key, NodeId};
use shaketable_sim::base::sorted::Map;

use super::log::{Body, Entry, Epoch, Log, LogEnd, Record};
use super::machine::Step;
use super::messages::{Fetch, Fetched, JournalRecord, Msg};
use super::metadata::Partition;
use super::{Acks, Ctx, Env, milestones};
use crate::records::{MAX_POLL_RECORDS, Offset};

/// The maximum number of records in a response to a follower or to the consumer group.
const MAX_FETCH_RECORDS: u64 = 200;

/// The state of a leader within one leader epoch.
#[derive(Clone, Debug)]
pub(super) struct Leadership {
    /// The log end offset at the election.
    epoch_start: Offset,
    /// The offset up to which the leader counts its own log.
    own_offset: Offset,
    /// The log end offsets at the last sync that `flush-messages` started, and at the last one that
    /// completed.
    sync_started: Option<Offset>,
    synced: Offset,
    followers: Map<NodeId, Follower>,
    /// The ISR that was proposed in this partition epoch. It is pending until the epoch changes.
    proposal: Option<(Epoch, Vec<NodeId>)>,
    /// The requests that wait for the high watermark to pass their offset.
    delayed: Vec<(NodeId, Record, Offset)>,
    repeats: Repeats,
}

#[derive(Clone, Debug, Default)]
struct Follower {
    broker_epoch: Epoch,
    offset: Offset,
    /// The leader's log end offset at the follower's previous fetch.
    target: Offset,
    /// The number of ticks since the follower last reached that target.
    lag: u64,
    /// A fetch that waits for records.
    waiting: Option<Fetch>,
}

impl Leadership {
    pub(super) fn new(assigned: &Partition, me: NodeId, epoch_start: Offset) -> Leadership {
        let follower = Follower { target: epoch_start, ..Follower::default() };
        let followers = assigned.replicas.iter().filter(|id| **id != me).map(|id| (*id, follower.clone())).collect();
        Leadership {
            epoch_start,
            own_offset: 0,
            repeats: Repeats::default(),
            sync_started: None,
            synced: 0,
            followers,
            proposal: None,
            delayed: Vec::new(),
        }
    }
}

/// A leading replica, with its partition's metadata.
pub(super) struct Leader<'a> {
    pub(super) partition: Key,
    pub(super) log: &'a mut Log,
    pub(super) high_watermark: &'a mut Offset,
    pub(super) state: &'a mut Leadership,
    pub(super) assigned: &'a Partition,
    pub(super) env: &'a Env<'a>,
}

impl Leader<'_> {
    pub(super) fn on_message(&mut self, from: NodeId, msg: &Msg, ctx: &mut Ctx<'_, '_>) {
        match *msg {
            Msg::Produce { record, .. } => self.on_produce(from, record, ctx),
            Msg::Fetch(fetch) => self.on_fetch(from, fetch, ctx),
            Msg::Poll { client, partition, offset } => {
                let end = self.env.settings.rules.readable_end(*self.high_watermark, self.log.end().offset);
                let limit = if client.is_some() { MAX_POLL_RECORDS } else { MAX_FETCH_RECORDS as usize };
                let batch = self.log.read_committed(offset, end, limit);
                if (client.is_some() || batch.next > Some(offset))
                    && self.state.repeats.admit(from, (client, offset), ctx.host())
                {
                    ctx.send(from, Msg::Polled { client, partition, offset, batch });
                }
            }
            Msg::Flushed(Some((_, epoch, offset))) if epoch == self.assigned.leader_epoch => {
                self.state.synced = self.state.synced.max(offset);
                self.state.own_offset = self.countable_end();
                self.advance_high_watermark(ctx);
            }
            _ => {}
        }
    }

    fn on_produce(&mut self, from: NodeId, record: Record, ctx: &mut Ctx<'_, '_>) {
        let (settings, known) = (self.env.settings, self.log.producer(record.producer));
        let waits = settings.acks == Acks::All || record.transaction > 0;
        if waits && self.assigned.isr.len() < settings.topic.min_isr {
            return;
        }
        let (order, earlier) = match record.body {
            Body::Data { .. } if settings.rules.is_fenced(record.transaction, known.marker.0) => return,
            Body::Data { sequence, .. } => ((sequence, record.transaction).cmp(&known.record.0), known.record.1),
            Body::Marker { .. } => (settings.rules.marker_order(record.transaction, known.marker.0), known.marker.1),
        };
        let offset = match order {
            Ordering::Less => return,
            Ordering::Equal => {
                ctx.reached(milestones::DEDUPLICATED);
                earlier
            }
            Ordering::Greater => {
                let (offset, entry) =
                    (self.log.end().offset, Entry { leader_epoch: self.assigned.leader_epoch, record });
                self.log.append(&[entry]);
                ctx.write(JournalRecord::Append(self.partition, offset, Shared::one(entry)));
                self.after_append(ctx);
                offset
            }
        };
        if !waits && settings.acks == Acks::None {
            return;
        }
        if !waits || offset < *self.high_watermark {
            ctx.send(from, Msg::Produced { partition: self.partition, record, offset });
        } else if !self.state.delayed.contains(&(from, record, offset)) {
            self.state.delayed.push((from, record, offset));
        }
    }

    /// Counts the leader's own log, now or after a sync, and completes the fetches that wait.
    pub(super) fn after_append(&mut self, ctx: &mut Ctx<'_, '_>) {
        let end = self.log.end().offset;
        for &id in &self.assigned.replicas {
            if let Some(fetch) = self.state.followers.get_mut(&id).and_then(|follower| follower.waiting.take()) {
                self.send_records(id, fetch, ctx);
            }
        }
        let limit = self.env.settings.flush_messages;
        if limit.is_some_and(|limit| self.state.sync_started.is_none_or(|started| end - started >= limit)) {
            self.state.sync_started = Some(end);
            ctx.send_after_sync(ctx.me(), Msg::Flushed(Some((self.partition, self.assigned.leader_epoch, end))));
        } else {
            self.state.own_offset = self.countable_end();
            self.advance_high_watermark(ctx);
        }
    }

    /// Returns the end of the longest prefix of the log with fewer than `flush-messages` unsynced
    /// records.
    fn countable_end(&self) -> Offset {
        let end = self.log.end().offset;
        self.env.settings.flush_messages.map_or(end, |limit| end.min(self.state.synced.saturating_add(limit - 1)))
    }

    fn send_records(&mut self, to: NodeId, fetch: Fetch, ctx: &mut Ctx<'_, '_>) {
        if !self.state.repeats.admit(to, fetch.end.offset, ctx.host()) {
            return;
        }
        let entries = self.log.range(fetch.end.offset, fetch.end.offset + MAX_FETCH_RECORDS);
        let entries = Shared::from(&entries[..ctx.host().batch_len(entries)]);
        ctx.send(to, Msg::Fetched(fetch, Fetched::Records { entries, high_watermark: *self.high_watermark }));
    }

    fn on_fetch(&mut self, from: NodeId, fetch: Fetch, ctx: &mut Ctx<'_, '_>) {
        let rules = self.env.settings.rules;
        if !rules.is_current_epoch(fetch.leader_epoch, self.assigned.leader_epoch)
            || !rules.is_same_process(fetch.broker_epoch, self.env.metadata.broker_epoch(from))
        {
            return;
        }
        if fetch.end.offset < self.log.start() {
            return ctx.send(from, Msg::Fetched(fetch, Fetched::OutOfRange(Box::new(self.log.deleted().clone()))));
        }
        let found = self.log.end_of_epoch(fetch.end.epoch);
        let common = LogEnd { epoch: rules.epoch_in_response(found.epoch, fetch.end.epoch), ..found };
        let has_diverged = common.epoch != fetch.end.epoch || common.offset < fetch.end.offset;
        if has_diverged {
            ctx.send(from, Msg::Fetched(fetch, Fetched::Diverged(common)));
        } else if fetch.end.offset < self.log.end().offset {
            self.send_records(from, fetch, ctx);
        }
        let end = self.log.end().offset;
        let Some(follower) = self.state.followers.get_mut(&from).filter(|_| rules.counts_fetch(has_diverged)) else {
            return;
        };
        if !rules.is_same_process(std::mem::replace(&mut follower.broker_epoch, fetch.broker_epoch), fetch.broker_epoch)
        {
            follower.offset = 0;
        }
        follower.offset = follower.offset.max(fetch.end.offset);
        if !has_diverged && fetch.end.offset == end {
            follower.waiting = Some(fetch);
        }
        if follower.offset >= follower.target {
            (follower.lag, follower.target) = (0, end);
        }
        if rules.may_join_isr(follower.offset, *self.high_watermark, self.state.epoch_start)
            && !self.assigned.isr.contains(&from)
            && self.env.metadata.is_active(from)
        {
            follower.lag = 0;
            self.propose([&self.assigned.isr[..], &[from]].concat(), ctx);
        }
        self.advance_high_watermark(ctx);
    }

    /// Proposes an ISR without the followers that have lagged for too long.
    pub(super) fn tick(&mut self, ctx: &mut Ctx<'_, '_>) {
        self.state.followers.values_mut().for_each(|follower| follower.lag += 1);
        let limit = self.env.settings.ticks(self.env.settings.replica_lag);
        let is_in_sync = |id: &NodeId| {
            self.state
                .followers
                .get(id)
                .is_none_or(|follower| follower.lag <= limit || follower.offset == self.log.end().offset)
        };
        if !self.assigned.isr.iter().all(is_in_sync) {
            self.propose(self.assigned.isr.iter().copied().filter(is_in_sync).collect(), ctx);
            self.advance_high_watermark(ctx);
        }
    }

    fn pending_isr(&self) -> Option<&[NodeId]> {
        self.state
            .proposal
            .as_ref()
            .filter(|(epoch, _)| *epoch == self.assigned.partition_epoch)
            .map(|(_, isr)| &isr[..])
    }

    fn propose(&mut self, isr: Vec<NodeId>, ctx: &mut Ctx<'_, '_>) {
        if self.pending_isr().is_some() {
            return;
        }
        let epoch_of =
            |id: &NodeId| self.state.followers.get(id).map_or(self.env.broker_epoch, |known| known.broker_epoch);
        let (partition, partition_epoch) = (self.partition, self.assigned.partition_epoch);
        let members = isr.iter().map(|id| (*id, epoch_of(id))).collect();
        self.env.settings.call(Step::AlterPartition { partition, partition_epoch, isr: members }, ctx);
        self.state.proposal = Some((partition_epoch, isr));
    }

    pub(super) fn advance_high_watermark(&mut self, ctx: &mut Ctx<'_, '_>) {
        let (settings, isr, pending) = (self.env.settings, &self.assigned.isr, self.pending_isr());
        if !settings.rules.may_advance_high_watermark(isr.len(), settings.topic.min_isr) {
            return;
        }
        let counts =
            |id: &NodeId| settings.rules.must_have_record(isr.contains(id), pending.map(|isr| isr.contains(id)));
        let offsets = self.state.followers.iter().filter(|(id, _)| counts(id)).map(|(_, follower)| follower.offset);
        let reached = offsets.fold(self.state.own_offset, Offset::min);
        if reached > *self.high_watermark {
            *self.high_watermark = reached;
            for (to, record, offset) in self.state.delayed.extract_if(.., |(.., offset)| *offset < reached) {
                ctx.send(to, Msg::Produced { partition: self.partition, record, offset });
            }
        }
    }
}
