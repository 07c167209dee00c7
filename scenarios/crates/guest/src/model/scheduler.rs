//! Decides which thread runs, and tracks what the others wait for.
//!
//! After each call that takes time, the first of these rules that applies selects the next thread:
//!
//! - A thread that was selected to take a signal runs next. The host would otherwise deliver the
//!   signal to whichever eligible thread resumes first.
//! - A thread that stopped at the crash point before a call runs next, because the call must
//!   directly follow that point.
//! - After `sched_yield`, another thread runs, because the caller probably waits for one.
//! - The current thread continues with probability 7/8. It can thus get many calls ahead of the
//!   others, as on Linux, while a switch remains possible at every call.
//! - The seed chooses uniformly among all runnable threads, so that none starves.

use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use shaketable_sim::base::rng::Stream;

use super::abi::{ERR, Events, HUP, MICROSECOND, Nanos};
use super::clock::{Clock, Deadline, Time};
use super::duplicate::{Copier, Duplicate, duplicate};
use super::epoll::Pollable;
use super::file::File;
use super::watch::Changes;

/// A thread or process id, as guests see it.
pub(crate) type Tid = i32;

/// How far a machine's clock may run ahead of the simulator's before it gets new input.
pub(crate) const SLICE: Nanos = 200 * MICROSECOND;

/// After each system call, the next thread is drawn anew with odds of one in this many.
const PREEMPTION_ODDS: u64 = 8;

/// Polling this many files again and again is cheaper than watching them.
const FEW_FILES: usize = 8;

/// Identifies a futex word.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum FutexKey {
    Private { process: Tid, address: u64 },
    Shared { inode: u64, offset: u64 },
}

/// What ends a wait, besides its deadline.
#[derive(Debug)]
pub(crate) enum Until {
    /// Only [`Scheduler::wake`].
    Woken,
    /// One of these files has one of its events.
    Ready(Vec<(Rc<File>, Events)>),
    Futex {
        key: FutexKey,
        bits: u32,
    },
    /// A process, a file lock or an IPC object changes: [`Scheduler::notify`].
    Notified,
}

impl Duplicate for Until {
    fn duplicate(&self, copier: &mut Copier) -> Self {
        match *self {
            Until::Woken => Until::Woken,
            Until::Ready(ref files) => Until::Ready(files.duplicate(copier)),
            Until::Futex { key, bits } => Until::Futex { key, bits },
            Until::Notified => Until::Notified,
        }
    }
}

#[derive(Debug)]
struct Waiter {
    tid: Tid,
    until: Until,
    deadline: Option<Deadline>,
    /// The indices of the files that may be ready.
    changes: OnceCell<Changes>,
}

duplicate!(Waiter: deep [until] clone [tid, deadline] reset [changes]);

impl Waiter {
    fn has_ready_file(&self) -> bool {
        let Until::Ready(files) = &self.until else { return false };
        let is_ready = |(file, events): &(Rc<File>, Events)| file.poll() & (events | ERR | HUP) != 0;
        if files.len() <= FEW_FILES {
            return files.iter().any(is_ready);
        }
        let changes = self.changes.get_or_init(|| Changes::of(0..files.len() as u64));
        changes.since(0).any(|index| {
            let watched = &files[index as usize];
            watched.0.watch(changes, index);
            is_ready(watched)
        })
    }
}

#[derive(Debug, Default)]
pub(crate) struct Scheduler {
    runnable: Vec<Tid>,
    /// In the order in which they began to wait.
    waiting: Vec<Waiter>,
    /// The threads of stopped processes, and whether each would be runnable.
    suspended: BTreeMap<Tid, bool>,
    current: Option<Tid>,
    /// Overrides the next draw.
    preferred: Option<Tid>,
    /// Timeouts expire at multiples of this.
    slack: Nanos,
    /// The number of forced handoffs that remain, and the stall of each.
    handoffs: u32,
    handoff_stall: Nanos,
}

duplicate!(Scheduler: deep [waiting] clone [runnable, suspended, current, preferred, slack, handoffs, handoff_stall]);

impl Scheduler {
    pub(crate) fn new(slack: Nanos) -> Scheduler {
        Scheduler { slack: slack.max(1), ..Scheduler::default() }
    }

    /// Makes a new or waiting thread runnable.
    pub(crate) fn wake(&mut self, tid: Tid) {
        self.waiting.retain(|waiter| waiter.tid != tid);
        if !self.runnable.contains(&tid) {
            self.runnable.push(tid);
        }
    }

    /// Wakes a thread, and lets it run next.
    pub(crate) fn prefer(&mut self, tid: Tid) {
        self.wake(tid);
        self.preferred = Some(tid);
    }

    pub(crate) fn remove(&mut self, tid: Tid) {
        self.runnable.retain(|&other| other != tid);
        self.waiting.retain(|waiter| waiter.tid != tid);
    }

    /// Keeps a thread from being picked, or ends that. Its wait is not affected.
    pub(crate) fn set_suspended(&mut self, tid: Tid, suspended: bool) {
        if suspended {
            self.suspended.entry(tid).or_default();
        } else if self.suspended.remove(&tid) == Some(true) {
            self.wake(tid);
        }
    }

    pub(crate) fn is_runnable(&self, tid: Tid) -> bool {
        self.runnable.contains(&tid)
    }

    /// Returns the files that a thread waits for, or `None` if it does not wait at all.
    pub(crate) fn awaited_files(&self, tid: Tid) -> Option<&[(Rc<File>, Events)]> {
        match &self.waiting.iter().find(|waiter| waiter.tid == tid)?.until {
            Until::Ready(files) => Some(files),
            Until::Woken | Until::Futex { .. } | Until::Notified => Some(&[]),
        }
    }

    pub(crate) fn block(&mut self, tid: Tid, until: Until, deadline: Option<Deadline>) {
        self.remove(tid);
        self.waiting.push(Waiter { tid, until, deadline, changes: OnceCell::new() });
    }

    pub(crate) fn waiter_count(&self) -> usize {
        self.waiting.len()
    }

    pub(crate) fn force_handoffs(&mut self, count: u32, stall: Nanos) {
        (self.handoffs, self.handoff_stall) = (count, stall);
    }

    /// Stalls a thread that has woken another, if a forced handoff remains. Returns whether it did.
    pub(crate) fn hand_off(&mut self, waker: Tid, time: Time) -> bool {
        let Some(remaining) = self.handoffs.checked_sub(1) else { return false };
        self.handoffs = remaining;
        self.block(waker, Until::Woken, Some(time.after(self.handoff_stall)));
        true
    }

    /// Lets another thread run next, if there is one. Returns whether there is.
    pub(crate) fn yield_now(&mut self, tid: Tid, rng: &mut Stream) -> bool {
        let others: Vec<Tid> = self.runnable.iter().copied().filter(|&other| other != tid).collect();
        self.preferred = rng.pick(&others).copied();
        self.preferred.is_some()
    }

    pub(crate) fn pick(&mut self, rng: &mut Stream) -> Option<Tid> {
        self.runnable.retain(|tid| self.suspended.get_mut(tid).map(|runnable| *runnable = true).is_none());
        let is_runnable = |tid: &Tid| self.runnable.contains(tid);
        self.current = match self.runnable[..] {
            [] => None,
            [only] => Some(only),
            _ => (self.preferred.filter(is_runnable))
                .or_else(|| self.current.filter(|tid| is_runnable(tid) && rng.below(PREEMPTION_ODDS) != 0))
                .or_else(|| rng.pick(&self.runnable).copied()),
        };
        self.preferred = None;
        self.current
    }

    fn wake_if(&mut self, mut condition: impl FnMut(&Waiter) -> bool) {
        let woken = self.waiting.extract_if(.., |waiter| condition(waiter));
        self.runnable.extend(woken.map(|waiter| waiter.tid));
    }

    /// Wakes the threads whose files are ready or whose timeouts have expired.
    pub(crate) fn poll(&mut self, time: Time) {
        let tick = Time { now: time.now - (time.now % self.slack).min(time.read(Clock::Monotonic)), ..time };
        self.wake_if(|waiter| {
            waiter.deadline.is_some_and(|deadline| tick.until(deadline) == 0) || waiter.has_ready_file()
        });
    }

    pub(crate) fn notify(&mut self) {
        self.wake_if(|waiter| matches!(waiter.until, Until::Notified));
    }

    /// Wakes up to `max` waiters of a futex, oldest first, and returns them.
    pub(crate) fn futex_wake(&mut self, futex: FutexKey, max: usize, mask: u32) -> &[Tid] {
        let (before, mut left) = (self.runnable.len(), max);
        self.wake_if(|waiter| {
            let wakes =
                left > 0 && matches!(waiter.until, Until::Futex { key, bits } if key == futex && bits & mask != 0);
            left -= usize::from(wakes);
            wakes
        });
        &self.runnable[before..]
    }

    pub(crate) fn first_futex_waiter(&self, futex: FutexKey) -> Option<Tid> {
        let first = self.waiting.iter().find(|waiter| matches!(waiter.until, Until::Futex { key, .. } if key == futex));
        first.map(|waiter| waiter.tid)
    }

    /// Moves up to `max` waiters to another futex. Returns their number.
    pub(crate) fn futex_requeue(&mut self, from: FutexKey, to: FutexKey, max: usize) -> usize {
        let mut moved = 0;
        for waiter in &mut self.waiting {
            if let Until::Futex { key, .. } = &mut waiter.until
                && *key == from
                && moved < max
            {
                (*key, moved) = (to, moved + 1);
            }
        }
        moved
    }

    /// Returns the monotonic time at which some thread can run.
    pub(crate) fn next_wakeup(&self, time: Time) -> Option<Nanos> {
        if !self.runnable.is_empty() {
            return Some(time.now);
        }
        let left = self.waiting.iter().filter_map(|waiter| Some(time.until(waiter.deadline?))).min()?;
        time.now.checked_add(left)?.checked_next_multiple_of(self.slack)
    }
}
