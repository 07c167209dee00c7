//! The violations found. For each protocol, signature and cause, the simplest run is saved as a
//! case: the one with the fewest events or, for programs, the fewest faults.

use std::cmp::Ordering;
use std::fs;
use std::path::{Path, PathBuf};

use shaketable_reports::{NeededFaults, Side, Sought};
use shaketable_sim::rng::Seed;
use shaketable_sim::run::{Run, Verdict, Violation};
use shaketable_sim::sort::CompactSort;
use shaketable_sim::sorted::Set;

use super::state::{Evidence, Find, First, Kept, State};
use super::store::Store;
use super::{Hunt, PreparedRun, ledger};
use crate::execution::run_once::{Attempt, Subject, fails_by};
use crate::registry::{AnyService, RunCost};
use crate::scenario::case_record::CaseRecord;
use crate::scenario::files::read;
use crate::scenario::tables::Tables;
use crate::scenario::{Expected, Scenario};
use crate::search::necessary::untested;
use crate::sweep::case_store::Render;
use crate::sweep::causes::MAX_CAUSES;
use crate::sweep::confirmation::deferred_signature;

/// Returns the cause under which a failing run is counted.
fn cause(state: &State, scenario: &Scenario, run: &Run<AnyService>) -> String {
    let known = || state.finds.iter().map(|find| &find.cause).filter(|cause| !cause.is_empty());
    let has_room = |cause: &String| known().count() < MAX_CAUSES || known().any(|other| other == cause);
    scenario.cause(run).filter(has_room).unwrap_or_default()
}

impl Hunt<'_> {
    /// Confirms a failure of programs, if it would be saved.
    pub(super) fn confirm(&self, one: &PreparedRun, attempt: &mut Attempt) {
        let subject = one.subject(self.scenarios);
        let Some(signature) = deferred_signature(subject.scenario, &attempt.run) else { return };
        let cause = cause(&self.state, subject.scenario, &attempt.run);
        let known = self.state.find((&subject.protocol(), &signature, expects(subject.scenario, &signature), &cause));
        if known.ok().is_none_or(|place| replaces(subject.scenario, &attempt.run, &self.state.finds[place].kept)) {
            self.cases.confirm(subject.scenario, attempt, &signature);
        }
    }

    /// Counts a violation. Returns how many runs had caused it before.
    pub(super) fn count_violation(&mut self, one: &PreparedRun, run: &Run<AnyService>, violation: &Violation) -> u64 {
        self.state.lanes[one.lane].finding += 1;
        let find = self.save_violation(one, run, violation);
        find.runs += 1;
        find.runs - 1
    }

    /// Saves a violation if it is new, or simpler than the known case. Returns its entry.
    pub(super) fn save_violation(
        &mut self,
        one: &PreparedRun,
        run: &Run<AnyService>,
        violation: &Violation,
    ) -> &mut Find {
        let (subject, signature) = (one.subject(self.scenarios), violation.signature());
        let (protocol, expected) = (subject.protocol(), expects(subject.scenario, &signature));
        let name = subject.scenario.path.display().to_string();
        let first = Some(First { scenario: name, seed: run.seed.0, run: one.place + 1 });
        let cause = cause(&self.state, subject.scenario, run);
        let place = match self.state.find((&protocol, &signature, expected, &cause)) {
            Ok(place) if replaces(subject.scenario, run, &self.state.finds[place].kept) => {
                let kept = self.save_new_run(subject, run, &signature);
                remove_case(&self.store.folder, &self.state.finds[place].kept, &kept);
                self.state.finds[place].kept = kept;
                place
            }
            Ok(place) => place,
            Err(place) => {
                let kept = self.save_new_run(subject, run, &signature);
                let find = Find { protocol, signature, expected, cause, runs: 0, first: None, kept };
                self.state.finds.insert(place, find);
                place
            }
        };
        let find = &mut self.state.finds[place];
        find.first = find.first.take().or(first);
        find
    }

    /// Saves a run immediately. Its unneeded faults are removed later.
    fn save_new_run(&mut self, subject: Subject<'_>, run: &Run<AnyService>, signature: &str) -> Kept {
        let kept = self.save_run(subject, run, signature, self.cases.render);
        if !expects(subject.scenario, signature) {
            self.reductions.add(&kept, subject.scenario, run);
        }
        kept
    }

    pub(super) fn save_run(
        &mut self,
        subject: Subject<'_>,
        run: &Run<AnyService>,
        signature: &str,
        render: Render,
    ) -> Kept {
        let claim = |name: &str, text: &str| ledger::claim(&self.store.folder, name, text);
        let evidence = match self.cases.save_with(render, subject.scenario, run, signature, &claim) {
            Ok(path) => Evidence::Case(file_name(&path)),
            Err(trouble) => {
                self.troubles.push(trouble);
                Evidence::Seed(subject.scenario.path.display().to_string())
            }
        };
        Kept::new(subject.scenario, run, evidence)
    }
}

impl Kept {
    fn new(scenario: &Scenario, run: &Run<AnyService>, evidence: Evidence) -> Kept {
        let faults = (scenario.protocol.policy.cost == RunCost::Seconds).then(|| {
            let faults = untested(scenario, run);
            NeededFaults { is_minimal: faults.is_minimal || scenario.has_minimal_faults(run), ..faults }
        });
        let summary = match &run.verdict {
            Verdict::Violation(violation) if faults.is_some() => violation.story.first().cloned(),
            _ => None,
        };
        Kept { events: run.coverage.events, seed: run.seed.0, evidence, faults, summary }
    }
}

/// Adds the cases in the hunt's folder to the state, if their scenario is hunted and they still
/// fail as recorded. Returns messages about the others.
///
/// Cases can be missing from the state if an earlier start was killed before saving it, if the
/// state was lost, or if it belongs to another build.
pub(crate) fn recall(state: &mut State, scenarios: &[Scenario], store: &Store, tables: &Tables) -> Vec<String> {
    let Ok(entries) = fs::read_dir(&store.folder) else { return Vec::new() };
    let mut paths: Vec<PathBuf> = entries.filter_map(|entry| Some(entry.ok()?.path())).collect();
    paths.compact_sort();
    paths.retain(|path| path.extension().is_some_and(|extension| extension == "toml") && path.is_file());
    let (mut troubles, mut valid) = (Vec::new(), Set::new());
    for path in paths {
        let Ok(case) = read(&path, tables, false) else { continue };
        let Some(recorded) = case.recorded.clone().filter(|recorded| recorded.shrunk_from.is_none()) else { continue };
        match replay_case(&case, &recorded, scenarios) {
            Ok((expected, run)) => {
                let evidence = Evidence::Case(file_name(&path));
                // The state of an earlier release has the case without a cause.
                let listed = state.finds.iter().find(|find| find.kept.evidence == evidence);
                let cause = listed.map_or_else(|| cause(state, &case, &run), |find| find.cause.clone());
                let kept = Kept::new(&case, &run, evidence);
                valid.insert(file_name(&path));
                let protocol = Subject { scenario: &case, side: Side::Own }.protocol();
                add_known(state, &store.folder, Find::known(protocol, recorded.signature, expected, cause, kept));
            }
            Err(why) => troubles.push(format!("{} is not counted: {why}", path.display())),
        }
    }
    state.finds.retain(|find| match &find.kept.evidence {
        Evidence::Case(name) if !valid.contains(name) => {
            let (case, signature) = (store.folder.join(name), &find.signature);
            if !case.exists() {
                troubles.push(format!(
                    "{} is missing: {signature} of {} is not counted",
                    case.display(),
                    find.protocol
                ));
            }
            false
        }
        _ => true,
    });
    troubles
}

/// Returns whether the original scenario of a case expects its violation, and the run.
///
/// # Errors
/// If the case does not count: the reason.
fn replay_case(
    case: &Scenario,
    recorded: &CaseRecord,
    scenarios: &[Scenario],
) -> Result<(bool, Run<AnyService>), String> {
    let Some(origin) = &recorded.scenario else {
        return Err("it does not record its source scenario, so the expected result is unknown".to_owned());
    };
    let Some(scenario) = scenarios.iter().find(|scenario| scenario.origin() == *origin) else {
        let gone = if Path::new(origin).exists() { "is not part of this hunt" } else { "no longer exists" };
        return Err(format!("it was generated from {origin}, which {gone}"));
    };
    let run = Subject { scenario: case, side: Side::Own }.run(Seed(recorded.seed), None);
    if !fails_by(&run, &recorded.signature) {
        return Err(format!("it no longer violates {}; its verdict is now: {}", recorded.signature, run.verdict));
    }
    Ok((expects(scenario, &recorded.signature), run))
}

/// Adds a violation that is known from a case, unless a simpler run is known.
fn add_known(state: &mut State, folder: &Path, find: Find) {
    match state.find(find.key()) {
        Err(_) => insert(state, find),
        Ok(place) => {
            let known = &mut state.finds[place].kept;
            let gone = matches!(&known.evidence, Evidence::Case(name) if !folder.join(name).exists());
            if gone || find.kept.cost() < known.cost() {
                remove_case(folder, known, &find.kept);
                *known = find.kept;
            }
        }
    }
}

/// Returns whether a run is simple enough to replace the saved one, which costs another run.
fn replaces(scenario: &Scenario, run: &Run<AnyService>, kept: &Kept) -> bool {
    if scenario.protocol.policy.cost == RunCost::Milliseconds {
        return (run.coverage.events, run.seed.0) < (kept.events, kept.seed);
    }
    let is_shorter = run.coverage.events < kept.events / 2;
    let Some(faults) = &kept.faults else { return is_shorter };
    match run.coverage.faults_acted.cmp(&(faults.remaining.len() as u64)) {
        Ordering::Less => true,
        Ordering::Equal => is_shorter && !faults.is_minimal,
        Ordering::Greater => false,
    }
}

fn insert(state: &mut State, find: Find) {
    if let Err(place) = state.find(find.key()) {
        state.finds.insert(place, find);
    }
}

/// Removes the case of a run that was replaced by a simpler one, if a hunt wrote it.
fn remove_case(folder: &Path, old: &Kept, new: &Kept) {
    if let (Evidence::Case(old), true) = (&old.evidence, old.evidence != new.evidence) {
        ledger::remove(folder, old);
    }
}

pub(super) fn expects(scenario: &Scenario, signature: &str) -> bool {
    match &scenario.expect.verdict {
        Expected::Pass => false,
        Expected::Violation { signature: sought, within_seeds } => {
            Sought { signature: sought.clone(), within: *within_seeds, caught: None }.matches(signature)
        }
    }
}

fn file_name(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}
