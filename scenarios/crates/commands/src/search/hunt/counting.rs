//! Takes the result of a run: checks it, saves its failure, and counts it.

use shaketable_core::execution::repetition::Attempt;
use shaketable_core::execution::runner::Runner;
use shaketable_core::runtime::Cancelled;
use shaketable_core::runtime::keys::NOTHING_CHECKED;
use shaketable_core::scenario::{Scenario, Strategy};
use shaketable_core::sweep::case_store::Cases;
use shaketable_core::sweep::excess::ExcessRun;
use shaketable_core::sweep::single_seed::count_skipped_faults;
use shaketable_sim::check::{Indecision, Verdict};
use shaketable_sim::result::Diagnosis;
use shaketable_sim::result::remark::{Remark, RemarkClass};
use shaketable_text::{Excess, Notice};

use super::finished::Finished;
use super::guide::Counted;
use super::known_failures::has_violated;
use super::prepared::PreparedRun;
use super::state::Nondeterminism;
use super::{Hunt, scheduling};

/// Saves an [`ExcessRun`] apart from the findings, because the next start checks their cases again.
fn save_excess(stated: &Scenario, ran: &Scenario, attempt: &Attempt, cases: &Cases) -> Option<Excess> {
    let mut cases = Cases::new(&cases.folder.join("beyond-assumptions"), cases.render, cases.tables);
    Some(ExcessRun::save(stated, ran, attempt, &mut cases)?.report((&ran.path, ran.strategy), &mut cases))
}

impl<'a> Hunt<'a> {
    /// Takes the result of a run. It is counted only after all the work on its failures, so the
    /// next start repeats a run whose work was cancelled, and completes that.
    pub(super) fn take(
        &mut self,
        runner: Runner<'_>,
        mut one: PreparedRun<'a>,
        mut finished: Finished,
    ) -> Result<(), Cancelled> {
        if finished.attempt.deterministic && one.has_stalled(&finished.attempt.run) {
            self.suspect_stall(&one, &finished);
            return Ok(());
        }
        if let Some(enabled) = self.with_new_cause_enabled(&one, &finished.attempt.run) {
            (finished, one) = (enabled.attempt(runner)?, enabled);
        }
        (one, finished) = self.with_verdict_of_full_bound(runner, one, finished)?;
        self.check(runner, &one, &mut finished.attempt)?;
        loop {
            match self.follow_failure(runner, &one, &mut finished) {
                Ok(Some((next, continued))) => (one, finished) = (next, continued),
                Ok(None) => break,
                Err(Cancelled) => {
                    // A withdrawn failure has no finding to count it for.
                    let is_saved = matches!(self.look_up(&one, &finished.attempt), Some(Ok(_)));
                    self.uncounted = is_saved.then_some((one, finished));
                    return Err(Cancelled);
                }
            }
        }
        self.count(&one, finished);
        Ok(())
    }

    /// Confirms a failure that would be saved, and passes the run to the audit.
    pub(super) fn check(
        &mut self,
        runner: Runner<'_>,
        one: &PreparedRun<'_>,
        attempt: &mut Attempt,
    ) -> Result<(), Cancelled> {
        // A failure that was found in time must not be lost to the deadline.
        let runner = if attempt.failure().is_some() { runner.until_interrupt() } else { runner };
        self.confirm(runner, one, attempt)?;
        self.audit.take(runner, one.lane, &one.scenario, attempt)
    }

    /// Saves the failure of a run, if it has one. Returns the run's continuation past the failure,
    /// if that can be counted instead.
    fn follow_failure(
        &mut self,
        runner: Runner<'_>,
        one: &PreparedRun<'a>,
        finished: &mut Finished,
    ) -> Result<Option<(PreparedRun<'a>, Finished)>, Cancelled> {
        let unreplayed = self.unreplayed(one, &finished.attempt);
        if !self.save_failure(runner, one, finished) {
            return Ok(None);
        }
        if let Some(index) = unreplayed
            && !self.replay_finding(runner, index, one, finished)?
        {
            return self.follow_failure(runner, one, finished);
        }
        if self.has_failed_fast() {
            return Err(Cancelled);
        }
        self.continue_past_failure(runner, one, finished)
    }

    /// Counts a run whose failure, if it has one, is saved.
    pub(super) fn count(&mut self, one: &PreparedRun<'_>, finished: Finished) {
        let Finished { attempt, pairs, mechanisms, diagnosis, busy } = finished;
        let Attempt { run, deterministic, .. } = &attempt;
        let counted = self.count_known_failures(one, run);
        let counted = counted.as_ref().unwrap_or(run);
        let clock = &mut self.clocks[one.lane];
        (clock.runs, clock.busy) = (clock.runs + 1, clock.busy + busy);
        if let Some(mechanisms) = mechanisms {
            self.yields.add(&mechanisms, matches!(run.verdict, Verdict::Violation(_)), busy);
        }
        let lane = &mut self.state.lanes[one.lane];
        lane.runs += 1;
        lane.add_pairs(pairs);
        lane.system.add(one.scenario.runtime.identity());
        lane.simulated = lane.simulated.saturating_add(run.end.as_nanos());
        lane.coverage.add(&counted.coverage);
        lane.coverage.evidence.late_faults = Default::default(); // A strategy may renumber the stated faults.
        if self.scenarios[one.lane].keeps_stated_faults() {
            lane.coverage.never_struck.retain(|fault| fault.number <= self.scenarios[one.lane].plan.faults.len());
        }
        count_skipped_faults(&self.scenarios[one.lane], counted, &mut lane.coverage);
        let seed = run.seed.0;
        let mut met_before = None;
        if *deterministic {
            lane.add_example(one, counted);
            match &run.verdict {
                Verdict::Pass => {
                    lane.completed += run.coverage.completed_ops;
                    if let Some(gap) = self.scenarios[one.lane].untested_overload() {
                        gap.add_to(&mut lane.coverage);
                    }
                }
                Verdict::Violation(_) => met_before = Some(self.count_violation(one, &attempt)),
                Verdict::AssumptionExceeded(proof) => {
                    Notice::new(1, seed, proof).add_to(&mut lane.exceeded);
                    let save = || save_excess(&self.scenarios[one.lane], &one.scenario, &attempt, self.cases);
                    lane.excess = lane.excess.take().or_else(save);
                }
                // The set-up meets its requirements, so the hunt itself has made this run idle.
                // That is harmless unless a list needs its result.
                Verdict::Inconclusive(_)
                    if lane.is_set_up && run.diagnosis.missed_requirement && !one.traits.decides_trials =>
                {
                    let reason = "the runs in which the servers were not ready in time for the workload";
                    let remedy = "if they start slowly, write `start = \"ready\"` in [program]";
                    Remark::new(RemarkClass::Gap, "idle-runs", reason, remedy).add_to(&mut lane.coverage);
                }
                Verdict::Inconclusive(Indecision { why, .. })
                    if why.starts_with(NOTHING_CHECKED)
                        && self.scenarios[one.lane].strategy != Strategy::File
                        && run.coverage.faults_acted > 0
                        && !one.traits.decides_trials =>
                {
                    Notice::new(1, seed, why).add_to(&mut lane.starved);
                }
                Verdict::Inconclusive(Indecision { why, abort, .. }) => {
                    Notice { abort: *abort, ..Notice::new(1, seed, why) }.add_to(&mut lane.inconclusive)
                }
            }
        } else {
            match &mut lane.wavering {
                Some(wavering) => wavering.runs += 1,
                None => {
                    let split = one.subject().split(run.seed);
                    lane.wavering = Some(Nondeterminism { runs: 1, first: seed, split });
                }
            }
        }
        self.note_limits(one, &attempt);
        self.state.lanes[one.lane].charge += scheduling::charge(run.coverage.events, met_before);

        // A run that does not repeat shows nothing about its states and sites.
        let diagnosis = &if *deterministic { diagnosis } else { Diagnosis::default() };
        let mut known_failures = self.known_failures(one.lane, one.place);
        known_failures.retain(|property| has_violated(run, property));
        self.state.search_cost += diagnosis.cost;
        if let Some(guide) = &mut self.guides[one.lane] {
            let counted = Counted { prepared: one, run, diagnosis, known_failures: &known_failures };
            guide.learn(&mut self.state.lanes[one.lane], counted);
        }
    }
}
