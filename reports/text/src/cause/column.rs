//! One piece of data on all nodes, such as an index or a key, and its changes over time.

use shaketable_sim::facts::view::Ring;

use super::Failure;
use crate::recording::data::{Cell, Edit, Pledge};
use crate::recording::{LaneAt, Name, Place};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Column {
    Index {
        log: Name,
        index: u64,
    },
    Row {
        table: Name,
        key: Name,
    },
    Pledge(Pledge),
    /// The commit index of a log.
    Commit(Name),
    /// The last index of a log.
    Last(Name),
    /// The node's ring, with the replicas that it assigns to this key.
    Ring(Name),
    /// The node's ring, with its members.
    Members,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Content<'a> {
    pub(super) epoch: u64,
    pub(super) version: Option<&'a str>,
    pub(super) value: &'a str,
}

/// What a node holds in a column.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) enum Held<'a> {
    #[default]
    Nothing,
    Snapshot,
    Value(Content<'a>, Stage),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Stage {
    Proposed,
    Stored,
    Committed,
}

impl<'a> Held<'a> {
    pub(super) fn content(self) -> Option<Content<'a>> {
        if let Held::Value(content, _) = self { Some(content) } else { None }
    }

    pub(super) fn is_committed(self) -> bool {
        matches!(self, Held::Value(_, Stage::Committed))
    }

    pub(super) fn is_proposed(self) -> bool {
        matches!(self, Held::Value(_, Stage::Proposed))
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Transition<'a> {
    pub(super) event: Place,
    pub(super) lane: LaneAt,
    pub(super) column: Column,
    pub(super) before: Held<'a>,
    pub(super) after: Held<'a>,
}

impl Transition<'_> {
    /// Returns whether it changes more than the knowledge that a value is committed.
    pub(super) fn changes_value(&self) -> bool {
        (self.before.content(), self.before.is_proposed()) != (self.after.content(), self.after.is_proposed())
    }
}

/// The part of a node's data that determines a column.
#[derive(Clone, Copy, Default)]
struct Source<'a> {
    value: Option<(Content<'a>, Stage)>,
    first: u64,
    commit: u64,
}

impl Column {
    /// Returns the changes of the column up to an event, in order.
    pub(super) fn transitions<'a>(self, failure: &Failure<'a>, until: Place) -> Vec<Transition<'a>> {
        let recording = failure.recording;
        let (mut held, mut transitions) = (vec![Held::Nothing; recording.lanes.len()], Vec::new());
        let mut note = |event: Place, after: Held<'a>| {
            let lane = recording.event(event).lane;
            let before = std::mem::replace(&mut held[lane.0 as usize], after);
            transitions.extend((before != after).then_some(Transition { event, lane, column: self, before, after }));
        };
        let mut sources = vec![Source::default(); recording.lanes.len()];
        // The subject of a late violation usually appears late too.
        let all = &failure.data.edits;
        let begin = all.iter().position(|(_, edit)| self.may_begin_with(edit)).unwrap_or(all.len());
        let events = all[begin..].chunk_by(|one, other| one.0 == other.0);
        for edits in events.take_while(|edits| edits[0].0 <= until) {
            let source = &mut sources[recording.event(edits[0].0).lane.0 as usize];
            edits.iter().for_each(|(_, edit)| self.apply(failure, *edit, source));
            note(edits[0].0, self.held(source));
        }
        transitions
    }

    /// Returns whether an edit may matter to a column that no earlier edit has mattered to.
    fn may_begin_with(self, edit: &Edit) -> bool {
        match (self, edit) {
            (Column::Index { index, .. }, Edit::Bounds { first, commit, .. }) => index < *first || index <= *commit,
            (Column::Index { index, .. }, Edit::Entry { index: edited, .. }) => index == *edited,
            (Column::Row { key, .. }, Edit::Key { key: edited, .. }) => key == *edited,
            (Column::Index { .. } | Column::Row { .. }, _) => false,
            _ => true,
        }
    }

    fn apply<'a>(self, failure: &Failure<'a>, edit: Edit, source: &mut Source<'a>) {
        let stage = |cell: Cell| match cell {
            Cell { is_decided: true, .. } => Stage::Committed,
            Cell { is_proposed: true, .. } => Stage::Proposed,
            _ => Stage::Stored,
        };
        let value = |cell: Option<Cell>| cell.map(|cell| (content(failure, cell), stage(cell)));
        match (self, edit) {
            (Column::Index { log, index }, Edit::Bounds { log: edited, first, last, commit }) if log == edited => {
                *source = Source { value: source.value.filter(|_| (first..=last).contains(&index)), first, commit };
            }
            (_, Edit::Entry { log, index, cell }) if self == (Column::Index { log, index }) => {
                source.value = value(cell);
            }
            (_, Edit::Key { table, key, cell }) if self == (Column::Row { table, key }) => source.value = value(cell),
            (_, Edit::Pledge(pledge, cell)) if self == Column::Pledge(pledge) => source.value = value(cell),
            (Column::Commit(name), Edit::Bounds { log, commit: index, .. })
            | (Column::Last(name), Edit::Bounds { log, last: index, .. })
                if name == log =>
            {
                source.value = Some((Content { epoch: index, version: None, value: "" }, Stage::Stored));
            }
            (Column::Ring(key), Edit::Ring(number)) => {
                let ring = &failure.data.rings[number];
                let value = ring.placements.get(&key).map_or("", |(_, replicas)| replicas);
                source.value =
                    Some((Content { epoch: number as u64, version: Some(&ring.ring.version), value }, Stage::Stored));
            }
            (Column::Members, Edit::Ring(number)) => {
                let Ring { version, members, .. } = &failure.data.rings[number].ring;
                source.value = Some((Content { epoch: 0, version: Some(version), value: members }, Stage::Stored));
            }
            _ => {}
        }
    }

    fn held<'a>(self, source: &Source<'a>) -> Held<'a> {
        let index = if let Column::Index { index, .. } = self { Some(index) } else { None };
        match source.value {
            Some((content, _)) if index.is_some_and(|index| index <= source.commit) => {
                Held::Value(content, Stage::Committed)
            }
            Some((content, stage)) => Held::Value(content, stage),
            None if index.is_some_and(|index| index < source.first) => Held::Snapshot,
            None => Held::Nothing,
        }
    }

    /// Returns the name of the column in a sentence: `slot 3`, `k1`, `hint k1`.
    pub(super) fn name(self, failure: &Failure<'_>) -> String {
        let word = |name: Name| failure.data.words.word(name);
        match self {
            Column::Index { log, index } => format!("{} {index}", word(log)),
            Column::Row { table, key } if word(table) == "key" => word(key).to_owned(),
            Column::Row { table, key } => format!("{} {}", word(table), word(key)),
            Column::Pledge(Pledge::Vote) => "vote".to_owned(),
            Column::Pledge(Pledge::Promise) => "promise".to_owned(),
            Column::Commit(log) => format!("commit {}", word(log)),
            Column::Last(log) => format!("last {}", word(log)),
            Column::Ring(_) | Column::Members => "ring".to_owned(),
        }
    }
}

/// Returns the last event of a node whose writes are durable after this event.
pub(super) fn synced_until(failure: &Failure<'_>, lane: LaneAt, event: Place) -> Option<Place> {
    let edits = &failure.data.edits[..failure.data.edits.partition_point(|(place, _)| *place <= event)];
    edits.iter().rev().find_map(|(place, edit)| match edit {
        Edit::Synced(until) if failure.lane(*place) == lane => Some(*until),
        _ => None,
    })
}

pub(super) fn content<'a>(failure: &Failure<'a>, cell: Cell) -> Content<'a> {
    let words = &failure.data.words;
    Content { epoch: cell.epoch, version: cell.version.map(|name| words.word(name)), value: words.word(cell.value) }
}
