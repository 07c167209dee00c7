//! The progress of a hunt through the patterns of a scenario.

use serde::{Deserialize, Serialize};
use shaketable_reports::PatternResult;
use shaketable_sim::time::Span;
use shaketable_verdicts::trials::{List, Observation, State};

use super::trial_result::{self, TrialRun, observe};
use crate::scenario::Scenario;
use crate::scenario::auto::{OPERATOR_COMMAND, PatternTrial, Profile};
use crate::sweep::shards::Shard;

#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct PatternList {
    /// In the order of their runs.
    trials: List<PatternTrial>,
    /// The properties that fail even without faults, and so say nothing about a pattern.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    ignored: Vec<String>,
}

impl PatternList {
    pub(super) fn new(scenario: &Scenario, profile: &Profile, ignored: Vec<String>) -> PatternList {
        let trials = scenario.pattern_list(profile).into_iter().collect();
        PatternList { trials, ignored }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.trials.all().is_empty()
    }

    /// Returns the patterns that a shard has yet to run, in their order.
    pub(super) fn pending(&self, shard: Shard) -> impl Iterator<Item = &PatternTrial> {
        let own = self.trials.all().iter().enumerate().filter(move |(index, _)| shard.owns(*index));
        own.filter(|(_, (_, result))| *result == State::Pending).map(|(_, (trial, _))| trial)
    }

    /// Records the result of a run. Each pattern has its own.
    pub(super) fn record(&mut self, trial: &PatternTrial, ran: TrialRun<'_>) {
        let mut injected = ran.run.applied.iter().filter(|fault| fault.kind != OPERATOR_COMMAND).peekable();
        let failure = ran.failure(&self.ignored).or(injected.peek().is_none().then_some(Observation::Undecided));
        let observation = observe(failure, injected.any(|fault| fault.acted > 0), ran.has_later_check());
        self.trials.record(&[(trial, observation)], true);
    }

    /// Adds the results of another shard. It has the same list, if it has begun.
    pub(super) fn merge(&mut self, other: PatternList) {
        if self.is_empty() {
            self.ignored = other.ignored;
        }
        self.trials.merge(other.trials);
    }

    /// Returns the name, the target and the result of each pattern.
    pub(super) fn results(&self, scenario: &Scenario) -> impl Iterator<Item = (&str, String, State)> {
        let names = scenario.protocol.node_names;
        self.trials
            .all()
            .iter()
            .map(move |(trial, result)| (trial.pattern.as_str(), names.apply(&trial.target), *result))
    }

    /// Returns the length to which the cost of this system's runs limits its outages.
    pub(super) fn longest_outage(&self) -> Option<Span> {
        self.trials.all().first().map(|(trial, _)| trial.longest_outage)
    }

    pub(super) fn summary(&self, scenario: &Scenario) -> Vec<PatternResult> {
        let convert = |(name, target, result): (&str, String, State)| PatternResult {
            name: name.to_owned(),
            target,
            result: trial_result::name(result),
        };
        self.results(scenario).map(convert).collect()
    }
}
