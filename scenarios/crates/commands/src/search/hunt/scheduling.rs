//! Schedules the scenarios of a hunt.
//!
//! - They share the budget by the cost of their runs, counted in events, so that slow and fast
//!   scenarios get the same amount of work done.
//! - In the first round they alternate, so that even a small budget reaches each.
//! - The order depends only on counts, so it is the same every time.

use shaketable_core::execution::evidence::Requirements;
use shaketable_core::runtime::keys::NOTHING_CHECKED;
use shaketable_core::scenario::{Scenario, Strategy};
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::check::PropertyId;
use shaketable_sim::plan::bound::{BOUNDS, Bound, SHARE};
use shaketable_sim::result::Coverage;
use shaketable_sim::result::reason::{Reason, ReasonKind};
use shaketable_sim::result::remark::{Remark, RemarkClass};
use shaketable_sim::result::table::RunResult;
use shaketable_text::{Notice, counted};
use shaketable_verdicts::result::is_mostly_excused;

use super::state::{DueRun, Lane, TURN};

/// Maximum number of scenarios with a turn in the same round: enough work for many threads.
const TURNS: usize = 8;

/// Maximum number of scenarios that alternate. Each keeps the snapshot of its start-up in memory.
const ALTERNATING: usize = 4;

/// Runs that must cause a violation before it counts as known.
const KNOWN_AFTER: u64 = 10;

/// Cost factor for a run that only causes a known violation, so that other scenarios get more of
/// the budget.
const KNOWN_COST_FACTOR: u64 = 10;

/// Returns the indexes of the scenarios whose turn it is: those with the lowest cost so far, as
/// long as they differ by no more than one turn.
pub(super) fn next(lanes: &[Lane], has_runs: &dyn Fn(usize) -> bool) -> Vec<usize> {
    let mut turns: Vec<usize> = (0..lanes.len()).filter(|&place| has_runs(place)).collect();
    let least = turns.iter().map(|&place| lanes[place].charge).min().unwrap_or(0);
    let of_a_turn = |lane: &Lane| lane.charge / lane.runs.max(1) * TURN;
    let dearest = lanes.iter().map(of_a_turn).max().unwrap_or(0);
    turns.retain(|&place| lanes[place].charge <= least + dearest);
    turns.compact_sort_by_key(|&place| (lanes[place].charge, place));
    if !is_first_round(lanes) {
        turns.truncate(TURNS);
    }
    turns
}

/// Returns whether a scenario has not had a turn. Its run without faults may have been counted.
fn is_first_round(lanes: &[Lane]) -> bool {
    lanes.iter().any(|lane| lane.runs <= 1)
}

/// Returns the runs of these turns in the order of their round.
pub(super) fn order(lanes: &[Lane], turns: Vec<Vec<DueRun>>) -> Vec<DueRun> {
    let mut runs = Vec::new();
    for (rank, turn) in turns.into_iter().enumerate() {
        // Every scenario has one run before any has two.
        let key = |position: usize| (position > 0, rank / ALTERNATING, position, rank);
        runs.extend(turn.into_iter().enumerate().map(|(position, due)| (key(position), due)));
    }
    if is_first_round(lanes) {
        runs.compact_sort_by_key(|(key, _)| *key);
    }
    runs.into_iter().map(|(_, due)| due).collect()
}

/// Returns the cost of a run with this number of events. `met_before` is the number of earlier runs
/// with the same violation, if it has one.
pub(super) fn charge(events: u64, met_before: Option<u64>) -> u64 {
    let times = if met_before.is_some_and(|runs| runs >= KNOWN_AFTER) { KNOWN_COST_FACTOR } else { 1 };
    events.max(1) * times
}

impl Lane {
    /// Returns the runs that deny the hunt a verdict. A few starved ones do not, because faults may
    /// outlast the workload of any system.
    pub(crate) fn judged_inconclusive(&self) -> Option<Notice> {
        self.inconclusive.clone().or_else(|| self.starved.clone().filter(|_| self.is_mostly_starved()))
    }

    fn is_mostly_starved(&self) -> bool {
        self.starved.as_ref().is_some_and(|starved| is_mostly_excused(starved.seeds, self.runs))
    }

    /// Returns the coverage, with the evidence that a pass requires.
    pub(crate) fn judged_coverage(&self, scenario: &Scenario) -> Coverage {
        let mut coverage = self.coverage.clone();
        if self.runs == 0 {
            let remedy = "resume the hunt with a larger budget";
            Remark::decisive_gap("no-runs", "no run has ended", remedy).add_to(&mut coverage);
        }
        if let Some(starved) = self.starved.as_ref().filter(|_| !self.is_mostly_starved()) {
            let (runs, lack) = (counted(starved.seeds, "run"), starved.why.trim_start_matches(NOTHING_CHECKED));
            let reason = format!("{runs} whose faults left nothing to check ({lack})");
            Remark::new(RemarkClass::Gap, "idle-runs", &reason, "use more clients, or a longer workload")
                .add_to(&mut coverage);
        }
        for (signature, subject, remedy) in untested_bounds(scenario) {
            let property = PropertyId::parse(signature).expect("each bound belongs to a check");
            let reason = Reason::new(ReasonKind::UntestedBound, subject, remedy);
            coverage.evidence.results.set(property, RunResult::Open(reason), self.runs);
        }
        if let Some(requirements) = Requirements::of(scenario) {
            requirements.mark(&mut coverage);
        }
        coverage
    }
}

/// Returns the expectations that a hunt cannot check: each signature, its description and a remedy.
fn untested_bounds(scenario: &Scenario) -> Vec<(&'static str, String, &'static str)> {
    const REMEDY: &str = "check it with `run`";
    let of_own_faults = |key| format!("`{key}` in [expect], which applies only to the scenario's own faults");
    let mut untested = Vec::new();
    if scenario.strategy != Strategy::File {
        let stated = scenario.plan.expect.bound_args();
        for (key, signature) in BOUNDS.into_iter().filter(|(key, _)| stated.get(key).is_some()) {
            untested.push((signature, of_own_faults(key), REMEDY));
        }
        if scenario.requires_availability() {
            let subject = "`availability` under generated faults".to_owned();
            untested.push(("invariant/availability", subject, "state those under which it must hold"));
        }
    } else if Bound::stated(&scenario.plan).iter().any(|bound| bound.share.is_some()) {
        untested.push((SHARE, "the shares of `bounds` in [expect]".to_owned(), REMEDY));
    }
    if scenario.freedom.states("expect.sequence") {
        untested.push(("sequence", of_own_faults("sequence"), REMEDY));
    }
    untested
}
#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the number of turns of each scenario after this many rounds, if each run costs the
    /// given amount.
    fn shares(charges: &[u64], rounds: usize) -> Vec<u64> {
        let mut lanes = vec![Lane::default(); charges.len()];
        for _ in 0..rounds {
            for place in next(&lanes, &|_| true) {
                lanes[place].runs += TURN;
                lanes[place].charge += TURN * charges[place];
            }
        }
        lanes.iter().map(|lane| lane.runs / TURN).collect()
    }

    #[test]
    fn scenarios_share_the_budget_by_what_they_cost() {
        let turns = shares(&[1_000, 4_000, 1_000], 800);
        assert!(turns[0].abs_diff(4 * turns[1]) <= 8 && turns[0].abs_diff(turns[2]) <= 8, "{turns:?}");
        let many = shares(&[500; 20], 100);
        assert!(many.iter().all(|turns| (40..=41).contains(turns)), "{many:?}");
    }

    #[test]
    fn who_only_meets_what_is_known_leaves_its_time_to_others() {
        let known = charge(1_000, Some(KNOWN_AFTER));
        let turns = shares(&[charge(1_000, None), charge(1_000, Some(1)), known], 400);
        assert!(turns[0] >= 9 * turns[2] && turns[0].abs_diff(turns[1]) <= 8, "{turns:?}");
        assert!(turns[2] > 10, "it is not left alone: {turns:?}");
    }
}
