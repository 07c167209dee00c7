//! Checks the cases in the folder of a hunt when it starts.

use std::fs;
use std::path::{Path, PathBuf};

use shaketable_core::cases::case_format::render;
use shaketable_core::cases::replay::{Comparison, compare};
use shaketable_core::execution::failure::has_signature;
use shaketable_core::execution::run_once::Subject;
use shaketable_core::execution::runner::{Experiment, Outputs, Runner, unlimited};
use shaketable_core::input;
use shaketable_core::output::terminal::tell;
use shaketable_core::runtime::RunCost;
use shaketable_core::runtime::cause::Cause;
use shaketable_core::runtime::executions::Purpose;
use shaketable_core::scenario::Scenario;
use shaketable_core::scenario::case_record::CaseRecord;
use shaketable_core::scenario::files::read;
use shaketable_core::scenario::load::load;
use shaketable_core::scenario::tables::Tables;
use shaketable_core::sweep::confirmation::Observed;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::sorted::Set;
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::Run;
use shaketable_text::Judgement;
use shaketable_verdicts::classes::{Certainty, Needs};

use super::finds::{counted_cause, expects, file_name, remove_case};
use super::ledger;
use super::state::{Evidence, Find, Kept, State};
use super::store::Store;

/// Returns the files in a folder that may be cases, sorted.
pub(super) fn case_files(folder: &Path) -> Vec<PathBuf> {
    let Ok(entries) = fs::read_dir(folder) else { return Vec::new() };
    let mut paths: Vec<PathBuf> = entries.filter_map(|entry| Some(entry.ok()?.path())).collect();
    paths.compact_sort();
    paths.retain(|path| path.extension().is_some_and(|extension| extension == "toml") && path.is_file());
    paths
}

/// Adds the cases in the hunt's folder to the state, if their scenario is hunted and they still
/// fail as recorded. Returns messages about the others.
///
/// Cases can be missing from the state if an earlier start was killed before saving it, if the
/// state was lost, or if it belongs to another build.
pub(crate) fn recall(state: &mut State, scenarios: &[Scenario], store: &Store, tables: &Tables) -> Vec<String> {
    let (mut troubles, mut valid) = (Vec::new(), Set::new());
    for path in case_files(&store.folder) {
        let Ok(mut case) = read(&path, tables, false) else { continue };
        // A hunt restarts after a rebuild. Its later starts need not repeat the search.
        if state.runs() == 0 && scenarios.iter().any(|scenario| scenario.origin() == case.origin()) {
            match renew(&case, &store.folder, tables) {
                Ok(renewed) => case = renewed.unwrap_or(case),
                Err(why) => troubles.push(why),
            }
        }
        let path = case.path.clone();
        let Some(recorded) = case.recorded.clone().filter(|recorded| recorded.shrunk_from.is_none()) else { continue };
        match replay_case(&case, &recorded, scenarios) {
            Ok((expected, run)) => {
                let evidence = Evidence::Case(file_name(&path));
                // A listed case stays with the failure that its runs were counted for.
                let listed = state.finds.iter().find(|find| find.kept.evidence == evidence);
                let cause =
                    listed.map_or_else(|| counted_cause(state, Cause::of(&run.diagnosis)), |find| find.cause.clone());
                let kept = Kept::new(&case, &run, evidence, Certainty::Likely);
                let kept = if expected { Kept { needs: Needs::default(), ..kept } } else { kept };
                valid.insert(file_name(&path));
                let protocol = Subject::own(&case).protocol();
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
    // A start that was killed while it replaced a case has left both. After a restart, they may
    // stand for failures that this build has not told apart yet.
    if state.runs() > 0 {
        remove_superseded(state, &store.folder, &valid);
    }
    troubles
}

/// Removes those of the counted cases that no finding keeps, if a hunt has written all that are
/// kept. A file of the user's may be a scratch copy.
fn remove_superseded(state: &State, folder: &Path, counted: &Set<String>) {
    let is_kept = |name: &&String| state.finds.iter().any(|find| find.kept.evidence == Evidence::Case((*name).clone()));
    let (kept, superseded): (Vec<&String>, Vec<&String>) = counted.iter().partition(is_kept);
    if kept.iter().all(|name| ledger::owns(folder, name)) {
        superseded.into_iter().for_each(|name| ledger::remove(folder, name));
    }
}

/// Returns the unexpected findings that have a case, each with its file name.
fn saved_failures(finds: &[Find]) -> impl Iterator<Item = (&Find, &str)> {
    finds.iter().filter_map(|find| match &find.kept.evidence {
        Evidence::Case(name) if !find.expected => Some((find, name.as_str())),
        _ => None,
    })
}

/// Checks the existing cases of failures, so that a typing error does not cost the hunt its runs.
///
/// # Errors
/// If one cannot be read.
pub(crate) fn check_readable(state: &State, store: &Store, tables: &Tables) -> Result<(), String> {
    let paths = saved_failures(&state.finds).map(|(_, name)| store.folder.join(name));
    let error = paths.filter(|path| path.exists()).find_map(|path| read(&path, tables, false).err());
    error.map_or(Ok(()), |error| Err(error + "  = help: repair this case, or delete it to restart the hunt\n"))
}

/// Describes a failure among the `earlier` findings that [`recall`] has dropped without replaying
/// its original case. Nothing then shows a fix, so the runs of the state must not count as a pass.
pub(crate) fn lost_failure(earlier: &[Find], state: &State, store: &Store, tables: &Tables) -> Option<String> {
    let is_intact = |name| ledger::owns(&store.folder, name) && read(&store.folder.join(name), tables, false).is_ok();
    saved_failures(earlier)
        .find(|(find, name)| state.finds.iter().all(|other| other.key() != find.key()) && !is_intact(name))
        .map(|(find, name)| format!("the failure {} has lost its case {name}", find.signature))
}

/// Replaces a case that no longer fails by a variation that does. Another build has other timing,
/// so one passing run does not show that its bug is gone. If the user has edited the case, the
/// variation gets a file of its own.
///
/// # Errors
/// If the new case cannot be saved.
fn renew(case: &Scenario, folder: &Path, tables: &Tables) -> Result<Option<Scenario>, String> {
    let Some(recorded) = case.recorded.as_ref().filter(|recorded| recorded.shrunk_from.is_none()) else {
        return Ok(None);
    };
    if has_signature(&replay(case, recorded), &recorded.signature) {
        return Ok(None);
    }
    if case.runtime.cost() == RunCost::Seconds {
        tell(&format!("note: {} no longer fails as recorded; searching its variations\n", case.path.display()));
    }
    let Comparison { replayed, run, found, .. } =
        compare(Runner::on_all_cores(), Subject::own(case), Seed(recorded.seed), Outputs::NONE);
    let cause = Cause::of(&run.diagnosis).cloned();
    let Some(found) = found.filter(|_| replayed.judgement() == Judgement::StillFails) else { return Ok(None) };
    let provenance = unlimited(Runner::UNLIMITED.provenance(Subject::own(&found), run.seed));
    let text = render(&found, &run, Observed { cause, provenance });
    let mut renewed = load(&case.path, &text, tables).map_err(|wrong| wrong.render(false))?;
    let (path, _) = ledger::write(folder, &input::stem(&case.path), &text)
        .map_err(|error| format!("cannot save a variation of {}: {error}", case.path.display()))?;
    if !ledger::replace(folder, &file_name(&case.path), &file_name(&path)) {
        renewed.path = path;
    }
    Ok(Some(renewed))
}

fn replay(case: &Scenario, recorded: &CaseRecord) -> Run<AnyService> {
    // The trace is for its page.
    let (subject, seed) = (Subject::own(case), Seed(recorded.seed));
    unlimited(Runner::UNLIMITED.run(Experiment { subject, seed, purpose: Purpose::Report, outputs: Outputs::TRACE }))
        .outcome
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
    let run = replay(case, recorded);
    if !has_signature(&run, &recorded.signature) {
        return Err(format!("it no longer violates {}; its verdict is now: {}", recorded.signature, run.verdict));
    }
    Ok((expects(scenario, &recorded.signature), run))
}

/// Adds a violation that is known from a case, unless a simpler run is known.
fn add_known(state: &mut State, folder: &Path, find: Find) {
    let is_listed = |known: &Find| known.key() == find.key() && known.kept.evidence == find.kept.evidence;
    match state.finds.iter().position(is_listed).map_or_else(|| state.find(find.key(), find.kept.needs), Ok) {
        Err(place) => state.finds.insert(place, find),
        Ok(place) => {
            let known = &mut state.finds[place].kept;
            let gone = matches!(&known.evidence, Evidence::Case(name) if !folder.join(name).exists());
            // The stored summary may have payloads that this start omits.
            if known.evidence == find.kept.evidence {
                known.summary.clone_from(&find.kept.summary);
            }
            if gone || find.kept.improves_on(known) {
                // The user's file may be a scratch copy, so the hunt keeps its own.
                let is_own = matches!(&find.kept.evidence, Evidence::Case(name) if ledger::owns(folder, name));
                if is_own && known.evidence != find.kept.evidence {
                    remove_case(folder, &known.evidence);
                }
                *known = find.kept;
            }
        }
    }
}
