//! Finds the faults that a failure of programs needs, by runs without the others.
//!
//! Unlike shrinking, this changes nothing but the list of faults and their targets, and so takes
//! about twenty runs.

use std::ops::Range;

use shaketable_reports::{FaultComparison, NeededFaults};
use shaketable_sim::faults::target::Target;
use shaketable_sim::faults::{PlannedFault, Start};
use shaketable_sim::param::{Args, Value};
use shaketable_sim::run::Run;

use super::delta::{self, Reducible};
use super::shrink::{Failing, aims, retry_seed};
use crate::execution::failure::FailureKey;
use crate::execution::run_once::Subject;
use crate::execution::runner::Runner;
use crate::registry::AnyService;
use crate::runtime::Cancelled;
use crate::runtime::executions::Purpose;
use crate::runtime::provenance::Provenance;
use crate::scenario::Scenario;
use crate::trace::active_faults::told_briefly;

/// The size of the comparison that shows faults to be necessary.
#[derive(Clone, Copy)]
pub(crate) struct Rigor {
    /// The failures with the faults that must precede any failure without one. For an irrelevant
    /// fault, each comes first with a probability of at most a half.
    pub(crate) failures: u64,
    /// The most seeds.
    pub(crate) seeds: u64,
}

/// A failure without its unneeded faults.
pub(crate) struct Reduced {
    pub(crate) failing: Failing,
    pub(crate) faults: NeededFaults,
    /// Whether a fault or a target was removed.
    pub(crate) is_smaller: bool,
    /// Whether the budget has ended the search.
    pub(crate) is_cut_short: bool,
    /// The number of experiments.
    pub(crate) runs: u64,
}

/// Describes the faults of a run, none of which has been removed.
pub(crate) fn untested(scenario: &Scenario, run: &Run<AnyService>) -> NeededFaults {
    let effective = run.applied.iter().filter(|fault| fault.acted > 0);
    let remaining = effective.map(|fault| scenario.protocol.node_names.apply(&told_briefly(fault))).collect();
    NeededFaults { remaining, removed: 0, is_minimal: run.applied.is_empty(), comparison: None }
}

/// Removes the faults without which a run still has its failure.
///
/// Removing a fault shifts later events, which can hide a failure that does not depend on it. So
/// a fault is necessary only by a comparison of other seeds with and without it.
pub(crate) fn reduce(
    runner: Runner<'_>,
    scenario: &Scenario,
    (run, failure): (&Run<AnyService>, FailureKey),
    rigor: Rigor,
) -> Reduced {
    let mut search = Search::new(runner, scenario, run, failure);
    search.remove_ineffective();
    delta::minimize(&mut search, delta::Start::Back, usize::MAX);
    let mut comparison = search.compare(rigor);
    let was_cut_short = search.is_cut_short;
    let has_narrowed = search.narrow_targets();
    if has_narrowed && search.len() > 1 {
        comparison = search.compare(rigor);
    } else {
        // The comparison stands, even if there was no time to test each target.
        search.is_cut_short = was_cut_short;
    }

    let is_minimal = search.len() == 0 || comparison.failures >= rigor.failures;
    let Search { current, runs, is_cut_short, .. } = search;
    let removed = run.applied.len().saturating_sub(current.run.applied.len()) as u64;
    let comparison = Some(comparison).filter(|comparison| comparison.seeds > 0);
    let faults = NeededFaults { removed, is_minimal, comparison, ..untested(&current.scenario, &current.run) };
    let is_smaller = removed > 0 || has_narrowed;
    Reduced { failing: current, faults, is_smaller, is_cut_short, runs }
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

/// One run without some of the current faults, or without some targets of one.
#[derive(Clone, PartialEq)]
struct Experiment {
    /// The indices of the faults that stay.
    kept: Vec<usize>,
    /// Whether the faults after the first removed one wait for their milestones again.
    is_aimed: bool,
    /// 0 for the seed of the failing run.
    attempt: u64,
    /// The index of a fault, and its new arguments.
    narrowed: Option<(usize, Args)>,
}

struct Search<'a> {
    current: Failing,
    failure: FailureKey,
    /// The original faults, with the milestones that they followed.
    original: Vec<PlannedFault>,
    provenance: Option<Provenance>,
    /// The experiments on the current faults in which the failure was absent.
    absent: Vec<Experiment>,
    runner: Runner<'a>,
    runs: u64,
    is_cut_short: bool,
}

impl Reducible for Search<'_> {
    fn len(&self) -> usize {
        self.current.run.applied.len()
    }

    fn remove_first(&mut self, chunks: &[Range<usize>]) -> Option<usize> {
        // Most failures need some fault, so a run without any is the last experiment.
        let useful = chunks.iter().enumerate().filter(|(_, chunk)| chunk.len() == 1 || chunk.len() < self.len());
        let (indexes, experiments): (Vec<usize>, Vec<Experiment>) = useful
            .flat_map(|(index, chunk)| self.variations(chunk).into_iter().map(move |one| (index, one)))
            .filter(|(_, experiment)| !self.absent.contains(experiment))
            .unzip();
        self.try_each(&experiments).map(|found| indexes[found])
    }
}

impl<'a> Search<'a> {
    fn new(runner: Runner<'a>, scenario: &Scenario, run: &Run<AnyService>, failure: FailureKey) -> Search<'a> {
        let mut current = Failing::new(scenario, run.clone());
        // Nothing learns from these runs, and recording states is expensive.
        current.scenario.plan.states = false;
        let provenance = if runner.is_spent(0) { None } else { aims(runner, scenario, run) };
        Search {
            failure,
            original: current.scenario.plan.faults.clone(),
            provenance: provenance.filter(Provenance::has_immediate_aims),
            current,
            absent: Vec::new(),
            runner,
            runs: 0,
            is_cut_short: false,
        }
    }

    fn remove_ineffective(&mut self) {
        let kept: Vec<usize> = (0..self.len()).filter(|&index| self.current.run.applied[index].acted > 0).collect();
        if kept.len() < self.len() {
            self.try_each(&[Experiment { kept, is_aimed: false, attempt: 0, narrowed: None }]);
        }
    }

    /// Removes single faults, and compares other seeds with and without each that remains. A
    /// removal can make a fault unneeded that was tested before it, so it starts everything again.
    fn compare(&mut self, rigor: Rigor) -> FaultComparison {
        let mut comparison = FaultComparison::default();
        while self.len() > 0 && comparison.failures < rigor.failures && comparison.seeds < rigor.seeds {
            if comparison.seeds == 0 && delta::remove_chunks(self, 1, delta::Start::Back) {
                continue;
            }
            let all: Vec<usize> = (0..self.len()).collect();
            let experiment = |kept| Experiment { kept, is_aimed: true, attempt: comparison.seeds + 1, narrowed: None };
            let without = |gone: usize| experiment([&all[..gone], &all[gone + 1..]].concat());
            let experiments: Vec<Experiment> = (0..self.len()).rev().map(without).collect();
            if self.try_each(&experiments).is_some() {
                comparison = FaultComparison::default();
                continue;
            }
            let Some(has_failed) = self.fails(experiment(all)) else { break };
            comparison.seeds += 1;
            comparison.failures += u64::from(has_failed);
        }
        comparison
    }

    /// Returns whether an experiment has the failure; `None` if the budget is spent.
    fn fails(&mut self, experiment: Experiment) -> Option<bool> {
        let is_allowed = !self.is_cut_short && !self.runner.is_spent(self.runs);
        let result = is_allowed.then(|| self.run(&experiment).ok()).flatten();
        self.runs += u64::from(result.is_some());
        self.is_cut_short |= result.is_none();
        result.map(|failing| failing.is_some())
    }

    /// Removes the unneeded targets of each fault. Returns whether any was removed.
    fn narrow_targets(&mut self) -> bool {
        let (mut index, mut has_narrowed) = (0, false);
        while let Some(fault) = self.current.scenario.plan.faults.get(index) {
            let kept: Vec<usize> = (0..self.len()).collect();
            let experiment =
                |args| Experiment { kept: kept.clone(), is_aimed: false, attempt: 0, narrowed: Some((index, args)) };
            let experiments: Vec<Experiment> = narrower(fault).into_iter().map(experiment).collect();
            match self.try_each(&experiments) {
                Some(_) => has_narrowed = true,
                None => index += 1,
            }
        }
        has_narrowed
    }

    fn variations(&self, chunk: &Range<usize>) -> Vec<Experiment> {
        let kept: Vec<usize> = (0..self.len()).filter(|index| !chunk.contains(index)).collect();
        let experiment = |is_aimed| Experiment { kept: kept.clone(), is_aimed, attempt: 0, narrowed: None };
        let mut all = vec![experiment(false)];
        let aimed = experiment(true);
        let waits = |fault: &PlannedFault| !matches!(fault.start, Start::At(_));
        all.extend(self.scenario_of(&aimed).plan.faults.iter().any(waits).then_some(aimed));
        all
    }

    fn scenario_of(&self, experiment: &Experiment) -> Scenario {
        let mut scenario = self.current.scenario.clone();
        let mut all = std::mem::take(&mut scenario.plan.faults);
        if let Some((index, args)) = &experiment.narrowed {
            all[*index].args = args.clone();
        }
        scenario.plan.faults = experiment.kept.iter().map(|&index| all[index].clone()).collect();
        if let Some(provenance) = self.provenance.as_ref().filter(|_| experiment.is_aimed) {
            let unchanged = experiment.kept.iter().enumerate().take_while(|(position, index)| position == *index);
            let first = if experiment.attempt == 0 { unchanged.count() } else { 0 };
            provenance.aim(&mut scenario.plan.faults[first..], &self.original, experiment.attempt);
        }
        scenario
    }

    /// Runs an experiment. Returns it if it has the same failure.
    fn run(&self, experiment: &Experiment) -> Result<Option<Failing>, Cancelled> {
        let scenario = self.scenario_of(experiment);
        if !scenario.misfits(&scenario.config, &scenario.plan).is_empty() {
            return Ok(None);
        }
        let seeds_per_startup = scenario.runtime.seeds_per_startup(&scenario.config);
        let seed = retry_seed(self.current.run.seed, experiment.attempt, seeds_per_startup);
        let outcome = self.runner.outcome(Subject::own(&scenario), seed, Purpose::Removal)?;
        Ok(self.failure.matches(&outcome).then(|| Failing::new(&scenario, outcome.run)))
    }

    /// Keeps the first of these experiments that fails, and returns its index.
    fn try_each(&mut self, experiments: &[Experiment]) -> Option<usize> {
        let allowed = self.runner.budget.runs.saturating_sub(self.runs).min(experiments.len() as u64);
        let (taken, found) = self.runner.first(allowed as usize, |index| self.run(&experiments[index]));
        self.runs += taken as u64;
        let Some(failing) = found else {
            self.absent.extend_from_slice(&experiments[..taken]);
            self.is_cut_short |= taken < experiments.len();
            return None;
        };
        self.current = failing;
        self.absent.clear();
        Some(taken - 1)
    }
}
