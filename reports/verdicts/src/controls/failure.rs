//! Reviews a violation. It stands unless a control run proves another explanation.

use super::{Results, Rules};

/// A condition of the run that a system may deliberately not tolerate.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Condition {
    /// A clock has jumped or drifted.
    ClockFault,
    /// A service has moved to another address.
    ChangedAddress,
    /// A power loss has discarded writes of the start-up.
    UnsyncedStartup,
    /// A power loss has followed the POSIX model, which is weaker than ext4.
    PosixModel,
}

/// What may explain the violation.
#[derive(Clone, Debug, Default)]
pub struct Facts {
    /// Whether a required milestone was never reached.
    pub missed_milestone: bool,
    /// The number of ways to let a clock that was set back catch up, the strictest first.
    pub catch_ups: usize,
    /// The conditions that the run had.
    pub conditions: Vec<Condition>,
}

/// A control run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Control {
    /// The run without any fault.
    WithoutFaults,
    /// The run without one condition.
    Without(Condition),
    /// The run in which the clocks catch up in this way.
    CatchUp(usize),
}

/// The result of a control run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Outcome {
    /// It passes.
    Passed,
    /// It passes, but has waited for its clock: the same work is faster without clock faults.
    PassedAfterStall,
    /// It fails before the time of the reviewed violation.
    FailedEarlier,
    /// The scenario cannot be simulated.
    Aborted,
    /// It fails no earlier, or has no verdict.
    Other,
}

/// The result of the review.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// The milestone is missed without faults too, so the scenario is wrong.
    Misconfigured,
    /// A service has only waited for its clock, as this catch-up shows. That is how timers on the
    /// wall clock are defined, so the run passes with advice.
    Stall(usize),
    /// The violation stands, and needs these conditions.
    Violation(Vec<Condition>),
}

impl Rules for Facts {
    type Control = Control;
    type Outcome = Outcome;
    type Verdict = Verdict;

    fn judge(&self, results: &Results<Control, Outcome>) -> Result<Verdict, Control> {
        if self.missed_milestone && results.of(Control::WithoutFaults)? == Outcome::Aborted {
            return Ok(Verdict::Misconfigured);
        }
        let mut needed = Vec::new();
        for &condition in &self.conditions {
            if results.of(Control::Without(condition))? != Outcome::Passed {
                continue;
            }
            if condition == Condition::ClockFault
                && let Some(catch_up) = self.stall(results)?
            {
                return Ok(Verdict::Stall(catch_up));
            }
            needed.push(condition);
        }
        Ok(Verdict::Violation(needed))
    }
}

impl Facts {
    fn stall(&self, results: &Results<Control, Outcome>) -> Result<Option<usize>, Control> {
        for catch_up in 0..self.catch_ups {
            match results.of(Control::CatchUp(catch_up))? {
                Outcome::PassedAfterStall => return Ok(Some(catch_up)),
                // The clock has ended a wait, but too late for a deadline of the test.
                Outcome::FailedEarlier => {}
                // A plain pass only shows that the clock was corrected before it did its damage.
                Outcome::Passed | Outcome::Aborted | Outcome::Other => break,
            }
        }
        Ok(None)
    }
}
