//! Runs a thread until its next stop, and detects loops without a system call.
//!
//! A thread that computes for long is single-stepped. If its loop cannot end by itself, it waits
//! for another thread. It is then parked at an instruction and an iteration that do not depend on
//! when the probe began, so real time decides nothing. That needs a proof that all iterations are
//! alike. Without one, a `survey` looks for the site of a breakpoint.
//!
//! A parked thread stops where it holds the fewest locks, and hashes of the instructions and their
//! results break ties. All counters advance by the same number of iterations, until the one with
//! the longest period has a round value. The loop would have reached this state by itself.
//!
//! The thread is stepped again when memory that it reads has changed. At every eighth wakeup, it
//! moves to another instruction for one sleep, in case it holds a lock that was not recognized.

mod branches;
mod cycle;
mod operands;
mod step;
mod survey;

use std::time::Duration;

use iced_x86::InstructionInfoFactory;
use nix::errno::Errno;
use nix::libc;
use nix::sys::ptrace;
use nix::time::ClockId;
use nix::unistd::Pid;
use shaketable_sim::base::digest::digest_of;
use shaketable_sim::base::time::Span;

use self::cycle::{Cycle, ITERATIONS, Place};
use self::step::NoCycle;
use self::survey::{Survey, Verdict};
use super::debug_registers::SLOTS;
use super::forced_signals::ForcedActions;
use super::instructions::{code_at, decode};
use super::patch;
use super::tracee::Tracee;
use crate::Error;
use crate::linux::tracing::status::resident_bytes;
use crate::linux::tracing::stop::{Stop, Watchdog};
use crate::linux::tracing::{sys, ticker};

/// The CPU time before the first probe. It quadruples after each.
const PATIENCE: Duration = Duration::from_millis(20);

/// The CPU time from which a survey follows each probe.
const SURVEY_PATIENCE: Duration = Duration::from_millis(200);

/// The hardware breakpoints that are free for the sites of loops. A survey needs the others.
pub(in crate::linux) const MAX_SITES: usize = SLOTS - 1;

/// A probe may take one step for each such span of CPU time, which bounds its share of the cost.
const TIME_PER_STEP: Duration = Duration::from_micros(100);

/// The most instructions in a loop that can be parked.
const LONGEST_CYCLE: usize = 4_000;

/// Once in this many times, a thread is parked elsewhere in its loop, in case it holds a lock that
/// is not recognized.
const MOVE_INTERVAL: u64 = 8;

#[derive(Clone)]
pub(in crate::linux) struct Loop {
    /// Number of instructions in an iteration.
    len: usize,
    /// The memory that can end the loop, with its content when the thread was parked.
    inputs: Vec<(Place, Option<u64>)>,
}

pub(in crate::linux) enum Progress {
    Stopped(Stop),
    Parked(Loop),
    /// The thread is somewhere in an endless loop with this site.
    Endless(u64),
    /// The thread has used up its CPU time.
    Exhausted,
    /// Its process has touched more memory than it may.
    OutOfMemory,
}

/// The limits on one turn of a thread.
#[derive(Clone, Copy)]
pub(in crate::linux) struct Budget {
    pub(in crate::linux) compute: Span,
    pub(in crate::linux) memory: u64,
    /// Whether another thread or a timer could end a loop.
    pub(in crate::linux) may_wait: bool,
}

/// Watches a thread while it runs.
struct Monitor {
    budget: Budget,
    process: Pid,
    /// The CPU clock at the first tick, and its advance since then.
    start: Option<Duration>,
    used: Duration,
    /// The CPU time at which the thread is interrupted next.
    due: Duration,
    /// The present survey, with the CPU time at its start and the breakpoints that are not its own.
    survey: Option<(Survey, Duration, Vec<u64>)>,
}

/// Resumes a thread of `process`, and waits for its next stop.
pub(in crate::linux) fn run(
    tracee: &mut Tracee,
    process: Pid,
    actions: &mut ForcedActions,
    signal: i32,
    budget: Budget,
) -> Result<Progress, Error> {
    let due = PATIENCE.min(budget.compute.into());
    let mut monitor = Monitor { budget, process, start: None, used: Duration::ZERO, due, survey: None };
    tracee.resume(signal)?;
    let progress = monitor.wait(tracee, actions)?;
    if !matches!(progress, Progress::OutOfMemory) {
        monitor.remove_own_breakpoints(tracee)?;
    }
    Ok(progress)
}

impl Monitor {
    fn wait(&mut self, tracee: &mut Tracee, actions: &mut ForcedActions) -> Result<Progress, Error> {
        let (mut watchdog, mut interrupted) = (Watchdog::default(), false);
        loop {
            let stop = match ticker::wait(tracee.tid) {
                Err(Errno::EINTR) => {
                    // A computation can keep a slice from ending for a long time.
                    crate::cancellation::check()?;
                    watchdog.tick(tracee.tid)?;
                    if resident_bytes(tracee.tid).is_ok_and(|used| used > self.budget.memory) {
                        ptrace::interrupt(tracee.tid)?;
                        return Ok(Progress::OutOfMemory);
                    }
                    let now = Duration::from(ClockId::pid_cpu_clock_id(self.process)?.now()?);
                    self.used = now - *self.start.get_or_insert(now);
                    if self.used >= self.due && !std::mem::replace(&mut interrupted, true) {
                        ptrace::interrupt(tracee.tid)?;
                    }
                    continue;
                }
                found => Stop::from_status(found?.1),
            };
            if let Stop::Gone(_) = stop {
                return Err(stop.unexpected());
            }
            tracee.load(stop)?;
            let progress = match (stop, std::mem::take(&mut interrupted)) {
                (Stop::Interrupted, true) => self.examine(tracee, false)?,
                (Stop::Interrupted, false) => None,
                (Stop::Signal(libc::SIGTRAP), is_pending) if self.is_own_hit(tracee)? => {
                    actions.conceal(tracee, libc::SIGTRAP)?;
                    if is_pending { None } else { self.examine(tracee, true)? }
                }
                // The interruption may still be pending, and must not meet the system call.
                (Stop::Trap, true) => {
                    tracee.rewind();
                    None
                }
                // Only some hosts and versions trap these calls, so they must not affect the
                // schedule.
                (Stop::Trap, false) if patch::library(tracee)? || actions.intercept(tracee)? => None,
                _ => Some(Progress::Stopped(stop)),
            };
            match progress {
                Some(progress) => return Ok(progress),
                None => tracee.resume(0)?,
            }
        }
    }

    fn is_own_hit(&self, tracee: &Tracee) -> Result<bool, Error> {
        let is_own = self.survey.as_ref().is_some_and(|(.., sites)| !sites.contains(&tracee.position()));
        Ok(is_own && tracee.is_at_breakpoint()?)
    }

    fn remove_own_breakpoints(&self, tracee: &mut Tracee) -> Result<(), Error> {
        self.survey.iter().try_for_each(|(.., sites)| tracee.set_breakpoints(sites.iter().copied()))
    }

    /// Examines a thread that has run for long. Returns `None` if it may continue.
    fn examine(&mut self, tracee: &mut Tracee, is_expected: bool) -> Result<Option<Progress>, Error> {
        self.remove_own_breakpoints(tracee)?;
        if self.survey.is_none() {
            let (is_last, most) = (self.used >= self.budget.compute.into(), ITERATIONS * LONGEST_CYCLE);
            let affordable = (self.used.as_micros() / TIME_PER_STEP.as_micros()) as usize;
            if let Some(progress) = probe(tracee, if is_last { most } else { most.min(affordable) }, 0)? {
                return Ok(Some(progress));
            } else if !self.budget.may_wait || (self.used < SURVEY_PATIENCE && !is_last) {
                return Ok(self.back_off(self.used));
            }
        }
        let start = || (Survey::default(), self.used, tracee.breakpoints().to_vec());
        let (survey, began, sites) = self.survey.get_or_insert_with(start);
        match with_steps(tracee, &mut |tracee| survey.observe(tracee, is_expected))? {
            Ok(Verdict::Undecided(addresses)) => {
                // Later surveys wait longer for the end of an inner loop.
                self.due = self.used + if addresses.is_empty() { Duration::ZERO } else { *began / 8 };
                let own = addresses.iter().filter(|address| !sites.contains(address));
                tracee.set_breakpoints(sites.iter().chain(own).copied().take(SLOTS))?;
                Ok(None)
            }
            // The proof has priority, or the host's speed would decide which of the two applies.
            Ok(Verdict::Endless(site)) => {
                Ok(probe(tracee, ITERATIONS * LONGEST_CYCLE, 0)?.or(Some(Progress::Endless(site))))
            }
            Ok(Verdict::MayEnd) | Err(None) => {
                let began = *began;
                self.survey = None;
                Ok(self.back_off(began))
            }
            Err(Some(stop)) => Ok(Some(Progress::Stopped(stop))),
        }
    }

    /// Schedules the next probe after one that began at this CPU time, unless that was the last.
    fn back_off(&mut self, began: Duration) -> Option<Progress> {
        let limit = Duration::from(self.budget.compute);
        self.due = (4 * began).min(limit);
        (began >= limit).then_some(Progress::Exhausted)
    }
}

/// Lets an action single-step a thread. The inner error is the stop that has ended it, if any.
fn with_steps<T>(
    tracee: &mut Tracee,
    action: &mut dyn FnMut(&mut Tracee) -> Result<T, NoCycle>,
) -> Result<Result<T, Option<Stop>>, Error> {
    // A step would unblock `SIGTRAP` and reset its handler.
    let mask = sys::swap_signal_mask(tracee.tid, |mask| mask & !(1 << (libc::SIGTRAP - 1)))?;
    let result = match action(tracee) {
        Ok(value) => Ok(value),
        Err(NoCycle::Advances) => Err(None),
        Err(NoCycle::Stopped(stop)) => Err(Some(stop)),
        Err(NoCycle::Failed(error)) => return Err(error),
    };
    sys::swap_signal_mask(tracee.tid, |_| mask)?;
    Ok(result)
}

/// Executes up to a number of instructions. Returns the stop that has come first, if any.
pub(in crate::linux) fn advance(tracee: &mut Tracee, count: u64) -> Result<Option<Stop>, Error> {
    let steps = with_steps(tracee, &mut |tracee| {
        for done in 0..count {
            let position = tracee.position();
            let instruction = decode(&code_at(tracee.memory(), position), position);
            if !step::is_invisible(&instruction) || (done > 0 && tracee.has_breakpoint(position)) {
                break;
            }
            step::advance(tracee)?;
        }
        Ok(())
    })?;
    Ok(steps.err().flatten())
}

impl Loop {
    /// Checks a thread that has been parked `count` times. Returns `None` if it must run.
    pub(in crate::linux) fn revisit(self, tracee: &mut Tracee, count: u64) -> Result<Option<Progress>, Error> {
        let steps = (ITERATIONS * LONGEST_CYCLE).min((ITERATIONS + 1) * self.len);
        let has_moved = count > 1 && count % MOVE_INTERVAL == 1;
        if count.is_multiple_of(MOVE_INTERVAL) {
            probe(tracee, steps, digest_of(&count) as usize % self.len)
        } else if has_moved || self.inputs.iter().any(|&(place, value)| step::value(tracee, place) != value) {
            probe(tracee, steps, 0)
        } else {
            Ok(Some(Progress::Parked(self)))
        }
    }
}

/// Looks for an endless loop within a number of steps, and parks the thread `offset` instructions
/// after the loop's anchor. Returns `None` if there is none.
fn probe(tracee: &mut Tracee, steps: usize, offset: usize) -> Result<Option<Progress>, Error> {
    Ok(match with_steps(tracee, &mut |tracee| find_loop(tracee, steps, offset))? {
        Ok(found) => Some(Progress::Parked(found)),
        Err(stop) => stop.map(Progress::Stopped),
    })
}

fn find_loop(tracee: &mut Tracee, steps: usize, offset: usize) -> Result<Loop, NoCycle> {
    let (mut trace, mut factory) = (Vec::new(), InstructionInfoFactory::new());
    for count in 1..=steps {
        trace.push(step::record(tracee, &mut factory)?);
        if (count.is_power_of_two() || count == steps)
            && let Some(cycle) = Cycle::find(&trace)
        {
            return settle(tracee, &cycle, (cycle.anchor() + offset) % cycle.len());
        }
    }
    Err(NoCycle::Advances)
}

/// Brings a thread to a position in its loop, and all counters to a reproducible iteration.
fn settle(tracee: &mut Tracee, cycle: &Cycle, position: usize) -> Result<Loop, NoCycle> {
    (0..position).try_for_each(|_| step::advance(tracee))?;
    let counters = cycle.counters(position);
    if let Some((&slowest, &increment)) = counters.iter().max_by_key(|&(&place, &by)| cycle::period(place, by)) {
        let value = |tracee: &Tracee, place| step::value(tracee, place).ok_or(Errno::EFAULT);
        let skipped = cycle::iterations_to_skip(slowest, value(tracee, slowest)?, increment);
        for (&place, increment) in &counters {
            step::set_value(tracee, place, value(tracee, place)?.wrapping_add(increment.wrapping_mul(skipped)))?;
        }
        // One more iteration derives the flags from the new values.
        (0..cycle.len()).try_for_each(|_| step::advance(tracee))?;
    }
    let inputs = cycle.memory().into_iter().filter(|place| !counters.contains_key(place));
    Ok(Loop { len: cycle.len(), inputs: inputs.map(|place| (place, step::value(tracee, place))).collect() })
}
