//! What the leader of the names does besides: it restores copies that are missing, removes those
//! that nobody needs, and ends what others have left open.
//!
//! Where copies are is not in the log: servers report it (GFS §2.6.2). So a new leader begins with
//! nothing, and asks every server for all that it has.
//!
//! A patrol visits only the directories that have changed, or in which the last one found work.

use shaketable_protocols::raft::types::Payload;
use shaketable_sim::base::id::{Key, NodeId, RequestId};
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::sorted::{Map, Set};
use shaketable_sim::base::time::Instant;
use shaketable_sim::facts::Role;
use shaketable_sim::node::Node;
use shaketable_sim::spec::files::Name;

use super::front::places;
use super::names::{Directory, Grant, Op, Step};
use super::types::{Chunk, Msg, Stamp, Turn, Version};
use super::{Ctx, Settings, Timer, milestones};
use crate::host::follower::{Follower, News};

/// The number of failed attempts to restore a replica after which other sources and targets take
/// turns. The link between the preferred ones may be cut, although both report to the leader.
const PREFERRED_ATTEMPTS: usize = 15;

/// The knowledge of a leader.
#[derive(Clone, Debug)]
pub struct Upkeep {
    config: Settings,
    /// The term in which it has learned all this.
    term: u64,
    servers: Map<NodeId, Reported>,
    /// Since when it has known that copies are missing, and the number of attempts to restore them.
    lacking: Map<Version, (Instant, usize)>,
    /// The directories that the next patrol must visit. `None` stands for all.
    dirty: Option<Set<Key>>,
    /// The position in the log up to which changed directories were marked as dirty.
    log: Follower,
    /// The servers whose replicas counted in the last patrol.
    live: Vec<NodeId>,
    /// Since when it has known that somebody writes to a file.
    open: Map<RequestId, Instant>,
}

/// The directories of a patrol, as this replica knows them, in the order of their keys.
type Directories<'a> = [(Key, &'a Directory)];

/// What a server has reported.
#[derive(Clone, Debug, Default)]
struct Reported {
    /// The number that it has drawn when it started.
    life: u32,
    /// The number of the report that it was asked for.
    turn: u32,
    /// Whether that is to name all chunks.
    whole: bool,
    /// When it last reported.
    heard: Instant,
    /// The versions of each chunk, indexed by directory.
    copies: Vec<Map<Chunk, Vec<Stamp>>>,
    /// What it was told to remove, although somebody needs it.
    evicted: Set<Version>,
}

impl Reported {
    fn has(&self, version: Version) -> bool {
        let stamps = self.copies.get(version.chunk.directory.index()).and_then(|chunks| chunks.get(&version.chunk));
        stamps.is_some_and(|stamps| stamps.contains(&version.stamp))
    }

    fn set(&mut self, chunk: Chunk, stamps: Vec<Stamp>) {
        let directory = chunk.directory.index();
        self.copies.resize_with(self.copies.len().max(directory + 1), Map::new);
        if stamps.is_empty() {
            self.copies[directory].remove(&chunk);
        } else {
            self.copies[directory].insert(chunk, stamps);
        }
    }
}

impl Upkeep {
    pub(super) fn new(config: Settings, ctx: &mut Ctx<'_, '_>) -> Upkeep {
        ctx.set_timer(Timer::Patrol, config.report);
        Upkeep {
            config,
            term: 0,
            servers: Map::new(),
            lacking: Map::new(),
            dirty: None,
            log: Follower::new(),
            live: Vec::new(),
            open: Map::new(),
        }
    }

    /// Returns the term if this node leads. In a new term, it knows nothing yet.
    fn leads(&mut self, ctx: &Ctx<'_, '_>) -> Option<u64> {
        let seen = ctx.groups()[0].observe();
        if seen.role != Role::Leader {
            return None;
        }
        if seen.epoch != self.term {
            self.term = seen.epoch;
            self.servers.clear();
            self.lacking.clear();
            self.dirty = None;
            self.open.clear();
        }
        Some(self.term)
    }

    /// Notes what a server reports, and asks for the next report.
    pub(super) fn on_report(
        &mut self,
        server: NodeId,
        turn: Turn,
        chunks: Vec<(Chunk, Vec<Stamp>)>,
        ctx: &mut Ctx<'_, '_>,
    ) {
        let Some(term) = self.leads(ctx).filter(|term| *term >= turn.term) else { return };
        let known = self.servers.get_or_default(server);
        known.heard = ctx.monotonic();
        if turn.number == 0 || turn.term < term || turn.life != known.life {
            // It has just started, or has not heard of this leader.
            known.life = turn.life;
            known.turn += 1;
            known.whole = true;
            known.copies.clear();
            self.dirty = None;
        } else if turn.number == known.turn {
            known.turn += 1;
            known.whole = false;
            for (chunk, stamps) in chunks {
                known.evicted.retain(|version| version.chunk != chunk || stamps.contains(&version.stamp));
                known.set(chunk, stamps);
                if let Some(dirty) = &mut self.dirty {
                    dirty.insert(chunk.directory);
                }
            }
        }
        let next = Turn { life: known.life, term, number: known.turn };
        ctx.send(server, Msg::Noted { turn: next, whole: known.whole });
    }

    /// Removes garbage, restores copies and ends abandoned writes.
    pub(super) fn patrol(&mut self, ctx: &mut Ctx<'_, '_>) {
        ctx.set_timer(Timer::Patrol, self.config.report);
        if self.leads(ctx).is_none() {
            return;
        }
        let now = ctx.monotonic();
        let (names, nothing) = (ctx.groups()[0].service(), Directory::default());
        let keys = self.take_dirty(now, ctx);
        let directories: Vec<_> = keys.iter().map(|&key| (key, names.object(key).unwrap_or(&nothing))).collect();
        let mut dirty = Set::new();
        self.collect(&directories, &mut dirty, ctx);
        self.restore(&directories, now, &mut dirty, ctx);
        self.end_abandoned(&directories, now, &mut dirty, ctx);
        self.dirty = Some(dirty);
    }

    /// Returns the directories to visit: the dirty ones, and those that the log has changed. After
    /// a snapshot or a change of the live servers, any directory may need work.
    fn take_dirty(&mut self, now: Instant, ctx: &Ctx<'_, '_>) -> Set<Key> {
        let (Settings { missing, rules, .. }, group) = (self.config, &ctx.groups()[0]);
        let live = self.servers.iter().filter(|(_, reported)| rules.counts(now.since(reported.heard), missing));
        let live = live.map(|(server, _)| *server);
        if !live.clone().eq(self.live.iter().copied()) {
            self.live = live.collect();
            self.dirty = None;
        }
        match (self.dirty.take(), self.log.news(group)) {
            (Some(dirty), None) => dirty,
            (Some(mut dirty), Some(News::Entries(entries))) => {
                for entry in entries {
                    if let Payload::Command { op, .. } = &entry.payload {
                        dirty.insert(op.directory);
                    }
                }
                dirty
            }
            (None, _) | (_, Some(News::Restored)) => {
                let end = self.servers.values().map(|reported| reported.copies.len()).max().unwrap_or(0);
                (0..end.max(group.service().objects().count())).map(Key::at).collect()
            }
        }
    }

    /// Has every server remove what is garbage.
    fn collect(&self, directories: &Directories<'_>, dirty: &mut Set<Key>, ctx: &mut Ctx<'_, '_>) {
        let rules = self.config.rules;
        for (server, reported) in self.servers.iter() {
            let mut garbage = Vec::new();
            for &(key, directory) in directories {
                let files = rules.looks_at(directory.files.len());
                for (chunk, stamps) in reported.copies.get(key.index()).into_iter().flat_map(Map::iter) {
                    for &stamp in stamps {
                        let version = Version { chunk: *chunk, stamp };
                        let known = directory.known(version, files);
                        if rules.is_garbage(stamp, known) {
                            garbage.push(Version { stamp: rules.removes(stamp, stamps, known.live), ..version });
                            dirty.insert(key);
                        }
                    }
                }
            }
            if !garbage.is_empty() {
                ctx.send(*server, Msg::Remove(garbage));
            }
        }
    }

    /// Sees to it that there are as many copies of everything that is published as there should be.
    fn restore(&mut self, directories: &Directories<'_>, now: Instant, dirty: &mut Set<Key>, ctx: &mut Ctx<'_, '_>) {
        let Settings { names, copies, report, missing, rules, .. } = self.config;
        let counted = |reported: &Reported| rules.counts(now.since(reported.heard), missing);
        let mut lacking = Map::new();
        let mut evicted: Map<NodeId, Vec<Version>> = Map::new();
        for version in directories.iter().flat_map(|(_, directory)| directory.files.values().flatten()).copied() {
            let holds = |reported: &Reported| counted(reported) && reported.has(version);
            let keeps = |reported: &Reported| holds(reported) && !reported.evicted.contains(&version);
            let has = |server: &NodeId| self.servers.get(server).is_some_and(holds);
            let stays = |server: &NodeId| self.servers.get(server).is_some_and(keeps);
            if self.servers.values().filter(|reported| keeps(reported)).count() == copies {
                continue;
            }
            dirty.insert(version.chunk.directory);
            let all: Vec<NodeId> = places(version.chunk, names, ctx.nodes()).collect();
            let mut holders: Vec<(usize, NodeId)> =
                all.iter().copied().enumerate().filter(|(_, one)| stays(one)).collect();
            holders.compact_sort_by_key(|(place, server)| rules.rank(*place, now.since(self.servers[server].heard)));
            let holders: Vec<NodeId> = holders.into_iter().map(|(_, server)| server).collect();
            if holders.len() > copies {
                for server in &holders[copies..] {
                    evicted.get_or_default(*server).push(version);
                }
            }
            if holders.len() < copies {
                let (since, mut attempts) = *self.lacking.get(&version).unwrap_or(&(now, 0));
                // What was published just now is not reported yet.
                let is_due = now.since(since) > report.times(4);
                let is_up = |server: &&NodeId| self.servers.get(server).is_some_and(counted) && !has(server);
                let wanted = copies - holders.len();
                let targets = all.iter().filter(is_up);
                if is_due && !holders.is_empty() && targets.clone().next().is_some() {
                    let (turn, count) = (attempts.saturating_sub(PREFERRED_ATTEMPTS), targets.clone().count());
                    let source = holders[turn % holders.len()];
                    for to in targets.cycle().skip(turn / holders.len() % count).take(wanted.min(count)) {
                        ctx.send(source, Msg::Copy { version, to: *to });
                    }
                    attempts += 1;
                }
                lacking.insert(version, (since, attempts));
            }
        }
        self.lacking = lacking;
        for (server, versions) in evicted {
            self.servers.get_or_default(server).evicted.extend(versions);
        }
        for (server, reported) in self.servers.iter().filter(|(_, reported)| !reported.evicted.is_empty()) {
            ctx.send(*server, Msg::Evict(reported.evicted.iter().copied().collect()));
        }
    }

    /// Ends what somebody has been writing for long: its writer may be dead, and others wait.
    fn end_abandoned(
        &mut self,
        directories: &Directories<'_>,
        now: Instant,
        dirty: &mut Set<Key>,
        ctx: &mut Ctx<'_, '_>,
    ) {
        let rules = self.config.rules;
        let mut open = Map::new();
        let grants =
            directories.iter().flat_map(|(key, directory)| directory.grants.iter().map(move |one| (*key, one)));
        let grants: Vec<(Key, (&Name, &Grant))> = grants.collect();
        for (directory, (name, Grant { id, versions, .. })) in grants {
            let since = *self.open.get(id).unwrap_or(&now);
            open.insert(*id, since);
            dirty.insert(directory);
            if now.since(since) > self.config.abandoned {
                ctx.reached(milestones::ABANDONED);
                let reported = |version| self.servers.values().any(|reported| reported.has(version));
                let publish = rules.publishes_abandoned(versions, &reported);
                let step = Step::Settle { id: *id, name: *name, publish };
                ctx.call(0, Op::new(directory, step, rules));
            }
        }
        self.open = open;
    }
}
