//! Numbers the events that sent the offending messages. A check often fails at the receiver,
//! although the bug is in the sender.

use super::contents::body;
use super::decisive::{Chosen, Reason, quorum};
use super::{Failure, effects, writes};
use crate::recording::{LaneKind, Place};

/// A hosted crate handles one message in at most this many further events.
const RESUMPTIONS: usize = 4;

/// Returns each offending message with the event that sent it.
pub(super) fn find(failure: &Failure<'_>, chosen: &Chosen) -> Vec<(Place, Place)> {
    let recording = failure.recording;
    // A lack of progress has no offending message.
    if failure.violation.signature.starts_with("liveness") {
        return Vec::new();
    }
    let is_served = |reason: &Reason| matches!(reason, Reason::Served(_));
    let served = chosen.iter().find(|(_, reasons)| reasons.iter().any(is_served));
    let last = served.map_or(failure.shown, |(place, _)| *place);
    // An event that writes nothing acts on the node's earlier state.
    let sets_state = |(place, reasons): &(&Place, &Vec<Reason>)| {
        let event = recording.event(**place);
        !reasons.is_empty() && event.lane == recording.event(last).lane && writes(event)
    };
    let is_explained = |reason: &Reason| matches!(reason, Reason::Elected | Reason::LostWrite(_));
    let state = chosen.range(..=last).rfind(sets_state).filter(|(_, reasons)| !reasons.iter().any(is_explained));
    let mut messages: Vec<Place> =
        quorum(failure, failure.shown).into_iter().filter(|place| is_cited(failure, *place)).collect();
    messages.extend(state.map(|(place, _)| *place).filter(|place| *place != last));
    messages.push(last);
    messages.into_iter().filter_map(|message| Some((message, sender(failure, message)?))).collect()
}

/// Returns the messages on which these events act, each with the event that sent it.
pub(super) fn of_events(failure: &Failure<'_>, events: &[Place]) -> impl Iterator<Item = (Place, Place)> {
    events.iter().filter_map(|message| Some((*message, sender(failure, *message)?)))
}

/// Returns the message of an event with its sender, the message of that sender with its own, and so
/// on.
pub(super) fn chain(failure: &Failure<'_>, event: Place) -> impl Iterator<Item = (Place, Place)> {
    let link = |message: Place| Some((message, sender(failure, message)?));
    std::iter::successors(link(event), move |(_, by)| link(*by))
}

/// Returns the events whose handlers sent the messages of an event. They precede a sync.
pub(super) fn handlers(failure: &Failure<'_>, sent: Place) -> impl Iterator<Item = Place> {
    failure.senders.get(&sent).into_iter().flatten().copied().chain([sent])
}

/// Returns whether the violation cites a number that is in this message, but not in the last one.
fn is_cited(failure: &Failure<'_>, message: Place) -> bool {
    fn numbers(text: &str) -> impl Iterator<Item = &str> {
        text.split(|letter: char| !letter.is_alphanumeric()).filter(|word| word.parse::<u64>().is_ok())
    }
    let [own, last] = [message, failure.shown].map(|place| body(&failure.line(place), 200));
    let mut cited = failure.violation.story.iter().take(1).flat_map(|line| numbers(line));
    cited.any(|cited| numbers(&own).any(|one| one == cited) && numbers(&last).all(|one| one != cited))
}

/// Returns the event that began the work of a task which resumes after a sync, or at once.
pub(super) fn trigger(failure: &Failure<'_>, place: Place) -> Place {
    let resumes = |place: &Place| {
        let event = failure.recording.event(*place);
        let cause = event.cause.filter(|cause| failure.lane(*cause) == event.lane)?;
        let is_immediate = failure.kind(*place) == "timer" && failure.recording.event(cause).at == event.at;
        (is_immediate || failure.kind(*place) == "synced").then_some(cause)
    };
    // One sync follows another while a task is busy, and the first then says little.
    std::iter::successors(Some(place), resumes).take(RESUMPTIONS + 1).last().unwrap_or(place)
}

/// Returns the event that decided to send a message, which may then have waited for a sync.
fn sender(failure: &Failure<'_>, message: Place) -> Option<Place> {
    let recording = failure.recording;
    let message = trigger(failure, message);
    if !matches!(failure.kind(message), "message" | "own") || recording.event(message).detail.contains("\"packet\":") {
        return None;
    }
    let sent = failure.sender(message)?;
    // Without the details of the sync, only the event that began it is known.
    let began_sync = || recording.event(sent).cause.filter(|_| failure.kind(sent) == "synced");
    let decided = releaser(failure, sent, message).or_else(began_sync).unwrap_or(sent);
    (recording.lane(recording.event(decided).lane).kind == LaneKind::Node).then_some(decided)
}

/// Returns the handler of a message that a sync has released.
fn releaser(failure: &Failure<'_>, sync: Place, message: Place) -> Option<Place> {
    let (recording, handlers) = (failure.recording, failure.senders.get(&sync)?);
    let [sent, received] = [sync, message].map(|place| recording.line(recording.event(place)));
    let mut sends = effects(&sent).iter().filter(|effect| effect.get("send").is_some());
    let index = sends.position(|send| send["send"] == received["node"] && send["body"] == received["body"])?;
    handlers.get(index).copied()
}
