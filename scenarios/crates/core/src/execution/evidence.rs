//! Records the evidence of passing runs, and how much of it a scenario requires.
//! [`shaketable_text::Evidence`] compares the two.

use serde::{Deserialize, Serialize};
use shaketable_sim::base::time::Instant;
use shaketable_sim::check::{CheckKind, PropertyId, Verdict, Violation};
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::evidence::EvidenceCounts;
use shaketable_sim::result::table::{Finding, RunResult};
use shaketable_sim::result::{Coverage, Run};
use shaketable_sim::spec::Spec;
use shaketable_sim::spec::history::{Operation, Outcome};

use crate::runtime::keys::MAELSTROM;
use crate::runtime::{Completion, Driver};
use crate::scenario::{Expected, Scenario, Strategy};

/// Adds the evidence of a run to its coverage. An expected violation needs none besides itself.
pub(super) fn record(scenario: &Scenario, run: &mut Run<AnyService>) {
    run.coverage.evidence.results = run.table.counts();
    if run.verdict == Verdict::Pass {
        count_exemptions(scenario, run);
    }
    if scenario.strategy != Strategy::File {
        run.coverage.evidence.late_faults = Default::default(); // Generated faults have no numbers in the file.
    }
    if run.verdict != Verdict::Pass || !matches!(scenario.expect.verdict, Expected::Pass) {
        return;
    }
    let Completion { workload, final_checks } = match scenario.runtime.driver() {
        // A run of clients cannot pass without its checks after the heal.
        Driver::Clients => {
            let workload = (scenario.plan.clients.count > 0).then(|| is_served(scenario, run));
            Completion { workload, final_checks: scenario.plan.heal.map(|_| true) }
        }
        Driver::Commands(_) | Driver::Programs => scenario.runtime.completion(run),
    };
    let coverage = &mut run.coverage;
    if workload.is_none() && !scenario.protocol.hosted {
        (coverage.runs_without_workload, coverage.evidence.is_idle) = (Some(1), true);
    }
    coverage.evidence.passed += 1;
    coverage.evidence.fault_acted += u64::from(coverage.faults_acted > 0);
    coverage.evidence.has_workload += u64::from(workload.is_some());
    coverage.evidence.workload_completed += u64::from(workload == Some(true));
    coverage.evidence.has_final_checks += u64::from(final_checks.is_some());
    coverage.evidence.final_checks_completed += u64::from(final_checks == Some(true));
}

/// Counts the nodes and clients whose recovery a passing run has not checked.
fn count_exemptions(scenario: &Scenario, run: &mut Run<AnyService>) {
    let (exempt, evidence) = (run.table.exempt_parties(), &mut run.coverage.evidence);
    evidence.has_exemption = (!exempt.is_empty()).into();
    for party in exempt.iter() {
        *evidence.exempt.of(scenario.protocol.node_names.apply(&party.to_string())) = 1;
    }
}

/// Returns the number of runs that have had all events of their `sequence`.
pub(crate) fn completed_sequences(coverage: &Coverage) -> u64 {
    coverage.evidence.results.runs(&PropertyId::whole(CheckKind::Sequence), RunResult::Held)
}

/// Records a violation in a run that had passed, and has been counted.
pub fn add_violation(run: &mut Run<AnyService>, violation: Violation) {
    run.record(Finding::broken(violation));
    let old = std::mem::take(&mut run.coverage.evidence);
    run.coverage.evidence = EvidenceCounts { results: run.table.counts(), ..old.without_passes() };
}

/// Returns whether both reads and writes have succeeded, as far as the workload has them. Either
/// alone fits any consistency model. A script or a sequence may intend them to fail.
fn is_served(scenario: &Scenario, run: &Run<AnyService>) -> bool {
    // A recovery that follows the duration is no part of the workload.
    let end = scenario.plan.heal.filter(|_| scenario.plan.heals_at_end()).map_or(Instant::MAX, |heal| heal.at);
    let has_succeeded =
        |one: &Operation<AnyService>| matches!(one.outcome, Outcome::Ok { returned, .. } if returned.at <= end);
    let succeeds = |is_read: bool| {
        let mut all = run.history.iter().filter(|one| AnyService::is_read(&one.op) == is_read).peekable();
        all.peek().is_none_or(|first| first.invoked.at >= end) || all.any(has_succeeded)
    };
    let is_too_late = !run.history.is_empty() && !run.history.iter().any(has_succeeded);
    completed_sequences(&run.coverage) > 0
        || (run.coverage.completed_ops > 0
            && !is_too_late
            && (scenario.script.is_some() || (succeeds(true) && succeeds(false))))
}

/// The evidence that a scenario needs for a pass, with any number of seeds.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub struct Requirements {
    /// Whether the scenario states or generates faults, so that one must have an effect.
    fault: bool,
    /// Whether each stated fault must be injected.
    every_fault: bool,
}

impl Requirements {
    /// Returns `None` for expected violations, for saved cases, and for the fresh seeds of `ci`,
    /// which only add to others.
    pub fn of(scenario: &Scenario) -> Option<Requirements> {
        let expect = &scenario.expect;
        let states_faults = !scenario.plan.faults.is_empty() && expect.every_fault_strikes;
        let generates_faults = scenario.strategy != Strategy::File;
        let runs_programs = scenario.protocol.hosted;
        // Maelstrom's challenges partition nodes that are meant to need no communication.
        let is_maelstrom = runs_programs && scenario.config.get(MAELSTROM).is_some();
        // The overlap of two requests takes the place of a fault.
        let states_race = runs_programs && scenario.race().is_some();
        expect.requires_evidence.then_some(Requirements {
            fault: (states_faults && !is_maelstrom) || generates_faults || states_race,
            every_fault: states_faults && scenario.keeps_stated_faults(),
        })
    }

    /// Marks the requirements in the sum of all runs.
    pub fn mark(&self, sum: &mut Coverage) {
        sum.evidence.requires_completion = true;
        sum.evidence.requires_fault |= self.fault;
        sum.evidence.requires_every_fault |= self.every_fault;
    }
}
