//! Decides which runs use snapshots, and reports on their use.

use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;

use shaketable_core::guard::os::physical_memory;
use shaketable_core::output::terminal::tell;
use shaketable_core::runtime::workers;
use shaketable_guest::cache;
use shaketable_text::counted;

use crate::spec::text::printable;

const MAX_DEFAULT_MEMORY: u64 = 4 << 30;

static IS_ENABLED: AtomicBool = AtomicBool::new(false);
static IS_QUIET: AtomicBool = AtomicBool::new(false);

/// Enables snapshots until it is dropped.
pub(crate) struct Snapshots {
    reports_count: bool,
}

impl Snapshots {
    pub(crate) fn enable(memory: Option<u64>, quiet: bool) -> Snapshots {
        IS_QUIET.store(quiet, Relaxed);
        set_budget(memory.unwrap_or_else(|| MAX_DEFAULT_MEMORY.min(physical_memory().unwrap_or(u64::MAX) / 4)));
        Snapshots { reports_count: memory.is_some_and(|bytes| bytes > 0) }
    }
}

impl Drop for Snapshots {
    fn drop(&mut self) {
        workers::stop();
        report_failures();
        if self.reports_count {
            let millis = cache::restore_time().as_millis();
            note(&format!("restored {} in {millis} ms", counted(cache::restores(), "snapshot")));
            note(&format!("started {}", counted(cache::starts(), "program")));
            if let (restored, all @ 1..) = cache::branches() {
                note(&format!(
                    "{restored} of {all} machines of branches started from a snapshot of their branch point"
                ));
            }
        }
    }
}

fn set_budget(bytes: u64) {
    IS_ENABLED.store(bytes > 0, Relaxed);
    cache::set_budget(bytes);
}

fn note(text: &str) {
    if !IS_QUIET.load(Relaxed) {
        tell(&format!("note: {text}\n"));
    }
}

fn report_failures() {
    for cause in cache::take_notes() {
        note(&format!("a machine runs from the start, without a snapshot: {}", printable(&cause)));
    }
}

pub(crate) fn are_enabled() -> bool {
    IS_ENABLED.load(Relaxed)
}

/// Calls `create`. Its machine uses the cache only on a worker thread.
pub(super) fn create_machine<T>(create: impl Fn() -> T) -> T {
    let mut uncached = None;
    if !workers::is_current() {
        cache::bypass(&mut || uncached = Some(create()));
    }
    uncached.unwrap_or_else(create)
}

pub(crate) fn disable() {
    set_budget(0);
}

/// The use of snapshots by one run and its control runs, which stay on one thread.
pub(crate) struct Usage(u64);

impl Usage {
    pub(crate) fn begin() -> Usage {
        Usage(cache::uses())
    }

    /// Returns whether any machine was restored.
    pub(crate) fn end(self) -> bool {
        if workers::is_current() {
            report_failures();
        }
        cache::uses() > self.0
    }
}
