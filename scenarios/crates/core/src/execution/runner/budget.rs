//! The budget of a search, and the parallel work within it.
//!
//! When the time is up, a monitor thread sets a flag, which the supervisor checks before each slice
//! of a machine and during a long computation. Nothing of a cancelled run is cached. Runs of Rust
//! nodes take milliseconds, and always finish.

use std::num::NonZeroUsize;
use std::ops::ControlFlow;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Arc, OnceLock};
use std::thread;
use std::time::Instant;

use super::Runner;
use crate::execution::parallel::{WorkItem, run_ordered, threads};
use crate::guard;
use crate::guard::interrupt::POLL_INTERVAL;
use crate::runtime::Cancelled;

/// The `--jobs` of a command whose searches create their own runners.
static CORES: OnceLock<NonZeroUsize> = OnceLock::new();

static NEVER: AtomicBool = AtomicBool::new(false);

/// The limits of a search.
#[derive(Clone, Copy)]
pub struct Budget<'a> {
    /// The number of runs. A search counts them itself, cached or not, so that the cache cannot
    /// change its result.
    pub runs: u64,
    pub deadline: Option<Instant>,
    /// The number of parallel runs. Results do not depend on it, unless time runs out.
    pub threads: NonZeroUsize,
    /// Set by an interrupt.
    pub stop: &'a AtomicBool,
}

impl Budget<'_> {
    pub const UNLIMITED: Budget<'static> =
        Budget { runs: u64::MAX, deadline: None, threads: NonZeroUsize::MIN, stop: &NEVER };
}

impl<'a> Runner<'a> {
    /// For single runs, which always end with a result.
    pub const UNLIMITED: Runner<'static> = Runner::new(Budget::UNLIMITED);

    pub const fn new(budget: Budget<'a>) -> Runner<'a> {
        Runner { budget, abandoned: &NEVER }
    }

    /// Returns a runner without limits that uses all cores.
    pub fn on_all_cores() -> Runner<'static> {
        Runner::new(Budget { threads: threads(CORES.get().copied()), ..Budget::UNLIMITED })
    }

    /// Sets the number of threads of [`Runner::on_all_cores`] for the rest of the process.
    pub fn limit_cores(jobs: NonZeroUsize) {
        CORES.get_or_init(|| jobs);
    }

    /// Returns a runner for work that must not be lost to the deadline.
    pub fn until_interrupt(self) -> Runner<'a> {
        Runner { budget: Budget { deadline: None, ..self.budget }, ..self }
    }

    /// Returns a runner whose runs are also cancelled by this flag.
    pub fn until(self, abandoned: &'a AtomicBool) -> Runner<'a> {
        Runner { abandoned, ..self }
    }

    pub fn is_interrupted(self) -> bool {
        self.budget.stop.load(Ordering::Relaxed)
    }

    /// Returns whether runs are cancelled.
    pub fn is_over(self) -> bool {
        self.is_interrupted()
            || self.abandoned.load(Ordering::Relaxed)
            || self.budget.deadline.is_some_and(guard::is_past)
    }

    /// Returns whether a search that has counted this many runs must end.
    pub fn is_spent(self, runs: u64) -> bool {
        runs >= self.budget.runs || self.is_over()
    }

    /// Like [`run_ordered`], until `halt` is set or the budget is over. Nothing after a cancelled
    /// item is taken, so the results are a prefix of those without a limit.
    pub fn in_order<T: Send>(
        self,
        lengths: &[u64],
        halt: &AtomicBool,
        work: impl Fn(WorkItem) -> Result<T, Cancelled> + Sync,
        mut take: impl FnMut(WorkItem, T) -> ControlFlow<()>,
    ) {
        let work = |item| {
            let result = if self.is_over() { Err(Cancelled) } else { work(item) };
            halt.fetch_or(result.is_err(), Ordering::Relaxed);
            result
        };
        let mut has_gap = false;
        run_ordered(lengths, self.budget.threads, halt, work, |item, result| match result {
            Ok(result) if !has_gap => take(item, result),
            _ => {
                has_gap = true;
                ControlFlow::Break(())
            }
        });
    }

    /// Tries `count` candidates until one has a result. Returns the number of those that were
    /// tried, and the result of the last. Their order decides, not the number of threads.
    pub fn first<T: Send>(
        self,
        count: usize,
        attempt: impl Fn(usize) -> Result<Option<T>, Cancelled> + Sync,
    ) -> (usize, Option<T>) {
        let (halt, mut tried, mut found) = (AtomicBool::new(false), 0, None);
        let work = |item: WorkItem| {
            let result = attempt(item.place as usize)?;
            // All earlier candidates have begun, and later ones are no longer needed.
            halt.fetch_or(result.is_some(), Ordering::Relaxed);
            Ok(result)
        };
        self.in_order(&[count as u64], &halt, work, |_, result| {
            tried += 1;
            found = result;
            if found.is_some() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        });
        (tried, found)
    }

    /// Calls `job` with a flag that is set when the budget is over. Its result is discarded then.
    ///
    /// Another thread watches the budget, because one that holds machines cannot read the clock.
    pub(super) fn monitor<T>(self, job: impl FnOnce(Arc<AtomicBool>) -> T) -> Result<T, Cancelled> {
        if self.is_over() {
            return Err(Cancelled);
        }
        let flag = Arc::new(AtomicBool::new(false));
        let result = thread::scope(|scope| {
            let ((_running, ended), flag) = (mpsc::channel::<()>(), &flag);
            let watch = move || {
                while ended.recv_timeout(POLL_INTERVAL) == Err(RecvTimeoutError::Timeout) {
                    flag.fetch_or(self.is_over(), Ordering::Relaxed);
                }
            };
            // Without a thread to spare, the job runs to its end.
            let _ = thread::Builder::new().spawn_scoped(scope, watch);
            job(Arc::clone(flag))
        });
        if flag.load(Ordering::Relaxed) { Err(Cancelled) } else { Ok(result) }
    }
}
