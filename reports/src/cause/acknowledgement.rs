//! Finds the acknowledgement of an unsynced write on which a violation rests.
//!
//! Correct protocols lose unsynced records too: Paxos never syncs its decisions, and a leader of
//! Raft replicates an entry while it syncs. So an event is accused only if it answers the request
//! for its write, and if the violation is about that answer.

use std::iter::successors;

use serde_json::Value;

use super::decisive::{unsynced, writer_of};
use super::{Failure, effects, notes};
use crate::recording::{Place, Stop};

/// The number of the latest crashes that are examined.
const CRASHES: usize = 200;

/// A client's response is at most this many events from the acknowledgement that completes it.
const DEPTH: usize = 3;

/// A response that precedes the sync of its write, which a crash then destroys.
pub(super) struct EarlyAcknowledgement {
    pub(super) event: Place,
    pub(super) crash: Place,
    pub(super) record: Value,
    /// The name of the response.
    pub(super) response: String,
}

pub(super) fn find(failure: &Failure<'_>) -> Option<EarlyAcknowledgement> {
    let recording = failure.recording;
    let returns = failure.operations.iter().filter_map(|operation| operation.to);
    let causes =
        |anchor| successors(Some(anchor), |place: &Place| failure.sender(*place).or(recording.event(*place).cause));
    let anchors = failure.violation.against.iter().copied().chain(returns);
    let needed: Vec<(usize, Place)> = anchors.flat_map(|anchor| causes(anchor).take(DEPTH).enumerate()).collect();

    let mut found = Vec::new();
    let crashes = recording.down.iter().rev().filter(|down| down.why == Stop::Crash && down.event <= failure.shown);
    for down in crashes.take(CRASHES) {
        let crash = recording.line(recording.event(down.event));
        for record in unsynced(&crash, failure.name(down.lane)) {
            let Some(event) = writer_of(failure, down.lane, down.event, record) else { continue };
            let line = recording.line(recording.event(event));
            let Some((response, body)) = early_response(&line, record) else { continue };
            // The other members of a quorum have sent the same response as its last one.
            let is_in_quorum = |(_, place): &(usize, Place)| {
                event < *place && !body.is_null() && recording.line(recording.event(*place))["body"] == *body
            };
            let is_involved =
                failure.operations.iter().any(|it| record.to_string().contains(&format!("\"{}\"", it.id)));
            let direct = needed.iter().filter(|(_, place)| *place == event).map(|(depth, _)| *depth).min();
            let distance = direct.or((is_involved || needed.iter().any(is_in_quorum)).then_some(DEPTH));
            let early = || EarlyAcknowledgement {
                event,
                crash: down.event,
                record: record.clone(),
                response: response.to_owned(),
            };
            found.extend(distance.map(|distance| (distance, early())));
        }
    }
    found.into_iter().min_by_key(|(distance, _)| *distance).map(|(_, early)| early)
}

/// Returns the name and the body of the response with which an event vouches for a record. Effects
/// that wait for a sync are not in its line.
fn early_response<'a>(line: &'a Value, record: &Value) -> Option<(&'a str, &'a Value)> {
    if line["kind"] == "request" && notes(line, "reply ").next().is_some() {
        return Some(("its reply", &Value::Null));
    }
    // Without a sync, nothing says that the record has to be durable.
    notes(line, "sync, and then:").next()?;
    let later = effects(line).iter().skip_while(|effect| effect.get("write") != Some(record)).skip(1);
    let mut sends =
        later.take_while(|effect| effect.get("write").is_none()).filter(|effect| effect.get("send").is_some());
    // A message that has other receivers, or that carries the data, passes the write on.
    let replicates = |send: &Value| {
        effects(line).iter().filter(|other| other["msg"] == send["msg"]).count() > 1 || carries(&send["body"], record)
    };
    let response = sends.find(|send| [&line["from"], &line["node"]].contains(&&send["send"]) && !replicates(send))?;
    Some((response["msg"].as_str()?, &response["body"]))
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
