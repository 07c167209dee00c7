//! The recordings that a thread keeps between runs, within the budget of all threads.
//!
//! Only the tracing thread can control a process, so recordings cannot move between threads. The
//! simulator's own state is never copied: every run starts at its first event.

use std::cell::RefCell;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

use super::Recording;
use super::cluster::Cluster;
use super::request::{Request, Response};
use crate::cache;

/// The most recordings of one thread. Each may hold processes and descriptors.
const CAPACITY: usize = 64;

/// The most recordings with snapshots for one machine name. Searches return to earlier start-ups.
const STARTUPS: usize = 4;

/// The bytes of all reservations.
static RESERVED: AtomicU64 = AtomicU64::new(0);

thread_local! {
    /// Oldest first.
    static POOL: RefCell<Vec<(Recording, Reservation)>> = const { RefCell::new(Vec::new()) };
}

/// A part of the budget.
pub(super) struct Reservation(u64);

impl Drop for Reservation {
    fn drop(&mut self) {
        RESERVED.fetch_sub(self.0, Relaxed);
    }
}

/// Reserves memory, if necessary at the expense of this thread's oldest recordings.
pub(super) fn reserve(bytes: u64) -> Option<Reservation> {
    let add = |total: u64| total.checked_add(bytes).filter(|&total| total <= cache::budget());
    while RESERVED.try_update(Relaxed, Relaxed, add).is_err() {
        if bytes > cache::budget() || POOL.with_borrow_mut(|pool| (!pool.is_empty()).then(|| pool.remove(0))).is_none()
        {
            cache::note("the memory for snapshots is used up");
            return None;
        }
    }
    Some(Reservation(bytes))
}

/// Takes the recording that begins with the creation of the same machine.
pub(super) fn take(creation: &Request) -> Option<Recording> {
    POOL.with_borrow_mut(|pool| {
        let index = pool.iter().position(|(known, _)| known.steps[0].request == *creation)?;
        Some(pool.remove(index).0)
    })
}

/// Keeps a recording. Those with and without snapshots are limited separately, so that the
/// replacement of a wiped machine does not displace a start-up.
pub(super) fn put(mut recording: Recording) {
    if recording.steps.is_empty() {
        return;
    } else if recording.snapshots.is_empty() {
        recording.cluster = Cluster::default();
    }
    recording.cluster.suspend();
    let slot = |one: &Recording| match &one.steps[0].request {
        Request::Create(config, _) => Some((config.name.clone(), config.address, one.snapshots.is_empty())),
        _ => None,
    };
    POOL.with_borrow_mut(|pool| {
        let rivals: Vec<usize> = (0..pool.len()).filter(|&index| slot(&pool[index].0) == slot(&recording)).collect();
        if rivals.len() >= if recording.snapshots.is_empty() { 1 } else { STARTUPS } {
            pool.remove(rivals[0]);
        }
        pool.drain(..(pool.len() + 1).saturating_sub(CAPACITY));
    });
    let sizes =
        recording.steps.iter().map(|step| step.request.bytes() + step.response.as_ref().map_or(0, Response::bytes));
    if cache::budget() > 0
        && let Some(room) = reserve(sizes.sum())
    {
        POOL.with_borrow_mut(|pool| pool.push((recording, room)));
    }
}
