//! Debugging aids: the violation of a panic and, in traced runs, log records, breakpoints and the
//! event that panics. Nothing here influences the events of a run.

use std::any::Any;
use std::panic::{self, AssertUnwindSafe};
use std::sync::OnceLock;

use super::Core;
use super::inspection::Inspection;
use crate::base::digest::digest_of;
use crate::check::Violation;
use crate::trace::{LineSink, Scope};

/// The functions through which the caller observes runs. All are called on the thread of the
/// run.
#[derive(Clone, Copy)]
pub struct Probe {
    /// Called at least once before each event, with its number. May return a breakpoint, which is
    /// then called from a stack frame that has the nodes as a local variable.
    pub before_event: fn(u64) -> Option<fn()>,
    /// Returns what to add to the line of the event with this number.
    pub inspection: fn(u64) -> Option<Inspection>,
    /// Returns how much a traced run records.
    pub scope: fn() -> Scope,
    /// Returns the log records since the last call. They become notes of the current event.
    pub take_logs: fn() -> Vec<String>,
    /// Describes the panic that has just ended a run; only a panic hook knows its location. If it
    /// returns `None`, the panic passes through to the caller.
    pub describe_panic: fn(&(dyn Any + Send)) -> Option<Violation>,
}

static PROBE: OnceLock<Probe> = OnceLock::new();

impl Probe {
    /// Installs the probe for the whole process, unless there is one.
    pub fn install(self) {
        PROBE.get_or_init(|| self);
    }
}

pub(super) fn scope() -> Scope {
    PROBE.get().map_or(Scope::All, |probe| (probe.scope)())
}

impl Core<'_> {
    /// Takes a step and writes its line. The line of an event that panics is written too, before
    /// the panic passes through.
    pub(super) fn traced_step(&mut self, sink: &mut LineSink<'_>) -> bool {
        let before = self.coverage.events;
        if let Some(breakpoint) = PROBE.get().and_then(|probe| (probe.before_event)(before + 1)) {
            self.nodes().expose(before + 1, breakpoint);
        }
        let inspection = PROBE.get().and_then(|probe| (probe.inspection)(before + 1));
        let running = panic::catch_unwind(AssertUnwindSafe(|| match &inspection {
            Some(inspection) => self.inspected_step(inspection, sink),
            None => self.step(),
        }));
        self.note_logs();
        if let Err(payload) = &running
            && self.coverage.events > before
        {
            self.trace_panic(payload.as_ref());
        }
        if let Some(recorder) = &mut self.recorder {
            recorder.flush(sink);
        }
        running.unwrap_or_else(|payload| panic::resume_unwind(payload))
    }

    /// Returns the violation of a panic, if the caller reports panics as violations.
    #[cold]
    pub(super) fn panic_violation(&mut self, payload: &(dyn Any + Send)) -> Option<Violation> {
        let violation = (PROBE.get()?.describe_panic)(payload)?;
        // The handler's effects were not applied, so nothing else distinguishes two panics in it.
        self.digest.fold(digest_of(&violation.story));
        Some(Violation { at: self.now, ..violation })
    }

    /// Marks that the handler has returned, and that its effects are traced as they are applied.
    pub(super) fn before_traced_effect(&mut self) {
        self.recorder.iter_mut().for_each(|recorder| recorder.applying = Some(self.coverage.events));
        self.note_logs();
    }

    fn note_logs(&mut self) {
        for text in PROBE.get().map(|probe| (probe.take_logs)()).unwrap_or_default() {
            self.note(text);
        }
    }

    #[cold]
    fn trace_panic(&mut self, payload: &(dyn Any + Send)) {
        if self.recorder.as_ref().is_some_and(|recorder| recorder.applying != Some(self.coverage.events)) {
            // The protocol's serializers may be what panicked. Only the first panic is reported.
            let trace = || self.with_nodes(|nodes, core| nodes.trace_requested_effects(core));
            drop(panic::catch_unwind(AssertUnwindSafe(trace)));
        }
        let message = payload.downcast_ref::<&str>().copied();
        let message = message.or(payload.downcast_ref::<String>().map(String::as_str)).unwrap_or_default();
        self.note(format!("panic: {}", message.lines().next().unwrap_or_default()));
        if let Some(recorder) = &mut self.recorder {
            recorder.add("panic", message);
        }
    }
}
