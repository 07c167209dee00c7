//! The events of a recording as lines of a trace, without the new states of their nodes.

use serde_json::Value;
use shaketable_sim::trace::json::{self, Writer};

use super::{Event, LaneKind, Recording};

impl Recording {
    /// Returns the line of an event as a tree, which is slow.
    pub fn line(&self, event: &Event) -> Value {
        json::parse(&self.line_text(event))
    }

    /// Returns the line of an event as compact JSON.
    pub fn line_text(&self, event: &Event) -> String {
        let mut out = Writer::with_capacity(128 + event.detail.len());
        self.write_line(event, self.cause_number(event), &mut out);
        out.into_string()
    }

    /// Returns the number of the event that has caused an event.
    pub fn cause_number(&self, event: &Event) -> Option<u64> {
        event.cause.map(|cause| self.event(cause).number)
    }

    /// Appends the line of an event, given the number of its cause.
    pub fn write_line(&self, event: &Event, cause: Option<u64>, out: &mut Writer) {
        out.raw("{\"t\":").number(event.at.as_nanos()).raw(",\"id\":").number(event.number);
        if let Some(cause) = cause {
            out.raw(",\"cause\":").number(cause);
        }
        out.raw(",\"kind\":").string(self.kinds.word(event.kind));
        let lane = self.lane(event.lane);
        if lane.kind != LaneKind::World && !self.passes(event) {
            out.raw(if lane.kind == LaneKind::Node { ",\"node\":" } else { ",\"client\":" }).string(&lane.name);
        }
        self.write_rest(event, out);
        out.char('}');
    }

    /// Appends the members of a line that follow its lane, each after a comma.
    pub fn write_rest(&self, event: &Event, out: &mut Writer) {
        if let Some(from) = event.from {
            out.raw(",\"from\":").string(&self.lane(from).name).raw(",\"msg\":");
            match event.label {
                Some(label) => out.string(self.labels.word(label)),
                None => out.raw("null"),
            };
        }
        if !event.detail.is_empty() {
            out.char(',').raw(&event.detail[1..event.detail.len() - 1]);
        }
    }
}
