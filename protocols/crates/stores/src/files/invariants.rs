//! What must hold of files, besides Raft's properties of their names.
//!
//! The monitor carries out the log of the names by itself, and knows what is on every disk: a copy
//! that was lost with its disk is remembered as such.

use std::collections::BTreeSet;

use shaketable_protocols::raft::invariants::PROPERTIES as RAFT;
use shaketable_protocols::raft::types::Payload;
use shaketable_protocols::shared::nested_map::NestedMap;
use shaketable_protocols::shared::tables::joined;
use shaketable_sim::base::id::{Key, NodeId};
use shaketable_sim::base::sorted::{Map, Set};
use shaketable_sim::base::time::Span;
use shaketable_sim::check::invariant::{InvariantViolation, NodeEvent, Now, Property, Selection};
use shaketable_sim::node::Invariants;
use shaketable_sim::spec::Spec;
use shaketable_sim::spec::any::Any;
use shaketable_sim::spec::history::History;

use super::names::{Directory, Names, Op};
use super::server::Server;
use super::types::{Chunk, Stamp, Version};
use super::{Config, FileSystem, Part};
use crate::host::follower::{Follower, News};
use crate::host::invariants::PROPERTY;

/// Copies of what is published stay. GFS §3.1, §4.3
pub const PUBLISHED_IS_STORED: &str = "published-is-stored";
/// Versions never change. GFS §4.5
pub const ONE_CONTENT: &str = "one-content";
/// Missing copies are restored. GFS §4.3
pub const FULLY_REPLICATED: &str = "fully-replicated";
/// Nothing stays that nobody needs. GFS §4.4
pub const NO_GARBAGE: &str = "no-garbage";

const OWN: [Property; 4] = [
    Property {
        name: PUBLISHED_IS_STORED,
        doc: "every published chunk has as many replicas as the replication factor, unless a disk was lost (GFS §3.1, §4.3)",
    },
    Property { name: ONE_CONTENT, doc: "all replicas of a chunk version have the same content (GFS §4.5)" },
    Property {
        name: FULLY_REPLICATED,
        doc: "after the heal, every published chunk is fully replicated once re-replication has had time to run (GFS §4.3)",
    },
    Property {
        name: NO_GARBAGE,
        doc: "after the heal, no server keeps an unreferenced chunk once garbage collection has had time to run (GFS §4.4)",
    },
];

/// All properties, with those of the group.
pub static PROPERTIES: &[Property] = joined!(Property: &OWN, RAFT, &[PROPERTY]);

/// What the earlier node did, in the report of a missing replica.
const PUBLISHED: &str = "published the version";

/// Checks the properties during a run.
#[derive(Clone, Debug)]
pub struct Copies {
    now: Now,
    copies: usize,
    /// How long it may take until copies are restored and garbage is removed.
    upkeep: Span,
    log: Follower,
    directories: Map<Key, Directory>,
    /// What is published, and since when.
    live: Map<Version, NodeEvent>,
    /// What was published or could have been, and is over, with the time when that became so.
    over: NestedMap<Key, Version, NodeEvent>,
    /// Who has each version.
    holders: Map<Version, Map<NodeId, Holder>>,
    /// The content of each version, and where it was stored first.
    contents: NestedMap<Key, Version, (u64, NodeEvent)>,
    /// The servers that are down, and may find less on their disks when they start again.
    down: BTreeSet<NodeId>,
    /// The servers whose disks have lost something without a sign.
    silent_losses: BTreeSet<NodeId>,
    selection: Selection,
}

/// How a server has a version.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Holder {
    Stored,
    /// It had it, and its disk was lost.
    Lost,
}

impl Invariants<FileSystem> for Copies {
    const PROPERTIES: &'static [Property] = PROPERTIES;
    const AFTER_HEAL: &'static [&'static str] = &[FULLY_REPLICATED, NO_GARBAGE, PROPERTY.name];

    fn evidence(property: &str) -> Option<&'static str> {
        match property {
            PUBLISHED_IS_STORED | ONE_CONTENT | FULLY_REPLICATED | NO_GARBAGE => Some("completed-writes"),
            _ => None,
        }
    }

    fn new(_: usize) -> Self {
        Copies {
            now: Now::default(),
            copies: 0,
            upkeep: Span::ZERO,
            log: Follower::new(),
            directories: Map::new(),
            live: Map::new(),
            over: NestedMap::default(),
            holders: Map::new(),
            contents: NestedMap::default(),
            down: BTreeSet::new(),
            silent_losses: BTreeSet::new(),
            selection: Selection::default(),
        }
    }

    fn configured(self, config: &Config) -> Self {
        Copies { copies: config.layer.copies, upkeep: config.layer.upkeep(), ..self }
    }

    fn select(&mut self, selection: &Selection) {
        self.selection = selection.clone();
    }

    fn at(&mut self, now: Now) {
        self.now = now;
    }

    fn after_event(&mut self, id: NodeId, node: &FileSystem) -> Result<(), Box<InvariantViolation>> {
        if let Part::Server(server) = node.layer() {
            return self.look_at_server(id, server);
        }
        let names = &node.groups()[0];
        match self.log.news(names) {
            None => Ok(()),
            Some(News::Restored) => {
                let directories = names.service().objects().map(|(key, directory)| (key, directory.clone()));
                self.directories = directories.collect();
                let keys: Vec<Key> = self.directories.keys().copied().collect();
                // What was published meanwhile may have lost copies since.
                keys.into_iter().for_each(|key| drop(self.look_at(id, key)));
                Ok(())
            }
            Some(News::Entries(entries)) => {
                for entry in entries {
                    if let Payload::Command { op, .. } = &entry.payload {
                        self.apply(id, op)?;
                    }
                }
                Ok(())
            }
        }
    }

    fn after_heal(&mut self, nodes: &[Option<&FileSystem>], _: &History<Any>) -> Result<(), Box<InvariantViolation>> {
        let old = |since: &NodeEvent| self.now.at.since(since.at) > self.upkeep;
        let has = |version: &Version, server: &NodeId| {
            self.holders.get(version).and_then(|holders| holders.get(server)) == Some(&Holder::Stored)
        };
        for (version, since) in self.live.iter().filter(|(_, since)| old(since)) {
            // A server whose disk was damaged works again, though nobody relies on it.
            let up = NodeId::all(nodes.len()).filter(|server| !self.down.contains(server));
            let holders: Vec<String> =
                up.filter(|server| has(version, server)).map(|server| server.to_string()).collect();
            // Re-replication needs a source, which a permanent fault may have made unavailable.
            let sources = || NodeId::all(nodes.len()).filter(|server| has(version, server));
            let is_stranded = sources().next().is_some() && sources().all(|server| nodes[server.index()].is_none());
            if holders.len() < self.copies && !is_stranded {
                let who = if holders.is_empty() { "no server".to_owned() } else { holders.join(", ") };
                let story = format!(
                    "{version}, published at {}, is under-replicated: stored on {who}; expected {} replicas",
                    since.at, self.copies
                );
                self.selection.report(InvariantViolation::new(FULLY_REPLICATED, story).against(*since, PUBLISHED))?;
            }
        }
        for ((_, version), since) in self.over.iter().filter(|(_, since)| old(since)) {
            let mut relied_on = NodeId::all(nodes.len()).filter(|server| nodes[server.index()].is_some());
            if let Some(server) = relied_on.find(|server| has(&version, server)) {
                let story = format!("{version} has been unreferenced since {}, but {server} still stores it", since.at);
                return Err(
                    InvariantViolation::new(NO_GARBAGE, story).against(*since, "held no reference to the version")
                );
            }
        }
        Ok(())
    }

    /// A leader may act on a committed entry and crash within the same handler. The chunks of a
    /// crashing server count only once it has recovered them.
    fn before_crash(&mut self, id: NodeId, node: &FileSystem) -> Result<(), Box<InvariantViolation>> {
        if matches!(node.layer(), Part::Server(_)) { Ok(()) } else { self.after_event(id, node) }
    }

    fn after_crash(&mut self, id: NodeId) {
        self.down.insert(id);
    }

    fn after_silent_loss(&mut self, id: NodeId) {
        self.silent_losses.insert(id);
    }
}

impl Copies {
    fn apply(&mut self, id: NodeId, op: &Op) -> Result<(), Box<InvariantViolation>> {
        Names::apply(self.directories.get_or_default(op.directory), op);
        if Names::is_read(op) { Ok(()) } else { self.look_at(id, op.directory) }
    }

    /// Notes what is published in a directory now, and what is over.
    fn look_at(&mut self, id: NodeId, key: Key) -> Result<(), Box<InvariantViolation>> {
        let (directory, here) = (&self.directories[&key], NodeEvent::of(id, self.now));
        let first = Version { chunk: Chunk { directory: key, number: 0 }, stamp: 0 };
        let last = Version { chunk: Chunk { directory: key, number: u32::MAX }, stamp: Stamp::MAX };
        let published: Set<Version> = directory.files.values().flatten().copied().collect();
        let open: Set<Version> = directory.grants.values().flat_map(|grant| &grant.versions).copied().collect();
        let replaced: Vec<Version> =
            self.live.range(first..=last).map(|(version, _)| *version).filter(|old| !published.contains(old)).collect();
        for version in replaced {
            self.live.remove(&version);
        }
        // What somebody has stored without publishing it is over as well.
        let stored = self.holders.range(first..=last).map(|(version, _)| *version);
        for version in stored.filter(|version| !published.contains(version) && !open.contains(version)) {
            self.over.get_or_insert_with((key, version), || here);
        }
        let new: Vec<Version> = published.iter().copied().filter(|version| !self.live.contains_key(version)).collect();
        for version in new {
            self.live.insert(version, here);
            let stored = || self.contents.get(&(key, version)).map(|(_, first)| *first);
            self.is_stored(version, "is being published").or_else(|violation| {
                self.selection.report(violation.against_any(stored(), "stored the first replica"))
            })?;
        }
        Ok(())
    }

    /// Checks that there are as many copies as there should be.
    fn is_stored(&self, version: Version, what: &str) -> Result<(), Box<InvariantViolation>> {
        let holders = self.holders.get(&version).map_or(0, Map::len);
        if holders >= self.copies {
            return Ok(());
        }
        let left = match holders {
            0 => "it has no replicas".to_owned(),
            1 => "it has 1 replica".to_owned(),
            _ => format!("it has {holders} replicas"),
        };
        let story = format!("{version} {what}: {left}, expected {}", self.copies);
        Err(InvariantViolation::new(PUBLISHED_IS_STORED, story))
    }

    fn look_at_server(&mut self, id: NodeId, server: &Server) -> Result<(), Box<InvariantViolation>> {
        if self.down.remove(&id) {
            let lost = server.lost || self.silent_losses.contains(&id);
            if lost {
                self.silent_losses.insert(id);
            }
            let gone = |version: &Version, holders: &Map<NodeId, Holder>| {
                holders.get(&id) == Some(&Holder::Stored) && !server.copies.contains_key(version)
            };
            let gone: Vec<Version> =
                self.holders.iter().filter(|(version, holders)| gone(version, holders)).map(|(one, _)| *one).collect();
            for version in gone {
                if lost {
                    self.holders.get_or_default(version).insert(id, Holder::Lost);
                } else {
                    self.removed(id, version)?;
                }
            }
            // It may have written something right before it went down.
            for (version, content) in server.copies.iter() {
                self.stored(id, *version, *content)?;
            }
        }
        for chunk in &server.changed {
            let all = Version { chunk: *chunk, stamp: 0 }..=Version { chunk: *chunk, stamp: Stamp::MAX };
            let had = self.holders.range(all).filter(|(_, holders)| holders.get(&id) == Some(&Holder::Stored));
            let removed: Vec<Version> =
                had.map(|(version, _)| *version).filter(|version| !server.copies.contains_key(version)).collect();
            for version in removed {
                self.removed(id, version)?;
            }
            for (stamp, content) in server.stamps(*chunk) {
                self.stored(id, Version { chunk: *chunk, stamp }, content)?;
            }
        }
        Ok(())
    }

    fn stored(&mut self, id: NodeId, version: Version, content: u64) -> Result<(), Box<InvariantViolation>> {
        let is_new = self.holders.get_or_default(version).insert(id, Holder::Stored).is_none();
        let key = (version.chunk.directory, version);
        // A delayed message can store garbage again, and its collection needs time again.
        if is_new && self.over.get(&key).is_some() {
            self.over.insert(key, NodeEvent::of(id, self.now));
        }
        let (first, by) = *self.contents.get_or_insert_with(key, || (content, NodeEvent::of(id, self.now)));
        if first == content {
            return Ok(());
        }
        let story = format!("{id} stores content {content} as {version}; expected {first}, which was stored first");
        self.selection.report(InvariantViolation::new(ONE_CONTENT, story).against(by, "stored the other content"))
    }

    fn removed(&mut self, id: NodeId, version: Version) -> Result<(), Box<InvariantViolation>> {
        if let Some(holders) = self.holders.get_mut(&version) {
            holders.remove(&id);
            if holders.is_empty() {
                self.holders.remove(&version);
            }
        }
        let Some(&published) = self.live.get(&version) else { return Ok(()) };
        self.is_stored(version, &format!("is published, but {id} no longer stores it"))
            .or_else(|violation| self.selection.report(violation.against(published, PUBLISHED)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_version_without_replicas_is_tracked_if_that_property_is_disabled() {
        let (mut monitor, key) = (Copies { copies: 2, ..Copies::new(1) }, Key::at(0));
        monitor.select(&Selection::only(&[FULLY_REPLICATED.to_owned()]));
        let versions = [0, 1].map(|number| Version { chunk: Chunk { directory: key, number }, stamp: 1 });
        monitor.directories.get_or_default(key).files.insert(1, versions.to_vec());
        assert_eq!(monitor.look_at(NodeId::at(0), key), Ok(()));
        assert_eq!(monitor.live.keys().copied().collect::<Vec<_>>(), versions);
    }
}
