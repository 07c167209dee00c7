//! Chooses the numbered steps of a violation from the history of its subject.

use super::column::Column;
use super::decisive::{Chosen, Reason, add, elects};
use super::dispute::{ChangeKind, DataChange, Dispute};
use super::{Failure, dependence, lanes, senders};
use crate::recording::{LaneAt, LaneKind, Place};

/// The most steps, unless the violation itself names more events.
const MAX_STEPS: usize = 10;

/// The most steps of one kind, and the faults that precede the less essential steps.
const EACH: usize = 3;
const FIRST_FAULTS: usize = 2;

type Step = (Place, Reason);

/// Adds the steps to the events that the violation names.
pub(super) fn choose(failure: &Failure<'_>, dispute: &Dispute<'_>, chosen: &mut Chosen) {
    let is_central = |reason: &Reason| matches!(reason, Reason::Violation | Reason::Conflict | Reason::Served(_));
    let is_on_node = |place: &Place| failure.recording.lane(failure.lane(*place)).kind == LaneKind::Node;
    let central = chosen.iter().rev().filter(|(_, reasons)| reasons.iter().any(is_central));
    let central: Vec<Place> = central.map(|(place, _)| *place).filter(is_on_node).collect();
    let changes = |kind: ChangeKind| dispute.changes.iter().rev().filter(move |change| change.kind == kind);
    let step = |change: &DataChange<'_>| (change.transition.event, Reason::Changed);

    let essential = changes(ChangeKind::Lose).take(EACH - 1).chain(changes(ChangeKind::Create).take(EACH));
    let essential: Vec<Step> = essential.map(step).collect();
    let mut others: Vec<Step> = senders::of_events(failure, &central).map(|(to, by)| (by, Reason::Sent(to))).collect();
    others.extend(changes(ChangeKind::Commit).take(EACH).map(step));
    others.extend(elections(failure, &central).into_iter().map(|place| (place, Reason::Elected)));

    let known = numbered(chosen).chain(essential.iter().chain(&others).map(|(place, _)| *place));
    let faults = dependence::faults(failure, &Vec::from_iter(known), central.first().copied());
    let faults = reconfiguration(failure, dispute).into_iter().chain(faults.iter().map(|band| failure.impact(band)));
    let faults: Vec<Step> = faults.map(|place| (place, Reason::Fault)).take(EACH).collect();
    let (first_faults, last_faults) = faults.split_at(faults.len().min(FIRST_FAULTS));

    let copies: Vec<Step> = changes(ChangeKind::Copy).filter(|it| !is_ring(it)).map(step).collect();
    for (place, reason) in [&essential, first_faults, &others, last_faults, &copies].concat() {
        if numbered(chosen).count() < MAX_STEPS || numbered(chosen).any(|known| known == place) {
            add(chosen, place, reason);
        }
    }
    for (place, reasons) in chosen.iter_mut().filter(|(_, reasons)| !reasons.is_empty()) {
        if dispute.changes_of(*place).next().is_some() && !reasons.contains(&Reason::Changed) {
            reasons.push(Reason::Changed);
        }
    }
}

fn numbered(chosen: &Chosen) -> impl Iterator<Item = Place> {
    chosen.iter().filter(|(_, reasons)| !reasons.is_empty()).map(|(place, _)| *place)
}

fn is_ring(change: &DataChange<'_>) -> bool {
    matches!(change.transition.column, Column::Ring(_))
}

/// Returns the election of the leader that acts last, and that of a later leader.
fn elections(failure: &Failure<'_>, central: &[Place]) -> Vec<Place> {
    let recording = failure.recording;
    let Some(&last) = central.first() else { return Vec::new() };
    let elected = |lane: LaneAt| {
        let own = recording.changes.iter().rev().filter(|it| it.event <= last && failure.lane(it.event) == lane);
        own.into_iter().find(|change| elects(recording, change)).map(|change| change.event)
    };
    let lane = failure.lane(last);
    let leads = failure.state(lane, "role", last) == Some("leader");
    lanes::successor(failure, lane, last).or(leads.then_some(lane)).and_then(elected).into_iter().collect()
}

/// Returns the operator's command that led to the ring on which the key has moved.
fn reconfiguration(failure: &Failure<'_>, dispute: &Dispute<'_>) -> Option<Place> {
    let moved = dispute.changes.iter().find(|change| is_ring(change))?.transition.event;
    let command = failure.recording.faults.iter().rfind(|band| band.event < moved && band.kind == "reconfigure");
    command.map(|band| band.event)
}
