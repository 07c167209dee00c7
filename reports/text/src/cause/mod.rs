//! The causal slice of a violation: a screenful of events, with the decisive ones explained.
//!
//! The page and the terminal both draw an [`Explanation`]. Nothing here knows a protocol's logic.
//!
//! - [`dispute`] finds the subject of the violation, and its changes in each [`mod@column`].
//! - [`selection`] numbers the [`decisive`] events, each with its reason: those that the violation
//!   names, the [`history`] of its subject, and the faults on which they [depend](dependence).
//! - [`stall`] does the same for a lack of progress.
//! - [`completion`] adds the steps that these rely on, and [`code`] their fields and lines.
//! - [`mod@inspection`] asks a repetition of the run for those fields, and for [`durability`].
//! - [`figure`] draws that history in a few [`frames`]; [`narration`] describes its changes.
//! - [`track`] follows one of its columns, and says on what the nodes differ.
//! - [`acknowledgement`] finds a response that has vouched for a lost write.
//! - [`ranking`] fills the remaining rows with the events that are causally closest to these
//!   and carry the most [`information`]; [`logs`] ranks the output of programs.
//! - [`requests`] adds the suspect requests of programs.
//! - [`senders`] adds the events that sent the offending messages.
//! - [`rows`] and [`steps`] describe the events, and [`brief`] does so for a table.
//! - [`contents`] shortens messages and records.
//! - [`summary`], [`faults`] and [`lanes`] name the anomaly, the faults and the nodes.

mod acknowledgement;
mod brief;
pub mod code;
mod column;
mod completion;
pub mod contents;
mod decisive;
mod dependence;
mod disagreement;
mod dispute;
mod durability;
pub mod faults;
pub(crate) mod figure;
mod frames;
mod history;
mod information;
mod inspection;
pub mod lanes;
mod logs;
mod names;
mod narration;
mod ranking;
mod requests;
mod rows;
mod selection;
mod senders;
mod shorten;
mod stall;
mod steps;
mod summary;
#[cfg(test)]
mod tests;
mod track;

use std::collections::BTreeMap;

use serde_json::{Value, json};
use shaketable_sim::base::sorted;
use shaketable_sim::base::time::{Instant, Span};

use crate::recording::data::ClusterData;
use crate::recording::{Band, Down, Event, LaneAt, Operation, Origin, Place, Recording, Violation};
use crate::traffic::Traffic;
use crate::traffic::suspects::{self, Suspect};
use acknowledgement::EarlyAcknowledgement;
pub(crate) use brief::{Lead, Step};
use decisive::Reason;
use dispute::Dispute;
use figure::Figure;
pub(crate) use inspection::inspections;
pub use lanes::Lifeline;
pub use requests::Request;
pub use requests::suspects_json;
use stall::Stall;
pub(crate) use summary::Summary;

/// Closeness of a decisive event.
const FULL: u64 = 1_000;

/// The most nodes that get lanes only because one fault hits them.
const MAX_TARGETS: usize = 5;

/// A violation with the events that led to it.
pub struct Explanation {
    pub summary: Summary,
    pub figure: Option<Figure>,
    /// The nodes and clients that the rows mention, in order.
    pub lanes: Vec<LaneAt>,
    pub rows: Vec<Row>,
}

/// One event of the sequence diagram.
pub struct Row {
    pub event: Place,
    /// The time, rounded.
    pub time: String,
    pub mark: Mark,
    /// The sender, if the row is an arrow.
    pub from: Option<LaneAt>,
    /// The lanes that get the mark: the receiver, or the targets of a fault.
    pub on: Vec<LaneAt>,
    /// A word or two for the arrow or the mark.
    pub label: String,
    /// The event, with the contents of its message.
    pub text: String,
    /// Its effects, the most informative first.
    pub effects: Vec<String>,
    /// The number and the explanation of a decisive event.
    pub step: Option<(usize, String)>,
    /// Its row in the table of steps, if it has one.
    pub(crate) brief: Option<Step>,
    /// The paths of its changed fields to which an earlier step has added.
    pub(crate) shared_fields: Vec<String>,
    pub(crate) weight: Weight,
    /// The state of each of the [lanes](Explanation::lanes) after the event.
    pub lifelines: Vec<Lifeline>,
}

/// How much a row contributes to the explanation. A short form keeps the heaviest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Weight {
    Context,
    Step,
    /// The violation is about it.
    Involved,
    /// It gives the wrong answer, or the violation contradicts it.
    Key,
    /// A deposed leader answers an operation of the violation.
    Stale,
    /// It is wrong by itself, and the violation needs it.
    Cause,
}

/// How a row is drawn.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Mark {
    Event,
    Start,
    Dropped,
    Held,
    Crash,
    Fault,
    Recovery,
}

/// A failing run, with what all parts of its explanation look up.
struct Failure<'a> {
    recording: &'a Recording,
    violation: &'a Violation,
    /// The event that shows the violation.
    shown: Place,
    origins: Vec<Option<Origin>>,
    /// The operations that the violation is about, in the order of their invocation.
    operations: Vec<&'a Operation>,
    /// Whether the nodes host replication groups, whose records are in envelopes.
    hosts_groups: bool,
    /// Whether nodes show several logs. They report the role and the epoch of only one.
    has_several_logs: bool,
    /// Whether an event without details may have lost them.
    lacks_details: bool,
    ineffective_faults: &'a [Place],
    traffic: &'a Traffic,
    suspects: Vec<Suspect<'a>>,
    acknowledgement: Option<EarlyAcknowledgement>,
    data: &'a ClusterData,
    senders: &'a sorted::Map<Place, Vec<Place>>,
    dispute: Option<Dispute<'a>>,
    stall: Option<Stall>,
    names: names::Names<'a>,
    figure: Option<Figure>,
}

impl<'a> Failure<'a> {
    fn new(recording: &'a Recording) -> Option<Failure<'a>> {
        let Recording { traffic, ineffective_faults, data, senders, .. } = recording;
        let violation = recording.violation()?;
        let (shown, operations) = (violation.event?, decisive::involved(recording));
        let hosts_groups = recording.events.iter().any(|event| has(event, "{\"write\":{\"group\":["));
        let suspects = suspects::find(recording, traffic, shown);
        // A race ends with its responses. The later end of the suite is the simulator's doing.
        let ends: Option<Vec<Place>> = suspects.iter().map(|one| Some(one.exchange.finish()?.event)).collect();
        let shown =
            ends.filter(|_| violation.signature.starts_with("race/")).into_iter().flatten().max().unwrap_or(shown);
        let mut failure = Failure {
            recording,
            violation,
            shown,
            origins: recording.origins(),
            operations,
            hosts_groups,
            has_several_logs: data.has_several_logs(),
            lacks_details: false,
            ineffective_faults,
            traffic,
            suspects,
            acknowledgement: None,
            data,
            senders,
            dispute: None,
            stall: None,
            names: names::Names::default(),
            figure: None,
        };
        failure.acknowledgement = acknowledgement::find(&failure);
        failure.dispute = Dispute::find(&failure);
        failure.stall = Stall::find(&failure);
        failure.names = failure.dispute.as_ref().map(names::Names::of).unwrap_or_default();
        failure.figure = figure::figure(&failure);
        let origins = failure.dispute.as_ref().zip(failure.figure.as_ref());
        let origins = origins.map_or_else(Vec::new, |(dispute, figure)| {
            dispute.origins_in(&failure, &figure.lanes, &Vec::from_iter(figure.frames.iter().map(|frame| frame.event)))
        });
        if let Some(dispute) = &mut failure.dispute {
            dispute.origins = origins;
        }
        Some(failure)
    }

    /// Whether a deadline has shown the violation, so that the last event is unrelated to it.
    fn is_at_deadline(&self) -> bool {
        let Violation { signature, came, .. } = self.violation;
        let is_later = self.recording.event(self.shown).at < *came;
        !self.recording.about.is_hosted()
            && (signature.starts_with("liveness/") || (signature.starts_with("invariant/") && is_later))
    }

    /// The events of the slice, each decisive one with its reasons.
    fn slice(&self) -> BTreeMap<Place, Vec<Reason>> {
        let mut slice = ranking::fill(self, self.decisive());
        if self.has_ranked_steps() && !self.recording.code.fields.is_empty() {
            completion::complete(self, &mut slice);
        }
        slice
    }

    /// Whether the ranking chooses some of the steps. The history of a subject has all of them.
    fn has_ranked_steps(&self) -> bool {
        self.dispute.is_none() && self.stall.is_none()
    }

    /// The events that are always shown.
    fn decisive(&self) -> BTreeMap<Place, Vec<Reason>> {
        let mut chosen = selection::find(self);
        requests::choose(self, &mut chosen);
        chosen
    }

    fn kind(&self, place: Place) -> &'a str {
        self.recording.kinds.word(self.recording.event(place).kind)
    }

    fn lane(&self, place: Place) -> LaneAt {
        self.recording.event(place).lane
    }

    /// The event in which a node starts again after it has stopped.
    fn restart(&self, down: &Down) -> Option<Place> {
        let events = &self.recording.events;
        let begin = events.partition_point(|event| Some(event.at) < down.to).max(down.event.0 as usize + 1);
        let at_end = (begin as u32..events.len() as u32)
            .map(Place)
            .take_while(|it| Some(self.recording.event(*it).at) == down.to);
        at_end.into_iter().find(|place| self.lane(*place) == down.lane && self.kind(*place) == "boot")
    }

    /// The event in which a fault takes effect. One that waits for a node's effects does so later.
    fn impact(&self, band: &Band) -> Place {
        decisive::stops(self, band).first().map_or(band.event, |down| down.event)
    }

    /// An event as a line of the trace, for display.
    fn line(&self, place: Place) -> Value {
        let mut line = self.recording.line(self.recording.event(place));
        if self.hosts_groups {
            contents::number_groups(&mut line, self.recording.fields.find("leaders").is_some());
        }
        if !self.names.0.is_empty() {
            self.names.shorten(&mut line);
        }
        line
    }

    /// Whether an event is about one of the operations.
    fn involves(&self, event: &Event) -> bool {
        let id = || event.operation.as_deref().and_then(|id| id.split('.').next());
        self.operations.iter().any(|operation| Some(&*operation.id) == id())
    }

    fn name(&self, lane: LaneAt) -> &'a str {
        &self.recording.lane(lane).name
    }

    /// The event that sent what this one received.
    fn sender(&self, place: Place) -> Option<Place> {
        self.origins[place.0 as usize].map(|origin| origin.event)
    }

    /// The events of a lane before `place`, the latest first.
    fn before(&self, lane: LaneAt, place: Place) -> impl Iterator<Item = Place> {
        let recording = self.recording;
        let acts = move |earlier: &Place| {
            let event = recording.event(*earlier);
            event.lane == lane && !recording.passes(event)
        };
        (0..place.0).rev().map(Place).filter(acts)
    }

    /// The value of a field of a node's state after an event.
    fn state(&self, lane: LaneAt, field: &str, place: Place) -> Option<&'a str> {
        let recording = self.recording;
        let field = recording.fields.find(field)?;
        let changes = &recording.changes[..recording.changes.partition_point(|change| change.event <= place)];
        let last = changes.iter().rfind(|change| change.field == field && recording.event(change.event).lane == lane);
        last.map(|change| recording.values.word(change.value))
    }
}

/// The events of the causal slice, in order. Empty if there is no violation.
pub(crate) fn events(recording: &Recording) -> Vec<Place> {
    Failure::new(recording).map_or(Vec::new(), |failure| failure.slice().into_keys().collect())
}

/// The events that a slice is built around, in order. Finding them needs few details.
pub(crate) fn landmarks(recording: &Recording) -> Vec<Place> {
    let Some(failure) = Failure::new(recording) else { return Vec::new() };
    let decisive = failure.decisive();
    let is_landmark = |(place, event): &(Place, &Event)| decisive.contains_key(place) || failure.involves(event);
    recording.placed().filter(is_landmark).map(|(place, _)| place).collect()
}

/// Explains the violation of a run, if it has one.
pub fn explain(recording: &Recording) -> Option<Explanation> {
    let failure = Failure { lacks_details: recording.omitted.count > 0, ..Failure::new(recording)? };
    let slice = failure.slice();
    let steps = steps::Steps::new(&failure, &slice);
    let mut rows: Vec<Row> = slice.keys().map(|place| rows::row(&failure, *place)).collect();
    for row in &mut rows {
        row.step = steps.of(row);
        row.shared_fields = completion::shared_fields(&failure, &slice, row.event);
        row.weight =
            slice[&row.event].iter().map(|reason| reason.weight(&failure, row.event)).max().unwrap_or(Weight::Context);
        if let Some((why, step)) = requests::describe(&failure, row).zip(row.step.as_mut()) {
            step.1 = why;
        }
        row.brief = brief::step(&failure, &slice, row);
    }
    let mut lanes = sorted::Set::new();
    // A fault on a large cluster is drawn only on the lanes that other rows need.
    for lane in rows.iter().filter(|row| row.on.len() <= MAX_TARGETS).flat_map(|row| row.on.iter().chain(&row.from)) {
        lanes.insert(*lane);
    }
    rows.iter_mut().for_each(|row| row.on.retain(|lane| lanes.contains(lane)));
    let lanes: Vec<LaneAt> = lanes.iter().copied().collect();
    for row in &mut rows {
        row.lifelines = lanes.iter().map(|lane| lanes::lifeline(&failure, *lane, row.event)).collect();
    }
    let summary = summary::summarize(&failure, &rows);
    Some(Explanation { summary, figure: failure.figure, lanes, rows })
}

/// A time, rounded down to milliseconds unless it is less than one.
pub fn rounded(at: Instant) -> String {
    let nanos = at.as_nanos();
    Span::nanos(nanos - nanos % if nanos < 1_000_000 { 1_000 } else { 1_000_000 }).to_string()
}

/// Lists alternatives: `1`, `1 or 2`, `1, 2 or 3`. Values with commas are separated by semicolons.
fn alternatives(values: &[String]) -> String {
    let separator = if values.iter().any(|value| value.contains(',')) { "; " } else { ", " };
    match values {
        [others @ .., last] if !others.is_empty() => format!("{} or {last}", others.join(separator)),
        _ => values.concat(),
    }
}

/// Whether the details of an event contain a text. This is the fastest search through all events.
fn has(event: &Event, text: &str) -> bool {
    !event.detail.is_empty() && shaketable_sim::trace::json::contains(&event.detail, text)
}

/// Whether an event writes a record: an effect, and not the body of a message, is a `write`.
fn writes(event: &Event) -> bool {
    let is_effect = |(at, _): (usize, &str)| !event.detail[..at].ends_with(':');
    has(event, "{\"write\":") && event.detail.match_indices("{\"write\":").any(is_effect)
}

/// The effects of a line of the trace.
fn effects(line: &Value) -> &[Value] {
    line["effects"].as_array().map_or(&[], Vec::as_slice)
}

/// The textual effects of a line that begin with `prefix`, without it.
fn notes<'a>(line: &'a Value, prefix: &'a str) -> impl Iterator<Item = &'a str> {
    effects(line).iter().filter_map(move |effect| effect.as_str()?.strip_prefix(prefix))
}

/// Returns the rows that explain a violation, as a JSON array.
pub fn explanation_json(recording: &Recording) -> Value {
    let json = |row: Row| {
        let (event, (step, why)) = (recording.event(row.event), row.step.unzip());
        let (text, is_cause) = (why.unwrap_or(row.text), row.weight == Weight::Cause);
        let sources = Vec::from_iter(recording.code.sources(row.event));
        let fields = recording.code.fields.get(&row.event).filter(|_| step.is_some());
        json!({
            "event": event.number, "at": event.at, "step": step, "text": text, "is-cause": is_cause,
            "sources": sources, "fields": fields,
        })
    };
    explain(recording).into_iter().flat_map(|explanation| explanation.rows).map(json).collect()
}

impl Recording {
    /// Returns the figure of the violation as JSON, or null.
    pub fn figure_json(&self) -> Value {
        let Some(figure) = Failure::new(self).and_then(|failure| failure.figure) else { return Value::Null };
        let frame = |frame: &figure::Frame| {
            let cell = |cell: &figure::FigureCell| json!({ "text": cell.text, "committed": cell.is_committed, "unsynced": cell.is_unsynced });
            let node = |(name, row): (&String, &figure::FrameRow)| {
                let cells = Vec::from_iter(row.cells.iter().map(|it| it.as_ref().map(cell)));
                json!({ "node": name, "epoch": row.epoch, "status": row.status, "cells": cells })
            };
            let nodes = Vec::from_iter(figure.nodes.iter().zip(&frame.rows).map(node));
            json!({ "event": self.event(Place(frame.event)).number, "text": frame.sentence, "nodes": nodes })
        };
        let legend = serde_json::Map::from_iter(figure.legend.iter().map(|(name, it)| (name.clone(), json!(it))));
        json!({
            "title": figure.title,
            "is-disputed": figure.is_disputed,
            "columns": Vec::from_iter(figure.columns.iter().map(|heading| &heading.name)),
            "frames": Vec::from_iter(figure.frames.iter().map(frame)),
            "legend": legend,
        })
    }
}
