//! Which event sent a message that arrived, even if the message was held on its way.

use std::collections::{BTreeMap, VecDeque};

use shaketable_sim::trace::json::{self, Object, Writer};

use super::{Event, LaneKind, Place, Recording, Table};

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
        let mut origins = Vec::from_iter(self.events.iter().map(|event| self.sent(event)));
        InFlight::follow(self, &mut origins);
        let mut origins = Vec::from_iter(origins.into_iter().map(|sent| Some(Origin { event: sent?, sent: true })));
        let (mut ids, mut invocations, request) = (Table::default(), Vec::new(), self.kinds.find("request"));
        for operation in &self.operations {
            let index = ids.name(&operation.id).0 as usize;
            invocations.resize(ids.words().len(), operation.from);
            invocations[index] = operation.from;
        }
        for (event, origin) in self.events.iter().zip(&mut origins) {
            if let (None, Some(attempt), true) = (&origin, &event.operation, Some(event.kind) == request) {
                let id = ids.find(attempt.split('.').next().unwrap_or_default());
                *origin = id.map(|id| Origin { event: invocations[id.0 as usize], sent: false });
            }
        }
        origins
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
    /// Adds the sender of each message that was released to the direct `senders` of the events.
    /// Only the events that have sent an equal message are followed.
    fn follow(recording: &Recording, senders: &mut [Option<Place>]) {
        let (mut released, mut end) = (Table::default(), 0);
        let (mut is_released, mut is_followed) = (vec![false; senders.len()], vec![false; senders.len()]);
        // The sender of a request or an answer is unknown, so it may be on any lane.
        let mut may_have_sent = vec![false; recording.lanes.len()];
        for (index, event) in recording.events.iter().enumerate() {
            if event.cause.is_some_and(|cause| recording.of_world(cause))
                && !recording.of_world_lane(event)
                && let Some(key) = arrival_key(recording, event)
            {
                released.name(&key);
                (is_released[index], end) = (true, index + 1);
                match event.from {
                    Some(from) => may_have_sent[from.0 as usize] = true,
                    None => may_have_sent.fill(true),
                }
            }
        }
        let (mut in_flight, mut key) = (InFlight::default(), Writer::default());
        for (place, event) in recording.placed().take(end) {
            let index = place.0 as usize;
            match senders[index] {
                Some(sender) if is_followed[sender.0 as usize] => match arrival_key(recording, event) {
                    Some(post) => in_flight.delivered(&post, sender),
                    None => in_flight.dropped(recording, event, sender),
                },
                None if is_released[index] => {
                    let post = arrival_key(recording, event).and_then(|post| in_flight.0.get_mut(&post));
                    senders[index] = post.and_then(|post| {
                        post.came = post.waiting.pop_front().or(post.came);
                        post.came
                    });
                    None
                }
                _ => None,
            };
            if may_have_sent[event.lane.0 as usize] {
                let lane = &recording.lane(event.lane).name;
                for_each_sent(event, lane, &mut key, &mut |post| is_followed[index] |= released.find(post).is_some());
                if is_followed[index] {
                    for_each_sent(event, lane, &mut key, &mut |post| {
                        in_flight.0.entry(post.to_owned()).or_default().waiting.push_back(place);
                    });
                }
            }
        }
    }

    /// Removes a message that arrived.
    fn delivered(&mut self, post: &str, sender: Place) -> Option<Place> {
        let post = self.0.get_mut(post)?;
        post.came = Some(sender);
        post.remove(sender)
    }

    /// Removes a message that was dropped. The trace has only its name, without its content.
    fn dropped(&mut self, recording: &Recording, event: &Event, sender: Place) -> Option<Place> {
        // A message that is held will still arrive.
        if recording.kinds.word(event.kind) != "dropped" || event.detail.is_empty() {
            return None;
        }
        let (to, from) = (&recording.lane(event.lane).name, &recording.lane(event.from?).name);
        let prefix = format!("{to} {from} {} ", recording.labels.word(event.label?));
        let mut alike = self.0.range_mut(prefix.clone()..).take_while(|(post, _)| post.starts_with(&prefix));
        alike.find_map(|(_, post)| post.remove(sender))
    }
}

impl EqualMessages {
    fn remove(&mut self, sender: Place) -> Option<Place> {
        self.waiting.remove(self.waiting.iter().position(|other| *other == sender)?)
    }
}

/// Passes on the key of each message that an event sends, unless it is lost.
fn for_each_sent(event: &Event, lane: &str, key: &mut Writer, visit: &mut dyn FnMut(&str)) {
    let mut effects = json::items(json::get(&event.detail, "effects").unwrap_or_default()).peekable();
    while let Some(effect) = effects.next() {
        if effects.peek() != Some(&"\"…lost\"")
            && let Some(key) = sent_key(effect, lane, key.clear())
        {
            visit(key.as_str());
        }
    }
}

/// Writes the key of a message, from the effect that sends it.
fn sent_key<'w>(effect: &str, lane: &str, key: &'w mut Writer) -> Option<&'w mut Writer> {
    if let Some(told) = json::string(effect) {
        return match told.split_once(' ')?.0 {
            "reply" => Some(key.raw(&told)),
            "reject" => Some(key.raw(told.split(',').next()?)),
            _ => None,
        };
    }
    let effect = Object::split(effect)?;
    Some(match effect.text("send") {
        Some(to) => {
            key.raw(to).char(' ').raw(lane).char(' ').raw(effect.text("msg")?).char(' ').raw(effect.get("body")?)
        }
        None => key.raw(effect.text("request")?).raw(" request ").raw(effect.text("id")?),
    })
}

/// Key of a message, from the event of its arrival. It equals the one from [`sent_key`].
fn arrival_key(recording: &Recording, event: &Event) -> Option<String> {
    let (lane, detail) = (&recording.lane(event.lane).name, Object::split(&event.detail)?);
    match (recording.kinds.word(event.kind), detail.text("request"), detail.text("ret")) {
        ("message", ..) => {
            let (from, msg) = (&recording.lane(event.from?).name, recording.labels.word(event.label?));
            Some(format!("{lane} {from} {msg} {}", detail.get("body")?))
        }
        ("request", Some(id), _) => Some(format!("{lane} request {id}")),
        ("answer" | "ask", Some(id), Some("rejected")) => Some(format!("reject {id}")),
        ("answer" | "ask", Some(id), Some(ret)) => Some(format!("reply {id}: {ret}")),
        _ => None,
    }
}
