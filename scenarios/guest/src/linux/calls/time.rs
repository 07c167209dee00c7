//! Clocks, sleeps and timers.

use nix::libc;

use crate::linux::call::{Call, Failure, Fd, OK, OnSignal, Outcome, Pointer, Reply, fail};
use crate::linux::kernel::Kernel;
use crate::linux::memory::time_bytes;
use crate::linux::run::SLICE;
use crate::model::abi::{EINVAL, EOPNOTSUPP, MICROSECOND, Nanos, SECOND};
use crate::model::clock::{Clock, Deadline, Time};
use crate::model::counters::Timer;
use crate::model::file::Kind;
use crate::model::scheduler::Until;

/// The offset of `it_value`, which follows the interval in `itimerspec` and `itimerval`.
const TIMER_VALUE: u64 = 16;

/// Encodes the interval of a timer and the time until it expires.
fn setting(timer: &Timer, time: Time, unit: Nanos) -> Vec<u8> {
    let left = timer.next.map_or(0, |next| time.until(next).max(unit));
    [time_bytes(timer.interval, unit), time_bytes(left, unit)].concat()
}

impl Kernel {
    pub(super) fn clock_gettime(&self, call: &Call, clock: i32, result: Pointer) -> Reply {
        call.memory.write(result, &time_bytes(self.time.read(Clock::from_id(clock)?), 1))?;
        OK
    }

    pub(super) fn clock_getres(&self, call: &Call, clock: i32, result: Pointer) -> Reply {
        Clock::from_id(clock)?;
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
            if clock == libc::CLOCK_THREAD_CPUTIME_ID {
                return fail(EOPNOTSUPP);
            }
            let (clock, absolute) = (Clock::from_id(clock)?, flags & libc::TIMER_ABSTIME != 0);
            let at = call.memory.read_time(time, 1)?;
            call.deadline = Some(if absolute { Deadline { clock, at } } else { self.time.after(at) });
            call.remainder = (!absolute).then_some((remainder, 1));
        }
        self.block(call, Until::Woken, OnSignal::Fail, OK)
    }

    pub(super) fn sched_yield(&mut self, call: &Call) -> Reply {
        if !self.scheduler.yield_now(call.tid, &mut self.rng) {
            // Only time can change what the thread waits for.
            self.time.now += SLICE / 10;
        }
        OK
    }

    pub(super) fn timerfd_settime(&mut self, call: &Call, fd: Fd, flags: i32, new: Pointer, old: Pointer) -> Reply {
        let file = self.file(call, fd);
        let Some(Kind::Timer(timer)) = file.as_ref().map(|file| &file.kind) else { return Ok(Outcome::Pass) };
        let timer = &mut *timer.borrow_mut();
        let previous = setting(timer, self.time, 1);
        let interval = call.memory.read_time(new, 1)?;
        let at = call.memory.read_time(new + TIMER_VALUE, 1)?;
        if flags & !(libc::TFD_TIMER_ABSTIME | libc::TFD_TIMER_CANCEL_ON_SET) != 0 {
            return fail(EINVAL);
        }
        let next = if flags & libc::TFD_TIMER_ABSTIME != 0 {
            Deadline { clock: timer.clock, at }
        } else {
            self.time.after(at)
        };
        timer.set((at > 0).then_some(next), interval);
        call.memory.write_optional(old, &previous)?;
        OK
    }

    pub(super) fn timerfd_gettime(&self, call: &Call, fd: Fd, result: Pointer) -> Reply {
        let file = self.file(call, fd);
        let Some(Kind::Timer(timer)) = file.as_ref().map(|file| &file.kind) else { return Ok(Outcome::Pass) };
        call.memory.write(result, &setting(&timer.borrow(), self.time, 1))?;
        OK
    }

    pub(super) fn alarm(&mut self, call: &Call, seconds: u32) -> Reply {
        let (time, timer) = (self.time, &mut self.process(call.process).alarm);
        let left = timer.next.map_or(0, |next| ((time.until(next) + SECOND / 2) / SECOND).max(1));
        timer.set((seconds > 0).then(|| time.after(u64::from(seconds) * SECOND)), 0);
        Ok(Outcome::Return(left as i64))
    }

    fn interval_timer(&mut self, call: &Call, which: i32) -> Result<&mut Timer, Failure> {
        match which {
            libc::ITIMER_REAL => Ok(&mut self.process(call.process).alarm),
            libc::ITIMER_VIRTUAL | libc::ITIMER_PROF => Err(Failure::Unsupported(" for CPU time")),
            _ => Err(EINVAL.into()),
        }
    }

    pub(super) fn getitimer(&mut self, call: &Call, which: i32, result: Pointer) -> Reply {
        let (time, timer) = (self.time, self.interval_timer(call, which)?);
        call.memory.write(result, &setting(timer, time, MICROSECOND))?;
        OK
    }

    pub(super) fn setitimer(&mut self, call: &Call, which: i32, new: Pointer, old: Pointer) -> Reply {
        let (time, timer) = (self.time, self.interval_timer(call, which)?);
        let previous = setting(timer, time, MICROSECOND);
        let read = |offset| if new == 0 { Ok(0) } else { call.memory.read_time(new + offset, MICROSECOND) };
        let (interval, after) = (read(0)?, read(TIMER_VALUE)?);
        timer.set((after > 0).then(|| time.after(after)), if after > 0 { interval } else { 0 });
        call.memory.write_optional(old, &previous)?;
        OK
    }
}
