//! The trace: every event of a run with its cause and its effects, for people and for other tools.
//!
//! A line is one JSON object. `shaketable explain trace-format` and the manual's page
//! "Trace format" describe its fields.

pub(crate) mod fields;
pub mod json;
pub(crate) mod sources;

use std::collections::VecDeque;
use std::fmt::{Debug, Display};
use std::ops::Range;

use serde_json::Value;

use crate::base::id::{ClientId, NodeId};
use crate::base::sorted::Map as SortedMap;
use crate::base::time::Instant;
use crate::facts::Observation;
use crate::facts::view::{DataRecorder, DiskPosition, View};
use crate::machine::network::Route;
use json::Writer;
use sources::{Fingerprint, Sources};

/// Receives the lines of a trace, one JSON object each, as they are written.
pub type Sink<'a> = &'a mut dyn FnMut(Value);

/// Receives the lines of a trace as compact JSON text, without line feeds. This costs a fraction of
/// a [`Sink`], for which each line is parsed.
pub type TextSink<'a> = &'a mut dyn FnMut(&str);

/// The effect that follows the sending of a message that the network lost.
pub(crate) const LOST: &str = "…lost";

/// The names and values that a node reports.
type Details = Vec<(&'static str, String)>;

/// Collects the line of the present event.
#[derive(Clone, Default)]
pub(crate) struct Recorder {
    line: Line,
    id: u64,
    /// The event that has queued the present one.
    cause: Option<u64>,
    /// The positions of the effects in the line's `values`.
    effects: Vec<Range<usize>>,
    /// The assembled line. Its memory is reused.
    text: Writer,
    /// For each slot of the queue, the event that queued the one in it.
    causes: Vec<Option<u64>>,
    /// The last epoch of each node, and its details beyond what all protocols have.
    details: SortedMap<NodeId, (u64, Details)>,
    pub(crate) sources: Sources,
    data: DataRecorder,
    /// For each effect of a node that waits for a sync, the event that requested it.
    waiting: SortedMap<NodeId, VecDeque<u64>>,
    /// The same for the effects that the present event releases, and for the one being applied.
    released: VecDeque<u64>,
    origin: Option<u64>,
    /// The index of the first machine that hosts a client, if clients are hosted.
    first_client: Option<usize>,
}

/// What a node reports about itself after an event.
pub(crate) struct NodeState<'a> {
    pub(crate) now: Observation,
    pub(crate) details: Vec<(&'static str, String)>,
    pub(crate) epoch_name: &'static str,
    pub(crate) show: &'a dyn Fn(&mut View<'_>),
}

/// A line that is being written.
#[derive(Clone, Default)]
pub(crate) struct Line {
    /// The JSON text of the values, one after another.
    values: Writer,
    /// The keys, which need no escaping, each with the position of its value.
    fields: Vec<(&'static str, Range<usize>)>,
}

impl Line {
    /// Sets a field. A key that is set again keeps its position.
    #[inline(never)]
    fn set(&mut self, key: &'static str, write: &dyn Fn(&mut Writer) -> &mut Writer) -> &mut Line {
        let value = self.values.span(write);
        match self.fields.iter_mut().find(|(known, _)| *known == key) {
            Some((_, old)) => *old = value,
            None => self.fields.push((key, value)),
        }
        self
    }

    fn get(&self, key: &str) -> Option<Range<usize>> {
        self.fields.iter().find(|(known, _)| *known == key).map(|(_, value)| value.clone())
    }

    fn word(&mut self, key: &'static str, word: &str) -> &mut Line {
        self.set(key, &|out| out.string(word))
    }

    pub(crate) fn text(&mut self, key: &'static str, value: impl Display) -> &mut Line {
        self.put_text(key, &value)
    }

    #[inline(never)]
    fn put_text(&mut self, key: &'static str, value: &dyn Display) -> &mut Line {
        self.set(key, &|out| out.display(value))
    }

    pub(crate) fn debug(&mut self, key: &'static str, value: &impl Debug) -> &mut Line {
        self.put_text(key, &format_args!("{value:?}"))
    }

    pub(crate) fn list(&mut self, key: &'static str, items: impl serde::Serialize) -> &mut Line {
        self.set(key, &|out| out.value(&items))
    }

    pub(crate) fn number(&mut self, key: &'static str, value: u64) -> &mut Line {
        self.set(key, &|out| out.number(value))
    }

    pub(crate) fn passing(&mut self, route: Route, kind: &'static str) -> &mut Line {
        self.text("from", route.from).text("to", route.to).word("msg", kind)
    }

    pub(crate) fn message(
        &mut self,
        from: NodeId,
        to: NodeId,
        kind: &str,
        routine: bool,
        body: &dyn erased_serde::Serialize,
    ) -> &mut Line {
        self.text("node", to).text("from", from).word("msg", kind);
        if routine {
            self.set("routine", &|out| out.raw("true"));
        }
        self.set("body", &|out| out.value(body))
    }
}

impl Recorder {
    pub(crate) fn new(first_client: Option<usize>) -> Recorder {
        Recorder { first_client, ..Recorder::default() }
    }

    /// Returns the client that a machine hosts.
    fn hosted_client(&self, machine: NodeId) -> Option<ClientId> {
        machine.index().checked_sub(self.first_client?).map(ClientId::at)
    }

    /// Begins an event.
    #[cold]
    #[inline(never)]
    pub(crate) fn begin(&mut self, id: u64, at: Instant, slot: u32) {
        self.id = id;
        self.line.fields.clear();
        self.line.number("t", at.as_nanos()).number("id", id);
        self.cause = self.causes.get_mut(slot as usize).and_then(Option::take);
        if let Some(cause) = self.cause {
            self.line.number("cause", cause);
        }
    }

    /// Returns the line of the present event, and sets its kind.
    pub(crate) fn line(&mut self, kind: &'static str) -> &mut Line {
        self.line.word("kind", kind)
    }

    /// Adds a text to the line of the present event.
    pub(crate) fn add(&mut self, key: &'static str, text: &str) {
        self.line.word(key, text);
    }

    /// Adds a list to the line of the present event.
    pub(crate) fn add_list(&mut self, key: &'static str, items: &dyn erased_serde::Serialize) {
        self.line.set(key, &|out| out.value(items));
    }

    /// Adds an item to a list on the line of the present event.
    #[inline(never)]
    pub(crate) fn add_to(&mut self, key: &'static str, item: &dyn erased_serde::Serialize) {
        match self.line.get(key) {
            Some(list) => self.line.set(key, &|out| out.repeat(list.start..list.end - 1).raw(",").value(item).raw("]")),
            None => self.line.set(key, &|out| out.raw("[").value(item).raw("]")),
        };
    }

    /// Records that the present event has queued the one in `slot`.
    #[cold]
    #[inline(never)]
    pub(crate) fn caused(&mut self, slot: u32) {
        self.caused_by(slot, self.id);
    }

    /// Does the same for an earlier event.
    pub(crate) fn caused_by(&mut self, slot: u32, cause: u64) {
        if cause > 0 {
            self.causes.resize(self.causes.len().max(slot as usize + 1), None);
            self.causes[slot as usize] = Some(cause);
        }
    }

    fn write_effect(&mut self, write: &dyn Fn(&mut Writer) -> &mut Writer) {
        self.effects.push(self.line.values.span(write));
    }

    #[cold]
    #[inline(never)]
    pub(crate) fn effect(&mut self, effect: &dyn erased_serde::Serialize) {
        self.write_effect(&|out| out.value(effect));
    }

    /// Adds the effect of sending a message.
    #[cold]
    #[inline(never)]
    pub(crate) fn sent(&mut self, to: NodeId, kind: &str, routine: bool, body: &dyn erased_serde::Serialize) {
        if let Some(origin) = self.origin {
            self.add_to("senders", &origin);
        }
        let client = self.hosted_client(to);
        let to: &dyn Display = client.as_ref().map_or(&to, |client| client);
        self.write_effect(&|out| {
            out.raw("{\"send\":").display(to).raw(",\"msg\":").string(kind);
            out.raw(if routine { ",\"routine\":true,\"body\":" } else { ",\"body\":" }).value(body).raw("}")
        });
    }

    /// Adds the effect of writing a record.
    #[cold]
    #[inline(never)]
    pub(crate) fn wrote(&mut self, record: &dyn erased_serde::Serialize) {
        self.write_effect(&|out| out.raw("{\"write\":").value(record).raw("}"));
    }

    /// Adds the state and the data of a node after the present event, if they have changed.
    /// `changed` says so for what all protocols have; the rest is compared here.
    #[cold]
    #[inline(never)]
    pub(crate) fn observed(&mut self, node: NodeId, changed: bool, disk: DiskPosition, state: NodeState<'_>) {
        if self.hosted_client(node).is_some() {
            return;
        }
        let NodeState { now, details, epoch_name, show } = state;
        let has_new_details = self.details.get(&node).is_none_or(|old| (old.0, &old.1) != (now.epoch, &details));
        let updates = self.data.record((node, self.id, self.cause), disk, epoch_name, show);
        if self.line.get("data").is_some() {
            updates.iter().for_each(|update| self.add_to("data", update));
        } else if !updates.is_empty() {
            self.line.list("data", updates);
        }
        if !changed && !has_new_details {
            return;
        }
        self.line.set("now", &|out| out.value(&now));
        if !details.is_empty() {
            self.line.set("details", &|out| {
                for (index, (name, text)) in details.iter().enumerate() {
                    out.raw(if index == 0 { "{" } else { "," }).string(name).raw(":").string(text);
                }
                out.raw("}")
            });
        }
        self.details.insert(node, (now.epoch, details));
    }

    /// A node has crashed: its state after the restart counts as changed.
    pub(crate) fn crashed(&mut self, node: NodeId) {
        self.details.remove(&node);
        self.waiting.remove(&node);
        self.data.crashed(node);
    }

    /// Notes the next effect of a node, which is applied or `waits` for a sync.
    pub(crate) fn next_effect(
        &mut self,
        node: NodeId,
        waits: bool,
        effect: &dyn Fn() -> (Fingerprint, Option<String>),
    ) {
        self.origin = self.released.pop_front();
        // The effects of programs all come from their supervisor.
        if self.origin.is_none() && self.first_client.is_none() {
            self.sources.effects.push(effect());
        }
        if waits {
            self.waiting.get_or_default(node).push_back(self.origin.unwrap_or(self.id));
        }
    }

    /// Adds the changes of a node's data that a sync has made durable. This many effects no longer
    /// wait for it. A sync that has failed has no position.
    pub(crate) fn synced(&mut self, node: NodeId, disk: Option<DiskPosition>, effects: usize) {
        let waiting = self.waiting.get_or_default(node);
        self.released = waiting.drain(..effects.min(waiting.len())).filter(|_| disk.is_some()).collect();
        if let Some(update) = disk.and_then(|disk| self.data.synced((node, self.id), disk)) {
            self.add_to("data", &update);
        }
    }

    /// Replaces the node names of hosted clients by their own.
    fn name_clients(&mut self) {
        for key in ["node", "from", "down"] {
            let Some(names) = self.line.get(key) else { continue };
            let rename = |name: &str| {
                let client = name.parse().ok().and_then(|machine| self.hosted_client(machine));
                client.map_or_else(|| name.to_owned(), |client| client.to_string())
            };
            let renamed: Vec<String> = self.line.values.as_str()[names].split('"').map(rename).collect();
            self.line.set(key, &|out| out.raw(&renamed.join("\"")));
        }
    }

    /// Hands over the line of the present event, if there is anything to show.
    pub(crate) fn flush(&mut self, sink: &mut TextSink<'_>) {
        let sources = self.sources.take();
        if self.line.get("kind").is_some() {
            if !sources.is_empty() {
                self.line.list("sources", sources);
            }
            if self.first_client.is_some() {
                self.name_clients();
            }
            let (values, text) = (self.line.values.as_str(), self.text.clear());
            for (index, (key, value)) in self.line.fields.iter().enumerate() {
                text.raw(if index == 0 { "{\"" } else { ",\"" }).raw(key).raw("\":").raw(&values[value.clone()]);
            }
            for (index, effect) in self.effects.iter().enumerate() {
                text.raw(if index == 0 { ",\"effects\":[" } else { "," }).raw(&values[effect.clone()]);
            }
            sink(text.raw(if self.effects.is_empty() { "}" } else { "]}" }).as_str());
        }
        self.line.values.clear();
        self.line.fields.clear();
        self.effects.clear();
        self.released.clear();
        self.origin = None;
    }
}
