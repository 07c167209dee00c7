//! Continues the runs of programs past the failures that have a case, so that a shallow bug does
//! not hide the others.
//!
//! A run disables the properties that an earlier run of its scenario has violated. If it violates
//! another, it is saved, and repeated without that one too. Each case states the disabled
//! properties in `[check]`, and therefore replays by itself.

use shaketable_core::execution::repetition::Attempt;
use shaketable_core::execution::runner::Runner;
use shaketable_core::runtime::Cancelled;
use shaketable_core::runtime::executions::Purpose;
use shaketable_core::runtime::fault_classes::classes_in;
use shaketable_core::scenario::Scenario;
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::check::{Verdict, Violation};
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::Run;
use shaketable_sim::result::properties::split_property;
use shaketable_verdicts::classes::{Certainty, Needs};

use super::Hunt;
use super::finished::Finished;
use super::prepared::{PreparedRun, Repeat};
use super::state::{Evidence, Find};

/// Bounds the size of cases if programs put values into the ids of their assertions.
const MAX_KNOWN: usize = 100;

/// The most repetitions of one run.
const MAX_REPETITIONS: usize = 4;

fn can_continue(scenario: &Scenario, signature: &str) -> bool {
    scenario.runtime.can_continue_past(signature) && !super::finds::expects(scenario, signature)
}

/// Returns the signature of a run's failure, if later runs can disable it.
pub(super) fn continuable_failure(scenario: &Scenario, attempt: &Attempt) -> Option<String> {
    attempt.failure().map(|failure| failure.signature).filter(|signature| can_continue(scenario, signature))
}

pub fn has_violated(run: &Run<AnyService>, name: &str) -> bool {
    run.coverage.property(name).is_some_and(|property| property.violated > 0)
}

impl<'a> Hunt<'a> {
    /// Returns the properties that the run at this index disables, in the order of their discovery.
    pub(super) fn known_failures(&self, lane: usize, place: u64) -> Vec<String> {
        let scenario = &self.scenarios[lane];
        let is_known = |find: &&Find| {
            can_continue(scenario, &find.signature)
                && !find.expected
                && matches!(find.kept.evidence, Evidence::Case(_))
                && !scenario.plan.disabled_properties().contains(&find.signature)
        };
        let violated = &self.state.lanes[lane].first_runs.violated;
        let finds = self.state.finds.iter().filter(is_known);
        let mut known: Vec<_> = finds.filter_map(|find| violated.get_key_value(&find.signature)).collect();
        known.dedup();
        known.retain(|(_, first)| **first <= place);
        known.compact_sort_by_key(|(_, first)| **first);
        known.into_iter().take(MAX_KNOWN).map(|(name, _)| name.clone()).collect()
    }

    /// Returns a single trial with a known failure enabled again, if it has that failure without
    /// the classes of fault that the saved cases need. It may then show another defect.
    pub(super) fn with_new_cause_enabled(
        &self,
        one: &PreparedRun<'a>,
        run: &Run<AnyService>,
    ) -> Option<PreparedRun<'a>> {
        if !one.is_altered || one.traits.certainty < Certainty::Likely {
            return None;
        }
        let mut known = self.known_failures(one.lane, one.place);
        known.remove(known.iter().position(|name| has_violated(run, name) && self.case_of(name, one, run).is_none())?);
        let scenario = self.unaltered(one.lane, one.place, &one.origin).scenario;
        let enabled = PreparedRun { scenario, purpose: Purpose::Continuation, repeat: Repeat::Never, ..one.clone() };
        Some(enabled.with_full_limits().disabling(&known))
    }

    /// Returns the index of the finding that stands for a disabled failure in a run.
    fn case_of(&self, signature: &str, one: &PreparedRun<'_>, run: &Run<AnyService>) -> Option<usize> {
        let finds =
            self.state.finds.iter().enumerate().filter(|(_, find)| find.signature == signature && !find.expected);
        let (indexes, cases): (Vec<usize>, Vec<Needs>) = finds.map(|(index, find)| (index, find.kept.needs)).unzip();
        Needs { classes: classes_in(run), certainty: one.traits.certainty }
            .case_among(&cases, &|case, other| self.state.is_common(&|find| find.signature == signature, case, other))
            .map(|case| indexes[case])
    }

    /// Repeats a run past its saved failure. Returns that repetition if it has a verdict, and so
    /// can be counted instead.
    pub(super) fn continue_past_failure(
        &mut self,
        runner: Runner<'_>,
        one: &PreparedRun<'a>,
        failed: &Finished,
    ) -> Result<Option<(PreparedRun<'a>, Finished)>, Cancelled> {
        let Some(signature) = continuable_failure(&one.scenario, &failed.attempt) else { return Ok(None) };
        let known = self.known_failures(one.lane, one.place).len();
        let stated = self.scenarios[one.lane].plan.disabled_properties().len();
        if one.scenario.plan.disabled_properties().len() >= stated + MAX_KNOWN.min(known + MAX_REPETITIONS) {
            return Ok(None);
        }

        let next = PreparedRun { purpose: Purpose::Continuation, repeat: Repeat::Never, ..one.clone() };
        let next = next.disabling(std::slice::from_ref(&signature));
        let mut finished = next.attempt(runner)?;
        self.check(runner, &next, &mut finished.attempt)?;
        finished.busy += failed.busy;
        finished.diagnosis.cost += failed.diagnosis.cost;
        Ok(has_violated(&finished.attempt.run, &signature).then_some((next, finished)))
    }

    /// Counts the known failures in a run. Returns the run as the statistics must see it, if it has
    /// disabled any: with those properties enabled, and without a pass if one has failed.
    pub(super) fn count_known_failures(
        &mut self,
        one: &PreparedRun<'_>,
        run: &Run<AnyService>,
    ) -> Option<Run<AnyService>> {
        let stated = self.scenarios[one.lane].plan.disabled_properties().len();
        let known = one.scenario.plan.disabled_properties().get(stated..).filter(|known| !known.is_empty())?;
        let mut counted = run.clone();
        for name in known {
            counted.coverage.enable_property(name);
            let Some((check, id)) = split_property(name).filter(|_| has_violated(run, name)) else { continue };
            let first = || self.state.finds.iter().position(|find| find.signature == *name && !find.expected);
            if let Some(index) = self.case_of(name, one, run).or_else(first) {
                self.state.finds[index].runs += 1;
            }
            if counted.verdict == Verdict::Pass {
                self.state.lanes[one.lane].finding += 1;
                shaketable_core::execution::evidence::add_violation(
                    &mut counted,
                    Violation::new(check, id, run.end, Vec::new()),
                );
            }
        }
        Some(counted)
    }
}
