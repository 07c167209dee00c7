//! Clocks, sleeps and timers.

pub(in crate::linux) mod timers;
pub(in crate::linux) mod usage;

use nix::libc;

use crate::Output;
use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, Fd, OK, OnSignal, Outcome, Pointer, Reply, fail};
use crate::linux::state::usage::{Source, TICK};
use crate::linux::tracing::memory::{time_bytes, to_bytes};
use crate::linux::x86_64::vdso;
use crate::model::abi::{EINVAL, EOPNOTSUPP, EPERM, Errno, MICROSECOND, Nanos, SECOND};
use crate::model::clock::{Clock, Deadline, Time};
use crate::model::counters::Timer;
use crate::model::file::Kind;
use crate::model::scheduler::{SLICE, Until};

/// The offset of `it_value`, which follows the interval in `itimerspec` and `itimerval`.
const TIMER_VALUE: u64 = 16;

/// The bound on the error of the wall clock that `adjtimex` reports, in microseconds.
const CLOCK_ERROR: u64 = 1000;

/// Two readings of the clock within this time belong to one computation.
const ADJACENT: Nanos = 100 * MICROSECOND;

/// Encodes the interval of a timer and the time until it expires.
fn setting(timer: &Timer, time: Time, unit: Nanos) -> Vec<u8> {
    let left = timer.next.map_or(0, |next| time.until(next).max(unit));
    [time_bytes(timer.interval, unit), time_bytes(left, unit)].concat()
}

/// Sets a timer from an `itimerspec`.
fn arm(call: &Call, timer: &mut Timer, time: Time, new: Pointer, absolute: bool) -> Result<(), Errno> {
    let (interval, at) = (call.memory.read_time(new, 1)?, call.memory.read_time(new + TIMER_VALUE, 1)?);
    timer.set((at > 0).then(|| if absolute { Deadline { clock: timer.clock, at } } else { time.after(at) }), interval);
    Ok(())
}

impl Kernel {
    pub(in crate::linux) fn set_wall_offset(&mut self, offset: u64) {
        let step = offset.wrapping_sub(std::mem::replace(&mut self.time.wall_offset, offset)) as i64;
        // A smaller step is the rounding of a clock that drifts.
        if step.unsigned_abs() >= MICROSECOND {
            for file in self.timers.iter().filter_map(std::rc::Weak::upgrade) {
                if let Kind::Timer(timer) = &file.kind {
                    timer.borrow_mut().notice_jump();
                }
            }
        }
    }

    pub(super) fn adjtimex(&self, call: &Call, clock: i32, state: Pointer) -> Reply {
        let modes = call.memory.read_i32(state)? as u32;
        if clock != libc::CLOCK_REALTIME {
            return self.clock_source(call, clock).map_or_else(fail, |_| fail(EOPNOTSUPP));
        } else if modes != 0 && modes != libc::ADJ_OFFSET_SS_READ {
            return fail(EPERM);
        }
        // Offset, frequency, two errors, status, time constant, precision and 500 ppm of tolerance.
        let head = to_bytes(&[modes.into(), 0, 0, CLOCK_ERROR, CLOCK_ERROR, libc::STA_PLL as u64, 2, 1, 500 << 16]);
        let mut bytes =
            [head, time_bytes(self.time.read(Clock::Wall), MICROSECOND), to_bytes(&[TICK / MICROSECOND])].concat();
        bytes.resize(size_of::<libc::timex>(), 0);
        call.memory.write(state, &bytes)?;
        OK
    }

    pub(super) fn clock_settime(&self, call: &Call, clock: i32, time: Pointer) -> Reply {
        call.memory.read_time(time, 1)?;
        fail(if clock <= libc::CLOCK_REALTIME { EPERM } else { EINVAL })
    }

    pub(super) fn clock_gettime(&mut self, call: &Call, clock: i32, result: Pointer) -> Reply {
        self.charge_turn();
        let source = self.clock_source(call, clock)?;
        call.memory.write(result, &time_bytes(self.time_of(source).read(source.clock()), 1))?;
        OK
    }

    pub(super) fn clock_getres(&self, call: &Call, clock: i32, result: Pointer) -> Reply {
        self.clock_source(call, clock)?;
        call.memory.write_optional(result, &time_bytes(1, 1))?;
        OK
    }

    pub(super) fn gettimeofday(&self, call: &Call, result: Pointer, zone: Pointer) -> Reply {
        call.memory.write_optional(result, &time_bytes(self.time.read(Clock::Wall), MICROSECOND))?;
        call.memory.write_optional(zone, &[0; 8])?;
        OK
    }

    pub(super) fn time(&self, call: &Call, result: Pointer) -> Reply {
        let seconds = self.time.read(Clock::Wall) / SECOND;
        call.memory.write_optional(result, &seconds.to_le_bytes())?;
        Ok(Outcome::Return(seconds as i64))
    }

    pub(super) fn sleep(
        &mut self,
        call: &mut Call,
        clock: i32,
        flags: i32,
        time: Pointer,
        remainder: Pointer,
    ) -> Reply {
        if !call.retried {
            let Source::Machine(clock) = self.timer_source(call, clock)? else { return fail(EOPNOTSUPP) };
            let absolute = flags & libc::TIMER_ABSTIME != 0;
            let at = call.memory.read_time(time, 1)?;
            call.deadline = Some(if absolute { Deadline { clock, at } } else { self.time.after(at) });
            call.remainder = (!absolute).then_some((remainder, 1));
        }
        self.block(call, Until::Woken, OnSignal::Fail, OK)
    }

    pub(super) fn sched_yield(&mut self, call: &Call) -> Reply {
        if self.tracking.readings && vdso::contains(self.threads[&call.tid].tracee.position()) {
            self.before_reading(call);
        } else if !self.scheduler.yield_now(call.tid, &mut self.rng) {
            // Only time can change what the thread waits for.
            self.time.now += SLICE / 10;
        }
        OK
    }

    /// The vDSO has yielded with the id of its clock, and will read the offset of that afterwards.
    fn before_reading(&mut self, call: &Call) {
        if !matches!(call.args[0] as i32, libc::CLOCK_REALTIME | libc::CLOCK_REALTIME_COARSE) {
            return;
        }
        let now = self.time.now;
        let previous = self.thread(call.tid).execution.last_reading.replace(now);
        if previous.is_some_and(|at| now - at <= ADJACENT) && self.processes[&call.process].job.is_none() {
            self.outputs.push(Output::BetweenReadings);
            self.ends_slice = true;
        }
    }

    pub(super) fn timerfd_settime(&mut self, call: &Call, fd: Fd, flags: i32, new: Pointer, old: Pointer) -> Reply {
        let file = self.file(call, fd);
        let Some(Kind::Timer(timer)) = file.as_ref().map(|file| &file.kind) else { return Ok(Outcome::Pass) };
        let timer = &mut *timer.borrow_mut();
        let previous = setting(timer, self.time, 1);
        if flags & !(libc::TFD_TIMER_ABSTIME | libc::TFD_TIMER_CANCEL_ON_SET) != 0 {
            return fail(EINVAL);
        }
        let absolute = flags & libc::TFD_TIMER_ABSTIME != 0;
        arm(call, timer, self.time, new, absolute)?;
        timer.cancels_on_jump = absolute && timer.clock == Clock::Wall && flags & libc::TFD_TIMER_CANCEL_ON_SET != 0;
        call.memory.write_optional(old, &previous)?;
        OK
    }

    pub(super) fn timerfd_gettime(&self, call: &Call, fd: Fd, result: Pointer) -> Reply {
        let file = self.file(call, fd);
        let Some(Kind::Timer(timer)) = file.as_ref().map(|file| &file.kind) else { return Ok(Outcome::Pass) };
        call.memory.write(result, &setting(&timer.borrow(), self.time, 1))?;
        OK
    }
}
