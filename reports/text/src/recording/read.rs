//! Reads the lines of a trace into a [`Recording`].

mod derived;

use std::error;
use std::fmt;

use serde_json::{Map, Value};
use shaketable_sim::base::sorted;
use shaketable_sim::base::time::Instant;
use shaketable_sim::trace::json::{self, Writer};
use shaketable_sim::trace::{Field, FieldSet, Line};

use super::routine::{CauseState, effects, is_routine};
use super::span::Spans;
use super::violation::{find_event, mark_involved};
use super::window::Window;
use super::{About, Event, Lane, LaneAt, LaneKind, Name, Outcome, Place, Recording, Table, Violation};
use crate::collect::CollectSorted;
use crate::invocation::command;
use crate::stored;
use crate::traffic::{Decoder, Moment, new_decoder};

/// The version of the trace format that this module reads.
const VERSION: u64 = 1;

/// Fields of a line that an [`Event`] stores outside of its details.
const TOLD: FieldSet = {
    use Field::*;
    FieldSet::of(&[
        Time, Id, Cause, Kind, Node, From, Client, Msg, Now, Details, Routine, Data, Senders, Sources, Fields, Disks,
    ])
};

/// Why a line does not belong to a trace.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Unreadable {
    /// Message that describes what was found.
    pub given: String,
    /// Message that describes what is allowed there.
    pub allowed: String,
}

impl Unreadable {
    fn new(given: &str, allowed: &str) -> Unreadable {
        Unreadable { given: given.to_owned(), allowed: allowed.to_owned() }
    }

    /// Returns the error for a line that is some other JSON value.
    pub fn not_an_object() -> Unreadable {
        Unreadable::new("not a JSON object", "a trace has one JSON object per line")
    }
}

impl fmt::Display for Unreadable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}; {}", self.given, self.allowed)
    }
}

impl error::Error for Unreadable {}

/// Reads a trace line by line.
#[derive(Default)]
pub struct Reader {
    pub(super) recording: Recording,
    begun: bool,
    spans: Spans,
    /// The names of lanes, and for each name its lane of each kind.
    lane_names: Table,
    lanes: Vec<[Option<LaneAt>; 3]>,
    /// The current state of each node, by lane: the value of each field.
    pub(super) states: Vec<Vec<Option<Name>>>,
    /// Memory that each event uses again.
    next_state: Vec<Option<Name>>,
    detail: Writer,
    is_hosted: bool,
    /// The number of each event so far, and the facts that its effects depend on.
    pub(super) numbers: Vec<u64>,
    causes: Vec<CauseState>,
    /// The time of the last event.
    now: Instant,
    pub(super) depth: Depth,
    /// Limits the details that are kept, if they are limited.
    pub(super) window: Option<Window>,
    /// For each client, the index of the operation that it waits for.
    waits: sorted::Map<LaneAt, usize>,
    /// For a violation of the history, the operations that are involved.
    history: Map<String, Value>,
    /// Deliveries by cause, receiver and content, to recognise duplicates.
    delivered: sorted::Set<(Place, LaneAt, u64)>,
    /// `None` unless the nodes exchange packets, and this build can decode them.
    decoder: Option<Box<dyn Decoder>>,
    /// Whether the events are dropped as soon as they are read.
    pub(super) is_streaming: bool,
}

/// How much a reader derives from the lines.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub(super) enum Depth {
    Events,
    /// Also the changes of states.
    States,
    /// Also operations, faults and duplicates.
    #[default]
    All,
}

impl Reader {
    /// Makes a reader that expects the header.
    pub fn new() -> Reader {
        Reader::default()
    }

    /// Reads the next line: first the header, then events, and last the footer.
    ///
    /// # Errors
    /// Fails if the line is none of these.
    pub fn line(&mut self, line: &Value) -> Result<(), Unreadable> {
        self.text(&line.to_string())
    }

    /// Reads the next line from its text. It must be valid and [compact](json::is_compact) JSON.
    pub fn text(&mut self, text: &str) -> Result<(), Unreadable> {
        self.read(&Line::parse(text).ok_or_else(Unreadable::not_an_object)?)
    }

    /// Reads the next line as a run has filled it, which is fastest.
    pub fn read(&mut self, line: &Line) -> Result<(), Unreadable> {
        if !self.begun {
            return self.header(&json::parse(&line.to_json()));
        }
        if self.recording.outcome.is_some() {
            return Err(Unreadable::new("a line after the footer", "the footer is the last line of a trace"));
        }
        if line.has(Field::Verdict) {
            self.footer(&stored::trace::upgrade_footer(json::parse(&line.to_json())));
            return Ok(());
        }
        match (line.number(Field::Time).map(Instant::nanos), line.number(Field::Id)) {
            (Some(at), Some(number)) if self.is_hosted => {
                let decoded = self.decode(line, at)?;
                self.event(decoded.as_ref().unwrap_or(line), at, number)
            }
            (Some(at), Some(number)) => self.event(line, at, number),
            _ => Err(Unreadable::new(
                "an event without `t` or `id`",
                "each event needs a time in nanoseconds and a sequence number",
            )),
        }
    }

    /// Returns the line of an event with its packets labelled, if it has any.
    fn decode(&mut self, line: &Line, at: Instant) -> Result<Option<Line>, Unreadable> {
        let cause = line.number(Field::Cause).and_then(|cause| self.place(cause));
        let (text, now) = (line.to_json(), Moment { event: Place(self.numbers.len() as u32), at });
        match &mut self.decoder {
            Some(decoder) => Ok(decoder.line(&text, now, cause).and_then(|labelled| Line::parse(&labelled))),
            // Only a decoder can mask the credentials in a packet.
            None if text.contains("\"packet\":") => Err(Unreadable::new(
                "a packet, which this build cannot decode",
                "read the trace with the full binary `shaketable`",
            )),
            None => Ok(None),
        }
    }

    fn header(&mut self, line: &Value) -> Result<(), Unreadable> {
        if line.get("trace").and_then(Value::as_u64) != Some(VERSION) {
            return Err(Unreadable {
                given: "missing trace header".to_owned(),
                allowed: format!(
                    "the first line must contain `\"trace\":{VERSION}`, as `{}` writes it",
                    command("replay --trace")
                ),
            });
        }
        self.begun = true;
        let text = |name: &str| line.get(name).and_then(Value::as_str).unwrap_or_default().to_owned();
        let seed = line.get("seed").and_then(Value::as_u64).unwrap_or_default();
        let unchecked = line.get("unchecked").and_then(Value::as_array).into_iter().flatten();
        let unchecked = unchecked.filter_map(Value::as_str).map(str::to_owned).collect();
        self.recording.about =
            About { tool: text("tool"), scenario: text("scenario"), protocol: text("protocol"), seed, unchecked };
        self.is_hosted = self.recording.about.is_hosted();
        self.decoder = self.is_hosted.then(|| new_decoder(self.is_streaming)).flatten();
        for (kind, nodes) in line["node-kinds"].as_object().into_iter().flatten() {
            let nodes = nodes.as_array().into_iter().flatten().filter_map(Value::as_str);
            self.recording.node_kinds.extend(nodes.map(|node| (node.to_owned(), kind.clone())));
        }
        Ok(())
    }

    fn event(&mut self, line: &Line, at: Instant, number: u64) -> Result<(), Unreadable> {
        if self.numbers.last().is_some_and(|last| *last >= number) || self.now > at {
            let given = format!("event {number} at {at} follows a later event");
            return Err(Unreadable { given, allowed: "events must be in order".to_owned() });
        }
        let place = Place(self.recording.events.len() as u32);
        let kind = line.text(Field::Kind).unwrap_or("event");
        let operation = line.text(Field::Operation).or(line.text(Field::Request)).or(line.text(Field::GaveUp));
        let lane = self.owner(line, kind, operation);
        let label = label(line, kind).map(|label| self.recording.labels.name(label));
        let cause = line.number(Field::Cause).and_then(|cause| self.place(cause));
        let caused = cause.map(|cause| self.causes[cause.0 as usize]);
        let effects = effects(line);
        let over_network = matches!(kind, "message" | "request" | "answer");
        let again = over_network
            && self.depth == Depth::All
            && cause.is_some_and(|cause| !self.delivered.insert((cause, lane, line.delivery_digest())));
        let from = line.text(Field::From).map(|name| self.lane(name, kind_of(name)));
        let routine = is_routine(line, effects, caused);
        self.recording.events.push(Event {
            number,
            at,
            kind: self.recording.kinds.name(kind),
            lane,
            label,
            cause,
            from,
            operation: operation.map(str::to_owned),
            detail: line.write_without(TOLD, self.detail.clear()).as_str().to_owned(),
            routine,
            again,
            held: over_network && caused.is_some_and(|cause| cause.of_world),
        });
        let of_world = self.recording.lane(lane).kind == LaneKind::World;
        self.causes.push(CauseState { routine, unmoved: !line.has(Field::Now) && !effects.real, of_world });
        self.numbers.push(number);
        self.recording.earlier_changes.push(self.recording.changes.len() as u32);
        self.now = at;
        if effects.has_log_lines {
            self.recording.logging.push(place);
        }
        if effects.lost {
            self.lost(line, place);
        }
        if self.depth >= Depth::States {
            self.state(line, lane, place);
        }
        if self.depth >= Depth::States && kind == "boot" {
            self.epoch_name(line);
        }
        if self.depth == Depth::All {
            self.data(line, place);
        }
        self.lasting(line, kind, lane, at, place);
        if self.depth == Depth::All && operation.is_some() {
            self.clients(line, place);
        }
        if let Some(window) = &mut self.window {
            window.advance(&mut self.recording, place, self.spans.down.last().is_some_and(|down| down.event == place));
        }
        Ok(())
    }

    /// The lane to which a line belongs.
    fn owner(&mut self, line: &Line, kind: &str, operation: Option<&str>) -> LaneAt {
        let name = match kind {
            "dropped" | "held" => line.text(Field::To),
            _ => line.text(Field::Node).or_else(|| line.text(Field::Client)).or_else(|| Some(before(operation?, b'#'))),
        };
        match name {
            Some(name) => self.lane(name, kind_of(name)),
            None => self.lane("world", LaneKind::World),
        }
    }

    pub(super) fn lane(&mut self, name: &str, kind: LaneKind) -> LaneAt {
        let number = self.lane_names.name(name).0 as usize;
        if number == self.lanes.len() {
            self.lanes.push([None; 3]);
        }
        *self.lanes[number][kind as usize].get_or_insert_with(|| {
            self.recording.lanes.push(Lane { name: name.to_owned(), kind });
            self.states.push(Vec::new());
            LaneAt(self.recording.lanes.len() as u32 - 1)
        })
    }

    /// The index of the event with this number.
    fn place(&self, number: u64) -> Option<Place> {
        let numbers = &self.numbers;
        // Numbers increase, and most causes are recent.
        let first =
            (numbers.len().checked_sub(1)? as u64).saturating_sub(numbers.last()?.checked_sub(number)?) as usize;
        if numbers[first] == number {
            return Some(Place(first as u32));
        }
        numbers[first..].binary_search(&number).ok().map(|place| Place((first + place) as u32))
    }

    fn footer(&mut self, line: &Value) {
        let (verdict, why) = match line.get("verdict") {
            Some(Value::String(word)) => (word.clone(), None),
            Some(Value::Object(of)) => {
                of.iter().next().map_or_else(Default::default, |(word, of)| (word.clone(), Some(of)))
            }
            _ => Default::default(),
        };
        let violation = why.and_then(Value::as_object).filter(|_| verdict == "violation").map(|of| {
            let text = |name: &str| of.get(name).and_then(Value::as_str).unwrap_or_default();
            let story = of.get("story").and_then(Value::as_array).into_iter().flatten();
            let moment = |name: &str| of.get(name).and_then(Value::as_u64).map(Instant::nanos);
            let at = moment("at").unwrap_or_default();
            let against = of.get("against").and_then(Value::as_array).into_iter().flatten();
            let against = against.filter_map(|earlier| self.place(earlier.get("event")?.as_u64()?));
            let against = against.collect_set();
            Violation {
                signature: format!("{}/{}", text("check"), text("property")),
                at,
                came: moment("came").unwrap_or(at),
                event: None,
                against: against.iter().copied().collect(),
                story: story.filter_map(Value::as_str).map(str::to_owned).collect(),
                subject: of.get("subject").and_then(|subject| serde_json::from_value(subject.clone()).ok()),
                flood: of.get("flood").and_then(|flood| serde_json::from_value(flood.clone()).ok()),
                bound: of.get("bound").and_then(|bound| serde_json::from_value(bound.clone()).ok()),
            }
        });
        let list = |path: &str| line.pointer(path).and_then(Value::as_array).into_iter().flatten();
        let conflict = |earlier: &Value| Some((earlier["event"].as_u64()?, earlier["what"].as_str()?.to_owned()));
        let injection = |number: &Value| self.spans.injection(number.as_u64()?);
        let recording = &mut self.recording;
        recording.availability = serde_json::from_value(line["availability"].clone()).ok();
        recording.results = serde_json::from_value(line["results"].clone()).unwrap_or_default();
        recording.simulated_events = line["events"].as_u64();
        recording.has_minimal_faults = line["minimal-faults"] == true;
        recording.advice = line["advice"].as_str().map(str::to_owned);
        recording.expected = list("/history/expected").filter_map(Value::as_str).map(str::to_owned).collect();
        recording.conflicts = list("/verdict/violation/against").filter_map(conflict).collect();
        recording.ineffective_faults = list("/ineffective-faults").filter_map(injection).collect();
        self.history = line.get("history").and_then(Value::as_object).cloned().unwrap_or_default();
        self.recording.outcome = Some(Outcome {
            violation,
            verdict,
            digest: line.get("digest").and_then(Value::as_str).unwrap_or_default().to_owned(),
            end: Instant::nanos(line.get("end").and_then(Value::as_u64).unwrap_or_default()),
        });
    }

    /// Returns the recording.
    ///
    /// # Errors
    /// Fails if there was no header.
    pub fn finish(mut self) -> Result<Recording, Unreadable> {
        if !self.begun {
            self.header(&Value::Null)?;
        }
        self.lane("world", LaneKind::World);
        self.recording.omitted = self.window.as_ref().map(Window::omitted).unwrap_or_default();
        self.recording.reserve = self.window.and_then(Window::into_reserve);
        self.recording.traffic = self.decoder.as_ref().map_or_default(|decoder| decoder.traffic());
        let Spans { faults, down, .. } = self.spans;
        (self.recording.faults, self.recording.down) = (faults, down);
        mark_involved(&mut self.recording.operations, &self.history);
        find_event(&mut self.recording);
        stored::trace::add_pledges(&mut self.recording);
        super::commands::mark_failed(&mut self.recording);
        self.recording.sort_lanes();
        Ok(self.recording)
    }
}

/// The name of what an event is about.
fn label<'a>(line: &'a Line, kind: &str) -> Option<&'a str> {
    let word = |field: Field| {
        let text = line.text(field)?;
        Some(&text[..text.bytes().position(|byte| matches!(byte, b' ' | b'(' | b'{')).unwrap_or(text.len())])
    };
    match kind {
        "timer" => word(Field::Timer),
        "command" => word(Field::Command),
        "fault" | "fault ends" => line.text(Field::Fault),
        _ => line.text(Field::Msg).or_else(|| word(Field::Op)),
    }
}

/// Returns a text up to its first such ASCII character.
fn before(text: &str, end: u8) -> &str {
    &text[..text.bytes().position(|byte| byte == end).unwrap_or(text.len())]
}

/// Owner of the lane with this name. Clients are called `c1`; nodes `n1`, or after their service.
fn kind_of(name: &str) -> LaneKind {
    if name.as_bytes().first() == Some(&b'c') && name[1..].parse::<u64>().is_ok() {
        LaneKind::Client
    } else {
        LaneKind::Node
    }
}
