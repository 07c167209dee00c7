//! Finds the acknowledgement of an unsynced write on which a violation rests.
//!
//! Correct protocols lose unsynced records too: Paxos never syncs its decisions, and a leader of
//! Raft replicates an entry while it syncs. So a message is accused only if it lies on the causal
//! path to the violation, and if it answers a request and vouches for the lost record.

use std::iter::successors;

use serde_json::Value;

use super::decisive::{unsynced, writer_of};
use super::{Failure, effects, notes};
use crate::recording::{LaneAt, Place, Stop};

/// The number of the latest crashes that are examined.
const CRASHES: usize = 200;

/// A client's response is at most this many events from the acknowledgement that completes it.
const DEPTH: usize = 3;

/// The most earlier messages that count towards one quorum.
const QUORUM: usize = 200;

/// A response that precedes the sync of its write, which a crash then destroys.
pub(super) struct EarlyAcknowledgement {
    pub(super) event: Place,
    /// The event that wrote the record. It may be the same one.
    pub(super) write: Place,
    pub(super) receipt: Place,
    pub(super) crash: Place,
    pub(super) record: Value,
    /// The name of the response.
    pub(super) response: String,
}

/// A message on the causal path.
struct Link {
    sent: Place,
    receipt: Place,
    /// The event on the path that completes a quorum with it, unless that is its own receipt.
    completed_by: Option<Place>,
}

pub(super) fn find(failure: &Failure<'_>) -> Option<EarlyAcknowledgement> {
    let recording = failure.recording;
    let crashes = recording.down.iter().rev().filter(|down| down.why == Stop::Crash && down.event <= failure.shown);
    let mut losses = Vec::new();
    for down in crashes.take(CRASHES) {
        for record in unsynced(&recording.line(recording.event(down.event)), failure.name(down.lane)) {
            let write = writer_of(failure, down.lane, down.event, record);
            losses.extend(write.map(|write| (write, down.event, record.clone())));
        }
    }
    if losses.is_empty() {
        return None;
    }
    path(failure).iter().find_map(|link| {
        let (write, crash, record) = losses.iter().find(|(write, crash, record)| {
            (*write..=*crash).contains(&link.sent)
                && failure.lane(*write) == failure.lane(link.sent)
                && vouches(failure, link, *write, record)
        })?;
        let name = recording.event(link.receipt).label.filter(|_| failure.kind(link.receipt) != "answer");
        let response = name.map_or("its reply", |name| recording.labels.word(name)).to_owned();
        let (event, receipt, write, crash) = (link.sent, link.receipt, *write, *crash);
        Some(EarlyAcknowledgement { event, write, receipt, crash, record: record.clone(), response })
    })
}

/// Returns the event that sent what an event receives, even if a node has sent it to itself.
fn sent(failure: &Failure<'_>, receipt: Place) -> Option<Place> {
    match failure.kind(receipt) {
        "own" => failure.recording.event(receipt).cause,
        "message" | "answer" => failure.sender(receipt),
        _ => None,
    }
}

/// Returns the messages that lead to the events of the violation, the nearest first.
fn path(failure: &Failure<'_>) -> Vec<Link> {
    let (recording, against) = (failure.recording, &failure.violation.against);
    let link = |receipt: Place, completed_by| Some(Link { sent: sent(failure, receipt)?, receipt, completed_by });
    let label = |place: Place| recording.event(place).label;
    let mut links = Vec::new();
    // The violation contradicts what such an event has told its peer, if it has told it one thing.
    for event in against {
        let receipts = (event.0..=failure.shown.0).map(Place).filter(|it| sent(failure, *it) == Some(*event));
        let receipts = Vec::from_iter(receipts.filter(|it| Some(failure.lane(*it)) == recording.event(*event).from));
        let only = receipts.first().filter(|first| receipts.iter().all(|other| label(*other) == label(**first)));
        links.extend(only.and_then(|receipt| link(*receipt, None)));
    }
    let causes =
        |anchor| successors(Some(anchor), |place: &Place| failure.sender(*place).or(recording.event(*place).cause));
    let anchors = against.iter().copied().chain(failure.operations.iter().filter_map(|operation| operation.to));
    let anchors = Vec::from_iter(anchors);
    let at_depth = |depth| anchors.iter().filter_map(move |anchor| causes(*anchor).nth(depth));
    let needed = Vec::from_iter((0..DEPTH).flat_map(at_depth).filter(|place| sent(failure, *place).is_some()));
    links.extend(needed.iter().filter_map(|receipt| link(*receipt, None)));
    for last in needed.into_iter().filter(|place| failure.kind(*place) != "answer") {
        let alike = failure.before(failure.lane(last), last).filter(|earlier| label(*earlier) == label(last));
        links.extend(alike.take(QUORUM).filter_map(|receipt| link(receipt, Some(last))));
    }
    links
}

/// Returns whether a message claims that a record is durable. Effects that wait for a sync are not
/// in the line of the event that has requested them.
fn vouches(failure: &Failure<'_>, link: &Link, write: Place, record: &Value) -> bool {
    let recording = failure.recording;
    let [line, received] = [link.sent, link.receipt].map(|place| recording.line(recording.event(place)));
    if received["kind"] == "answer" {
        return write == link.sent && line["kind"] == "request";
    }
    let is_involved = || failure.operations.iter().any(|it| record.to_string().contains(&format!("\"{}\"", it.id)));
    let is_same = |last: Place| recording.line(recording.event(last))["body"] == received["body"];
    let is_response = line["kind"] != "synced" && [&line["from"], &line["node"]].contains(&&received["node"]);
    if !is_response || link.completed_by.is_some_and(|last| !is_same(last) && !is_involved()) {
        return false;
    }
    // A message with the data passes the write on, unless its type waits for the sync elsewhere.
    if received["body"].to_string().contains(&record.to_string()) || carries(&received["body"], record) {
        return link.completed_by.is_none() && waits_elsewhere(failure, failure.lane(link.sent), link.receipt);
    }
    let is_alike = |effect: &&Value| effect["msg"] == received["msg"];
    let later = effects(&line).iter().skip_while(|effect| effect.get("write") != Some(record)).skip(1);
    // Without a sync, nothing says that the record has to be durable.
    write == link.sent
        && notes(&line, "sync, and then:").next().is_some()
        && later.take_while(|effect| effect.get("write").is_none()).any(|effect| is_alike(&effect))
        && effects(&line).iter().filter(is_alike).count() == 1
}

/// Returns whether a sync of this node has released a message of the type that an event receives.
fn waits_elsewhere(failure: &Failure<'_>, lane: LaneAt, receipt: Place) -> bool {
    let label = failure.recording.event(receipt).label;
    let is_released = |sent: Place| failure.lane(sent) == lane && failure.kind(sent) == "synced";
    let mut alike = failure.recording.placed().filter(|(_, event)| event.label == label);
    alike.any(|(place, _)| sent(failure, place).is_some_and(is_released))
}

/// Returns whether a message contains a list of a record, such as its log entries.
fn carries(body: &Value, record: &Value) -> bool {
    match record {
        Value::Array(items) => {
            items.iter().any(|item| item.is_object() && body.to_string().contains(&item.to_string()))
        }
        Value::Object(fields) => fields.values().any(|field| carries(body, field)),
        _ => false,
    }
}
