//! Confirms with other seeds that a test fails because of a fault.
//!
//! A flaky test fails with the fault and passes its control in up to a quarter of all seeds, so one
//! pair of runs proves nothing.

use crate::Step;

/// The seeds that confirm a failure if it occurs in all of them, as most bugs do. A flaky test does
/// that with a probability of at most 1 in 64 in each attempt.
pub const QUICK_SEEDS: u64 = 3;

/// Otherwise, this many failures with the fault must precede any failure without it.
const FAILURES: u64 = 6;
const MAX_SEEDS: u64 = 24;

/// A run with another seed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Repeat {
    /// The number of the seed, from 1.
    pub round: u64,
    /// Whether the run has the fault.
    pub with_fault: bool,
    /// Whether the runner executes only the failed test.
    pub is_alone: bool,
}

/// The verdict on a candidate.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Repeated {
    /// The test fails repeatedly with the fault, and never without it.
    Confirmed,
    /// The test fails without the fault in this round.
    Flaky(u64),
    /// It has failed too rarely to tell a race from a flaky test.
    Unconfirmed {
        /// The failures with the fault.
        failures: u64,
        /// The number of other seeds.
        seeds: u64,
    },
}

/// The runs of one candidate. Each seed runs without the fault, and then with it.
#[derive(Clone, Default, Debug)]
pub struct Repetition {
    runs: u64,
    failures: u64,
    flaky_round: Option<u64>,
    is_alone: bool,
}

impl Repetition {
    /// Begins with runs of the failed test alone. They can only confirm the failure: any other
    /// result may be due to the omitted tests, so the repetition then restarts with all of them.
    pub fn alone() -> Repetition {
        Repetition { is_alone: true, ..Repetition::default() }
    }

    /// Returns the next run or the verdict.
    pub fn step(&self) -> Step<Repeat, Repeated> {
        let (seeds, failures) = (self.runs / 2, self.failures);
        match (self.flaky_round, seeds, failures) {
            (Some(round), ..) => Step::Done(Repeated::Flaky(round)),
            (_, QUICK_SEEDS, QUICK_SEEDS) | (_, _, FAILURES) => Step::Done(Repeated::Confirmed),
            (_, MAX_SEEDS, _) => Step::Done(Repeated::Unconfirmed { failures, seeds }),
            _ => Step::Run(Repeat { round: seeds + 1, with_fault: self.runs % 2 == 1, is_alone: self.is_alone }),
        }
    }

    /// Takes the result of the test in the next run.
    ///
    /// # Panics
    /// If there is a verdict already.
    pub fn record(&mut self, has_failed: bool) {
        let Step::Run(Repeat { round, with_fault, is_alone }) = self.step() else { panic!("the repetition has ended") };
        self.runs += 1;
        match (has_failed, with_fault) {
            _ if is_alone && has_failed != with_fault => *self = Repetition::default(),
            (true, true) => self.failures += 1,
            (true, false) => self.flaky_round = Some(round),
            (false, _) => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_test_alone_only_confirms_a_failure_that_always_follows_the_fault() {
        for results in 0..1 << (2 * QUICK_SEEDS) {
            let (mut repetition, mut run) = (Repetition::alone(), 0);
            while let Step::Run(Repeat { is_alone: true, .. }) = repetition.step() {
                repetition.record(results >> run & 1 == 1);
                run += 1;
            }
            let expected =
                if results == 0b10_10_10 { Step::Done(Repeated::Confirmed) } else { Repetition::default().step() };
            assert_eq!(repetition.step(), expected, "{results:06b}");
        }
    }
}
