//! The settings of a host thread while it traces machines.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::{Rc, Weak};
use std::sync::{Mutex, MutexGuard, PoisonError};

use nix::sched::{CpuSet, sched_getaffinity, sched_getcpu, sched_setaffinity};
use nix::unistd::Pid;

use crate::linux::tracing::ticker::Ticker;
use crate::linux::x86_64::cpuid;
use crate::linux::x86_64::sys::{allow_cpuid, allow_rdtsc};

const THIS_THREAD: Pid = Pid::from_raw(0);

thread_local! {
    static CURRENT: RefCell<Weak<Tracer>> = const { RefCell::new(Weak::new()) };
}

/// Returns the number of tracers on each processor.
fn load() -> MutexGuard<'static, BTreeMap<usize, usize>> {
    static LOAD: Mutex<BTreeMap<usize, usize>> = Mutex::new(BTreeMap::new());
    LOAD.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Pins the thread to one processor, which its guests inherit: they alternate with it, and a switch
/// within a processor is much faster than a wakeup on another.
///
/// `cpuid` and `rdtsc` fault in the thread as they do in guests. A switch then writes no control
/// register, which takes longer in a virtual machine than the rest of a system call.
pub(in crate::linux) struct Tracer {
    _ticker: Ticker,
    cpu: usize,
    allowed: CpuSet,
}

fn allow_instructions(allowed: bool) {
    allow_cpuid(allowed || !cpuid::can_trap());
    allow_rdtsc(allowed);
}

/// Runs code that may read the clock or detect processor features, while machines may exist.
pub(crate) fn unrestricted(action: &mut dyn FnMut()) {
    let is_tracing = || CURRENT.with_borrow(|tracer| tracer.strong_count() > 0);
    allow_instructions(true);
    action();
    allow_instructions(!is_tracing());
}

/// Moves an older process to the processor of this thread.
pub(in crate::linux) fn pin(process: Pid) -> nix::Result<()> {
    sched_setaffinity(process, &sched_getaffinity(THIS_THREAD)?)
}

impl Tracer {
    pub(in crate::linux) fn current() -> nix::Result<Rc<Tracer>> {
        if let Some(tracer) = CURRENT.with_borrow(Weak::upgrade) {
            return Ok(tracer);
        }
        let ticker = Ticker::start()?;

        let (allowed, here, mut load) = (sched_getaffinity(THIS_THREAD)?, sched_getcpu()?, load());
        let cpus = (0..CpuSet::count()).filter(|&cpu| allowed.is_set(cpu) == Ok(true));
        let cpu = cpus.min_by_key(|cpu| (load.get(cpu).copied().unwrap_or(0), *cpu != here)).unwrap_or(here);
        let mut only = CpuSet::new();
        only.set(cpu)?;
        sched_setaffinity(THIS_THREAD, &only)?;
        *load.entry(cpu).or_default() += 1;

        // The standard library caches all features at their first use.
        std::hint::black_box(std::is_x86_feature_detected!("avx2"));
        cpuid::prepare();
        allow_instructions(false);
        let tracer = Rc::new(Tracer { _ticker: ticker, cpu, allowed });
        CURRENT.set(Rc::downgrade(&tracer));
        Ok(tracer)
    }
}

impl Drop for Tracer {
    fn drop(&mut self) {
        allow_instructions(true);
        load().entry(self.cpu).and_modify(|count| *count -= 1);
        let _ = sched_setaffinity(THIS_THREAD, &self.allowed);
    }
}
