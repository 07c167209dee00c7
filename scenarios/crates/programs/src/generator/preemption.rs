//! Stalls of threads between their system calls.

use shaketable_core::scenario::auto::sample::weighted;
use shaketable_sim::base::rng::Delay;
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::time::{Instant, Span};

use super::builder::{Builder, is_restart, planned, with_delay};
use super::earliest;

/// The rates of `preempt`, each with its longest stall. A long one spans another thread's sync.
const PREEMPTIONS: &[(u32, (&str, Span))] =
    &[(2, ("5%", Span::millis(2))), (2, ("15%", Span::millis(20))), (1, ("2%", Span::millis(50)))];

/// The most restarts inside the period, besides the one with which it may begin. A start runs most
/// of a program's code for the first time, so it hits thousands of breakpoints.
const MAX_RESTARTS: usize = 1;

/// The number of periods in the pattern.
const PERIODS: u64 = 6;

impl Builder<'_> {
    /// Stalls threads at random instructions, in the longest period with few restarts.
    pub(super) fn preemption(&mut self) {
        let first_start = self.units(1, 300);
        let node = weighted(self.rng, &[(2, "all"), (1, "random")]);
        let (rate, longest) = weighted(self.rng, PREEMPTIONS);
        let restarts = self.faults.iter().filter(|fault| is_restart(fault));
        let restarts = restarts.map(|stop| earliest(stop) + stop.lasting.map_or(Span::ZERO, |down| down.longest()));
        let (start, end) = longest_period(first_start, self.window, restarts.collect());
        let fault = planned("preempt", node, &[("rate", rate)]).filter(|_| start < end);
        let fault = fault.map(|fault| with_delay(fault, Delay::Uniform(Span::ZERO, longest)));
        self.add(fault.map(|fault| fault.lasting(end - start, end - start).at(start)));
    }

    /// Stalls threads often and briefly, for the whole window. Each period has other breakpoints.
    pub(super) fn varied_preemption(&mut self, node: &str) {
        let period = Span::nanos(self.window.as_nanos() / PERIODS);
        for index in 0..PERIODS {
            let fault = planned("preempt", node, &[("rate", "30%")]);
            let fault = fault.map(|fault| with_delay(fault, Delay::Uniform(Span::ZERO, Span::millis(4))));
            self.add(fault.map(|fault| fault.lasting(period, period).at(period.times(index))));
        }
    }
}

/// Returns the longest part of a period in which at most [`MAX_RESTARTS`] restarts begin.
fn longest_period(start: Span, end: Span, restarts: Vec<Instant>) -> (Span, Span) {
    let times = restarts.into_iter().map(|restart| restart.since(Instant::ZERO));
    let mut bounds: Vec<Span> = times.filter(|time| (start..end).contains(time)).chain([start, end]).collect();
    bounds.compact_sort();
    let periods = bounds.windows(MAX_RESTARTS + 2).map(|bounds| (bounds[0], bounds[MAX_RESTARTS + 1]));
    periods.max_by_key(|(from, until)| *until - *from).unwrap_or((start, end))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn period(restarts: &[u64]) -> (Span, Span) {
        let restarts = restarts.iter().map(|&second| Instant::ZERO + Span::secs(second)).collect();
        longest_period(Span::secs(1), Span::secs(20), restarts)
    }

    #[test]
    fn preemption_takes_the_longest_period_with_few_restarts() {
        assert_eq!(period(&[0, 9, 25]), (Span::secs(1), Span::secs(20)));
        assert_eq!(period(&[18, 2, 3, 9, 17]), (Span::secs(3), Span::secs(17)));
    }
}
