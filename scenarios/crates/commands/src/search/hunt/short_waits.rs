//! Handles the result of a run whose recovery bound and limit on events are lower than usual.

use shaketable_core::execution::runner::Runner;
use shaketable_core::runtime::Cancelled;
use shaketable_core::runtime::fault_classes::classes_in;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::check::PropertyId;
use shaketable_sim::check::{Abort, Verdict};
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::Run;
use shaketable_sim::result::table::RunResult;
use shaketable_text::visible;
use shaketable_verdicts::trials::Observation;

use super::origin::RunOrigin;
use super::prepared::{Finished, PreparedRun};
use super::short_run::{ShortFaults, ShortRun};
use super::stalls::{Suspect, describe};
use super::{Event, Hunt, scheduling};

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

/// Returns whether a run has passed, and a client has seen its recovery within the bound.
pub(super) fn has_recovered(run: &Run<AnyService>) -> bool {
    run.verdict == Verdict::Pass && !matches!(run.table.result(&PropertyId::SERVICE), Some(RunResult::Open(_)))
}

impl PreparedRun<'_> {
    /// Returns whether a run with lower limits has reached one of them, and has not passed.
    pub(super) fn has_stalled(&self, run: &Run<AnyService>) -> bool {
        let plan = &self.scenario.plan;
        let deadline = plan.heal.zip(plan.extend_to()).map_or(Instant::MAX, |(heal, wait)| heal.at + wait);
        self.has_spent_events(run)
            || (self.full_limits.is_some() && run.verdict != Verdict::Pass && run.end >= deadline)
    }

    fn has_spent_events(&self, run: &Run<AnyService>) -> bool {
        let is_lowered = self.full_limits.is_some_and(|full| full.events > self.scenario.plan.limits.events);
        is_lowered && run.verdict.abort() == Some(Abort::EventLimit)
    }

    /// Says what a stalled run without faults is doing, and quotes the logs.
    pub(super) fn describe_calm_stall(&self, run: &Run<AnyService>) -> String {
        let budget = match self.has_spent_events(run) {
            true => format!("events after {}", Span::millis(millis(run.end.since(Instant::ZERO)))),
            false => format!("{} for a recovery", self.scenario.plan.extend_to().unwrap_or_default()),
        };
        let story = story(run);
        let lines = story.lines().filter(|line| !line.is_empty()).map(|line| format!("\n  {}", visible(line)));
        format!(
            "the run without faults has spent its budget of {budget}:{}\n{}",
            String::from_iter(lines),
            self.caveat(run)
        )
    }

    /// Says that a stall is no failure yet.
    fn caveat(&self, run: &Run<AnyService>) -> String {
        match self.has_spent_events(run) {
            true => "this alone is no failure; the hunt will repeat the run without that limit, which may take long"
                .to_owned(),
            false => format!("this is a failure only if it lasts for the full bound of {}", self.full_wait()),
        }
    }

    fn full_wait(&self) -> Span {
        self.full_limits.map_or(Span::ZERO, |full| full.wait)
    }
}

impl<'a> Hunt<'a> {
    /// Repeats a run with the full bound, unless it has recovered or its failure is settled.
    /// A case with a short wait would report a slow recovery of the corrected program.
    pub(super) fn with_verdict_of_full_bound(
        &self,
        runner: Runner<'_>,
        one: PreparedRun<'a>,
        finished: Finished,
    ) -> Result<(PreparedRun<'a>, Finished), Cancelled> {
        let attempt = &finished.attempt;
        if one.full_limits.is_none() || has_recovered(&attempt.run) || self.is_settled(&one, attempt) {
            return Ok((one, finished));
        }
        // A failure that was found in time must not be lost to the deadline.
        let runner = if attempt.failure().is_some() { runner.until_interrupt() } else { runner };
        let one = one.with_full_limits();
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
            let text = format!("suspected stall in {name}:\n  {symptom}\n{}", one.caveat(run));
            (self.watch)(Event::Phase(&text));
        }
    }
}
