//! Stops threads in loops that wait without a system call, so that time passes and others run.
//!
//! A loop whose iterations are all alike is parked wherever it is found. Any other has by then run
//! for a time that depends on the host. The `recording` therefore returns the machine to the start
//! of that turn, and a breakpoint at the loop's *site* stops the thread after a fixed number of
//! iterations. The site stays, so that later visits to the loop cost no rollback.

use std::fs;

use nix::libc;
use shaketable_sim::base::digest::digest_of;

use crate::linux::kernel::Kernel;
use crate::linux::state::processor::{FoundLoop, LoopSite};
use crate::linux::x86_64::spin::{self, Budget, Loop, Progress};
use crate::model::abi::{MILLISECOND, Nanos, SECOND};
use crate::model::scheduler::{SLICE, Tid, Until};
use crate::{Error, Output};

/// A thread that spins for this long waits for something that does not come.
const SPIN_LIMIT: Nanos = 5 * SECOND;

/// The hits of a site before the first stop. Each further turn in the loop has as many more.
const HITS_PER_TURN: u64 = 64;

/// A site is dropped after this many hits without a stop: it is also part of ordinary work.
const MAX_IDLE_HITS: u64 = 20_000;

/// Every other stop is up to this many instructions after the site, in case that holds a lock.
const MAX_OFFSET: u64 = 128;

impl Kernel {
    /// Begins a turn, and sets the breakpoints at the sites of the thread's process.
    pub(super) fn arm_loop_sites(&mut self, tid: Tid) -> Result<(), Error> {
        if let Some(address) = self.processor.loops.begin_turn() {
            self.add_loop_site(self.threads[&tid].process, address)?;
        }
        let (thread, process) = self.task(tid);
        thread.execution.site_hits = 0;
        thread.tracee.set_breakpoints(process.loop_sites.iter().map(|site| site.address))
    }

    fn add_loop_site(&mut self, pid: Tid, address: u64) -> Result<(), Error> {
        self.outputs.push(Output::Spinning(self.describe_process(pid)));
        let process = self.process(pid);
        process.loop_sites.insert(0, LoopSite { address, idle_hits: 0 });
        process.loop_sites.truncate(spin::MAX_SITES);
        let (executable, sites) = (fs::read_link(format!("/proc/{}/exe", process.host))?, process.loop_sites.clone());
        self.processor.loops.by_executable.insert(executable, sites);
        Ok(())
    }

    /// Runs the thread's own code, to its next stop.
    pub(super) fn execute_code(&mut self, tid: Tid, signal: i32) -> Result<Progress, Error> {
        let budget = Budget {
            compute: self.config.limits.compute,
            memory: self.config.limits.memory,
            may_wait: self.threads.len() > 1 || self.signal_timers.next_expiry(self.time).is_some(),
        };
        let (thread, process) = self.task(tid);
        spin::run(&mut thread.tracee, process.host, &mut process.forced_actions, signal, budget)
    }

    /// Handles a hit of a site. Returns `None` if the thread must wait now.
    pub(super) fn hit_loop_site(&mut self, tid: Tid) -> Result<Option<Progress>, Error> {
        self.conceal_signal(tid, libc::SIGTRAP)?;
        let now = self.time.now;
        let (thread, process) = self.task(tid);
        let (since, stops) = thread.spinning.unwrap_or((now, 0));
        thread.execution.site_hits += 1;
        let is_due = thread.execution.site_hits >= HITS_PER_TURN * (stops + 1);
        // Without its site, a computation ends at full speed, and an endless loop is found again.
        let is_overdue = now - since > SPIN_LIMIT;
        let position = thread.tracee.position();
        for site in process.loop_sites.iter_mut().filter(|site| site.address == position) {
            site.idle_hits = if is_due { 0 } else { site.idle_hits + 1 };
        }
        process.loop_sites.retain(|site| site.address != position || (site.idle_hits < MAX_IDLE_HITS && !is_overdue));
        thread.tracee.set_breakpoints(process.loop_sites.iter().map(|site| site.address))?;
        if !is_due || is_overdue {
            return self.execute_code(tid, 0).map(Some);
        }
        let offset = if stops % 2 == 1 { digest_of(&stops) % MAX_OFFSET } else { 0 };
        if let Some(stop) = spin::advance(&mut thread.tracee, offset)? {
            return Ok(Some(Progress::Stopped(stop)));
        }
        self.suspend(tid);
        Ok(None)
    }

    /// Ends the slice at an endless loop that has no site yet.
    pub(super) fn roll_back(&mut self, tid: Tid, address: u64) -> Error {
        if self.has_spun_too_long(tid) {
            return self.busy_loop(tid, "has spun for 5s without a system call");
        }
        let loops = &mut self.processor.loops;
        let found = FoundLoop { turn: loops.turn, address };
        loops.found = loops.expected.iter().all(|known| known.turn != found.turn).then_some(found);
        self.busy_loop(tid, "waits in a loop without a system call, and its machine cannot be rolled back")
    }

    pub(super) fn park(&mut self, tid: Tid, cycle: Loop) -> Result<(), Error> {
        if self.has_spun_too_long(tid) {
            return Err(self.busy_loop(tid, "has spun for 5s without a system call"));
        }
        self.thread(tid).execution.parked = Some(cycle);
        self.suspend(tid);
        Ok(())
    }

    fn has_spun_too_long(&self, tid: Tid) -> bool {
        self.threads[&tid].spinning.is_some_and(|(since, _)| self.time.now - since > SPIN_LIMIT)
    }

    /// Suspends a thread that spins, for longer each time.
    fn suspend(&mut self, tid: Tid) {
        let (time, thread) = (self.time, self.thread(tid));
        let (since, count) = thread.spinning.unwrap_or((time.now, 0));
        thread.spinning = Some((since, count + 1));
        let pause = ((time.now - since) / 2).clamp(SLICE, 100 * MILLISECOND);
        self.scheduler.block(tid, Until::Woken, Some(time.after(pause)));
    }
}
