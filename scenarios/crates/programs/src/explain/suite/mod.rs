//! Executes the control runs of a suite, and reports what [`shaketable_verdicts::suite`] concludes.
//!
//! - `baseline` is the run without faults.
//! - `comparison` handles faults at requests, and `recovery` all others.
//! - `finding` describes the failure of a comparison.
//! - `repetition` confirms the failure of a comparison with other seeds.
//! - `failure` reads a test's result and its message, and `identity` tells two failures apart.
//! - `flaky` looks for failures without faults, and `unnamed` identifies the tests of progress
//!   marks.

mod baseline;
mod comparison;
mod failure;
mod finding;
mod flaky;
mod identity;
mod recovery;
mod repetition;
mod unnamed;
mod words;

use std::sync::Arc;

use shaketable_core::runtime::Cancelled;
use shaketable_core::runtime::cause::{Cause, Detail, SuiteCause};
use shaketable_core::runtime::races::RaceTrial;
use shaketable_core::runtime::requests::{RequestReport, SUITE, selects_request};
use shaketable_sim::base::time::Span;
use shaketable_sim::check::Indecision;
use shaketable_sim::check::{Abort, Violation};
use shaketable_sim::result::properties::{PropertyState, split_property};
use shaketable_sim::result::remark::TO_REVIEW;
use shaketable_sim::result::table;

use super::controls::Examination;
use super::races;
use crate::machine::suite::Observed;
use crate::workload::test_commands::is_load;

/// A failure to report.
struct Finding {
    /// Whether it may be no bug, so that it is only listed for review.
    is_unclear: bool,
    cause: SuiteCause,
    story: Vec<String>,
    /// The time at which the test has failed, in the last start of the suite.
    after: Span,
}

/// The control of a passing run with a suite.
pub(super) fn judge(run: &mut Examination<'_>) -> Result<(), Cancelled> {
    let recorded = run.outcome.diagnosis.requests.take();
    let Some(observed) = recorded.as_ref().and_then(|recorded| recorded.downcast_ref::<Observed>()) else {
        return Ok(());
    };
    let report = if let Some(trial) = RaceTrial::of(run.setting.args) {
        RequestReport { race: Some(races::judge(run, &trial, observed)?), ..RequestReport::default() }
    } else if is_load(&run.setting) {
        recovery::judge(run, observed)?
    } else if run.setting.plan.faults.iter().any(selects_request) {
        comparison::judge(run, observed)?
    } else {
        baseline::judge(run, observed)?
    };
    // A race ends the suite early, and its comparison takes the place of the tests.
    if !report.cleared.is_empty() || report.race.as_ref().is_some_and(|race| race.result.has_passed()) {
        run.record_suite(PropertyState::Satisfied);
    }
    run.outcome.diagnosis.requests = Some(Arc::new(report));
    Ok(())
}

impl Examination<'_> {
    fn record_suite(&mut self, state: PropertyState) {
        let event = self.program.suite().expect("only a suite is judged").property(state);
        self.outcome.coverage.record_property(&event);
    }

    fn is_suite_disabled(&self) -> bool {
        self.setting.plan.disabled_properties().iter().any(|name| name == SUITE)
    }

    /// Records that the run shows nothing, although it has no violation.
    fn invalidate(&mut self, why: String, abort: Option<Abort>) {
        self.outcome.record(table::Finding::Invalid(Indecision { why, abort }));
    }

    /// Makes a finding the verdict, unless the scenario disables it.
    fn report_finding(&mut self, Finding { is_unclear, cause, story, after }: Finding) {
        if self.is_suite_disabled() {
            return;
        }
        if !is_unclear {
            self.record_suite(PropertyState::Violated(story.join("\n")));
        }
        let (check, id) = split_property(if is_unclear { TO_REVIEW } else { SUITE }).expect("both are properties");
        let run = &mut *self.outcome;
        // The clock of the test machine may be slightly slow.
        let failed_at =
            run.history.last().map(|start| start.invoked.at + after + Span::nanos(after.as_nanos() / 5_000));
        let at = failed_at.unwrap_or(run.end).min(run.end);
        run.record(table::Finding::broken(Violation::new(check, id, at, story)));
        Cause::new(Detail::Suite(cause)).report(&mut self.outcome.diagnosis);
    }
}
