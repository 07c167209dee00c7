//! What the leader of the names does besides: it restores copies that are missing, removes those
//! that nobody needs, and ends what others have left open.
//!
//! Where copies are is not in the log: servers report it (GFS §2.6.2). So a new leader begins with
//! nothing, and asks every server for all that it has.

use shaketable_sim::id::{Key, NodeId, RequestId};
use shaketable_sim::node::{Node, Role};
use shaketable_sim::sort::CompactSort;
use shaketable_sim::sorted::{Map, Set};
use shaketable_sim::spec::files::Name;
use shaketable_sim::time::Instant;

use super::front::places;
use super::names::{Directory, Grant, Op, Step};
use super::types::{Chunk, Msg, Stamp, Turn, Version};
use super::{Ctx, Settings, Timer, milestones};

/// The knowledge of a leader.
#[derive(Clone, Debug)]
pub struct Upkeep {
    config: Settings,
    /// The term in which it has learned all this.
    term: u64,
    servers: Map<NodeId, Reported>,
    /// Since when it has known that copies are missing.
    lacking: Map<Version, Instant>,
    /// The versions known to have exactly the right number of replicas. A report about a chunk
    /// removes its entry, and a change of `live` removes all.
    healthy: Map<u64, Stamp>,
    /// The servers whose replicas counted in the last patrol.
    live: Vec<NodeId>,
    /// Since when it has known that somebody writes to a file.
    open: Map<RequestId, Instant>,
}

/// The directories, as this replica knows them, indexed by key.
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
    copies: Map<Chunk, Vec<Stamp>>,
    /// What it was told to remove, although somebody needs it.
    evicted: Set<Version>,
}

impl Upkeep {
    pub(super) fn new(config: Settings, ctx: &mut Ctx<'_, '_>) -> Upkeep {
        ctx.set_timer(Timer::Patrol, config.report);
        Upkeep {
            config,
            term: 0,
            servers: Map::new(),
            lacking: Map::new(),
            healthy: Map::new(),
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
            self.healthy.clear();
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
            self.healthy.clear();
        } else if turn.number == known.turn {
            known.turn += 1;
            known.whole = false;
            for (chunk, stamps) in chunks {
                known.evicted.retain(|version| version.chunk != chunk || stamps.contains(&version.stamp));
                known.copies.insert(chunk, stamps);
                self.healthy.remove(&packed(chunk));
            }
            known.copies.retain(|_, stamps| !stamps.is_empty());
        }
        let next = Turn { life: known.life, term, number: known.turn };
        ctx.send(server, Msg::Noted { turn: next, whole: known.whole });
    }

    /// Looks at everything.
    pub(super) fn patrol(&mut self, ctx: &mut Ctx<'_, '_>) {
        ctx.set_timer(Timer::Patrol, self.config.report);
        if self.leads(ctx).is_none() {
            return;
        }
        let now = ctx.monotonic();
        let directories: Vec<_> = ctx.groups()[0].service().objects().collect();
        self.collect(&directories, ctx);
        self.restore(&directories, now, ctx);
        self.end_abandoned(&directories, now, ctx);
    }

    /// Has every server remove what is garbage.
    fn collect(&self, directories: &Directories<'_>, ctx: &mut Ctx<'_, '_>) {
        let rules = self.config.rules;
        let nothing = Directory::default();
        for (server, reported) in self.servers.iter() {
            let mut garbage = Vec::new();
            for (chunk, stamps) in reported.copies.iter() {
                let directory = directories.get(chunk.directory.index()).map_or(&nothing, |(_, directory)| directory);
                let files = rules.looks_at(directory.files.len());
                for &stamp in stamps {
                    let version = Version { chunk: *chunk, stamp };
                    let known = directory.known(version, files);
                    if rules.is_garbage(stamp, known) {
                        garbage.push(Version { stamp: rules.removes(stamp, stamps, known.live), ..version });
                    }
                }
            }
            if !garbage.is_empty() {
                ctx.send(*server, Msg::Remove(garbage));
            }
        }
    }

    /// Sees to it that there are as many copies of everything that is published as there should be.
    fn restore(&mut self, directories: &Directories<'_>, now: Instant, ctx: &mut Ctx<'_, '_>) {
        let Settings { names, copies, report, missing, rules, .. } = self.config;
        let counted = |reported: &Reported| rules.counts(now.since(reported.heard), missing);
        let live = || self.servers.iter().filter(|(_, reported)| counted(reported)).map(|(server, _)| *server);
        if !live().eq(self.live.iter().copied()) {
            self.live = live().collect();
            self.healthy.clear();
        }
        let mut lacking = Map::new();
        let mut evicted: Map<NodeId, Vec<Version>> = Map::new();
        for version in directories.iter().flat_map(|(_, directory)| directory.files.values().flatten()).copied() {
            if self.healthy.get(&packed(version.chunk)) == Some(&version.stamp) {
                continue;
            }
            let has = |server: &NodeId| {
                let reported = self.servers.get(server).filter(|reported| counted(reported));
                let stamps = reported.and_then(|reported| reported.copies.get(&version.chunk));
                stamps.is_some_and(|stamps| stamps.contains(&version.stamp))
            };
            let stays = |server: &NodeId| has(server) && !self.servers[server].evicted.contains(&version);
            let all: Vec<NodeId> = places(version.chunk, names, ctx.nodes()).collect();
            let mut holders: Vec<(usize, NodeId)> =
                all.iter().copied().enumerate().filter(|(_, one)| stays(one)).collect();
            holders.compact_sort_by_key(|(place, server)| rules.rank(*place, now.since(self.servers[server].heard)));
            let holders: Vec<NodeId> = holders.into_iter().map(|(_, server)| server).collect();
            if holders.len() == copies {
                self.healthy.insert(packed(version.chunk), version.stamp);
            }
            if holders.len() > copies {
                for server in &holders[copies..] {
                    evicted.get_or_default(*server).push(version);
                }
            }
            if holders.len() < copies {
                let since = *self.lacking.get(&version).unwrap_or(&now);
                lacking.insert(version, since);
                // What was published just now is not reported yet.
                let is_due = now.since(since) > report.times(4);
                let is_up = |server: &&NodeId| self.servers.get(server).is_some_and(counted) && !has(server);
                let wanted = copies - holders.len();
                if let Some(source) = holders.first().filter(|_| is_due) {
                    let targets = all.iter().filter(is_up).take(wanted);
                    targets.for_each(|to| ctx.send(*source, Msg::Copy { version, to: *to }));
                }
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
    fn end_abandoned(&mut self, directories: &Directories<'_>, now: Instant, ctx: &mut Ctx<'_, '_>) {
        let rules = self.config.rules;
        let mut open = Map::new();
        let grants =
            directories.iter().flat_map(|(key, directory)| directory.grants.iter().map(move |one| (*key, one)));
        let grants: Vec<(Key, (&Name, &Grant))> = grants.collect();
        for (directory, (name, Grant { id, versions, .. })) in grants {
            let since = *self.open.get(id).unwrap_or(&now);
            open.insert(*id, since);
            if now.since(since) > self.config.abandoned {
                ctx.reached(milestones::ABANDONED);
                let has = |reported: &Reported, version: Version| {
                    reported.copies.get(&version.chunk).is_some_and(|stamps| stamps.contains(&version.stamp))
                };
                let reported = |version| self.servers.values().any(|reported| has(reported, version));
                let publish = rules.publishes_abandoned(versions, &reported);
                let step = Step::Settle { id: *id, name: *name, publish };
                ctx.call(0, Op::new(directory, step, rules));
            }
        }
        self.open = open;
    }
}

/// Returns a key for a chunk that compares in one instruction.
fn packed(chunk: Chunk) -> u64 {
    (chunk.directory.index() as u64) << 32 | u64::from(chunk.number)
}
