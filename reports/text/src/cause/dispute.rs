//! The subject of a violation, and the events that changed it.
//!
//! An invariant can name its [`Subject`]. Otherwise it is the key of the violation's operations, or
//! an index at which nodes have committed different values. Failing that, it is a guess: the log
//! entry of those operations, or else the data that the violating events changed.

use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::facts::view::Subject;

use super::Failure;
use super::column::{Column, Content, Held, Transition, content};
use super::decisive::{reads, write_of};
use super::{disagreement, lanes};
use crate::recording::data::Edit;
use crate::recording::{Fate, LaneAt, Name, Operation, Part, Place, Stop};

/// The most log entries of a subject, and the most versions of a key that no operation names.
const MAX_ENTRIES: usize = 2;
const MAX_VERSIONS: usize = 2;

/// The history of the disputed data.
pub(super) struct Dispute<'a> {
    /// Empty if the violation is about the authority of a node, and not about any shown data.
    pub(super) columns: Vec<Column>,
    /// In the order of their events.
    pub(super) changes: Vec<DataChange<'a>>,
    /// The last event that belongs to the history.
    pub(super) end: Place,
    /// Whether nothing shows that the violation is about this data.
    pub(super) is_guess: bool,
    /// The first appearance of each value in the figure.
    pub(super) origins: Vec<DataChange<'a>>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct DataChange<'a> {
    pub(super) transition: Transition<'a>,
    pub(super) kind: ChangeKind,
    /// The value that is stored, lost or committed.
    pub(super) content: Content<'a>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum ChangeKind {
    /// The first node stores this value.
    Create,
    Copy,
    /// A node drops the value, or returns to an older one.
    Lose,
    /// The first node commits this value.
    Commit,
}

impl<'a> Dispute<'a> {
    pub(super) fn find(failure: &Failure<'a>) -> Option<Dispute<'a>> {
        if failure.data.edits.is_empty() || failure.violation.signature.starts_with("liveness/") {
            return None;
        }
        let subject = &failure.violation.subject;
        let named = Vec::from_iter(subject.iter().flat_map(|subject| named_columns(failure, subject)));
        if named.is_empty() && matches!(subject, Some(Subject::Node(_) | Subject::Votes(_) | Subject::Promises(_))) {
            let (changes, origins) = (Vec::new(), Vec::new());
            return Some(Dispute { columns: named, changes, end: failure.shown, is_guess: false, origins });
        }
        let disagreement = || Vec::from_iter(disagreement::first(failure));
        let candidates: [(&dyn Fn() -> Vec<Column>, bool); 4] = [
            (&|| key_of_operations(failure), false),
            (&disagreement, false),
            (&|| entries_of_operations(failure), true),
            (&|| of_events(failure), true),
        ];
        let mut all = std::iter::once((named, false)).chain(candidates.iter().map(|(find, guess)| (find(), *guess)));
        let ((columns, is_guess), end) = (all.find(|it: &(Vec<Column>, bool)| !it.0.is_empty())?, end(failure));
        let mut transitions: Vec<_> = columns.iter().flat_map(|column| column.transitions(failure, end)).collect();
        transitions.compact_sort_by_key(|transition| transition.event);
        let disputed = disputed(failure, subject.as_ref(), &transitions);
        let mut changes = Vec::new();
        for transition in transitions {
            classify(failure, transition, &disputed, &mut changes);
        }
        Some(Dispute { columns, changes, end, is_guess, origins: Vec::new() })
    }

    /// Returns the first appearance of each value that these lanes have in the subject's columns
    /// after the events of the frames.
    pub(super) fn origins_in(&self, failure: &Failure<'a>, lanes: &[LaneAt], frames: &[u32]) -> Vec<DataChange<'a>> {
        let mut origins: Vec<DataChange<'a>> = Vec::new();
        for column in self.columns.iter().filter(|column| !matches!(column, Column::Ring(_))) {
            let transitions = column.transitions(failure, self.end);
            let held = |lane, end: u32| transitions.iter().rfind(|it| it.lane == lane && it.event.0 <= end);
            let cells = frames.iter().flat_map(|frame| lanes.iter().map(|lane| held(*lane, *frame)));
            for content in cells.filter_map(|last| last?.after.content()) {
                let first = transitions.iter().find(|it| it.after.content() == Some(content));
                // A node's initial data has no step.
                let first = first.filter(|it| failure.before(it.lane, it.event).next().is_some());
                let origin = first.and_then(|first| {
                    Some(DataChange { transition: *first, kind: ChangeKind::Create, content: first.after.content()? })
                });
                origins.extend(origin.filter(|origin| !origins.contains(origin)));
            }
        }
        origins
    }

    /// Returns the changes that the step of an event describes.
    pub(super) fn told_of(&self, event: Place) -> Vec<&DataChange<'a>> {
        let mut told = Vec::from_iter(self.changes_of(event));
        let origins = self.origins.iter().filter(|origin| origin.transition.event == event);
        told.extend(origins.filter(|origin| self.changes_of(event).all(|it| it.transition != origin.transition)));
        told
    }

    pub(super) fn changes_of(&self, event: Place) -> impl Iterator<Item = &DataChange<'a>> {
        self.changes.iter().filter(move |change| change.transition.event == event)
    }
}

/// If a crash is the violation, only the restart shows what was lost.
fn end(failure: &Failure<'_>) -> Place {
    let recording = failure.recording;
    let crashes = recording.down.iter().filter(|down| down.event == failure.shown && down.why == Stop::Crash);
    crashes.filter_map(|down| failure.restart(down)).max().unwrap_or(failure.shown)
}

fn named_columns(failure: &Failure<'_>, subject: &Subject) -> Vec<Column> {
    match subject {
        Subject::Index(index) | Subject::Slot(index) => {
            Vec::from_iter(disputed_log(failure).map(|log| Column::Index { log, index: *index }))
        }
        Subject::Key(key) => failure.data.words.find(key).map_or(Vec::new(), |key| rows(failure, key)),
        Subject::Votes(_) | Subject::Promises(_) => {
            let column = |(_, edit): &(Place, Edit)| {
                if let Edit::Pledge(it, _) = edit { Some(Column::Pledge(*it)) } else { None }
            };
            Vec::from_iter(failure.data.edits.iter().find_map(column))
        }
        _ => Vec::new(),
    }
}

/// Of several logs, the one that the violating event or a conflicting one changed, or else the one
/// that changed last.
fn disputed_log(failure: &Failure<'_>) -> Option<Name> {
    let log = |edit: Edit| if let Edit::Bounds { log, .. } | Edit::Entry { log, .. } = edit { Some(log) } else { None };
    let anchors = failure.violation.against.iter().chain([&failure.shown]).rev();
    let earlier = failure.data.edits.iter().rev().filter(|(event, _)| *event <= failure.shown).map(|(_, edit)| *edit);
    let is_boot = |event: &&Place| failure.kind(**event) == "boot";
    anchors.filter(|event| !is_boot(event)).flat_map(|event| failure.data.edits_of(*event)).chain(earlier).find_map(log)
}

/// Returns the key's row in each table, and its placement if the nodes have a ring.
fn rows(failure: &Failure<'_>, key: Name) -> Vec<Column> {
    let mut columns = Vec::new();
    for (_, edit) in &failure.data.edits {
        if let Edit::Key { table, key: edited, .. } = *edit
            && edited == key
            && !columns.contains(&Column::Row { table, key })
        {
            columns.push(Column::Row { table, key });
        }
    }
    let has_ring = !columns.is_empty() && !failure.data.rings.is_empty();
    columns.extend(has_ring.then_some(Column::Ring(key)));
    columns
}

/// The violation's operations: the culprit, and then the latest first.
fn by_relevance<'a>(failure: &Failure<'a>) -> Vec<&'a Operation> {
    let mut operations = failure.operations.clone();
    operations
        .compact_sort_by_key(|operation| std::cmp::Reverse((operation.part == Some(Part::Culprit), operation.from)));
    operations
}

fn key_of_operations(failure: &Failure<'_>) -> Vec<Column> {
    let words = by_relevance(failure).into_iter().filter_map(|operation| operation.asked.split([' ', ',']).nth(1));
    let mut keys = words.filter_map(|word| failure.data.words.find(word)).map(|key| rows(failure, key));
    keys.find(|columns| !columns.is_empty()).unwrap_or_default()
}

/// The log entries of the violation's latest updates, and the one that has overwritten them.
fn entries_of_operations(failure: &Failure<'_>) -> Vec<Column> {
    let mut columns = entries_of_updates(failure);
    let overwrite = columns.first().and_then(|expected| overwriting_entry(failure, *expected));
    columns.extend(overwrite.filter(|column| !columns.contains(column)));
    columns
}

/// Returns an entry after the `expected` one that writes the value which the culprit has read, if
/// the responding node has committed it.
fn overwriting_entry(failure: &Failure<'_>, expected: Column) -> Option<Column> {
    let Column::Index { log: own, index: first } = expected else { return None };
    let read = failure.operations.iter().find(|it| it.part == Some(Part::Culprit) && reads(it))?;
    let (write, served) = (write_of(failure.recording, read, read.answer.as_deref()?)?, failure.sender(read.to?)?);
    let later = first + 1..=lanes::counter(failure, failure.lane(served), "commit", served)?;
    let entry = |(event, edit): &(Place, Edit)| match *edit {
        Edit::Entry { log, index, cell: Some(cell) } if log == own && *event <= served && later.contains(&index) => {
            names(content(failure, cell), write).then_some(Column::Index { log, index })
        }
        _ => None,
    };
    // A later leader may have replaced the entry.
    let is_kept = |column: &Column| {
        let last = column.transitions(failure, served).iter().rev().find_map(|it| it.after.content());
        last.is_some_and(|content| names(content, write))
    };
    failure.data.edits.iter().rev().filter_map(entry).find(is_kept)
}

fn entries_of_updates(failure: &Failure<'_>) -> Vec<Column> {
    let mut columns = Vec::new();
    let mut updates = Vec::from_iter(by_relevance(failure).into_iter().filter(|operation| !reads(operation)));
    updates.compact_sort_by_key(|update| update.fate != Fate::Ok);
    for operation in updates {
        let begin = failure.data.edits.partition_point(|(event, _)| *event < operation.from);
        for (_, edit) in failure.data.edits[begin..].iter().take_while(|(event, _)| *event <= failure.shown) {
            if let Edit::Entry { log, index, cell: Some(cell) } = *edit
                && columns.len() < MAX_ENTRIES
                && !columns.contains(&Column::Index { log, index })
                && names(content(failure, cell), operation)
            {
                columns.push(Column::Index { log, index });
            }
        }
        // One completed update suffices to rule out a result.
        if !columns.is_empty() && operation.fate == Fate::Ok {
            break;
        }
    }
    columns
}

/// The data that the violating event changed, or else a conflicting one.
fn of_events(failure: &Failure<'_>) -> Vec<Column> {
    let shown = (!failure.is_at_deadline()).then_some(failure.shown);
    let events = shown.into_iter().chain(failure.violation.against.iter().rev().copied());
    let columns = |edit: Edit| match edit {
        Edit::Entry { log, index, .. } => Some(vec![Column::Index { log, index }]),
        Edit::Key { key, .. } => Some(rows(failure, key)),
        Edit::Ring(_) => Some(vec![Column::Members]),
        _ => None,
    };
    // Below an application, the last entry of the log is rarely the reason for its violation.
    let mut edits = events.filter(|_| !failure.hosts_groups).flat_map(|event| failure.data.edits_of(event));
    edits.find_map(columns).unwrap_or_default()
}

/// Returns whether a cell names an operation by its id.
fn names(content: Content<'_>, operation: &Operation) -> bool {
    let texts = content.version.into_iter().chain([content.value]);
    texts.flat_map(|text| text.split(|c: char| !c.is_alphanumeric() && c != '#')).any(|word| word == operation.id)
}

/// Returns the values that the violation is about.
fn disputed<'a>(failure: &Failure<'a>, subject: Option<&Subject>, transitions: &[Transition<'a>]) -> Vec<Content<'a>> {
    let mut values: Vec<(Column, Content<'a>, Place)> = Vec::new();
    for transition in transitions.iter().filter(|it| it.before.content() != it.after.content()) {
        values.extend(transition.after.content().map(|content| (transition.column, content, transition.event)));
    }
    let is_written_by = |content: Content<'_>, operation: &Operation| {
        let written = operation.asked.rsplit(' ').next().filter(|_| !reads(operation));
        let parts = || content.value.split(['[', ']', ',', '"']);
        names(content, operation)
            || [written, operation.answer.as_deref()].iter().any(|it| parts().any(|part| Some(part) == *it))
    };
    let is_named = |&(column, content, event): &(Column, Content<'_>, Place)| match (column, subject) {
        (Column::Index { .. }, _) => true,
        (Column::Pledge(_), Some(Subject::Votes(epoch) | Subject::Promises(epoch))) => {
            content.epoch == *epoch || failure.violation.against.contains(&event)
        }
        (Column::Row { .. } | Column::Members, _) => {
            failure.operations.iter().any(|operation| is_written_by(content, operation))
                || failure.violation.against.contains(&event)
        }
        _ => false,
    };
    let mut disputed: Vec<Content<'a>> = values.iter().filter(|value| is_named(value)).map(|value| value.1).collect();
    let mut add_latest = |column: Column, count: usize| {
        let mut latest: Vec<Content<'a>> = Vec::new();
        for (_, content, _) in values.iter().rev().filter(|value| value.0 == column) {
            if latest.len() < count && !latest.contains(content) {
                latest.push(*content);
            }
        }
        disputed.append(&mut latest);
    };
    let mut columns: Vec<Column> = Vec::new();
    values.iter().for_each(|value| columns.extend((!columns.contains(&value.0)).then_some(value.0)));
    for column in columns.into_iter().filter(|column| matches!(column, Column::Row { .. } | Column::Members)) {
        add_latest(column, if failure.operations.is_empty() { MAX_VERSIONS } else { 0 });
    }
    disputed.extend(changed_placement(failure, transitions, &disputed));
    disputed
}

/// Returns the last ring that moved the key while the dispute lasted, or that a node lacked then.
fn changed_placement<'a>(
    failure: &Failure<'a>,
    transitions: &[Transition<'a>],
    disputed: &[Content<'a>],
) -> Option<Content<'a>> {
    let is_disputed = |it: &&Transition<'_>| it.after.content().is_some_and(|content| disputed.contains(&content));
    let begin = transitions.iter().find(is_disputed).map_or(failure.shown, |first| first.event);
    let rings = || transitions.iter().filter(|transition| matches!(transition.column, Column::Ring(_)));
    let moves = |it: &&Transition<'a>| {
        it.before.content().zip(it.after.content()).is_some_and(|(old, new)| old.value != new.value)
    };
    let latest = rings().filter(moves).filter_map(|it| it.after.content()).max_by_key(|ring| ring.epoch)?;
    let is_older = |held: Held<'_>| held.content().is_some_and(|ring| ring.epoch < latest.epoch);
    let lags = |lane| rings().rfind(|it| it.lane == lane && it.event <= begin).is_some_and(|it| is_older(it.after));
    rings().any(|transition| lags(transition.lane)).then_some(latest)
}

fn classify<'a>(
    failure: &Failure<'a>,
    transition: Transition<'a>,
    disputed: &[Content<'a>],
    changes: &mut Vec<DataChange<'a>>,
) {
    let Transition { before, after, column, event, .. } = transition;
    let [old, new] = [before, after].map(|held| held.content().filter(|content| disputed.contains(content)));
    let has = |changes: &[DataChange<'a>], kind, content| {
        changes.iter().any(|it| (it.kind, it.transition.column, it.content) == (kind, column, content))
    };
    if transition.changes_value() {
        // A later version or epoch supersedes an earlier one in the normal course.
        let is_lost = |old: &Content<'_>| match after {
            _ if before.is_proposed() => false,
            Held::Snapshot => false,
            Held::Nothing => !matches!(column, Column::Pledge(_)) || failure.kind(event) == "boot",
            Held::Value(content, _) => content.epoch < old.epoch || failure.kind(event) == "boot",
        };
        match (old.filter(is_lost), new) {
            (Some(content), new) if new.is_none() || failure.kind(event) == "boot" => {
                changes.push(DataChange { transition, kind: ChangeKind::Lose, content });
            }
            (_, Some(content)) => {
                let kind =
                    if has(changes, ChangeKind::Create, content) { ChangeKind::Copy } else { ChangeKind::Create };
                changes.push(DataChange { transition, kind, content });
            }
            _ => {}
        }
    }
    // Learners of one decision may hold it under different ballots.
    let is_known = |content: Content<'_>| {
        let commits = changes.iter().filter(|it| it.kind == ChangeKind::Commit && it.transition.column == column);
        commits
            .into_iter()
            .any(|it| it.content == content || content.version.is_some() && it.content.value == content.value)
    };
    if let Some(content) = new.filter(|new| after.is_committed() && !before.is_committed() && !is_known(*new)) {
        changes.push(DataChange { transition, kind: ChangeKind::Commit, content });
    }
}
