//! The progress of a hunt through the patterns of a scenario.

use serde::{Deserialize, Serialize};
use shaketable_reports::PatternResult;
use shaketable_sim::run::Run;
use shaketable_sim::time::Span;

use super::trial_result::TrialResult;
use crate::registry::AnyService;
use crate::scenario::Scenario;
use crate::scenario::auto::{OPERATOR_COMMAND, PatternTrial, Profile};
use crate::sweep::shards::Shard;

#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct PatternList {
    /// In the order of their runs.
    trials: Vec<(PatternTrial, TrialResult)>,
    /// The properties that fail even without faults, and so say nothing about a pattern.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    ignored: Vec<String>,
}

impl PatternList {
    pub(super) fn new(scenario: &Scenario, profile: &Profile, ignored: Vec<String>) -> PatternList {
        let trials = scenario.pattern_list(profile).into_iter().map(|trial| (trial, TrialResult::Pending)).collect();
        PatternList { trials, ignored }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.trials.is_empty()
    }

    /// Returns the patterns that a shard has yet to run, in their order.
    pub(super) fn pending(&self, shard: Shard) -> impl Iterator<Item = &PatternTrial> {
        let own = self.trials.iter().enumerate().filter(move |(index, _)| shard.owns(*index));
        own.filter(|(_, (_, result))| *result == TrialResult::Pending).map(|(_, (trial, _))| trial)
    }

    /// Records the result of a run. `repeated` are its known failures, which its verdict omits.
    pub(super) fn record(&mut self, trial: &PatternTrial, run: &Run<AnyService>, repeated: &[String]) {
        let Some((_, result)) = self.trials.iter_mut().find(|(known, _)| known == trial) else { return };
        let mut injected = run.applied.iter().filter(|fault| fault.kind != OPERATOR_COMMAND).peekable();
        *result = match TrialResult::of_run(run, repeated, &self.ignored) {
            TrialResult::Tolerated if injected.peek().is_none() => TrialResult::Undecided,
            TrialResult::Tolerated if injected.all(|fault| fault.acted == 0) => TrialResult::Inapplicable,
            other => other,
        };
    }

    /// Adds the results of another shard. It has the same list, if it has begun.
    pub(super) fn merge(&mut self, other: PatternList) {
        if self.is_empty() {
            *self = other;
            return;
        }
        for ((_, own), (_, other)) in self.trials.iter_mut().zip(other.trials) {
            if *own == TrialResult::Pending {
                *own = other;
            }
        }
    }

    /// Returns the name, the target and the result of each pattern.
    pub(super) fn results(&self, scenario: &Scenario) -> impl Iterator<Item = (&str, String, TrialResult)> {
        let names = scenario.protocol.node_names;
        self.trials.iter().map(move |(trial, result)| (trial.pattern.as_str(), names.apply(&trial.target), *result))
    }

    /// Returns the length to which the cost of this system's runs limits its outages.
    pub(super) fn longest_outage(&self) -> Option<Span> {
        self.trials.first().map(|(trial, _)| trial.longest_outage)
    }

    pub(super) fn summary(&self, scenario: &Scenario) -> Vec<PatternResult> {
        let convert = |(name, target, result): (&str, String, TrialResult)| PatternResult {
            name: name.to_owned(),
            target,
            result: result.name(),
        };
        self.results(scenario).map(convert).collect()
    }
}
