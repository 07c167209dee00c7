//! Runs programs once without faults, so that a broken set-up is not taken for the effect of one.

use std::sync::Arc;

use shaketable_sim::protocol::internal::{Remark, RemarkClass};
use shaketable_sim::rng::Seed;
use shaketable_sim::run::Verdict;
use shaketable_sim::time::Instant;

use super::guide::{Guided, RunOrigin};
use super::{Budget, Hunt, PreparedRun, count_doubt};
use crate::registry::Abort;
use crate::runtime::program::{MAELSTROM, NO_UNPLANNED_EXIT};
use crate::scenario::{Expected, Scenario, Strategy};

fn needs_calm_run(scenario: &Scenario) -> bool {
    let expects_pass = matches!(scenario.expect.verdict, Expected::Pass);
    scenario.runtime.execution_model() >= Some(3) && scenario.config.get(MAELSTROM).is_none() && expects_pass
}

impl Hunt<'_> {
    /// Checks the scenarios that have no runs yet. A run that fails takes the place of the first.
    pub(super) fn run_without_faults(&mut self, budget: &Budget<'_>) {
        for (lane, hunted) in self.scenarios.iter().enumerate() {
            let is_new = self.state.lanes[lane].runs == 0 && self.state.rest.is_empty();
            if is_new
                && needs_calm_run(hunted)
                && !budget.is_spent()
                && budget.runs.is_none_or(|runs| self.runs() < runs)
            {
                self.check_setup(lane);
            }
        }
    }

    fn check_setup(&mut self, lane: usize) {
        let mut scenario = Scenario { strategy: Strategy::File, swarm: None, ..self.scenarios[lane].clone() };
        scenario.plan.faults.clear();
        let has_services = scenario.protocol.group_rules().any(|rules| rules.is_service);
        let seed = Seed(self.store.base);
        let guided = Some(Arc::new(Guided { scenario, seed, made: RunOrigin::Anew, planned: Vec::new() }));
        let one = PreparedRun { lane, place: 0, seed, repeat: false, bug: None, guided, continued: None };
        let mut finished = one.attempt(self.scenarios);
        let Verdict::Violation(violation) = finished.attempt.run.verdict.clone() else { return };
        let summary = violation.story.first().map_or("", String::as_str);
        let reason = format!("a run without faults fails with {}: {summary}", violation.signature());
        let state = &mut self.state.lanes[lane];
        let cannot_start = has_services && violation.at == Instant::ZERO && violation.property == NO_UNPLANNED_EXIT;
        let remedy = match cannot_start {
            true => "correct its configuration, or omit the service; `inspect --boot` shows the whole start-up",
            false => "check the set-up first, because this failure is not the effect of a fault",
        };
        Remark::new(RemarkClass::Setup, "fails-without-faults", &reason, remedy).add_to(&mut state.coverage);
        if cannot_start {
            // No run would reach a fault, so this ends the hunt.
            let why = format!("{} this set-up: {}", Abort::CannotSimulate, violation.story.join("\n"));
            state.runs += 1;
            state.system.add(self.scenarios[lane].runtime.identity());
            count_doubt(&mut state.inconclusive, seed.0, &why);
        } else {
            self.confirm(&one, &mut finished.attempt);
            self.take(&one, &finished.attempt, &[], finished.busy);
        }
    }
}
