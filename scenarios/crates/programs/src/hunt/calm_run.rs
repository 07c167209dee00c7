//! Runs programs once without faults, so that a broken set-up is not taken for the effect of one.
//! A guided hunt also plans its list of patterns and crash sites from this run, even if it fails.
//!
//! With clients, the run has a budget for its recovery. If it spends that, the hunt says what it is
//! waiting for. If the hunt has short runs, this is one of them, with their budget of events. The
//! full one then follows later.

use std::borrow::Cow;

use shaketable_commands::search::hunt::{Announce, Finished, Lane, PreparedRun, TURN, has_recovered, has_violated};
use shaketable_core::execution::runner::Runner;
use shaketable_core::runtime::Cancelled;
use shaketable_core::runtime::executions::Purpose;
use shaketable_core::runtime::requests::RequestReport;
use shaketable_core::scenario::{Expected, Scenario, Strategy};
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::Instant;
use shaketable_sim::check::{Abort, Verdict};
use shaketable_sim::result::Coverage;
use shaketable_sim::result::remark::{Remark, RemarkClass};
use shaketable_sim::spec::history::Outcome;
use shaketable_text::{Notice, counted};

use super::late_start;
use super::origin::{RequestRun, RunOrigin};
use super::patterns::PatternList;
use super::races::RaceList;
use super::requests::RequestList;
use super::short_run::ShortRun;
use super::short_runs::ShortRuns;
use super::short_waits::{describe_calm_stall, waiting};
use super::sites::SitePass;
use super::sources::{Sources, list_seed};
use crate::generator::requests::{may_race, request_run};
use crate::generator::short_runs::{CALM_WAIT, lower_limits, saving_of_short_runs, short_calm_run, short_form};
use crate::generator::trials::site_listing;
use crate::generator::{Load, Profile, has_services};
use crate::keys::NO_UNPLANNED_EXIT;

/// An exit in this many different start-ups is not a race, which would deserve a case.
const STARTUPS: u64 = 3;

pub(super) fn expects_pass(scenario: &Scenario) -> bool {
    matches!(scenario.expect.verdict, Expected::Pass)
}

fn exits_in_startup(verdict: &Verdict) -> bool {
    matches!(verdict, Verdict::Violation(violation) if violation.at == Instant::ZERO && violation.property == NO_UNPLANNED_EXIT)
}

/// Returns the factor that short runs save, if a hunt begins with them.
fn saving(hunted: &Scenario, is_guided: bool) -> Option<u64> {
    (is_guided && hunted.runtime.checks_setup() && expects_pass(hunted)).then(|| saving_of_short_runs(hunted))?
}

/// Returns the run without faults with which a hunt from this seed begins, within its budget.
pub(super) fn first_run(hunted: &Scenario, base: u64, is_guided: bool) -> Option<(Scenario, Seed)> {
    let (mut run, seed) = calm_run(hunted, base, is_guided)?;
    lower_limits(&mut run, CALM_WAIT, saving(hunted, is_guided).map(|_| Load::UNMEASURED));
    Some((run, seed))
}

/// Returns that run with its full limits.
fn calm_run(hunted: &Scenario, base: u64, is_guided: bool) -> Option<(Scenario, Seed)> {
    match saving(hunted, is_guided) {
        Some(_) => Some((short_calm_run(hunted), list_seed(base))),
        None => full_calm_run(hunted, base, is_guided),
    }
}

pub(super) fn full_calm_run(hunted: &Scenario, base: u64, is_guided: bool) -> Option<(Scenario, Seed)> {
    if !hunted.runtime.checks_setup() || !(is_guided || expects_pass(hunted)) {
        return None;
    }
    if hunted.has_suite() {
        return Some((request_run(hunted, &[]), list_seed(base)));
    }
    if let Some(listing) = site_listing(hunted).filter(|_| is_guided) {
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

pub(super) fn has_setup_failure(coverage: &Coverage) -> bool {
    !Remark::all(RemarkClass::Setup, coverage).is_empty()
}

impl<'a> Sources<'a> {
    pub(super) fn prepare_calm_run(&self, is_short: bool) -> Option<PreparedRun<'a>> {
        let make = if is_short { calm_run } else { full_calm_run };
        let (scenario, seed) = make(self.hunted, self.base, self.is_guided())?;
        let origin = match scenario.has_suite() {
            _ if is_short => RunOrigin::Short(ShortRun::calm(seed)),
            true => RunOrigin::Requests(RequestRun::Packed(Vec::new())),
            false => RunOrigin::Anew,
        };
        let run = PreparedRun::new(self.lane, self.shard.interleaved(0, TURN), Cow::Owned(scenario), seed);
        Some(PreparedRun { is_altered: true, purpose: Purpose::Setup, ..origin.assign(run) })
    }

    /// Decides whether the hunt begins with short runs, and returns its run without faults.
    pub(super) fn choose_calm_run(
        &mut self,
        runner: Runner<'_>,
        announce: Announce<'_>,
    ) -> Result<Option<PreparedRun<'a>>, Cancelled> {
        let mut saving = saving(self.hunted, self.is_guided());
        let Some(mut one) = self.within_budget(runner, saving.is_some(), announce)? else { return Ok(None) };
        if saving.is_some() && one.full_limits.is_none() && lacks_verdict(runner, &one)? {
            // A short run may end before the system has shown what the scenario requires.
            (saving, one) = (None, self.within_budget(runner, false, announce)?.unwrap_or(one));
        }
        self.plans.short = saving.map(ShortRuns::new);
        Ok(Some(one))
    }

    /// Returns the run without faults, with the budget as its bound if that suffices, and else with
    /// the full one. The stall of a short run keeps it, because other runs may come first.
    fn within_budget(
        &self,
        runner: Runner<'_>,
        is_short: bool,
        announce: Announce<'_>,
    ) -> Result<Option<PreparedRun<'a>>, Cancelled> {
        let Some(one) = self.prepare_calm_run(is_short) else { return Ok(None) };
        let one = waiting(one, CALM_WAIT);
        if one.full_limits.is_none() {
            return Ok(Some(one));
        }
        let run = runner.outcome(one.subject(), one.seed, Purpose::Setup)?;
        let has_stalled = one.has_stalled(&run);
        if has_stalled {
            announce(&describe_calm_stall(&one, &run));
        }
        Ok(Some(if has_recovered(&run) || (has_stalled && is_short) { one } else { one.with_full_limits() }))
    }

    /// Plans the patterns and the pass over the crash sites. If the run without faults has failed,
    /// its continuation serves instead, or else its part before the failure. The cache has either.
    pub(super) fn plan_lists(
        &mut self,
        runner: Runner<'_>,
        lane: &mut Lane,
        one: PreparedRun<'_>,
        mut known: Vec<String>,
        announce: Announce<'_>,
    ) -> Result<(), Cancelled> {
        let disabled = one.scenario.plan.disabled_properties();
        let missing = Vec::from_iter(known.iter().filter(|name| !disabled.contains(name)).cloned());
        let (hunted, one) = (self.hunted, one.disabling(&missing));
        let run = runner.outcome(one.subject(), one.seed, Purpose::Setup)?;
        let (plans, visits) = (&mut self.plans, &run.diagnosis.site_visits);
        // The trials of a suite are compared with its results in this run.
        let lacks_baseline = hunted.has_suite() && run.verdict != Verdict::Pass;
        if lacks_baseline || run.verdict.abort() == Some(Abort::CannotSimulate) || lane.cannot_be_simulated() {
            return Ok(());
        }
        if one.traits.is_listing {
            // Others may have been found with faults.
            known.retain(|name| has_violated(&run, name));
        }
        if let (Verdict::Violation(violation), false) = (&run.verdict, one.has_stalled(&run)) {
            known.push(violation.signature());
        }

        runner.prepare(hunted)?;
        let is_short = one.traits.is_short;
        let has_sites = !is_short && site_listing(hunted).is_some();
        let writes = visits.iter().filter(|visit| visit.site.error.is_some());
        let writers = has_sites.then(|| writes.map(|visit| visit.node).collect());
        let latencies = run.history.iter().filter_map(|operation| match operation.outcome {
            Outcome::Ok { returned, .. } => Some(returned.at.since(operation.invoked.at)),
            Outcome::Failed | Outcome::Unknown => None,
        });
        let (events, duration) = (run.coverage.events, run.end.since(Instant::ZERO));
        let profile = Profile { events, duration, writers, latencies: latencies.collect() };
        if let Some(short) = plans.short.as_mut().filter(|_| is_short) {
            short.calm_rate = events.saturating_mul(1_000) / (duration.as_nanos() / 1_000_000).max(1);
            let scenario = short_form(hunted, 0);
            short.patterns = PatternList::new(&scenario, &run, &profile, known).brief(&scenario);
            return Ok(());
        }
        late_start::gap(&one.scenario, &run).into_iter().for_each(|gap| gap.add_to(&mut lane.coverage));
        let report = RequestReport::of(&run.diagnosis).cloned().unwrap_or_default();
        // A library's suite fails whenever its database does, and has no service that must recover.
        if !hunted.has_suite() || report.has_application {
            plans.patterns = PatternList::new(hunted, &run, &profile, known.clone());
        }
        if hunted.has_suite() || has_services(hunted) {
            plans.requests = RequestList::new(hunted, &report, known.clone());
            plans.requests.confirms_each_test = self.separates_failures;
        }
        if may_race(hunted) {
            plans.races = RaceList::new(&report.writers);
        }
        if let (_, pairs @ 1..) = plans.races.counts() {
            announce(&format!("sending {} of requests at once", counted(pairs as u64, "pair")));
        }
        if let (true, (_, sites @ 1..)) = (hunted.has_suite(), plans.requests.counts()) {
            let (sites, runs) = (counted(sites as u64, "response"), counted(plans.requests.remaining_runs(), "run"));
            announce(&format!("losing {sites}, in at least {runs} of the suite"));
        }
        if has_sites {
            plans.sites = SitePass::new(hunted, visits, known);
        }
        Ok(())
    }
}

/// Does the run without faults, and returns it unless it passes. That of a suite always counts,
/// because it has the results of the tests.
pub(super) fn check_setup(
    runner: Runner<'_>,
    lane: &mut Lane,
    one: &PreparedRun<'_>,
) -> Result<Option<Finished>, Cancelled> {
    let finished = one.attempt(runner)?;
    let verdict = &finished.attempt.run.verdict;
    lane.is_set_up |= *verdict == Verdict::Pass;
    let Verdict::Violation(violation) = verdict else {
        // Without a verdict, it yields no list, so the hunt must not pass.
        let counts = one.scenario.has_suite() || matches!(verdict, Verdict::Inconclusive(_));
        return Ok(counts.then_some(finished));
    };
    if one.has_stalled(&finished.attempt.run) {
        return Ok(Some(finished));
    }
    let cannot_start = exits_in_startup(verdict) && never_starts(runner, one)?;
    add_setup_remark(verdict, cannot_start, &mut lane.coverage);
    if !cannot_start {
        return Ok(Some(finished));
    }
    // No run would reach a fault, so this ends the hunt.
    let why = format!("{} this set-up: {}", Abort::CannotSimulate, violation.story.join("\n"));
    lane.runs += 1;
    lane.system.add(one.scenario.runtime.identity());
    Notice { abort: Some(Abort::CannotSimulate), ..Notice::new(1, one.seed.0, why) }.add_to(&mut lane.inconclusive);
    Ok(None)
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
