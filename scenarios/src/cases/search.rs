//! Replays a case of programs that have changed. Another build has another schedule, so one run
//! says little: the search tries variations of the case until one fails, or until so many have
//! passed that it would have found the bug.

use std::ops::ControlFlow;

use shaketable_reports::{Matches, Share, command, counted};
use shaketable_sim::sort::CompactSort;

use super::evidence::effective_faults;
use super::unshrunk;
use super::variations::Variations;
use crate::execution::repetition::Attempt;
use crate::execution::run_once::Subject;
use crate::execution::runner::{Runner, unlimited};
use crate::output::shell::quoted;
use crate::registry::Abort;
use crate::scenario::failure_rate::{FailureRate, Variation, can_confirm_fix};
use crate::scenario::{Expected, Scenario};

/// Once one variation has confirmed a fix, each of the others gets at most this many runs.
const CROSS_CHECK_RUNS: u64 = 64;

/// The least runs of each variation in a search that has met another failure.
const RUNS_AFTER_FAILURE: u64 = 4;

/// The bounds of [`Tally::runs_per_pass`].
const MIN_RUNS_PER_PASS: u64 = 10;
const MAX_RUNS_PER_PASS: u64 = 40;

/// The result of a search.
pub(super) struct Searched {
    pub(super) matches: Matches,
    /// A run with the recorded violation, else one with another, else the replay of the case.
    pub(super) attempt: Attempt,
    /// The scenario of `attempt`, unless that is the case as it is written.
    pub(super) varied: Option<Scenario>,
    /// Why a search without a failure does not confirm a fix.
    pub(super) doubt: Option<&'static str>,
    /// Whether the search confirms a fix.
    pub(super) is_confirmed: bool,
}

/// The runs of one variation.
struct Tally {
    variation: Variation,
    rate: Option<FailureRate>,
    /// The passes that confirm a fix.
    needed: Option<u64>,
    runs: u64,
    /// The passing runs that could have shown the bug.
    passes: u64,
}

impl Tally {
    fn new(variation: Variation, rates: &[FailureRate]) -> Tally {
        let rate = rates.iter().copied().find(|rate| rate.variation == variation);
        Tally { variation, rate, needed: rate.and_then(FailureRate::passes_needed), runs: 0, passes: 0 }
    }

    fn confirms_fix(&self) -> bool {
        self.needed.is_some_and(|needed| self.passes >= needed)
    }

    /// The variation is abandoned when fewer than one in this many runs are effective. One that
    /// rarely failed may rarely have been effective, so it gets more patience.
    fn runs_per_pass(&self) -> u64 {
        let runs_per_failure = self.rate.map_or(0, |rate| rate.runs / rate.failures.max(1));
        (3 * runs_per_failure).clamp(MIN_RUNS_PER_PASS, MAX_RUNS_PER_PASS)
    }

    /// Returns the most runs. `is_confirmed` says whether another variation has confirmed a fix.
    fn limit(&self, is_confirmed: bool) -> u64 {
        match self.needed {
            Some(needed) if !is_confirmed => needed * self.runs_per_pass(),
            _ if self.rate.is_some_and(|rate| rate.failures > 0) => CROSS_CHECK_RUNS,
            _ => 0,
        }
    }

    /// After another failure no fix is confirmed, so a variation only looks for the recorded one.
    /// It gets the runs in which the best variation would find it. Returns `None` without a
    /// measurement.
    fn runs_to_reproduce(&self, rates: &[FailureRate]) -> Option<u64> {
        let best = rates.iter().filter_map(|rate| rate.passes_needed()).min()?;
        let has_failed = self.rate.is_some_and(|rate| rate.failures > 0);
        Some(if has_failed { best.max(RUNS_AFTER_FAILURE) } else { RUNS_AFTER_FAILURE })
    }

    fn is_complete(&self, minimum: u64) -> bool {
        let is_futile = (self.passes + 2) * self.runs_per_pass() <= self.runs;
        self.runs >= minimum && (self.confirms_fix() || is_futile)
    }

    fn describe(&self) -> String {
        let runs = counted(self.runs, "run");
        let mut line = format!("{} variation: {runs}, {} effective and passing", self.variation.name(), self.passes);
        if let Some(needed) = self.needed {
            line += &format!(" ({needed} confirm a fix)");
        }
        if let Some(rate) = self.rate {
            line += &format!("; with the bug, {} of {} failed", rate.failures, rate.runs);
        }
        line
    }
}

struct Search<'a> {
    variations: Variations<'a>,
    runner: Runner<'a>,
    tallies: Vec<Tally>,
    /// The most faults that took effect in one run, of those that did in the recorded run.
    faults: Share,
    attempt: Attempt,
    varied: Option<Scenario>,
    /// Whether no further run can change the result.
    is_over: bool,
}

/// Searches for the recorded violation. `first` is the replay of the case.
pub(super) fn search(variations: Variations<'_>, first: Attempt, runner: Runner<'_>) -> Searched {
    let Variations { case, recorded, provenance: then } = variations;
    let now = unlimited(Runner::UNLIMITED.provenance(Subject::own(case), first.run.seed));
    let mut notes = now.map_or_else(Vec::new, |now| then.differences(&now));
    let acted = variations.recorded_faults();
    let mut search = Search {
        variations,
        runner,
        tallies: Vec::new(),
        faults: Share { met: effective_faults(&first.run).min(acted), of: acted },
        is_over: is_final(variations, case, &first),
        attempt: first,
        varied: None,
    };
    // Any other result of a shrunk case may be due to its cut recovery bound.
    if let Some(restored) = unshrunk::with_bound(case, recorded).filter(|_| !search.is_over) {
        search.attempt = Subject::own(&restored).execute(search.attempt.run.seed).into();
        search.is_over = is_final(variations, &restored, &search.attempt);
        search.varied = Some(restored);
    }
    for tally in tallies(variations, &recorded.failure_rates) {
        search.try_variation(tally);
    }
    notes.extend(search.tallies.iter().map(Tally::describe));
    let has_result = search.is_over || search.attempt.failure().is_some();
    let doubt = if has_result { None } else { search.doubt(&mut notes) };
    let is_confirmed = !has_result && doubt.is_none();
    let none = Share::default();
    let matches = Matches { faults: search.faults, operations: none, messages: none, amiss: Vec::new(), parted: notes };
    Searched { matches, attempt: search.attempt, varied: search.varied, doubt, is_confirmed }
}

/// Returns the variations of a search, in their order.
fn tallies(variations: Variations<'_>, rates: &[FailureRate]) -> Vec<Tally> {
    let rigid = (variations.case.plan.faults.len() > 1).then_some(Variation::Rigid);
    let mut measured: Vec<Tally> = variations.measured().map(|one| Tally::new(one, rates)).collect();
    // The variation that failed most often gives the quickest result, with or without the bug.
    measured.compact_sort_by_key(|tally| tally.needed.unwrap_or(u64::MAX));
    [Variation::Recorded].into_iter().chain(rigid).map(|one| Tally::new(one, &[])).chain(measured).collect()
}

/// Shifts have the widest range to cover. Without a measurement, the minimum is all there is.
fn minimum_runs(variations: Variations<'_>, variation: Variation, rates: &[FailureRate]) -> u64 {
    let runs = variations.provenance.search_seeds * if variation == Variation::Shifted { 2 } else { 1 };
    if can_confirm_fix(rates) { runs.div_ceil(2) } else { runs }
}

/// Returns the number of runs with which a search confirms a fix, if it can. `effective` gives the
/// effective runs of a variation, and all of its runs.
pub(super) fn runs_to_confirm(
    variations: Variations<'_>,
    rates: &[FailureRate],
    effective: &dyn Fn(Variation) -> (u64, u64),
) -> Option<u64> {
    let (mut total, mut is_confirmed) = (0, false);
    for mut tally in tallies(variations, rates) {
        let minimum = minimum_runs(variations, tally.variation, rates);
        let (passes, runs) = effective(tally.variation);
        while tally.runs < tally.limit(is_confirmed).max(minimum) && !tally.is_complete(minimum) {
            tally.runs += 1;
            tally.passes = tally.runs * passes / runs.max(1);
        }
        total += tally.runs;
        is_confirmed |= tally.confirms_fix();
    }
    is_confirmed.then_some(total)
}

impl Search<'_> {
    fn try_variation(&mut self, mut tally: Tally) {
        if self.is_over {
            return;
        }
        let Search { variations, runner, .. } = *self;
        let rates = &variations.recorded.failure_rates;
        let minimum = minimum_runs(variations, tally.variation, rates);
        let runs_after_failure = tally.runs_to_reproduce(rates).unwrap_or(minimum);
        let limit = tally.limit(self.tallies.iter().any(Tally::confirms_fix));
        variations.run(tally.variation, 0..limit.max(minimum), runner, &mut |scenario, outcome| {
            tally.runs += 1;
            tally.passes += u64::from(variations.is_evidence(tally.variation, &scenario, &outcome.run));
            self.take(scenario, outcome.into());
            let has_enough = self.attempt.failure().is_some() && tally.runs >= runs_after_failure;
            let is_complete = self.is_over || has_enough || tally.is_complete(minimum);
            if is_complete { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        });
        self.tallies.push(tally);
    }

    fn take(&mut self, scenario: Scenario, attempt: Attempt) {
        self.faults.met = effective_faults(&attempt.run).clamp(self.faults.met, self.faults.of);
        self.is_over = is_final(self.variations, &scenario, &attempt);
        if self.is_over || (attempt.failure().is_some() && self.attempt.failure().is_none()) {
            self.attempt = attempt;
            self.varied = Some(scenario);
        }
    }

    /// Returns why the passing runs do not confirm a fix, and adds the remedies to `notes`.
    fn doubt(&self, notes: &mut Vec<String>) -> Option<&'static str> {
        let Variations { case, recorded, provenance } = self.variations;
        if self.runner.is_over() {
            return Some("the search was stopped");
        }
        if self.tallies.iter().any(Tally::confirms_fix) {
            return None;
        }
        let refresh = |options: &str| command(&format!("regress refresh {options}{}", quoted(&case.path)));
        let passes: u64 = self.tallies.iter().map(|tally| tally.passes).sum();
        let doubt = if can_confirm_fix(&recorded.failure_rates) || passes * 2 < provenance.search_seeds {
            "no variation fails, but in too few did the faults, the workload and the check take effect"
        } else if matches!(case.expect.verdict, Expected::Pass) {
            // The user has vouched for the fix, and the faulty build is gone.
            notes.push("the fix was accepted without a measured failure rate".to_owned());
            return None;
        } else if recorded.failure_rates.is_empty() {
            notes.push(format!("to measure the case, restore the faulty build and run: {}", refresh("")));
            "no variation fails, but how often they fail with the bug was not measured"
        } else {
            notes.push(format!("to measure longer, restore the faulty build and run: {}", refresh("--runs N ")));
            "no variation fails, but they rarely failed with the bug either"
        };
        notes.push(format!("to accept the fix without evidence: {}", refresh("--accept diverged ")));
        Some(doubt)
    }
}

/// Returns whether a run of this scenario ends the search. A shrunk scenario may be too small for
/// what the simulator requires of a passing run, such as a response or an election, so its abort
/// says nothing about the build.
fn is_final(variations: Variations<'_>, scenario: &Scenario, attempt: &Attempt) -> bool {
    let is_aborted = attempt.abort == Some(Abort::CannotSimulate);
    variations.is_reproduced_by(attempt) || (is_aborted && !unshrunk::has_cuts(scenario, variations.recorded))
}
