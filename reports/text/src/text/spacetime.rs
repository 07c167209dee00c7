//! A space-time diagram for a terminal: time runs downwards, nodes and clients are columns, events
//! are lines.
//!
//! A message is drawn at its arrival. The text beside the diagram says what happened and what
//! changed, so the diagram is readable without colours and in a narrow window.

use shaketable_sim::base::id::{ClientId, NodeId};
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::sorted::Map;
use shaketable_sim::base::text::truncate;
use shaketable_sim::base::time::Instant;
use shaketable_sim::trace::json::{self, Object, Writer};

use crate::cause::contents;
use crate::collect::CollectSorted;
use crate::recording::{Change, Down, Event, LaneAt, LaneKind, Lost, Operation, Place, Recording, Stop};
use crate::text::event_text::{event_sentence, fault_summary};
use crate::text::{Style, Tint, counted, visible, width};

/// Width of the time, in columns.
const TIME: usize = 13;

/// Minimum width of the text beside the diagram, in columns.
const NOTE_MIN: usize = 24;

/// Minimum and maximum width of a lane, in columns.
const LANE: (usize, usize) = (4, 12);

/// Maximum number of state changes shown for an event.
const CHANGES_MAX: usize = 4;

/// Maximum length of the contents of a message, in characters.
const CONTENTS_MAX: usize = 60;

/// Draws the given events of a run, which must be in order, within `columns` columns.
pub fn spacetime(recording: &Recording, events: &[Place], columns: usize, style: Style) -> String {
    let mut picture = Picture::new(recording, events, columns);
    let mut text = picture.heading();
    let mut last: Option<Place> = None;
    for &place in events {
        picture.stop_until(recording.event(place).at);
        let skipped = last.map_or(0, |last| place.0 - last.0 - 1);
        if skipped > 0 {
            text += &picture.skipped(skipped, place);
        }
        picture.live_until(place);
        text += &picture.row(place);
        let alike = |a: &Lost, b: &Lost| (a.to, a.label) == (b.to, b.label);
        for lost in recording.lost_of(place).chunk_by(alike) {
            text += &picture.lost_row(lost);
        }
        if recording.violation().is_some_and(|violation| violation.against.contains(&place)) {
            let line = format!("{:>TIME$}  ↑ the violation conflicts with this event", "");
            text += &format!("{}\n", style.paint(Tint::Bad, &line));
        }
        if let Some(violation) = recording.violation().filter(|violation| violation.event == Some(place)) {
            let found =
                if violation.came < violation.at { format!(", detected at {}", violation.at) } else { String::new() };
            let line = format!("{:>TIME$}  ✗ {} is violated{found}", "", violation.signature);
            text += &format!("{}\n", style.paint(Tint::Bad, &line));
        }
        last = Some(place);
    }
    text
}

/// Returns a heading with one line for each lane, if the name of a service is too long for its
/// lane. Each lane comes with its column.
pub(super) fn stacked_heading(recording: &Recording, lanes: &[(LaneAt, usize)], lane_width: usize) -> Option<String> {
    let name = |lane: LaneAt| visible(&recording.lane(lane).name);
    let fits =
        |name: String| width(&name) < lane_width || name.parse::<NodeId>().is_ok() || name.parse::<ClientId>().is_ok();
    if lanes.iter().all(|&(lane, _)| fits(name(lane))) {
        return None;
    }
    let (mut heading, mut lifelines) = (String::new(), String::new());
    for &(lane, column) in lanes {
        heading += &format!("{lifelines:column$}{}\n", name(lane));
        lifelines = format!("{lifelines:column$}│");
    }
    Some(heading)
}

/// A diagram that is being drawn.
struct Picture<'a> {
    recording: &'a Recording,
    /// The column of each lane.
    at: Map<LaneAt, usize>,
    lane_width: usize,
    columns: usize,
    /// Nodes that consider themselves leader, and since when.
    leads: Map<LaneAt, Instant>,
    /// By lane, the latest stop so far, and the beginning of the latest crash.
    stops: Vec<(Option<&'a Down>, Option<Instant>)>,
    /// Number of stops processed so far.
    seen_stops: usize,
    /// Number of state changes processed so far.
    seen: usize,
    /// Operations by their ids.
    operations: Map<&'a str, &'a Operation>,
    /// Operations by the events that ended them.
    ended: Map<Place, &'a Operation>,
}

impl<'a> Picture<'a> {
    fn new(recording: &'a Recording, events: &[Place], columns: usize) -> Picture<'a> {
        let mut lanes: Vec<LaneAt> = Vec::new();
        for &place in events {
            let event = recording.event(place);
            let sender = recording.sent(event).map(|cause| recording.event(cause).lane);
            let lost = recording.lost_of(place).iter().map(|lost| lost.to);
            lanes.extend([event.lane].into_iter().chain(sender).chain(event.from).chain(lost));
        }
        lanes.compact_sort();
        lanes.dedup();
        lanes.retain(|lane| recording.lane(*lane).kind != LaneKind::World);
        let room = columns.saturating_sub(TIME + 2 + 2 + NOTE_MIN);
        let lane_width = (room / lanes.len().max(1)).clamp(LANE.0, LANE.1);
        let at =
            lanes.into_iter().enumerate().map(|(place, lane)| (lane, place * lane_width + lane_width / 2)).collect();
        let ended = recording.operations.iter().filter_map(|operation| Some((operation.to?, operation))).collect_map();
        let operations = recording.operations.iter().map(|operation| (operation.id.as_str(), operation)).collect_map();
        let stops = vec![(None, None); recording.lanes.len()];
        Picture {
            recording,
            at,
            lane_width,
            columns,
            leads: Map::new(),
            stops,
            seen_stops: 0,
            seen: 0,
            operations,
            ended,
        }
    }

    fn heading(&self) -> String {
        let columns: Vec<_> = self.at.iter().map(|(&lane, &at)| (lane, TIME + 2 + at)).collect();
        if let Some(heading) = stacked_heading(self.recording, &columns, self.lane_width) {
            return heading;
        }
        let mut cells = self.empty();
        for (lane, &at) in self.at.iter() {
            let name: Vec<char> = self.recording.lane(*lane).name.chars().collect();
            let begin = at.saturating_sub(name.len() / 2);
            name.into_iter().enumerate().for_each(|(place, letter)| put(&mut cells, begin + place, letter));
        }
        format!("{:>TIME$}  {}\n", "", cells.into_iter().collect::<String>().trim_end())
    }

    fn empty(&self) -> Vec<char> {
        vec![' '; self.at.len() * self.lane_width]
    }

    /// The lifelines at the time of an event: thick for a leader, dotted for a paused node, blank
    /// for one that is down.
    fn lines(&self, place: Place) -> Vec<char> {
        let now = self.recording.event(place).at;
        let mut cells = self.empty();
        for (&lane, &at) in self.at.iter() {
            let (latest, crash) = self.stops[lane.0 as usize];
            let stopped = latest.filter(|down| down.to.is_none_or(|to| to > now));
            // A node that crashed in the meantime is no longer leader.
            let crashed = |since: &Instant| crash >= Some(*since);
            let line = match (stopped.map(|down| down.why), self.leads.get(&lane)) {
                (Some(Stop::Crash), _) => ' ',
                (Some(Stop::Pause), _) => '┊',
                (None, Some(since)) if !crashed(since) => '┃',
                (None, _) => '│',
            };
            put(&mut cells, at, line);
        }
        cells
    }

    /// Processes the stops up to a time.
    fn stop_until(&mut self, now: Instant) {
        while let Some(down) = self.recording.down.get(self.seen_stops).filter(|down| down.from <= now) {
            let (latest, crash) = &mut self.stops[down.lane.0 as usize];
            (*latest, *crash) = (Some(down), if down.why == Stop::Crash { Some(down.from) } else { *crash });
            self.seen_stops += 1;
        }
    }

    /// Processes the state changes up to an event.
    fn live_until(&mut self, place: Place) {
        let changes = &self.recording.changes;
        while let Some(change) = changes.get(self.seen).filter(|change| change.event <= place) {
            if self.recording.fields.word(change.field) == "role" {
                let event = self.recording.event(change.event);
                match self.recording.values.word(change.value) {
                    "leader" => drop(self.leads.insert(event.lane, event.at)),
                    _ => drop(self.leads.remove(&event.lane)),
                }
            }
            self.seen += 1;
        }
    }

    fn row(&self, place: Place) -> String {
        let event = self.recording.event(place);
        let mut cells = self.lines(place);
        let kind = self.recording.kinds.word(event.kind);
        let sender = self.recording.sent(event).map(|cause| self.recording.event(cause).lane);
        let to = self.at.get(&event.lane).copied();
        match (sender.and_then(|sender| self.at.get(&sender)), to) {
            (Some(&from), Some(to)) => arrow(
                &mut cells,
                from,
                to,
                match kind {
                    "dropped" => '✗',
                    "held" => '◌',
                    _ => '●',
                },
            ),
            (None, Some(to)) => put(&mut cells, to, mark(kind)),
            _ => {
                let band = self.recording.faults.iter().find(|band| band.event == place);
                let on = band.into_iter().flat_map(|band| &band.on).filter_map(|lane| self.at.get(lane));
                on.for_each(|at| put(&mut cells, *at, '▒'));
            }
        }
        let stops = self.recording.down[..self.seen_stops].iter().rev().take_while(|down| down.event >= place);
        for down in stops.filter(|down| down.event == place && down.why == Stop::Crash) {
            self.at.get(&down.lane).inspect(|at| put(&mut cells, **at, '✗'));
        }
        self.line(&event.at.to_string(), cells, &self.note(place, event, kind))
    }

    /// Draws consecutive lost messages of the same kind and receiver as one line.
    fn lost_row(&self, all: &[Lost]) -> String {
        let [lost, ..] = all else { return String::new() };
        let mut cells = self.lines(lost.event);
        let from = self.at.get(&self.recording.event(lost.event).lane);
        if let (Some(&from), Some(&to)) = (from, self.at.get(&lost.to)) {
            arrow(&mut cells, from, to, '✗');
        }
        let times = if all.len() > 1 { format!(", {} times", all.len()) } else { String::new() };
        self.line("", cells, &format!("{} is lost{times}", self.recording.labels.word(lost.label)))
    }

    fn skipped(&self, count: u32, next: Place) -> String {
        let mut cells = self.lines(next);
        cells.iter_mut().filter(|cell| **cell != ' ').for_each(|cell| *cell = '·');
        self.line("", cells, &format!("({} not shown)", counted(count.into(), "event")))
    }

    fn line(&self, time: &str, cells: Vec<char>, note: &str) -> String {
        let room = self.columns.saturating_sub(TIME + 2 + cells.len() + 2).max(NOTE_MIN);
        let mut line = Writer::with_capacity(3 * self.columns);
        line.format(format_args!("{time:>TIME$}  "));
        for cell in &cells {
            line.char(*cell);
        }
        [line.raw("  ").raw(&truncate(&visible(note), room)).as_str().trim_end(), "\n"].concat()
    }

    /// Describes what happened and what it changed.
    fn note(&self, place: Place, event: &Event, kind: &str) -> String {
        let recording = self.recording;
        let label = event.label.map_or("", |label| recording.labels.word(label));
        let (line, detail) = (|| recording.line_text(event), Object::split(&event.detail).unwrap_or_default());
        let what = match (kind, &event.operation) {
            ("ask" | "answer" | "request" | "give-up", Some(id)) => {
                let operation = id.split('.').next().and_then(|id| self.operations.get(&id));
                match (kind, operation) {
                    ("answer", Some(operation)) if operation.to == Some(place) => {
                        format!("{} → {}", operation.asked, operation.answer.as_deref().unwrap_or("?"))
                    }
                    ("answer", _) => "rejected".to_owned(),
                    ("give-up", Some(operation)) => format!("gives up on {}", operation.asked),
                    ("ask", Some(operation)) => {
                        match self.ended.get(&place) {
                            // A client may invoke its next operation as soon as it has an answer.
                            Some(before) => format!(
                                "{} → {}, then {}",
                                before.asked,
                                before.answer.as_deref().unwrap_or("?"),
                                operation.asked
                            ),
                            None => operation.asked.clone(),
                        }
                    }
                    (_, Some(operation)) => operation.asked.clone(),
                    (_, None) => label.to_owned(),
                }
            }
            ("message", _) if detail.get("says").is_some() => {
                format!("{}{}", contents::label(&recording.line(event)), if event.again { ", duplicate" } else { "" })
            }
            ("message" | "own", _) => {
                let contents = contents::of_message(event.from.map_or("", |_| label), detail.get("body"), CONTENTS_MAX);
                let contents = if contents.is_empty() { contents } else { format!(" ({contents})") };
                format!("{label}{contents}{}", if event.again { ", duplicate" } else { "" })
            }
            ("timer" | "command", _) => format!("{kind} {label}"),
            ("fault", _) => fault_summary(&line()),
            _ => event_sentence(&line()),
        };
        let changes = recording.changes_of(place);
        let leads = |change: &Change| {
            recording.fields.word(change.field) == "role" && recording.values.word(change.value) == "leader"
        };
        // A new leader also names itself as its leader, which says nothing new.
        let told = |change: &&Change| recording.fields.word(change.field) != "leader" || !changes.iter().any(leads);
        let told = changes.iter().filter(told).take(CHANGES_MAX).map(|change| {
            let (field, value) = (recording.fields.word(change.field), recording.values.word(change.value));
            if field == "role" {
                format!("becomes {value}")
            } else {
                format!("{} {value}", recording.fields.displayed(field))
            }
        });
        let effects = detail.get("effects").filter(|effects| json::contains(effects, "\"reached "));
        let notes = json::items(effects.unwrap_or_default()).filter_map(json::string);
        let reached = notes.filter_map(|note| Some(format!("reaches {}", note.strip_prefix("reached ")?)));
        let told: Vec<String> = told.chain(reached).collect();
        if told.is_empty() { what } else { format!("{what}: {}", told.join(", ")) }
    }
}

fn mark(kind: &str) -> char {
    match kind {
        "boot" => '▲',
        "dropped" | "sync failed" => '✗',
        _ => '◆',
    }
}

pub(super) fn put(cells: &mut [char], at: usize, letter: char) {
    if let Some(cell) = cells.get_mut(at) {
        *cell = letter;
    }
}

/// Draws an arrow across the lanes in between. It ends in the given mark.
pub(super) fn arrow(cells: &mut [char], from: usize, to: usize, end: char) {
    let (low, high) = (from.min(to), from.max(to));
    for cell in &mut cells[low + 1..high] {
        *cell = if matches!(*cell, '│' | '┃' | '┊') { '┼' } else { '─' };
    }
    let towards = if to > from { to - 1 } else { to + 1 };
    if towards != from {
        put(cells, towards, if to > from { '▶' } else { '◀' });
    }
    put(cells, from, '○');
    put(cells, to, end);
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::recording::tests::read;

    /// An election with a lost message, a crash and a client.
    fn election() -> Recording {
        let vote = |to: &str| json!({ "send": to, "msg": "Vote", "body": 1 });
        let violation =
            json!({ "check": "linearizability", "property": "get", "at": 9_000_000, "story": ["It is so."] });
        read(&[
            json!({ "t": 0, "id": 1, "kind": "boot", "node": "n1", "life": 1, "records": 0 }),
            json!({ "t": 0, "id": 2, "kind": "boot", "node": "n2", "life": 1, "records": 0 }),
            json!({ "t": 0, "id": 3, "kind": "boot", "node": "n3", "life": 1, "records": 0 }),
            json!({ "t": 1_000_000, "id": 4, "kind": "timer", "node": "n1", "timer": "Election(1)",
                "effects": [vote("n2"), vote("n3"), "…lost"], "now": { "role": "candidate", "epoch": 1 } }),
            json!({ "t": 2_500_000, "id": 5, "cause": 4, "kind": "message", "node": "n2", "from": "n1", "msg": "Vote", "body": 1,
                "effects": [{ "send": "n1", "msg": "Yes", "body": 2 }] }),
            json!({ "t": 3_000_000, "id": 6, "kind": "fault", "fault": "crash", "what": "{ node = \"n3\" }", "number": 0, "on": ["n3"], "down": ["n3"] }),
            json!({ "t": 4_000_000, "id": 7, "cause": 5, "kind": "message", "node": "n1", "from": "n2", "msg": "Yes", "body": 2,
                "now": { "role": "leader", "epoch": 1 } }),
            json!({ "t": 5_000_000, "id": 8, "kind": "ask", "client": "c1", "operation": "c1#1", "op": "get k",
                "effects": [{ "request": "n1", "id": "c1#1", "op": "get k" }] }),
            json!({ "t": 6_000_000, "id": 9, "cause": 8, "kind": "request", "node": "n1", "request": "c1#1", "op": "get k",
                "effects": [vote("n3"), "reply c1#1: 3"] }),
            json!({ "t": 7_000_000, "id": 10, "cause": 9, "kind": "dropped", "from": "n1", "to": "n3", "msg": "Vote", "why": "node down" }),
            json!({ "t": 9_000_000, "id": 11, "cause": 9, "kind": "answer", "request": "c1#1", "ret": "3" }),
            json!({ "verdict": { "violation": violation }, "digest": "ff", "events": 11, "end": 9_000_000, "history": { "culprit": "c1#1" } }),
        ])
    }

    #[test]
    fn a_run_is_drawn_a_line_an_event() {
        let recording = election();
        let all: Vec<Place> = recording.placed().map(|(place, _)| place).collect();
        insta::assert_snapshot!(spacetime(&recording, &all, 100, Style::Plain));
    }

    #[test]
    fn messages_that_are_lost_alike_share_a_line() {
        let to = |node: &str, body: u64| json!({ "send": node, "msg": "Vote", "body": body });
        let effects = [
            to("n2", 1),
            json!("…lost"),
            to("n2", 2),
            json!("…lost"),
            to("n3", 3),
            json!("…lost"),
            to("n2", 4),
            json!("…lost"),
        ];
        let recording = read(&[
            json!({ "t": 1, "id": 1, "kind": "boot", "node": "n2" }),
            json!({ "t": 2, "id": 2, "kind": "timer", "node": "n1", "timer": "T", "effects": effects }),
        ]);
        let text = spacetime(&recording, &[Place(0), Place(1)], 100, Style::Plain);
        let lost: Vec<&str> = text.lines().filter_map(|line| Some(line.split_once("Vote is lost")?.1)).collect();
        assert_eq!(lost, [", 2 times", "", ""], "{text}");
    }

    #[test]
    fn what_is_left_out_is_counted_and_a_narrow_window_is_enough() {
        let recording = election();
        let text = spacetime(&recording, &[Place(3), Place(6), Place(10)], 60, Style::Plain);
        insta::assert_snapshot!(text);
        assert!(text.lines().all(|line| width(line) <= 60), "{text}");
    }
}
