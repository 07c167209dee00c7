//! `regress add`: adds a saved case to the regression cases.

use std::path::{Path, PathBuf};

use shaketable_core::cases::case_format::render_kept;
use shaketable_core::cases::regress::{Case, quoted, recorded};
use shaketable_core::cases::replay::{Comparison, compare};
use shaketable_core::execution::failure::FailureKey;
use shaketable_core::execution::repetition::Attempt;
use shaketable_core::execution::run_once::Subject;
use shaketable_core::execution::runner::{Outputs, Runner, unlimited};
use shaketable_core::output::atomic_file::write_anew;
use shaketable_core::runtime::cause::Cause;
use shaketable_core::scenario::case_record::CaseRecord;
use shaketable_core::scenario::files::{LoadError, read_all};
use shaketable_core::scenario::load::load;
use shaketable_core::scenario::origin::location_of;
use shaketable_core::scenario::tables::Tables;
use shaketable_core::scenario::{Expected, Scenario};
use shaketable_core::sweep::case_store::slug;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::check::CheckKind;
use shaketable_sim::check::{Verdict, Violation};
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::Run;
use shaketable_text::{Expects, Judgement, Side};

use crate::regressions::measure::measure;

/// Minimum time that a regression case runs on after its violation.
const EXTRA_TIME: Span = Span::millis(500);

/// Where a regression case is.
#[derive(PartialEq, Eq, Debug)]
pub(crate) enum Added {
    /// In this new file.
    New(PathBuf),
    /// In this existing file, which has the same run of the same protocol.
    Known(PathBuf),
}

/// Adds a saved case to `folder`, under `name` or a name that describes the violation.
/// It is measured with at most `runs` runs.
///
/// # Errors
/// If the case is rejected, above all because it does not reproduce its violation: the message for
/// people.
pub(crate) fn add(
    case: &Scenario,
    folder: &Path,
    name: Option<&str>,
    runs: Option<u64>,
    tables: &Tables,
) -> Result<Added, String> {
    let path = case.path.display();
    if matches!(case.expect.verdict, Expected::Pass) {
        return Err(format!("error: {path} does not expect a violation, so it cannot be a regression case\n"));
    }
    let old = recorded(case);
    let Comparison { replayed, run, found, .. } =
        compare(Runner::on_all_cores(), subject(case), Seed(old.seed), Outputs::NONE);
    let cause = Cause::of(&run.diagnosis).cloned();
    if replayed.judgement() != Judgement::StillFails {
        let told = Case::new(replayed, quoted(&case.path)).sentence();
        return Err(format!("error: {path} does not fail as recorded: {told}\n"));
    }
    if case.bug.is_some()
        && let Verdict::Violation(violation) =
            (Subject { scenario: case, side: Side::Reference }).run(Seed(old.seed), None).verdict
    {
        let why = format!(
            "the reference implementation also violates {}, so the case does not demonstrate the planted bug",
            violation.signature()
        );
        return Err(format!("error: {path}: {why}\n"));
    }
    // After a rebuild, the run that fails may be a variation of the case.
    let old = &CaseRecord { seed: run.seed.0, cause, ..old.clone() };
    let failing = found.as_ref().unwrap_or(case);
    let (kept, run) = reduce(with_one_request(failing, old).as_ref().unwrap_or(failing), old)
        .ok_or_else(|| format!("error: {path} does not fail reproducibly\n"))?;
    let (origin, location) = location_of(&kept.origin(), folder).unzip();
    let mut new = CaseRecord {
        cause: old.cause.clone(),
        has_minimal_faults: case.has_minimal_faults(&run),
        scenario: old.scenario.clone().map(|recorded| origin.unwrap_or(recorded)),
        origin: old.origin.clone(),
        standing: old.standing.clone(),
        shrunk_from: old.shrunk_from,
        original: old.original,
        location,
        provenance: unlimited(Runner::UNLIMITED.provenance(subject(&kept), run.seed)),
        ..CaseRecord::of(&run, old.signature.clone(), &run.applied)
    };
    if let Some((new, old)) = new.provenance.as_mut().zip(old.provenance.as_ref()) {
        new.search_seeds = old.search_seeds;
    }
    if let Some(known) = find_same_run(&kept, &new, folder, tables)? {
        return Ok(Added::Known(known));
    }
    let stem =
        name.map_or_else(|| descriptive_name(&kept, &old.signature), |name| slug(name.trim_end_matches(".toml")));
    if stem.is_empty() {
        return Err("error: the name must contain an ASCII letter or digit\n".to_owned());
    }
    measure(&kept, &mut new, runs);
    let text = render_kept(&kept, &run.applied, Expects::Violation, &new);
    let back = load(&folder.join(&stem), &text, tables)
        .map_err(|wrong| format!("error: the generated case does not load:\n{}", wrong.render(false)))?;
    if subject(&back).run(run.seed, None).digest != run.digest {
        return Err(format!("error: {path} behaves differently after it is saved and reloaded\n"));
    }
    let written = write_anew(folder, &stem, &text);
    written
        .map(|(path, _)| Added::New(path))
        .map_err(|error| format!("error: cannot write to {}: {error}\n", folder.display()))
}

fn subject(scenario: &Scenario) -> Subject<'_> {
    Subject { scenario, side: Side::Own }
}

/// A crash can end a run that loses the responses of many tests. Returns the case with the one
/// fault that causes it, so that it belongs to one test.
fn with_one_request(case: &Scenario, old: &CaseRecord) -> Option<Scenario> {
    let faults = case.plan.faults.iter().rev().filter(|_| case.has_suite() && case.plan.faults.len() > 1);
    let mut singles = faults.map(|fault| {
        let mut single = case.clone();
        single.plan.faults = vec![fault.clone()];
        single
    });
    singles.find(|single| single.is_request_trial() && failing_run(single, old).is_some())
}

/// Returns the case with only the faults and operations that occurred, and its run. A shrunk case
/// ends at its violation. A regression case gets some more time, so that it can also fail a little
/// later, provided that it still fails in the same way.
fn reduce(case: &Scenario, old: &CaseRecord) -> Option<(Scenario, Run<AnyService>)> {
    let longer = with_extra_time(case, old);
    [longer.as_ref(), Some(case)].into_iter().flatten().find_map(|case| {
        let run = failing_run(case, old)?;
        let mut settled = case.clone();
        settled.plan.faults = case.as_struck(&run.applied);
        remove_uninvoked(&mut settled, &run);
        let run = reproduce_failure(&settled, old)?;
        Some((settled, run))
    })
}

/// Returns the run of a case, if it has the recorded failure.
fn failing_run(case: &Scenario, old: &CaseRecord) -> Option<Run<AnyService>> {
    let attempt = Attempt::from(subject(case).execute(Seed(old.seed)));
    attempt.shows(&FailureKey::recorded(old)).then_some(attempt.run)
}

/// Does the same, and requires the same result of a repetition.
fn reproduce_failure(case: &Scenario, old: &CaseRecord) -> Option<Run<AnyService>> {
    let attempt = subject(case).twice(Seed(old.seed), Outputs::PROVENANCE);
    (attempt.deterministic && attempt.shows(&FailureKey::recorded(old))).then_some(attempt.run)
}

/// Returns the case with more time after the violation: half a second, plus a quarter of the time
/// up to it.
fn with_extra_time(case: &Scenario, old: &CaseRecord) -> Option<Scenario> {
    let Verdict::Violation(Violation { check, at, .. }) = failing_run(case, old)?.verdict else { return None };
    let mut longer = case.clone();
    let seen = at.since(Instant::ZERO);
    let enough = seen + Span::nanos(seen.as_nanos() / 4) + EXTRA_TIME;
    // Progress is checked at a fixed time, so more time would not help.
    if check == CheckKind::Liveness || longer.plan.duration >= enough {
        return None;
    }
    longer.plan.duration = enough;
    Some(longer)
}

/// Removes the operations from the script that were never invoked.
fn remove_uninvoked(case: &mut Scenario, run: &Run<AnyService>) {
    let mut asked = vec![0_usize; case.plan.clients.auditor().index() + 1];
    run.history.iter().for_each(|operation| asked[operation.id.client.index()] += 1);
    let mut was_asked = |client: usize| {
        let keeps = asked[client] > 0;
        asked[client] -= usize::from(keeps);
        keeps
    };
    if let Some(script) = &mut case.script {
        script.retain(|line| was_asked(line.client.index()));
    }
}

/// Returns the file in the folder that already has the same run.
fn find_same_run(case: &Scenario, new: &CaseRecord, folder: &Path, tables: &Tables) -> Result<Option<PathBuf>, String> {
    if !folder.exists() {
        return Ok(None);
    }
    let known = match read_all(&[folder.to_owned()], tables, false) {
        Ok(known) => known,
        Err(LoadError::Nothing(_)) => return Ok(None),
        Err(LoadError::Wrong(wrong)) => return Err(wrong),
    };
    let same = |known: &Scenario| {
        let Some(recorded) = &known.recorded else { return false };
        // Different programs can have the same events.
        let files = |record: &CaseRecord| record.provenance.as_ref().map(|provenance| provenance.files.clone());
        let has_same_programs = !case.protocol.hosted || (known.config == case.config && files(recorded) == files(new));
        subject(known).protocol() == subject(case).protocol()
            && (&recorded.signature, recorded.digest) == (&new.signature, new.digest)
            && has_same_programs
    };
    Ok(known.into_iter().find(same).map(|known| known.path))
}

/// Returns a name that describes the violation: `raft-votes-twice-election-safety`.
fn descriptive_name(case: &Scenario, signature: &str) -> String {
    let property = signature.strip_prefix("invariant/").unwrap_or(signature);
    slug(&format!("{} {property}", subject(case).protocol()))
}
