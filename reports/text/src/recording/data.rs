//! The logs, keys, rings and votes that nodes have shown, as a list of edits.

use std::collections::BTreeMap;

use shaketable_sim::facts::view::{self, Ring, Update};

use super::{Name, Place, Table};

/// The data of all nodes in a run. An edit belongs to the node of its event.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ClusterData {
    /// The names of logs and tables, keys, versions and values.
    pub words: Table,
    /// In the order of their events.
    pub edits: Vec<(Place, Edit)>,
    pub rings: Vec<RingVersion>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Edit {
    /// Entries outside of `first..=last` are gone.
    Bounds {
        log: Name,
        first: u64,
        last: u64,
        commit: u64,
    },
    Entry {
        log: Name,
        index: u64,
        cell: Option<Cell>,
    },
    Key {
        table: Name,
        key: Name,
        cell: Option<Cell>,
    },
    Pledge(Pledge, Option<Cell>),
    /// Invariant: an index into the rings.
    Ring(usize),
    /// The node's edits up to this event are durable.
    Synced(Place),
}

/// What a node grants to a candidate. The version of its cell is the candidate or the ballot.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Pledge {
    Vote,
    Promise,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Cell {
    pub epoch: u64,
    pub version: Option<Name>,
    pub value: Name,
    pub is_decided: bool,
    pub is_proposed: bool,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RingVersion {
    pub ring: Ring,
    /// For each key, its position and the names of its replicas, separated by spaces.
    pub placements: BTreeMap<Name, (u16, String)>,
}

impl ClusterData {
    pub(crate) fn has_several_logs(&self) -> bool {
        let log = |(_, edit): &(Place, Edit)| if let Edit::Bounds { log, .. } = edit { Some(*log) } else { None };
        let mut logs = self.edits.iter().filter_map(log);
        logs.next().is_some_and(|first| logs.any(|log| log != first))
    }

    /// Adds a change of an event. `synced` is the event that it names, if it is a sync.
    pub(super) fn add(&mut self, update: &Update, event: Place, synced: Option<Place>) {
        if let Some(edit) = synced.map(Edit::Synced).or_else(|| self.edit(update)) {
            self.edits.push((event, edit));
        }
    }

    fn edit(&mut self, update: &Update) -> Option<Edit> {
        match *update {
            Update::Bounds(ref log, first, last, commit) => {
                return Some(Edit::Bounds { log: self.words.name(log), first, last, commit });
            }
            Update::Entry(ref log, index, ref cell) => {
                return Some(Edit::Entry { log: self.words.name(log), index, cell: self.cell(cell.as_ref()) });
            }
            Update::Key(ref table, ref key, ref cell) => {
                let (table, key) = (self.words.name(table), self.words.name(key));
                return Some(Edit::Key { table, key, cell: self.cell(cell.as_ref()) });
            }
            Update::Vote(ref cell) => return Some(Edit::Pledge(Pledge::Vote, self.cell(cell.as_ref()))),
            Update::Promise(ref cell) => return Some(Edit::Pledge(Pledge::Promise, self.cell(cell.as_ref()))),
            Update::Ring(ring) => return (ring < self.rings.len()).then_some(Edit::Ring(ring)),
            Update::NewRing(ref ring) => {
                self.rings.push(RingVersion { ring: ring.clone(), placements: BTreeMap::new() })
            }
            Update::Placement(ring, ref key, position, ref replicas) => {
                self.rings.get_mut(ring)?.placements.insert(self.words.name(key), (position, replicas.join(" ")));
            }
            _ => {}
        }
        None
    }

    pub(crate) fn cell(&mut self, cell: Option<&view::Cell>) -> Option<Cell> {
        let &view::Cell { epoch, ref version, ref value, is_decided, is_proposed, .. } = cell?;
        let version = version.as_ref().map(|version| self.words.name(version));
        Some(Cell { epoch, version, value: self.words.name(value), is_decided, is_proposed })
    }

    /// Returns the edits of one event.
    pub(crate) fn edits_of(&self, event: Place) -> impl Iterator<Item = Edit> {
        let begin = self.edits.partition_point(|(place, _)| *place < event);
        self.edits[begin..].iter().take_while(move |(place, _)| *place == event).map(|(_, edit)| *edit)
    }
}
