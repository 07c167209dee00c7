//! A node's clock: it has an offset, runs fast or slow, and may jump.
//!
//! It keeps running while the node is down. Timers follow its rate but do not notice jumps, as with
//! a monotonic clock. The monotonic reading begins again when the node restarts.

use crate::base::id::NodeId;
use crate::base::rng::Seed;
use crate::base::time::{Instant, Span};
use crate::plan::ClockPlan;

/// The time that every clock shows at the beginning, apart from its offset. It is far from zero, so
/// that nothing works only because all clocks agree.
const EPOCH: i128 = 3_600_000_000_000;

/// The monotonic reading after a restart, as for a hosted node.
const UPTIME_AT_BOOT: Instant = Instant::nanos(10_000_000_000);

/// Binary digits of a rate.
const DIGITS: u32 = 40;

#[derive(Clone, Debug)]
pub(crate) struct Clock {
    /// How much the clock gains on true time, in millionths.
    pub(crate) rate_ppm: i32,
    /// When the rate or the offset last changed, by true time, and what the clock showed then.
    since: Instant,
    shown: i128,
    /// The same, with 40 binary digits.
    gain: i64,
    /// How much true time gains on the clock, rounded up: `1 / (1 + gain) - 1`.
    inverse: i64,
    /// The sum of all jumps.
    jumped: i128,
    /// How far restarts have set the monotonic reading back.
    rewound: i128,
}

/// Samples the offset of a node's clock in nanoseconds, and its drift in parts per million.
pub(crate) fn initial_error(plan: &ClockPlan, seed: Seed, node: NodeId) -> (i64, i32) {
    let mut rng = seed.stream(format_args!("clock {node}"));
    let (low, high) = plan.offset;
    let offset = low.wrapping_add(rng.between(0, high.abs_diff(low)) as i64);
    let drift = i64::from(plan.drift.parts());
    (offset, (rng.between(0, 2 * drift as u64) as i64 - drift) as i32)
}

impl Clock {
    pub(crate) fn new(offset: i64, rate_ppm: i32) -> Clock {
        let shown = EPOCH + i128::from(offset);
        let mut clock = Clock { rate_ppm, since: Instant::ZERO, shown, gain: 0, inverse: 0, jumped: 0, rewound: 0 };
        clock.set_rate(Instant::ZERO, rate_ppm);
        clock
    }

    /// Returns what the clock shows at a true time.
    #[inline]
    pub(crate) fn read(&self, now: Instant) -> Instant {
        self.read_from(self.shown, now)
    }

    /// Returns the reading that the clock would have without its jumps.
    pub(crate) fn read_steady(&self, now: Instant) -> Instant {
        self.read_from(self.shown - self.jumped, now)
    }

    /// Returns the reading that never jumps while the node runs.
    pub(crate) fn read_monotonic(&self, now: Instant) -> Instant {
        self.read_from(self.shown - self.jumped - self.rewound, now)
    }

    pub(crate) fn restart(&mut self, now: Instant) {
        self.rewound = i128::from(self.read_steady(now).as_nanos()) - i128::from(UPTIME_AT_BOOT.as_nanos());
    }

    /// Makes a deadline of the node comparable with [`read`](Clock::read). The node may keep it by
    /// either reading. A restart puts the two an hour apart, so the nearer one is meant.
    pub(crate) fn comparable(&self, deadline: Instant, now: Instant) -> Instant {
        let distance = |reading: Instant| reading.as_nanos().abs_diff(deadline.as_nanos());
        if self.rewound == 0 || distance(self.read(now)) <= distance(self.read_monotonic(now)) {
            return deadline;
        }
        let shown = i128::from(deadline.as_nanos()) + self.rewound;
        Instant::nanos(u64::try_from(shown).unwrap_or_else(|_| saturated(shown)))
    }

    #[inline]
    fn read_from(&self, start: i128, now: Instant) -> Instant {
        let shown = start + scaled(now.since(self.since).as_nanos(), self.gain);
        Instant::nanos(u64::try_from(shown).unwrap_or_else(|_| saturated(shown)))
    }

    /// Returns the true time that a timer takes at the clock's present rate. Rounded up: by its own
    /// clock, a node never wakes too early.
    #[inline]
    pub(crate) fn true_span(&self, local: Span) -> Span {
        Span::nanos(u64::try_from(scaled_up(local.as_nanos(), self.inverse)).unwrap_or(u64::MAX))
    }

    /// Returns what is left of a timer by this clock, when that is `span` by true time. The clock
    /// may have shown up to a nanosecond less than what has passed.
    pub(crate) fn local_span(&self, span: Span) -> Span {
        let unseen = i128::from(self.gain != 0);
        Span::nanos(u64::try_from(scaled_up(span.as_nanos(), self.gain) + unseen).unwrap_or(u64::MAX))
    }

    pub(crate) fn set_rate(&mut self, now: Instant, rate_ppm: i32) {
        self.shown += scaled(now.since(self.since).as_nanos(), self.gain);
        (self.since, self.rate_ppm) = (now, rate_ppm);
        let rate = i128::from(rate_ppm.max(-999_999));
        self.gain = ((rate << DIGITS) / 1_000_000) as i64;
        let gain = i128::from(self.gain);
        self.inverse = -(gain << DIGITS).div_euclid((1 << DIGITS) + gain) as i64;
    }

    /// Returns the sum of all jumps.
    pub(crate) fn step(&self) -> i64 {
        self.jumped.clamp(i64::MIN.into(), i64::MAX.into()) as i64
    }

    pub(crate) fn jump(&mut self, by: i64) {
        self.shown += i128::from(by);
        self.jumped += i128::from(by);
    }
}

#[cold]
#[inline(never)]
fn saturated(nanos: i128) -> u64 {
    if nanos < 0 { 0 } else { u64::MAX }
}

/// Returns `nanos · (1 + gain)`, rounded down.
fn scaled(nanos: u64, gain: i64) -> i128 {
    i128::from(nanos) + ((i128::from(nanos) * i128::from(gain)) >> DIGITS)
}

/// Returns `nanos · (1 + gain)`, rounded up.
fn scaled_up(nanos: u64, gain: i64) -> i128 {
    i128::from(nanos) - ((i128::from(nanos) * -i128::from(gain)) >> DIGITS)
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Instant = Instant::nanos(1_000_000_000);

    fn shown(clock: &Clock, now: Instant) -> i128 {
        i128::from(clock.read(now).as_nanos()) - EPOCH
    }

    #[test]
    fn a_clock_shows_its_offset_its_rate_and_its_jumps() {
        assert_eq!(shown(&Clock::new(0, 0), SECOND), 1_000_000_000);
        assert_eq!(shown(&Clock::new(-7, 0), SECOND), 999_999_993);
        assert_eq!(shown(&Clock::new(0, 500_000), SECOND), 1_500_000_000);
        assert_eq!(shown(&Clock::new(0, -500_000), SECOND), 500_000_000);
        let mut clock = Clock::new(0, 0);
        clock.jump(-250);
        assert_eq!(shown(&clock, SECOND), 999_999_750);
    }

    #[test]
    fn the_monotonic_reading_drifts_but_does_not_jump() {
        let (mut jumping, mut steady) = (Clock::new(5, 100), Clock::new(5, 100));
        jumping.jump(i64::MIN);
        jumping.set_rate(SECOND, 500_000);
        steady.set_rate(SECOND, 500_000);
        jumping.jump(7);
        let later = SECOND + Span::secs(1);
        assert_eq!((jumping.read(later), jumping.read_monotonic(later)), (Instant::ZERO, steady.read(later)));
    }

    #[test]
    fn a_restart_rewinds_only_the_monotonic_reading() {
        let (mut restarted, other) = (Clock::new(5, 100), Clock::new(5, 100));
        for seconds in [3, 9_000] {
            let (boot, lease) = (Instant::ZERO + Span::secs(seconds), Span::millis(300));
            restarted.restart(boot);
            assert_eq!(restarted.read_monotonic(boot), UPTIME_AT_BOOT);
            let now = boot + Span::secs(1);
            assert_eq!((restarted.read(now), restarted.read_steady(now)), (other.read(now), other.read(now)));
            for reading in [restarted.read(now), restarted.read_monotonic(now)] {
                assert_eq!(restarted.comparable(reading + lease, now), other.read(now) + lease);
            }
        }
    }

    #[test]
    fn a_new_rate_counts_from_now_on() {
        let mut clock = Clock::new(0, 0);
        clock.set_rate(SECOND, 1_000_000);
        assert_eq!(shown(&clock, SECOND), 1_000_000_000);
        assert_eq!(shown(&clock, Instant::nanos(1_500_000_000)), 2_000_000_000);
    }

    const RATES: [i32; 8] = [-900_000, -200, -1, 0, 1, 100, 300_000, 4_000_000];

    /// Sets a timer when the clock has run for `begin` already, and returns how much later than
    /// asked the clock says it is when the timer runs out.
    fn late(mut clock: Clock, begin: u64, nanos: u64, change: Option<(u64, i32)>) -> i128 {
        let begin = Instant::nanos(begin);
        let asked = shown(&clock, begin) + i128::from(nanos);
        let mut due = begin + clock.true_span(Span::nanos(nanos));
        if let Some((percent, rate)) = change {
            let then = begin + Span::nanos(due.since(begin).as_nanos() / 100 * percent);
            let left = clock.local_span(due.since(then));
            clock.set_rate(then, rate);
            due = then + clock.true_span(left);
        }
        shown(&clock, due) - asked
    }

    #[test]
    fn no_timer_runs_out_early() {
        for rate in RATES {
            for nanos in [0, 1, 2, 3, 1_000, 150_000_001, 10_000_000_000] {
                for begin in 0..50 {
                    let late = late(Clock::new(0, rate), begin, nanos, None);
                    assert!((0..=6).contains(&late), "{rate} ppm: {nanos} ns from {begin} are {late} ns late");
                }
            }
        }
        assert_eq!(Clock::new(0, 1_000_000).true_span(Span::millis(2)), Span::millis(1));
        assert_eq!(Clock::new(0, 1_000_000).true_span(Span::nanos(1)), Span::nanos(1));
    }

    #[test]
    fn nor_does_one_whose_clock_changes_its_rate() {
        for (before, after) in RATES.iter().flat_map(|&rate| RATES.map(|after| (rate, after))) {
            for (begin, percent) in (0..20).flat_map(|begin| [0, 1, 37, 99, 100].map(|percent| (begin, percent))) {
                for nanos in [1, 1_000, 150_000_001] {
                    let late = late(Clock::new(0, before), begin, nanos, Some((percent, after)));
                    let what = format!("{before} to {after} ppm: {nanos} ns from {begin}");
                    assert!((0..=20).contains(&late), "{what} are {late} ns late");
                }
            }
        }
    }
}
