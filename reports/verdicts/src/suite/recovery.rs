//! Requires a suite that was the load of a run to pass after the heal.
//!
//! A test that a fault has interrupted may leave data that fails it later. That is no bug of the
//! application, so a violation needs evidence against that explanation.

use super::{Baseline, Start, Status, Test};
use crate::Step;

/// A control run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Control {
    /// One start without faults.
    Baseline,
    /// As many starts as under the faults, but without them. Many tests cannot run twice.
    Repeated,
    /// The same faults, and a restart of the application at the heal.
    Restarted,
}

/// Why a test still fails after the heal.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Reason {
    /// It passes after a restart, so a service has not recovered. This is a violation.
    NeedsRestart,
    /// No test has failed during the faults, so none has left its data. This is a violation.
    Damaged,
    /// The data is damaged, or a failed test has left some. This needs a review.
    Unclear,
}

/// The verdict. Each test that passes without faults is in one of its lists.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Recovered {
    /// The tests that pass after the heal.
    pub passed: Vec<Test>,
    /// Those that fail, but also when they are repeated without faults. They check nothing.
    pub unrepeatable: Vec<Test>,
    /// Those that fail because of the faults.
    pub failed: Vec<Test>,
    /// The failed test to report.
    pub finding: Option<(Test, Reason)>,
}

/// The starts of a suite in a run with faults, and in the controls so far.
#[derive(Clone, Debug)]
pub struct Recovery {
    load: Vec<Start>,
    checks: Vec<Start>,
    controls: Vec<(Control, Vec<Start>)>,
}

impl Recovery {
    /// Takes the starts before the heal, and those after it.
    pub fn new(load: Vec<Start>, checks: Vec<Start>) -> Recovery {
        Recovery { load, checks, controls: Vec::new() }
    }

    /// Takes the starts of the next control; for [`Control::Restarted`], those after the heal.
    ///
    /// # Panics
    /// If there is a verdict already.
    pub fn record(&mut self, starts: Vec<Start>) {
        let Step::Run(control) = self.step() else { panic!("the recovery has been judged") };
        self.controls.push((control, starts));
    }

    /// Returns the next control or the verdict.
    pub fn step(&self) -> Step<Control, Recovered> {
        self.judge().map_or_else(Step::Run, Step::Done)
    }

    fn result_of(&self, control: Control) -> Result<&[Start], Control> {
        self.controls.iter().find(|(known, _)| *known == control).map(|(_, starts)| &starts[..]).ok_or(control)
    }

    fn judge(&self) -> Result<Recovered, Control> {
        let Some(last) = self.checks.last() else { return Ok(Recovered::default()) };
        if last.has_succeeded && last.reports.iter().all(|report| report.status == Status::Passed) {
            return Ok(Recovered { passed: last.passing(), ..Recovered::default() });
        }
        let Some(baseline) = self.result_of(Control::Baseline)?.first().map(Baseline) else {
            return Ok(Recovered::default());
        };
        let passes = |test: &Test, start: &Start| baseline.status(test, start) == Status::Passed;
        let ever_passes = |test: &Test, starts: &[Start]| starts.iter().any(|start| passes(test, start));
        let always_passes = |test: &Test, starts: &[Start]| starts.iter().all(|start| passes(test, start));

        let mut tests = baseline.0.passing();
        // The exit status adds nothing if the reported tests account for it.
        if !last.has_unreported_failure() && !baseline.0.reports.is_empty() {
            tests.retain(|test| *test != Test::Whole);
        }
        let (passed, failing): (Vec<_>, Vec<_>) = tests.iter().cloned().partition(|it| ever_passes(it, &self.checks));
        let repeated = if failing.is_empty() { &[] } else { self.result_of(Control::Repeated)? };
        let is_repeatable = |test: &Test| !repeated.is_empty() && always_passes(test, repeated);
        let (failed, unrepeatable): (Vec<_>, Vec<_>) = failing.into_iter().partition(is_repeatable);
        let restarted = if failed.is_empty() { &[] } else { self.result_of(Control::Restarted)? };
        // A test that has left its data behind must not hide one that shows a violation.
        let cured = Vec::from_iter(failed.iter().filter(|test| ever_passes(test, restarted)).cloned());
        let finding = match last.witness(&cured).or_else(|| last.witness(&failed)) {
            None => None,
            Some(test) if cured.contains(&test) => Some((test, Reason::NeedsRestart)),
            Some(test) if tests.iter().all(|it| always_passes(it, &self.load)) => Some((test, Reason::Damaged)),
            Some(test) => Some((test, Reason::Unclear)),
        };
        Ok(Recovered { passed, unrepeatable, failed, finding })
    }
}
