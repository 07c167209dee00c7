//! The history of a lack of progress: the last progress, and the events that recur without any.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::facts::view::Subject;

use super::column::Column;
use super::decisive::{Chosen, Reason, add, elects, reads};
use super::{Failure, dependence};
use crate::recording::data::Edit;
use crate::recording::{Event, Fate, LaneAt, LaneKind, Name, Place};

/// The most recurring events and faults among the steps.
const RECURRING: usize = 5;
const FAULTS: usize = 3;

/// The most uncommitted entries in the figure.
const ENTRIES: usize = 2;

pub(super) struct Stall {
    /// The node that makes no progress, if the others do.
    pub(super) node: Option<LaneAt>,
    /// That node's last commit, or else the answer to the last successful write.
    pub(super) last_progress: Option<Place>,
    pub(super) heal: Option<Place>,
}

/// How much a recurring event says about a stall, the most informative first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Class {
    RoleChange,
    Message,
    Request,
    Timer,
    Routine,
}

/// Events of one shape differ only in their nodes and contents.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Shape {
    class: Class,
    label: Option<Name>,
    new_role: Option<Name>,
}

impl Stall {
    pub(super) fn find(failure: &Failure<'_>) -> Option<Stall> {
        let (recording, signature) = (failure.recording, &failure.violation.signature);
        if !signature.starts_with("liveness/") || failure.data.edits.is_empty() {
            return None;
        }
        let node = match &failure.violation.subject {
            Some(Subject::Node(name)) => recording.lanes.iter().position(|lane| lane.name == *name),
            _ => None,
        };
        let node = node.map(|index| LaneAt(index as u32));
        let last_progress = match node {
            Some(node) => last_commit(failure, node),
            None if signature == "liveness/service" => last_write(failure),
            None => None,
        };
        let heal = (0..failure.shown.0).rev().map(Place).find(|place| failure.kind(*place) == "heal");
        Some(Stall { node, last_progress, heal })
    }

    /// Adds the steps to the events that the violation names.
    pub(super) fn choose(&self, failure: &Failure<'_>, chosen: &mut Chosen) {
        let recording = failure.recording;
        self.last_progress.into_iter().for_each(|place| add(chosen, place, Reason::LastProgress));
        let changes = recording.changes.iter().rev().filter(|change| change.event <= failure.shown);
        let election = changes.into_iter().find(|change| elects(recording, change));
        election.into_iter().for_each(|change| add(chosen, change.event, Reason::Elected));
        for (place, count) in self.recurring(failure) {
            add(chosen, place, Reason::Recurs(count));
        }
        let places = Vec::from_iter(chosen.keys().copied());
        for band in dependence::faults(failure, &places, None).into_iter().take(FAULTS) {
            add(chosen, failure.impact(band), Reason::Fault);
        }
    }

    /// Returns the columns of the figure: the counters, and the entries that are next to commit.
    pub(super) fn columns(&self, failure: &Failure<'_>) -> Vec<Column> {
        let mut logs: BTreeMap<(Name, LaneAt), (u64, u64)> = BTreeMap::new();
        for (event, edit) in failure.data.edits.iter().take_while(|(event, _)| *event <= failure.shown) {
            if let Edit::Bounds { log, last, commit, .. } = *edit {
                logs.insert((log, failure.lane(*event)), (commit, last));
            }
        }
        let waiting = logs.iter().filter(|((_, lane), _)| self.node.is_none_or(|node| node == *lane));
        let next = waiting.map(|((log, _), (commit, _))| (*commit + 1, *log)).max();
        let last = logs.values().map(|(_, last)| *last).max().unwrap_or(0);
        let is_single = logs.keys().all(|(log, _)| Some(*log) == next.map(|(_, log)| log));
        let entries = next.filter(|_| is_single && self.last_progress.is_some()).into_iter();
        let entries = entries.flat_map(|(next, log)| (next..=last).map(move |index| Column::Index { log, index }));
        [Column::Field("commit"), Column::Field("last")].into_iter().chain(entries.take(ENTRIES)).collect()
    }

    /// Returns the last event of the most informative shapes after the heal, with its number
    /// of repetitions. Each shape is taken once before any is taken twice.
    fn recurring(&self, failure: &Failure<'_>) -> Vec<(Place, usize)> {
        let recording = failure.recording;
        let mut occurrences: BTreeMap<(Shape, LaneAt), (Place, usize)> = BTreeMap::new();
        for place in (self.heal.map_or(0, |heal| heal.0)..=failure.shown.0).map(Place) {
            let event = recording.event(place);
            if let Some(shape) = shape(failure, place).filter(|_| self.concerns(event)) {
                let (last, count) = occurrences.entry((shape, event.lane)).or_insert((place, 0));
                (*last, *count) = (place, *count + 1);
            }
        }
        let mut all = Vec::from_iter(occurrences);
        all.compact_sort_by_key(|(_, (last, count))| (*count == 1, Reverse(*last)));
        let mut seen: BTreeMap<Shape, usize> = BTreeMap::new();
        let (mut ranked, is_unstable) = (Vec::new(), failure.violation.signature == "liveness/leader-stability");
        for ((shape, _), (last, count)) in all {
            let earlier = seen.entry(shape).or_default();
            // If leaders change while the service works, its messages explain nothing.
            let is_relevant = shape.class == Class::RoleChange || !is_unstable;
            ranked.extend(is_relevant.then_some(((shape.class > Class::Message, *earlier, shape.class), last, count)));
            *earlier += 1;
        }
        ranked.compact_sort_by_key(|(rank, _, count)| (*rank, Reverse(*count)));
        ranked.into_iter().take(RECURRING).map(|(_, last, _)| (last, self.repetitions(failure, last))).collect()
    }

    /// Counts the events after the heal that the description of this one fits: those of its node
    /// with the same type, sender and change of the role.
    fn repetitions(&self, failure: &Failure<'_>, last: Place) -> usize {
        let (model, new_role) = (failure.recording.event(last), shape(failure, last).and_then(|shape| shape.new_role));
        let is_alike = |place: &Place| {
            let event = failure.recording.event(*place);
            (event.lane, event.kind) == (model.lane, model.kind)
                && (failure.kind(last) == "request" || (event.label, event.from) == (model.label, model.from))
                && (new_role.is_none() || shape(failure, *place).is_some_and(|shape| shape.new_role == new_role))
        };
        (self.heal.map_or(0, |heal| heal.0)..=failure.shown.0).map(Place).filter(is_alike).count()
    }

    pub(super) fn concerns(&self, event: &Event) -> bool {
        self.node.is_none_or(|node| event.lane == node || event.from == Some(node))
    }
}

fn shape(failure: &Failure<'_>, place: Place) -> Option<Shape> {
    let (recording, event) = (failure.recording, failure.recording.event(place));
    let role = recording.changes_of(place).iter().find(|change| recording.fields.word(change.field) == "role");
    let class = match failure.kind(place) {
        _ if recording.lane(event.lane).kind != LaneKind::Node => return None,
        "message" | "timer" | "command" if role.is_some() => Class::RoleChange,
        "message" | "timer" if event.routine => Class::Routine,
        "message" => Class::Message,
        "request" => Class::Request,
        "timer" => Class::Timer,
        _ => return None,
    };
    Some(Shape {
        class,
        label: event.label.filter(|_| class != Class::Request),
        new_role: role.map(|change| change.value),
    })
}

fn last_commit(failure: &Failure<'_>, node: LaneAt) -> Option<Place> {
    let (recording, commit) = (failure.recording, failure.recording.fields.find("commit")?);
    let events = recording.changes.iter().rev().filter(|change| change.field == commit).map(|change| change.event);
    let mut own = events.filter(|event| *event <= failure.shown && failure.lane(*event) == node);
    own.find(|event| failure.kind(*event) != "boot")
}

fn last_write(failure: &Failure<'_>) -> Option<Place> {
    let writes = failure.recording.operations.iter().filter(|operation| !reads(operation));
    let last = writes.filter(|operation| operation.fate == Fate::Ok).filter_map(|operation| operation.to).max()?;
    failure.sender(last).filter(|answer| *answer <= failure.shown)
}
