//! Handles the result of a run whose recovery bound and limit on events are lower than usual.

use shaketable_core::execution::runner::Runner;
use shaketable_core::runtime::Cancelled;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::check::PropertyId;
use shaketable_sim::check::{Abort, Verdict};
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::Run;
use shaketable_sim::result::table::RunResult;

use super::finished::Finished;
use super::prepared::PreparedRun;
use super::{Event, Hunt, scheduling};

/// Returns whether a run has passed, and a client has seen its recovery within the bound.
pub fn has_recovered(run: &Run<AnyService>) -> bool {
    run.verdict == Verdict::Pass && !matches!(run.table.result(&PropertyId::SERVICE), Some(RunResult::Open(_)))
}

impl PreparedRun<'_> {
    /// Returns whether a run with lower limits has reached one of them, and has not passed.
    pub fn has_stalled(&self, run: &Run<AnyService>) -> bool {
        let plan = &self.scenario.plan;
        let deadline = plan.heal.zip(plan.extend_to()).map_or(Instant::MAX, |(heal, wait)| heal.at + wait);
        self.has_spent_events(run)
            || (self.full_limits.is_some() && run.verdict != Verdict::Pass && run.end >= deadline)
    }

    /// Returns whether it has reached its lower limit on events.
    pub fn has_spent_events(&self, run: &Run<AnyService>) -> bool {
        let is_lowered = self.full_limits.is_some_and(|full| full.events > self.scenario.plan.limits.events);
        is_lowered && run.verdict.abort() == Some(Abort::EventLimit)
    }

    /// Returns the recovery bound of its origin.
    pub fn full_wait(&self) -> Span {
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
        if let Some(guide) = &mut self.guides[one.lane] {
            guide.suspect_stall(one, finished, &mut |text| (self.watch)(Event::Phase(text)));
        }
    }
}
