//! Adds events and effects to the trace. Untraced runs pay one branch for each.

use std::fmt::Debug;

use serde::Serialize;

use super::Core;
use super::nodes::MessageRef;
use crate::base::id::{NodeId, RequestId};
use crate::base::time::{Instant, Span};
use crate::facts::Milestone;
use crate::node::Node;
use crate::trace::{Line, NodeState};

/// An effect whose description needs values of the protocol.
pub(super) enum TracedEffect<'a> {
    Send(NodeId, MessageRef<'a>),
    SetTimer(&'a dyn Debug, Span),
    CancelTimer(&'a dyn Debug),
    Reached { milestone: Milestone, lease: Option<Instant> },
}

impl Core<'_> {
    /// Describes the present event in the trace, if there is one.
    #[inline]
    pub(super) fn record(&mut self, kind: &'static str, fill: impl FnOnce(&mut Line) -> &mut Line) {
        if self.recorder.is_some() {
            self.write_line(kind, fill);
        }
    }

    /// Kept out of line, like everything that only some runs do, so that the code that every event
    /// runs fits into the processor's cache.
    #[cold]
    #[inline(never)]
    fn write_line(&mut self, kind: &'static str, fill: impl FnOnce(&mut Line) -> &mut Line) {
        if let Some(recorder) = &mut self.recorder {
            fill(recorder.line(kind));
        }
    }

    /// Adds the state and the data of a node after a handler.
    #[cold]
    #[inline(never)]
    pub(super) fn trace_state<N: Node>(&mut self, node: NodeId, changed: bool, state: &N) {
        let Some(recorder) = &mut self.recorder else { return };
        let (now, details, disk) = (state.observe(), state.details(), self.machines[node.index()].disk.position());
        let state = NodeState { now, details, epoch_name: N::EPOCH_NAME, show: &|view| state.show(view) };
        recorder.observed(node, changed, disk, state);
        self.applying = None;
    }

    #[cold]
    #[inline(never)]
    pub(super) fn trace_sync(&mut self, kind: &'static str, node: NodeId, effects: usize) {
        if let Some(recorder) = &mut self.recorder {
            recorder.line(kind).text("node", node);
            // After a failed sync, the position includes writes that are lost.
            let disk = Some(self.machines[node.index()].disk.position()).filter(|_| kind == "synced");
            recorder.synced(node, disk, effects);
        }
    }

    pub(super) fn record_timer(&mut self, node: NodeId, timer: &dyn Debug) {
        self.record("timer", |line| line.text("node", node).debug("timer", &timer));
    }

    #[cold]
    pub(super) fn trace_effect(&mut self, node: NodeId, effect: TracedEffect<'_>) {
        match effect {
            TracedEffect::Send(to, MessageRef { name, routine, body }) => {
                if let Some(recorder) = &mut self.recorder {
                    recorder.sent(to, name.kind, routine, body);
                }
            }
            TracedEffect::SetTimer(timer, after) => self.note(format!("set timer {timer:?} {after}")),
            TracedEffect::CancelTimer(timer) => self.note(format!("cancel timer {timer:?}")),
            TracedEffect::Reached { milestone, lease } => {
                let lease = lease.filter(|_| self.traits.clock_bound.is_some());
                let clock = &self.machines[node.index()].clock;
                let (lease, clock) = (lease.map(|until| clock.comparable(until, self.now)), clock.read(self.now));
                let clocks = lease.map(|until| format!(", lease valid until {until}, local clock at {clock}"));
                self.note(format!("reached {}{}", milestone.name, clocks.unwrap_or_default()));
            }
        }
    }

    #[inline(never)]
    pub(super) fn note(&mut self, text: String) {
        self.note_effect(|| text);
    }

    /// Adds an item to a list of the present event in the trace, if there is one, such as the nodes
    /// that it has paused.
    pub(super) fn record_in_list(&mut self, key: &'static str, item: impl Serialize) {
        if let Some(recorder) = &mut self.recorder {
            recorder.add_to(key, &item);
        }
    }

    /// Adds an effect of the present event to the trace, if there is one.
    #[inline]
    pub(super) fn note_effect(&mut self, text: impl FnOnce() -> String) {
        self.show_effect(text);
    }

    #[inline]
    pub(super) fn show_effect<T: Serialize>(&mut self, effect: impl FnOnce() -> T) {
        if self.recorder.is_some() {
            self.write_effect(effect);
        }
    }

    #[cold]
    #[inline(never)]
    fn write_effect<T: Serialize>(&mut self, effect: impl FnOnce() -> T) {
        if let Some(recorder) = &mut self.recorder {
            recorder.effect(&effect());
        }
    }

    pub(super) fn record_field(&mut self, key: &'static str, text: &'static str) {
        if let Some(recorder) = &mut self.recorder {
            recorder.add(key, text);
        }
    }
}

/// The effect of a client's request. It is no `serde_json::Value`: see `isolation`.
#[derive(Serialize)]
pub(super) struct RequestEffect {
    pub(super) request: NodeId,
    pub(super) id: RequestId,
    pub(super) op: String,
}

/// The effect of a crash on a disk.
#[derive(Serialize)]
pub(super) struct LossEffect<T> {
    pub(super) loses: NodeId,
    pub(super) unsynced: Vec<T>,
    pub(super) durable: usize,
    pub(super) torn: bool,
}
