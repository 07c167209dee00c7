//! The data of a run on a page: a header with texts, and columns of numbers.

use serde::{Serialize, Serializer};
use serde_json::{Value, json};
use shaketable_text::cause::{faults, lanes};
use shaketable_text::recording::shown::{Property, Shown};
use shaketable_text::recording::{
    Change, Event, Fate, Lane, LaneKind, Lost, Operation, Part, Place, Recording, Stop, Table,
};

use super::columns::{Columns, steps};
use super::performance::performance;

/// The most cut links on a page. The faults before those have only their description.
const MAX_LINKS: usize = 100_000;

/// A run in the header of a page.
#[derive(Serialize)]
pub(super) struct RunHeader<'a> {
    #[serde(flatten)]
    pub(super) fields: Value,
    /// They are converted one at a time, because a long run has very many.
    #[serde(serialize_with = "operations")]
    operations: &'a Recording,
}

/// Returns the run for the header of a page, and adds its numbers to `columns`. `details` says
/// which events keep their details.
pub(super) fn run<'a>(shown: &Shown<'a>, details: &[bool], columns: &mut Columns) -> RunHeader<'a> {
    let recording = shown.recording;
    let about = &recording.about;
    let (protocol, bug) = match about.protocol.split_once('/') {
        Some((protocol, bug)) => (protocol, Some(bug)),
        None => (about.protocol.as_str(), None),
    };
    let last = recording.events.last().map_or(0, |event| event.at.as_nanos());
    let outcome = recording.outcome.as_ref();
    let (texts, detail) = texts(recording, details);
    let lane = |(lane, job): (&Lane, String)| json!({ "name": lane.name, "kind": kind(lane.kind), "job": job });
    let fields = json!({
        "name": shown.name,
        "scenario": about.scenario,
        "protocol": protocol,
        "bug": bug,
        "seed": about.seed.to_string(),
        "digest": outcome.map(|outcome| &outcome.digest),
        "reproduce": shown.reproduce,
        "end": outcome.map_or(last, |outcome| outcome.end.as_nanos()),
        "verdict": outcome.map_or("cut short", |outcome| &outcome.verdict),
        "violation": violation(recording),
        "lanes": recording.lanes.iter().zip(lanes::kinds(recording)).map(lane).collect::<Vec<_>>(),
        "kinds": recording.kinds.words(),
        "labels": recording.labels.words(),
        "details": texts.words(),
        "fields": recording.fields.words(),
        "epochName": recording.epoch_name(),
        "values": recording.values.words(),
        "faults": faults(recording),
        "down": down(recording),
        "properties": shown.properties.iter().map(property_json).collect::<Vec<_>>(),
        "truncated": recording.omitted.count + details.iter().zip(&recording.events).filter(|(kept, event)| !**kept && !event.detail.is_empty()).count(),
        "columns": all_columns(recording, detail, columns),
    });
    RunHeader { fields, operations: recording }
}

fn kind(kind: LaneKind) -> &'static str {
    match kind {
        LaneKind::Node => "node",
        LaneKind::Client => "client",
        LaneKind::World => "world",
    }
}

fn violation(recording: &Recording) -> Option<Value> {
    let violation = recording.violation()?;
    let lane = violation.event.map(|place| recording.event(place).lane.0);
    Some(json!({
        "property": violation.signature,
        "message": violation.story.first(),
        "event": violation.event.map(|place| place.0),
        "t": violation.came.as_nanos(),
        "lane": lane,
        "against": violation.against.iter().map(|place| place.0).collect::<Vec<_>>(),
        "story": violation.story.iter().skip(1).collect::<Vec<_>>(),
        "performance": performance(violation),
    }))
}

fn faults(recording: &Recording) -> Vec<Value> {
    let mut room = MAX_LINKS;
    let fault = |band: &shaketable_text::recording::Band| {
        let links = faults::cut_links(recording, band).filter(|_| room > 0).unwrap_or_default();
        room = room.saturating_sub(links.len());
        json!({
            "kind": band.kind,
            "what": faults::label(&band.kind, &band.what),
            "from": band.from.as_nanos(),
            "to": band.to.map(|to| to.as_nanos()),
            "lanes": faults::targets(recording, band).iter().map(|lane| lane.0).collect::<Vec<_>>(),
            "event": band.event.0,
            "links": Vec::from_iter(links.into_iter().flat_map(|(from, to)| [from.0, to.0])),
        })
    };
    let mut faults: Vec<Value> = recording.faults.iter().rev().map(fault).collect();
    faults.reverse();
    faults
}

fn down(recording: &Recording) -> Vec<Value> {
    let down = |down: &shaketable_text::recording::Down| {
        let why = match down.why {
            Stop::Crash => "crash",
            Stop::Pause => "pause",
        };
        json!({ "lane": down.lane.0, "from": down.from.as_nanos(), "to": down.to.map(|to| to.as_nanos()), "why": why })
    };
    recording.down.iter().map(down).collect()
}

#[derive(Serialize)]
struct ShownOperation<'a> {
    id: &'a str,
    lane: u32,
    asked: &'a str,
    answer: Option<&'a str>,
    outcome: &'static str,
    from: u32,
    to: Option<u32>,
    part: Option<&'static str>,
    order: Option<u32>,
    /// The event in which a node took the decisive attempt, counted from `from`, and the number of
    /// that attempt.
    received: Option<(u32, u32)>,
}

/// Finds the request of each operation: the attempt that was answered, or else the last one that a
/// node took. The causes of events do not lead to it, because a retry has none.
fn requests(recording: &Recording) -> Vec<Option<(u32, u32)>> {
    let (mut ids, mut requests) = (Table::default(), Vec::<Vec<(Place, &str)>>::new());
    let kind = recording.kinds.find("request");
    for (place, event) in recording.placed().filter(|(_, event)| Some(event.kind) == kind) {
        let Some(attempt) = event.operation.as_deref() else { continue };
        let index = ids.name(attempt.split('.').next().unwrap_or(attempt)).0 as usize;
        requests.resize(ids.words().len(), Vec::new());
        requests[index].push((place, attempt));
    }
    let request = |operation: &Operation| {
        let all = requests[ids.find(&operation.id)?.0 as usize].iter();
        let mut timely = all.filter(|(place, _)| operation.to.is_none_or(|end| *place < end));
        let answered = operation.to.filter(|_| operation.fate == Fate::Ok);
        let answered = answered.and_then(|end| recording.event(end).operation.as_deref());
        let (place, attempt) = timely.clone().find(|(_, it)| Some(*it) == answered).or(timely.next_back())?;
        let number = attempt.split_once('.').and_then(|(_, number)| number.parse().ok());
        Some((place.0.checked_sub(operation.from.0)?, number.unwrap_or(1)))
    };
    recording.operations.iter().map(request).collect()
}

fn operations<S: Serializer>(recording: &Recording, serializer: S) -> Result<S::Ok, S::Error> {
    let operations = recording.operations.iter().zip(requests(recording));
    serializer.collect_seq(operations.map(|(operation, received)| ShownOperation {
        id: &operation.id,
        lane: operation.lane.0,
        asked: &operation.asked,
        answer: operation.answer.as_deref(),
        outcome: match operation.fate {
            Fate::Ok => "ok",
            Fate::Failed => "failed",
            Fate::Unknown => "unknown",
        },
        from: operation.from.0,
        to: operation.to.map(|to| to.0),
        part: operation.part.map(|part| match part {
            Part::Culprit => "culprit",
            Part::Story => "story",
        }),
        order: operation.order,
        received,
    }))
}

/// The details that are kept, without duplicates, and for each event the number of its own, from 1.
/// 0 stands for none.
fn texts(recording: &Recording, kept: &[bool]) -> (Table, Vec<u64>) {
    let mut table = Table::default();
    let numbers = recording.events.iter().zip(kept).map(|(event, kept)| match *kept && !event.detail.is_empty() {
        true => u64::from(table.name(&event.detail).0) + 1,
        false => 0,
    });
    let numbers = numbers.collect();
    (table, numbers)
}

fn all_columns(recording: &Recording, detail: Vec<u64>, columns: &mut Columns) -> Value {
    let events = || recording.placed();
    let flags = |event: &Event| u64::from(event.routine) | u64::from(event.again) << 1 | u64::from(event.held) << 2;
    let back = |place: Place, event: &Event| event.cause.map_or(0, |cause| u64::from(place.0 - cause.0));
    let change = |of: fn(&Change) -> u64| recording.changes.iter().map(of);
    let lost = |of: fn(&Lost) -> u64| recording.lost.iter().map(of);
    columns.add([
        ("time", &mut steps(events().map(|(_, event)| event.at.as_nanos()))),
        ("id", &mut steps(events().map(|(_, event)| event.number))),
        ("kind", &mut events().map(|(_, event)| event.kind.0.into())),
        ("lane", &mut events().map(|(_, event)| event.lane.0.into())),
        ("label", &mut events().map(|(_, event)| event.label.map_or(0, |label| u64::from(label.0) + 1))),
        ("cause", &mut events().map(|(place, event)| back(place, event))),
        ("detail", &mut detail.into_iter()),
        ("flags", &mut events().map(|(_, event)| flags(event))),
        ("change_event", &mut steps(change(|change| change.event.0.into()))),
        ("change_field", &mut change(|change| change.field.0.into())),
        ("change_value", &mut change(|change| change.value.0.into())),
        ("lost_event", &mut steps(lost(|lost| lost.event.0.into()))),
        ("lost_to", &mut lost(|lost| lost.to.0.into())),
        ("lost_label", &mut lost(|lost| u64::from(lost.label.0) + 1)),
        ("lost_why", &mut lost(|_| 0)),
    ])
}

fn property_json(Property { name, doc, checked, broken }: &Property) -> Value {
    json!({ "name": name, "doc": doc, "checked": checked, "broken": broken.map(|at| at.as_nanos()) })
}
