//! A broker: registers with the controller, and routes requests to its replicas.

use shaketable_protocols::shared::slice::Shared;
use shaketable_sim::base::id::{Key, NodeId};
use shaketable_stores::host::layer::Call;

use super::log::Epoch;
use super::machine::Step;
use super::messages::{Fetch, JournalRecord, Msg};
use super::replica::Replica;
use super::{Cache, Ctx, Env, Settings, Timer, milestones};

/// The number of records per partition that a long run retains by default.
const LONG_RUN_RETENTION: u64 = 500;

#[derive(Clone, Debug)]
pub(super) struct Broker {
    pub(super) settings: Settings,
    pub(super) incarnation: u32,
    metadata: Cache,
    registering: Option<Call>,
    /// One for each partition. Those that are not assigned to this broker stay empty.
    pub(super) replicas: Vec<Replica>,
}

impl Broker {
    pub(super) fn boot(
        settings: Settings,
        metadata: Cache,
        journal: Vec<JournalRecord>,
        ctx: &mut Ctx<'_, '_>,
    ) -> Broker {
        let mut replicas: Vec<Replica> = (0..settings.topic.partitions).map(Key::at).map(Replica::new).collect();
        for record in journal {
            match record {
                JournalRecord::Append(partition, first, entries) => {
                    let log = &mut replicas[partition.index()].log;
                    // After a hole in the journal, the rest of the log is fetched again.
                    if log.end().offset == first {
                        log.append(&entries);
                    }
                }
                JournalRecord::Truncate(partition, offset) => replicas[partition.index()].log.truncate(offset),
                JournalRecord::Restart(partition, deleted) => replicas[partition.index()].log.restart(*deleted),
            }
        }
        replicas.iter_mut().for_each(|replica| replica.high_watermark = replica.log.start());
        ctx.set_timer(Timer::Flush, settings.flush_interval);
        let mut broker =
            Broker { settings, incarnation: ctx.rng().next() as u32, metadata, registering: None, replicas };
        broker.register(ctx);
        broker
    }

    /// Returns the broker epoch of this process, once the controller has registered it.
    fn epoch(&self, me: NodeId) -> Option<Epoch> {
        let registration = self.metadata.get().brokers.get(&me)?;
        (registration.incarnation == self.incarnation).then_some(registration.epoch)
    }

    fn register(&mut self, ctx: &mut Ctx<'_, '_>) {
        if self.registering.is_none() && self.epoch(ctx.me()).is_none() {
            let (broker, logs) = (ctx.me(), self.replicas.iter().map(|replica| replica.log.end()).collect());
            let previous = self.metadata.get().broker_epoch(broker);
            let step = Step::Register { broker, incarnation: self.incarnation, previous, logs };
            self.registering = Some(self.settings.call(step, ctx));
        }
    }

    pub(super) fn on_return(&mut self, call: Call) {
        self.registering.take_if(|pending| *pending == call);
    }

    pub(super) fn on_message(&mut self, from: NodeId, msg: Msg, ctx: &mut Ctx<'_, '_>) {
        if let Msg::Metadata(image) = &msg {
            let known = self.metadata.get().broker_epoch(ctx.me());
            if !self.metadata.update(image) {
                return;
            }
            // A pending registration names a broker epoch that is out of date.
            if let Some(call) = self.registering.take_if(|_| self.metadata.get().broker_epoch(ctx.me()) != known) {
                ctx.drop_call(call);
            }
            self.register(ctx);
        }
        let Some(broker_epoch) = self.epoch(ctx.me()) else { return };
        let (env, replicas) =
            (&Env { settings: &self.settings, metadata: self.metadata.get(), broker_epoch }, &mut self.replicas);
        match msg {
            Msg::Metadata(_) => replicas.iter_mut().for_each(|replica| replica.on_metadata(env, ctx)),
            Msg::Fetched(fetch, fetched) => replicas[fetch.partition.index()].on_fetched(fetch, fetched, env, ctx),
            Msg::Produce { partition, .. }
            | Msg::Poll { partition, .. }
            | Msg::Flushed(Some((partition, ..)))
            | Msg::Fetch(Fetch { partition, .. }) => {
                if let Some(mut leader) = replicas[partition.index()].as_leader(env) {
                    leader.on_message(from, &msg, ctx);
                }
            }
            _ => {}
        }
    }

    pub(super) fn on_timer(&mut self, timer: Timer, ctx: &mut Ctx<'_, '_>) {
        if timer == Timer::Flush {
            ctx.set_timer(Timer::Flush, self.settings.flush_interval);
            return ctx.send_after_sync(ctx.me(), Msg::Flushed(None));
        }
        self.metadata.heartbeat(&self.settings, ctx);
        let Some(broker_epoch) = self.epoch(ctx.me()) else { return self.register(ctx) };
        let env = &Env { settings: &self.settings, metadata: self.metadata.get(), broker_epoch };
        self.replicas.iter_mut().for_each(|replica| replica.tick(env, ctx));
        self.enforce_retention(ctx);
    }

    /// Deletes old records that the consumer group has committed, once there are as many of them
    /// as there are newer ones.
    fn enforce_retention(&mut self, ctx: &mut Ctx<'_, '_>) {
        let Some(retention) = self.settings.retention.or(ctx.is_long_run().then_some(LONG_RUN_RETENTION)) else {
            return;
        };
        let group = &self.metadata.get().group;
        let limit = |replica: &Replica| {
            let old = replica.log.end().offset.saturating_sub(retention);
            old.min(replica.high_watermark).min(group.offset(replica.partition))
        };
        if self.replicas.iter().all(|replica| limit(replica) < replica.log.start() + retention) {
            return;
        }
        let mut journal = Vec::new();
        for replica in &mut self.replicas {
            replica.log.delete_below(limit(replica), self.settings.rules.keeps_producer_state());
            let (partition, log) = (replica.partition, &replica.log);
            journal.push(JournalRecord::Restart(partition, Box::new(log.deleted().clone())));
            journal.push(JournalRecord::Append(partition, log.start(), Shared::from(log.range(0, log.end().offset))));
        }
        ctx.compact(journal);
        ctx.reached(milestones::DELETED);
    }
}
