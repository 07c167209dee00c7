//! The progress of a hunt through the patterns of a scenario.

use std::ops::Range;

use serde::{Deserialize, Serialize};
use shaketable_core::runtime::Driver;
use shaketable_core::runtime::keys::clock_readers;
use shaketable_core::scenario::Scenario;
use shaketable_core::scenario::generator::OPERATOR_COMMAND;
use shaketable_core::sweep::shard::Shard;
use shaketable_sim::base::id::{Endpoint, NodeId};
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::check::Verdict;
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::Run;
use shaketable_sim::spec::Spec;
use shaketable_sim::spec::history::Outcome;
use shaketable_text::PatternResult;
use shaketable_verdicts::classes::Classes;
use shaketable_verdicts::trials::{List, Observation, State};

use super::trial_result::{self, TrialRun, observe};
use crate::generator::patterns::is_brief;
use crate::generator::patterns::list::pattern_list;
use crate::generator::{PatternTrial, Profile, has_deadlines};

#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct PatternList {
    /// In the order of their first runs.
    trials: List<PatternTrial>,
    /// The properties that fail even without faults, and so say nothing about a pattern.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    ignored: Vec<String>,
    /// The cost of each trial so far. Those of a pack share its cost equally.
    costs: Vec<u64>,
    /// When `during` ends without faults.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    end_of_load: Option<Instant>,
}

/// The order of the open trials.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Urgency {
    /// Until the cause of a failed pack is known, it may fail the next one too.
    Suspect,
    FirstPass,
    Untried,
    /// A pack has injected it, but has not decided it.
    Repetition,
    /// It would probably repeat a known failure.
    Postponed,
}

/// Names a trial in reports.
pub(super) fn label(scenario: &Scenario, PatternTrial { pattern, target, .. }: &PatternTrial) -> String {
    if target == "all" { pattern.clone() } else { format!("{}: {pattern}", scenario.protocol.node_names.apply(target)) }
}

/// Returns when `during` has ended. Later faults meet an idle system.
fn end_of_load(scenario: &Scenario, run: &Run<AnyService>) -> Option<Instant> {
    let Outcome::Ok { returned, .. } = run.history.first()?.outcome else { return None };
    has_deadlines(scenario).then_some(returned.at)
}

/// Returns whether the clients have read something within a period.
fn has_check_in(period: &Range<Instant>, ran: TrialRun<'_>) -> bool {
    let has_reads = ran.run.history.iter().any(|operation| AnyService::is_read(&operation.op));
    let mut checks = ran.run.history.iter().filter(|operation| !has_reads || AnyService::is_read(&operation.op));
    ran.scenario.runtime.driver() == Driver::Clients
        && checks.any(|check| {
            check.invoked.at >= period.start
                && matches!(check.outcome, Outcome::Ok { returned, .. } if returned.at <= period.end)
        })
}

impl PatternList {
    /// Takes the run without faults, and the properties that it has violated.
    pub(super) fn new(
        scenario: &Scenario,
        run: &Run<AnyService>,
        profile: &Profile,
        ignored: Vec<String>,
    ) -> PatternList {
        let is_idle = |node: &NodeId| run.messages.iter().all(|sent| sent.to != Endpoint::Node(*node));
        let idle = Vec::from_iter(NodeId::all(scenario.plan.nodes).filter(is_idle));
        let trials = pattern_list(scenario, profile, &idle).into_iter().collect();
        PatternList { trials, ignored, costs: Vec::new(), end_of_load: end_of_load(scenario, run) }
    }

    /// Returns a new list without the patterns that need long runs. Of the first trials, those with
    /// a single fault come first.
    pub(super) fn brief(self, scenario: &Scenario) -> PatternList {
        let trials = self.trials.all().iter().map(|(trial, _)| trial).filter(|trial| is_brief(scenario, trial));
        let (first, others): (Vec<_>, Vec<_>) =
            trials.cloned().partition(|trial| trial.is_first && trial.is_packable());
        PatternList { trials: first.into_iter().chain(others).collect(), ..self }
    }

    pub(super) fn len(&self) -> usize {
        self.trials.all().len()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.trials.all().is_empty()
    }

    /// Returns one of the tolerated patterns. Consecutive numbers select them in turn.
    pub(super) fn tolerated(&self, number: u64) -> Option<&PatternTrial> {
        let tolerated = || self.trials.at(&[State::Tolerated]);
        tolerated().nth(number.checked_rem(tolerated().count() as u64)? as usize)
    }

    pub(super) fn has_suspects(&self) -> bool {
        self.trials.at(&[State::Suspected]).next().is_some()
    }

    pub(super) fn end_of_load(&self) -> Instant {
        self.end_of_load.unwrap_or(Instant::MAX)
    }

    /// Returns the patterns that a shard has yet to decide.
    pub(super) fn pending(&self, shard: Shard) -> impl Iterator<Item = &(PatternTrial, State)> {
        let own = self.trials.all().iter().enumerate().filter(move |(index, _)| shard.owns(*index));
        own.map(|(_, entry)| entry).filter(|(_, state)| state.is_open())
    }

    /// Returns whether a trial would probably repeat a known failure. A class that fails on a
    /// database may show another defect on a cache, so it must have failed on the same target.
    fn is_redundant(&self, trial: &PatternTrial, failing: &[Classes]) -> bool {
        let has_failed_there = |class: Classes| {
            let mut failed = self.trials.at(&[State::Failed]);
            trial.target == "all" || failed.any(|one| one.target == trial.target && one.classes.suffices_for(class))
        };
        failing.iter().any(|&class| trial.classes.suffices_for(class) && has_failed_there(class))
    }

    fn urgency(&self, (trial, state): &(PatternTrial, State), failing: &[Classes]) -> Urgency {
        match state {
            _ if self.is_redundant(trial, failing) => Urgency::Postponed,
            State::Suspected => Urgency::Suspect,
            State::Isolated => Urgency::Repetition,
            _ if trial.is_first => Urgency::FirstPass,
            _ => Urgency::Untried,
        }
    }

    pub(super) fn is_first_pass(&self, shard: Shard, failing: &[Classes]) -> bool {
        self.pending(shard).any(|entry| entry.0.is_first && self.urgency(entry, failing) <= Urgency::FirstPass)
    }

    /// Returns the next trial after the `planned` ones, and those that may share its run.
    pub(super) fn candidates(
        &self,
        shard: Shard,
        planned: &[&PatternTrial],
        failing: &[Classes],
    ) -> Vec<&PatternTrial> {
        let urgency = |entry: &&(PatternTrial, State)| self.urgency(entry, failing);
        let last = if self.is_first_pass(shard, failing) { Urgency::FirstPass } else { Urgency::Postponed };
        let open = || self.pending(shard).filter(|entry| !planned.contains(&&entry.0) && urgency(entry) <= last);
        let first = open().map(|entry| urgency(&entry)).min();
        let most = if matches!(first, Some(Urgency::FirstPass | Urgency::Untried)) { usize::MAX } else { 1 };
        open().filter(|entry| Some(urgency(entry)) == first).map(|(trial, _)| trial).take(most).collect()
    }

    /// Records the results of a run. Without `periods`, it has had other faults than its patterns.
    pub(super) fn record(&mut self, trials: &[PatternTrial], periods: &[Range<Instant>], ran: TrialRun<'_>) {
        let observe = |index: usize| match periods {
            [] => Observation::Undecided,
            [_] => self.observe_alone(ran),
            _ => self.observe_in_pack(&trials[index..], &periods[index..], ran),
        };
        let results = Vec::from_iter(trials.iter().zip((0..trials.len()).map(observe)));
        self.trials.record(&results, trials.len() == 1);
        let share = |(trial, _): &(PatternTrial, State)| match trials.contains(trial) {
            true => ran.diagnosis.cost / trials.len() as u64,
            false => 0,
        };
        self.add_costs(self.trials.all().iter().map(share).collect());
    }

    fn add_costs(&mut self, costs: Vec<u64>) {
        self.costs.resize(self.trials.all().len(), 0);
        self.costs.iter_mut().zip(costs).for_each(|(own, more)| *own = own.saturating_add(more));
    }

    /// Records the result of a trial that had a run of its own.
    pub(super) fn record_alone(&mut self, trial: &PatternTrial, observation: Observation) {
        self.trials.record(&[(trial, observation)], true);
    }

    pub(super) fn observe_alone(&self, ran: TrialRun<'_>) -> Observation {
        let mut injected = ran.run.applied.iter().filter(|fault| fault.kind != OPERATOR_COMMAND).peekable();
        // A program that never reads its clock twice in a row has no place for such a step.
        let is_missed = injected.peek().is_none() && clock_readers(&ran.scenario.config).is_empty();
        let failure = ran.failure(&self.ignored).or(is_missed.then_some(Observation::Undecided));
        observe(failure, injected.any(|fault| fault.acted > 0), ran.has_later_check())
    }

    /// Judges the first of these patterns. A pack can only clear it, or make it a suspect.
    fn observe_in_pack(&self, trials: &[PatternTrial], periods: &[Range<Instant>], ran: TrialRun<'_>) -> Observation {
        let (own, next) = (&periods[0], periods.get(1).map_or(Instant::MAX, |next| next.start));
        match (&ran.run.verdict, ran.failure(&self.ignored)) {
            (Verdict::Violation(_), _) if ran.end() < own.start => return Observation::Unreached,
            (Verdict::Violation(_), Some(Observation::Undecided)) => return Observation::Undecided,
            (Verdict::Violation(_), _) => return Observation::Failed,
            // Runs continue past a known failure, so its suspects can wait.
            (_, Some(_)) => return Observation::Undecided,
            (_, None) => {}
        }
        let mut injected = ran.run.applied.iter().filter(|fault| (own.start..next).contains(&fault.at));
        let has_acted = injected.any(|fault| fault.acted > 0 && fault.kind != OPERATOR_COMMAND)
            && end_of_load(ran.scenario, ran.run).is_none_or(|end| own.start < end);
        // A later restart may have repaired the damage before the final checks.
        let is_checked = has_check_in(&(own.end..next), ran)
            || (ran.has_later_check() && !trials[1..].iter().any(PatternTrial::restarts));
        match observe(None, has_acted, is_checked) {
            tolerated @ Observation::Tolerated(_) => tolerated,
            _ => Observation::Undecided,
        }
    }

    /// Adds the results of another shard. It has the same list, if it has begun.
    pub(super) fn merge(&mut self, other: PatternList) {
        if self.is_empty() {
            (self.ignored, self.end_of_load) = (other.ignored, other.end_of_load);
        }
        self.trials.merge(other.trials);
        self.add_costs(other.costs);
    }

    /// Returns the label and the result of each pattern.
    pub(super) fn results(&self, scenario: &Scenario) -> impl Iterator<Item = (String, State)> {
        self.trials.all().iter().map(|(trial, result)| (label(scenario, trial), *result))
    }

    /// Returns the length to which the cost of this system's runs limits its outages.
    pub(super) fn longest_outage(&self) -> Option<Span> {
        self.trials.all().first().map(|(trial, _)| trial.longest_outage)
    }

    pub(crate) fn summary(&self, scenario: &Scenario) -> Vec<PatternResult> {
        let convert = |(index, (trial, result)): (usize, &(PatternTrial, State))| PatternResult {
            name: trial.pattern.clone(),
            target: scenario.protocol.node_names.apply(&trial.target),
            result: trial_result::name(*result),
            cost: self.costs.get(index).copied().unwrap_or(0),
        };
        self.trials.all().iter().enumerate().map(convert).collect()
    }
}
