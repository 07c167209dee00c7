//! The role of this process, and what a restarted worker knows about its predecessors.

use std::path::PathBuf;
use std::process::Command;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use std::{env, process};

use serde::{Deserialize, Serialize};

use super::os;

/// The stack size of threads that execute runs: that of a main thread on Linux and macOS.
pub const STACK: usize = 8 << 20;

/// The environment variable that tells a process its role.
const ROLE: &str = "SHAKETABLE_ROLE";

/// Time for which a restarted worker ignores `--for`, unless it finds the runaway run sooner.
const GRACE: Duration = Duration::from_secs(30);

/// Why a worker ended early.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Cause {
    /// A run made no progress.
    Stall,
    /// It exceeded a memory limit, or the system killed it.
    Memory,
    /// An allocation failed or a stack overflowed.
    Abort,
    /// It reached the limit of `ulimit -t`.
    CpuTime,
    /// Another fatal signal.
    Crash,
}

/// The settings of a worker.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Worker {
    /// The directory of the journal. It exists once there is an entry.
    pub(crate) journal: PathBuf,
    /// Why the previous worker ended, if there was one.
    pub(crate) after: Option<Cause>,
    /// The time that previous workers have used.
    pub(crate) spent: Duration,
    pub(crate) interrupted: bool,
}

#[derive(Serialize, Deserialize)]
pub(crate) enum Role {
    Worker(Worker),
    Probe,
}

/// The role with the id of the process that assigned it. Other descendants ignore the variable.
static ASSIGNED: LazyLock<Option<(u32, Role)>> = LazyLock::new(|| {
    let (parent, role): (u32, Role) = serde_json::from_str(&env::var(ROLE).ok()?).ok()?;
    // A process whose parent is gone keeps its role, and its watchdog ends it.
    (os::parent().is_none_or(|actual| actual == parent) || !os::is_alive(parent)).then_some((parent, role))
});

pub static STARTED: LazyLock<Instant> = LazyLock::new(Instant::now);

/// Set when a probe has exhausted its memory.
pub(crate) static FOUND_EXHAUSTION: AtomicBool = AtomicBool::new(false);

/// Set when a probe has stalled or aborted for another reason.
pub(crate) static FOUND_RUNAWAY: AtomicBool = AtomicBool::new(false);

pub(crate) fn role() -> Option<&'static Role> {
    ASSIGNED.as_ref().map(|(_, role)| role)
}

pub(crate) fn worker() -> Option<&'static Worker> {
    match role()? {
        Role::Worker(worker) => Some(worker),
        Role::Probe => None,
    }
}

/// Returns whether the process that started this one has ended.
pub(crate) fn is_orphan() -> bool {
    ASSIGNED.as_ref().zip(os::parent()).is_some_and(|((parent, _), actual)| *parent != actual)
}

/// Returns the command that starts this program again in a role. `None` if there is none.
pub(crate) fn command_for(role: &Role) -> Option<Command> {
    let is_first = matches!(role, Role::Worker(Worker { after: None, .. }));
    let mut command = os::this_program(is_first)?;
    // glibc reserves 64 MiB of address space for the heap of each thread, which counts against
    // `ulimit -v`. With one heap, a worker needs no more than its probe. The first worker keeps
    // its speed if there is room.
    if os::memory_ulimit().is_some_and(|limit| !is_first || limit < 2 << 30) {
        command.env("MALLOC_ARENA_MAX", "1");
    }
    command.env(ROLE, serde_json::to_string(&(process::id(), role)).ok()?);
    Some(command)
}

/// Returns whether each run must pass a probe first.
pub fn is_isolating() -> bool {
    worker().is_some_and(|worker| worker.after.is_some())
}

/// Returns whether runs must execute one at a time, because memory may be short.
pub fn is_serial() -> bool {
    let may_lack_memory = worker().is_some_and(|worker| matches!(worker.after, Some(Cause::Memory | Cause::Abort)));
    FOUND_EXHAUSTION.load(Ordering::Relaxed) || (may_lack_memory && !FOUND_RUNAWAY.load(Ordering::Relaxed))
}

/// Returns whether the user interrupted an earlier worker.
pub(crate) fn was_interrupted() -> bool {
    worker().is_some_and(|worker| worker.interrupted)
}

/// Returns the end of a time budget that begins now, less the time of earlier workers.
pub fn deadline(budget: Duration) -> Option<Instant> {
    Instant::now().checked_add(budget.saturating_sub(worker().map_or(Duration::ZERO, |worker| worker.spent)))
}

/// Returns whether a deadline has passed. A restarted worker first gets back to the run that ended
/// its predecessor.
pub fn is_past(deadline: Instant) -> bool {
    let found = FOUND_RUNAWAY.load(Ordering::Relaxed) || FOUND_EXHAUSTION.load(Ordering::Relaxed);
    Instant::now() >= deadline && (!is_isolating() || found || STARTED.elapsed() >= GRACE)
}
