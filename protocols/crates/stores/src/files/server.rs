//! A chunk server: keeps contents, and tells the leader of the names what it has.
//!
//! It reports changes alone, one report after the other: the leader answers each by asking for the
//! next. One that knows nothing of the server yet asks for all chunks.

use shaketable_protocols::shared::repeats::Repeats;
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::sorted::Map;

use super::types::{Chunk, Msg, Record, Stamp, Turn, Version};
use super::{Ctx, Settings, Timer, milestones};

/// After so many reports without an answer, a server looks for another leader.
const UNANSWERED: u32 = 3;

/// A server.
#[derive(Clone, Debug)]
pub struct Server {
    pub(super) config: Settings,
    /// Whether its disk had lost what was on it when it started.
    pub(super) lost: bool,
    /// The contents that it has.
    pub(super) copies: Map<Version, u64>,
    /// The chunks that the last event has changed.
    pub(super) changed: Vec<Chunk>,
    /// The report that it was asked for.
    turn: Turn,
    /// The leader that has asked, if it still answers.
    leader: Option<NodeId>,
    /// How often it has sent the report.
    sent: u32,
    /// What the leader has not confirmed that it knows: each chunk with the report that tells it.
    untold: Map<Chunk, u32>,
    /// Number of records on the disk.
    records: usize,
    repeats: Repeats,
}

impl Server {
    /// Starts a server with what its disk has kept; `None` if that was lost.
    pub(super) fn boot(config: Settings, records: Option<Vec<Record>>, ctx: &mut Ctx<'_, '_>) -> Server {
        ctx.set_timer(Timer::Report, config.report);
        let mut server = Server {
            config,
            lost: records.is_none(),
            repeats: Repeats::default(),
            copies: Map::new(),
            changed: Vec::new(),
            turn: Turn { life: ctx.rng().next() as u32, ..Turn::default() },
            leader: None,
            sent: 0,
            untold: Map::new(),
            records: records.as_ref().map_or(0, Vec::len),
        };
        for record in records.into_iter().flatten() {
            match record {
                Record::Stored(version, content) => drop(server.copies.insert(version, content)),
                Record::Removed(version) => drop(server.copies.remove(&version)),
            }
        }
        server
    }

    /// Returns all that it has, by version.
    pub fn copies(&self) -> impl Iterator<Item = (&Version, &u64)> {
        self.copies.iter()
    }

    /// Returns the versions of a chunk that it has.
    pub(super) fn stamps(&self, chunk: Chunk) -> impl Iterator<Item = (Stamp, u64)> {
        let all = Version { chunk, stamp: 0 }..=Version { chunk, stamp: Stamp::MAX };
        self.copies.range(all).map(|(version, content)| (version.stamp, *content))
    }

    /// Handles a message of a node with names, or of another server.
    pub(super) fn on_message(&mut self, from: NodeId, msg: Msg, ctx: &mut Ctx<'_, '_>) {
        self.changed.clear();
        match msg {
            Msg::Store { version, content } => {
                if !self.copies.contains_key(&version) {
                    self.store(version, content, ctx);
                    if from.index() >= self.config.names {
                        ctx.reached(milestones::RESTORED);
                    }
                }
                ctx.send_after_sync(from, Msg::Stored(version));
            }
            Msg::Fetch(version) if !self.repeats.admit(from, version, ctx.host()) => {}
            Msg::Copy { version, to } if !self.repeats.admit(to, version, ctx.host()) => {}
            Msg::Fetch(version) => {
                let rules = self.config.rules;
                let held = self.stamps(version.chunk).filter(|(held, _)| rules.serves(version.stamp, *held)).last();
                ctx.send(from, Msg::Fetched { version, content: held.map(|(_, content)| content) });
            }
            Msg::Copy { version, to } => {
                let content = self.copies.get(&version);
                content.into_iter().for_each(|content| ctx.send(to, Msg::Store { version, content: *content }));
            }
            Msg::Remove(versions) => {
                let removed = self.remove(versions, ctx);
                (0..removed).for_each(|_| ctx.reached(milestones::COLLECTED));
            }
            Msg::Evict(versions) => {
                let removed = self.remove(versions, ctx);
                (0..removed).for_each(|_| ctx.reached(milestones::EVICTED));
            }
            Msg::Noted { turn, whole } => self.on_noted(from, turn, whole),
            Msg::Stored(_) | Msg::Fetched { .. } | Msg::Report { .. } => {}
        }
    }

    fn store(&mut self, version: Version, content: u64, ctx: &mut Ctx<'_, '_>) {
        let stale = self.stamps(version.chunk).map(|(held, _)| held);
        let stale = stale.filter(|held| !self.config.rules.keeps(*held, version.stamp));
        let stale = stale.map(|stamp| Version { stamp, ..version }).collect();
        self.remove(stale, ctx);
        self.copies.insert(version, content);
        self.write(Record::Stored(version, content), ctx);
        self.change(version.chunk);
    }

    /// Removes those of these versions that it has. Returns their number.
    fn remove(&mut self, versions: Vec<Version>, ctx: &mut Ctx<'_, '_>) -> usize {
        let before = self.copies.len();
        for version in versions {
            if self.copies.remove(&version).is_some() {
                self.write(Record::Removed(version), ctx);
                self.change(version.chunk);
            }
        }
        before - self.copies.len()
    }

    /// Notes that a chunk has changed: the next report that was not sent yet tells it.
    fn change(&mut self, chunk: Chunk) {
        self.changed.push(chunk);
        self.untold.insert(chunk, self.turn.number + u32::from(self.sent > 0));
    }

    /// Writes a record, and the journal anew if most of it is over.
    fn write(&mut self, record: Record, ctx: &mut Ctx<'_, '_>) {
        self.records += 1;
        if self.records <= 2 * self.copies.len() + 100 {
            return ctx.write(record);
        }
        let copies = self.copies.iter().map(|(version, content)| Record::Stored(*version, *content));
        let records: Vec<Record> = copies.collect();
        self.records = records.len();
        ctx.compact(records);
    }

    /// The leader has the last report, or knows nothing of this server.
    fn on_noted(&mut self, leader: NodeId, turn: Turn, whole: bool) {
        if turn.life != self.turn.life || (turn.term, turn.number) <= (self.turn.term, self.turn.number) {
            return;
        }
        if whole {
            self.untold = self.copies.keys().map(|version| (version.chunk, turn.number)).collect();
        } else {
            let answered = self.turn.number;
            self.untold.retain(|_, changed_in| !self.config.rules.is_told(*changed_in, answered));
        }
        (self.turn, self.leader, self.sent) = (turn, Some(leader), 0);
    }

    /// Sends the report that it was asked for, once what it tells is durable. Before anybody has
    /// asked, this is a call for attention.
    pub(super) fn report(&mut self, ctx: &mut Ctx<'_, '_>) {
        self.changed.clear();
        ctx.set_timer(Timer::Report, self.config.report);
        if self.sent >= UNANSWERED {
            self.leader = None;
        }
        self.sent += 1;
        let due = self.untold.iter().filter(|(_, turn)| **turn <= self.turn.number).map(|(chunk, _)| *chunk);
        let chunks = due.map(|chunk| (chunk, self.stamps(chunk).map(|(stamp, _)| stamp).collect()));
        let report = Msg::Report { turn: self.turn, chunks: chunks.collect() };
        match self.leader {
            Some(leader) => ctx.send_after_sync(leader, report),
            None => NodeId::all(self.config.names).for_each(|node| ctx.send_after_sync(node, report.clone())),
        }
    }
}
