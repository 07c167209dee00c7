//! Tells from the history of a conditional instruction whether its outcome may still change.

use std::collections::BTreeSet;

/// An outcome is regular once it has occurred this often. The end of an inner loop must be seen
/// several times, so that the counter of the enclosing loop shows its direction.
pub(super) const REGULAR: u32 = 4;

/// The fewest executions that show a direction.
const TREND: usize = 3;

/// Random distances within this range would have reached zero by now, if they could.
const NARROW: u64 = 1 << 16;

/// One execution of a conditional instruction.
#[derive(Clone, Copy)]
pub(super) struct Decision {
    pub(super) outcome: bool,
    /// The result that has set the flags. The outcome changes at or near zero.
    pub(super) distance: i64,
    /// Whether a distance that grows also returns to zero, within seconds.
    pub(super) wraps: bool,
    /// The address at which the other outcome continues, if it is a jump.
    pub(super) alternative: Option<u64>,
}

#[derive(Default)]
pub(super) struct History {
    /// The count and the last execution of each outcome.
    outcomes: [(u32, Option<Decision>); 2],
    /// The distinct distances since the rarer outcome, in order.
    distances: Vec<i64>,
}

impl History {
    pub(super) fn add(&mut self, decision: Decision) {
        let (count, last) = &mut self.outcomes[usize::from(decision.outcome)];
        (*count, *last) = (*count + 1, Some(decision));
        if self.is_regular() {
            self.distances = Vec::new();
        } else if self.usual().is_some_and(|usual| usual.outcome == decision.outcome)
            && self.distances.last() != Some(&decision.distance)
        {
            self.distances.push(decision.distance);
        }
    }

    fn is_regular(&self) -> bool {
        self.outcomes.iter().all(|&(count, _)| count >= REGULAR)
    }

    fn has_changed(&self) -> bool {
        self.outcomes.iter().all(|&(count, _)| count > 0)
    }

    fn usual(&self) -> Option<Decision> {
        self.outcomes.iter().max_by_key(|(count, _)| *count)?.1
    }

    /// Returns where the rarer outcome continues.
    pub(super) fn alternative(&self) -> Option<u64> {
        self.usual()?.alternative
    }

    fn steps(&self) -> impl Iterator<Item = (u64, u64)> {
        self.distances.windows(2).map(|pair| (pair[0].unsigned_abs(), pair[1].unsigned_abs()))
    }

    fn has_constant_stride(&self) -> bool {
        let stride = |from: i64, to: i64| to.wrapping_sub(from);
        self.distances.windows(TREND).any(|three| stride(three[0], three[1]) == stride(three[1], three[2]))
    }

    /// Returns whether it compares a counter that has only ever approached its bound.
    pub(super) fn approaches(&self) -> bool {
        self.has_constant_stride() && self.declines()
    }

    /// Returns whether it compares a counter with a bound that has rarely or never been reached.
    pub(super) fn is_counting(&self) -> bool {
        // An inner loop starts again, and the samples of a long one are in no order.
        let is_cyclic = || self.has_changed() || (!self.recedes() && self.is_fresh());
        self.approaches() || (self.has_constant_stride() && is_cyclic())
    }

    /// Returns whether its rarer outcome may yet end a loop.
    pub(super) fn may_change(&self) -> bool {
        let wraps = self.usual().is_some_and(|usual| usual.wraps);
        let is_wide = self.distances.iter().any(|distance| distance.unsigned_abs() > NARROW);
        let has_trend = if self.recedes() { wraps } else { self.declines() || (is_wide && self.is_fresh()) };
        (self.distances.len() >= TREND && has_trend) || self.is_counting()
    }

    /// Returns whether the distance only ever moves one way, and has never changed the outcome.
    pub(super) fn is_slow(&self) -> bool {
        self.distances.len() >= TREND && !self.has_changed() && (self.recedes() || self.declines())
    }

    fn declines(&self) -> bool {
        self.steps().all(|(before, after)| after < before)
    }

    fn recedes(&self) -> bool {
        self.steps().all(|(before, after)| after > before)
    }

    /// Returns whether no distance has recurred.
    fn is_fresh(&self) -> bool {
        let mut seen = BTreeSet::new();
        self.distances.iter().all(|&distance| seen.insert(distance))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn history(executions: impl IntoIterator<Item = (bool, i64)>, wraps: bool) -> History {
        let mut history = History::default();
        for (outcome, distance) in executions {
            history.add(Decision { outcome, distance, wraps, alternative: None });
        }
        history
    }

    fn one_sided(distances: &[i64], wraps: bool) -> bool {
        history(distances.iter().map(|&distance| (false, distance)), wraps).may_change()
    }

    #[test]
    fn a_bound_or_a_search_may_end_a_loop() {
        assert!(one_sided(&[-900, -899, -898, -500], false));
        assert!(one_sided(&[71, -5, 9_000_000, 13], false));
        assert!(one_sided(&[1, 2, 3, 900], true));
    }

    #[test]
    fn constants_recurring_values_and_statistics_do_not() {
        assert!(!one_sided(&[7; 20], true));
        assert!(!one_sided(&[2500, 4100, 3000], true));
        assert!(!one_sided(&[3, 1, 2, 3, 1, 2], true));
        assert!(!one_sided(&[1, 2, 3, 900], false));
    }

    #[test]
    fn an_inner_loop_must_end_several_times() {
        let rounds = |count| (0..count).flat_map(|_| (0..10).rev().map(|left| (left == 0, left)));
        assert!(history(rounds(REGULAR - 1), false).may_change());
        assert!(!history(rounds(REGULAR), false).may_change());
    }
}
