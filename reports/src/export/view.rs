//! The selected events, and what all formats need to know about them.

use std::cell::OnceCell;

use shaketable_sim::base::text::truncate;
use shaketable_sim::trace::json::{self, Object};
use shaketable_text::recording::{Change, Event, LaneAt, LaneKind, Lost, Origin, Place, Recording, Violation};
use shaketable_text::text::event_text::{content, event_sentence};
use shaketable_text::text::visible;

/// Selected events of a recording.
pub(super) struct View<'r> {
    pub(super) recording: &'r Recording,
    /// The selected events in order, without duplicates.
    pub(super) places: Vec<Place>,
    /// Whether an event is selected, by its index.
    wanted: Vec<bool>,
    origins: OnceCell<Vec<Option<Origin>>>,
}

impl<'r> View<'r> {
    pub(super) fn new(recording: &'r Recording, places: &[Place]) -> View<'r> {
        let mut view = View { recording, places: Vec::new(), wanted: Vec::new(), origins: OnceCell::new() };
        view.select(places);
        view
    }

    /// Replaces the selection. Much cheaper than a new view, which searches for all origins.
    pub(super) fn select(&mut self, places: &[Place]) {
        let mut wanted = vec![false; self.recording.events.len()];
        places.iter().for_each(|place| wanted[place.0 as usize] = true);
        self.places =
            self.recording.placed().map(|(place, _)| place).filter(|place| wanted[place.0 as usize]).collect();
        self.wanted = wanted;
    }

    /// The selected events.
    pub(super) fn events(&self) -> impl Iterator<Item = (Place, &'r Event)> {
        self.places.iter().map(|place| (*place, self.recording.event(*place)))
    }

    pub(super) fn wants(&self, place: Place) -> bool {
        self.wanted[place.0 as usize]
    }

    pub(super) fn origin(&self, place: Place) -> Option<Origin> {
        self.origins.get_or_init(|| self.recording.origins())[place.0 as usize]
    }

    pub(super) fn kind(&self, event: &Event) -> &'r str {
        self.recording.kinds.word(event.kind)
    }

    pub(super) fn lane_kind(&self, lane: LaneAt) -> LaneKind {
        self.recording.lane(lane).kind
    }

    /// Name of a lane.
    pub(super) fn lane_name(&self, lane: LaneAt) -> &'r str {
        match self.recording.lane(lane) {
            of if of.kind == LaneKind::World => "faults",
            of => &of.name,
        }
    }

    /// The [name](View::name) of what arrived over the network. If a client invokes its next
    /// operation with an answer, that is only the answer.
    pub(super) fn message_name(&self, event: &Event) -> String {
        if self.answers(event) { "answer".to_owned() } else { self.name(event) }
    }

    /// A remark on how a message arrived, to be appended.
    pub(super) fn arrival_note(&self, event: &Event) -> &'static str {
        match (event.again, event.held) {
            (false, false) => "",
            (true, false) => " (duplicate)",
            (false, true) => " (delayed)",
            (true, true) => " (duplicate, delayed)",
        }
    }

    /// Name of an event: `Vote`, `timer Election`, `boot`.
    pub(super) fn name(&self, event: &Event) -> String {
        let label = event.label.map(|label| self.recording.labels.word(label));
        let may_say = json::contains(&event.detail, "\"says\":");
        let says = may_say.then(|| json::string(json::get(&event.detail, "says")?)).flatten();
        let label = says.as_deref().or(label);
        match (self.kind(event), label) {
            ("message" | "own", Some(label)) => label.to_owned(),
            // With this answer the client invokes its next operation.
            ("ask", Some(label)) if self.answers(event) => format!("return, invoke {label}"),
            (kind, Some(label)) => format!("{kind} {label}"),
            (kind, None) => kind.to_owned(),
        }
    }

    /// Whether a client gets an answer and invokes its next operation in one event.
    pub(super) fn answers(&self, event: &Event) -> bool {
        self.kind(event) == "ask" && json::get(&event.detail, "ret").is_some()
    }

    /// Describes what happened, in one sentence.
    pub(super) fn happened(&self, event: &Event) -> String {
        let line = self.recording.line_text(event);
        if !self.answers(event) {
            return event_sentence(&line);
        }
        let text = |name: &str| json::get(&event.detail, name).and_then(json::string).unwrap_or_default();
        format!("{} returns {}; {}", text("request"), text("ret"), event_sentence(&line))
    }

    /// Describes what arrived over the network, beginning with its name.
    pub(super) fn message(&self, event: &Event) -> String {
        let line = self.recording.line_text(event);
        let line = Object::split(&line).unwrap_or_default();
        let text = |name: &str| line.text(name).unwrap_or_default();
        let name = line.text("says").unwrap_or(text("msg"));
        match self.kind(event) {
            "request" => format!("{} ({})", text("op"), text("request")),
            "answer" | "ask" => format!("{} ({})", text("ret"), text("request")),
            "dropped" if event.label.is_none() => self.happened(event),
            "dropped" => format!("{name} dropped: {}", text("why")),
            "held" => format!("{name} held"),
            _ if line.get("says").is_some() => name.to_owned(),
            _ => format!("{}: {}", text("msg"), content(line.get("body"))),
        }
    }

    /// Describes the operation that a client invokes in the event of an answer.
    pub(super) fn next_operation(&self, event: &Event) -> String {
        self.untitled(event, &event_sentence(&self.recording.line_text(event)))
    }

    /// Describes what happened, without the name of the lane.
    pub(super) fn happened_there(&self, event: &Event) -> String {
        self.untitled(event, &self.happened(event))
    }

    fn untitled(&self, event: &Event, sentence: &str) -> String {
        let lane = format!("{} ", self.recording.lane(event.lane).name);
        sentence.strip_prefix(&lane).unwrap_or(sentence).to_owned()
    }

    /// The state changes of an event, as pairs of field and value.
    pub(super) fn changes(&self, place: Place) -> impl Iterator<Item = (&'r str, &'r str)> {
        let Recording { fields, values, .. } = self.recording;
        let told = |change: &Change| (fields.word(change.field), values.word(change.value));
        self.recording.changes_of(place).iter().map(told)
    }

    /// Describes the new state of the node if the event changed it: `role leader, epoch 3`.
    pub(super) fn new_state(&self, place: Place) -> Option<String> {
        let told = |(field, value): (&str, &str)| match value {
            "" => format!("no {field}"),
            _ => format!("{} {value}", self.recording.fields.displayed(field)),
        };
        let changes: Vec<String> = self.changes(place).map(told).collect();
        (!changes.is_empty()).then(|| changes.join(", "))
    }

    /// The sender of what arrived over the network, or was dropped on the way.
    pub(super) fn sender(&self, place: Place) -> Option<LaneAt> {
        let event = self.recording.event(place);
        let sender = event.from.or_else(|| Some(self.recording.event(self.origin(place)?.event).lane));
        sender.filter(|sender| *sender != event.lane)
    }

    /// The nearest selected event among the causes of an event, and whether others lie in between.
    pub(super) fn nearest_cause(&self, place: Place) -> Option<(Place, bool)> {
        let before = |place: Place| self.origin(place).map(|origin| origin.event).or(self.recording.event(place).cause);
        let first = before(place)?;
        let found = std::iter::successors(Some(first), |place| before(*place)).find(|place| self.wants(*place))?;
        Some((found, found != first))
    }

    /// The messages of an event that the network lost.
    pub(super) fn lost(&self, place: Place) -> &'r [Lost] {
        self.recording.lost_of(place)
    }

    /// The violation, if this event shows it.
    pub(super) fn violation(&self, place: Place) -> Option<&'r Violation> {
        self.recording.violation().filter(|violation| violation.event == Some(place))
    }
}

/// Puts a text on one line and cuts it to `most` characters.
pub(super) fn short(text: &str, most: usize) -> String {
    truncate(&visible(&text.split_whitespace().collect::<Vec<_>>().join(" ")), most)
}
