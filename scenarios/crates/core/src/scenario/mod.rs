//! Scenarios: the type, its file format and schema, and what each seed draws.

pub mod auto;
pub mod backend;
pub mod bounds;
pub mod case_record;
pub mod checks;
pub mod files;
pub mod generator;
pub mod load;
pub mod origin;
mod recorded_keys;
pub mod render;
pub mod schema;
pub mod strategy;
mod suite;
pub mod tables;
pub mod texts;

use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;

use clap::ValueEnum;
use serde::{Deserialize, Serialize};
use shaketable_histories::simulated::check_level;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::faults::{FAULTS, InjectedFault, PlannedFault};
use shaketable_sim::param::{Args, ParamError};
use shaketable_sim::plan::Plan;
use shaketable_sim::plan::swarm::{FaultModel, Swarm};
use shaketable_sim::protocol::{AnyService, Bug, Line, ProtocolType, Setting, WorkloadType};
use shaketable_sim::result::{ExcusedViolation, Run};
use shaketable_text::Statistics;

use crate::guard::HostLimits;
use crate::runtime::Runtime;
use case_record::CaseRecord;

/// Executes one seed of a scenario.
pub(crate) type Trial = fn(&Scenario, Seed) -> shaketable_sim::result::Run<shaketable_sim::protocol::AnyService>;

/// A valid scenario, as read from its file.
#[derive(Clone)]
pub struct Scenario {
    /// The file it was read from.
    pub path: PathBuf,
    /// The file's text, followed by any Compose services with their secrets.
    pub text: String,
    /// Its state when it was loaded, unless it is a saved case.
    pub source: Option<Arc<origin::Source>>,
    /// The first paragraph of the file's opening comment.
    pub doc: String,
    /// See [`Tables::trial`](tables::Tables::trial).
    pub trial: Option<Trial>,
    /// The protocol that runs.
    pub protocol: &'static ProtocolType,
    /// Executes the protocol's nodes.
    pub runtime: &'static dyn Runtime,
    /// `None` unless a back end has loaded it.
    pub generator: Option<&'static dyn generator::Generator>,
    /// The planted bug, if any.
    pub bug: Option<&'static Bug>,
    /// The protocol's own parameters.
    pub config: Args,
    /// The variables that its Compose files use, although they have no value.
    pub unset_variables: Vec<String>,
    /// The simulated world. It leaves out the script, which is in `script`.
    pub plan: Plan,
    /// The limits that the guard enforces.
    pub host_limits: HostLimits,
    /// The operations that clients may invoke.
    pub workload: &'static WorkloadType,
    /// The operations that clients invoke instead of those that the workload would draw.
    pub script: Option<Vec<Line>>,
    /// What each seed draws in addition to the plan.
    pub swarm: Option<Swarm>,
    /// What the file leaves to the `auto` strategy.
    pub freedom: auto::Freedom,
    /// How each seed draws its faults.
    pub strategy: Strategy,
    /// The seeds to run, unless the command line names others.
    pub seeds: Range<u64>,
    /// Whether every seed runs twice, to detect nondeterminism.
    pub twice: bool,
    /// The expected outcome.
    pub expect: Expect,
    /// The record of the saved run, if this is a saved case.
    pub recorded: Option<CaseRecord>,
}

impl Scenario {
    /// Returns the complete input of a run with this seed. Nothing is drawn before it: call
    /// [`drawn`](Scenario::drawn) first.
    pub fn setting<'a>(&'a self, bug: Option<&'a Bug>, seed: Seed) -> Setting<'a> {
        let Scenario { plan, config: args, workload, script, .. } = self;
        Setting { plan, args, bug, seed, workload, script: script.as_deref(), check_level }
    }

    /// Returns what the protocol rejects in these parameters and this plan.
    pub fn misfits(&self, config: &Args, plan: &Plan) -> Vec<(&'static str, ParamError)> {
        self.protocol.misfits(config, plan, (self.workload, self.script.as_deref()))
    }

    /// Returns whether these sampled parameters and this plan may replace the scenario's. They may
    /// be unsafe only if the user's own are.
    pub(crate) fn admits_sample(&self, config: &Args, plan: &Plan) -> bool {
        let is_safe = |config, plan: &Plan| self.misfits(config, &plan.within_assumptions()).is_empty();
        self.misfits(config, plan).is_empty()
            && (!plan.checks_beyond_assumptions() || is_safe(config, plan) || !is_safe(&self.config, &self.plan))
    }

    /// Returns the protocol's fault model: the faults that it tolerates.
    pub fn fault_model(&self) -> FaultModel {
        self.protocol.tolerated_faults(&self.config, &self.plan)
    }

    /// Returns the faults that were injected into a run, planned so that they happen again at the
    /// same times.
    pub fn as_struck(&self, applied: &[InjectedFault]) -> Vec<PlannedFault> {
        let kinds = || self.plan.faults.iter().map(|fault| fault.kind).chain(FAULTS);
        let again = |fault| PlannedFault::again(fault, kinds()).expect("what has struck was planned or drawn");
        applied.iter().map(again).collect()
    }

    /// Returns whether every seed plans the file's faults, and any generated ones after them.
    pub fn keeps_stated_faults(&self) -> bool {
        let only_adds = matches!(self.strategy, Strategy::Auto | Strategy::Pct) && !self.protocol.hosted;
        self.strategy == Strategy::File || only_adds
    }

    /// Returns whether the file states all faults that excuse a violation. Others are generated.
    pub(crate) fn states_excuse_of(&self, excused: &ExcusedViolation) -> bool {
        let is_stated = |fault: &PlannedFault| {
            self.plan.faults.iter().any(|own| own.kind.name == fault.kind.name && own.written() == fault.written())
        };
        excused.faults.iter().all(is_stated)
    }

    /// Returns the limits of a run, if the guard enforces them.
    pub(crate) fn guard_limits(&self) -> Option<HostLimits> {
        self.runtime.is_guarded().then_some(self.host_limits)
    }

    /// Returns the statistics of a run, if the runtime has any.
    pub(crate) fn statistics(&self, run: &Run<AnyService>) -> Option<Statistics> {
        self.runtime.statistics(&self.setting(self.bug, run.seed), run)
    }

    /// Returns whether a run is the recorded one, and is known to need each of its faults.
    pub fn has_minimal_faults(&self, run: &Run<AnyService>) -> bool {
        self.recorded.as_ref().is_some_and(|recorded| recorded.has_minimal_faults && recorded.digest == run.digest)
    }

    /// Returns the scenario file from which runs of this scenario originate: its own file, or for a
    /// saved case the one that its record names.
    pub fn origin(&self) -> String {
        let earlier = self.recorded.as_ref().and_then(|recorded| recorded.scenario.clone());
        earlier.unwrap_or_else(|| self.path.display().to_string())
    }
}

/// How each seed draws its faults.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Strategy {
    /// Inject the faults that the file specifies
    #[default]
    File,
    /// Sample different fault types and parameters for each seed, and omit half of the file's
    /// faults; a quarter of the seeds use `aimed` instead
    Swarm,
    /// Instead of the file's faults, repeat one short sequence of faults that is timed to hit a
    /// lease or an election
    Aimed,
    /// Inject the file's faults, and delay some chains of messages by giving them random priorities
    /// (probabilistic concurrency testing)
    Pct,
    /// Use `pct` for half of the seeds, and `file` and `swarm` for a quarter each
    Mixed,
    /// Add generated faults to those of the file; if the file omits `nodes` or `duration`, also
    /// sample the cluster size, the parameters, the workload and the latencies
    Auto,
}

impl Strategy {
    /// Returns the command-line option that selects this strategy, with a space before it; nothing
    /// for the default.
    pub fn option(self) -> String {
        match self {
            Strategy::File => String::new(),
            other => {
                let value = other.to_possible_value().expect("every strategy can be written");
                format!(" --strategy {}", value.get_name())
            }
        }
    }
}

/// The expected outcome of a scenario.
#[derive(Clone)]
pub struct Expect {
    /// The verdict.
    pub verdict: Expected,
    /// The least coverage, summed over all seeds that ran: names of `Coverage` or milestones, with
    /// counts.
    pub(crate) reach: Vec<(&'static str, u64)>,
    /// Whether each planned fault must be injected in some seed.
    pub(crate) every_fault_strikes: bool,
    /// Whether too little evidence, or a missed property of a program, fails the sweep.
    pub requires_evidence: bool,
}

/// The verdict that a scenario expects.
#[derive(Clone)]
pub enum Expected {
    /// All seeds pass.
    Pass,
    /// At least one of the first `within_seeds` seeds causes this violation.
    Violation {
        /// The check (`linearizability`), or check and property (`invariant/election-safety`).
        signature: String,
        /// Number of seeds that may be needed.
        within_seeds: u64,
    },
}
