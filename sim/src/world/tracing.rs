//! Adds events and effects to the trace. Untraced runs pay one branch for each.

use std::fmt::{self, Debug};
use std::panic::{self, AssertUnwindSafe};

use serde::Serialize;

use super::Core;
use super::nodes::MessageRef;
use crate::base::id::{NodeId, OpId, RequestId};
use crate::base::slab::Handle;
use crate::base::time::{Instant, Span};
use crate::facts::view::View;
use crate::facts::{Milestone, Observation};
use crate::node::Node;
use crate::trace::{Draft, NodeState};

/// An effect whose description needs values of the protocol.
pub(super) enum TracedEffect<'a> {
    Send(NodeId, MessageRef<'a>),
    SetTimer(&'a dyn Debug, Span),
    CancelTimer(&'a dyn Debug),
    Reached { milestone: Milestone, lease: Option<Instant> },
}

/// The line of the present event, in the trace or else in the outline. It borrows only these.
macro_rules! draft {
    ($core:ident) => {
        match &mut $core.recorder {
            Some(recorder) => Some(&mut recorder.draft),
            None => $core.outliner.as_mut().map(|outliner| outliner.draft($core.coverage.events, $core.now)),
        }
    };
}

impl Core<'_> {
    /// Describes the present event in the trace or the outline, if there is one that has its kind.
    #[inline]
    pub(super) fn record(&mut self, kind: &'static str, fill: impl FnOnce(&mut Draft) -> &mut Draft) {
        if self.records(kind) {
            self.write_line(kind, fill);
        }
    }

    /// Returns whether events of a kind are recorded. A constant kind costs one or two tests.
    #[inline(always)]
    pub(super) fn records(&self, kind: &'static str) -> bool {
        self.recorder.is_some()
            || match kind {
                "fault" | "fault ends" | "heal" => self.outliner.is_some(),
                "ask" | "answer" | "give-up" => self.outliner.as_ref().is_some_and(|outliner| outliner.has_operations),
                _ => false,
            }
    }

    /// Kept out of line, like everything that only some runs do, so that the code that every event
    /// runs fits into the processor's cache.
    #[cold]
    #[inline(never)]
    fn write_line(&mut self, kind: &'static str, fill: impl FnOnce(&mut Draft) -> &mut Draft) {
        if let Some(draft) = draft!(self) {
            fill(draft.kind(kind));
        }
    }

    #[cold]
    #[inline(never)]
    pub(super) fn trace_invocation(&mut self, id: OpId, index: usize) {
        if let Some(draft) = draft!(self) {
            draft.kind("ask").text("client", id.client).text("operation", id).text("op", self.operations.get(index).op);
        }
    }

    #[cold]
    #[inline(never)]
    pub(super) fn trace_answer(&mut self, id: RequestId, result: Option<Handle>) {
        let Some(draft) = draft!(self) else { return };
        let line = draft.kind("answer").text("request", id);
        match result {
            Some(result) => line.text("ret", self.operations.result(result)),
            None => line.text("ret", "rejected"),
        };
    }

    /// Adds the state and the data of a node after a handler.
    #[cold]
    #[inline(never)]
    pub(super) fn trace_state<N: Node>(&mut self, node: NodeId, changed: bool, state: &N) {
        self.trace_any_state(node, changed, state.observe(), N::EPOCH_NAME, &|| state.details(), &|view| {
            state.show(view)
        });
    }

    #[inline(never)]
    fn trace_any_state(
        &mut self,
        node: NodeId,
        changed: bool,
        now: Observation,
        epoch_name: &'static str,
        details: &dyn Fn() -> Vec<(&'static str, String)>,
        show: &dyn Fn(&mut View<'_>),
    ) {
        let machine = &self.machines[node.index()];
        if let Some(recorder) = &mut self.recorder {
            let state = NodeState { now, details: details(), epoch_name, show };
            recorder.observed(node, changed, machine.disk.position(), state);
            recorder.applying = None;
        } else if let Some(outliner) = &mut self.outliner {
            // This verdict counts, so it must not depend on code that a sweep never calls.
            let details = || panic::catch_unwind(AssertUnwindSafe(details)).unwrap_or_default();
            outliner.observed((self.coverage.events, self.now), (node, machine.incarnation.into()), now, &details);
        }
    }

    #[cold]
    #[inline(never)]
    pub(super) fn trace_sync(&mut self, kind: &'static str, node: NodeId, effects: usize) {
        if let Some(recorder) = &mut self.recorder {
            recorder.line(kind).node(node);
            // After a failed sync, the position includes writes that are lost.
            let disk = (kind == "synced").then_some(self.machines[node.index()].disk.position());
            recorder.synced(node, disk, effects);
        }
    }

    pub(super) fn record_timer(&mut self, node: NodeId, timer: &dyn Debug) {
        self.record("timer", |line| line.node(node).debug("timer", &timer));
    }

    #[cold]
    pub(super) fn trace_effect(&mut self, node: NodeId, effect: TracedEffect<'_>) {
        match effect {
            TracedEffect::Send(to, MessageRef { name, routine, body }) => {
                if let Some(recorder) = &mut self.recorder {
                    recorder.sent(to, name.kind, routine, body);
                }
            }
            TracedEffect::SetTimer(timer, after) => self.write_note(format_args!("set timer {timer:?} {after}")),
            TracedEffect::CancelTimer(timer) => self.write_note(format_args!("cancel timer {timer:?}")),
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
        self.write_note(format_args!("{text}"));
    }

    fn write_note(&mut self, text: fmt::Arguments<'_>) {
        if let Some(recorder) = &mut self.recorder {
            recorder.note(text);
        }
    }

    /// Adds an item to a list of the present event in the trace, if there is one, such as the nodes
    /// that it has paused.
    pub(super) fn record_in_list(&mut self, key: &'static str, item: impl Serialize) {
        if let Some(draft) = draft!(self) {
            draft.add_to(key, &item);
        }
    }

    /// Adds an effect of the present event to the trace, if there is one.
    #[inline]
    pub(super) fn note_effect(&mut self, text: impl FnOnce() -> String) {
        if self.recorder.is_some() {
            self.write_text(text);
        }
    }

    #[cold]
    #[inline(never)]
    fn write_text(&mut self, text: impl FnOnce() -> String) {
        self.note(text());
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
