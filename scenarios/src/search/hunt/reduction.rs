//! Removes the unneeded faults from each new case of programs, within a quarter of the budget.

use shaketable_verdicts::necessity::Rigor;

use std::sync::Arc;
use std::time::{Duration, Instant};

use super::finds::needs_removal;
use super::prepared::{Finished, PreparedRun};
use super::state::{Evidence, Kept};
use super::{Hunt, ledger};
use crate::cases::case_format::{render, render_minimal};
use crate::execution::repetition::{Attempt, Restore};
use crate::execution::runner::{Budget, Runner};
use crate::runtime::Cancelled;
use crate::search::necessary::{Reduced, reduce};
use crate::search::shrink::Failing;

/// The search makes at least this many runs, or takes this many times as long, for each removal.
const SEARCH_SHARE: u32 = 3;

/// Leaves budget for other failures if one needs many faults.
const MAX_RUNS_PER_CASE: u64 = 40;

const RIGOR: Rigor = Rigor { failures: 4, seeds: 12 };

/// The time for removals in this start of the hunt.
#[derive(Default)]
pub(super) struct RemovalTime {
    /// `None` if the hunt has no time limit.
    limit: Option<Duration>,
    pub(super) elapsed: Duration,
}

impl RemovalTime {
    pub(super) fn until(deadline: Option<Instant>) -> RemovalTime {
        let lasting = deadline.map(|deadline| deadline.saturating_duration_since(Instant::now()));
        RemovalTime { limit: lasting.map(|lasting| lasting / (SEARCH_SHARE + 1)), elapsed: Duration::ZERO }
    }
}

impl Hunt<'_> {
    /// Reduces the case of a finding, if that was saved from this run and is still due.
    pub(super) fn reduce_saved_case(
        &mut self,
        runner: Runner<'_>,
        index: usize,
        one: &PreparedRun<'_>,
        finished: &Finished,
    ) -> Result<(), Cancelled> {
        let (find, run) = (&self.state.finds[index], &finished.attempt.run);
        if find.is_removal_due && find.kept.is_of(run) {
            self.reduce(runner, index, one, &finished.attempt, finished.busy)?;
            self.state.finds[index].is_removal_due = false;
            self.save_state_early();
        }
        Ok(())
    }

    /// Reduces a run that is simpler than the case of its failure. The failure is safe already, so
    /// only the result needs a confirmation.
    pub(super) fn replace_with_reduction(
        &mut self,
        runner: Runner<'_>,
        one: &PreparedRun<'_>,
        attempt: &Attempt,
    ) -> Result<(), Cancelled> {
        match self.replaced_by(one, attempt) {
            Some(index) if !self.state.finds[index].expected && needs_removal(&one.scenario, &attempt.run) => {
                self.reduce(runner, index, one, attempt, self.clocks[one.lane].mean())
            }
            _ => Ok(()),
        }
    }

    /// Removes faults from a run, and makes the result the case of a finding. An interrupt leaves
    /// the state unchanged. `run_time` is reserved for the confirmation.
    fn reduce(
        &mut self,
        runner: Runner<'_>,
        index: usize,
        one: &PreparedRun<'_>,
        attempt: &Attempt,
        run_time: Duration,
    ) -> Result<(), Cancelled> {
        let Some(failure) = attempt.failure() else { return Ok(()) };
        // The search pauses, so that the removal can use its threads and snapshots.
        let pause = Arc::clone(&self.pause);
        let _paused = pause.write();
        let began = Instant::now();
        // One more run confirms the result.
        let allowed = (runner.budget.runs / u64::from(SEARCH_SHARE)).saturating_sub(self.state.removal_runs + 1);
        let reserved = self.removal_time.elapsed + run_time;
        let own_deadline = self.removal_time.limit.map(|limit| began + limit.saturating_sub(reserved));
        let deadline = own_deadline.into_iter().chain(runner.budget.deadline).min();

        let share = Runner::new(Budget { runs: allowed.min(MAX_RUNS_PER_CASE), deadline, ..runner.budget });
        let reduced = reduce(share, &one.scenario, (&attempt.run, failure), RIGOR);
        let is_better = reduced.faults.is_minimal || reduced.is_smaller;
        let runs = reduced.runs + u64::from(is_better);
        let result = match is_better {
            _ if runner.is_interrupted() => Err(Cancelled),
            true => self.replace_case(runner.until_interrupt(), index, reduced),
            false => {
                let kept = &mut self.state.finds[index].kept;
                if kept.is_of(&attempt.run) {
                    kept.faults = Some(reduced.faults);
                }
                Ok(())
            }
        };
        self.removal_time.elapsed += began.elapsed();
        result.map(|()| self.state.removal_runs += runs)
    }

    /// Saves a reduced run in place of a finding's case. If that fails, the case stays.
    fn replace_case(&mut self, runner: Runner<'_>, index: usize, reduced: Reduced) -> Result<(), Cancelled> {
        let Reduced { failing: Failing { scenario, run }, faults, .. } = reduced;
        let signature = self.state.finds[index].signature.clone();
        let digest = run.digest;
        let mut attempt = Attempt {
            run,
            deterministic: true,
            abort: None,
            missed_requirement: false,
            cause: None,
            restore: Restore::Unchecked,
        };
        self.cases.confirm(runner, &scenario, &mut attempt)?;
        if !attempt.deterministic || attempt.run.digest != digest {
            return Ok(());
        }

        let render = if faults.is_minimal { render_minimal } else { render };
        let mut kept = Kept { faults: Some(faults), ..self.save_run(&scenario, &attempt.run, &signature, render) };
        let Evidence::Case(saved) = &kept.evidence else { return Ok(()) };
        let original = &self.state.finds[index].kept;
        // The name of a case contains its seed.
        if let Evidence::Case(name) = &original.evidence
            && kept.seed == original.seed
            && ledger::replace(&self.store.folder, name, saved)
        {
            kept.evidence = original.evidence.clone();
        }
        self.replace_kept(index, kept);
        Ok(())
    }
}
