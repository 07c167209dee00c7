//! What leads from an event to the code: the lines of its effects, and the results of inspections.

use std::collections::BTreeMap;

pub use shaketable_sim::trace::Restarted;
use shaketable_sim::trace::{Field, Line};
use shaketable_sim::world::inspection::Inspection;

use super::{Name, Place, Recording, Table};

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Code {
    words: Table,
    /// The name and the `file:line` of each effect, in the order of the events.
    sources: Vec<(Place, Name, Name)>,
    /// Only inspected events have an entry.
    pub(crate) fields: BTreeMap<Place, Vec<FieldChange>>,
    disks: BTreeMap<Place, Vec<Restarted>>,
}

/// The path of a field, and its old and new value. A value is empty if the field is absent.
pub(crate) type FieldChange = (String, String, String);

impl Code {
    pub(super) fn read(&mut self, line: &Line, event: Place) {
        self.read_inspection(line, event);
        line.for_each_source(&mut |effect, line| {
            self.sources.push((event, self.words.name(effect), self.words.name(line)))
        });
    }

    fn read_inspection(&mut self, line: &Line, event: Place) {
        if let Some(fields) = line.json(Field::Fields).and_then(|list| serde_json::from_str(list).ok()) {
            self.fields.insert(event, fields);
        }
        if !line.disks().is_empty() {
            self.disks.insert(event, line.disks().to_vec());
        }
    }

    /// Returns what a power loss after an event would leave of a node, if that was inspected.
    pub(crate) fn disk(&self, event: Place, node: &str) -> Option<&Restarted> {
        self.disks.get(&event)?.iter().find(|disk| disk.node == node)
    }

    pub fn whole_disk(&self, event: Place, node: &str) -> Option<&Restarted> {
        self.disk(event, node).filter(|disk| disk.is_whole)
    }

    pub fn has_disks(&self) -> bool {
        !self.disks.is_empty()
    }

    pub(crate) fn has_sources(&self) -> bool {
        !self.sources.is_empty()
    }

    /// Returns the name and the `file:line` of each effect that an event has requested.
    pub(crate) fn sources(&self, event: Place) -> impl Iterator<Item = (&str, &str)> {
        let later = &self.sources[self.sources.partition_point(|(place, ..)| *place < event)..];
        let own = later.iter().take_while(move |(place, ..)| *place == event);
        own.map(|(_, effect, line)| (self.words.word(*effect), self.words.word(*line)))
    }
}

impl Recording {
    /// Returns the inspections that would complete the explanation of the violation, by the number
    /// of the event.
    pub fn inspections(&self) -> BTreeMap<u64, Inspection> {
        crate::cause::inspections(self)
    }

    /// Adds the results in a line of an inspected repetition of this run.
    pub fn add_inspected(&mut self, line: &Line) {
        let index = line.number(Field::Id).and_then(|id| self.events.binary_search_by_key(&id, |it| it.number).ok());
        if let Some(index) = index {
            self.code.read_inspection(line, Place(index as u32));
        }
    }
}
