//! The periods in which no operation of some class succeeded.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::base::time::{Instant, Span};
use crate::result::wait::Waiter;

/// The operations that an outage affects.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Affected {
    All,
    Writes,
    Reads,
}

/// A period in which clients kept waiting for reads, for writes or for both, and none succeeded.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Outage {
    start: Instant,
    /// How long it lasted.
    pub duration: Span,
    affects: Affected,
    /// The longest part of it in which no operation of any kind succeeded.
    #[serde(default, skip_serializing_if = "is_zero")]
    total: Span,
}

fn is_zero(span: &Span) -> bool {
    *span == Span::ZERO
}

impl Outage {
    pub(crate) fn end(&self) -> Instant {
        self.start + self.duration
    }
}

impl fmt::Display for Outage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (duration, start) = (brief(self.duration), brief(self.start.since(Instant::ZERO)));
        let noun = if self.affects == Affected::Reads { "read" } else { "write" };
        if self.affects == Affected::All || brief(self.total) == duration {
            write!(f, "total outage of {duration}, from {start}")
        } else if self.total.times(2) > self.duration {
            // The last requests of the other kind end a little later, and its first ones earlier.
            write!(f, "total outage of {} ({duration} for {noun}s), from {start}", brief(self.total))
        } else {
            write!(f, "no {noun} succeeded for {duration}, from {start}")
        }
    }
}

/// Rounds a span up to milliseconds, or to microseconds if it is shorter than ten of them.
pub fn brief(span: Span) -> Span {
    let unit = if span < Span::millis(10) { 1_000 } else { 1_000_000 };
    Span::nanos(span.as_nanos().div_ceil(unit).saturating_mul(unit))
}

/// How an outage has ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Ending {
    Success,
    /// The first attempt after a timeout has succeeded.
    Retry,
    EndOfRun,
}

/// The open waits of the classes of operations, and the longest outage so far.
#[derive(Clone, Debug)]
pub(super) struct Outages {
    /// Indexed by [`Affected`].
    classes: [Waiter; 3],
    /// The longest total outage since each class last succeeded. Indexed likewise.
    totals: [Span; 3],
    /// The pauses that were excluded from each open wait, and have thereby postponed its start.
    skipped: [Span; 3],
    timeout: Span,
    longest: Outage,
    /// How the longest one has ended.
    pub(super) ending: Ending,
    /// Whether the run has ended during an outage in which a request has failed or is overdue.
    pub(super) is_unfinished: bool,
}

impl Outages {
    pub(super) fn new(timeout: Span) -> Outages {
        Outages {
            classes: [Waiter::new(timeout); 3],
            totals: [Span::ZERO; 3],
            skipped: [Span::ZERO; 3],
            timeout,
            longest: Outage { start: Instant::ZERO, duration: Span::ZERO, affects: Affected::All, total: Span::ZERO },
            ending: Ending::Success,
            is_unfinished: false,
        }
    }

    pub(super) fn longest(&self) -> Option<Outage> {
        (self.longest.duration > Span::ZERO).then_some(self.longest)
    }

    #[inline]
    pub(super) fn request(&mut self, class: Affected, now: Instant) {
        for affects in [Affected::All, class] {
            self.classes[affects as usize].request(now);
        }
    }

    pub(super) fn fail(&mut self, class: Affected, now: Instant) {
        for affects in [Affected::All, class] {
            self.classes[affects as usize].fail(now);
        }
    }

    /// Ends the outage of a class. It counts if it has begun before `load_end`.
    #[inline]
    pub(super) fn succeed(&mut self, class: Affected, has_timed_out: bool, load_end: Instant, now: Instant) {
        self.measure_total(now);
        for affects in [Affected::All, class] {
            self.measure(affects, if has_timed_out { Ending::Retry } else { Ending::Success }, load_end, now);
            (self.totals[affects as usize], self.skipped[affects as usize]) = (Span::ZERO, Span::ZERO);
            self.classes[affects as usize].succeed(now);
        }
    }

    pub(super) fn restart(&mut self, now: Instant) {
        self.classes.iter_mut().for_each(|waiter| waiter.restart(now));
        self.skipped = [Span::ZERO; 3];
    }

    pub(super) fn skip_pause(&mut self, now: Instant) {
        for (class, skipped) in self.classes.iter_mut().zip(&mut self.skipped) {
            *skipped = *skipped + class.skip_pause(now);
        }
    }

    /// Returns when the open wait of a class began, if that was before `load_end`.
    fn start(&self, class: usize, load_end: Instant) -> Option<Instant> {
        let since = self.classes[class].since()?.since(Instant::ZERO + self.skipped[class]);
        Some(Instant::ZERO + since).filter(|start| *start < load_end)
    }

    pub(super) fn finish(&mut self, load_end: Instant, end: Instant) {
        self.is_unfinished = self.classes.iter().enumerate().any(|(index, class)| {
            self.start(index, load_end).is_some() && (class.has_failed() || class.length(end) > self.timeout)
        });
        self.measure_total(end);
        for affects in [Affected::All, Affected::Writes, Affected::Reads] {
            self.measure(affects, Ending::EndOfRun, load_end, end);
        }
    }

    /// Adds the present total outage to the open waits of all classes.
    #[inline]
    fn measure_total(&mut self, now: Instant) {
        let total = self.classes[Affected::All as usize].length(now);
        for (longest, waiter) in self.totals.iter_mut().zip(&self.classes) {
            if total > *longest {
                *longest = total.min(waiter.length(now)).max(*longest);
            }
        }
    }

    #[inline]
    fn measure(&mut self, affects: Affected, ending: Ending, load_end: Instant, now: Instant) {
        let duration = self.classes[affects as usize].length(now);
        if duration > self.longest.duration
            && let Some(start) = self.start(affects as usize, load_end)
        {
            self.longest = Outage { start, duration, affects, total: self.totals[affects as usize] };
            self.ending = ending;
        }
    }
}
