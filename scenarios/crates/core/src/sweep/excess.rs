//! Saves a run in which a stated fault outside the fault model has broken a property.
//!
//! Such a run is no bug, but the scenario has not passed either. Its case has `beyond-assumptions`,
//! so that it replays and shrinks like a violation.

use std::path::Path;

use serde::{Deserialize, Serialize};
use shaketable_sim::check::Verdict;
use shaketable_text::{Excess, Side};

use super::case_store::Cases;
use crate::execution::repetition::Attempt;
use crate::execution::reproduce::{Reproduction, from_seed};
use crate::execution::run_once::Subject;
use crate::execution::runner::{Runner, unlimited};
use crate::scenario::{Expected, Scenario, Strategy};

/// The first such run of a scenario.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ExcessRun {
    seed: u64,
    /// The signature of the broken property.
    signature: String,
    /// The fault and its consequence.
    why: String,
    again: Reproduction,
}

impl ExcessRun {
    /// Saves a run of `ran`, which is `stated` or derived from it, if the run is of this kind.
    /// Saved cases and expected violations have rules of their own.
    pub fn save(stated: &Scenario, ran: &Scenario, attempt: &Attempt, cases: &mut Cases) -> Option<ExcessRun> {
        let must_pass = stated.recorded.is_none() && matches!(stated.expect.verdict, Expected::Pass);
        let excused =
            attempt.run.diagnosis.excused.as_ref().filter(|excused| must_pass && stated.states_excuse_of(excused))?;
        let Verdict::AssumptionExceeded(why) = &attempt.run.verdict else { return None };
        let (seed, strict) = (attempt.run.seed, Scenario { plan: ran.plan.beyond_assumptions(), ..ran.clone() });
        let failing = unlimited(Runner::UNLIMITED.attempt(Subject::own(&strict), seed, true));
        let (signature, again) = match failing.failure() {
            Some(failure) => {
                let again = cases.keep(Subject::own(&strict), &failing.run, &failure.signature);
                (failure.signature, again)
            }
            None => {
                let replay = from_seed(&ran.path, ran.strategy, Side::Own, seed.0);
                (excused.signature.clone(), Reproduction::Command(replay))
            }
        };
        Some(ExcessRun { seed: seed.0, signature, why: why.clone(), again })
    }

    /// Returns it for a report. A case that a shard has kept is written with `cases`.
    pub fn report(self, scenario: (&Path, Strategy), cases: &mut Cases) -> Excess {
        let ExcessRun { seed, signature, why, again } = self;
        let reproduce = match again {
            Reproduction::Command(command) => command,
            Reproduction::Case(text) => cases.put(scenario, Side::Own, &signature, seed, &text),
        };
        Excess { seed, why, reproduce }
    }
}
