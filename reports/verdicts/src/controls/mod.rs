//! Control runs of programs. Each repeats a run with one condition changed.
//!
//! [`pass`] looks for a failure behind a run that has passed. [`failure`] then withdraws a
//! violation that is no bug, or finds the conditions that it needs.

pub mod failure;
pub mod pass;
#[cfg(test)]
mod tests;

use crate::Step;

/// The rules that turn the facts about a run, and the results of its controls, into a verdict.
pub trait Rules {
    /// Names a control run.
    type Control: Copy + PartialEq;
    /// The result of one.
    type Outcome: Copy;
    /// The conclusion.
    type Verdict;

    /// Returns the verdict.
    ///
    /// # Errors
    /// The first control whose result is missing.
    fn judge(&self, results: &Results<Self::Control, Self::Outcome>) -> Result<Self::Verdict, Self::Control>;
}

/// The results so far. A control runs at most once, however many rules need it.
#[derive(Clone, Debug)]
pub struct Results<Control, Outcome>(Vec<(Control, Outcome)>);

impl<Control: Copy + PartialEq, Outcome: Copy> Results<Control, Outcome> {
    fn of(&self, control: Control) -> Result<Outcome, Control> {
        self.0.iter().find(|(known, _)| *known == control).map(|(_, outcome)| *outcome).ok_or(control)
    }
}

/// The review of one run.
pub struct Review<R: Rules> {
    facts: R,
    results: Results<R::Control, R::Outcome>,
}

impl<R: Rules> Review<R> {
    /// Begins a review.
    pub fn new(facts: R) -> Self {
        Review { facts, results: Results(Vec::new()) }
    }

    /// Returns the next control or the verdict.
    pub fn step(&self) -> Step<R::Control, R::Verdict> {
        self.facts.judge(&self.results).map_or_else(Step::Run, Step::Done)
    }

    /// Takes the result of the next control.
    ///
    /// # Panics
    /// If there is a verdict already.
    pub fn record(&mut self, outcome: R::Outcome) {
        let Step::Run(control) = self.step() else { panic!("the review has ended") };
        self.results.0.push((control, outcome));
    }
}
