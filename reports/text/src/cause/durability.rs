//! Decides whether a node would still have a value after a power loss, and why it has lost one.

use shaketable_sim::facts::view::{Cell, Update};

use super::column::{Column, Content, Transition, synced_until};
use super::dispute::{ChangeKind, DataChange};
use super::{Failure, effects, faults, writes};
use crate::recording::code::Restarted;
use crate::recording::data::Pledge;
use crate::recording::{Band, LaneAt, Place, Stop};

/// Returns whether the value that a node has stored in a transition is durable after an event.
///
/// Only an inspection shows that, because a trace does not say which record contains which value.
/// Without one, a value counts as durable if its own event has written something that is.
pub(super) fn is_durable(failure: &Failure<'_>, stored: &Transition<'_>, event: Place) -> bool {
    match failure.recording.code.disk(event, failure.name(stored.lane)).zip(stored.after.content()) {
        Some((disk, content)) => has(failure, disk, stored.column, content),
        None => !is_unwritten(failure, stored) && Some(stored.event) <= synced_until(failure, stored.lane, event),
    }
}

/// Returns whether the event of a transition writes nothing, and has not waited for an earlier
/// write. An event whose details were dropped may have written anything.
pub(super) fn is_unwritten(failure: &Failure<'_>, stored: &Transition<'_>) -> bool {
    let event = failure.recording.event(stored.event);
    failure.kind(stored.event) != "boot"
        && !event.detail.is_empty()
        && !writes(event)
        && !event.detail.contains("\"compact to ")
        && failure.recording.code.sources(stored.event).all(|(effect, _)| !["write", "compact"].contains(&effect))
        && synced_until(failure, stored.lane, stored.event) < Some(stored.event)
}

fn has(failure: &Failure<'_>, disk: &Restarted, column: Column, content: Content<'_>) -> bool {
    let word = |name| failure.data.words.word(name);
    let is_it = |cell: &Option<Cell>| {
        cell.as_ref().is_some_and(|cell| {
            content == Content { epoch: cell.epoch, version: cell.version.as_deref(), value: &cell.value }
        })
    };
    let answer = |update: &Update| match (column, update) {
        (Column::Index { log, index }, Update::Entry(name, at, cell)) if (word(log), index) == (name.as_str(), *at) => {
            Some(is_it(cell))
        }
        (Column::Index { log, index }, Update::Bounds(name, first, last, _)) if word(log) == name => {
            (!(*first..=*last).contains(&index)).then_some(index < *first)
        }
        (Column::Row { table, key }, Update::Key(name, row, cell)) if word(table) == name && word(key) == row => {
            Some(is_it(cell))
        }
        (Column::Pledge(Pledge::Vote), Update::Vote(cell))
        | (Column::Pledge(Pledge::Promise), Update::Promise(cell)) => Some(is_it(cell)),
        (Column::Ring(_) | Column::Members, Update::NewRing(ring)) => Some(content.version == Some(&ring.version)),
        _ => None,
    };
    disk.data.iter().rev().find_map(answer).unwrap_or(false)
}

/// Why a node no longer has a value.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Loss<'a> {
    /// The running node removes it.
    Removal,
    /// This event has destroyed the node's disk.
    Wipe(Place),
    /// The node restarts after this fault of its disk.
    Damage(&'a Band),
    /// The node restarts, and the event that stored the value has written nothing.
    Unwritten,
    /// The node restarts, and the writes of that event were synced.
    Synced,
    Restart,
}

impl<'a> Loss<'a> {
    pub(super) fn of(failure: &Failure<'a>, loss: &DataChange<'_>) -> Loss<'a> {
        let (recording, Transition { lane, column, event: restart, .. }) = (failure.recording, loss.transition);
        if failure.kind(restart) != "boot" {
            return Loss::Removal;
        }
        let last_start = failure.before(lane, restart).find(|place| failure.kind(*place) == "boot").unwrap_or(Place(0));
        let stops = recording.down.iter().map(|down| down.event).chain(recording.faults.iter().map(|band| band.event));
        let wipes = |place: &Place| {
            let line = recording.line(recording.event(*place));
            effects(&line).iter().any(|loss| loss["loses"] == failure.name(lane) && loss["durable"].as_u64() > Some(0))
        };
        if let Some(wipe) = stops.filter(|place| (last_start..restart).contains(place)).find(wipes) {
            return Loss::Wipe(wipe);
        }
        let damages = |band: &&Band| {
            faults::DISK.contains(&band.kind.as_str())
                && band.on.contains(&lane)
                && band.event < restart
                && band.to.is_none_or(|to| to >= recording.event(last_start).at)
        };
        if let Some(band) = recording.faults.iter().rfind(damages) {
            return Loss::Damage(band);
        }
        let is_store = |it: &&DataChange<'_>| {
            matches!(it.kind, ChangeKind::Create | ChangeKind::Copy)
                && (it.transition.lane, it.transition.column, it.content) == (lane, column, loss.content)
                && it.transition.event < restart
        };
        match failure.dispute.iter().flat_map(|dispute| &dispute.changes).rfind(is_store).map(|it| it.transition) {
            Some(store) if is_unwritten(failure, &store) => Loss::Unwritten,
            Some(store)
                if writes(recording.event(store.event))
                    && Some(store.event) <= synced_until(failure, lane, Place(restart.0 - 1)) =>
            {
                Loss::Synced
            }
            _ => Loss::Restart,
        }
    }

    /// Returns the words that follow the lost value in a sentence.
    pub(super) fn clause(self) -> String {
        match self {
            Loss::Wipe(_) => ", after its disk was wiped".to_owned(),
            Loss::Damage(band) => format!(", after the fault {} of its disk", band.kind),
            Loss::Synced => ", although it had synced the writes of the step that stored it".to_owned(),
            Loss::Removal | Loss::Unwritten | Loss::Restart => String::new(),
        }
    }

    /// Returns the faults that have led to a loss.
    pub(super) fn faults(self, failure: &Failure<'_>, lane: LaneAt, event: Place) -> Vec<Place> {
        let crashes = failure.recording.down.iter().filter(|down| down.lane == lane && down.why == Stop::Crash);
        let crash = crashes.map(|down| down.event).rfind(|crash| *crash < event);
        match self {
            Loss::Removal => Vec::new(),
            Loss::Wipe(wipe) => vec![wipe],
            Loss::Damage(band) => [band.event].into_iter().chain(crash).collect(),
            Loss::Unwritten | Loss::Synced | Loss::Restart => crash.into_iter().collect(),
        }
    }
}
