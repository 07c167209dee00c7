//! Replays a case of programs that have changed. Another build has another schedule, so one run
//! says little: the search tries variations of the case until one fails, or until so many have
//! passed that it would have found the bug.

use std::ops::ControlFlow;

use shaketable_reports::{Matches, PropertyResult, Share, command, counted};
use shaketable_sim::run::{Run, Verdict};

use super::measure::can_confirm_fix;
use super::variations::Variations;
use crate::execution::evidence::is_served;
use crate::execution::failure::FailureKey;
use crate::execution::repetition::Attempt;
use crate::execution::run_once::Subject;
use crate::execution::runner::{Runner, unlimited};
use crate::output::shell::quoted;
use crate::registry::{Abort, AnyService};
use crate::scenario::failure_rate::{FailureRate, Variation};
use crate::scenario::{Expected, Scenario};

/// Once one variation has confirmed a fix, each of the others gets at most this many runs.
const CROSS_CHECK_RUNS: u64 = 64;

/// The bounds of [`Tally::runs_per_pass`].
const MIN_RUNS_PER_PASS: u64 = 10;
const MAX_RUNS_PER_PASS: u64 = 40;

/// The result of a search.
pub(super) struct Searched {
    pub(super) matches: Matches,
    /// A run with the recorded violation, else one with another, else the replay of the case.
    pub(super) attempt: Attempt,
    /// The variation that `attempt` belongs to, unless it is the replay.
    pub(super) varied: Option<Scenario>,
    /// Why a search without a failure does not confirm a fix.
    pub(super) doubt: Option<&'static str>,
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
    failure: FailureKey,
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
    let acted = recorded.meaning.iter().flat_map(|meaning| &meaning.acted).filter(|acted| acted.times > 0).count();
    let failure = FailureKey::recorded(recorded);
    let mut search = Search {
        variations,
        runner,
        tallies: Vec::new(),
        faults: Share { met: effective_faults(&first.run).min(acted as u64), of: acted as u64 },
        is_over: is_final(&first, &failure),
        failure,
        attempt: first,
        varied: None,
    };
    search.try_variation(Tally::new(Variation::Recorded, &[]));
    if case.plan.faults.len() > 1 {
        search.try_variation(Tally::new(Variation::Rigid, &[]));
    }
    let mut pending: Vec<Tally> = variations.measured().map(|one| Tally::new(one, &recorded.failure_rates)).collect();
    // The variation that failed most often gives the quickest result, with or without the bug.
    while let Some(best) = (0..pending.len()).min_by_key(|&index| pending[index].needed.unwrap_or(u64::MAX)) {
        search.try_variation(pending.remove(best));
    }
    notes.extend(search.tallies.iter().map(Tally::describe));
    let doubt = if search.attempt.run.verdict == Verdict::Pass { search.doubt(&mut notes) } else { None };
    let none = Share::default();
    let matches = Matches { faults: search.faults, operations: none, messages: none, amiss: Vec::new(), parted: notes };
    Searched { matches, attempt: search.attempt, varied: search.varied, doubt }
}

impl Search<'_> {
    fn try_variation(&mut self, mut tally: Tally) {
        if self.is_over {
            return;
        }
        let minimum = self.minimum_runs(tally.variation);
        let is_confirmed = self.tallies.iter().any(Tally::confirms_fix);
        let limit = match tally.needed {
            Some(needed) if !is_confirmed => needed * tally.runs_per_pass(),
            _ if tally.rate.is_some_and(|rate| rate.failures > 0) => CROSS_CHECK_RUNS,
            _ => 0,
        };
        let Search { variations, runner, .. } = *self;
        variations.run(tally.variation, 0..limit.max(minimum), runner, &mut |scenario, outcome| {
            tally.runs += 1;
            tally.passes += u64::from(self.is_evidence(&outcome.run, tally.variation));
            self.take(scenario, outcome.into());
            let is_futile = (tally.passes + 2) * tally.runs_per_pass() <= tally.runs;
            let is_complete = tally.runs >= minimum && (tally.confirms_fix() || is_futile);
            if self.is_over || is_complete { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        });
        self.tallies.push(tally);
    }

    /// Shifts have the widest range to cover. Without a measurement, the minimum is all there is.
    fn minimum_runs(&self, variation: Variation) -> u64 {
        let runs = self.variations.provenance.search_seeds * if variation == Variation::Shifted { 2 } else { 1 };
        if can_confirm_fix(&self.variations.recorded.failure_rates) { runs.div_ceil(2) } else { runs }
    }

    fn take(&mut self, scenario: Scenario, attempt: Attempt) {
        self.faults.met = effective_faults(&attempt.run).clamp(self.faults.met, self.faults.of);
        self.is_over = is_final(&attempt, &self.failure);
        if self.is_over || (attempt.failure().is_some() && self.attempt.failure().is_none()) {
            self.attempt = attempt;
            self.varied = Some(scenario);
        }
    }

    /// Returns whether a run passes although its faults, clients and check all did their work.
    fn is_evidence(&self, run: &Run<AnyService>, variation: Variation) -> bool {
        let plan = &self.variations.case.plan;
        let signature = &self.variations.recorded.signature;
        // A history of one operation shows neither a lost write nor a stale read.
        let needs_history = ["linearizability/", "isolation/"].iter().any(|check| signature.starts_with(check));
        let operations = if needs_history { plan.clients.script.as_ref().map_or(2, Vec::len).min(2) } else { 0 };
        let has_missed_aim = variation.needs_aims() && run.applied.len() < plan.faults.len();
        run.verdict == Verdict::Pass
            && !has_missed_aim
            && effective_faults(run) >= self.faults.of
            && run.coverage.completed_ops >= operations as u64
            && (!needs_history || is_served(self.variations.case, run))
            && run.coverage.property(signature).is_none_or(|row| PropertyResult::of(&row) == PropertyResult::Held)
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
            "no variation fails, but in too few did the faults, the clients and the check take effect"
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

fn effective_faults(run: &Run<AnyService>) -> u64 {
    run.applied.iter().filter(|fault| fault.acted > 0).count() as u64
}

fn is_final(attempt: &Attempt, failure: &FailureKey) -> bool {
    attempt.shows(failure) || attempt.abort == Some(Abort::CannotSimulate)
}
