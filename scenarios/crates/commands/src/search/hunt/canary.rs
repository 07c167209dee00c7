//! Canaries: bugs planted into some runs. They show that a hunt which finds nothing would have
//! found something.
//!
//! - For some runs of a round there is a canary run: the same plan, seed and checks, but with a bug
//!   planted into the protocol. The protocol's planted bugs take turns.
//! - Once one of them is found, and its run can be saved as a case, the protocol needs no more
//!   canary runs.
//! - Scenarios that expect a violation have no canary runs, because they fail in any case.
//! - Canary runs are few compared with the others, and what they find is neither counted nor saved.
//! - If a hunt was too short for every bug to have a turn, the remaining ones run after its budget
//!   is spent.

use shaketable_core::execution::repetition::Attempt;
use shaketable_core::execution::runner::Runner;
use shaketable_core::scenario::Scenario;
use shaketable_core::sweep::confirmation::Start;
use shaketable_sim::check::Verdict;
use shaketable_sim::protocol::Bug;
use shaketable_text::Canary;

use super::Hunt;
use super::prepared::{PreparedRun, with_bug};
use super::state::{DueRun, takes_canaries};

/// Maximum number of canary runs of a protocol in a round.
const CANARY_RUNS: usize = 4;

/// Returns the canary runs for these runs. Protocols whose canary was found get none.
pub(super) fn canary_runs(hunted: &[DueRun], scenarios: &[Scenario], canaries: &[Canary]) -> Vec<DueRun> {
    let mut runs = Vec::new();
    for canary in canaries.iter().filter(|canary| canary.found.is_none()) {
        let is_of_it = |one: &&DueRun| {
            let scenario = &scenarios[one.lane];
            scenario.protocol.name == canary.protocol && takes_canaries(scenario)
        };
        let of_it: Vec<&DueRun> = hunted.iter().filter(is_of_it).collect();
        // Spread them over the round, so that they come from several scenarios.
        let apart = (of_it.len() / CANARY_RUNS).max(1);
        for (number, one) in of_it.into_iter().step_by(apart).take(CANARY_RUNS).enumerate() {
            let bugs = &scenarios[one.lane].protocol.bugs;
            let bug = bugs.get((canary.runs as usize + number) % bugs.len().max(1));
            runs.extend(bug.map(|bug| DueRun { bug: Some(bug.name.to_owned()), ..one.clone() }));
        }
    }
    runs
}

/// Returns the bug to plant into a run, if there is one and this build still has it.
pub(super) fn planted_bug(scenario: &Scenario, due: &DueRun) -> Option<&'static Bug> {
    let name = due.bug.as_ref()?;
    scenario.protocol.bugs.iter().find(|bug| bug.name == *name)
}

impl Hunt<'_> {
    /// Runs the planted bugs that have not had a turn, for protocols whose canary was not found.
    pub(super) fn run_remaining_canaries(&mut self, runner: Runner<'_>) {
        let bugs = |name: &str, scenarios: &[Scenario]| {
            let known = scenarios.iter().find(|scenario| scenario.protocol.name == name);
            known.map_or(0, |scenario| scenario.protocol.bugs.len() as u64)
        };
        let uncounted = self.uncounted.as_ref().map(|(one, _)| one.lane);
        loop {
            let mut due = self.state.canaries.clone();
            due.retain(|canary| canary.runs < bugs(&canary.protocol, self.scenarios));
            let again =
                |lane: usize| (0..CANARY_RUNS as u64).map(move |place| DueRun { lane, place, bug: None, made: None });
            let hunted =
                (0..self.scenarios.len()).filter(|&lane| self.state.lanes[lane].runs > 0 || uncounted == Some(lane));
            let hunted: Vec<DueRun> = hunted.flat_map(again).collect();
            let runs = canary_runs(&hunted, self.scenarios, &due);
            if runs.is_empty() || self.run_all(runner.until_interrupt(), &runs, &|_| ()) < runs.len() {
                return;
            }
        }
    }

    /// Counts a canary run.
    pub(super) fn take_canary(&mut self, one: &PreparedRun<'_>, bug: &'static Bug, attempt: &Attempt) {
        let scenario = &one.scenario;
        let known = self.state.canaries.iter().position(|canary| canary.protocol == scenario.protocol.name);
        let canary = &mut self.state.canaries[known.expect("every protocol that is hunted has a canary")];
        if canary.found.is_some() {
            return; // By another canary run of this round.
        }
        canary.runs += 1;
        let Verdict::Violation(violation) = &attempt.run.verdict else { return };
        // A violation that also occurs without the planted bug does not prove anything.
        let without = one.subject().run(attempt.run.seed, None);
        let shows_itself =
            !matches!(&without.verdict, Verdict::Violation(other) if other.signature() == violation.signature());
        if shows_itself
            && attempt.deterministic
            && self.cases.verified_text(self.cases.render, &with_bug(scenario, bug), &attempt.run, Start::Boot).is_ok()
        {
            canary.found = Some((bug.name.to_owned(), violation.signature()));
        }
    }
}
