//! Runs programs once without faults, so that a broken set-up is not taken for the effect of one.
//! A guided hunt also plans its list of patterns and crash sites from this run.

use std::borrow::Cow;

use shaketable_reports::{Notice, counted};
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::Instant;
use shaketable_sim::check::{Abort, Verdict};
use shaketable_sim::result::remark::{Remark, RemarkClass};
use shaketable_sim::spec::history;

use super::Event;
use super::Hunt;
use super::origin::{RequestRun, RunOrigin};
use super::patterns::PatternList;
use super::prepared::PreparedRun;
use super::races::RaceList;
use super::requests::RequestList;
use super::scheduling::TURN;
use super::sites::SitePass;
use super::sources::{Repeat, list_seed};
use crate::execution::runner::Runner;
use crate::programs::keys::NO_UNPLANNED_EXIT;
use crate::runtime::Cancelled;
use crate::runtime::executions::Purpose;
use crate::runtime::requests::RequestReport;
use crate::scenario::auto::Profile;
use crate::scenario::{Expected, Scenario, Strategy};

/// An exit in this many different start-ups is not a race, which would deserve a case.
const STARTUPS: u64 = 3;

fn expects_pass(scenario: &Scenario) -> bool {
    matches!(scenario.expect.verdict, Expected::Pass)
}

fn exits_in_startup(verdict: &Verdict) -> bool {
    matches!(verdict, Verdict::Violation(violation) if violation.at == Instant::ZERO && violation.property == NO_UNPLANNED_EXIT)
}

/// Returns the run without faults with which a hunt from this seed begins, if it has one.
pub(super) fn calm_run(hunted: &Scenario, base: u64, is_guided: bool) -> Option<(Scenario, Seed)> {
    if !hunted.runtime.checks_setup() || !(is_guided || expects_pass(hunted)) {
        return None;
    }
    if hunted.has_suite() {
        return Some((hunted.request_run(&[]), list_seed(base)));
    }
    if let Some(listing) = hunted.site_listing().filter(|_| is_guided) {
        return Some((listing, list_seed(base)));
    }
    let mut scenario = Scenario { strategy: Strategy::File, swarm: None, ..hunted.clone() };
    scenario.plan.faults.clear();
    Some((scenario, Seed(base)))
}

impl<'a> Hunt<'a> {
    /// Returns the first run of a scenario, if that was the one without faults.
    pub(super) fn failed_calm_run(&self, lane: usize) -> Option<PreparedRun<'a>> {
        self.has_setup_failure(lane).then(|| self.calm_run(lane)).flatten()
    }

    fn has_setup_failure(&self, lane: usize) -> bool {
        !Remark::all(RemarkClass::Setup, &self.state.lanes[lane].coverage).is_empty()
    }

    fn calm_run(&self, lane: usize) -> Option<PreparedRun<'a>> {
        let (scenario, seed) = calm_run(&self.scenarios[lane], self.store.base, self.options.is_guided)?;
        let origin =
            if scenario.has_suite() { RunOrigin::Requests(RequestRun::Packed(Vec::new())) } else { RunOrigin::Anew };
        Some(PreparedRun {
            lane,
            place: self.store.part().interleaved(0, TURN),
            source: self.sources[lane].of(&origin),
            origin,
            scenario: Cow::Owned(scenario),
            is_altered: true,
            seed,
            purpose: Purpose::Setup,
            repeat: Repeat::Never,
            bug: None,
        })
    }

    /// Checks the scenarios that have no runs yet. A run that fails takes the place of the first.
    pub(super) fn run_without_faults(&mut self, runner: Runner<'_>) -> Result<(), Cancelled> {
        for (lane, hunted) in self.scenarios.iter().enumerate() {
            let is_new = self.state.lanes[lane].runs == 0 && self.state.rest.is_empty();
            let is_due = is_new && !runner.is_spent(self.state.runs()) && !self.has_failed_fast();
            let Some(one) = is_due.then(|| self.calm_run(lane)).flatten() else { continue };
            if expects_pass(hunted) {
                self.check_setup(runner, &one)?;
            }
            if self.options.is_guided {
                // After a counted run, the next start would not plan the list.
                self.plan_list(if self.state.lanes[lane].runs > 0 { Runner::UNLIMITED } else { runner }, one)?;
            }
        }
        Ok(())
    }

    /// Plans the patterns and the pass over the crash sites. If the run without faults has failed,
    /// its continuation serves instead, so that a shallow bug does not prevent the list. The cache
    /// has either run.
    fn plan_list(&mut self, runner: Runner<'_>, one: PreparedRun<'_>) -> Result<(), Cancelled> {
        let (lane, known) = (one.lane, self.known_failures(one.lane, one.place));
        let (hunted, one) = (&self.scenarios[lane], one.disabling(&known));
        let run = runner.outcome(one.subject(), one.seed, Purpose::Setup)?;
        let (state, visits) = (&mut self.state.lanes[lane], &run.diagnosis.site_visits);
        if run.verdict != Verdict::Pass {
            let reason = "no pattern or crash site was tried, because the run without faults does not pass";
            // Reports show gaps only beside passing runs, and there may be none.
            let remark = Remark::new(RemarkClass::Advice, "no-crash-sites", reason, "correct that run first");
            if !visits.is_empty() {
                remark.add_to(&mut state.coverage);
            }
            return Ok(());
        }

        runner.prepare(hunted)?;
        let has_sites = hunted.site_listing().is_some();
        let writes = visits.iter().filter(|visit| visit.site.error.is_some());
        let writers = has_sites.then(|| writes.map(|visit| visit.node).collect());
        let latencies = run.history.iter().filter_map(|operation| match operation.outcome {
            history::Outcome::Ok { returned, .. } => Some(returned.at.since(operation.invoked.at)),
            history::Outcome::Failed | history::Outcome::Unknown => None,
        });
        let (events, duration) = (run.coverage.events, run.end.since(Instant::ZERO));
        let profile = Profile { events, duration, writers, latencies: latencies.collect() };
        let report = RequestReport::of(&run.diagnosis).cloned().unwrap_or_default();
        // A library's suite fails whenever its database does, and has no service that must recover.
        if !hunted.has_suite() || report.has_application {
            state.patterns = PatternList::new(hunted, &run, &profile, known.clone());
        }
        if hunted.has_suite() || hunted.has_services() {
            state.requests = RequestList::new(hunted, &report, known.clone());
            state.requests.confirms_each_test = self.state.separates_failures;
        }
        if hunted.may_race() {
            state.races = RaceList::new(&report.writers);
        }
        if let (_, pairs @ 1..) = state.races.counts() {
            (self.watch)(Event::Phase(&format!("sending {} of requests at once", counted(pairs as u64, "pair"))));
        }
        if let (true, (_, sites @ 1..)) = (hunted.has_suite(), state.requests.counts()) {
            let (sites, runs) = (counted(sites as u64, "response"), counted(state.requests.remaining_runs(), "run"));
            (self.watch)(Event::Phase(&format!("losing {sites}, in at least {runs} of the suite")));
        }
        if has_sites {
            state.sites = SitePass::new(hunted, visits, known);
        }
        Ok(())
    }

    /// Does the run without faults, and counts it unless it passes. That of a suite always counts,
    /// because it has the results of the tests.
    fn check_setup(&mut self, runner: Runner<'_>, one: &PreparedRun<'a>) -> Result<(), Cancelled> {
        let (lane, finished) = (one.lane, one.attempt(runner)?);
        let verdict = &finished.attempt.run.verdict;
        let Verdict::Violation(violation) = verdict else {
            // Without a verdict, it yields no list, so the hunt must not pass.
            return if one.scenario.has_suite() || matches!(verdict, Verdict::Inconclusive(_)) {
                self.take(runner, one.clone(), finished)
            } else {
                Ok(())
            };
        };
        let cannot_start = exits_in_startup(verdict) && never_starts(runner, one)?;
        // A start that was cancelled after this point has added the remark already.
        if !self.has_setup_failure(lane) {
            let summary = violation.story.first().map_or("", String::as_str);
            let reason = format!("a run without faults fails with {}: {summary}", violation.signature());
            let remedy = match cannot_start {
                true => "correct its configuration, or omit the service; `inspect --boot` shows the whole start-up",
                false => "it is a mistake in the set-up, or a bug that needs no fault, such as a race",
            };
            let remark = Remark::new(RemarkClass::Setup, "fails-without-faults", &reason, remedy);
            remark.add_to(&mut self.state.lanes[lane].coverage);
        }
        if !cannot_start {
            return self.take(runner, one.clone(), finished);
        }
        // No run would reach a fault, so this ends the hunt.
        let why = format!("{} this set-up: {}", Abort::CannotSimulate, violation.story.join("\n"));
        let state = &mut self.state.lanes[lane];
        state.runs += 1;
        state.system.add(one.scenario.runtime.identity());
        Notice { abort: Some(Abort::CannotSimulate), ..Notice::new(1, one.seed.0, why) }
            .add_to(&mut state.inconclusive);
        Ok(())
    }
}

/// Returns whether the services of a run also exit in further start-ups.
fn never_starts(runner: Runner<'_>, one: &PreparedRun<'_>) -> Result<bool, Cancelled> {
    let Scenario { protocol, runtime, config, .. } = &*one.scenario;
    if !protocol.group_rules().any(|rules| rules.is_service) {
        return Ok(false);
    }
    for group in 1..STARTUPS {
        let other = Seed(one.seed.0 + group * runtime.seeds_per_startup(config));
        if !exits_in_startup(&runner.outcome(one.subject(), other, Purpose::Setup)?.verdict) {
            return Ok(false);
        }
    }
    Ok(true)
}
