//! Divides the history of a violation into a few frames, each with one sentence.

use std::mem::discriminant;

use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::time::Instant;

use super::column::{Column, Transition};
use super::decisive::reads;
use super::dispute::{ChangeKind, DataChange, Dispute};
use super::durability::Loss;
use super::narration::{self, actor, is_volatile, listed};
use super::stall::Stall;
use super::{Failure, faults, rounded};
use crate::recording::data::Pledge;
use crate::recording::{LaneKind, Part, Place};

const MAX_FRAMES: usize = 4;

/// Whether the violation names a frame, and whether that creates or loses a value, or commits one.
pub(super) type Importance = (bool, bool, bool);

/// The events that one frame shows. It pictures the cluster after the last of them.
pub(super) struct Episode<'a> {
    pub(super) end: Place,
    changes: Vec<DataChange<'a>>,
    /// What happens at the end, apart from changes of the data.
    remark: Option<String>,
    is_named: bool,
}

impl<'a> Episode<'a> {
    fn remark(end: Place, remark: String) -> Episode<'a> {
        Episode { end, changes: Vec::new(), remark: Some(remark), is_named: true }
    }

    /// Whether a change repeats the last one on another node in the same epoch, or commits its
    /// value.
    fn continues_with(&self, failure: &Failure<'_>, next: &DataChange<'_>) -> bool {
        let Some(last) = self.changes.last().filter(|_| self.remark.is_none()) else { return false };
        let follows = match (last.kind, next.kind) {
            (ChangeKind::Lose, kind) => kind == ChangeKind::Lose,
            (_, kind) => matches!(kind, ChangeKind::Copy | ChangeKind::Commit),
        };
        let [old, new] = [last, next].map(|it| (it.transition.lane, it.transition.event));
        let epoch = |(lane, event)| failure.state(lane, "epoch", event).filter(|_| failure.data.rings.is_empty());
        let is_alike = match next.kind {
            // The violating change needs a sentence that says what it replaces.
            ChangeKind::Copy if new.1 == failure.shown => false,
            ChangeKind::Copy => {
                let manner =
                    |it: &DataChange<'_>| (is_volatile(failure, it), failure.kind(it.transition.event) == "boot");
                // A sentence about a vote says that the next node does the same.
                let replaces = |it: &DataChange<'_>| {
                    it.transition.before.content().is_some_and(|old| {
                        matches!(it.transition.column, Column::Pledge(Pledge::Vote)) && old.epoch == it.content.epoch
                    })
                };
                epoch(old) == epoch(new) && manner(last) == manner(next) && !replaces(last) && !replaces(next)
            }
            ChangeKind::Lose => {
                let [one, other] = [last, next].map(|it| Loss::of(failure, it));
                last.transition.after.content() == next.transition.after.content()
                    && (discriminant(&one), one.clause()) == (discriminant(&other), other.clause())
            }
            _ => true,
        };
        follows && is_alike && (last.transition.column, last.content) == (next.transition.column, next.content)
    }

    /// Returns the events of the changes that its sentence describes, without the further copies.
    pub(super) fn changes(&self) -> impl Iterator<Item = Place> {
        let told = self.changes.iter().enumerate().filter(|(nth, it)| *nth == 0 || it.kind == ChangeKind::Commit);
        told.map(|(_, change)| change.transition.event)
    }

    pub(super) fn importance(&self) -> Importance {
        let has = |kind| self.changes.iter().any(|change| change.kind == kind);
        (self.is_named, has(ChangeKind::Lose) || has(ChangeKind::Create), has(ChangeKind::Commit))
    }

    pub(super) fn sentence(&self, failure: &Failure<'_>) -> String {
        let mut clauses = Vec::new();
        if let Some((first, rest)) = self.changes.split_first() {
            clauses.extend(narration::event(failure, &[first]));
            for same in rest.chunk_by(|one, other| one.kind == other.kind) {
                let mut nodes: Vec<&str> = same.iter().map(|change| failure.name(change.transition.lane)).collect();
                nodes.dedup();
                let (one, many) = match (same[0].kind, first.transition.column) {
                    (ChangeKind::Commit, _) => {
                        clauses.push(format!("{} commits it", actor(failure, same[0].transition.lane, self.end)));
                        continue;
                    }
                    (ChangeKind::Lose, _) | (_, Column::Pledge(_) | Column::Ring(_)) => {
                        ("does the same", "do the same")
                    }
                    _ if first.transition.after.is_proposed() => ("stores it", "store it"),
                    _ => ("stores it too", "store it too"),
                };
                clauses.push(format!("{} {}", listed(&nodes), if nodes.len() == 1 { one } else { many }));
            }
        }
        clauses.extend(self.remark.clone());
        if let Some(Transition { lane, event, .. }) = self.changes.first().map(|first| first.transition) {
            let introduced = actor(failure, lane, event);
            clauses[1..].iter_mut().for_each(|clause| *clause = clause.replacen(&introduced, failure.name(lane), 1));
        }
        format!("{}.", clauses.join("; "))
    }
}

/// Returns the frames of a violation with a subject.
pub(super) fn of_dispute<'a>(failure: &Failure<'a>, dispute: &Dispute<'a>) -> Vec<Episode<'a>> {
    let mut remarks = remarks(failure, dispute);
    remarks.compact_sort_by_key(|(place, _)| *place);
    let (mut episodes, mut remarks) = (Vec::<Episode<'a>>::new(), remarks.into_iter().peekable());
    for change in dispute.changes.iter().map(Some).chain([None]) {
        let next = change.map_or(Place(u32::MAX), |change| change.transition.event);
        while let Some((place, remark)) = remarks.next_if(|(place, _)| *place < next) {
            match episodes.last_mut().filter(|last| last.end == place) {
                Some(last) if last.remark.is_none() => (last.remark, last.is_named) = (Some(remark), true),
                Some(_) => {}
                None => episodes.push(Episode::remark(place, remark)),
            }
        }
        let Some(change) = change else { break };
        let is_named = next == failure.shown || failure.violation.against.contains(&next);
        match episodes.last_mut().filter(|last| last.continues_with(failure, change)) {
            Some(last) => {
                last.changes.push(*change);
                (last.end, last.is_named) = (next, last.is_named || is_named);
            }
            None => episodes.push(Episode { end: next, changes: vec![*change], remark: None, is_named }),
        }
    }
    // The last frame shows the violation. Of equal frames, the earliest is the farthest from it.
    while episodes.len() > MAX_FRAMES {
        let least = (0..episodes.len() - 1).min_by_key(|index| episodes[*index].importance());
        episodes.remove(least.expect("there are several frames"));
    }
    episodes
}

/// Describes the events that the violation names, and that change none of the disputed data.
fn remarks(failure: &Failure<'_>, dispute: &Dispute<'_>) -> Vec<(Place, String)> {
    let recording = failure.recording;
    let mut remarks = Vec::new();
    let on_node = |place: &Place| recording.lane(failure.lane(*place)).kind == LaneKind::Node;
    if let Some(early) = &failure.acknowledgement {
        let node = failure.name(failure.lane(early.event));
        remarks.push((early.event, format!("{node} sends {} before its sync", early.response)));
    }
    for operation in failure.operations.iter().filter(|it| it.part == Some(Part::Culprit) || !reads(it)) {
        let served = operation.to.and_then(|end| failure.sender(end)).filter(on_node);
        let Some((served, answer)) = served.filter(|it| *it <= dispute.end).zip(operation.answer.as_ref()) else {
            continue;
        };
        let node = actor(failure, failure.lane(served), served);
        remarks.push((served, format!("{node} answers {} {} with {answer}", operation.id, operation.asked)));
    }
    for place in failure.violation.against.iter().filter(|place| dispute.changes_of(**place).next().is_none()) {
        let what = failure.recording.conflicts.iter().find(|(number, _)| *number == recording.event(*place).number);
        let node = actor(failure, failure.lane(*place), *place);
        remarks.extend(what.filter(|_| *place != failure.shown).map(|(_, what)| (*place, format!("{node} {what}"))));
    }
    let is_told = failure.operations.iter().any(|it| it.part == Some(Part::Culprit) && it.to == Some(failure.shown));
    if !is_told && dispute.changes_of(dispute.end).next().is_none() {
        remarks.push((dispute.end, last_event(failure, dispute.end)));
    }
    remarks
}

fn last_event(failure: &Failure<'_>, place: Place) -> String {
    let (event, line) = (failure.recording.event(place), failure.line(place));
    let is_elected =
        failure.recording.changes_of(place).iter().any(|it| super::decisive::elects(failure.recording, it));
    let node = failure.name(event.lane);
    match (failure.kind(place), event.from) {
        _ if failure.is_at_deadline() || failure.recording.lane(event.lane).kind != LaneKind::Node => {
            "The check fails in this state".to_owned()
        }
        _ if is_elected => format!("{node} becomes leader, and the check fails"),
        ("boot", _) => format!("{node} restarts, and the check fails"),
        ("message" | "own", Some(from)) => {
            let contents = super::contents::body(&line, 60);
            let (message, from) = (line["msg"].as_str().unwrap_or_default(), failure.name(from));
            let contents = if contents.is_empty() { contents } else { format!(" ({contents})") };
            format!(
                "{} receives {message}{contents} from {from}, and the check fails",
                actor(failure, event.lane, place)
            )
        }
        _ => format!("The check fails after a step of {node}"),
    }
}

/// Returns the frames of a lack of progress: the last progress, the heal, and the deadline.
pub(super) fn of_stall<'a>(failure: &Failure<'a>, stall: &Stall) -> Vec<Episode<'a>> {
    let recording = failure.recording;
    let last = match stall.heal {
        Some(heal) => {
            let span = failure.violation.at.since(recording.event(heal).at);
            format!("The check fails {} after the heal", rounded(Instant::ZERO + span))
        }
        None => "The check fails in this state".to_owned(),
    };
    let progress = format!("After {}", narration::last_progress(failure));
    let mut episodes = Vec::from_iter(stall.last_progress.map(|place| Episode::remark(place, progress)));
    // Nothing changes between the last progress and a later heal.
    let heal = stall.heal.filter(|heal| stall.last_progress.is_none_or(|progress| progress > *heal));
    let end = if faults::remaining(failure).is_empty() { "The faults end" } else { "The other faults end" };
    episodes.extend(heal.map(|heal| Episode::remark(heal, end.to_owned())));
    episodes.compact_sort_by_key(|episode| episode.end);
    episodes.retain(|episode| episode.end < failure.shown);
    episodes.push(Episode::remark(failure.shown, last));
    episodes
}
