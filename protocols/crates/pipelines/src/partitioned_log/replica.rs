//! A broker's replica of a partition: its changes of role, and the follower's side of replication.

use shaketable_sim::base::id::{Key, NodeId};

use super::leader::{Leader, Leadership};
use super::log::{Epoch, Log};
use super::messages::{Fetch, Fetched, JournalRecord, Msg};
use super::{Ctx, Env, milestones};
use crate::records::Offset;

#[derive(Clone, Debug)]
pub(super) struct Replica {
    pub(super) partition: Key,
    pub(super) log: Log,
    /// It is not persisted, and a follower learns it only with the next records.
    pub(super) high_watermark: Offset,
    pub(super) leader_epoch: Epoch,
    role: Role,
    /// Whether the log was truncated and may not be synced. A crash would restore the old tail.
    truncated: bool,
    /// An upper bound on the number of a follower's unsynced records.
    unsynced: u64,
}

#[derive(Clone, Debug)]
enum Role {
    /// The partition has no leader, or no replica on this broker.
    Idle,
    /// `fetched` is whether a fetch was sent since the last tick.
    Follower {
        leader: NodeId,
        fetched: bool,
    },
    Leader(Leadership),
}

impl Replica {
    pub(super) fn new(partition: Key) -> Replica {
        Replica {
            partition,
            log: Log::default(),
            high_watermark: 0,
            leader_epoch: 0,
            role: Role::Idle,
            truncated: false,
            unsynced: 0,
        }
    }

    pub(super) fn leads(&self) -> bool {
        matches!(self.role, Role::Leader(_))
    }

    pub(super) fn as_leader<'a>(&'a mut self, env: &'a Env<'a>) -> Option<Leader<'a>> {
        let Replica { partition, log, high_watermark, role: Role::Leader(state), .. } = self else { return None };
        let assigned = &env.metadata.partitions[partition.index()];
        Some(Leader { partition: *partition, log, high_watermark, state, assigned, env })
    }

    pub(super) fn on_metadata(&mut self, env: &Env<'_>, ctx: &mut Ctx<'_, '_>) {
        let assigned = env.metadata.partitions.get(self.partition.index());
        let Some(assigned) = assigned.filter(|assigned| assigned.replicas.contains(&ctx.me())) else { return };
        let is_new_epoch = std::mem::replace(&mut self.leader_epoch, assigned.leader_epoch) != assigned.leader_epoch;
        match assigned.leader {
            None => self.role = Role::Idle,
            Some(leader) if is_new_epoch && leader == ctx.me() => {
                self.role = Role::Leader(Leadership::new(assigned, leader, self.log.end().offset));
                self.as_leader(env).into_iter().for_each(|mut leader| leader.after_append(ctx));
                ctx.reached(milestones::LEADER_ELECTED);
            }
            Some(leader) if is_new_epoch => {
                self.role = Role::Follower { leader, fetched: false };
                // Records that it appended as the leader were not counted.
                self.unsynced = u64::MAX;
                self.truncate(
                    env.settings.rules.truncation_for_new_leader(self.log.end().offset, self.high_watermark),
                    ctx,
                );
                self.fetch(env, ctx);
            }
            Some(_) => self.as_leader(env).into_iter().for_each(|mut leader| leader.advance_high_watermark(ctx)),
        }
    }

    pub(super) fn tick(&mut self, env: &Env<'_>, ctx: &mut Ctx<'_, '_>) {
        match &mut self.role {
            Role::Follower { fetched, .. } if *fetched => *fetched = false,
            Role::Follower { .. } => self.fetch(env, ctx),
            Role::Leader(_) | Role::Idle => self.as_leader(env).into_iter().for_each(|mut leader| leader.tick(ctx)),
        }
    }

    /// Returns whether the follower's next fetch has to wait for a sync.
    fn must_sync(&self, env: &Env<'_>) -> bool {
        self.truncated || env.settings.flush_messages.is_some_and(|limit| self.unsynced >= limit)
    }

    /// Asks for more records. This also acknowledges the records that the log has.
    fn fetch(&mut self, env: &Env<'_>, ctx: &mut Ctx<'_, '_>) {
        let must_sync = self.must_sync(env);
        let Role::Follower { leader, fetched } = &mut self.role else { return };
        *fetched = true;
        let (partition, leader_epoch, end) = (self.partition, self.leader_epoch, self.log.end());
        let fetch = Msg::Fetch(Fetch { partition, leader_epoch, broker_epoch: env.broker_epoch, end });
        if must_sync {
            ctx.send_after_sync(*leader, fetch);
        } else {
            ctx.send(*leader, fetch);
        }
    }

    pub(super) fn on_fetched(&mut self, fetch: Fetch, fetched: Fetched, env: &Env<'_>, ctx: &mut Ctx<'_, '_>) {
        let is_current = env.settings.rules.is_current_epoch(fetch.leader_epoch, self.leader_epoch);
        if !is_current || fetch.end != self.log.end() || !matches!(self.role, Role::Follower { .. }) {
            return;
        }
        match fetched {
            Fetched::Records { entries, high_watermark } => {
                // A response shows that the sync before its fetch has completed.
                let earlier = if self.must_sync(env) { 0 } else { self.unsynced };
                self.unsynced = earlier.saturating_add(entries.len() as u64);
                self.log.append(&entries);
                ctx.write(JournalRecord::Append(self.partition, fetch.end.offset, entries));
                self.high_watermark = self.high_watermark.max(high_watermark.min(self.log.end().offset));
                self.truncated = false;
            }
            Fetched::Diverged(end) => self.truncate(end.offset.min(self.log.end_of_epoch(end.epoch).offset), ctx),
            Fetched::OutOfRange(deleted) => {
                self.log.restart((*deleted).clone());
                ctx.write(JournalRecord::Restart(self.partition, deleted));
                (self.high_watermark, self.truncated) = (self.log.start(), true);
            }
        }
        self.fetch(env, ctx);
    }

    fn truncate(&mut self, offset: Offset, ctx: &mut Ctx<'_, '_>) {
        if offset < self.log.end().offset {
            self.log.truncate(offset);
            ctx.write(JournalRecord::Truncate(self.partition, offset));
            (self.high_watermark, self.truncated) = (self.high_watermark.min(self.log.end().offset), true);
            ctx.reached(milestones::TRUNCATED);
        }
    }
}
