//! The state of a hunt: everything that the next start needs to resume as if there had been no
//! interruption.

use std::collections::VecDeque;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use shaketable_core::runtime::identity::SystemIdentity;
use shaketable_core::scenario::{Expected, Scenario};
use shaketable_core::sweep::first_runs::FirstRuns;
use shaketable_core::sweep::shard::Shard;
use shaketable_sim::check::Abort;
use shaketable_sim::result::Coverage;
use shaketable_text::{Canary, Excess, First, NeededFaults, Notice, Split};
use shaketable_verdicts::classes::{Classes, Needs, Tally};

use super::origin::Origin;

/// Number of runs in a turn.
pub const TURN: u64 = 32;

/// The progress of a guide, as the state file has it.
pub type SavedPlans = Map<String, Value>;

/// Upper bound of a plausible count. At a million events a second, counting this far takes ten
/// thousand years.
pub const MOST: u64 = 1 << 58;

/// The progress of a hunt.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct State {
    /// See [`State::separate_failures`].
    #[serde(skip)]
    pub(super) separates_failures: bool,
    /// The progress of each scenario, in their order.
    pub(crate) lanes: Vec<Lane>,
    /// The violations found, sorted by [`Find::key`].
    pub(crate) finds: Vec<Find>,
    /// One canary for each protocol with canary runs, in the order in which scenarios name the
    /// protocols.
    pub(crate) canaries: Vec<Canary>,
    /// The rest of the current round, in its order.
    pub(super) rest: VecDeque<DueRun>,
    /// The number of runs that came from shards.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub(super) merged_runs: u64,
    /// The number of runs that have tested which faults a failure needs.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub(crate) removal_runs: u64,
    /// The estimated cost of those runs, and that of the search for failures of programs.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub(super) removal_cost: u64,
    #[serde(default, skip_serializing_if = "is_zero")]
    pub(super) search_cost: u64,
    /// Whether the last start is running, or was stopped before the end of its budget.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_unfinished: bool,
}

/// A run that is due.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(super) struct DueRun {
    /// The index of the scenario.
    pub(super) lane: usize,
    /// The index of the run in the scenario's search.
    pub(super) place: u64,
    /// The bug to plant, if this is a canary run.
    pub(super) bug: Option<String>,
    /// How the run is made; `None` for a fresh run.
    pub(super) made: Option<Origin>,
}

/// The progress of one scenario.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub struct Lane {
    /// Number of runs.
    pub runs: u64,
    /// Number of indexes that no run has had, because some of the merged shards were slower.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub(super) skipped: u64,
    /// Number of runs with a violation.
    pub(crate) finding: u64,
    /// The cost of its runs in events, with a surcharge for known violations. The scenario with the
    /// lowest cost is next.
    pub(crate) charge: u64,
    /// Operations completed in runs that passed.
    pub(crate) completed: u64,
    /// Simulated time, in nanoseconds.
    pub(crate) simulated: u64,
    /// The coverage of all runs.
    pub coverage: Coverage,
    /// Runs with more faults than the protocol tolerates.
    pub(crate) exceeded: Option<Notice>,
    /// The first of those in which a stated fault has broken a property.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) excess: Option<Excess>,
    /// Whether the run without faults has passed. That run is not counted.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_set_up: bool,
    /// Runs that exhausted a budget.
    pub inconclusive: Option<Notice>,
    /// Runs in which generated faults have left the checks of the workload without data.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) starved: Option<Notice>,
    /// Runs that differed when they were repeated.
    pub(crate) wavering: Option<Nondeterminism>,
    /// The progress of its guide.
    #[serde(flatten)]
    pub(super) plans: SavedPlans,
    /// The failures of a guided hunt, by their classes of fault.
    #[serde(default, skip_serializing_if = "Tally::is_empty")]
    pub classes: Tally,
    /// The milestones that triggered a generated fault, each with the fault's type, sorted.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) pairs: Vec<(String, String)>,
    #[serde(default, skip_serializing_if = "FirstRuns::is_empty")]
    pub(crate) first_runs: FirstRuns,
    /// Those of the first runs that derive from another run, by index.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) branches: Vec<(u64, Origin)>,
    /// The system that the runs have tested.
    #[serde(default, skip_serializing_if = "SystemIdentity::is_empty")]
    pub system: SystemIdentity,
}

fn is_zero(count: &u64) -> bool {
    *count == 0
}

fn has_no_needs(needs: &Needs) -> bool {
    *needs == Needs::default()
}

impl Lane {
    /// Returns the index of the run that is this far after its next one.
    pub fn place(&self, shard: Shard, ahead: usize) -> u64 {
        shard.interleaved(self.runs + self.skipped + ahead as u64, TURN)
    }

    /// Returns whether all of its runs were aborted for that reason.
    pub fn cannot_be_simulated(&self) -> bool {
        let is_total = |doubt: &Notice| doubt.seeds == self.runs && doubt.abort == Some(Abort::CannotSimulate);
        !self.is_set_up && self.inconclusive.as_ref().is_some_and(is_total)
    }

    pub(super) fn add_pairs(&mut self, pairs: Vec<(String, String)>) {
        for pair in pairs {
            if let Err(index) = self.pairs.binary_search(&pair) {
                self.pairs.insert(index, pair);
            }
        }
    }
}

/// Runs that differed when they were repeated.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct Nondeterminism {
    /// Number of runs.
    pub(crate) runs: u64,
    /// The seed of the first.
    pub(crate) first: u64,
    /// Where two runs with that seed diverge.
    pub(crate) split: Split,
}

/// All violations of one protocol with one signature and one cause. Those of programs must also
/// need the same classes of fault.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct Find {
    /// The protocol.
    pub(crate) protocol: String,
    /// The signature.
    pub(crate) signature: String,
    /// Whether the scenarios that cause it expect it.
    pub(crate) expected: bool,
    /// The text that distinguishes failures of programs with one signature. Empty otherwise.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) cause: String,
    /// Number of runs that caused it.
    pub(crate) runs: u64,
    /// The first run that caused it; `None` if it is only known from an existing case.
    pub(crate) first: Option<First>,
    /// The simplest run.
    pub(crate) kept: Kept,
    /// Whether the removal of its unneeded faults has yet to end.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_removal_due: bool,
}

/// The simplest run that caused a violation.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct Kept {
    /// Number of events.
    pub(crate) events: u64,
    /// Its seed.
    pub(crate) seed: u64,
    /// How to reproduce it.
    pub(crate) evidence: Evidence,
    /// Its faults, if it is a run of programs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) faults: Option<NeededFaults>,
    /// The first line and the lead of its violation, if it is a run of programs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) summary: Option<String>,
    /// The classes of its faults, if those distinguish it from others with its symptom.
    #[serde(default, skip_serializing_if = "has_no_needs")]
    pub(super) needs: Needs,
    /// The patterns or the crash site of the run that it derives from.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) trial: Option<String>,
}

/// How to reproduce a run.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) enum Evidence {
    /// By the case with this name in the hunt's folder.
    Case(String),
    /// By its seed, with this scenario, because it could not be saved as a case.
    Seed(String),
}

impl Find {
    /// Creates a violation that is only known from an existing case.
    pub(crate) fn known(protocol: String, signature: String, expected: bool, cause: String, kept: Kept) -> Find {
        Find { protocol, signature, expected, cause, runs: 0, first: None, kept, is_removal_due: false }
    }

    /// Returns the sort key.
    pub(crate) fn key(&self) -> (&str, &str, bool, &str) {
        (&self.protocol, &self.signature, self.expected, &self.cause)
    }
}

impl Kept {
    /// Returns the cost of the run. Fewer faults of programs are better, then fewer events, then a
    /// lower seed.
    pub(crate) fn cost(&self) -> (usize, u64, u64) {
        (self.faults.as_ref().map_or(usize::MAX, |faults| faults.remaining.len()), self.events, self.seed)
    }
}

/// Returns whether there may be canary runs for a scenario.
pub(crate) fn takes_canaries(scenario: &Scenario) -> bool {
    matches!(scenario.expect.verdict, Expected::Pass)
}

impl State {
    /// Creates the state of a new hunt of these scenarios.
    pub(crate) fn new(scenarios: &[Scenario]) -> State {
        let mut canaries: Vec<Canary> = Vec::new();
        for scenario in scenarios.iter().filter(|scenario| takes_canaries(scenario)) {
            let protocol = scenario.protocol.name;
            if canaries.iter().all(|canary| canary.protocol != protocol) {
                canaries.push(Canary { protocol: protocol.to_owned(), runs: 0, found: None });
            }
        }
        State {
            separates_failures: false,
            lanes: vec![Lane::default(); scenarios.len()],
            finds: Vec::new(),
            canaries,
            rest: VecDeque::new(),
            merged_runs: 0,
            removal_runs: 0,
            removal_cost: 0,
            search_cost: 0,
            is_unfinished: false,
        }
    }

    /// Adds missing canaries, so that each protocol of these scenarios has one, whatever the state
    /// file contains.
    pub(crate) fn of(mut self, scenarios: &[Scenario]) -> State {
        let known = std::mem::take(&mut self.canaries);
        let kept = |fresh: Canary| known.iter().find(|one| one.protocol == fresh.protocol).cloned().unwrap_or(fresh);
        self.canaries = State::new(scenarios).canaries.into_iter().map(kept).collect();
        self
    }

    /// Returns whether a hunt of this many scenarios can have reached this state: everything it
    /// refers to exists, its counts are plausible, and a guide can have saved its plans.
    pub(super) fn is_sound(&self, scenarios: usize, can_be_planned: &dyn Fn(&SavedPlans, &[&Origin]) -> bool) -> bool {
        let counted = |lane: &Lane| {
            let own =
                [lane.runs, lane.skipped, lane.finding, lane.charge, lane.completed, lane.coverage.largest_count()];
            own.into_iter().chain(lane.branches.iter().map(|(at, _)| *at)).all(|count| count < MOST)
        };
        let is_planned = |(index, lane): (usize, &Lane)| {
            let due = self.rest.iter().filter(|due| due.lane == index).filter_map(|due| due.made.as_ref());
            let origins = Vec::from_iter(due.chain(lane.branches.iter().map(|(_, origin)| origin)));
            can_be_planned(&lane.plans, &origins)
        };
        self.lanes.len() == scenarios
            && self.lanes.iter().enumerate().all(is_planned)
            && self.lanes.iter().all(counted)
            && self.rest.iter().all(|due| due.place < MOST && due.lane < scenarios)
            && self.finds.is_sorted_by(|one, next| {
                one.key() < next.key() || (one.key() == next.key() && one.kept.evidence != next.kept.evidence)
            })
            && self.finds.iter().all(|find| find.runs < MOST)
            && self.removal_runs.max(self.removal_cost).max(self.search_cost) < MOST
            && self.canaries.iter().all(|canary| canary.runs < MOST)
    }

    /// Names the inputs of the counted runs that have changed since, if any have.
    pub(crate) fn changes(&self, scenarios: &[Scenario]) -> Option<String> {
        let mut lanes = scenarios.iter().zip(&self.lanes).filter(|(_, lane)| lane.runs > 0);
        lanes.find_map(|(scenario, lane)| scenario.runtime.changes_since(&lane.system))
    }

    /// Returns the number of runs.
    pub(crate) fn runs(&self) -> u64 {
        self.lanes.iter().map(|lane| lane.runs).sum()
    }

    /// Returns whether most runs with the classes of a case have its symptom, even without the
    /// other classes.
    pub(super) fn is_common(&self, has_symptom: &dyn Fn(&Find) -> bool, case: Classes, other: Classes) -> bool {
        let is_case = |find: &&Find| has_symptom(find) && find.kept.needs.classes == case;
        let runs = self.finds.iter().filter(is_case).map(|find| find.runs).sum();
        self.lanes.iter().any(|lane| lane.classes.is_common(case, runs, other))
    }

    /// Returns the index of the violation with this key that stands for a failure with these needs,
    /// or `Err` with the index at which to insert it.
    pub(crate) fn find(&self, key: (&str, &str, bool, &str), needs: Needs) -> Result<usize, usize> {
        let first = self.finds.partition_point(|find| find.key() < key);
        let with_key = self.finds[first..].iter().take_while(|find| find.key() == key);
        let cases = Vec::from_iter(with_key.map(|find| find.kept.needs));
        let is_common = |case, other| self.is_common(&|find| find.key() == key, case, other);
        needs.case_among(&cases, &is_common).map(|index| first + index).ok_or(first + cases.len())
    }
}
