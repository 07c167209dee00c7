//! Short runs that have not recovered within their short wait.
//!
//! Such a run is only a suspect. It becomes a violation if it also fails with the full bound, and
//! only that run is saved. Waiting out the bound can cost as much as dozens of short runs, so these
//! checks have a share of the work. A suspect that resembles a confirmed stall gets a smaller one.

use serde::{Deserialize, Serialize};
use shaketable_reports::{ListProgress, visible};
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::check::Verdict;
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::Run;
use shaketable_verdicts::classes::Classes;
use shaketable_verdicts::trials::Observation;

use super::origin::RunOrigin;
use super::patterns::label;
use super::prepared::{Finished, PreparedRun};
use super::short_runs::{ShortFaults, ShortRun};
use super::{Event, Hunt, scheduling};
use crate::execution::runner::Runner;
use crate::runtime::Cancelled;
use crate::runtime::fault_classes::classes_in;
use crate::scenario::Scenario;

/// The checks of new stalls may cost this much more than the search, which is a few CPU seconds.
const ADVANCE: u64 = 100_000;

/// A confirmed stall is executed this often: to check it, to describe it, and to replay its case.
const EXECUTIONS: u64 = 3;

/// The search costs at least this many times as much as the checks of familiar stalls.
const SEARCH_SHARE: u64 = 8;

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
struct Suspect {
    /// The run with the full bound.
    run: ShortRun,
    /// The violated property, if it has one.
    signature: Option<String>,
    classes: Classes,
    /// The estimated cost of its check.
    cost: u64,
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
    /// Those that have not passed their checks.
    confirmed: Vec<Suspect>,
    /// The number of those that have passed.
    cleared: u32,
    /// The cost of the checks.
    cost: u64,
}

impl Stalls {
    /// Returns the suspects that resemble no confirmed stall.
    fn unfamiliar(&self) -> impl Iterator<Item = &Suspect> {
        self.suspects.iter().filter(|suspect| !self.confirmed.iter().any(|known| suspect.is_like(known)))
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
            _ => self.confirmed.push(suspect),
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
        self.cost = self.cost.saturating_add(other.cost);
    }

    /// Returns the row of a report, if a run has ever stalled.
    pub(super) fn progress(&self, scenario: &Scenario) -> Option<ListProgress> {
        let tried = self.confirmed.len() + self.cleared as usize;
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
            inconclusive: 0,
            untested: 0,
            suspects: self.unfamiliar().map(name).collect(),
        };
        (row.all > 0).then_some(row)
    }
}

fn describe(scenario: &Scenario, run: &ShortRun) -> String {
    match &run.faults {
        ShortFaults::None => "the run without faults".to_owned(),
        ShortFaults::Pattern(trial) => format!("a short run with the pattern `{}`", label(scenario, trial)),
        ShortFaults::Random(_) => format!("a short run of seed {}", run.seed),
    }
}

fn story(run: &Run<AnyService>) -> String {
    match &run.verdict {
        Verdict::Violation(violation) => violation.story.join("\n"),
        Verdict::Inconclusive(indecision) => indecision.why.clone(),
        verdict => verdict.to_string(),
    }
}

impl PreparedRun<'_> {
    /// Returns whether a run with a short wait has used all of it, and has not passed.
    pub(super) fn has_stalled(&self, run: &Run<AnyService>) -> bool {
        let plan = &self.scenario.plan;
        let deadline = plan.heal.zip(plan.extend_to()).map_or(Instant::MAX, |(heal, wait)| heal.at + wait);
        self.full_wait.is_some() && run.verdict != Verdict::Pass && run.end >= deadline
    }

    /// Says what a stalled run without faults is waiting for, and quotes the logs.
    pub(super) fn describe_calm_stall(&self, run: &Run<AnyService>) -> String {
        let story = story(run);
        let (wait, full) = self.waits();
        let lines = story.lines().filter(|line| !line.is_empty()).map(|line| format!("\n  {}", visible(line)));
        format!(
            "the run without faults has spent its budget of {wait} for a recovery:{}\n\
             this is a failure only if it lasts for the full bound of {full}",
            String::from_iter(lines)
        )
    }

    /// Returns its short wait and its full bound.
    fn waits(&self) -> (Span, Span) {
        (self.scenario.plan.extend_to().unwrap_or_default(), self.full_wait.unwrap_or_default())
    }
}

impl<'a> Hunt<'a> {
    /// Repeats a run with the full bound, unless it has passed or has a failure whose case stays.
    /// A case with a short wait would report a slow recovery of the corrected program.
    pub(super) fn with_verdict_of_full_bound(
        &self,
        runner: Runner<'_>,
        one: PreparedRun<'a>,
        finished: Finished,
    ) -> Result<(PreparedRun<'a>, Finished), Cancelled> {
        let attempt = &finished.attempt;
        if one.full_wait.is_none() || attempt.run.verdict == Verdict::Pass || self.is_settled(&one, attempt) {
            return Ok((one, finished));
        }
        // A failure that was found in time must not be lost to the deadline.
        let runner = if attempt.failure().is_some() { runner.until_interrupt() } else { runner };
        let one = one.with_full_wait();
        let mut again = one.attempt(runner)?;
        again.busy += finished.busy;
        again.diagnosis.cost += finished.diagnosis.cost;
        Ok((one, again))
    }

    /// Counts a short run that has stalled as one without a result, and keeps it for a check.
    pub(super) fn suspect_stall(&mut self, one: &PreparedRun<'_>, finished: &Finished) {
        let (run, cost, lane) = (&finished.attempt.run, finished.diagnosis.cost, &mut self.state.lanes[one.lane]);
        let clock = &mut self.clocks[one.lane];
        (clock.runs, clock.busy) = (clock.runs + 1, clock.busy + finished.busy);
        lane.runs += 1;
        lane.system.add(one.scenario.runtime.identity());
        lane.simulated = lane.simulated.saturating_add(run.end.as_nanos());
        lane.charge += scheduling::charge(run.coverage.events, None);
        self.state.search_cost += cost;

        let (RunOrigin::Short(planned), Some(short)) = (&one.origin, &mut lane.short) else { return };
        short.count(planned, cost);
        if let ShortFaults::Pattern(trial) = &planned.faults {
            short.patterns.record_alone(trial, Observation::Undecided);
        }
        let (_, full) = one.waits();
        let millis = |span: Span| (span.as_nanos() / 1_000_000).max(1);
        let rest = run.coverage.events.saturating_mul(millis(full));
        let suspect = Suspect {
            run: ShortRun { wait: None, ..planned.clone() },
            signature: finished.attempt.failure().map(|failure| failure.signature),
            classes: classes_in(run),
            cost: cost.saturating_add(rest / millis(run.end.since(Instant::ZERO))).saturating_mul(EXECUTIONS),
        };
        let stalls = &mut short.stalls;
        let is_news = !stalls.suspects.iter().chain(&stalls.confirmed).any(|known| suspect.is_like(known));
        if is_news && planned.faults != ShortFaults::None {
            let name = describe(&one.scenario, planned);
            let symptom = story(run).lines().next().map(visible).unwrap_or_default();
            let text = format!(
                "suspected stall in {name}:\n  {symptom}\nthis is a failure only if it lasts for the full bound of {full}"
            );
            (self.watch)(Event::Phase(&text));
        }
        stalls.suspects.push(suspect);
    }
}

#[cfg(test)]
mod tests {
    use shaketable_sim::check::Violation;

    use super::*;

    fn suspect(seed: u64, classes: Classes, cost: u64) -> Suspect {
        let run = ShortRun { seed, prelude: None, size: 0, faults: ShortFaults::Random(Vec::new()), wait: None };
        Suspect { run, signature: Some("liveness/service".to_owned()), classes, cost }
    }

    #[test]
    fn every_suspect_is_checked_and_a_new_kind_comes_first() {
        let kinds = [Classes::RESTART, Classes::POWER_LOSS, Classes::NETWORK];
        let suspects = (0..).zip(kinds).map(|(seed, classes)| suspect(seed, classes, ADVANCE)).collect();
        let mut stalls = Stalls { suspects, ..Stalls::default() };
        let stall = Verdict::Violation(Violation::new("liveness", "service", Instant::ZERO, Vec::new()));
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
    fn a_late_recovery_doubles_the_wait() {
        let slow = suspect(0, Classes::RESTART, 0);
        let mut stalls = Stalls { suspects: vec![slow.clone()], ..Stalls::default() };
        assert!(stalls.record(&slow.run, &Verdict::Pass, 0));
        assert_eq!((stalls.wait(Span::secs(8)), stalls.remaining_runs()), (Span::secs(16), 0));
    }
}
