//! Short runs that have not recovered within their short wait.
//!
//! Such a run is only a suspect. It becomes a violation if it also fails with the full bound, and
//! only that run is saved. Waiting out the bound can cost as much as dozens of short runs, so these
//! checks have a share of the work. A suspect that resembles a confirmed stall gets a smaller one.

use serde::{Deserialize, Serialize};
use shaketable_core::scenario::Scenario;
use shaketable_sim::base::time::Span;
use shaketable_sim::check::Verdict;
use shaketable_text::ListProgress;
use shaketable_verdicts::classes::Classes;

use super::patterns::label;
use super::short_run::{ShortFaults, ShortRun};

/// The checks of new stalls may cost this much more than the search, which is a few CPU seconds.
const ADVANCE: u64 = 100_000;

/// The search costs at least this many times as much as the checks of familiar stalls.
const SEARCH_SHARE: u64 = 8;

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(super) struct Suspect {
    /// The run with the full bound.
    pub(super) run: ShortRun,
    /// The violated property, if it has one.
    pub(super) signature: Option<String>,
    pub(super) classes: Classes,
    /// The estimated cost of its check.
    pub(super) cost: u64,
}

impl Suspect {
    fn is_like(&self, other: &Suspect) -> bool {
        self.signature == other.signature && self.classes.suffices_for(other.classes)
    }
}

#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub(super) struct Stalls {
    /// Those that have yet to be checked, oldest first.
    suspects: Vec<Suspect>,
    /// Those whose checks have found a violation.
    confirmed: Vec<Suspect>,
    /// The number of those that have passed.
    cleared: u32,
    /// The number of those whose checks have had no verdict.
    #[serde(default)]
    undecided: u32,
    /// The cost of the checks.
    cost: u64,
}

impl Stalls {
    /// Returns the suspects that resemble no confirmed stall.
    fn unfamiliar(&self) -> impl Iterator<Item = &Suspect> {
        self.suspects.iter().filter(|suspect| !self.confirmed.iter().any(|known| suspect.is_like(known)))
    }

    /// Keeps a suspect for a check. Returns whether it resembles no earlier one.
    pub(super) fn add(&mut self, suspect: Suspect) -> bool {
        let is_new = !self.suspects.iter().chain(&self.confirmed).any(|known| suspect.is_like(known));
        self.suspects.push(suspect);
        is_new
    }

    /// Returns the next check, if the search so far has paid for it.
    pub(super) fn due(&self, search_cost: u64) -> Option<&ShortRun> {
        let (next, share) = match self.unfamiliar().next() {
            Some(next) => (next, search_cost.saturating_add(ADVANCE)),
            None => (self.suspects.first()?, search_cost / SEARCH_SHARE),
        };
        (self.cost.saturating_add(next.cost) <= share).then_some(&next.run)
    }

    pub(super) fn remaining_runs(&self) -> u64 {
        self.suspects.len() as u64
    }

    /// Returns the wait of the next runs. It doubles whenever it has proved too short.
    pub(super) fn wait(&self, usual: Span) -> Span {
        usual.times(1 << self.cleared.min(10))
    }

    /// Takes the result of a run. Returns whether that was the check of a suspect.
    pub(super) fn record(&mut self, run: &ShortRun, verdict: &Verdict, cost: u64) -> bool {
        let Some(index) = self.suspects.iter().position(|suspect| suspect.run == *run) else { return false };
        let suspect = self.suspects.remove(index);
        match verdict {
            Verdict::Pass => self.cleared = self.cleared.saturating_add(1),
            Verdict::Violation(_) => self.confirmed.push(suspect),
            _ => self.undecided = self.undecided.saturating_add(1),
        }
        self.cost = self.cost.saturating_add(cost);
        true
    }

    /// Adds the suspects of another shard.
    pub(super) fn merge(&mut self, other: Stalls) {
        // All shards have the same run without faults.
        let is_new = |suspect: &Suspect| !self.suspects.contains(suspect);
        self.suspects.extend(Vec::from_iter(other.suspects.into_iter().filter(is_new)));
        self.confirmed.extend(other.confirmed);
        self.cleared = self.cleared.max(other.cleared);
        self.undecided = self.undecided.saturating_add(other.undecided);
        self.cost = self.cost.saturating_add(other.cost);
    }

    /// Returns the row of a report, if a run has ever stalled.
    pub(super) fn progress(&self, scenario: &Scenario) -> Option<ListProgress> {
        let tried = self.confirmed.len() + self.cleared as usize + self.undecided as usize;
        let name = |suspect: &Suspect| format!("a stall in {}", describe(scenario, &suspect.run));
        let row = ListProgress {
            name: "suspected stalls",
            all: tried + self.suspects.len(),
            tried,
            failed: self.confirmed.len(),
            survived: None,
            has_only_errors: false,
            has_resend: false,
            to_review: 0,
            inconclusive: self.undecided as usize,
            untested: 0,
            suspects: self.unfamiliar().map(name).collect(),
        };
        (row.all > 0).then_some(row)
    }
}

pub(super) fn describe(scenario: &Scenario, run: &ShortRun) -> String {
    match &run.faults {
        ShortFaults::None => "the run without faults".to_owned(),
        ShortFaults::Pattern(trial) => format!("a short run with the pattern `{}`", label(scenario, trial)),
        ShortFaults::Random(_) => format!("a short run of seed {}", run.seed),
    }
}

#[cfg(test)]
mod tests {
    use shaketable_sim::base::time::Instant;
    use shaketable_sim::check::CheckKind;
    use shaketable_sim::check::{Abort, Violation};

    use super::*;
    use crate::generator::Load;
    use crate::testing::fakes::scenario;

    fn suspect(seed: u64, classes: Classes, cost: u64) -> Suspect {
        let run = ShortRun {
            seed,
            prelude: None,
            load: Load::UNMEASURED,
            faults: ShortFaults::Random(Vec::new()),
            wait: None,
        };
        Suspect { run, signature: Some("liveness/service".to_owned()), classes, cost }
    }

    #[test]
    fn every_suspect_is_checked_and_a_new_kind_comes_first() {
        let kinds = [Classes::RESTART, Classes::POWER_LOSS, Classes::NETWORK];
        let suspects = (0..).zip(kinds).map(|(seed, classes)| suspect(seed, classes, ADVANCE)).collect();
        let mut stalls = Stalls { suspects, ..Stalls::default() };
        let stall = Verdict::Violation(Violation::new(CheckKind::Liveness, "service", Instant::ZERO, Vec::new()));
        let mut checks = Vec::new();
        for search in 0..100 {
            if let Some(run) = stalls.due(search * ADVANCE).cloned() {
                assert!(stalls.record(&run, &stall, ADVANCE));
                checks.push((run.seed, search));
            }
        }
        assert_eq!(checks, [(0, 0), (2, 1), (1, 3 * SEARCH_SHARE)]);
    }

    #[test]
    fn a_check_without_a_verdict_confirms_no_stall() {
        let suspects = vec![suspect(0, Classes::RESTART, 0), suspect(1, Classes::RESTART, 0)];
        let mut stalls = Stalls { suspects: suspects.clone(), ..Stalls::default() };
        assert!(stalls.record(&suspects[0].run, &Verdict::aborted(Abort::CannotSimulate, "no"), 0));
        let row = stalls.progress(&scenario("fake", "")).unwrap();
        assert_eq!((row.tried, row.failed, row.inconclusive, row.suspects.len()), (1, 0, 1, 1));
    }

    #[test]
    fn a_late_recovery_doubles_the_wait() {
        let slow = suspect(0, Classes::RESTART, 0);
        let mut stalls = Stalls { suspects: vec![slow.clone()], ..Stalls::default() };
        assert!(stalls.record(&slow.run, &Verdict::Pass, 0));
        assert_eq!((stalls.wait(Span::secs(8)), stalls.remaining_runs()), (Span::secs(16), 0));
    }
}
