//! `regress refresh`: updates the record of a regression case after a change of the code.

use shaketable_core::cases::case_format::{expect_and_recorded, render_kept};
use shaketable_core::cases::matching::struck;
use shaketable_core::cases::regress::recorded;
use shaketable_core::cases::replay::{Comparison, compare};
use shaketable_core::cases::variations::Variations;
use shaketable_core::execution::failure::has_signature;
use shaketable_core::execution::run_once::Subject;
use shaketable_core::execution::runner::{Outputs, Runner, unlimited};
use shaketable_core::output::atomic_file::write_atomic;
use shaketable_core::runtime::cause::{Cause, Detail};
use shaketable_core::runtime::provenance::Provenance;
use shaketable_core::scenario::Scenario;
use shaketable_core::scenario::case_record::CaseRecord;
use shaketable_core::scenario::files::read_text;
use shaketable_core::scenario::load::load;
use shaketable_core::scenario::tables::Tables;
use shaketable_core::stored::program_cases::version_of_new_record;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::Instant;
use shaketable_sim::check::Verdict;
use shaketable_sim::faults::{InjectedFault, PlannedFault, Start};
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::Run;
use shaketable_text::{Case, Expects, Judgement, Side};
use shaketable_verdicts::fix::{Conclusion, can_confirm_fix};
use shaketable_verdicts::suite::Test;

use crate::regressions::measure::measure;

/// The outcomes to accept even though the case expects another.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Accept {
    /// Nothing.
    Nothing,
    /// The violation is gone: the case expects a pass from now on.
    Fixed,
    /// The same, and also a pass of a replay that diverged, where only a person can tell whether
    /// the bug is gone.
    Diverged,
    /// The violation has another cause, such as a reworded message: the case still expects it.
    Cause,
}

/// The result of refreshing a case.
pub(crate) enum Renewed {
    /// Unchanged: the record is up to date.
    Same,
    /// The record was updated.
    Updated,
    /// The case expects a pass from now on.
    Closed,
    /// Unchanged, because the outcome is not the expected one.
    Refused,
}

/// Replays a case. If the outcome is expected or accepted, writes the new record into the file.
/// A case that still fails is measured with at most `runs` runs.
///
/// # Errors
/// If the file cannot be changed.
pub(crate) fn refresh(
    case: &Scenario,
    accept: Accept,
    runs: Option<u64>,
    tables: &Tables,
) -> Result<(Case, Renewed), String> {
    let old = recorded(case);
    if let Some(reason) = &old.standing.stale_image {
        return Err(format!("error: cannot refresh {}: {reason}\n", case.path.display()));
    }
    let subject = Subject { scenario: case, side: Side::Own };
    let Comparison { replayed, run, found, searched, .. } =
        compare(Runner::on_all_cores(), subject, Seed(old.seed), Outputs::PROVENANCE);
    let cause = Cause::of(&run.diagnosis).cloned();
    let judged = Case::new(replayed, case.refresh_arguments(""));
    let Some(expects) = expects(&judged, &run, accept) else { return Ok((judged, Renewed::Refused)) };
    let was = judged.replayed.recorded.as_ref().map(|past| past.expects);
    let is_new_failure = found.is_some() && expects == Expects::Violation;
    let faults = if is_new_failure {
        run.applied.clone()
    } else {
        as_planned(&found.as_ref().unwrap_or(case).plan.faults, &run)
    };
    let provenance = unlimited(Runner::UNLIMITED.provenance(Subject::own(found.as_ref().unwrap_or(case)), run.seed));
    let provenance = provenance.map(|new| match &old.provenance {
        // The faults of a run that passes have missed their milestones.
        Some(old) if expects == Expects::Pass => {
            Provenance { aims: old.aims.clone(), search_seeds: old.search_seeds, ..new }
        }
        Some(old) => Provenance { search_seeds: old.search_seeds, ..new },
        None => new,
    });
    let provenance = provenance.map(|new| match old.provenance.as_ref().filter(|_| found.is_none()) {
        Some(old) => Provenance { model: version_of_new_record(old.model, new.model), ..new },
        None => new,
    });
    let mut new = CaseRecord {
        has_minimal_faults: case.has_minimal_faults(&run) || (expects == Expects::Pass && old.has_minimal_faults),
        cause: cause.or_else(|| old.cause.clone()),
        scenario: old.scenario.clone(),
        origin: old.origin.clone(),
        standing: old.standing.clone(),
        test: old.test.clone(),
        senders: old.senders.clone(),
        write_kinds: old.write_kinds.clone(),
        failure_rates: old.failure_rates.clone(),
        patterns: old.patterns.clone(),
        marks: old.marks,
        pattern_window: old.pattern_window,
        waived: old.waived.clone(),
        shrunk_from: old.shrunk_from,
        original: old.original,
        location: old.location.clone(),
        provenance,
        ..CaseRecord::of(&run, old.signature.clone(), &faults)
    };
    // The faults may miss in this one run, but a later search must still require them.
    if matches!(judged.replayed.judgement(), Judgement::Fixed | Judgement::Holds)
        && let Some((new, old)) = new.meaning.as_mut().zip(old.meaning.as_ref())
    {
        let idle = new.acted.iter_mut().zip(&old.acted).filter(|(new, _)| new.times == 0);
        idle.for_each(|(new, old)| new.times = old.times);
    }
    match (expects, searched) {
        (Expects::Violation, _) if is_new_failure || runs > Some(0) || !can_confirm_fix(&old.failure_rates) => {
            measure(found.as_ref().unwrap_or(case), &mut new, runs);
        }
        (Expects::Pass, Some(Conclusion::Undecided(doubt))) => new.waived.push(doubt),
        (Expects::Pass, Some(Conclusion::Fixed(_))) => new.waived.clear(),
        _ => {}
    }
    let text = (found.map(|found| render_kept(&found, &faults, expects, &new)))
        .or_else(|| replace_record(&case.text, &expect_and_recorded(case, expects, &new)))
        .ok_or_else(|| {
            format!("error: {} does not end with the tables [expect] and [recorded]\n", case.path.display())
        })?;
    // The case's text already has the changes of its origin.
    if text == read_text(&case.path).unwrap_or_else(|_| case.text.clone()) {
        return Ok((judged, Renewed::Same));
    }
    let back = load(&case.path, &text, tables)
        .map_err(|wrong| format!("error: the generated case does not load:\n{}", wrong.render(false)))?;
    if (Subject { scenario: &back, side: Side::Own }).run(run.seed, None).digest != run.digest {
        return Err(format!("error: {} behaves differently after it is saved and reloaded\n", case.path.display()));
    }
    // Git on Windows checks files out with CRLF, which reading has replaced.
    let has_crlf = std::fs::read(&case.path).is_ok_and(|bytes| bytes.windows(2).any(|pair| pair == b"\r\n"));
    write_atomic(&case.path, &if has_crlf { text.replace('\n', "\r\n") } else { text })
        .map_err(|error| format!("error: cannot write {}: {error}\n", case.path.display()))?;
    Ok((judged, if was == Some(expects) { Renewed::Updated } else { Renewed::Closed }))
}

/// Gives the test of a case another name, for a refresh.
///
/// # Errors
/// If the case has no test.
pub(crate) fn rename_test(case: &mut Scenario, name: &str) -> Result<(), String> {
    let old = Variations::of(case, recorded(case)).and_then(Variations::test);
    old.ok_or_else(|| format!("error: `--test`: {} records no test of a suite\n", case.path.display()))?;
    let record = case.recorded.as_mut().expect("a case has a record");
    match (&mut record.test, &mut record.cause) {
        (None, Some(Cause { detail: Some(Detail::Suite(cause)), .. })) => cause.test = Test::Named(name.to_owned()),
        (test, _) => *test = Some(name.to_owned()),
    }
    record.standing.unsaved_options.push(("--test", name.to_owned()));
    // Only a search shows whether there is such a test.
    record.standing.changed.push("the name of the test".to_owned());
    Ok(())
}

/// Returns the outcome to expect from now on, or `None` if the case must stay as it is.
fn expects(case: &Case, run: &Run<AnyService>, accept: Accept) -> Option<Expects> {
    match (case.replayed.judgement(), &run.verdict, accept) {
        (Judgement::StillFails, ..) => Some(Expects::Violation),
        (Judgement::Holds, ..) => Some(Expects::Pass),
        // The same violation, even if the run diverged, shows that the bug is still there.
        (Judgement::Diverged, Verdict::Violation(_), _) => Some(Expects::Violation),
        (Judgement::Fixed, _, Accept::Fixed | Accept::Diverged) => Some(Expects::Pass),
        (Judgement::Diverged | Judgement::Undecided, Verdict::Pass, Accept::Diverged) => Some(Expects::Pass),
        (Judgement::FailsDifferently, _, Accept::Cause) => {
            let past = case.replayed.recorded.as_ref()?;
            (past.expects == Expects::Violation && has_signature(run, &past.signature)).then_some(Expects::Violation)
        }
        _ => None,
    }
}

/// Returns the faults of the file, each as it was injected. A fault that was not injected stays in
/// the file.
fn as_planned(planned: &[PlannedFault], run: &Run<AnyService>) -> Vec<InjectedFault> {
    let idle = |planned: &PlannedFault| InjectedFault {
        kind: planned.kind.name,
        args: planned.args.clone(),
        at: match planned.start {
            Start::At(at) => at,
            Start::Every(..) | Start::When(..) => Instant::ZERO,
        },
        lasting: planned.lasting.map(|lasting| lasting.shortest()),
        permanent: planned.permanent,
        acted: 0,
    };
    let struck = struck(planned, &run.applied);
    struck.into_iter().zip(planned).map(|(struck, planned)| struck.unwrap_or_else(|| idle(planned))).collect()
}

/// Replaces the tables `[expect]` and `[recorded]`, and keeps the text before them as it is.
/// Returns `None` if they are not the last tables.
fn replace_record(text: &str, tables: &str) -> Option<String> {
    let start = text.find("\n[expect]")?;
    let headers = text[start..].lines().filter(|line| line.starts_with('['));
    let names: Vec<&str> = headers.filter_map(|line| line.split_inclusive(']').next()).collect();
    (names == ["[expect]", "[recorded]"]).then(|| format!("{}{tables}", &text[..start]))
}
