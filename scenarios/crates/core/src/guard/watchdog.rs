//! The runs in progress, and the thread that notices when one stalls or takes too much memory.

use std::path::Path;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::sync::{Arc, LazyLock, Mutex, MutexGuard, OnceLock, PoisonError};
use std::thread;
use std::time::Duration;

use signal_hook::low_level::exit;

use super::limits::HostLimits;
use super::os;
use super::state::{self, Cause};

/// The interval between two samples.
const TICK: Duration = Duration::from_millis(20);

/// A handler that blocks uses no CPU time. It gets this multiple of the limit in real time, and at
/// least [`MIN_BLOCKED`].
const BLOCKED_FACTOR: u32 = 10;
const MIN_BLOCKED: Duration = Duration::from_secs(10);

static RUNS: Mutex<Vec<Entry>> = Mutex::new(Vec::new());

fn runs() -> MutexGuard<'static, Vec<Entry>> {
    RUNS.lock().unwrap_or_else(PoisonError::into_inner)
}

struct Entry {
    /// The scenario and the seed.
    name: String,
    /// `None` for programs, which have their own limits.
    limits: Option<HostLimits>,
    /// Whether the run writes a trace, whose reader may block it.
    traced: bool,
    pulse: Arc<Pulse>,
    /// The number of beats at the last sample, and the CPU time and real time since it changed.
    beats: u64,
    cpu: Duration,
    real: Duration,
}

#[derive(Default)]
struct Pulse {
    beats: AtomicU64,
    timed: AtomicBool,
}

/// The registration of a run in progress.
pub(crate) struct Activity(Arc<Pulse>);

impl Activity {
    pub(crate) fn begin(scenario: &Path, seed: u64, limits: Option<HostLimits>, traced: bool) -> Activity {
        let pulse = Arc::new(Pulse::default());
        let entry = Entry {
            name: format!("{} seed {seed}", scenario.display()),
            limits,
            traced,
            pulse: Arc::clone(&pulse),
            beats: 0,
            cpu: Duration::ZERO,
            real: Duration::ZERO,
        };
        runs().push(entry);
        Activity(pulse)
    }

    /// Reports progress. The time until the next report is limited.
    pub(crate) fn beat(&self) {
        self.0.beats.store(self.0.beats.load(Relaxed) + 1, Relaxed);
        self.0.timed.store(true, Relaxed);
    }

    /// Lifts the time limit until the next beat.
    pub(crate) fn pause(&self) {
        self.0.timed.store(false, Relaxed);
    }
}

impl Drop for Activity {
    fn drop(&mut self) {
        runs().retain(|entry| !Arc::ptr_eq(&entry.pulse, &self.0));
    }
}

/// Returns the scenario and seed of each run in progress.
pub(crate) fn runs_in_progress() -> Vec<String> {
    runs().iter().map(|entry| entry.name.clone()).collect()
}

/// What a watchdog enforces.
#[derive(Clone, Copy)]
pub(crate) struct Policy {
    /// The CPU time that a run may use without progress, in percent of its limit.
    pub(crate) percent: u32,
    /// Whether the memory limits of runs apply to this process.
    pub(crate) limits_memory: bool,
}

/// Ends the process.
type Alarm = fn(Cause) -> !;

static WATCHDOG: OnceLock<(Policy, Alarm)> = OnceLock::new();

/// Raises the alarm if the process has too much memory, and has a watchdog.
pub(crate) fn check_memory() {
    if let Some(&(_, alarm)) = WATCHDOG.get().filter(|(policy, _)| lacks_memory(*policy)) {
        alarm(Cause::Memory);
    }
}

/// Starts the watchdog.
pub(crate) fn start(policy: Policy, alarm: Alarm) {
    WATCHDOG.get_or_init(|| (policy, alarm));
    let watch = move || {
        let mut cpu = os::cpu_time();
        loop {
            if state::is_orphan() {
                exit(1);
            }
            thread::sleep(TICK);
            let before = std::mem::replace(&mut cpu, os::cpu_time());
            if has_stalled(policy, cpu.zip(before).map_or(TICK, |(now, before)| now.saturating_sub(before))) {
                alarm(Cause::Stall);
            }
            check_memory();
        }
    };
    // Without a watchdog, aborts are still reported.
    let _ = thread::Builder::new().stack_size(256 << 10).spawn(watch);
}

/// Divides the CPU time of a tick among the runs. Returns whether one has exceeded its limit.
///
/// Real time is counted in ticks, so a process that is stopped uses neither.
fn has_stalled(policy: Policy, cpu: Duration) -> bool {
    let mut runs = runs();
    let share = cpu / u32::try_from(runs.len()).unwrap_or(u32::MAX).max(1);
    runs.iter_mut().any(|run| {
        let beats = run.pulse.beats.load(Relaxed);
        if beats != run.beats || !run.pulse.timed.load(Relaxed) {
            (run.beats, run.cpu, run.real) = (beats, Duration::ZERO, Duration::ZERO);
            return false;
        }
        (run.cpu, run.real) = (run.cpu + share, run.real + TICK);
        run.limits.is_some_and(|limits| {
            let limit = Duration::from_nanos(limits.compute.as_nanos()).max(TICK) * policy.percent / 100;
            run.cpu > limit || (!run.traced && run.real > (limit * BLOCKED_FACTOR).max(MIN_BLOCKED))
        })
    })
}

/// Returns whether the process exceeds the sum of its runs' limits, or nearly fills the machine.
fn lacks_memory(policy: Policy) -> bool {
    static PHYSICAL: LazyLock<u64> = LazyLock::new(|| os::physical_memory().unwrap_or(u64::MAX));
    let physical = *PHYSICAL;
    let (sum, largest) = runs()
        .iter()
        .filter_map(|run| run.limits.map(HostLimits::memory))
        .fold((0, 0), |(sum, largest), limit| (limit.saturating_add(sum), limit.max(largest)));
    let allowed = sum.min(physical / 2).max(largest);
    (policy.limits_memory && allowed > 0 && os::memory().is_some_and(|used| used > allowed))
        || os::resident_memory().is_some_and(|resident| resident > physical / 10 * 9)
}
