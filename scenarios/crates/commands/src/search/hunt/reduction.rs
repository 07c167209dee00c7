//! Removes the unneeded faults from the cases of programs, with a quarter of the work so far.
//!
//! The removals advance between two rounds. One whose finding would be unclear without it begins
//! right after the announcement, and later ones repay that advance. Their progress is not stored,
//! so a resumed hunt starts each again from its saved case.

use std::time::{Duration, Instant};

use shaketable_core::cases::case_format::{render, render_minimal};
use shaketable_core::execution::repetition::{Attempt, Restore};
use shaketable_core::execution::run_once::Subject;
use shaketable_core::execution::runner::{Budget, Runner};
use shaketable_core::runtime::Cancelled;
use shaketable_core::runtime::executions::Purpose;
use shaketable_core::scenario::Scenario;
use shaketable_core::scenario::files::read;
use shaketable_core::sweep::confirmation::Start;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::Span;
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::Run;
use shaketable_verdicts::classes::Certainty;
use shaketable_verdicts::necessity::Rigor;

use super::state::{Evidence, Find, Kept};
use super::{Event, Hunt, ledger};
use crate::search::necessary::{Reduced, Removal};
use crate::search::shrink::Failing;

/// All other work costs at least this many times as much as the removals.
const SEARCH_SHARE: u64 = 3;

/// Leaves budget for other failures if one needs many faults.
const MAX_RUNS_PER_CASE: u64 = 40;

/// The most runs by which a removal gets ahead of its share.
const MAX_EARLY_RUNS: u64 = 16;

const RIGOR: Rigor = Rigor { failures: 4, seeds: 12 };

/// An idle period costs nothing, but the run without its pause would simulate all of that time.
pub(super) fn is_affordable(run: &Run<AnyService>) -> bool {
    const LONGEST_PAUSE: Span = Span::secs(600);
    !run.applied.iter().any(|fault| fault.kind == "pause" && fault.lasting > Some(LONGEST_PAUSE))
}

/// Returns whether the search can wait for the removal of a failure. An experiment that passes
/// runs to the end of its scenario, which may be much later than the failure.
pub(super) fn is_quick(scenario: &Scenario, run: &Run<AnyService>) -> bool {
    const LONGEST_REST: Span = Span::secs(60);
    scenario.plan.duration <= Span::nanos(run.end.as_nanos()) + LONGEST_REST
}

/// The removals of this start of the hunt.
#[derive(Default)]
pub(super) struct Removals {
    /// Each with the present case of its finding.
    active: Vec<(Evidence, Removal)>,
    /// The cases of the new findings whose removals do not wait for their share.
    pub(super) urgent: Vec<Evidence>,
    pub(super) elapsed: Duration,
}

impl Removals {
    pub(super) fn begin(&mut self, runner: Runner<'_>, find: &Find, scenario: &Scenario, attempt: &Attempt) {
        self.active.retain(|(case, _)| *case != find.kept.evidence);
        if let Some((failure, faults)) =
            attempt.failure().filter(|_| find.is_removal_due).zip(find.kept.faults.as_ref())
        {
            let removal = Removal::new(runner, scenario, (&attempt.run, failure), RIGOR).after(faults);
            self.active.push((find.kept.evidence.clone(), removal));
        }
    }
}

impl Hunt<'_> {
    /// Begins the removals that an earlier start has left. The cache has the runs of their cases.
    pub(super) fn resume_removals(&mut self, runner: Runner<'_>) {
        for find in self.state.finds.iter().filter(|find| find.is_removal_due) {
            if let Evidence::Case(name) = &find.kept.evidence
                && let Ok(case) = read(&self.store.folder.join(name), &self.cases.tables, false)
                && let Ok(outcome) = runner.outcome(Subject::own(&case), Seed(find.kept.seed), Purpose::Report)
            {
                self.removals.begin(runner, find, &case, &outcome.into());
            }
        }
    }

    fn finding_of(&self, case: &Evidence) -> Option<usize> {
        self.state.finds.iter().position(|find| find.is_removal_due && find.kept.evidence == *case)
    }

    /// Runs the next experiments of a removal, up to a limit, and counts their cost.
    fn advance(&mut self, runner: Runner<'_>, removal: &mut Removal, limit: u64) {
        let (runs, cost) = (removal.runs(), removal.cost());
        removal.advance(Runner::new(Budget { runs: limit, ..runner.budget }));
        self.state.removal_runs += removal.runs() - runs;
        self.state.removal_cost += removal.cost() - cost;
    }

    /// Removes the faults that the urgent findings do not need in their own seeds.
    pub(super) fn reduce_urgent(&mut self, runner: Runner<'_>) {
        let began = Instant::now();
        for case in std::mem::take(&mut self.removals.urgent) {
            // It may have been withdrawn or replaced. The final report has any that remains.
            let position = self.removals.active.iter().position(|(own, _)| *own == case);
            let Some((position, index)) = position.zip(self.finding_of(&case)) else { continue };
            let (_, mut removal) = self.removals.active.remove(position);
            let announced = self.state.finds[index].clone();
            (self.watch)(Event::Reducing);
            while !removal.is_comparing() && removal.runs() < MAX_EARLY_RUNS && !runner.is_over() {
                let limit = MAX_EARLY_RUNS - removal.runs();
                self.advance(runner, &mut removal, limit);
            }
            if self.save_reduction(runner, index, &removal).is_ok() {
                self.state.finds[index].is_removal_due = !removal.has_ended();
            }
            if !removal.has_ended() {
                self.removals.active.insert(position, (self.state.finds[index].kept.evidence.clone(), removal));
            }
            let index = self.remove_superseded(index);
            self.announced.push(self.state.finds[index].kept.evidence.clone());
            (self.watch)(Event::Reduced(&announced, &self.state.finds[index]));
            self.report_progress();
        }
        self.removals.elapsed += began.elapsed();
    }

    /// Spends the share of the removals. Those that can still shorten their cases come first.
    pub(super) fn remove_faults(&mut self, runner: Runner<'_>) {
        let began = Instant::now();
        while !runner.is_over() {
            let active = &mut self.removals.active;
            let rank = |&index: &usize| (active[index].1.is_comparing(), active[index].1.cost());
            let Some(next) = (0..active.len()).min_by_key(rank) else { break };
            let (case, mut removal) = active.remove(next);
            let Some(index) = self.finding_of(&case) else { continue };

            let share = (self.state.search_cost / SEARCH_SHARE).saturating_sub(self.state.removal_cost);
            let affordable = (share / removal.cost_of_run()).min(MAX_RUNS_PER_CASE - removal.runs());
            let was_comparing = removal.is_comparing();
            self.advance(runner, &mut removal, affordable);

            let has_ended = removal.has_ended() || removal.runs() == MAX_RUNS_PER_CASE;
            let needs_saving = has_ended || (removal.is_comparing() && !was_comparing);
            if needs_saving && self.save_reduction(runner, index, &removal).is_ok() {
                self.state.finds[index].is_removal_due = !has_ended;
            }
            if !has_ended {
                self.removals.active.insert(next, (self.state.finds[index].kept.evidence.clone(), removal));
            }
            self.remove_superseded(index);
            if affordable == 0 {
                break;
            }
        }
        self.removals.elapsed += began.elapsed();
    }

    /// Saves what the unfinished removals have achieved.
    pub(super) fn end_removals(&mut self, runner: Runner<'_>) {
        for (case, removal) in std::mem::take(&mut self.removals.active) {
            if let Some(index) = self.finding_of(&case).filter(|_| removal.runs() > 0)
                && self.save_reduction(runner, index, &removal).is_ok()
            {
                self.remove_superseded(index);
            }
        }
    }

    /// Saves a reduced run in place of a finding's case. If that fails, the case stays.
    fn save_reduction(&mut self, runner: Runner<'_>, index: usize, removal: &Removal) -> Result<(), Cancelled> {
        let Reduced { failing: Failing { scenario, run }, faults, .. } = removal.result();
        let Find { kept: original, signature, .. } = &mut self.state.finds[index];
        let certainty =
            original.needs.certainty.max(if removal.is_comparing() { Certainty::Likely } else { Certainty::Unknown });
        if original.is_of(&run) && !faults.is_minimal {
            (original.faults, original.needs.certainty) = (Some(faults), certainty);
            return Ok(());
        }
        let (original, signature, digest) = (original.clone(), signature.clone(), run.digest);
        let mut attempt = Attempt { run, deterministic: true, restore: Restore::Unchecked };
        self.cases.confirm(runner.until_interrupt(), &scenario, &mut attempt)?;
        if !attempt.deterministic || attempt.run.digest != digest {
            return Ok(());
        }

        let render = if faults.is_minimal { render_minimal } else { render };
        let certainty = if faults.is_minimal { Certainty::Necessary } else { certainty };
        let evidence = self.save_run(&scenario, &attempt.run, &signature, render, Start::Boot);
        let mut kept = Kept {
            faults: Some(faults),
            trial: original.trial,
            ..Kept::new(&scenario, &attempt.run, evidence, certainty)
        };
        let Evidence::Case(saved) = &kept.evidence else { return Ok(()) };
        // The name of a case contains its seed.
        if let Evidence::Case(name) = &original.evidence
            && kept.seed == original.seed
            && ledger::replace(&self.store.folder, name, saved)
        {
            kept.evidence = original.evidence;
        }
        self.replace_kept(index, kept);
        self.save_state_early();
        Ok(())
    }
}
