//! Records the evidence of passing runs, and how much of it a scenario requires.
//! [`shaketable_reports::Evidence`] compares the two.

use serde::{Deserialize, Serialize};
use shaketable_reports::Evidence;
use shaketable_sim::faults::Start;
use shaketable_sim::history::Outcome;
use shaketable_sim::protocol::internal::EvidenceCounter as Counter;
use shaketable_sim::run::{Coverage, Obstacle, Run, Verdict};
use shaketable_sim::spec::Spec;

use crate::programs::keys::MAELSTROM;
use crate::registry::AnyService;
use crate::runtime::{Completion, Driver};
use crate::scenario::{Expected, Scenario, Strategy};

/// Adds the evidence of a run to its coverage. An expected violation needs none besides itself.
pub(super) fn record(scenario: &Scenario, run: &mut Run<AnyService>) {
    if run.verdict != Verdict::Pass || !matches!(scenario.expect.verdict, Expected::Pass) {
        return;
    }
    let Completion { workload, final_checks } = match scenario.runtime.driver() {
        // A run of clients cannot pass without its checks after the heal.
        Driver::Clients => {
            Completion { workload: Some(is_served(scenario, run)), final_checks: scenario.plan.heal.map(|_| true) }
        }
        Driver::Commands(_) | Driver::Programs => scenario.runtime.completion(run),
    };
    let coverage = &mut run.coverage;
    Counter::Passed.count_if(true, coverage);
    Counter::FaultActed.count_if(coverage.faults_acted > 0, coverage);
    Counter::HasWorkload.count_if(workload.is_some(), coverage);
    Counter::WorkloadCompleted.count_if(workload == Some(true), coverage);
    Counter::HasFinalChecks.count_if(final_checks.is_some(), coverage);
    Counter::FinalChecksCompleted.count_if(final_checks == Some(true), coverage);
}

/// Returns whether both reads and writes have succeeded, as far as the workload has them. Either
/// alone fits any consistency model. A script or a sequence may intend them to fail.
fn is_served(scenario: &Scenario, run: &Run<AnyService>) -> bool {
    let succeeds = |is_read: bool| {
        let mut all = run.history.iter().filter(|one| AnyService::is_read(&one.op) == is_read).peekable();
        all.peek().is_none() || all.any(|one| matches!(one.outcome, Outcome::Ok { .. }))
    };
    Counter::SequenceCompleted.get(&run.coverage) > 0
        || (run.coverage.completed_ops > 0 && (scenario.script.is_some() || (succeeds(true) && succeeds(false))))
}

/// The evidence that a scenario needs for a pass.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub(crate) struct Requirements {
    /// Whether the scenario states or generates faults, so that one must have an effect.
    fault: bool,
    /// Whether each stated fault must be injected.
    every_fault: bool,
    /// Whether even a few seeds need an effective fault. Programs often get no more than that.
    in_samples: bool,
    /// Whether no stated fault may be prevented by `max-down`, or ignored, in every run.
    #[serde(default)]
    no_veto: bool,
    /// The numbers of the stated faults with a fixed time, which even a single run must inject.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    timed: Vec<usize>,
}

impl Requirements {
    /// Returns `None` for expected violations, for saved cases, and for the fresh seeds of `ci`,
    /// which only add to others.
    pub(crate) fn of(scenario: &Scenario) -> Option<Requirements> {
        let expect = &scenario.expect;
        let states_faults = !scenario.plan.faults.is_empty() && !scenario.has_optional_faults();
        let generates_faults = scenario.strategy != Strategy::File;
        let runs_programs = scenario.protocol.hosted;
        // Maelstrom's challenges partition nodes that are meant to need no communication.
        let is_maelstrom = runs_programs && scenario.config.get(MAELSTROM).is_some();
        // The overlap of two requests takes the place of a fault.
        let states_race = runs_programs && scenario.race().is_some();
        let timed = (1..).zip(&scenario.plan.faults).filter(|(_, fault)| matches!(fault.start, Start::At(_)));
        expect.requires_evidence.then_some(Requirements {
            fault: (states_faults && !is_maelstrom) || generates_faults || states_race,
            every_fault: states_faults && !generates_faults && runs_programs,
            in_samples: runs_programs,
            no_veto: states_faults && !generates_faults && scenario.swarm.is_none(),
            timed: timed.map(|(number, _)| number).filter(|_| states_faults && !generates_faults).collect(),
        })
    }

    /// Marks the requirements in the sum of all runs. A sample has too few runs for rare triggers.
    pub(crate) fn mark(&self, is_sample: bool, sum: &mut Coverage) {
        Counter::RequiresCompletion.count_if(true, sum);
        Counter::RequiresFault.count_if(self.fault && (self.in_samples || !is_sample), sum);
        Evidence::require_faults(sum, &|fault| {
            // A fault for one type of message was in force, and that type may be rare.
            let is_timed = self.timed.contains(&fault.number) && fault.reason != Obstacle::NoMessage;
            let is_vetoed = fault.reason == Obstacle::MaxDown || fault.reason >= Obstacle::Ignored;
            is_timed || (!is_sample && (self.every_fault || (self.no_veto && is_vetoed)))
        });
    }
}
