//! Entries that last: roles, pauses, faults and operations.

use serde_json::json;
use shaketable_sim::base::time::Instant;
use shaketable_sim::trace::json::Writer;
use shaketable_text::recording::{LaneAt, LaneKind, Operation, Stop};

use super::{Entry, FAULTS, MOMENT, Of, Sheet, begin_slice};
use crate::export::history::{fate, part};

/// The role of a node, and when it began.
#[derive(Default)]
struct CurrentRole<'r> {
    role: &'r str,
    epoch: &'r str,
    since: Option<u64>,
}

impl Sheet<'_, '_> {
    fn nodes(&self) -> impl Iterator<Item = LaneAt> + use<> {
        let lanes = &self.view.recording.lanes;
        let nodes = lanes.iter().filter(|lane| lane.kind == LaneKind::Node).count();
        (0..nodes as u32).map(LaneAt)
    }

    /// Adds the roles of each node. There are none while it is down.
    pub(super) fn roles(&mut self) {
        for node in self.nodes() {
            let recording = self.view.recording;
            let crashes = recording.down.iter().filter(|down| down.lane == node && down.why == Stop::Crash);
            let mut crashes = crashes.filter(|down| down.to != Some(down.from)).peekable();
            let mut current = CurrentRole::default();
            for (place, event) in recording.placed().filter(|(_, event)| event.lane == node) {
                while let Some(crash) = crashes.next_if(|crash| crash.from < event.at) {
                    self.end_role(node, &mut current, Some(crash.from));
                }
                if recording.passes(event) {
                    continue;
                }
                let (mut role, mut epoch) = (current.role, current.epoch);
                for (field, value) in self.view.changes(place) {
                    match field {
                        "role" => role = value,
                        "epoch" => epoch = value,
                        _ => {}
                    }
                }
                if (role, epoch) != (current.role, current.epoch) {
                    self.end_role(node, &mut current, Some(event.at));
                    (current.role, current.epoch) = (role, epoch);
                }
                current.since.get_or_insert(event.at.as_nanos());
            }
            self.end_role(node, &mut current, crashes.next().map(|crash| crash.from));
        }
    }

    /// Ends the current role of a node.
    fn end_role(&mut self, node: LaneAt, current: &mut CurrentRole<'_>, until: Option<Instant>) {
        let Some(since) = current.since.take().filter(|_| !current.role.is_empty()) else { return };
        let name = match current.epoch {
            "" => current.role.to_owned(),
            epoch => format!("{}, {} {epoch}", current.role, self.view.recording.epoch_name()),
        };
        let row = self.add_row(node, Of::Spans);
        let args = json!({ "from_ns": since, "to_ns": until.map(Instant::as_nanos) });
        self.span(row, (since, self.end(until)), &name, "role", args);
    }

    /// Adds the times at which nodes were down or paused.
    pub(super) fn stops(&mut self) {
        let recording = self.view.recording;
        for down in &recording.down {
            let (of, name) = match down.why {
                Stop::Crash => (Of::Spans, "down"),
                Stop::Pause => (Of::Pauses, "paused"),
            };
            let (row, to) = (self.add_row(down.lane, of), self.end(down.to));
            let args = json!({ "from_ns": down.from.as_nanos(), "to_ns": down.to.map(Instant::as_nanos) });
            self.span(row, (down.from.as_nanos(), to), name, "stop", args);
        }
    }

    /// Adds the active faults, in as many rows as they need without overlaps.
    pub(super) fn faults(&mut self) {
        let recording = self.view.recording;
        let mut ends: Vec<u64> = Vec::new();
        for band in &recording.faults {
            let from = band.from.as_nanos();
            let to = band.to.map_or(from + MOMENT, Instant::as_nanos);
            if from > self.to || to < self.from {
                continue;
            }
            let free = ends.iter().position(|end| *end <= from).unwrap_or(ends.len());
            if free == ends.len() {
                ends.push(0);
            }
            ends[free] = to;
            let row = (self.process(FAULTS), 1 + free as u32);
            let name = if free == 0 { "faults".to_owned() } else { format!("faults {}", free + 1) };
            self.rows.insert(row, name);
            let on: Vec<&str> = band.on.iter().map(|lane| recording.lane(*lane).name.as_str()).collect();
            let ended = band.to.map(Instant::as_nanos);
            let args = json!({ "what": band.what, "on": on.join(" "), "from_ns": from, "to_ns": ended });
            let name = format!("{} {}", band.kind, on.join(" "));
            self.span(row, (from, to), name.trim_end(), "fault", args);
        }
    }

    /// Adds the operations of clients.
    pub(super) fn operations(&mut self) {
        for (index, operation) in self.view.recording.operations.iter().enumerate() {
            self.add_row(operation.lane, Of::Spans);
            self.entries.extend(self.drawn(operation).map(|(from, _)| (from, Entry::Operation(index))));
        }
    }

    fn times(&self, operation: &Operation) -> (u64, Option<u64>) {
        let at = |place| self.view.recording.event(place).at.as_nanos();
        (at(operation.from), operation.to.map(at))
    }

    fn drawn(&self, operation: &Operation) -> Option<(u64, u64)> {
        let (from, to) = self.times(operation);
        self.cut((from, to.unwrap_or(self.to.max(from))))
    }

    pub(super) fn write_operation<'w>(&self, operation: &Operation, out: &'w mut Writer) -> &'w mut Writer {
        let (Some(span), (from, to)) = (self.drawn(operation), self.times(operation)) else { return out };
        begin_slice(self.row(operation.lane, Of::Spans), span, &operation.asked, "operation", out);
        out.raw("{\"operation\":").string(&operation.id).raw(",\"asked\":").string(&operation.asked);
        out.raw(",\"answer\":").value(&operation.answer).raw(",\"outcome\":").string(fate(operation.fate));
        out.raw(",\"part\":").value(&operation.part.map(part)).raw(",\"order\":").value(&operation.order);
        out.raw(",\"invoked_ns\":").number(from).raw(",\"ended_ns\":").value(&to).raw("}}")
    }
}
