//! Timelines for Perfetto, in Chrome's JSON trace format.
//!
//! The format: <https://docs.google.com/document/d/1CvAClvFfyA5R-PhYUmn5OOQtYMH4h6I0nSsKchNAySU>.

mod points;
mod spans;

use serde_json::{Value, json};
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::sorted;
use shaketable_sim::base::time::Instant;
use shaketable_sim::trace::json::Writer;
use shaketable_text::recording::{LaneAt, LaneKind, Place, Recording};

use super::view::View;

/// Length of an event in the timeline, in nanoseconds. Events take no time, but arrows need
/// something to begin and end in.
const MOMENT: u64 = 1_000;

/// The amount of text that is passed on at once, in bytes.
const CHUNK: usize = 64 << 10;

/// Writes a timeline for Perfetto, in Chrome's JSON trace format. It can be very large, so
/// `write` receives it in parts.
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
pub fn perfetto(recording: &Recording, places: &[Place], write: &mut dyn FnMut(&str)) {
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
    let trace = json!({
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
    let mut out = Writer::default();
    add_members(&trace, out.char('{')).raw(",\"traceEvents\":[");
    sheet.entries.compact_sort_by_key(|(at, _)| *at);
    // Every entry has a row, so each follows a name.
    out.raw(&Vec::from_iter(sheet.names().iter().map(Value::to_string)).join(","));
    for (at, entry) in &sheet.entries {
        sheet.write(*at, entry, &mut out);
        if out.position() >= CHUNK {
            write(out.as_str());
            out.clear();
        }
    }
    write(out.raw("]}\n").as_str());
}

/// A row of the timeline: a process and a thread.
type Row = (u32, u32);

/// An entry of the timeline. Those of which there are many get their text when they are written.
enum Entry {
    Text(Box<str>),
    /// By its index.
    Operation(usize),
    /// The slice of an event, with the ends of its arrows.
    Event(Place),
    /// The mark of a message that was dropped or held, or of the heal.
    Mark(Place),
    /// The value of the counter of a process.
    Counter(u32, i64),
}

/// A timeline that is being written.
struct Sheet<'v, 'r> {
    view: &'v View<'r>,
    /// Beginning of the timeline, in nanoseconds.
    from: u64,
    /// End of the timeline, in nanoseconds.
    to: u64,
    rows: sorted::Map<Row, String>,
    /// Each with its time.
    entries: Vec<(u64, Entry)>,
    /// The sending event and the arrival of each arrow, sorted.
    arrows: Vec<(Place, Place)>,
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
        Sheet { view, from, to: last + MOMENT, rows: sorted::Map::new(), entries: Vec::new(), arrows: Vec::new() }
    }

    /// Adds an entry at a point in time.
    fn line(&mut self, phase: &str, row: Row, at: u64, name: &str, more: Value) {
        let mut out = Writer::default();
        add_members(&more, begin(phase, row, at, name, &mut out).char(',')).char('}');
        self.entries.push((at, Entry::Text(out.as_str().into())));
    }

    /// Adds a span, cut to the timeline.
    fn span(&mut self, row: Row, span: (u64, u64), name: &str, kind: &str, args: Value) {
        let (Some(span), mut out) = (self.cut(span), Writer::default()) else { return };
        begin_slice(row, span, name, kind, &mut out).raw(&args.to_string()).char('}');
        self.entries.push((span.0, Entry::Text(out.as_str().into())));
    }

    /// Returns the part of a span that is within the timeline.
    fn cut(&self, (from, to): (u64, u64)) -> Option<(u64, u64)> {
        (from <= self.to && to >= self.from).then(|| (from.max(self.from), to.min(self.to)))
    }

    fn write(&self, at: u64, entry: &Entry, out: &mut Writer) {
        match *entry {
            Entry::Text(ref text) => out.raw(text),
            Entry::Operation(index) => self.write_operation(&self.view.recording.operations[index], out),
            Entry::Event(place) => self.write_event(place, at, out),
            Entry::Mark(place) => self.write_mark(place, at, out),
            Entry::Counter(process, value) => {
                let name = if process == self.process(NETWORK) { "messages in flight" } else { "commit" };
                begin("C", (process, 0), at, name, out)
                    .raw(",\"args\":{")
                    .string(name)
                    .char(':')
                    .value(&value)
                    .raw("}}")
            }
        };
    }

    /// The end of a span, which is the end of the timeline if it has none.
    fn end(&self, to: Option<Instant>) -> u64 {
        to.map_or(self.to, Instant::as_nanos)
    }

    /// Returns a row of a node or client.
    fn row(&self, lane: LaneAt, of: Of) -> Row {
        match (self.view.lane_kind(lane), of) {
            (LaneKind::Node, Of::Spans) => (lane.0 + 1, 1),
            (LaneKind::Node, Of::Events) => (lane.0 + 1, 2),
            (LaneKind::Node, Of::Pauses) => (lane.0 + 1, 3),
            (LaneKind::Client, Of::Spans | Of::Pauses) => (self.process(CLIENTS), 2 * lane.0 + 1),
            (LaneKind::Client, Of::Events) => (self.process(CLIENTS), 2 * lane.0 + 2),
            (LaneKind::World, _) => (self.process(FAULTS), 1),
        }
    }

    /// Does the same, and names the row.
    fn add_row(&mut self, lane: LaneAt, of: Of) -> Row {
        let (row, lane) = (self.row(lane, of), self.view.recording.lane(lane));
        self.rows.get_or_insert_with(row, || match (lane.kind, of) {
            (LaneKind::Node, Of::Spans) => "role".to_owned(),
            (LaneKind::Node, Of::Events) => "events".to_owned(),
            (LaneKind::Node, Of::Pauses) => "paused".to_owned(),
            (LaneKind::Client, Of::Spans | Of::Pauses) => lane.name.clone(),
            (LaneKind::Client, Of::Events) => format!("{} events", lane.name),
            (LaneKind::World, _) => "faults".to_owned(),
        });
        row
    }

    /// Process id of a row that belongs to no node.
    fn process(&self, which: u32) -> u32 {
        self.view.recording.lanes.len() as u32 + which
    }

    /// Returns the entries that name the rows.
    fn names(&self) -> Vec<Value> {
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

/// Begins an entry, after a comma. Further members and the closing brace are missing.
fn begin<'w>(phase: &str, row: Row, at: u64, name: &str, out: &'w mut Writer) -> &'w mut Writer {
    out.raw(",{\"ph\":\"").raw(phase).raw("\",\"name\":").string(name);
    out.raw(",\"pid\":").number(row.0.into()).raw(",\"tid\":").number(row.1.into()).raw(",\"ts\":").value(&micros(at))
}

/// Begins a slice, up to the value of its arguments.
fn begin_slice<'w>(row: Row, (from, to): (u64, u64), name: &str, kind: &str, out: &'w mut Writer) -> &'w mut Writer {
    begin("X", row, from, name, out).raw(",\"dur\":").value(&micros(to - from));
    out.raw(",\"cat\":").string(kind).raw(",\"args\":")
}

/// Appends the members of an object, without its braces.
fn add_members<'w>(object: &Value, out: &'w mut Writer) -> &'w mut Writer {
    let text = object.to_string();
    out.raw(&text[1..text.len() - 1])
}

/// Converts nanoseconds to microseconds. Readers multiply by a thousand, and some of them truncate,
/// so the number must never be too small: adjacent slices would overlap.
fn micros(nanos: u64) -> f64 {
    let micros = nanos as f64 / 1_000.0;
    let cut = (micros * 1_000.0) as u64;
    if cut < nanos { micros.next_up() } else { micros }
}

#[cfg(test)]
mod tests {
    use super::micros;

    #[test]
    fn microseconds_are_the_same_nanoseconds_whether_readers_round_or_cut() {
        for nanos in (0..200_000).chain((0..200_000).map(|step| 19_000_000_000 + 7 * step)) {
            let micros = micros(nanos);
            assert_eq!(((micros * 1_000.0) as u64, (micros * 1_000.0).round() as u64), (nanos, nanos));
        }
    }
}
