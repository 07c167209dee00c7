//! Handles the result of a run that waits less than its full bound for a recovery.

use shaketable_reports::visible;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::check::Verdict;
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::Run;
use shaketable_verdicts::trials::Observation;

use super::origin::RunOrigin;
use super::prepared::{Finished, PreparedRun};
use super::short_run::{ShortFaults, ShortRun};
use super::stalls::{Suspect, describe};
use super::{Event, Hunt, scheduling};
use crate::execution::runner::Runner;
use crate::runtime::Cancelled;
use crate::runtime::fault_classes::classes_in;

/// A confirmed stall is executed this often: to check it, to describe it, and to replay its case.
const EXECUTIONS: u64 = 3;

fn story(run: &Run<AnyService>) -> String {
    match &run.verdict {
        Verdict::Violation(violation) => violation.story.join("\n"),
        Verdict::Inconclusive(indecision) => indecision.why.clone(),
        verdict => verdict.to_string(),
    }
}

impl PreparedRun<'_> {
    /// Returns whether a run with a short wait has used all of it, and has not passed.
    pub(super) fn has_stalled(&self, run: &Run<AnyService>) -> bool {
        let plan = &self.scenario.plan;
        let deadline = plan.heal.zip(plan.extend_to()).map_or(Instant::MAX, |(heal, wait)| heal.at + wait);
        self.full_wait.is_some() && run.verdict != Verdict::Pass && run.end >= deadline
    }

    /// Says what a stalled run without faults is waiting for, and quotes the logs.
    pub(super) fn describe_calm_stall(&self, run: &Run<AnyService>) -> String {
        let story = story(run);
        let (wait, full) = self.waits();
        let lines = story.lines().filter(|line| !line.is_empty()).map(|line| format!("\n  {}", visible(line)));
        format!(
            "the run without faults has spent its budget of {wait} for a recovery:{}\n\
             this is a failure only if it lasts for the full bound of {full}",
            String::from_iter(lines)
        )
    }

    /// Returns its short wait and its full bound.
    fn waits(&self) -> (Span, Span) {
        (self.scenario.plan.extend_to().unwrap_or_default(), self.full_wait.unwrap_or_default())
    }
}

impl<'a> Hunt<'a> {
    /// Repeats a run with the full bound, unless it has passed or has a failure whose case stays.
    /// A case with a short wait would report a slow recovery of the corrected program.
    pub(super) fn with_verdict_of_full_bound(
        &self,
        runner: Runner<'_>,
        one: PreparedRun<'a>,
        finished: Finished,
    ) -> Result<(PreparedRun<'a>, Finished), Cancelled> {
        let attempt = &finished.attempt;
        if one.full_wait.is_none() || attempt.run.verdict == Verdict::Pass || self.is_settled(&one, attempt) {
            return Ok((one, finished));
        }
        // A failure that was found in time must not be lost to the deadline.
        let runner = if attempt.failure().is_some() { runner.until_interrupt() } else { runner };
        let one = one.with_full_wait();
        let mut again = one.attempt(runner)?;
        again.busy += finished.busy;
        again.diagnosis.cost += finished.diagnosis.cost;
        Ok((one, again))
    }

    /// Counts a short run that has stalled as one without a result, and keeps it for a check.
    pub(super) fn suspect_stall(&mut self, one: &PreparedRun<'_>, finished: &Finished) {
        let (run, cost, lane) = (&finished.attempt.run, finished.diagnosis.cost, &mut self.state.lanes[one.lane]);
        let clock = &mut self.clocks[one.lane];
        (clock.runs, clock.busy) = (clock.runs + 1, clock.busy + finished.busy);
        lane.runs += 1;
        lane.system.add(one.scenario.runtime.identity());
        lane.simulated = lane.simulated.saturating_add(run.end.as_nanos());
        lane.charge += scheduling::charge(run.coverage.events, None);
        self.state.search_cost += cost;

        let (RunOrigin::Short(planned), Some(short)) = (&one.origin, &mut lane.short) else { return };
        short.count(planned, cost);
        if let ShortFaults::Pattern(trial) = &planned.faults {
            short.patterns.record_alone(trial, Observation::Undecided);
        }
        let (_, full) = one.waits();
        let millis = |span: Span| (span.as_nanos() / 1_000_000).max(1);
        let rest = run.coverage.events.saturating_mul(millis(full));
        let suspect = Suspect {
            run: ShortRun { wait: None, ..planned.clone() },
            signature: finished.attempt.failure().map(|failure| failure.signature),
            classes: classes_in(run),
            cost: cost.saturating_add(rest / millis(run.end.since(Instant::ZERO))).saturating_mul(EXECUTIONS),
        };
        if short.stalls.add(suspect) && planned.faults != ShortFaults::None {
            let name = describe(&one.scenario, planned);
            let symptom = story(run).lines().next().map(visible).unwrap_or_default();
            let text = format!(
                "suspected stall in {name}:\n  {symptom}\nthis is a failure only if it lasts for the full bound of {full}"
            );
            (self.watch)(Event::Phase(&text));
        }
    }
}
