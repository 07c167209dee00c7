//! Lets the caller give each run thread-local state and entropy of its own.
//!
//! The keys of hash tables come from a counter of the thread. A traced run must therefore create no
//! hash table that an untraced one does not, which includes the objects of `serde_json::Value`.

use std::sync::OnceLock;

use super::hooks::Hooks;
use crate::base::rng::Seed;
use crate::trace::LineSink;

/// Calls a function exactly once, with the entropy of a seed, and passes on its trace.
pub type Isolation = fn(Seed, Option<LineSink<'_>>, &mut dyn FnMut(Option<LineSink<'_>>));

static ISOLATION: OnceLock<Isolation> = OnceLock::new();

/// Isolates all later runs of the process.
pub fn install(isolation: Isolation) {
    ISOLATION.get_or_init(|| isolation);
}

/// Hosted nodes get their entropy from their supervisor, which needs to stay on its thread.
fn isolation(hooks: &Hooks) -> Option<Isolation> {
    ISOLATION.get().copied().filter(|_| hooks.hosting.is_none())
}

pub(super) fn applies(hooks: &Hooks) -> bool {
    isolation(hooks).is_some()
}

pub(crate) fn isolate<T>(
    hooks: &Hooks,
    seed: Seed,
    trace: Option<LineSink<'_>>,
    mut work: impl FnMut(Option<LineSink<'_>>) -> T,
) -> T {
    let Some(isolation) = isolation(hooks) else { return work(trace) };
    let mut result = None;
    isolation(seed, trace, &mut |trace| result = Some(work(trace)));
    result.expect("the isolation calls its function")
}
