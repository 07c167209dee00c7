//! A runtime that counts its executions, which are cached like those of programs.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use shaketable_core::runtime::{RunCost, Runtime};
use shaketable_core::scenario::Scenario;
use shaketable_sim::protocol::{AnyService, ProtocolType, Setting};
use shaketable_sim::result::Run;
use shaketable_sim::trace::LineSink;
use shaketable_sim::world::Watch;

use super::fakes::scenario;

#[derive(Default)]
pub(crate) struct Counting {
    /// Keeps the tests apart, because they share the cache.
    name: &'static str,
    pub(crate) executions: AtomicU64,
    pub(crate) has_changed: AtomicBool,
}

impl Runtime for Counting {
    fn execute(
        &self,
        protocol: &ProtocolType,
        setting: &Setting<'_>,
        watch: Option<&dyn Watch>,
        trace: Option<LineSink<'_>>,
    ) -> Run<AnyService> {
        self.executions.fetch_add(1, Ordering::Relaxed);
        protocol.execute(setting, watch, trace)
    }

    fn cost(&self) -> RunCost {
        RunCost::Seconds
    }

    fn cache_key(&self, setting: &Setting<'_>) -> Option<String> {
        Some(format!("{} {}", self.name, setting.seed))
    }

    fn has_changed_inputs(&self) -> bool {
        self.has_changed.load(Ordering::Relaxed)
    }
}

/// Returns a new runtime, and a scenario of the scripted protocol that uses it.
pub(crate) fn counted(name: &'static str) -> (&'static Counting, Scenario) {
    let runtime = &*Box::leak(Box::new(Counting { name, ..Counting::default() }));
    (runtime, Scenario { runtime, ..scenario("fake", "") })
}
