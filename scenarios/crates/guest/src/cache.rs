//! Controls the cache of recordings and snapshots. Each thread has its own, and it never changes
//! what a machine does.

use std::cell::Cell;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

static BUDGET: AtomicU64 = AtomicU64::new(0);
static RESTORES: AtomicU64 = AtomicU64::new(0);
static STARTS: AtomicU64 = AtomicU64::new(0);
static BRANCHES: AtomicU64 = AtomicU64::new(0);
static RESTORED_BRANCHES: AtomicU64 = AtomicU64::new(0);
static RESTORE_MICROS: AtomicU64 = AtomicU64::new(0);

/// The causes of failed snapshots, and how many of them have been taken.
static NOTES: Mutex<(Vec<String>, usize)> = Mutex::new((Vec::new(), 0));

thread_local! {
    static USES: Cell<u64> = const { Cell::new(0) };
    static IS_BYPASSED: Cell<bool> = const { Cell::new(false) };
}

/// Limits the memory of the caches of all threads. With 0, the initial value, nothing is cached.
pub fn set_budget(bytes: u64) {
    BUDGET.store(bytes, Relaxed);
}

/// Calls `action`. The machines that it creates execute everything from the start.
pub fn bypass(action: &mut dyn FnMut()) {
    struct Reset(bool);
    impl Drop for Reset {
        fn drop(&mut self) {
            IS_BYPASSED.set(self.0);
        }
    }
    let _reset = Reset(IS_BYPASSED.replace(true));
    action();
}

/// Returns the causes for which snapshots have failed. Each is returned only once.
pub fn take_notes() -> Vec<String> {
    let (notes, taken) = &mut *NOTES.lock().unwrap_or_else(PoisonError::into_inner);
    notes[std::mem::replace(taken, notes.len())..].to_vec()
}

/// Returns the number of snapshots that this process has restored.
pub fn restores() -> u64 {
    RESTORES.load(Relaxed)
}

/// Returns how often machines have started their program. A start that a snapshot or a recording
/// has replaced does not count.
pub fn starts() -> u64 {
    STARTS.load(Relaxed)
}

/// Returns how many machines have begun a branch from a snapshot of its start, and how many have
/// begun one at all.
pub fn branches() -> (u64, u64) {
    (RESTORED_BRANCHES.load(Relaxed), BRANCHES.load(Relaxed))
}

/// Returns how often the machines of the calling thread have relied on a snapshot.
pub fn uses() -> u64 {
    USES.get()
}

/// Returns the real time that restores have taken.
pub fn restore_time() -> Duration {
    Duration::from_micros(RESTORE_MICROS.load(Relaxed))
}

#[allow(clippy::disallowed_types, reason = "the time is only reported")]
pub(crate) fn time_restore<T>(restore: impl FnOnce() -> T) -> T {
    // Reading the clock faults while this thread traces a machine.
    let mut start = None;
    crate::unrestricted(&mut || start = Some(std::time::Instant::now()));
    let result = restore();
    crate::unrestricted(&mut || {
        RESTORE_MICROS.fetch_add(start.map_or(0, |start| start.elapsed().as_micros() as u64), Relaxed);
    });
    result
}

pub(crate) fn budget() -> u64 {
    BUDGET.load(Relaxed)
}

pub(crate) fn is_enabled() -> bool {
    budget() > 0 && !IS_BYPASSED.get()
}

pub(crate) fn count_branch(is_restored: bool) {
    BRANCHES.fetch_add(1, Relaxed);
    RESTORED_BRANCHES.fetch_add(is_restored.into(), Relaxed);
}

pub(crate) fn count_start() {
    STARTS.fetch_add(1, Relaxed);
}

pub(crate) fn count_use() {
    USES.set(USES.get() + 1);
}

pub(crate) fn count_restore() {
    count_use();
    RESTORES.fetch_add(1, Relaxed);
}

pub(crate) fn note(cause: &str) {
    let (notes, _) = &mut *NOTES.lock().unwrap_or_else(PoisonError::into_inner);
    // A cancellation also fails the restore in progress.
    if !crate::cancellation::is_requested() && notes.iter().all(|known| known != cause) {
        notes.push(cause.to_owned());
    }
}
