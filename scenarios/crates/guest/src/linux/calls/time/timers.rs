//! The timers that send signals: interval timers, POSIX timers and the limit on CPU time.

use nix::libc;

use super::{TIMER_VALUE, arm, setting};
use crate::Error;
use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, OK, Pointer, Reply, count, fail};
use crate::linux::state::timers::{Expiry, Id, SignalTimer};
use crate::linux::state::usage::Source;
use crate::linux::tracing::memory::{i32_at, u64_at};
use crate::linux::tracing::signals::{LAST_SIGNAL, bit, pending};
use crate::linux::tracing::status::Status;
use crate::linux::tracing::sys;
use crate::model::abi::{EAGAIN, EINVAL, EOPNOTSUPP, EPERM, Errno, MICROSECOND, SECOND};
use crate::model::clock::{Clock, Time};
use crate::model::counters::Timer;
use crate::model::file::Kind;
use crate::model::scheduler::Tid;

/// The most timers of a machine, whatever `RLIMIT_SIGPENDING` allows.
const MAX_TIMERS: u64 = 65536;

impl Kernel {
    /// Ends the turn of the running thread, and lets timers expire.
    pub(in crate::linux) fn advance_timers(&mut self) -> Result<(), Error> {
        self.charge_turn();
        if let Some(thread) = self.turn.take().and_then(|(tid, _)| self.threads.get(&tid)) {
            self.enforce_cpu_limit(thread.process)?;
        }
        let time = self.time;
        self.timers.retain(|file| {
            let file = file.upgrade();
            if let Some(Kind::Timer(timer)) = file.as_ref().map(|file| &file.kind) {
                timer.borrow_mut().advance(time);
            }
            file.is_some()
        });
        let timers = self.signal_timers.0.iter().map(|(key, one)| (*key, one.timer.next, self.time_of(one.source)));
        let due: Vec<_> = timers.filter(|(_, next, time)| next.is_some_and(|next| time.until(next) == 0)).collect();
        due.into_iter().try_for_each(|((pid, id), _, time)| self.expire_timer(pid, id, time))
    }

    fn enforce_cpu_limit(&mut self, pid: Tid) -> Result<(), Error> {
        let process = self.process(pid);
        let (used, [soft, hard]) = (process.cpu_time / SECOND, &mut process.limits[libc::RLIMIT_CPU as usize]);
        if used < *soft {
            return Ok(());
        }
        *soft += 1;
        let signal = if used < *hard { libc::SIGXCPU } else { libc::SIGKILL };
        self.raise(pid, None, signal)
    }

    fn expire_timer(&mut self, pid: Tid, id: Id, time: Time) -> Result<(), Error> {
        let Some(one) = self.signal_timers.0.get_mut(&(pid, id)) else { return Ok(()) };
        one.timer.advance(time);
        let (expirations, signal, thread) = (one.timer.read().unwrap_or(0), one.signal, one.thread);
        let Some(receiver) = self.threads.get(&thread.unwrap_or(pid)).filter(|_| signal != 0) else { return Ok(()) };
        if one.undelivered > 0 && pending(&Status::of(receiver.tracee.tid)?) & bit(signal) != 0 {
            one.undelivered = one.undelivered.saturating_add(expirations);
            return Ok(());
        }
        one.undelivered = expirations;
        self.raise(pid, thread, signal)
    }

    /// A thread takes a signal of the supervisor. Returns the timer that has sent it, if any.
    pub(in crate::linux) fn take_expiry(
        &mut self,
        tid: Tid,
        signal: i32,
        to_thread: bool,
    ) -> Result<Option<Expiry>, Error> {
        let thread = &self.threads[&tid];
        let wanted = (thread.process, signal, to_thread.then_some(tid));
        let mut senders = self
            .signal_timers
            .0
            .iter_mut()
            .filter(|(key, one)| one.undelivered > 0 && (key.0, one.signal, one.thread) == wanted);
        let Some((&(pid, id), one)) = senders.next() else { return Ok(None) };
        one.overrun = i32::try_from(std::mem::take(&mut one.undelivered) - 1).unwrap_or(i32::MAX);
        // Linux queues a signal for each timer, but merges the standard signals that we send.
        if signal <= libc::SIGSYS && senders.next().is_some() {
            sys::send_signal(self.processes[&pid].host, to_thread.then_some(thread.tracee.tid), signal)?;
        }
        Ok(Some(match id {
            Id::Interval(_) => Expiry::Interval,
            Id::Posix(id) => Expiry::Posix { id, overrun: one.overrun, value: one.value },
        }))
    }

    fn signal_timer(&mut self, call: &Call, id: Id) -> Result<(Time, &mut SignalTimer), Errno> {
        self.charge_turn();
        let key = (call.process, id);
        let time = self.time_of(self.signal_timers.0.get(&key).ok_or(EINVAL)?.source);
        Ok((time, self.signal_timers.0.get_mut(&key).ok_or(EINVAL)?))
    }

    fn interval_timer(&mut self, call: &Call, which: i32) -> Result<(Time, &mut Timer), Errno> {
        let new = match which {
            libc::ITIMER_REAL => SignalTimer::new(Source::Machine(Clock::Monotonic), libc::SIGALRM),
            libc::ITIMER_VIRTUAL => SignalTimer::new(Source::Process(call.process), libc::SIGVTALRM),
            libc::ITIMER_PROF => SignalTimer::new(Source::Process(call.process), libc::SIGPROF),
            _ => return Err(EINVAL),
        };
        self.signal_timers.0.entry((call.process, Id::Interval(which))).or_insert(new);
        self.signal_timer(call, Id::Interval(which)).map(|(time, one)| (time, &mut one.timer))
    }

    pub(in crate::linux) fn alarm(&mut self, call: &Call, seconds: u32) -> Reply {
        let (time, timer) = self.interval_timer(call, libc::ITIMER_REAL)?;
        let left = timer.next.map_or(0, |next| ((time.until(next) + SECOND / 2) / SECOND).max(1));
        timer.set((seconds > 0).then(|| time.after(u64::from(seconds) * SECOND)), 0);
        count(left as usize)
    }

    pub(in crate::linux) fn getitimer(&mut self, call: &Call, which: i32, result: Pointer) -> Reply {
        let (time, timer) = self.interval_timer(call, which)?;
        call.memory.write(result, &setting(timer, time, MICROSECOND))?;
        OK
    }

    pub(in crate::linux) fn setitimer(&mut self, call: &Call, which: i32, new: Pointer, old: Pointer) -> Reply {
        let (time, timer) = self.interval_timer(call, which)?;
        let previous = setting(timer, time, MICROSECOND);
        let read = |offset| if new == 0 { Ok(0) } else { call.memory.read_time(new + offset, MICROSECOND) };
        let (interval, after) = (read(0)?, read(TIMER_VALUE)?);
        timer.set((after > 0).then(|| time.after(after)), if after > 0 { interval } else { 0 });
        call.memory.write_optional(old, &previous)?;
        OK
    }

    pub(in crate::linux) fn timer_create(&mut self, call: &Call, clock: i32, event: Pointer, result: Pointer) -> Reply {
        let (source, id) = (self.timer_source(call, clock)?, self.process(call.process).next_timer);
        let mut timer = SignalTimer { value: id as u64, ..SignalTimer::new(source, libc::SIGALRM) };
        if event != 0 {
            let event = call.memory.read(event, size_of::<libc::sigevent>())?;
            let [signal, notify, tid] = [8, 12, 16].map(|offset| i32_at(&event, offset));
            timer.value = u64_at(&event, 0);
            (timer.signal, timer.thread) = match (notify, signal) {
                (libc::SIGEV_NONE, _) => (0, None),
                (libc::SIGEV_SIGNAL | libc::SIGEV_THREAD, 1..=LAST_SIGNAL) => (signal, None),
                (libc::SIGEV_THREAD_ID, 1..=LAST_SIGNAL) if self.threads_of(call.process).contains(&tid) => {
                    (signal, Some(tid))
                }
                _ => return fail(EINVAL),
            };
        }
        if self.signal_timers.0.len() as u64 >= self.limit(call.process, libc::RLIMIT_SIGPENDING)[0].min(MAX_TIMERS) {
            return fail(EAGAIN);
        }
        self.process(call.process).next_timer = id.checked_add(1).ok_or(EAGAIN)?;
        call.memory.write(result, &id.to_le_bytes())?;
        self.signal_timers.0.insert((call.process, Id::Posix(id)), timer);
        OK
    }

    /// Returns a clock that supports timers and sleeps.
    pub(super) fn timer_source(&self, call: &Call, clock: i32) -> Result<Source, Errno> {
        match clock {
            libc::CLOCK_MONOTONIC_RAW | libc::CLOCK_REALTIME_COARSE | libc::CLOCK_MONOTONIC_COARSE => Err(EOPNOTSUPP),
            libc::CLOCK_REALTIME_ALARM | libc::CLOCK_BOOTTIME_ALARM => Err(EPERM),
            _ => self.clock_source(call, clock),
        }
    }

    pub(in crate::linux) fn timer_settime(
        &mut self,
        call: &Call,
        id: i32,
        flags: i32,
        new: Pointer,
        old: Pointer,
    ) -> Reply {
        if new == 0 {
            return fail(EINVAL);
        }
        let (time, one) = self.signal_timer(call, Id::Posix(id))?;
        let previous = setting(&one.timer, time, 1);
        arm(call, &mut one.timer, time, new, flags & libc::TIMER_ABSTIME != 0)?;
        one.overrun = 0;
        if one.timer.next.is_none() {
            one.timer.interval = 0;
        }
        call.memory.write_optional(old, &previous)?;
        OK
    }

    pub(in crate::linux) fn timer_gettime(&mut self, call: &Call, id: i32, result: Pointer) -> Reply {
        let (time, one) = self.signal_timer(call, Id::Posix(id))?;
        call.memory.write(result, &setting(&one.timer, time, 1))?;
        OK
    }

    pub(in crate::linux) fn timer_getoverrun(&mut self, call: &Call, id: i32) -> Reply {
        count(self.signal_timer(call, Id::Posix(id))?.1.overrun as usize)
    }

    pub(in crate::linux) fn timer_delete(&mut self, call: &Call, id: i32) -> Reply {
        self.signal_timers.0.remove(&(call.process, Id::Posix(id))).map_or(fail(EINVAL), |_| OK)
    }
}
