//! Draws verdicts from the results of experiments.
//!
//! Nothing here runs a simulation, reads a file or formats a report. Each decision names the
//! experiment that it needs next and takes its result, so tests can drive it with scripted systems.
//!
//! | module | question |
//! |---|---|
//! | [`result`] | Has a scenario or a saved case passed? |
//! | [`share`] | Do enough seeds meet a bound? |
//! | [`controls`] | Does the verdict of a run of programs stand? |
//! | [`necessity`], [`delta`] | Which faults does a failure need? |
//! | [`classes`] | Are two failures with one symptom different defects? |
//! | [`fix`] | Is the bug of a saved case still there? |
//! | [`races`] | Do two concurrent requests leave the state of one of their orders? |
//! | [`suite`] | Does a failed test of an ordinary suite show a bug? |
//! | [`trials`] | Which faults on a hunt's list does the system tolerate? |
//!
//! The default is *undecided*. A favourable verdict needs a [`Pass`].
//!
//! This crate is internal to Shaketable and has no stable API.

pub mod classes;
pub mod controls;
pub mod delta;
pub mod fix;
pub mod necessity;
pub mod races;
pub mod result;
#[cfg(test)]
#[path = "../../../sim/tests/scale.rs"]
mod scale;
pub mod share;
pub mod suite;
pub mod trials;

/// What a run has shown about a fault.
#[derive(Clone, Copy, Debug)]
pub struct Evidence {
    /// The fault had an effect on the system.
    pub fault_acted: bool,
    /// A check that the fault could have failed ran after it.
    pub check_followed: bool,
    /// That check passed.
    pub check_passed: bool,
}

/// Proof that a run has passed although it could have failed. Only [`Evidence::pass`] creates it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Pass(());

impl Evidence {
    /// Returns the proof if the evidence is complete.
    pub fn pass(self) -> Option<Pass> {
        (self.fault_acted && self.check_followed && self.check_passed).then_some(Pass(()))
    }
}

/// The state of a decision, given the results so far.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Step<Experiment, Verdict> {
    /// It needs the result of this experiment.
    Run(Experiment),
    /// No further experiment can change this verdict.
    Done(Verdict),
}

#[cfg(test)]
mod testing {
    use rand::{Rng, SeedableRng};
    use rand_chacha::ChaCha8Rng;

    use super::*;

    pub(crate) const PASS: Pass = Pass(());

    /// Returns a function that is true with a probability in thousandths.
    pub(crate) fn chance() -> impl FnMut(u32) -> bool {
        let mut rng = ChaCha8Rng::seed_from_u64(0);
        move |thousandths| rng.next_u32() % 1_000 < thousandths
    }

    /// Returns all sequences of these items with this length.
    pub(crate) fn sequences<T: Copy>(items: &[T], length: u32) -> impl Iterator<Item = Vec<T>> {
        let base = items.len();
        (0..base.pow(length)).map(move |code| (0..length).map(|digit| items[code / base.pow(digit) % base]).collect())
    }

    #[test]
    fn a_pass_needs_all_of_its_evidence() {
        for facts in sequences(&[false, true], 3) {
            let evidence = Evidence { fault_acted: facts[0], check_followed: facts[1], check_passed: facts[2] };
            assert_eq!(evidence.pass().is_some(), facts == [true; 3]);
        }
    }
}
