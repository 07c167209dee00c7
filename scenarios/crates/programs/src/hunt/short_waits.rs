//! Runs whose recovery bound and limit on events are lower than usual.

use shaketable_commands::search::hunt::{Announce, Finished, PreparedRun};
use shaketable_core::runtime::fault_classes::classes_in;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::check::Verdict;
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::Run;
use shaketable_text::visible;
use shaketable_verdicts::trials::Observation;

use super::origin::RunOrigin;
use super::short_run::{ShortFaults, ShortRun};
use super::sources::Sources;
use super::stalls::{Suspect, describe};
use crate::generator::short_runs::lower_limits;

/// A confirmed stall is executed this often: to check it, to describe it, and to replay its case.
const EXECUTIONS: u64 = 3;

fn story(run: &Run<AnyService>) -> String {
    match &run.verdict {
        Verdict::Violation(violation) => violation.story.join("\n"),
        Verdict::Inconclusive(indecision) => indecision.why.clone(),
        verdict => verdict.to_string(),
    }
}

fn millis(span: Span) -> u64 {
    (span.as_nanos() / 1_000_000).max(1)
}

/// Returns the run with at most this wait for a recovery, if its scenario allows that.
pub(super) fn waiting(mut one: PreparedRun<'_>, wait: Span) -> PreparedRun<'_> {
    let short = if let RunOrigin::Short(run) = RunOrigin::of(&one.origin) { Some(run) } else { None };
    one.full_limits = lower_limits(one.scenario.to_mut(), wait, short.as_ref().map(|run| run.load));
    one.full_origin = short.map(|run| RunOrigin::Short(ShortRun { wait: None, ..run }).saved());
    one
}

/// Says what a stalled run without faults is doing, and quotes the logs.
pub(super) fn describe_calm_stall(one: &PreparedRun<'_>, run: &Run<AnyService>) -> String {
    let budget = match one.has_spent_events(run) {
        true => format!("events after {}", Span::millis(millis(run.end.since(Instant::ZERO)))),
        false => format!("{} for a recovery", one.scenario.plan.extend_to().unwrap_or_default()),
    };
    let story = story(run);
    let lines = story.lines().filter(|line| !line.is_empty()).map(|line| format!("\n  {}", visible(line)));
    format!(
        "the run without faults has spent its budget of {budget}:{}\n{}",
        String::from_iter(lines),
        caveat(one, run)
    )
}

/// Says that a stall is no failure yet.
fn caveat(one: &PreparedRun<'_>, run: &Run<AnyService>) -> String {
    match one.has_spent_events(run) {
        true => {
            "this alone is no failure; the hunt will repeat the run without that limit, which may take long".to_owned()
        }
        false => format!("this is a failure only if it lasts for the full bound of {}", one.full_wait()),
    }
}

impl Sources<'_> {
    /// Keeps a short run that has stalled for a check.
    pub(super) fn keep_stall(&mut self, one: &PreparedRun<'_>, finished: &Finished, announce: Announce<'_>) {
        let (RunOrigin::Short(planned), Some(short)) = (&RunOrigin::of(&one.origin), &mut self.plans.short) else {
            return;
        };
        let (run, cost) = (&finished.attempt.run, finished.diagnosis.cost);
        short.count(planned, cost);
        if let ShortFaults::Pattern(trial) = &planned.faults {
            short.patterns.record_alone(trial, Observation::Undecided);
        }
        // A run that is merely busy will probably end as planned.
        let length = if one.has_spent_events(run) { one.scenario.plan.duration } else { one.full_wait() };
        let rest = run.coverage.events.saturating_mul(millis(length));
        let suspect = Suspect {
            run: ShortRun { wait: None, ..planned.clone() },
            signature: finished.attempt.failure().map(|failure| failure.signature),
            classes: classes_in(run),
            cost: cost.saturating_add(rest / millis(run.end.since(Instant::ZERO))).saturating_mul(EXECUTIONS),
        };
        if short.stalls.add(suspect) && planned.faults != ShortFaults::None {
            let name = describe(&one.scenario, planned);
            let symptom = story(run).lines().next().map(visible).unwrap_or_default();
            let text = format!("suspected stall in {name}:\n  {symptom}\n{}", caveat(one, run));
            announce(&text);
        }
    }
}
