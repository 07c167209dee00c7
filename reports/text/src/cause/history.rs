//! Chooses the numbered steps of a violation from the history of its subject.

use super::column::{Column, Transition};
use super::decisive::{Chosen, Reason, add, elects, quorum};
use super::dispute::{ChangeKind, DataChange, Dispute};
use super::narration::is_volatile;
use super::{Failure, dependence, lanes, senders};
use crate::recording::{Fate, LaneAt, LaneKind, Part, Place};

/// The most steps, unless the violation itself names more events. Others then complete them.
const MAX_STEPS: usize = 10;

/// The most steps of one kind, and the faults that precede the less essential steps.
const EACH: usize = 3;
const FIRST_FAULTS: usize = 2;

/// The messages of a request and its response.
const ROUND_TRIP: usize = 2;

type Step = (Place, Reason);

/// Adds the steps to the events that the violation names.
pub(super) fn choose(failure: &Failure<'_>, dispute: &Dispute<'_>, chosen: &mut Chosen) {
    number_answers(failure, chosen);
    let is_named = |reason: &Reason| matches!(reason, Reason::Violation | Reason::Conflict | Reason::Served(_));
    let is_on_node = |place: &Place| failure.recording.lane(failure.lane(*place)).kind == LaneKind::Node;
    let central = chosen.iter().rev().filter(|(_, reasons)| reasons.iter().any(is_named));
    let central: Vec<Place> = central.map(|(place, _)| *place).filter(is_on_node).collect();
    let changes = |kind: ChangeKind| dispute.changes.iter().rev().filter(move |change| change.kind == kind);
    let step = |change: &DataChange<'_>| (change.transition.event, Reason::Changed);

    let sent = |(to, by): (Place, Place)| (by, Reason::Sent(to));
    let data = changes(ChangeKind::Lose).take(EACH - 1).chain(changes(ChangeKind::Create).take(EACH)).map(step);
    let (data, election) = (Vec::from_iter(data), election(failure, &central));
    // The data of a guess may be unrelated, but a leader always relies on its election.
    let (essential, mut others) = if dispute.is_guess { (election, data) } else { (data, election) };
    // A node that answers at once relies on what it has last heard, such as the grant of a lease.
    let local = central.first().filter(|last| failure.kind(**last) == "request");
    let heard =
        local.and_then(|last| failure.before(failure.lane(*last), *last).find(|it| failure.kind(*it) == "message"));
    others.splice(..0, senders::of_events(failure, &central).map(sent).chain(heard.map(|it| (it, Reason::Prepares))));
    // A replica only stores the version of a key that a coordinator has chosen.
    let versions = changes(ChangeKind::Create).filter(|it| matches!(it.transition.column, Column::Row { .. }));
    let origins = versions.take(EACH - 1).flat_map(|it| senders::chain(failure, it.transition.event).take(1));
    others.extend(takeovers(failure, dispute).into_iter().map(|place| (place, Reason::Prepares)));
    others.extend(origins.map(sent));
    others.extend(changes(ChangeKind::Commit).take(EACH).map(step));
    others.extend(senders::of_events(failure, &quorum(failure, failure.shown)).map(sent));

    let known = numbered(chosen).chain(essential.iter().chain(&others).map(|(place, _)| *place));
    let faults = dependence::faults(failure, &Vec::from_iter(known), central.first().copied());
    let faults = reconfiguration(failure, dispute).into_iter().chain(faults.iter().map(|band| failure.impact(band)));
    let faults: Vec<Step> = faults.map(|place| (place, Reason::Fault)).take(EACH).collect();
    let (first_faults, last_faults) = faults.split_at(faults.len().min(FIRST_FAULTS));

    // The figure shows all copies, and an ordinary one has nothing more to say.
    let is_notable = |copy: &&DataChange<'_>| {
        let replaced = copy.transition.before.content().filter(|old| old.value != copy.content.value);
        !is_ring(copy) && (is_volatile(failure, copy) || replaced.is_some_and(|old| old.epoch >= copy.content.epoch))
    };
    let copies: Vec<Step> = changes(ChangeKind::Copy).filter(is_notable).map(step).collect();
    let chain = central.first().into_iter().flat_map(|last| senders::chain(failure, *last).take(ROUND_TRIP));
    let chain: Vec<Step> = chain.map(sent).collect();
    for (place, reason) in [&essential, first_faults, &others, last_faults, &chain, &copies].concat() {
        // A fault on which the violation depends never competes for room.
        let has_room = reason == Reason::Fault || numbered(chosen).count() < MAX_STEPS;
        if has_room || numbered(chosen).any(|known| known == place) {
            add(chosen, place, reason);
        }
    }
}

fn numbered(chosen: &Chosen) -> impl Iterator<Item = Place> {
    chosen.iter().filter(|(_, reasons)| !reasons.is_empty()).map(|(place, _)| *place)
}

fn is_ring(change: &DataChange<'_>) -> bool {
    matches!(change.transition.column, Column::Ring(_))
}

/// Numbers the event in which a node decides on a result, instead of the one in which the client
/// receives it. The culprit has both.
fn number_answers(failure: &Failure<'_>, chosen: &mut Chosen) {
    for (index, operation) in failure.operations.iter().enumerate() {
        let Some(end) = operation.to.filter(|end| *end < failure.shown && operation.fate == Fate::Ok) else { continue };
        let Some(answer) = failure.sender(end).filter(|answer| chosen.contains_key(answer)) else { continue };
        if operation.part != Some(Part::Culprit) && !chosen[&answer].contains(&Reason::Served(index)) {
            chosen.entry(end).or_default().retain(|reason| *reason != Reason::Returned(index));
            add(chosen, answer, Reason::Answered(index));
        }
    }
}

/// Returns the campaign and the election of the leader in the last step, or of a later leader.
fn election(failure: &Failure<'_>, central: &[Place]) -> Vec<Step> {
    let recording = failure.recording;
    let Some(&last) = central.first() else { return Vec::new() };
    let lane = failure.lane(last);
    let leads = |lane: &LaneAt| failure.state(*lane, "role", last) == Some("leader");
    let parties = [Some(lane), recording.event(last).from];
    let leader = lanes::successor(failure, lane, last).or(parties.into_iter().flatten().find(leads));
    let own = recording.changes.iter().rev().filter(|it| it.event <= last && Some(failure.lane(it.event)) == leader);
    let mut earlier = own.skip_while(|change| !elects(recording, change)).peekable();
    let elected = earlier.peek().map(|change| (change.event, Reason::Elected));
    let campaign = earlier.find(|change| recording.fields.word(change.field) == "epoch");
    elected.into_iter().chain(campaign.map(|change| (change.event, Reason::Prepares))).collect()
}

/// Returns a milestone of each node that becomes a replica of the key without its disputed value.
/// Of those during the change of the ring, the rarest marks the end of the transfer.
fn takeovers(failure: &Failure<'_>, dispute: &Dispute<'_>) -> Vec<Place> {
    let recording = failure.recording;
    let Some(moved) = dispute.changes.iter().find(|change| is_ring(change)) else { return Vec::new() };
    let end = moved.transition.event;
    let rings = moved.transition.column.transitions(failure, end);
    let takeover = |lane: LaneAt| {
        let is_replica = |ring: &&Transition<'_>| {
            ring.after.content().is_some_and(|ring| ring.value.split(' ').any(|name| name == failure.name(lane)))
        };
        let own = rings.iter().rev().filter(|ring| ring.lane == lane);
        let begin = own.take_while(is_replica).last().filter(|ring| ring.before.content().is_some())?.event;
        let events = failure.before(lane, Place(end.0 + 1)).take_while(|place| *place >= begin);
        let milestones = Vec::from_iter(events.filter(|it| recording.event(*it).detail.contains("\"reached ")));
        let label = |place: &Place| recording.event(*place).label;
        milestones.iter().copied().min_by_key(|one| milestones.iter().filter(|it| label(it) == label(one)).count())
    };
    let holds = |lane: &LaneAt| {
        dispute.changes.iter().any(|it| !is_ring(it) && it.transition.lane == *lane && it.transition.event <= end)
    };
    let lanes = (0..recording.lanes.len() as u32).map(LaneAt).filter(|lane| !holds(lane));
    lanes.filter_map(takeover).take(EACH - 1).collect()
}

/// Returns the operator's command that led to the ring on which the key has moved.
fn reconfiguration(failure: &Failure<'_>, dispute: &Dispute<'_>) -> Option<Place> {
    let moved = dispute.changes.iter().find(|change| is_ring(change))?.transition.event;
    let command = failure.recording.faults.iter().rfind(|band| band.event < moved && band.kind == "reconfigure");
    command.map(|band| band.event)
}
