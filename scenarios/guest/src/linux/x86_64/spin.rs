//! Runs a thread until its next stop, and detects loops without a system call.
//!
//! A thread that computes for long is single-stepped. If its loop cannot end by itself, it waits
//! for another thread. It is then parked at an instruction and an iteration that do not depend on
//! when the probe began, so real time decides nothing.

mod cycle;
mod step;

use std::time::Duration;

use iced_x86::InstructionInfoFactory;
use nix::errno::Errno;
use nix::libc;
use nix::sys::ptrace;
use nix::time::ClockId;
use nix::unistd::Pid;
use shaketable_sim::digest::digest_of;
use shaketable_sim::time::Span;

use self::cycle::{Cycle, ITERATIONS, Place};
use self::step::NoCycle;
use super::patch;
use super::tracee::Tracee;
use crate::Error;
use crate::linux::tracing::stop::{Stop, Watchdog};
use crate::linux::tracing::{sys, ticker};

/// The CPU time before the first probe. It quadruples after each.
const PATIENCE: Duration = Duration::from_millis(20);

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
    /// The thread has used up its CPU time.
    Exhausted,
}

/// Resumes a thread of `process`. It may use `limit` of CPU time.
pub(in crate::linux) fn run(tracee: &mut Tracee, process: Pid, signal: i32, limit: Span) -> Result<Progress, Error> {
    let (mut watchdog, mut start, mut patience, mut interrupted) = (Watchdog::default(), None, PATIENCE, false);
    tracee.resume(signal)?;
    loop {
        let stop = match ticker::wait(tracee.tid) {
            Err(Errno::EINTR) => {
                watchdog.tick(tracee.tid)?;
                let now = Duration::from(ClockId::pid_cpu_clock_id(process)?.now()?);
                let used = now - *start.get_or_insert(now);
                if used >= patience.min(limit.into()) && !interrupted {
                    (patience, interrupted) = (used * 4, true);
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
        match (stop, std::mem::take(&mut interrupted)) {
            (Stop::Interrupted, true) => {
                let (used, most) = (patience / 4, ITERATIONS * LONGEST_CYCLE);
                let is_last = used >= limit.into();
                let steps =
                    if is_last { most } else { most.min((used.as_micros() / TIME_PER_STEP.as_micros()) as usize) };
                if let Some(progress) = probe(tracee, steps, 0)? {
                    return Ok(progress);
                } else if is_last {
                    return Ok(Progress::Exhausted);
                }
            }
            (Stop::Interrupted, false) => {}
            // The interruption may still be pending, and must not meet the system call.
            (Stop::Trap, true) => tracee.rewind(),
            // Only some hosts trap this call, so it must not affect the schedule.
            (Stop::Trap, false) if patch::library(tracee)? => {}
            _ => return Ok(Progress::Stopped(stop)),
        }
        tracee.resume(0)?;
    }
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
    // A step would unblock `SIGTRAP` and reset its handler.
    let mask = sys::swap_signal_mask(tracee.tid, |mask| mask & !(1 << (libc::SIGTRAP - 1)))?;
    let found = match find_loop(tracee, steps, offset) {
        Ok(found) => Some(Progress::Parked(found)),
        Err(NoCycle::Advances) => None,
        Err(NoCycle::Stopped(stop)) => Some(Progress::Stopped(stop)),
        Err(NoCycle::Failed(error)) => return Err(error),
    };
    sys::swap_signal_mask(tracee.tid, |_| mask)?;
    Ok(found)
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
