//! Executes the search for the faults that a failure of programs needs.
//!
//! Unlike shrinking, this changes nothing but the list of faults and their targets, and so takes
//! about twenty runs.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use shaketable_core::execution::failure::FailureKey;
use shaketable_core::execution::run_once::Subject;
use shaketable_core::execution::runner::{Budget, Runner};
use shaketable_core::runtime::Cancelled;
use shaketable_core::runtime::executions::{Purpose, cost_of};
use shaketable_core::runtime::provenance::Provenance;
use shaketable_core::scenario::Scenario;
use shaketable_core::trace::active_faults::told_briefly;
use shaketable_sim::check::Verdict;
use shaketable_sim::faults::{InjectedFault, PlannedFault};
use shaketable_sim::param::target::Target;
use shaketable_sim::param::{Args, Value};
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::Run;
use shaketable_text::{FaultComparison, NeededFaults};
use shaketable_verdicts::necessity::{Batch, Conclusion, Experiment, Fault, Necessity, Reproduced, Rigor, Timing};

use super::shrink::{Failing, aims, retry_seed};

/// A failure without its unneeded faults.
pub(crate) struct Reduced {
    pub(crate) failing: Failing,
    pub(crate) faults: NeededFaults,
    /// Whether a fault or a target was removed.
    pub(crate) is_smaller: bool,
    /// Whether the budget has ended the search.
    pub(crate) is_cut_short: bool,
}

/// Returns the effective faults of a run, except those after its violation.
pub(crate) fn suspects(run: &Run<AnyService>) -> impl Iterator<Item = &InjectedFault> {
    let end = if let Verdict::Violation(violation) = &run.verdict { violation.at } else { run.end };
    run.applied.iter().filter(move |fault| fault.acted > 0 && fault.at <= end)
}

/// Describes the faults of a run, none of which has been removed.
pub(crate) fn untested(scenario: &Scenario, run: &Run<AnyService>) -> NeededFaults {
    let remaining = suspects(run).map(|fault| scenario.protocol.node_names.apply(&told_briefly(fault))).collect();
    NeededFaults { remaining, removed: 0, is_minimal: run.applied.is_empty(), comparison: None }
}

/// Removes the faults without which a run still has its failure.
pub(crate) fn reduce(
    runner: Runner<'_>,
    scenario: &Scenario,
    (run, failure): (&Run<AnyService>, FailureKey),
    rigor: Rigor,
) -> Reduced {
    let mut removal = Removal::new(runner, scenario, (run, failure), rigor);
    while !removal.has_ended() && !runner.is_spent(removal.runs) {
        removal.advance(Runner::new(Budget { runs: runner.budget.runs - removal.runs, ..runner.budget }));
    }
    removal.result()
}

/// A search for the necessary faults that can pause after any experiment.
pub(crate) struct Removal {
    search: Search,
    necessity: Necessity,
    /// The number of experiments of the next batch that have run.
    done: usize,
    runs: u64,
    cost: u64,
    /// The faults that an earlier search has removed from the run.
    removed_before: u64,
}

impl Removal {
    pub(crate) fn new(
        runner: Runner<'_>,
        scenario: &Scenario,
        (run, failure): (&Run<AnyService>, FailureKey),
        rigor: Rigor,
    ) -> Removal {
        let mut current = Failing::new(scenario, run.clone());
        // Nothing learns from these runs, and recording states is expensive.
        current.scenario.plan.states = false;
        let provenance = if runner.is_spent(0) { None } else { aims(runner, scenario, run) }.unwrap_or_default();
        let search = Search { original: current.scenario.plan.faults.clone(), current, failure, provenance };
        Removal {
            necessity: Necessity::new(search.faults(), rigor),
            search,
            done: 0,
            runs: 0,
            cost: 0,
            removed_before: 0,
        }
    }

    /// Counts the faults that an earlier search has removed too.
    pub(crate) fn after(self, earlier: &NeededFaults) -> Removal {
        Removal { removed_before: earlier.removed, ..self }
    }

    pub(crate) fn runs(&self) -> u64 {
        self.runs
    }

    pub(crate) fn cost(&self) -> u64 {
        self.cost
    }

    /// Estimates the cost of the next experiment. One that passes runs for longer than the failure.
    pub(crate) fn cost_of_run(&self) -> u64 {
        cost_of(&self.search.current.run).max(self.cost / self.runs.max(1))
    }

    pub(crate) fn has_ended(&self) -> bool {
        self.necessity.next().is_none()
    }

    /// Returns whether no single fault can be removed in the present seed.
    pub(crate) fn is_comparing(&self) -> bool {
        let compares = |next: &Experiment| next.attempt > 0 || next.narrowed.is_some();
        self.necessity.next().is_none_or(|batch| batch.experiments.iter().all(compares))
    }

    /// Runs as much of the next batch as the budget allows.
    pub(crate) fn advance(&mut self, runner: Runner<'_>) {
        let Some(Batch { experiments, is_reduction }) = self.necessity.next() else { return };
        let rest = &experiments[self.done..];
        let costs = Vec::from_iter((0..runner.budget.runs.min(rest.len() as u64)).map(|_| AtomicU64::new(0)));
        let (taken, found) = runner.first(costs.len(), |index| self.search.run(runner, &rest[index], &costs[index]));
        self.done += taken;
        self.runs += taken as u64;
        self.cost += costs[..taken].iter().map(|cost| cost.load(Relaxed)).sum::<u64>();
        let has_failed = found.is_some();
        match found {
            Some(failing) if is_reduction => self.search.current = failing,
            None if taken < rest.len() => return,
            _ => {}
        }
        let index = std::mem::take(&mut self.done) - 1;
        self.necessity.record(has_failed.then(|| Reproduced { index, faults: self.search.faults() }));
    }

    pub(crate) fn result(&self) -> Reduced {
        let Conclusion { is_minimal, seeds, failures, has_narrowed, is_cut_short } = self.necessity.conclusion();
        let Failing { scenario, run } = &self.search.current;
        let removed = self.search.original.len().saturating_sub(run.applied.len()) as u64;
        let comparison = (seeds > 0).then_some(FaultComparison { seeds, failures });
        let faults =
            NeededFaults { removed: self.removed_before + removed, is_minimal, comparison, ..untested(scenario, run) };
        let failing = Failing { scenario: scenario.clone(), run: run.clone() };
        Reduced { failing, faults, is_smaller: removed > 0 || has_narrowed, is_cut_short }
    }
}

/// Returns a fault with fewer of its targets: each half of them, and then all but one.
fn narrower(fault: &PlannedFault) -> Vec<Args> {
    let mut all = Vec::new();
    for param in fault.kind.params {
        let Some(Value::Target(Target::Each(targets))) = fault.args.get(param.name) else { continue };
        let (first, second) = targets.split_at(targets.len() / 2);
        let all_but_one = (0..targets.len()).map(|index| [&targets[..index], &targets[index + 1..]].concat());
        for mut subset in [first.to_vec(), second.to_vec()].into_iter().chain(all_but_one) {
            let target = match subset.len() {
                0 => continue,
                1 => subset.remove(0),
                _ => Target::Each(subset),
            };
            let mut args = fault.args.clone();
            args.set(param.name, Value::Target(target));
            if args != fault.args && !all.contains(&args) {
                all.push(args);
            }
        }
    }
    all
}

struct Search {
    current: Failing,
    failure: FailureKey,
    /// The original faults, to which the aims of the provenance refer.
    original: Vec<PlannedFault>,
    provenance: Provenance,
}

impl Search {
    fn faults(&self) -> Vec<Fault> {
        let both = self.current.scenario.plan.faults.iter().zip(&self.current.run.applied);
        let faults = both.map(|(planned, injected)| Fault {
            has_acted: injected.acted > 0,
            is_aimed: self.provenance.at_first_event(planned, &self.original).is_some(),
            narrowings: narrower(planned).len(),
        });
        faults.collect()
    }

    fn scenario_of(&self, experiment: &Experiment) -> Scenario {
        let mut scenario = self.current.scenario.clone();
        let mut all = std::mem::take(&mut scenario.plan.faults);
        if let Some((index, narrowing)) = experiment.narrowed {
            all[index].args = narrower(&all[index]).swap_remove(narrowing);
        }
        let mut kept: Vec<PlannedFault> = experiment.kept.iter().map(|&index| all[index].clone()).collect();
        match experiment.timing {
            Timing::Recorded => {}
            Timing::AimedFrom(first) => self.provenance.aim(&mut kept[first..], &self.original, experiment.attempt),
            Timing::FirstEvent => {
                kept = kept.iter().filter_map(|fault| self.provenance.at_first_event(fault, &self.original)).collect();
            }
        }
        scenario.plan.faults = kept;
        scenario
    }

    /// Runs an experiment, and notes its cost. Returns it if it has the same failure.
    fn run(&self, runner: Runner<'_>, experiment: &Experiment, cost: &AtomicU64) -> Result<Option<Failing>, Cancelled> {
        let scenario = self.scenario_of(experiment);
        if !scenario.misfits(&scenario.config, &scenario.plan).is_empty() {
            return Ok(None);
        }
        let seeds_per_startup = scenario.runtime.seeds_per_startup(&scenario.config);
        let seed = retry_seed(self.current.run.seed, experiment.attempt, seeds_per_startup);
        let outcome = runner.outcome(Subject::own(&scenario), seed, Purpose::Removal)?;
        cost.store(outcome.diagnosis.cost, Relaxed);
        Ok(self.failure.matches(&outcome).then(|| Failing::new(&scenario, outcome)))
    }
}
