//! Entries at a point in time: events, messages, marks and counters.

use serde_json::json;
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::sorted;
use shaketable_sim::trace::json::Writer;
use shaketable_text::recording::{LaneAt, LaneKind, Place};

use super::{Entry, MOMENT, NETWORK, Of, Sheet, begin, begin_slice};

impl Sheet<'_, '_> {
    /// Adds the selected events that nodes and clients handled, and the messages between them.
    ///
    /// The slice of an event does not begin before the previous slice of its lane has ended, nor
    /// before that of its sender has begun. Perfetto reads all slices of one time before the arrows
    /// of that time, and ties an arrow to the innermost slice. Of two slices of a row that began
    /// together, one would get all arrows.
    pub(super) fn events(&mut self) {
        let view = self.view;
        let (mut begins, mut free) = (vec![0; view.recording.events.len()], vec![0; view.recording.lanes.len()]);
        for &place in &view.places {
            if !self.has_slice(place) {
                continue;
            }
            let (event, sender) = (view.recording.event(place), self.sender(place));
            let sent = sender.map_or(0, |sender| begins[sender.0 as usize]);
            let at = event.at.as_nanos().max(free[event.lane.0 as usize]).max(sent);
            (begins[place.0 as usize], free[event.lane.0 as usize]) = (at, at + MOMENT);
            self.add_row(event.lane, Of::Events);
            self.entries.push((at, Entry::Event(place)));
            self.arrows.extend(sender.map(|sender| (sender, place)));
        }
        self.arrows.compact_sort();
    }

    fn has_slice(&self, place: Place) -> bool {
        let (view, event) = (self.view, self.view.recording.event(place));
        view.wants(place) && view.lane_kind(event.lane) != LaneKind::World && !view.recording.passes(event)
    }

    /// Returns the event at which the arrow to an event begins.
    fn sender(&self, arrival: Place) -> Option<Place> {
        Some(self.view.origin(arrival)?.event).filter(|sender| self.has_slice(*sender))
    }

    pub(super) fn write_event<'w>(&self, place: Place, at: u64, out: &'w mut Writer) -> &'w mut Writer {
        let (view, event) = (self.view, self.view.recording.event(place));
        let row = self.row(event.lane, Of::Events);
        self.begin_args(place, begin_slice(row, (at, at + MOMENT), &view.name(event), view.kind(event), out));
        if at != event.at.as_nanos() {
            out.raw(",\"at_ns\":").number(event.at.as_nanos());
        }
        out.raw("}}");
        // Each arrival has an arrow of its own.
        let mut flow = |phase: &str, arrival: Place, end: &str| {
            begin(phase, row, at, &view.message_name(view.recording.event(arrival)), out);
            out.raw(",\"cat\":\"message\",\"id\":").number(arrival.0.into()).raw(end);
        };
        if self.sender(place).is_some() {
            flow("f", place, ",\"bp\":\"e\"}");
        }
        let later = &self.arrows[self.arrows.partition_point(|(sender, _)| *sender < place)..];
        later.iter().take_while(|(sender, _)| *sender == place).for_each(|(_, arrival)| flow("s", *arrival, "}"));
        out
    }

    /// Writes the arguments of an event, without their closing brace.
    fn begin_args<'w>(&self, place: Place, out: &'w mut Writer) -> &'w mut Writer {
        let (recording, event) = (self.view.recording, self.view.recording.event(place));
        out.raw("{\"event\":").number(event.number).raw(",\"happened\":").string(&self.view.happened(event));
        if let Some(cause) = recording.cause_number(event) {
            out.raw(",\"cause\":").number(cause);
        }
        recording.write_rest(event, out);
        let mut has_changes = false;
        for (field, value) in self.view.changes(place) {
            out.raw(if has_changes { "," } else { ",\"changes\":{" }).string(field).char(':').string(value);
            has_changes = true;
        }
        out.raw(if has_changes { "}" } else { "" });
        out.raw(if event.again { ",\"again\":true" } else { "" }).raw(if event.held { ",\"held\":true" } else { "" });
        out.raw(if event.routine { ",\"routine\":true" } else { "" })
    }

    pub(super) fn write_mark<'w>(&self, place: Place, at: u64, out: &'w mut Writer) -> &'w mut Writer {
        let (view, event) = (self.view, self.view.recording.event(place));
        let (name, scope) =
            if view.recording.passes(event) { (view.message(event), "t") } else { ("heal".into(), "p") };
        begin("i", self.row(event.lane, Of::Events), at, &name, out).raw(",\"s\":").string(scope);
        self.begin_args(place, out.raw(",\"cat\":").string(view.kind(event)).raw(",\"args\":")).raw("}}")
    }

    /// Adds marks for messages that did not arrive, for healing, and for the violation.
    pub(super) fn marks(&mut self) {
        let (view, recording) = (self.view, self.view.recording);
        for (place, event) in view.events() {
            let at = event.at.as_nanos();
            if recording.passes(event) || view.kind(event) == "heal" {
                self.add_row(event.lane, Of::Events);
                self.entries.push((at, Entry::Mark(place)));
            }
            for lost in view.lost(place) {
                let row = self.add_row(event.lane, Of::Events);
                let name = format!("{} to {} lost", recording.labels.word(lost.label), recording.lane(lost.to).name);
                self.line("i", row, at, &name, json!({ "s": "t", "cat": "lost", "args": { "event": event.number } }));
            }
        }
        let Some(violation) = recording.violation() else { return };
        let at = violation.at.as_nanos();
        if (self.from..=self.to).contains(&at) {
            let lane = violation.event.map_or(LaneAt(0), |place| recording.event(place).lane);
            let row = self.add_row(lane, Of::Events);
            let args = json!({ "story": violation.story });
            self.line("i", row, at, &violation.signature, json!({ "s": "g", "cat": "violation", "args": args }));
        }
    }

    /// Adds counters of what each node knows to be decided, and of messages in flight. They count
    /// all events, selected or not.
    pub(super) fn counters(&mut self) {
        let (view, recording) = (self.view, self.view.recording);
        let mut steps: sorted::Map<u32, Vec<(u64, i64)>> = sorted::Map::new();
        let (network, commit) = (self.process(NETWORK), recording.fields.find("commit"));
        for change in recording.changes.iter().filter(|change| Some(change.field) == commit) {
            if let (event, Ok(commit)) = (recording.event(change.event), recording.values.word(change.value).parse()) {
                steps.get_or_default(event.lane.0 + 1).push((event.at.as_nanos(), commit));
            }
        }
        // A message that is held is still in flight.
        let held = recording.kinds.find("held");
        for (place, event) in recording.placed().filter(|(_, event)| Some(event.kind) != held) {
            if let Some(sent) = view.origin(place).filter(|origin| origin.sent) {
                let sent = recording.event(sent.event);
                steps.get_or_default(network).extend([(sent.at.as_nanos(), 1), (event.at.as_nanos(), -1)]);
            }
        }
        for (process, mut steps) in steps {
            self.rows.get_or_default((process, 0));
            steps.compact_sort_by_key(|(at, _)| *at);
            let mut value = 0;
            // Of the values at one time, or before the timeline begins, only the last one counts.
            for steps in steps.chunk_by(|one, next| one.0.max(self.from) == next.0.max(self.from)) {
                value = steps.iter().fold(value, |sum, (_, step)| if process == network { sum + step } else { *step });
                if steps[0].0 <= self.to {
                    self.entries.push((steps[0].0.max(self.from), Entry::Counter(process, value)));
                }
            }
        }
    }
}
