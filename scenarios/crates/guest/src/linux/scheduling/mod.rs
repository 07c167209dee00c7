//! Runs the threads of a machine, one at a time.

mod breakpoints;
mod loops;
mod preempt;
mod rings;

use nix::libc;
use syscalls::Sysno;

use self::breakpoints::Hit;
use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, Failure, OnSignal, Outcome};
use crate::linux::state::load::{self, Load};
use crate::linux::state::task::Thread;
use crate::linux::tracing::stop::Stop;
use crate::linux::x86_64::instructions::{self, Emulated};
use crate::linux::x86_64::spin::Progress;
use crate::linux::x86_64::vdso::READING_COST;
use crate::model::abi::{ENOSYS, MICROSECOND, Nanos};
use crate::model::scheduler::{SLICE, Tid};
use crate::{Error, Output};

/// The time that a system call takes. Computation takes none.
const CALL_COST: Nanos = MICROSECOND;

/// The cost of `rdtsc` doubles after this many slices without idling.
const BUSY_SLICES: u32 = 25;

/// Number of consecutive free calls after which a whole slice passes, so that polling a file ends.
const FREE_CALLS: u32 = 2_000;

/// Number of faults without a system call after which a thread is taken to be stuck.
const MAX_FAULTS: u32 = 20_000;

/// What a thread does after its system call.
enum Next {
    /// It continues. The flag says whether its call took time.
    Continue(bool),
    /// The scheduler decides.
    Reschedule,
}

impl Kernel {
    fn slice_end(&self) -> Nanos {
        self.outside + SLICE
    }

    pub(in crate::linux) fn run_slice(&mut self) -> Result<(), Error> {
        self.root.clock.start_slice(self.time, if self.tracking.readings { 0 } else { self.slice_end() + SLICE });
        if self.data.advance(self.time.now)? {
            self.forget_unmapped_files()?;
        }
        self.update()?;
        self.ends_slice = false;
        self.advance_rings()?;
        while self.time.now < self.slice_end() {
            if self.ends_slice {
                return Ok(());
            }
            let Some(tid) = self.scheduler.pick(&mut self.rng) else {
                (self.busy_slices, self.processor.load) = (0, Load::default());
                return Ok(());
            };
            self.begin_turn(tid);
            self.run_thread(tid)?;
            self.update()?;
            self.advance_rings()?;
        }
        self.busy_slices = self.busy_slices.saturating_add(1);
        Ok(())
    }

    /// Lets time and the last system call take effect.
    fn update(&mut self) -> Result<(), Error> {
        self.transmit();
        let before = self.outputs.len();
        self.output_bytes += self.drain_consoles();
        self.records.borrow().check()?;
        // A log line may trigger a fault.
        self.ends_slice |= self.outputs.len() > before;
        if self.output_bytes > self.config.limits.output {
            let limit = self.config.limits.output >> 20;
            return Err(Error(format!(
                "the program wrote more than {limit} MiB of output; raise `output-mib` in [program.limits]"
            )));
        }
        self.advance_timers()?;
        self.update_disk()?;
        self.signal_descriptors()?;
        self.distribute_exclusive_events();
        self.scheduler.poll(self.time);
        Ok(())
    }

    pub(in crate::linux) fn transmit(&mut self) {
        self.network.transmit(self.time.now, &mut |packet| self.outputs.push(Output::Packet(packet)));
    }

    /// Lets the time for a number of calls pass.
    fn charge(&mut self, cost: Nanos, calls: u32, is_work: bool) {
        let factor = self.processor.load.add(calls, is_work);
        self.time.now += cost * Nanos::from(factor);
        if factor > self.processor.reported_slowdown.max(1) {
            self.processor.reported_slowdown = factor;
            self.outputs.push(Output::Slowed(factor));
        }
    }

    /// Stops a thread that faults at one instruction repeatedly, which takes no time.
    fn count_fault(&mut self, tid: Tid) -> Result<(), Error> {
        let Thread { tracee, faults, .. } = self.thread(tid);
        *faults = (tracee.position(), if faults.0 == tracee.position() { faults.1 + 1 } else { 1 });
        if faults.1 < MAX_FAULTS {
            return Ok(());
        }
        Err(self.busy_loop(tid, "faults at the same instruction again and again"))
    }

    /// Runs a thread until another may run.
    fn run_thread(&mut self, tid: Tid) -> Result<(), Error> {
        if self.continue_stall(tid)? {
            return Ok(());
        }
        self.arm_sites(tid)?;
        let (mut signal, mut free_calls, mut took_time) = (0, 0, false);
        loop {
            if let Some(call) = self.thread(tid).call.take() {
                match self.attempt(call)? {
                    Next::Continue(paid) => took_time = paid,
                    Next::Reschedule => return Ok(()),
                }
            }
            let Some(progress) = self.resume(tid, std::mem::take(&mut signal))? else { return Ok(()) };
            match progress {
                Progress::Parked(cycle) => return self.park(tid, cycle),
                Progress::Endless(site) => return Err(self.roll_back(tid, site)),
                Progress::OutOfMemory => {
                    let process = self.describe_process(self.threads[&tid].process);
                    let limit = self.config.limits.memory >> 20;
                    let advice = "raise `memory-mib` in [program.limits]";
                    return Err(Error(format!(
                        "{process} uses more than the machine's {limit} MiB of memory; {advice}"
                    )));
                }
                Progress::Exhausted => {
                    let limit = self.config.limits.compute;
                    let advice = "if it does terminate, raise `compute` in [program.limits]";
                    return Err(self.busy_loop(tid, &format!("computed for {limit} without a system call; {advice}")));
                }
                Progress::Stopped(Stop::Trap) => {
                    self.trap(tid)?;
                    free_calls += 1;
                    if free_calls >= FREE_CALLS {
                        self.processor.load.has_read_files = false;
                        self.charge(SLICE, FREE_CALLS, false);
                    }
                    if took_time || self.time.now >= self.slice_end() {
                        return Ok(());
                    }
                }
                Progress::Stopped(Stop::Signal(received)) => {
                    let now = self.uptime();
                    let own = self.processes.get_mut(&self.threads[&tid].process).and_then(|one| one.entropy.as_mut());
                    let entropy = own.unwrap_or(&mut self.rng);
                    let faulted = self.threads.get_mut(&tid).filter(|_| received == libc::SIGSEGV);
                    let emulated = faulted.and_then(|one| instructions::emulate(&mut one.tracee, now, entropy));
                    if emulated.is_some() {
                        self.conceal_signal(tid, libc::SIGSEGV)?;
                    }
                    match emulated {
                        Some(Emulated::Cpuid) => self.count_fault(tid)?,
                        Some(Emulated::Clock) => {
                            // Trapping is slow, so a loop on the counter must end soon.
                            self.time.now += READING_COST << (self.busy_slices / BUSY_SLICES).min(10);
                            if self.time.now >= self.slice_end() {
                                return Ok(());
                            }
                        }
                        None if self.init_discards(tid, received)? => {}
                        None if self.dies_of(tid, received)? => return Ok(()),
                        None => {
                            self.count_fault(tid)?;
                            signal = self.task(tid).1.forced_actions.deliver(received);
                        }
                    }
                }
                Progress::Stopped(other) => return Err(other.unexpected()),
            }
        }
    }

    /// Runs a thread to its next stop. Returns `None` if it is preempted before that.
    fn resume(&mut self, tid: Tid, signal: i32) -> Result<Option<Progress>, Error> {
        self.plant_breakpoints(tid)?;
        self.arm_loop_sites(tid)?;
        self.root.clock.set(self.time.now);
        let parked = self.thread(tid).execution.parked.take();
        let is_undisturbed = parked.is_some() && signal == 0 && !self.has_signal(tid, None)?;
        let thread = self.thread(tid);
        // A thread that was parked most likely still spins.
        let early = match (parked, thread.spinning) {
            (Some(parked), Some((_, count))) if is_undisturbed => parked.revisit(&mut thread.tracee, count)?,
            _ => None,
        };
        let mut progress = match early {
            Some(progress) => progress,
            None => self.execute_code(tid, signal)?,
        };
        while matches!(progress, Progress::Stopped(Stop::Signal(libc::SIGTRAP))) {
            self.time.now = self.time.now.max(self.root.clock.get());
            if self.threads[&tid].tracee.is_at_breakpoint()? {
                let Some(next) = self.hit_loop_site(tid)? else { return Ok(None) };
                progress = next;
                continue;
            }
            progress = match self.hit_breakpoint(tid)? {
                Hit::Foreign => break,
                Hit::Continue => self.execute_code(tid, 0)?,
                Hit::Stalled => {
                    self.thread(tid).spinning = None;
                    return Ok(None);
                }
            };
        }
        if matches!(progress, Progress::Stopped(_)) {
            self.thread(tid).spinning = None;
        }
        self.time.now = self.time.now.max(self.root.clock.get());
        Ok(Some(progress))
    }

    fn trap(&mut self, tid: Tid) -> Result<(), Error> {
        let since = self.time.now;
        let thread = self.thread(tid);
        thread.faults = (0, 0);
        let id = thread.tracee.number();
        match Sysno::new(id as usize) {
            Some(number) => {
                let call = Call::new(tid, thread.process, thread.tracee.memory(), number, thread.tracee.args());
                thread.call = Some(Call { since, ..call });
            }
            // It is newer than the kernel that guests see.
            None => thread.tracee.finish(-i64::from(ENOSYS.0)),
        }
        Ok(())
    }

    fn attempt(&mut self, mut call: Call) -> Result<Next, Error> {
        self.finish_requests_before(&call)?;
        self.hide_host_process()?;
        let waiters = self.scheduler.waiter_count();
        let is_observed = self.config.observe.needs_results();
        let outcome = match if is_observed { self.dispatch_observed(&mut call) } else { self.dispatch(&mut call) } {
            Ok(Outcome::Block(_, on_signal))
                if on_signal != OnSignal::Wait && self.has_signal(call.tid, Some(&call))? =>
            {
                // The thread must take the signal before another does.
                self.interrupt(&call, on_signal)?;
                self.charge(CALL_COST, 1, false);
                return Ok(Next::Continue(true));
            }
            Ok(outcome) => outcome,
            Err(Failure::Errno(errno)) => Outcome::Return(-i64::from(errno.0)),
            Err(Failure::Unsupported(detail)) => self.refuse(&call, detail)?,
            Err(Failure::Fatal(error)) => return Err(error),
        };
        self.track_code(&call, &outcome);
        if self.tracking.sites && self.ends_slice {
            // A fault can come between two calls only if time passes.
            call.free = false;
        }
        if call.free {
            self.processor.load.has_read_files |= load::is_work(call.number);
        } else {
            let has_succeeded = !matches!(outcome, Outcome::Return(..0) | Outcome::Block(..));
            self.charge(CALL_COST, 1, has_succeeded && load::is_work(call.number));
        }
        Ok(match outcome {
            Outcome::Return(result) => {
                self.thread(call.tid).tracee.finish(result);
                let has_woken = self.scheduler.waiter_count() < waiters;
                let is_stalled = has_woken && self.scheduler.hand_off(call.tid, self.time);
                if call.free && !is_stalled { Next::Continue(false) } else { Next::Reschedule }
            }
            Outcome::Pass => Next::Continue(!call.free),
            Outcome::Block(until, _) => {
                let tid = call.tid;
                self.scheduler.block(tid, until, call.deadline);
                self.thread(tid).call = Some(Call { retried: true, ..call });
                Next::Reschedule
            }
            Outcome::Yield => {
                let tid = call.tid;
                self.scheduler.prefer(tid);
                self.thread(tid).call = Some(call);
                Next::Reschedule
            }
            Outcome::Done => Next::Reschedule,
        })
    }

    fn refuse(&self, call: &Call, detail: &str) -> Result<Outcome, Error> {
        let name = call.number.name();
        if self.config.enosys.iter().any(|allowed| allowed == name) {
            return Ok(Outcome::Return(-i64::from(ENOSYS.0)));
        }
        let process = self.describe_process(call.process);
        Err(Error(format!(
            "unsupported system call `{name}`{detail} in {process}; if the program has a fallback, \
             add `enosys = [\"{name}\"]` to [program]"
        )))
    }
}
