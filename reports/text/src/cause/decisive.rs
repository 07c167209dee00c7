//! The events that a slice always contains, and why.

use std::collections::BTreeMap;

use serde_json::Value;
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::node::groups::ends_processes;

use super::{Failure, Weight, effects};
use crate::recording::{Band, Change, Down, Fate, LaneAt, LaneKind, Operation, Part, Place, Recording, Stop};

/// Maximum number of operations.
const OPERATIONS: usize = 5;

/// Maximum number of earlier responses of a quorum, and of the node's events that are searched.
const QUORUM: usize = 2;
const RECENT: usize = 30;

/// Why an event is decisive.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Reason {
    /// It shows the violation.
    Violation,
    /// The violation conflicts with it.
    Conflict,
    /// It ends the involved operation with this index.
    Returned(usize),
    /// A node answers the involved operation with this index.
    Served(usize),
    Fault,
    /// It writes a record that this crash destroys.
    LostWrite(Place),
    /// It acknowledges a record before the sync, and a crash destroys that record.
    EarlyAcknowledgement,
    /// A node starts again after a crash.
    Restart,
    /// A node acts for the first time after a pause.
    Resumed,
    Elected,
    /// It sent the offending message that this event received.
    Sent(Place),
    /// It changes or commits the disputed data.
    Changed,
    /// A node answers the involved operation with this index, which is not the culprit.
    Answered(usize),
    /// It prepares a later step: it begins an election, or the takeover of a key.
    Prepares,
    /// It is the last progress before a stall.
    LastProgress,
    /// It is the last event of the recurring kind with this index.
    Recurs(usize),
    /// It sets a field that this step then changes.
    Sets(Place),
    /// It is among the events with the highest rank.
    Ranked,
}

impl Reason {
    /// Returns the event that receives the step's message.
    pub(super) fn receipt(self) -> Option<Place> {
        if let Reason::Sent(receipt) = self { Some(receipt) } else { None }
    }

    /// Whether the step makes a decision that the violation is about.
    pub(super) fn is_decision(self) -> bool {
        matches!(self, Reason::Violation | Reason::Conflict | Reason::Served(_) | Reason::Answered(_))
    }

    /// Whether the step makes such a decision, or provides its data.
    pub(super) fn is_central(self) -> bool {
        self.is_decision() || matches!(self, Reason::Changed | Reason::Sent(_) | Reason::Elected)
    }

    pub(super) fn weight(self, failure: &Failure<'_>, place: Place) -> Weight {
        match self {
            Reason::EarlyAcknowledgement => Weight::Cause,
            Reason::Served(_) if is_deposed(failure, place) => Weight::Stale,
            Reason::Served(_) => Weight::Key,
            Reason::Conflict if place != failure.shown => Weight::Key,
            Reason::Violation | Reason::Conflict | Reason::Returned(_) | Reason::Sent(_) => Weight::Involved,
            Reason::Answered(_) => Weight::Involved,
            Reason::Fault if failure.acknowledgement.as_ref().is_some_and(|early| early.crash == place) => {
                Weight::Involved
            }
            _ => Weight::Step,
        }
    }
}

/// Events that are always shown. Those without a reason are not numbered.
pub(super) type Chosen = BTreeMap<Place, Vec<Reason>>;

/// Whether an operation only reads, by its name, or by those of its parts.
pub(super) fn reads(operation: &Operation) -> bool {
    operation.asked.split(", ").all(|part| matches!(part.split(' ').next(), Some("get" | "read" | "download")))
}

/// The culprit, the latest operations of the counterexample, and the last update that precedes the
/// culprit in a valid order: a minimal counterexample may omit the write whose value was expected.
pub(super) fn involved(recording: &Recording) -> Vec<&Operation> {
    let all = || recording.operations.iter();
    let mut found: Vec<&Operation> = all().filter(|operation| operation.part == Some(Part::Culprit)).collect();
    let message = recording.violation().and_then(|violation| violation.story.first()).map_or("", String::as_str);
    let apart = |letter: char| !letter.is_alphanumeric();
    let is_named =
        |update: &&Operation| message.split(apart).any(|word| Some(word) == update.asked.rsplit(apart).next());
    let updates = all().filter(|update| update.order.is_some() && !reads(update));
    found.extend(updates.max_by_key(|update| update.order).filter(is_named));
    for operation in all().rev().filter(|operation| operation.part.is_some()) {
        if found.len() < OPERATIONS && !found.iter().any(|other| other.id == operation.id) {
            found.push(operation);
        }
    }
    found.extend(expected_writes(recording));
    found.compact_sort_by_key(|operation| operation.from);
    found.dedup_by_key(|operation| operation.from);
    found
}

/// Returns the write of each value that the culprit could have read.
fn expected_writes(recording: &Recording) -> Vec<&Operation> {
    let culprit = recording.operations.iter().find(|operation| operation.part == Some(Part::Culprit));
    let Some(culprit) = culprit.filter(|culprit| reads(culprit)) else { return Vec::new() };
    recording.expected.iter().filter_map(|value| write_of(recording, culprit, value)).take(OPERATIONS).collect()
}

/// Returns the last operation that may have written a value to the key of a read.
pub(super) fn write_of<'a>(recording: &'a Recording, read: &Operation, value: &str) -> Option<&'a Operation> {
    let key = read.asked.split(' ').nth(1);
    let mut earlier = recording.operations.iter().filter(|other| Some(other.from) < read.to && !reads(other));
    earlier.rfind(|other| {
        let words = Vec::from_iter(other.asked.split([' ', '→']));
        other.fate != Fate::Failed
            && matches!(words[..], ["put" | "write" | "cas", own, .., last] if Some(own) == key && last == value)
    })
}

/// The events that the violation names, and those of its operations.
pub(super) fn named(failure: &Failure<'_>) -> Chosen {
    let mut chosen = Chosen::new();
    if !failure.is_at_deadline() {
        add(&mut chosen, failure.shown, Reason::Violation);
    }
    if let Some(early) = &failure.acknowledgement {
        add(&mut chosen, early.event, Reason::EarlyAcknowledgement);
        add(&mut chosen, early.crash, Reason::Fault);
        if early.write != early.event {
            add(&mut chosen, early.write, Reason::LostWrite(early.crash));
        }
        if failure.kind(early.receipt) != "answer" {
            add(&mut chosen, early.receipt, Reason::Ranked);
        }
    }
    failure.violation.against.iter().for_each(|place| add(&mut chosen, *place, Reason::Conflict));
    for (index, operation) in failure.operations.iter().enumerate() {
        add_operation(failure, index, operation, &mut chosen);
    }
    chosen
}

/// The last message of the same type from each peer, before the one of an event.
/// A node counts such responses towards a quorum without reporting a change of its state.
pub(super) fn quorum(failure: &Failure<'_>, place: Place) -> Vec<Place> {
    let last = failure.recording.event(place);
    let alike = |place: &Place| {
        let event = failure.recording.event(*place);
        event.label == last.label && !event.routine && !event.detail.contains("\"effects\":")
    };
    let counts = !failure.is_at_deadline() && last.from.is_some() && !last.detail.contains("\"packet\":");
    // Responses of an earlier epoch belong to another quorum.
    let epoch = failure.recording.fields.find("epoch");
    let keeps_epoch = |place: &Place| failure.recording.changes_of(*place).iter().all(|it| Some(it.field) != epoch);
    let recent = failure.before(last.lane, place).take(if counts { RECENT } else { 0 });
    let mut peers = Vec::new();
    let is_new = |place: &Place| {
        let from = failure.recording.event(*place).from.filter(|from| !peers.contains(from));
        from.inspect(|from| peers.push(*from)).is_some()
    };
    recent.take_while(keeps_epoch).filter(alike).filter(is_new).take(QUORUM).collect()
}

pub(super) fn add(chosen: &mut Chosen, place: Place, reason: Reason) {
    let reasons = chosen.entry(place).or_default();
    if !reasons.contains(&reason) {
        reasons.push(reason);
    }
}

pub(super) fn elects(recording: &Recording, change: &Change) -> bool {
    recording.fields.word(change.field) == "role" && recording.values.word(change.value) == "leader"
}

fn is_deposed(failure: &Failure<'_>, place: Place) -> bool {
    super::lanes::successor(failure, failure.recording.event(place).lane, place).is_some()
}

fn add_operation(failure: &Failure<'_>, index: usize, operation: &Operation, chosen: &mut Chosen) {
    if operation.from > failure.shown {
        return;
    }
    let end = operation.to.filter(|end| *end <= failure.shown);
    // The arrival at a node says all that the invocation does, and also where the request went.
    let arrives = |place: &Place| {
        let event = failure.recording.event(*place);
        let id = event.operation.as_deref().and_then(|id| id.split('.').next());
        failure.kind(*place) == "request" && id == Some(&operation.id) && !event.detail.contains("\"reject ")
    };
    let mut arrivals = (operation.from.0..=end.unwrap_or(failure.shown).0).map(Place).filter(arrives);
    let arrival = chosen.entry(arrivals.next().unwrap_or(operation.from)).or_default();
    // Nothing else may show an operation that is still in progress.
    let is_accused = failure.violation.signature.starts_with("invariant/");
    if end.is_none() && arrival.is_empty() && (is_accused || expected_writes(failure.recording).contains(&operation)) {
        arrival.push(Reason::Ranked);
    }
    if operation.part == Some(Part::Culprit) {
        arrivals.next_back().into_iter().for_each(|retry| add(chosen, retry, Reason::Ranked));
    }
    let Some(end) = end else { return };
    add(chosen, end, Reason::Returned(index));
    let on_node = |place: &Place| failure.recording.lane(failure.recording.event(*place).lane).kind == LaneKind::Node;
    if let Some(served) = failure.sender(end).filter(on_node).filter(|_| operation.fate == Fate::Ok) {
        // The checker may reject a correct read, because a stale one has preceded it.
        match end == failure.shown || (reads(operation) && is_deposed(failure, served)) {
            true => add(chosen, served, Reason::Served(index)),
            false => drop(chosen.entry(served).or_default()),
        }
    }
}

/// The effective faults before the violation. A `campaign` only replaces an election timeout,
/// and a `client-request` the end of a client's pause.
pub(super) fn before_violation<'a>(failure: &Failure<'a>) -> impl Iterator<Item = &'a Band> {
    let (shown, ineffective) = (failure.shown, failure.ineffective_faults);
    let faults = failure.recording.faults.iter().filter(move |band| band.event <= shown);
    let faults = faults.filter(|band| !["campaign", "client-request"].contains(&band.kind.as_str()));
    faults.filter(|band| !ineffective.contains(&band.event))
}

/// Orders the faults of programs, whose traces show no data. Those come first that were active
/// since the `first` decisive event, hit one of `lanes`, or destroyed data; of equal ones, the
/// latest.
pub(super) fn program_faults<'a>(failure: &Failure<'a>, first: Place, lanes: &[LaneAt]) -> Vec<&'a Band> {
    let recording = failure.recording;
    let since = recording.event(first).at;
    let mut bands: Vec<&Band> = before_violation(failure).collect();
    let weight = |band: &Band| {
        let active = band.to.is_none_or(|to| to >= since);
        let hits = super::faults::targets(recording, band).iter().any(|lane| lanes.contains(lane));
        let destroys = recording.event(band.event).detail.contains("\"loses\":");
        // A program loses its memory for good, and a test may notice that much later.
        let restarts = ends_processes(&band.kind);
        2 * u8::from(active) + 2 * u8::from(hits) + u8::from(destroys) + 3 * u8::from(restarts)
    };
    bands.compact_sort_by_key(|band| std::cmp::Reverse((weight(band), band.event)));
    // A series of restarts would otherwise displace the only pause.
    let is_first = |band: &&Band| {
        let alike = bands.iter().find(|other| other.kind == band.kind && other.on == band.on);
        alike.is_some_and(|first| first.event == band.event)
    };
    let (distinct, repeated): (Vec<_>, Vec<_>) = bands.iter().copied().partition(is_first);
    [distinct, repeated].concat()
}

/// The crashes and pauses of a fault. One that waits for a number of effects stops its node in a
/// later event.
pub(super) fn stops<'a>(failure: &Failure<'a>, band: &Band) -> Vec<&'a Down> {
    let stop = |lane: &LaneAt| {
        let next = failure.recording.down.iter().find(|down| down.lane == *lane && down.event >= band.event)?;
        let waits = band.what.contains("after-effects = ") && failure.kind(next.event) != "fault";
        (next.event == band.event || waits && next.event <= failure.shown).then_some(next)
    };
    band.on.iter().filter_map(stop).collect()
}

pub(super) fn add_fault(failure: &Failure<'_>, band: &Band, chosen: &mut Chosen) {
    let recording = failure.recording;
    add(chosen, band.event, Reason::Fault);
    for (nth, down) in stops(failure, band).into_iter().enumerate() {
        add(chosen, down.event, Reason::Fault);
        // If a whole cluster stops, one node stands for all. Services differ, and have names.
        let is_replica = failure.name(down.lane).strip_prefix('n').is_some_and(|rest| rest.parse::<u32>().is_ok());
        if nth > 0 && is_replica && band.on.len() > 2 && down.lane != recording.event(failure.shown).lane {
            continue;
        }
        if let Some(write) = lost_write(failure, down.lane, down.event).filter(|_| failure.acknowledgement.is_none()) {
            add(chosen, write, Reason::LostWrite(down.event));
        }
        let acts = |place: &Place| {
            let event = recording.event(*place);
            let idle = down.why == Stop::Pause && event.routine;
            // A node that was paused within an event completes it when the fault ends.
            let completes = event.cause == Some(band.event) && event.detail.contains("{\"send\":");
            completes || event.lane == down.lane && !recording.passes(event) && !idle
        };
        // If the crash is the violation, only the restart shows what was lost.
        let last = if down.event == failure.shown { recording.events.len() as u32 - 1 } else { failure.shown.0 };
        let Some(back) = (down.event.0 + 1..=last).map(Place).find(acts) else { continue };
        match down.why {
            // Of several restarts of a node, the last one matters, and any after a loss of data.
            Stop::Crash if is_repeated(failure, down) => {}
            Stop::Crash => add(chosen, back, Reason::Restart),
            Stop::Pause => add(chosen, back, Reason::Resumed),
        }
    }
}

fn is_repeated(failure: &Failure<'_>, crash: &Down) -> bool {
    let again = |later: &Down| later.lane == crash.lane && later.why == Stop::Crash && later.event > crash.event;
    !failure.recording.event(crash.event).detail.contains("\"loses\":")
        && failure.recording.down.iter().any(|later| again(later) && later.event <= failure.shown)
}

/// The records of a node that an event destroyed before they were synced.
pub(super) fn unsynced<'a>(line: &'a Value, node: &'a str) -> impl Iterator<Item = &'a Value> {
    let losses = effects(line).iter().filter(move |effect| effect["loses"] == node);
    losses.filter_map(|loss| loss["unsynced"].as_array()).flatten()
}

/// The event that wrote the last record that a crash destroyed.
fn lost_write(failure: &Failure<'_>, lane: LaneAt, crash: Place) -> Option<Place> {
    let line = failure.recording.line(failure.recording.event(crash));
    writer_of(failure, lane, crash, unsynced(&line, failure.name(lane)).last()?)
}

/// The event that wrote a record which a crash destroyed. A restart has no unsynced records.
pub(super) fn writer_of(failure: &Failure<'_>, lane: LaneAt, crash: Place, record: &Value) -> Option<Place> {
    let write = format!("{{\"write\":{record}");
    let writes = |place: &Place| failure.recording.event(*place).detail.contains(&write);
    failure
        .before(lane, Place(crash.0 + 1))
        .find(|place| writes(place) || failure.kind(*place) == "boot")
        .filter(writes)
}
