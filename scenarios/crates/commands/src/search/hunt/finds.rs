//! The violations found. For each protocol, signature and cause, the simplest run is saved as a
//! case: the one with the fewest events or, for programs, the fewest faults. Failures of programs
//! that need different classes of fault have separate cases.

use std::path::Path;

use shaketable_core::execution::repetition::{Attempt, Restore};
use shaketable_core::execution::runner::Runner;
use shaketable_core::runtime::cause::Cause;
use shaketable_core::runtime::fault_classes::classes_in;
use shaketable_core::runtime::{Cancelled, RunCost};
use shaketable_core::scenario::{Expected, Scenario};
use shaketable_core::sweep::case_store::Render;
use shaketable_core::sweep::causes::MAX_CAUSES;
use shaketable_core::sweep::confirmation::{Start, deferred_signature, execute_case};
use shaketable_sim::check::Verdict;
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::Run;
use shaketable_sim::result::remark::TO_REVIEW;
use shaketable_text::story;
use shaketable_text::{First, NeededFaults, Sought};
use shaketable_verdicts::classes::{Certainty, Needs};

use super::finished::Finished;
use super::guide::Counted;
use super::known_failures::continuable_failure;
use super::prepared::PreparedRun;
use super::reduction::{is_affordable, is_quick};
use super::state::{Evidence, Find, Kept, State};
use super::{Event, Hunt, ledger};
use crate::search::necessary::untested;

/// Returns the cause under which a failure is counted.
pub(super) fn counted_cause(state: &State, cause: Option<&Cause>) -> String {
    let has_room = state.separates_failures || !has_max_causes(state);
    let is_kept = |cause: &String| has_room || state.finds.iter().any(|other| other.cause == *cause);
    cause.map(Cause::to_string).filter(is_kept).unwrap_or_default()
}

/// Returns whether a finding without a cause may stand for the failures beyond the limit.
pub(super) fn has_max_causes(state: &State) -> bool {
    state.finds.iter().filter(|find| !find.cause.is_empty() && find.signature != TO_REVIEW).count() >= MAX_CAUSES
}

impl Hunt<'_> {
    /// Looks up the failure of a run, as [`State::find`] does. Returns `None` if it has none.
    pub(super) fn look_up(&self, one: &PreparedRun<'_>, attempt: &Attempt) -> Option<Result<usize, usize>> {
        let signature = attempt.failure().filter(|_| attempt.deterministic)?.signature;
        let cause = counted_cause(&self.state, attempt.cause());
        let needs = needs(&one.scenario, &attempt.run, one.traits.certainty);
        Some(
            self.state.find((&one.subject().protocol(), &signature, expects(&one.scenario, &signature), &cause), needs),
        )
    }

    /// Returns the index of the finding whose case this run would replace.
    fn replaced_by(&self, one: &PreparedRun<'_>, attempt: &Attempt) -> Option<usize> {
        let index = self.look_up(one, attempt)?.ok()?;
        replaces(one, &attempt.run, &self.state.finds[index].kept).then_some(index)
    }

    /// Returns whether a run has a known failure that needs no more than to be counted.
    pub(super) fn is_settled(&self, one: &PreparedRun<'_>, attempt: &Attempt) -> bool {
        matches!(self.look_up(one, attempt), Some(Ok(_)))
            && self.replaced_by(one, attempt).is_none()
            && continuable_failure(&one.scenario, attempt).is_none()
    }

    /// Returns the index that a new failure will get, if it is saved before its replay.
    pub(super) fn unreplayed(&self, one: &PreparedRun<'_>, attempt: &Attempt) -> Option<usize> {
        (attempt.restore == Restore::Unchecked).then(|| self.look_up(one, attempt))??.err()
    }

    /// Confirms a failure of programs that would be saved, unless its replay can follow later.
    pub(super) fn confirm(
        &self,
        runner: Runner<'_>,
        one: &PreparedRun<'_>,
        attempt: &mut Attempt,
    ) -> Result<(), Cancelled> {
        if deferred_signature(&one.scenario, &attempt.run).is_none() {
            return Ok(());
        }
        if self.unreplayed(one, attempt).is_some()
            && execute_case(runner, &one.scenario, &attempt.run, &self.cases.tables, Start::Snapshot)?.is_some()
        {
            return Ok(());
        }
        let is_new = matches!(self.look_up(one, attempt), Some(Err(_)));
        if is_new || self.replaced_by(one, attempt).is_some() {
            self.cases.confirm(runner, &one.scenario, attempt)?;
        }
        Ok(())
    }

    /// Counts a saved violation. Returns how many runs had caused it before.
    pub(super) fn count_violation(&mut self, one: &PreparedRun<'_>, attempt: &Attempt) -> u64 {
        let index = self.look_up(one, attempt).and_then(Result::ok).expect("a failure is saved before it is counted");
        let find = &mut self.state.finds[index];
        self.state.lanes[one.lane].finding += u64::from(find.signature != TO_REVIEW);
        find.runs += 1;
        find.runs - 1
    }

    /// Saves the failure of a run if it is new, or simpler than the known case. Returns whether the
    /// run has one.
    pub(super) fn save_failure(&mut self, runner: Runner<'_>, one: &PreparedRun<'_>, finished: &Finished) -> bool {
        let Finished { attempt, diagnosis, .. } = finished;
        let (Some(found), Some(failure)) = (self.look_up(one, attempt), attempt.failure()) else { return false };
        let (scenario, run, signature) = (&*one.scenario, &attempt.run, failure.signature);
        let first = || First { scenario: scenario.path.display().to_string(), seed: run.seed.0, run: one.place + 1 };
        if let (Ok(index), None) = (found, self.replaced_by(one, attempt)) {
            self.state.finds[index].first.get_or_insert_with(first);
            return true;
        }

        let counted = Counted { prepared: one, run, diagnosis, known_failures: &[] };
        let mut trial = self.guides[one.lane].as_ref().and_then(|guide| guide.describe(counted));
        trial.iter_mut().for_each(|name| scenario.runtime.mask(name));
        let start = if self.unreplayed(one, attempt).is_some() { Start::Snapshot } else { Start::Boot };
        let evidence = self.save_run(scenario, run, &signature, self.cases.render, start);
        let kept = Kept { trial, ..Kept::new(scenario, run, evidence, one.traits.certainty) };
        let (Ok(index) | Err(index)) = found;
        if found.is_ok() {
            self.replace_kept(index, kept);
        } else {
            let (expected, cause) = (expects(scenario, &signature), counted_cause(&self.state, attempt.cause()));
            self.state.finds.insert(index, Find::known(one.subject().protocol(), signature, expected, cause, kept));
        }
        // This is the cost of its confirmation.
        self.state.search_cost += diagnosis.cost;
        let find = &mut self.state.finds[index];
        find.first.get_or_insert_with(first);
        find.is_removal_due = !find.expected
            && is_affordable(run)
            && matches!(find.kept.evidence, Evidence::Case(_))
            && find.kept.faults.as_ref().is_some_and(|faults| !faults.is_minimal);
        self.removals.begin(runner, find, scenario, attempt);
        if found.is_err() {
            let is_short = one.traits.is_short && !self.options.fails_fast;
            self.report(index, is_quick(scenario, run) && !is_short);
        }
        if start == Start::Boot {
            self.remove_superseded(index);
        }
        true
    }

    /// Merges the findings with the symptom of this one that its case now explains too. Returns its
    /// new index.
    pub(super) fn remove_superseded(&mut self, mut index: usize) -> usize {
        let (finds, own) = (&self.state.finds, &self.state.finds[index]);
        let has_symptom = |find: &Find| find.key() == own.key();
        let is_common = |case, other| self.state.is_common(&has_symptom, case, other);
        let is_superseded = |find: &Find| has_symptom(find) && own.kept.needs.supersedes(find.kept.needs, &is_common);
        let superseded =
            Vec::from_iter((0..finds.len()).filter(|&other| other != index && is_superseded(&finds[other])));
        for position in superseded.into_iter().rev() {
            let other = self.state.finds.remove(position);
            index -= usize::from(position < index);
            let find = &mut self.state.finds[index];
            find.runs += other.runs;
            find.first = find.first.take().into_iter().chain(other.first).min_by_key(|first| first.run);
            // Two removals can end with the same run, and therefore with the same file.
            if other.kept.evidence != find.kept.evidence && !self.announced.contains(&other.kept.evidence) {
                remove_case(&self.store.folder, &other.kept.evidence);
            }
        }
        index
    }

    /// Saves the state with a new finding, and reports it if it is unexpected or needs a review.
    /// If it `is_urgent`, the removal of any unrelated faults follows at once.
    fn report(&mut self, index: usize, is_urgent: bool) {
        self.save_state_early();
        let find = &self.state.finds[index];
        let is_waived = self.options.waivers.file_for(find, &self.state).is_some();
        if (find.expected || is_waived) && find.signature != TO_REVIEW {
            return;
        }
        if is_urgent && find.is_removal_due && find.kept.needs.is_ambiguous() {
            self.removals.urgent.push(find.kept.evidence.clone());
        }
        self.announced.push(find.kept.evidence.clone());
        (self.watch)(Event::Found(find));
    }

    /// Gives a finding a simpler case. An announced one stays for now, because it may be in use.
    pub(super) fn replace_kept(&mut self, index: usize, kept: Kept) {
        let find = &mut self.state.finds[index];
        let old = std::mem::replace(&mut find.kept, kept).evidence;
        if old != find.kept.evidence && !self.announced.contains(&old) {
            remove_case(&self.store.folder, &old);
        }
    }

    /// Removes the announced cases that simpler ones have replaced.
    pub(super) fn remove_replaced_cases(&mut self) {
        for old in self.announced.drain(..) {
            if self.state.finds.iter().all(|find| find.kept.evidence != old) {
                remove_case(&self.store.folder, &old);
            }
        }
    }

    pub(super) fn save_run(
        &mut self,
        scenario: &Scenario,
        run: &Run<AnyService>,
        signature: &str,
        render: Render,
        start: Start,
    ) -> Evidence {
        match self.cases.save_with(render, scenario, run, signature, start, ledger::write) {
            Ok(path) => Evidence::Case(file_name(&path)),
            Err(trouble) => {
                self.troubles.push(trouble);
                Evidence::Seed(scenario.path.display().to_string())
            }
        }
    }
}

/// Describes the faults of a run of programs. The faults of other runs are left to `shrink`.
fn faults(scenario: &Scenario, run: &Run<AnyService>) -> Option<NeededFaults> {
    (scenario.runtime.cost() == RunCost::Seconds).then(|| {
        let faults = untested(scenario, run);
        let is_minimal = faults.is_minimal || scenario.has_minimal_faults(run) || scenario.is_request_trial();
        NeededFaults { is_minimal, ..faults }
    })
}

/// Returns the classes of fault that distinguish an unexpected failure of programs.
fn needs(scenario: &Scenario, run: &Run<AnyService>, certainty: Certainty) -> Needs {
    let Verdict::Violation(violation) = &run.verdict else { return Needs::default() };
    // A saved case always expects its violation.
    let is_expected = scenario.recorded.is_none() && expects(scenario, &violation.signature());
    if is_expected || scenario.runtime.cost() == RunCost::Milliseconds {
        return Needs::default();
    }
    let certainty = if scenario.has_minimal_faults(run) { Certainty::Necessary } else { certainty };
    Needs { classes: classes_in(run), certainty }
}

/// Removes a case, if a hunt wrote it.
pub(super) fn remove_case(folder: &Path, evidence: &Evidence) {
    if let Evidence::Case(name) = evidence {
        ledger::remove(folder, name);
    }
}

impl Kept {
    /// Returns whether it is a simpler case of the same defect.
    pub(super) fn improves_on(&self, known: &Kept) -> bool {
        let may_differ = self.needs.certainty.max(known.needs.certainty) > Certainty::Unknown;
        self.cost() < known.cost() && (self.needs.may_replace(known.needs) || !may_differ)
    }

    pub(super) fn is_of(&self, run: &Run<AnyService>) -> bool {
        (self.seed, self.events) == (run.seed.0, run.coverage.events)
    }

    pub(super) fn new(scenario: &Scenario, run: &Run<AnyService>, evidence: Evidence, certainty: Certainty) -> Kept {
        let faults = faults(scenario, run);
        let summary = match &run.verdict {
            Verdict::Violation(violation) if faults.is_some() => Some(story::beginning(&violation.story).join("\n")),
            _ => None,
        };
        let needs = needs(scenario, run, certainty);
        Kept { events: run.coverage.events, seed: run.seed.0, evidence, faults, summary, needs, trial: None }
    }
}

/// Returns whether a run is simple enough to replace the saved one, which costs another run.
fn replaces(one: &PreparedRun<'_>, run: &Run<AnyService>, kept: &Kept) -> bool {
    if one.scenario.runtime.cost() == RunCost::Milliseconds {
        return (run.coverage.events, run.seed.0) < (kept.events, kept.seed);
    }
    let is_shorter = run.coverage.events < kept.events / 2;
    let Some(faults) = &kept.faults else { return is_shorter };
    let (own, known) = (run.coverage.faults_acted, faults.remaining.len() as u64);
    let needs = needs(&one.scenario, run, one.traits.certainty);
    if needs.classes != kept.needs.classes && needs.certainty.max(kept.needs.certainty) > Certainty::Unknown {
        // With a further class, it may show another defect, and this one would be lost.
        return needs.may_replace(kept.needs) && (needs.certainty > kept.needs.certainty || own <= known);
    }
    // Halving bounds the number of replacements. A minimal case is replaced by any smaller one.
    let has_fewer_faults = own < known && (faults.is_minimal || 2 * own <= known);
    has_fewer_faults || (own <= known && is_shorter && !faults.is_minimal)
}

pub(super) fn expects(scenario: &Scenario, signature: &str) -> bool {
    match &scenario.expect.verdict {
        Expected::Pass => signature == TO_REVIEW,
        Expected::Violation { signature: sought, within_seeds } => {
            Sought { signature: sought.clone(), within: *within_seeds, caught: None }.matches(signature)
        }
    }
}

pub(super) fn file_name(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}
