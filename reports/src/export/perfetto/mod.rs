//! Timelines for Perfetto, in Chrome's JSON trace format.
//!
//! The format: <https://docs.google.com/document/d/1CvAClvFfyA5R-PhYUmn5OOQtYMH4h6I0nSsKchNAySU>.

mod points;
mod spans;

use serde_json::{Map, Value, json};
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::sorted;
use shaketable_sim::base::time::Instant;

use super::view::View;
use crate::recording::{LaneAt, LaneKind, Place, Recording};

/// Length of an event in the timeline, in nanoseconds. Events take no time, but arrows need
/// something to begin and end in.
const MOMENT: u64 = 1_000;

/// Writes a timeline for Perfetto, in Chrome's JSON trace format.
///
/// Rows:
///
/// - Each node is a process with three threads: its roles (`leader, epoch 3`), interrupted while it
///   is down; the selected events, with everything known about them as arguments; and pauses.
/// - Clients share one process and have two threads each: operations, and events.
/// - Active faults are a process.
/// - Counters show the number of messages in flight, of those that arrived or were dropped, and how
///   much each node knows to be decided.
/// - Messages are arrows (*flows*) from the event that sent them to their arrival, if both are
///   selected. Lost, dropped and held messages are marks, and so is the violation.
///
/// Times:
///
/// - Spans are cut at the first and the last selected event, or at the end of the run if all events
///   are selected. Their arguments have the real times.
/// - An event is drawn for a microsecond. Events of a node that are closer than that follow each
///   other in their order, and those that are drawn late have their real time in `at_ns`.
/// - A fault without a known end is drawn as an event, because it may have been over at once.
pub fn perfetto(recording: &Recording, places: &[Place]) -> Value {
    let view = View::new(recording, places);
    let mut sheet = Sheet::new(&view);
    if !view.places.is_empty() {
        sheet.roles();
        sheet.stops();
        sheet.faults();
        sheet.operations();
        sheet.events();
        sheet.marks();
        sheet.counters();
    }
    let about = &recording.about;
    let outcome = recording.outcome.as_ref();
    let mut trace = json!({
        "displayTimeUnit": "ns",
        "otherData": {
            "tool": about.tool,
            "scenario": about.scenario,
            "protocol": about.protocol,
            "seed": about.seed.to_string(),
            "verdict": outcome.map(|outcome| &outcome.verdict),
            "digest": outcome.map(|outcome| &outcome.digest),
        },
    });
    // `json!` would copy every event.
    trace["traceEvents"] = Value::Array(sheet.finish());
    trace
}

/// A row of the timeline: a process and a thread.
type Row = (u32, u32);

/// A timeline that is being written.
struct Sheet<'v, 'r> {
    view: &'v View<'r>,
    /// Beginning of the timeline, in nanoseconds.
    from: u64,
    /// End of the timeline, in nanoseconds.
    to: u64,
    rows: sorted::Map<Row, String>,
    lines: Vec<(u64, Value)>,
}

impl<'v, 'r> Sheet<'v, 'r> {
    fn new(view: &'v View<'r>) -> Sheet<'v, 'r> {
        let recording = view.recording;
        let at = |place: Option<&Place>| place.map_or(0, |place| recording.event(*place).at.as_nanos());
        let (mut from, mut last) = (at(view.places.first()), at(view.places.last()));
        if view.places.len() == recording.events.len() {
            from = 0;
            last = last.max(recording.outcome.as_ref().map_or(0, |outcome| outcome.end.as_nanos()));
        }
        Sheet { view, from, to: last + MOMENT, rows: sorted::Map::new(), lines: Vec::new() }
    }

    /// Adds an entry at a point in time.
    fn line(&mut self, phase: &str, row: Row, at: u64, name: &str, more: Value) {
        let mut line = Map::new();
        line.insert("ph".to_owned(), json!(phase));
        line.insert("name".to_owned(), json!(name));
        line.insert("pid".to_owned(), json!(row.0));
        line.insert("tid".to_owned(), json!(row.1));
        line.insert("ts".to_owned(), micros(at));
        if let Value::Object(more) = more {
            line.extend(more);
        }
        self.lines.push((at, Value::Object(line)));
    }

    /// Adds a span, cut to the timeline.
    fn span(&mut self, row: Row, (from, to): (u64, u64), name: &str, kind: &str, args: Value) {
        if from <= self.to && to >= self.from {
            let (from, to) = (from.max(self.from), to.min(self.to));
            self.line("X", row, from, name, json!({ "dur": micros(to - from), "cat": kind, "args": args }));
        }
    }

    /// The end of a span, which is the end of the timeline if it has none.
    fn end(&self, to: Option<Instant>) -> u64 {
        to.map_or(self.to, Instant::as_nanos)
    }

    /// Returns a row of a node or client, and names it.
    fn row(&mut self, lane: LaneAt, of: Of) -> Row {
        let (name, kind) = (&self.view.recording.lane(lane).name, self.view.lane_kind(lane));
        let (row, name) = match (kind, of) {
            (LaneKind::Node, Of::Spans) => ((lane.0 + 1, 1), "role".to_owned()),
            (LaneKind::Node, Of::Events) => ((lane.0 + 1, 2), "events".to_owned()),
            (LaneKind::Node, Of::Pauses) => ((lane.0 + 1, 3), "paused".to_owned()),
            (LaneKind::Client, Of::Spans | Of::Pauses) => ((self.process(CLIENTS), 2 * lane.0 + 1), name.clone()),
            (LaneKind::Client, Of::Events) => ((self.process(CLIENTS), 2 * lane.0 + 2), format!("{name} events")),
            (LaneKind::World, _) => ((self.process(FAULTS), 1), "faults".to_owned()),
        };
        self.rows.get_or_insert_with(row, || name);
        row
    }

    /// Process id of a row that belongs to no node.
    fn process(&self, which: u32) -> u32 {
        self.view.recording.lanes.len() as u32 + which
    }

    /// All entries in the order of time, after those that name the rows.
    fn finish(mut self) -> Vec<Value> {
        let nodes = self.view.recording.lanes.len() as u32;
        let mut named = Vec::new();
        let mut name = |what: &str, row: Row, key: &str, value: Value| {
            named.push(json!({ "ph": "M", "name": what, "pid": row.0, "tid": row.1, "ts": 0, "args": { key: value } }));
        };
        let mut last = None;
        for (row, thread) in self.rows.iter() {
            if last.replace(row.0) != Some(row.0) {
                let (process, order) = match row.0.checked_sub(nodes + 1).map(|which| which + 1) {
                    Some(FAULTS) => ("faults", 0),
                    Some(NETWORK) => ("network", nodes + 1),
                    Some(_) => ("clients", nodes + 2),
                    None => (self.view.recording.lane(LaneAt(row.0 - 1)).name.as_str(), row.0),
                };
                name("process_name", (row.0, 0), "name", json!(process));
                name("process_sort_index", (row.0, 0), "sort_index", json!(order));
            }
            if row.1 > 0 {
                name("thread_name", *row, "name", json!(thread));
                name("thread_sort_index", *row, "sort_index", json!(row.1));
            }
        }
        self.lines.compact_sort_by_key(|(at, _)| *at);
        named.extend(self.lines.into_iter().map(|(_, line)| line));
        named
    }
}

/// Purpose of a row that belongs to a node or client.
#[derive(Clone, Copy)]
enum Of {
    /// Roles of a node, or operations of a client.
    Spans,
    Events,
    Pauses,
}

/// Processes that are not nodes.
const FAULTS: u32 = 1;
const NETWORK: u32 = 2;
const CLIENTS: u32 = 3;

/// Converts nanoseconds to microseconds. Readers multiply by a thousand, and some of them truncate,
/// so the number must never be too small: adjacent slices would overlap.
fn micros(nanos: u64) -> Value {
    let micros = nanos as f64 / 1_000.0;
    let cut = (micros * 1_000.0) as u64;
    json!(if cut < nanos { micros.next_up() } else { micros })
}

#[cfg(test)]
mod tests {
    use super::micros;

    #[test]
    fn microseconds_are_the_same_nanoseconds_whether_readers_round_or_cut() {
        for nanos in (0..200_000).chain((0..200_000).map(|step| 19_000_000_000 + 7 * step)) {
            let micros = micros(nanos).as_f64().unwrap();
            assert_eq!(((micros * 1_000.0) as u64, (micros * 1_000.0).round() as u64), (nanos, nanos));
        }
    }
}
