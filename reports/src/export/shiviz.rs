//! Logs with vector clocks for ShiViz.

use std::fmt::Write;

use serde_json::{Map, Value, json};
use shaketable_text::recording::{Event, LaneAt, Place, Recording};

use super::view::{View, short};

/// The regular expression with which ShiViz parses the output of [`shiviz()`].
pub const SHIVIZ_PARSER: &str = r"(?<host>\S*) (?<clock>{.*})\n(?<event>.*)";

/// Host of messages that were dropped or held.
const NETWORK: &str = "network";

/// Writes a log for ShiViz. It opens with the two lines that ShiViz expects of a file:
/// [`SHIVIZ_PARSER`], and an empty delimiter of executions. An event has two lines: its host with a
/// vector clock, `HOST {"HOST":1}`, and what happened.
///
/// - The hosts are the lanes. Messages that were dropped or held are on the host `network`, because
///   their receivers know nothing of them.
/// - An event happens after its cause, after the event that sent the message it handles, and after
///   all earlier events of its host.
/// - Clocks count only selected events, but causality passes through all events.
pub fn shiviz(recording: &Recording, places: &[Place]) -> String {
    let view = View::new(recording, places);
    let host = |event: &Event| match recording.passes(event) {
        true => recording.lanes.len(),
        false => event.lane.0 as usize,
    };
    let name = |host: usize| if host < recording.lanes.len() { view.lane_name(LaneAt(host as u32)) } else { NETWORK };
    let mut hosts = vec![vec![0_u64; recording.lanes.len() + 1]; recording.lanes.len() + 1];
    let mut clocks: Vec<Vec<u64>> = Vec::with_capacity(recording.events.len());
    let mut log = format!("{SHIVIZ_PARSER}\n\n");
    for (place, event) in recording.placed() {
        let host = host(event);
        let mut clock = hosts[host].clone();
        let before = [event.cause, view.origin(place).map(|origin| origin.event)];
        for before in before.into_iter().flatten() {
            clock.iter_mut().zip(&clocks[before.0 as usize]).for_each(|(mine, theirs)| *mine = (*mine).max(*theirs));
        }
        if view.wants(place) {
            clock[host] += 1;
            let known = clock.iter().enumerate().filter(|(_, count)| **count > 0);
            let known: Map<String, Value> = known.map(|(host, count)| (name(host).to_owned(), json!(count))).collect();
            let text = describe(&view, place, event);
            writeln!(log, "{} {}\n{text}", name(host), Value::Object(known)).expect("a string takes any text");
        }
        hosts[host].clone_from(&clock);
        clocks.push(clock);
    }
    log
}

/// Describes what happened, on one line.
fn describe(view: &View<'_>, place: Place, event: &Event) -> String {
    let mut told = format!("{} {}{}", event.at, view.happened(event), view.arrival_note(event));
    if let Some(became) = view.new_state(place) {
        told += &format!(" · {became}");
    }
    for lost in view.lost(place) {
        told += &format!(" · {} to {} lost", view.recording.labels.word(lost.label), view.lane_name(lost.to));
    }
    if let Some(violation) = view.violation(place) {
        told += &format!(" · VIOLATION {}", violation.signature);
    }
    short(&told, 400)
}
