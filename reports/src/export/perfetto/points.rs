//! Entries at a point in time: events, messages, marks and counters.

use serde_json::{Map, Value, json};
use shaketable_sim::base::sorted;

use super::{MOMENT, NETWORK, Of, Row, Sheet};
use crate::collect::CollectSorted;
use crate::recording::{Event, LaneAt, LaneKind, Place};

/// Fields that are not repeated in an event's arguments.
const SHOWN: [&str; 5] = ["t", "id", "kind", "node", "client"];

impl Sheet<'_, '_> {
    /// Adds the selected events that nodes and clients handled, and the messages between them.
    pub(super) fn events(&mut self) {
        let view = self.view;
        let drawn = |event: &Event| view.lane_kind(event.lane) != LaneKind::World && !view.recording.passes(event);
        let begins = self.begins(drawn);
        let mut sends: sorted::Map<Place, Vec<Place>> = sorted::Map::new();
        for (place, _) in view.events().filter(|(_, event)| drawn(event)) {
            let origin = view.origin(place).map(|origin| origin.event).filter(|from| view.wants(*from));
            if let Some(from) = origin.filter(|from| drawn(view.recording.event(*from))) {
                sends.get_or_default(from).push(place);
            }
        }
        let arrives: sorted::Set<Place> = sends.values().flatten().copied().collect_set();
        for (place, event) in view.events().filter(|(_, event)| drawn(event)) {
            let row = self.row(event.lane, Of::Events);
            let at = begins[&place];
            let mut args = self.args(place, event);
            if at != event.at.as_nanos() {
                args["at_ns"] = json!(event.at.as_nanos());
            }
            let mut more = json!({ "dur": super::micros(MOMENT), "cat": view.kind(event) });
            more["args"] = args;
            self.line("X", row, at, &view.name(event), more);
            if arrives.contains(&place) {
                self.flow("f", row, at, place);
            }
            for arrival in sends.get(&place).into_iter().flatten() {
                self.flow("s", row, at, *arrival);
            }
        }
    }

    /// The beginning of each event's slice: not before the previous slice of its lane has ended,
    /// nor before that of its sender has begun.
    ///
    /// Perfetto reads all slices of one time before the arrows of that time, and ties an arrow to
    /// the innermost slice. Of two slices of a row that began together, one would get all arrows.
    fn begins(&self, drawn: impl Fn(&Event) -> bool) -> sorted::Map<Place, u64> {
        let mut begins = sorted::Map::new();
        let mut free: sorted::Map<LaneAt, u64> = sorted::Map::new();
        for (place, event) in self.view.events().filter(|(_, event)| drawn(event)) {
            let sent = self.view.origin(place).and_then(|origin| begins.get(&origin.event).copied());
            let free = free.get_or_default(event.lane);
            let begin = event.at.as_nanos().max(*free).max(sent.unwrap_or(0));
            *free = begin + MOMENT;
            begins.insert(place, begin);
        }
        begins
    }

    /// Adds one end of a message's arrow. Each arrival has an arrow of its own.
    fn flow(&mut self, phase: &str, row: Row, at: u64, arrival: Place) {
        let name = self.view.message_name(self.view.recording.event(arrival));
        let mut more = json!({ "cat": "message", "id": arrival.0 });
        if phase == "f" {
            more["bp"] = json!("e");
        }
        self.line(phase, row, at, &name, more);
    }

    fn args(&self, place: Place, event: &Event) -> Value {
        let mut args = Map::new();
        args.insert("event".to_owned(), json!(event.number));
        args.insert("happened".to_owned(), json!(self.view.happened(event)));
        if let Value::Object(line) = self.view.recording.line(event) {
            args.extend(line.into_iter().filter(|(key, _)| !SHOWN.contains(&key.as_str())));
        }
        let changes: Map<String, Value> =
            self.view.changes(place).map(|(field, value)| (field.to_owned(), json!(value))).collect();
        if !changes.is_empty() {
            args.insert("changes".to_owned(), Value::Object(changes));
        }
        let also = [("again", event.again), ("held", event.held), ("routine", event.routine)];
        args.extend(also.into_iter().filter(|(_, is)| *is).map(|(name, _)| (name.to_owned(), json!(true))));
        Value::Object(args)
    }

    /// Adds marks for messages that did not arrive, for healing, and for the violation.
    pub(super) fn marks(&mut self) {
        let (view, recording) = (self.view, self.view.recording);
        for (place, event) in view.events() {
            let at = event.at.as_nanos();
            if recording.passes(event) {
                let row = self.row(event.lane, Of::Events);
                let args = self.args(place, event);
                self.line(
                    "i",
                    row,
                    at,
                    &view.message(event),
                    json!({ "s": "t", "cat": view.kind(event), "args": args }),
                );
            } else if view.kind(event) == "heal" {
                let row = self.row(event.lane, Of::Events);
                self.line("i", row, at, "heal", json!({ "s": "p", "cat": "heal", "args": self.args(place, event) }));
            }
            for lost in view.lost(place) {
                let row = self.row(event.lane, Of::Events);
                let name = format!("{} to {} lost", recording.labels.word(lost.label), recording.lane(lost.to).name);
                self.line("i", row, at, &name, json!({ "s": "t", "cat": "lost", "args": { "event": event.number } }));
            }
        }
        let Some(violation) = recording.violation() else { return };
        let at = violation.at.as_nanos();
        if (self.from..=self.to).contains(&at) {
            let lane = violation.event.map_or(LaneAt(0), |place| recording.event(place).lane);
            let row = self.row(lane, Of::Events);
            let args = json!({ "story": violation.story });
            self.line("i", row, at, &violation.signature, json!({ "s": "g", "cat": "violation", "args": args }));
        }
    }

    /// Adds counters of what each node knows to be decided, and of messages in flight. They count
    /// all events, selected or not.
    pub(super) fn counters(&mut self) {
        let (view, recording) = (self.view, self.view.recording);
        let mut steps: sorted::Map<(Row, &str), sorted::Map<u64, i64>> = sorted::Map::new();
        let network = (self.process(NETWORK), 0);
        for (place, event) in recording.placed() {
            let commit = view.changes(place).find(|(field, _)| *field == "commit");
            if let Some(commit) = commit.and_then(|(_, value)| value.parse().ok()) {
                let row = ((event.lane.0 + 1), 0);
                steps.get_or_default((row, "commit")).insert(event.at.as_nanos(), commit);
            }
            // A message that is held is still in flight.
            let sent = view.origin(place).filter(|origin| origin.sent && view.kind(event) != "held");
            if let Some(sent) = sent {
                let on_way = steps.get_or_default((network, "messages in flight"));
                *on_way.get_or_default(recording.event(sent.event).at.as_nanos()) += 1;
                *on_way.get_or_default(event.at.as_nanos()) -= 1;
            }
        }
        for ((row, name), steps) in steps {
            self.rows.get_or_default(row);
            let mut sum = 0;
            let summed = steps.into_iter().map(|(at, step)| {
                sum = if row == network { sum + step } else { step };
                (at.max(self.from), sum)
            });
            // Of the values before the timeline begins, only the last one counts.
            let values: sorted::Map<u64, i64> = summed.collect();
            for (at, value) in values.range(..=self.to).map(|(at, value)| (*at, *value)) {
                self.line("C", row, at, name, json!({ "args": { name: value } }));
            }
        }
    }
}
