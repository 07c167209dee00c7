//! Removes the unneeded faults from each new case of programs, within a quarter of the budget.

use std::time::{Duration, Instant};

use shaketable_reports::Side;
use shaketable_sim::run::Run;

use super::state::{Evidence, Kept};
use super::{Budget, Hunt, ledger};
use crate::cases::case_format::{render, render_minimal};
use crate::execution::run_once::{Attempt, Subject};
use crate::registry::AnyService;
use crate::scenario::Scenario;
use crate::search::necessary::{Reduced, reduce};
use crate::search::shrink::{self, Failing};

/// The search makes at least this many runs, or takes this many times as long, for each removal.
const SEARCH_SHARE: u32 = 3;

/// Leaves budget for other failures if one needs many faults.
const MAX_RUNS_PER_CASE: u64 = 40;

const OTHER_SEEDS: u64 = 1;

/// The cases that wait for their reduction, and its cost in this start of the hunt.
#[derive(Default)]
pub(crate) struct Reductions {
    /// Each with the name of its file.
    pending: Vec<(String, Failing)>,
    /// `None` if the hunt has no time limit.
    time_limit: Option<Duration>,
    pub(crate) elapsed: Duration,
}

impl Reductions {
    pub(super) fn set_deadline(&mut self, deadline: Option<Instant>) {
        let lasting = deadline.map(|deadline| deadline.saturating_duration_since(Instant::now()));
        self.time_limit = lasting.map(|lasting| lasting / (SEARCH_SHARE + 1));
    }

    /// Notes a case that has just been saved.
    pub(super) fn add(&mut self, kept: &Kept, scenario: &Scenario, run: &Run<AnyService>) {
        if let (Evidence::Case(name), Some(faults)) = (&kept.evidence, &kept.faults)
            && !faults.is_minimal
        {
            self.pending.push((name.clone(), Failing { scenario: scenario.clone(), run: run.clone() }));
        }
    }

    pub(super) fn is_due(&self) -> bool {
        !self.pending.is_empty()
    }
}

impl Hunt<'_> {
    /// Reduces the pending cases. `run_time` is the duration of the run that has found them.
    pub(super) fn reduce_cases(&mut self, budget: &Budget<'_>, run_time: Duration) {
        for (name, failing) in std::mem::take(&mut self.reductions.pending) {
            let began = Instant::now();
            let allowed = budget.runs.map_or(u64::MAX, |runs| runs / u64::from(SEARCH_SHARE));
            // The last experiment may end after the deadline, and one more run confirms the result.
            let runs = allowed.saturating_sub(self.state.removal_runs + 1).min(MAX_RUNS_PER_CASE);
            let reserved = self.reductions.elapsed + 2 * run_time;
            let own_deadline = self.reductions.time_limit.map(|limit| began + limit.saturating_sub(reserved));
            let deadline = own_deadline.into_iter().chain(budget.deadline).min();

            let share = shrink::Budget { runs, deadline, threads: budget.threads, stop: budget.stop };
            let reduced = reduce(&failing.scenario, &failing.run, OTHER_SEEDS, share);
            self.state.removal_runs += reduced.runs;
            if reduced.faults.is_minimal || reduced.is_smaller {
                self.state.removal_runs += 1;
                self.replace_case(&name, reduced);
            }
            self.reductions.elapsed += began.elapsed();
        }
    }

    /// Saves a reduced case in place of its original. If that fails, the original stays.
    fn replace_case(&mut self, name: &str, reduced: Reduced) {
        let Reduced { failing: Failing { scenario, run }, faults, .. } = reduced;
        let original = Evidence::Case(name.to_owned());
        let Some(index) = self.state.finds.iter().position(|find| find.kept.evidence == original) else { return };
        let signature = self.state.finds[index].signature.clone();
        let mut attempt = Attempt { run, deterministic: true, abort: None, relies_on_snapshot: false };
        self.cases.confirm(&scenario, &mut attempt, &signature);
        if !attempt.deterministic {
            return;
        }

        let subject = Subject { scenario: &scenario, side: Side::Own };
        let render = if faults.is_minimal { render_minimal } else { render };
        let kept = self.save_run(subject, &attempt.run, &signature, render);
        let Evidence::Case(saved) = &kept.evidence else { return };
        let find = &mut self.state.finds[index];
        // The name of a case contains its seed.
        let has_old_name = kept.seed == find.kept.seed && ledger::replace(&self.store.folder, name, saved);
        if !has_old_name {
            ledger::remove(&self.store.folder, name);
        }
        let evidence = if has_old_name { original } else { kept.evidence.clone() };
        find.kept = Kept { evidence, faults: Some(faults), ..kept };
    }
}
