//! The arithmetic of leases: how long a leader can rely on what others have promised on their own
//! clocks.
//!
//! A lease rests on a bound on clock drift alone. A clock that is set may make a node forget its
//! promise, so a scenario with leases must not set one.

use shaketable_sim::base::time::{Instant, Ppm, Span};

/// Returns how much of a promise its holder can rely on, if no clock runs faster or slower than
/// true time by more than `bound`: its own clock may be slow by that, and the promiser's fast by as
/// much.
pub fn reliable(promise: Span, bound: Ppm) -> Span {
    let (promise, bound) = (u128::from(promise.as_nanos()), u128::from(bound.parts()));
    Span::nanos((promise * (1_000_000 - bound) / (1_000_000 + bound)) as u64)
}

/// Returns whether `now` is less than `span` after `begun`, on one clock. If the clock was set back
/// behind `begun`, it is not.
pub fn lasts(begun: Instant, span: Span, now: Instant) -> bool {
    now >= begun && now.since(begun) < span
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The worst that the bound allows: the promise is kept on a fast clock, and the lease read on
    /// a slow one.
    #[test]
    fn a_lease_ends_before_the_promise_does_on_any_two_clocks_within_the_bound() {
        for bound in [0, 100, 1_000, 10_000, 200_000, 900_000, 1_000_000] {
            let promise = Span::millis(150);
            let reliable = reliable(promise, Ppm::new(bound));
            // In true nanoseconds, times the other side's denominator.
            let (parts, bound) = (1_000_000, u128::from(bound));
            let lease_ends = u128::from(reliable.as_nanos()) * (parts + bound);
            let promise_ends = u128::from(promise.as_nanos()) * (parts - bound);
            assert!(lease_ends <= promise_ends, "bound {bound}");
            assert!(lease_ends + parts + bound > promise_ends, "and not needlessly early: bound {bound}");
        }
    }
}
