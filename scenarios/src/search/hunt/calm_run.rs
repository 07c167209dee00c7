//! Runs programs once without faults, so that a broken set-up is not taken for the effect of one.
//! In a guided hunt, this run also lists the crash sites.

use shaketable_sim::protocol::internal::{Remark, RemarkClass};
use shaketable_sim::rng::Seed;
use shaketable_sim::run::Verdict;
use shaketable_sim::time::Instant;

use super::scheduling::TURN;
use super::sites::SitePass;
use super::{Budget, Finished, Hunt, PreparedRun, count_doubt};
use crate::programs::keys::NO_UNPLANNED_EXIT;
use crate::registry::Abort;
use crate::scenario::{Expected, Scenario, Strategy};

/// An exit in this many different start-ups is not a race, which would deserve a case.
const STARTUPS: u64 = 3;

fn expects_pass(scenario: &Scenario) -> bool {
    matches!(scenario.expect.verdict, Expected::Pass)
}

fn exits_in_startup(verdict: &Verdict) -> bool {
    matches!(verdict, Verdict::Violation(violation) if violation.at == Instant::ZERO && violation.property == NO_UNPLANNED_EXIT)
}

impl Hunt<'_> {
    /// Returns the first run of a scenario, if that was the one without faults.
    pub(super) fn failed_calm_run(&self, lane: usize) -> Option<PreparedRun> {
        let has_failed = !Remark::all(RemarkClass::Setup, &self.state.lanes[lane].coverage).is_empty();
        has_failed.then(|| self.calm_run(lane))
    }

    fn calm_run(&self, lane: usize) -> PreparedRun {
        let mut scenario = Scenario { strategy: Strategy::File, swarm: None, ..self.scenarios[lane].clone() };
        scenario.plan.faults.clear();
        let listing = self.scenarios[lane].site_listing().filter(|_| self.guided);
        let seed = if listing.is_some() { self.site_seed() } else { Seed(self.store.base) };
        let place = self.store.part().interleaved(0, TURN);
        PreparedRun { lane, place, seed, repeat: false, bug: None, guided: None, continued: listing.or(Some(scenario)) }
    }

    /// Checks the scenarios that have no runs yet. A run that fails takes the place of the first.
    pub(super) fn run_without_faults(&mut self, budget: &Budget<'_>) {
        for (lane, hunted) in self.scenarios.iter().enumerate() {
            let is_new = self.state.lanes[lane].runs == 0 && self.state.rest.is_empty();
            if is_new
                && hunted.runtime.checks_setup()
                && (self.guided || expects_pass(hunted))
                && !budget.is_spent()
                && budget.runs.is_none_or(|runs| self.runs() < runs)
            {
                self.check_setup(lane);
            }
        }
    }

    /// Plans the pass over the crash sites. If the run without faults has failed, it is repeated
    /// past its failures, so that a shallow bug does not prevent the pass.
    fn list_sites(&mut self, one: &PreparedRun, finished: Finished) {
        let lane = one.lane;
        let known = self.known_failures(lane, one.place);
        let continued = self.past_known_failures(one.subject(self.scenarios).scenario, lane, one.place);
        let finished = match continued {
            Some(_) => PreparedRun { continued, guided: None, ..*one }.attempt(self.scenarios),
            None => finished,
        };
        let state = &mut self.state.lanes[lane];
        let visits = &finished.diagnosis.site_visits;
        if finished.attempt.run.verdict == Verdict::Pass {
            state.sites = SitePass::new(&self.scenarios[lane], visits, known);
        } else if !visits.is_empty() {
            let reason = "no crash site was tried, because the run without faults does not pass";
            let remedy = "correct that run first";
            // Reports show gaps only beside passing runs, and there may be none.
            Remark::new(RemarkClass::Advice, "no-crash-sites", reason, remedy).add_to(&mut state.coverage);
        }
    }

    fn check_setup(&mut self, lane: usize) {
        let hunted = &self.scenarios[lane];
        let one = self.calm_run(lane);
        let mut finished = one.attempt(self.scenarios);
        if expects_pass(hunted) {
            self.take_setup_failure(&one, &mut finished);
        }
        if self.guided && hunted.site_listing().is_some() {
            self.list_sites(&one, finished);
        }
    }

    /// Counts the run without faults, if it has failed.
    fn take_setup_failure(&mut self, one: &PreparedRun, finished: &mut Finished) {
        let (lane, seed) = (one.lane, one.seed);
        let hunted = &self.scenarios[lane];
        let has_services = hunted.protocol.group_rules().any(|rules| rules.is_service);
        let Verdict::Violation(violation) = finished.attempt.run.verdict.clone() else { return };
        let summary = violation.story.first().map_or("", String::as_str);
        let reason = format!("a run without faults fails with {}: {summary}", violation.signature());
        let fails_again = |group: u64| {
            let other = Seed(seed.0 + group * hunted.runtime.seeds_per_startup(&hunted.config));
            exits_in_startup(&one.subject(self.scenarios).run(other, None).verdict)
        };
        let state = &mut self.state.lanes[lane];
        let cannot_start =
            has_services && exits_in_startup(&finished.attempt.run.verdict) && (1..STARTUPS).all(fails_again);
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
            self.confirm(one, &mut finished.attempt);
            self.take(one, &finished.attempt, &finished.diagnosis, finished.busy);
        }
    }
}
