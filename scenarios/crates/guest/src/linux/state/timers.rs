//! The timers that send signals.

use std::collections::BTreeMap;

use super::usage::{Source, TICK};
use crate::model::abi::Nanos;
use crate::model::clock::Time;
use crate::model::counters::Timer;
use crate::model::scheduler::Tid;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::linux) enum Id {
    Interval(i32),
    Posix(i32),
}

#[derive(Clone)]
pub(in crate::linux) struct SignalTimer {
    pub(in crate::linux) timer: Timer,
    pub(in crate::linux) source: Source,
    /// 0 for `SIGEV_NONE`.
    pub(in crate::linux) signal: i32,
    pub(in crate::linux) thread: Option<Tid>,
    pub(in crate::linux) value: u64,
    /// The expirations that its pending signal stands for.
    pub(in crate::linux) undelivered: u64,
    /// The overrun of the signal that was delivered last.
    pub(in crate::linux) overrun: i32,
}

impl SignalTimer {
    pub(in crate::linux) fn new(source: Source, signal: i32) -> SignalTimer {
        SignalTimer {
            timer: Timer::new(source.clock()),
            source,
            signal,
            thread: None,
            value: 0,
            undelivered: 0,
            overrun: 0,
        }
    }
}

/// The timers of all processes.
#[derive(Clone, Default)]
pub(in crate::linux) struct SignalTimers(pub(in crate::linux) BTreeMap<(Tid, Id), SignalTimer>);

impl SignalTimers {
    pub(in crate::linux) fn exit(&mut self, pid: Tid) {
        self.0.retain(|&(owner, _), _| owner != pid);
    }

    pub(in crate::linux) fn exec(&mut self, pid: Tid) {
        self.0.retain(|&(owner, id), _| owner != pid || matches!(id, Id::Interval(_)));
    }

    /// Returns the time until an idle machine must run for a timer.
    pub(in crate::linux) fn next_expiry(&self, time: Time) -> Option<Nanos> {
        let waking = self.0.values().filter(|one| one.signal != 0 && matches!(one.source, Source::Machine(_)));
        // Overruns need no wakeup each, but the process may have discarded the pending signal.
        waking.filter_map(|one| Some(time.until(one.timer.next?).max(if one.undelivered > 0 { TICK } else { 0 }))).min()
    }
}

/// The origin of a timer's signal.
pub(in crate::linux) enum Expiry {
    Interval,
    Posix { id: i32, overrun: i32, value: u64 },
}
