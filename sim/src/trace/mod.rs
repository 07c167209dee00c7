//! The trace: every event of a run with its cause and its effects, for people and for other tools.
//!
//! A line is one JSON object. `shaketable explain trace-format` and the manual's page
//! "Trace format" describe its fields.

mod draft;
pub(crate) mod fields;
pub mod json;
mod line;
mod outline;
pub(crate) mod sources;

use std::collections::VecDeque;
use std::fmt;

use serde_json::Value;

use crate::base::id::{ClientId, NodeId};
use crate::base::sorted::Map as SortedMap;
use crate::base::time::Instant;
use crate::facts::Observation;
use crate::facts::view::{DataRecorder, DiskPosition, View};
pub(crate) use draft::Draft;
use json::Writer;
use line::{Content, EffectKind};
pub use line::{Effect, Field, FieldSet, Line, Restarted};
pub(crate) use outline::Outliner;
use sources::{Fingerprint, Sources};

/// Receives the lines of a trace, one JSON object each, as they are written.
pub type Sink<'a> = &'a mut dyn FnMut(Value);

/// Receives the lines of a trace as compact JSON text, without line feeds. This costs a fraction of
/// a [`Sink`], for which each line is parsed.
pub type TextSink<'a> = &'a mut dyn FnMut(&str);

/// Receives the lines of a trace as the run has filled them, which costs least.
pub type LineSink<'a> = &'a mut dyn FnMut(&Line);

/// How much a traced run records.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub enum Scope {
    /// Only the results of inspections. This costs about as much as an untraced run.
    Inspections,
    /// All events, but without the data of nodes and the source lines of effects.
    Events,
    /// The same with the data of nodes.
    Data,
    /// Everything.
    #[default]
    All,
}

/// The effect that follows the sending of a message that the network lost.
pub(crate) const LOST: &str = "…lost";

/// The names and values that a node reports.
type Details = Vec<(&'static str, String)>;

/// Collects the line of the present event.
#[derive(Clone, Default)]
pub(crate) struct Recorder {
    pub(crate) draft: Draft,
    scope: Scope,
    id: u64,
    /// The event that has queued the present one.
    cause: Option<u64>,
    /// The event whose effects are being applied.
    pub(crate) applying: Option<u64>,
    /// For each slot of the queue, the event that queued the one in it.
    causes: Vec<Option<u64>>,
    /// The last epoch of each node, and its details beyond what all protocols have.
    details: SortedMap<NodeId, (u64, Details)>,
    pub(crate) sources: Sources,
    pub(crate) data: DataRecorder,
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

impl Recorder {
    pub(crate) fn new(scope: Scope, first_client: Option<usize>) -> Recorder {
        Recorder { scope, first_client, ..Recorder::default() }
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
        self.draft.begin(id, at);
        self.cause = self.causes.get_mut(slot as usize).and_then(Option::take);
        if let Some(cause) = self.cause {
            self.draft.set(Field::Cause, Content::Number(cause));
        }
    }

    /// Returns the line of the present event, and sets its kind.
    pub(crate) fn line(&mut self, kind: &'static str) -> &mut Draft {
        self.draft.kind(kind)
    }

    /// Adds a text to the line of the present event.
    pub(crate) fn add(&mut self, key: &'static str, text: &str) {
        self.draft.text(key, text);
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

    /// Adds an effect that is a JSON object.
    #[cold]
    #[inline(never)]
    pub(crate) fn effect(&mut self, effect: &dyn erased_serde::Serialize) {
        self.draft.add_effect(EffectKind::Other, |out| out.value(effect));
    }

    /// Adds an effect that is a note for people.
    #[cold]
    #[inline(never)]
    pub(crate) fn note(&mut self, text: fmt::Arguments<'_>) {
        self.draft.add_effect(EffectKind::Note, |out| out.format(text));
    }

    /// Adds the effect of sending a message.
    #[cold]
    #[inline(never)]
    pub(crate) fn sent(&mut self, to: NodeId, kind: &str, routine: bool, body: &dyn erased_serde::Serialize) {
        if let Some(origin) = self.origin.filter(|_| self.scope == Scope::All) {
            self.draft.add_to("senders", &origin);
        }
        let client = self.hosted_client(to);
        self.draft.add_effect(if routine { EffectKind::RoutineSend } else { EffectKind::Send }, |out| {
            match client {
                Some(client) => out.format(format_args!("{{\"send\":\"{client}")),
                None => out.raw("{\"send\":\"").node(to),
            };
            out.raw("\",\"msg\":").string(kind);
            out.raw(if routine { ",\"routine\":true,\"body\":" } else { ",\"body\":" }).value(body).char('}')
        });
    }

    /// Adds the effect of writing a record.
    #[cold]
    #[inline(never)]
    pub(crate) fn wrote(&mut self, record: &dyn erased_serde::Serialize) {
        self.draft.add_effect(EffectKind::Other, |out| out.raw("{\"write\":").value(record).char('}'));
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
        let show = if self.scope >= Scope::Data { show } else { &|_: &mut View<'_>| {} };
        self.draft.add_updates(self.data.record((node, self.id, self.cause), disk, epoch_name, show));
        if changed || has_new_details {
            self.draft.state(now, &details);
            self.details.insert(node, (now.epoch, details));
        }
    }

    /// A node has crashed: its state after the restart counts as changed.
    pub(crate) fn crashed(&mut self, node: NodeId) {
        self.details.remove(&node);
        self.waiting.remove(&node);
        self.data.crashed(node);
    }

    /// Notes the next effect of a node, which is applied or `waits` for a sync. `identify` writes
    /// its name, unless traces omit it.
    pub(crate) fn next_effect(&mut self, node: NodeId, waits: bool, identify: &dyn Fn(&mut Writer) -> Fingerprint) {
        self.origin = self.released.pop_front();
        // The effects of hosted nodes all come from their supervisor.
        if self.origin.is_none() && self.first_client.is_none() && self.scope == Scope::All {
            let name = self.draft.0.buffer.position();
            let fingerprint = identify(&mut self.draft.0.buffer);
            self.sources.add_effect(fingerprint, (name, self.draft.0.buffer.position()));
        }
        if waits {
            self.waiting.get_or_default(node).push_back(self.origin.unwrap_or(self.id));
        }
    }

    /// Adds the changes of a node's data that a sync has made durable. This many effects no longer
    /// wait for it. A sync that has failed has no position.
    pub(crate) fn synced(&mut self, node: NodeId, disk: Option<DiskPosition>, effects: usize) {
        let waiting = self.waiting.get_or_default(node);
        self.released.clear();
        self.released.extend(waiting.drain(..effects.min(waiting.len())).filter(|_| disk.is_some()));
        self.draft.add_updates(disk.and_then(|disk| self.data.synced((node, self.id), disk)));
    }

    /// Replaces the node names of hosted clients by their own.
    fn name_clients(&mut self) {
        for field in [Field::Node, Field::From, Field::Down] {
            let rename = |name: &str| {
                let client = name.parse().ok().and_then(|machine| self.hosted_client(machine));
                client.map_or_else(|| name.to_owned(), |client| client.to_string())
            };
            if let Some(name) = self.draft.0.text(field).map(rename) {
                self.draft.word(field, &name);
            } else if let Some(names) = self.draft.0.json(field) {
                let names = Vec::from_iter(names.split('"').map(rename)).join("\"");
                let names = self.draft.0.add(&names);
                self.draft.set(field, Content::Json(names));
            }
        }
    }

    /// Hands over the line of the present event, if there is anything to show.
    pub(crate) fn flush(&mut self, sink: &mut LineSink<'_>) {
        self.sources.move_to(&mut self.draft.0);
        if self.draft.0.has(Field::Kind) {
            if self.first_client.is_some() {
                self.name_clients();
            }
            sink(self.draft.finish());
        }
        self.draft.0.clear();
        self.released.clear();
        self.origin = None;
    }
}
