//! Which event sent a message that arrived, even if the message was held on its way.

use std::collections::{BTreeMap, VecDeque};

use serde_json::Value;

use super::{Event, LaneKind, Place, Recording};
use crate::collect::CollectSorted;

/// Origin of a message that arrived.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Origin {
    /// The event that sent the message, or else the one that implies that it was sent.
    pub event: Place,
    /// Whether `event` itself sent the message. When a client tries an operation again, there is no
    /// event for that. The origin of such a request is the operation's invocation.
    pub sent: bool,
}

impl Recording {
    /// The origin of each event, by index. `None` for events that received nothing over the
    /// network.
    ///
    /// Usually the origin is [the cause](Recording::sent). A message that was held, by a link or
    /// because its receiver was paused, has the event that released it as its cause. Its origin is
    /// then the earliest event that sent an equal message which has not arrived yet.
    pub fn origins(&self) -> Vec<Option<Origin>> {
        let asked = self.operations.iter().map(|of| (of.id.as_str(), of.from)).collect_map();
        // Following the messages in flight parses every line, so a mere restart must not count.
        let released = |event: &Event| {
            event.cause.is_some_and(|cause| self.of_world(cause))
                && !self.of_world_lane(event)
                && arrival_key(&self.line(event), &self.lane(event.lane).name).is_some()
        };
        let mut in_flight = self.events.iter().any(released).then(InFlight::default);
        let origin = |(place, event): (Place, &Event)| {
            let direct = self.sent(event);
            let held =
                in_flight.as_mut().and_then(|in_flight| in_flight.process(self, place, event, direct, released(event)));
            let attempted = || {
                let id = event.operation.as_deref().filter(|_| self.kinds.word(event.kind) == "request")?;
                asked.get(&id.split('.').next().unwrap_or_default()).copied()
            };
            let sent = direct.or(held).map(|event| Origin { event, sent: true });
            sent.or_else(|| attempted().map(|event| Origin { event, sent: false }))
        };
        self.placed().map(origin).collect()
    }

    fn of_world(&self, place: Place) -> bool {
        self.of_world_lane(self.event(place))
    }

    fn of_world_lane(&self, event: &Event) -> bool {
        self.lane(event.lane).kind == LaneKind::World
    }
}

/// Messages in flight, by receiver, sender and content.
#[derive(Default)]
struct InFlight(BTreeMap<String, EqualMessages>);

/// Messages that are equal.
#[derive(Default)]
struct EqualMessages {
    /// The events that sent the messages still in flight, earliest first.
    waiting: VecDeque<Place>,
    /// The event that sent the message that arrived last. That message may arrive again.
    came: Option<Place>,
}

impl InFlight {
    /// Processes the next event. If it received a message that was released, returns the event that
    /// sent it.
    fn process(
        &mut self,
        recording: &Recording,
        place: Place,
        event: &Event,
        direct: Option<Place>,
        released: bool,
    ) -> Option<Place> {
        if event.detail.is_empty() {
            return None;
        }
        let line = recording.line(event);
        let arrived = arrival_key(&line, &recording.lane(event.lane).name);
        let found = match (arrived, direct) {
            (Some(post), Some(sender)) => self.delivered(&post, sender),
            (Some(post), None) if released => self.0.get_mut(&post).and_then(|post| {
                post.came = post.waiting.pop_front().or(post.came);
                post.came
            }),
            (None, Some(sender)) => self.dropped(&line, sender),
            _ => None,
        };
        self.sends(&line, &recording.lane(event.lane).name, place);
        found
    }

    /// Adds the messages that an event sends, unless they are lost.
    fn sends(&mut self, line: &Value, lane: &str, place: Place) {
        let effects = line.get("effects").and_then(Value::as_array).map_or(&[][..], Vec::as_slice);
        let lost = |number: usize| effects.get(number + 1).and_then(Value::as_str) == Some("…lost");
        for (_, effect) in effects.iter().enumerate().filter(|(number, _)| !lost(*number)) {
            if let Some(post) = sent_key(effect, lane) {
                self.0.entry(post).or_default().waiting.push_back(place);
            }
        }
    }

    /// Removes a message that arrived.
    fn delivered(&mut self, post: &str, sender: Place) -> Option<Place> {
        let post = self.0.get_mut(post)?;
        post.came = Some(sender);
        let place = post.waiting.iter().position(|other| *other == sender)?;
        post.waiting.remove(place);
        None
    }

    /// Removes a message that was dropped. The trace has only its name, without its content.
    fn dropped(&mut self, line: &Value, sender: Place) -> Option<Place> {
        let [to, from, msg] = ["to", "from", "msg"].map(|name| line.get(name).and_then(Value::as_str));
        let prefix = format!("{} {} {} ", to?, from?, msg?);
        // A message that is held will still arrive.
        if line.get("kind").and_then(Value::as_str) == Some("dropped") {
            let mut alike = self.0.range_mut(prefix.clone()..).take_while(|(post, _)| post.starts_with(&prefix));
            let (_, post) = alike.find(|(_, post)| post.waiting.contains(&sender))?;
            let place = post.waiting.iter().position(|other| *other == sender)?;
            post.waiting.remove(place);
        }
        None
    }
}

/// Key of a message, from the effect that sends it.
fn sent_key(effect: &Value, lane: &str) -> Option<String> {
    let text = |name: &str| effect.get(name).and_then(Value::as_str);
    match (effect, text("send"), text("request")) {
        (_, Some(to), _) => Some(format!("{to} {lane} {} {}", text("msg")?, effect.get("body")?)),
        (_, _, Some(to)) => Some(format!("{to} request {}", text("id")?)),
        (Value::String(told), ..) if told.starts_with("reply ") => Some(told.clone()),
        (Value::String(told), ..) if told.starts_with("reject ") => told.split(',').next().map(str::to_owned),
        _ => None,
    }
}

/// Key of a message, from the line of its arrival. It equals the one from [`sent_key`].
fn arrival_key(line: &Value, lane: &str) -> Option<String> {
    let text = |name: &str| line.get(name).and_then(Value::as_str);
    match (text("kind")?, text("request"), text("ret")) {
        ("message", ..) => Some(format!("{lane} {} {} {}", text("from")?, text("msg")?, line.get("body")?)),
        ("request", Some(id), _) => Some(format!("{lane} request {id}")),
        ("answer" | "ask", Some(id), Some("rejected")) => Some(format!("reject {id}")),
        ("answer" | "ask", Some(id), Some(ret)) => Some(format!("reply {id}: {ret}")),
        _ => None,
    }
}
