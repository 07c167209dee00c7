//! Timers that count the ticks of a periodic clock, as those of etcd do.
//!
//! The first tick of a timer comes after any fraction of a period, and the ticks of different
//! servers have different phases. A voter may therefore still honour its leader's lease when the
//! first candidate asks for its vote.

use shaketable_sim::base::rng::Stream;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::node::{Ctx, Node};

/// A timer of a drifting clock can fire a few nanoseconds early. That still counts as its tick.
pub(super) const ROUNDING: Span = Span::nanos(100);

/// The ticks of one server.
#[derive(Clone, Copy, Debug)]
pub(super) struct Ticks {
    period: u64,
    phase: u64,
}

impl Ticks {
    /// Draws the phase relative to the clock without its jumps, so that the ticks of a seed do not
    /// depend on where the monotonic clock begins.
    pub(super) fn new(period: Span, ctx: &mut Ctx<'_, impl Node>) -> Ticks {
        let period = period.as_nanos();
        let steady = i128::from(ctx.now().as_nanos()) - i128::from(ctx.clock_step());
        let phase = i128::from(ctx.rng().below(period)) + steady - i128::from(ctx.monotonic().as_nanos());
        Ticks { period, phase: phase.rem_euclid(period.into()) as u64 }
    }

    /// Returns how long a timer lasts that is set at this monotonic time, to a multiple of the
    /// period.
    pub(super) fn shorten(self, span: Span, start: Instant) -> Span {
        let since_tick = (start.as_nanos() + self.phase + ROUNDING.as_nanos()) % self.period;
        Span::nanos(span.as_nanos() + ROUNDING.as_nanos() - since_tick)
    }

    /// Draws a whole number of ticks from a range without its upper end.
    pub(super) fn draw(self, (low, high): (Span, Span), rng: &mut Stream) -> Span {
        Span::nanos(low.as_nanos() + rng.below((high - low).as_nanos() / self.period) * self.period)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_timer_ends_at_a_tick_even_if_the_last_one_fired_early() {
        let ticks = Ticks { period: 100_000_000, phase: 30_000_000 };
        let end = |start| start + ticks.shorten(Span::secs(1), Instant::nanos(start)).as_nanos();
        assert_eq!(
            [0, 69_000_000, 69_999_999, 70_000_000].map(end),
            [970_000_000, 970_000_000, 1_070_000_000, 1_070_000_000]
        );
    }
}
