//! Runs programs once without faults, so that a broken set-up is not taken for the effect of one.
//! A guided hunt also plans its list of patterns and crash sites from this run, even if it fails.
//!
//! With clients, the run has a budget for its recovery. If it spends that, the hunt says what it is
//! waiting for. If the hunt has short runs, this is one of them, with their budget of events. The
//! full one then follows later.

use std::borrow::Cow;

use shaketable_core::execution::runner::Runner;
use shaketable_core::runtime::Cancelled;
use shaketable_core::runtime::executions::Purpose;
use shaketable_core::runtime::keys::NO_UNPLANNED_EXIT;
use shaketable_core::runtime::requests::RequestReport;
use shaketable_core::scenario::auto::{Load, Profile};
use shaketable_core::scenario::{Expected, Scenario, Strategy};
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::Instant;
use shaketable_sim::check::{Abort, Verdict};
use shaketable_sim::result::Coverage;
use shaketable_sim::result::remark::{Remark, RemarkClass};
use shaketable_sim::spec::history::Outcome;
use shaketable_text::{Notice, counted};

use super::Event;
use super::Hunt;
use super::known_failures::has_violated;
use super::late_start;
use super::origin::{RequestRun, RunOrigin};
use super::patterns::PatternList;
use super::prepared::PreparedRun;
use super::races::RaceList;
use super::requests::RequestList;
use super::scheduling::TURN;
use super::short_run::ShortRun;
use super::short_runs::ShortRuns;
use super::short_waits::has_recovered;
use super::sites::SitePass;
use super::sources::{Repeat, list_seed};
use super::state::Lane;

/// An exit in this many different start-ups is not a race, which would deserve a case.
const STARTUPS: u64 = 3;

fn expects_pass(scenario: &Scenario) -> bool {
    matches!(scenario.expect.verdict, Expected::Pass)
}

fn exits_in_startup(verdict: &Verdict) -> bool {
    matches!(verdict, Verdict::Violation(violation) if violation.at == Instant::ZERO && violation.property == NO_UNPLANNED_EXIT)
}

/// Returns the factor that short runs save, if a hunt begins with them.
fn saving(hunted: &Scenario, is_guided: bool) -> Option<u64> {
    (is_guided && hunted.runtime.checks_setup() && expects_pass(hunted)).then(|| hunted.saving_of_short_runs())?
}

/// Returns the run without faults with which a hunt from this seed begins, within its budget.
pub(super) fn first_run(hunted: &Scenario, base: u64, is_guided: bool) -> Option<(Scenario, Seed)> {
    let (mut run, seed) = calm_run(hunted, base, is_guided)?;
    run.lower_limits(Scenario::CALM_WAIT, saving(hunted, is_guided).map(|_| Load::UNMEASURED));
    Some((run, seed))
}

/// Returns that run with its full limits.
fn calm_run(hunted: &Scenario, base: u64, is_guided: bool) -> Option<(Scenario, Seed)> {
    match saving(hunted, is_guided) {
        Some(_) => Some((hunted.short_calm_run(), list_seed(base))),
        None => full_calm_run(hunted, base, is_guided),
    }
}

pub(super) fn full_calm_run(hunted: &Scenario, base: u64, is_guided: bool) -> Option<(Scenario, Seed)> {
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

/// Notes the first violation of a run without faults.
pub(super) fn add_setup_remark(verdict: &Verdict, cannot_start: bool, coverage: &mut Coverage) {
    let (Verdict::Violation(violation), false) = (verdict, has_setup_failure(coverage)) else { return };
    let summary = violation.story.first().map_or("", String::as_str);
    let reason = format!("a run without faults fails with {}: {summary}", violation.signature());
    let remedy = match cannot_start {
        true => "correct its configuration, or omit the service; `inspect --boot` shows the whole start-up",
        false => "it is a mistake in the set-up, or a bug that needs no fault, such as a race",
    };
    Remark::new(RemarkClass::Setup, "fails-without-faults", &reason, remedy).add_to(coverage);
}

fn has_setup_failure(coverage: &Coverage) -> bool {
    !Remark::all(RemarkClass::Setup, coverage).is_empty()
}

impl<'a> Hunt<'a> {
    /// Returns the first run of a scenario, if that was the one without faults.
    pub(super) fn failed_calm_run(&self, lane: usize) -> Option<PreparedRun<'a>> {
        let Lane { coverage, short, .. } = &self.state.lanes[lane];
        has_setup_failure(coverage).then(|| self.calm_run(lane, short.is_some())).flatten()
    }

    fn calm_run(&self, lane: usize, is_short: bool) -> Option<PreparedRun<'a>> {
        let (hunted, base) = (&self.scenarios[lane], self.store.base);
        let make = if is_short { calm_run } else { full_calm_run };
        let (scenario, seed) = make(hunted, base, self.options.is_guided)?;
        let origin = match scenario.has_suite() {
            _ if is_short => RunOrigin::Short(ShortRun::calm(seed)),
            true => RunOrigin::Requests(RequestRun::Packed(Vec::new())),
            false => RunOrigin::Anew,
        };
        Some(PreparedRun {
            lane,
            place: self.store.part().interleaved(0, TURN),
            source: self.sources[lane].of(&origin),
            origin,
            scenario: Cow::Owned(scenario),
            is_altered: true,
            full_limits: None,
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
            if !is_due {
                continue;
            }
            let mut saving = saving(hunted, self.options.is_guided);
            let Some(mut one) = self.within_budget(runner, lane, saving.is_some())? else { continue };
            if saving.is_some() && one.full_limits.is_none() && lacks_verdict(runner, &one)? {
                // A short run may end before the system has shown what the scenario requires.
                (saving, one) = (None, self.within_budget(runner, lane, false)?.unwrap_or(one));
            }
            self.state.lanes[lane].short = saving.map(ShortRuns::new);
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

    /// Returns the run without faults, with the budget as its bound if that suffices, and else with
    /// the full one. The stall of a short run keeps it, because other runs may come first.
    fn within_budget(
        &mut self,
        runner: Runner<'_>,
        lane: usize,
        is_short: bool,
    ) -> Result<Option<PreparedRun<'a>>, Cancelled> {
        let Some(one) = self.calm_run(lane, is_short) else { return Ok(None) };
        let one = one.waiting(Scenario::CALM_WAIT);
        if one.full_limits.is_none() {
            return Ok(Some(one));
        }
        let run = runner.outcome(one.subject(), one.seed, Purpose::Setup)?;
        let has_stalled = one.has_stalled(&run);
        if has_stalled {
            (self.watch)(Event::Phase(&one.describe_calm_stall(&run)));
        }
        Ok(Some(if has_recovered(&run) || (has_stalled && is_short) { one } else { one.with_full_limits() }))
    }

    /// Plans the patterns and the pass over the crash sites. If the run without faults has failed,
    /// its continuation serves instead, or else its part before the failure. The cache has either.
    pub(super) fn plan_list(&mut self, runner: Runner<'_>, one: PreparedRun<'_>) -> Result<(), Cancelled> {
        let (lane, mut known) = (one.lane, self.known_failures(one.lane, one.place));
        let disabled = one.scenario.plan.disabled_properties();
        let missing = Vec::from_iter(known.iter().filter(|name| !disabled.contains(name)).cloned());
        let (hunted, one) = (&self.scenarios[lane], one.disabling(&missing));
        let run = runner.outcome(one.subject(), one.seed, Purpose::Setup)?;
        let (state, visits) = (&mut self.state.lanes[lane], &run.diagnosis.site_visits);
        // The trials of a suite are compared with its results in this run.
        let lacks_baseline = hunted.has_suite() && run.verdict != Verdict::Pass;
        if lacks_baseline || run.verdict.abort() == Some(Abort::CannotSimulate) || state.cannot_be_simulated() {
            return Ok(());
        }
        if one.origin == RunOrigin::Listing {
            // Others may have been found with faults.
            known.retain(|name| has_violated(&run, name));
        }
        if let (Verdict::Violation(violation), false) = (&run.verdict, one.has_stalled(&run)) {
            known.push(violation.signature());
        }

        runner.prepare(hunted)?;
        let is_short = matches!(one.origin, RunOrigin::Short(_));
        let has_sites = !is_short && hunted.site_listing().is_some();
        let writes = visits.iter().filter(|visit| visit.site.error.is_some());
        let writers = has_sites.then(|| writes.map(|visit| visit.node).collect());
        let latencies = run.history.iter().filter_map(|operation| match operation.outcome {
            Outcome::Ok { returned, .. } => Some(returned.at.since(operation.invoked.at)),
            Outcome::Failed | Outcome::Unknown => None,
        });
        let (events, duration) = (run.coverage.events, run.end.since(Instant::ZERO));
        let profile = Profile { events, duration, writers, latencies: latencies.collect() };
        if let Some(short) = state.short.as_mut().filter(|_| is_short) {
            short.calm_rate = events.saturating_mul(1_000) / (duration.as_nanos() / 1_000_000).max(1);
            let scenario = hunted.short_form(0);
            short.patterns = PatternList::new(&scenario, &run, &profile, known).brief(&scenario);
            return Ok(());
        }
        late_start::gap(&one.scenario, &run).into_iter().for_each(|gap| gap.add_to(&mut state.coverage));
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
        self.state.lanes[lane].is_set_up |= *verdict == Verdict::Pass;
        let Verdict::Violation(violation) = verdict else {
            // Without a verdict, it yields no list, so the hunt must not pass.
            return if one.scenario.has_suite() || matches!(verdict, Verdict::Inconclusive(_)) {
                self.take(runner, one.clone(), finished)
            } else {
                Ok(())
            };
        };
        if one.has_stalled(&finished.attempt.run) {
            return self.take(runner, one.clone(), finished);
        }
        let cannot_start = exits_in_startup(verdict) && never_starts(runner, one)?;
        add_setup_remark(verdict, cannot_start, &mut self.state.lanes[lane].coverage);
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

fn lacks_verdict(runner: Runner<'_>, one: &PreparedRun<'_>) -> Result<bool, Cancelled> {
    Ok(matches!(runner.outcome(one.subject(), one.seed, Purpose::Setup)?.verdict, Verdict::Inconclusive(_)))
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
