//! The recent executions of programs, by their content.

use std::collections::VecDeque;

use shaketable_sim::base::time::Instant;

use super::{Executed, Outputs};
use crate::runtime::Runtime;

/// The limits on the memory of the entries without a trace, and of those with one. The first are
/// many, and mostly of no further use. The others are the failures that a report will show.
const MAX_RESULT_BYTES: usize = 32 << 20;
pub(super) const MAX_TRACE_BYTES: usize = 256 << 20;

/// The estimated size of an operation, a counter, a checkpoint or a visit of a crash site.
const ITEM_BYTES: usize = 128;

/// The executions that can answer a request.
#[derive(Clone, Copy)]
pub(super) struct Query<'a> {
    /// See [`Runtime::cache_key`].
    pub(super) key: &'a str,
    pub(super) disabled_properties: &'a [String],
    pub(super) outputs: Outputs,
    pub(super) accepts_restored: bool,
}

#[derive(Clone)]
pub(super) struct Entry {
    key: String,
    disabled_properties: Vec<String>,
    /// Those that were collected. A trace may still be missing, because of its size.
    outputs: Outputs,
    /// It knows whether the files that the execution has read are unchanged.
    pub(super) runtime: &'static dyn Runtime,
    pub(super) executed: Executed,
}

impl Entry {
    pub(super) fn new(query: Query<'_>, runtime: &'static dyn Runtime, executed: Executed) -> Entry {
        let Query { key, disabled_properties, outputs, .. } = query;
        Entry { key: key.to_owned(), disabled_properties: disabled_properties.to_vec(), outputs, runtime, executed }
    }

    fn answers(&self, query: Query<'_>) -> bool {
        self.key == query.key
            && (self.outputs.trace || !query.outputs.trace)
            && (self.outputs.provenance || !query.outputs.provenance)
            && (query.accepts_restored || !self.executed.outcome.diagnosis.is_restored)
            && self.is_unaffected_by(query.disabled_properties)
    }

    /// Returns whether the execution is the same with these properties disabled instead of its own.
    /// Disabling a property has no effect until it fails.
    fn is_unaffected_by(&self, disabled: &[String]) -> bool {
        let (own, outcome) = (&self.disabled_properties, &self.executed.outcome);
        // The counts omit the simulator's repetitions, and may omit a part of a failed start-up.
        let has_all_counts = outcome.diagnosis.repetitions == 0 && outcome.end > Instant::ZERO;
        let has_held = |name: &String| outcome.coverage.property(name).is_none_or(|row| row.violated == 0);
        let mut differing = own.iter().chain(disabled).filter(|name| own.contains(name) != disabled.contains(name));
        differing.all(|name| has_all_counts && has_held(name))
    }

    fn has_trace(&self) -> bool {
        self.executed.trace.is_some()
    }

    fn bytes(&self) -> usize {
        let Executed { outcome: run, trace, .. } = &self.executed;
        let of_run = run.history.len() + run.checkpoints.len() + run.messages.len() + run.coverage.milestones.len();
        let counts = run.coverage.property_counts.len();
        let items = of_run + counts + run.diagnosis.site_visits.len() + run.diagnosis.sightings.len();
        self.key.len() + items * ITEM_BYTES + trace.as_ref().map_or(0, |trace| trace.len())
    }
}

pub(super) struct Cache {
    /// The least recently used first.
    entries: VecDeque<Entry>,
}

impl Cache {
    pub(super) const fn new() -> Cache {
        Cache { entries: VecDeque::new() }
    }

    pub(super) fn get(&mut self, query: Query<'_>) -> Option<Entry> {
        let entry = self.remove(query)?;
        self.entries.push_back(entry.clone());
        Some(entry)
    }

    fn remove(&mut self, query: Query<'_>) -> Option<Entry> {
        let index = self.entries.iter().rposition(|entry| entry.answers(query))?;
        self.entries.remove(index)
    }

    pub(super) fn insert(&mut self, entry: Entry) {
        let has_trace = entry.has_trace();
        self.entries.push_back(entry);
        let limit = if has_trace { MAX_TRACE_BYTES } else { MAX_RESULT_BYTES };
        let is_rival = |entry: &Entry| entry.has_trace() == has_trace;
        let mut bytes: usize = self.entries.iter().filter(|entry| is_rival(entry)).map(Entry::bytes).sum();
        self.entries.retain(|entry| {
            let is_evicted = bytes > limit && is_rival(entry);
            bytes -= if is_evicted { entry.bytes() } else { 0 };
            !is_evicted
        });
    }

    /// Gives an entry these outputs of another execution, if that has had the same events.
    pub(super) fn complete(&mut self, query: Query<'_>, observed: &Executed, outputs: Outputs) {
        let Some(mut entry) = self.remove(query) else { return };
        if entry.executed.outcome.digest == observed.outcome.digest {
            entry.outputs = outputs;
            entry.executed.trace.clone_from(&observed.trace);
            entry.executed.provenance.clone_from(&observed.provenance);
            entry.executed.outcome.diagnosis.is_restored = observed.outcome.diagnosis.is_restored;
        }
        self.insert(entry);
    }
}
