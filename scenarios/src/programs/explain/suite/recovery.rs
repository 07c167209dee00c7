//! Requires a suite that was load to pass after the heal.
//!
//! A test that a fault has interrupted may leave data that fails it later. That is no bug of the
//! application, so a violation needs evidence against it.

use shaketable_sim::faults::PlannedFault;
use shaketable_sim::param::Value;
use shaketable_sim::protocol::internal::{HOSTED_FAULTS, PropertyState};
use shaketable_sim::time::{Instant, Span};

use super::Finding;
use super::baseline::Baseline;
use super::failure::Test;
use crate::programs::explain::controls::Examination;
use crate::programs::explain::requests::applications;
use crate::programs::keys::search::SUITE_AS_LOAD;
use crate::programs::machine::suite::{Attempt, Observed, Status};
use crate::registry::{AnyService, Outcome};
use crate::runtime::Cancelled;

/// Splits the starts of a suite into those before the heal and those after it.
fn split<'a>(outcome: &Outcome<AnyService>, attempts: &'a [Attempt], heal: Instant) -> (&'a [Attempt], &'a [Attempt]) {
    let before = outcome.run.history.iter().filter(|start| start.invoked.at < heal).count();
    attempts.split_at(before.min(attempts.len()))
}

fn ever_passes(test: Test<'_>, attempts: &[Attempt]) -> bool {
    attempts.iter().any(|attempt| test.status(attempt) == Status::Passed)
}

pub(super) fn judge(run: &mut Examination<'_>, observed: &Observed) -> Result<(), Cancelled> {
    let Some(heal) = run.setting.plan.heal.map(|heal| heal.at) else { return Ok(()) };
    let (load, checks) = split(run.outcome, &observed.attempts, heal);
    let Some(last) = checks.last() else { return Ok(()) };
    let has_skips = last.results.iter().any(|result| result.status == Status::Skipped);
    if last.has_succeeded && !has_skips {
        run.record_suite(PropertyState::Satisfied);
        return Ok(());
    }
    let Some(without_faults) = run.suite_baseline()? else { return Ok(()) };
    let passing = Baseline(&without_faults).passing();
    let mut failing: Vec<Test<'_>> = passing.iter().copied().filter(|test| !ever_passes(*test, checks)).collect();
    if !failing.is_empty() {
        // Many tests cannot run twice on the same data.
        let mut args = run.args();
        args.set(SUITE_AS_LOAD, Value::Flag(true));
        let control = run.execute(run.without_faults(), args)?;
        let repeated = Observed::of(&control.diagnosis).map_or(&[][..], |observed| &observed.attempts);
        let always_passes = |test: &Test<'_>| repeated.iter().all(|attempt| test.status(attempt) == Status::Passed);
        failing.retain(|test| !repeated.is_empty() && always_passes(test));
    }
    let explained = failing.iter().find(|test| test.failure(last).is_explained());
    let Some(&test) = explained.or(failing.first()) else {
        if passing.iter().any(|test| ever_passes(*test, checks)) {
            run.record_suite(PropertyState::Satisfied);
        }
        return Ok(());
    };

    let was_interrupted = load.iter().any(|attempt| passing.iter().any(|it| it.status(attempt) != Status::Passed));
    let needs_restart = run.passes_after_restart(test, observed, heal)?;
    let failure = test.failure(last);
    let cause = format!("{} still fails after the heal", test.subject());
    let mut story = vec![format!("{cause}, and passes without the faults")];
    story.extend(failure.message().map(|message| format!("its message: {message}")));
    story.push(
        match (needs_restart, was_interrupted) {
            (true, _) => "control run: it passes if the application is restarted, so a service has not recovered",
            (false, false) => "no test failed during the faults, so none has left its data behind",
            (false, true) => {
                "control run: a restart does not help; the data is damaged, or a failed test has left some"
            }
        }
        .to_owned(),
    );
    story.push(String::new());
    story.extend(failure.story());
    run.report_finding(Finding {
        is_unclear: !needs_restart && was_interrupted,
        cause,
        story,
        after: test.ended_after(last),
    });
    Ok(())
}

impl Examination<'_> {
    /// Returns whether a test passes if the application's services restart at the heal.
    fn passes_after_restart(&mut self, test: Test<'_>, observed: &Observed, heal: Instant) -> Result<bool, Cancelled> {
        let kill = HOSTED_FAULTS.iter().find(|kind| kind.name == "kill").expect("programs can be killed");
        let services = applications(&observed.requests, self.setting.plan.nodes);
        let Some(just_before) = heal.as_nanos().checked_sub(1).filter(|_| !services.is_empty()) else {
            return Ok(false);
        };
        let mut plan = self.with_injected_faults();
        for service in services {
            let fault = PlannedFault::of(kill, &[("node", &service.to_string()), ("max-down", "any")]);
            plan.faults.push(fault.expect("the fault is valid").at(Span::nanos(just_before)));
        }
        let control = self.execute(plan, self.args())?;
        let passes = |observed: &Observed| ever_passes(test, split(&control, &observed.attempts, heal).1);
        Ok(Observed::of(&control.diagnosis).is_some_and(passes))
    }
}
