//! `eventfd` counters and interval timers.

use super::abi::{EAGAIN, ECANCELED, EINVAL, Edges, Events, IN, Nanos, OUT, Result, when};
use super::clock::{Clock, Deadline, Time};

#[derive(Clone, Debug, Default)]
pub(crate) struct EventFd {
    count: u64,
    semaphore: bool,
    pub(super) edges: Edges,
}

impl EventFd {
    pub(crate) fn new(count: u32, semaphore: bool) -> EventFd {
        EventFd { count: count.into(), semaphore, ..EventFd::default() }
    }

    pub(super) fn poll(&self) -> Events {
        when(self.count > 0, IN) | when(self.count < u64::MAX - 1, OUT)
    }

    pub(super) fn read(&mut self) -> Result<u64> {
        if self.count == 0 {
            return Err(EAGAIN);
        }
        let taken = if self.semaphore { 1 } else { self.count };
        self.count -= taken;
        self.edges.write += 1;
        Ok(taken)
    }

    pub(super) fn write(&mut self, value: u64) -> Result<()> {
        if value == u64::MAX {
            return Err(EINVAL);
        }
        self.count = self.count.checked_add(value).filter(|&sum| sum < u64::MAX).ok_or(EAGAIN)?;
        self.edges.read += 1;
        Ok(())
    }
}

/// The timer of a `timerfd`, of `setitimer` or of `timer_create`.
#[derive(Clone, Debug)]
pub(crate) struct Timer {
    pub(crate) clock: Clock,
    pub(crate) next: Option<Deadline>,
    pub(crate) interval: Nanos,
    /// Expirations that have not been read.
    expirations: u64,
    /// Whether a jump of the wall clock fails the next read.
    pub(crate) cancels_on_jump: bool,
    is_cancelled: bool,
    pub(super) edges: Edges,
}

impl Timer {
    pub(crate) fn new(clock: Clock) -> Timer {
        Timer {
            clock,
            next: None,
            interval: 0,
            expirations: 0,
            cancels_on_jump: false,
            is_cancelled: false,
            edges: Edges::default(),
        }
    }

    pub(crate) fn set(&mut self, next: Option<Deadline>, interval: Nanos) {
        (self.next, self.interval, self.expirations) = (next, interval, 0);
        self.is_cancelled = false;
    }

    pub(crate) fn notice_jump(&mut self) {
        self.is_cancelled |= self.cancels_on_jump;
        self.edges.read += u64::from(self.cancels_on_jump);
    }

    /// Counts the expirations up to this time.
    pub(crate) fn advance(&mut self, time: Time) {
        let Some(next) = self.next.filter(|&next| time.until(next) == 0) else { return };
        let count = 1 + (time.read(next.clock) - next.at).checked_div(self.interval).unwrap_or(0);
        let at = next.at.saturating_add(count.saturating_mul(self.interval));
        self.next = (self.interval > 0).then_some(Deadline { at, ..next });
        self.expirations += count;
        self.edges.read += 1;
    }

    pub(super) fn poll(&self) -> Events {
        when(self.expirations > 0 || self.is_cancelled, IN)
    }

    pub(crate) fn read(&mut self) -> Result<u64> {
        if std::mem::take(&mut self.is_cancelled) {
            self.expirations = 0;
            return Err(ECANCELED);
        }
        Some(std::mem::take(&mut self.expirations)).filter(|&count| count > 0).ok_or(EAGAIN)
    }
}

/// A `signalfd`. The signals themselves are pending in the host's kernel.
#[derive(Clone, Debug, Default)]
pub(crate) struct SignalFd {
    pub(crate) mask: u64,
    is_ready: bool,
    pub(super) edges: Edges,
}

impl SignalFd {
    pub(crate) fn set_pending(&mut self, signals: u64) {
        self.is_ready = signals & self.mask != 0;
        self.edges.read += u64::from(self.is_ready);
    }

    pub(super) fn poll(&self) -> Events {
        when(self.is_ready, IN)
    }
}
