//! Regression cases: replayed after every change, so that known bugs cannot return unnoticed.
//!
//! - A regression case is a scenario file that states every value. It has the seed, the record of
//!   its run, and the expected outcome: the violation while the bug exists, a pass once it is
//!   repaired.
//! - It is loaded with the present settings of its origin.
//! - The folder of regression cases is part of a project. `shaketable-out/cases` only holds what
//!   sweeps have found.
//! - `shaketable run` judges a case as [`replay_all`] does. It also runs the correct protocol with
//!   the same seed.

use std::num::NonZeroUsize;
use std::ops::ControlFlow;
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;

use shaketable_sim::base::rng::Seed;
use shaketable_sim::result::remark::{Remark, RemarkClass, RemarkKind};
use shaketable_sim::result::{Diagnosis, Run};
pub use shaketable_text::{Case, Expects, Faithful, Kept, Regressions, Side, command};
use shaketable_verdicts::result::CaseReplay;

use super::replay::{Comparison, compare};
use crate::execution::parallel::run_ordered;
use crate::execution::repetition::Attempt;
use crate::execution::run_once::Subject;
use crate::execution::runner::{Budget, Outputs, Runner};
pub use crate::output::shell::quoted;
use crate::scenario::case_record::CaseRecord;
use crate::scenario::files::{LoadError, read_own};
use crate::scenario::tables::Tables;
use crate::scenario::{Expected, Scenario};

/// Reads saved cases.
///
/// # Errors
/// If files are invalid or are no saved cases: all mistakes at once.
pub fn read_cases(paths: &[PathBuf], tables: &Tables, color: bool) -> Result<Vec<Scenario>, LoadError> {
    let cases = read_own(paths, tables, color)?;
    let no_cases = cases.iter().filter(|case| case.recorded.is_none());
    let wrong: Vec<String> = no_cases
        .map(|case| format!("error: {} is not a saved case: it has no [recorded] table\n", case.path.display()))
        .collect();
    if wrong.is_empty() { Ok(cases) } else { Err(LoadError::Wrong(wrong.concat())) }
}

/// Replays saved cases, each twice, until all are done or `stop` is set. Calls `watch` after each.
pub fn replay_all(
    cases: &[&Scenario],
    threads: NonZeroUsize,
    stop: &AtomicBool,
    mut watch: impl FnMut(&Case),
) -> Regressions {
    let mut done = Vec::new();
    run_ordered(
        &[cases.len() as u64],
        threads,
        stop,
        |item| replay(cases[item.place as usize], Runner::new(Budget { threads, stop, ..Budget::UNLIMITED })),
        |_, case| {
            watch(&case);
            done.push(case);
            ControlFlow::Continue(())
        },
    );
    Regressions { version: env!("CARGO_PKG_VERSION").to_owned(), cases: done, asked: cases.len() as u64 }
}

/// Replays one case.
fn replay(case: &Scenario, runner: Runner<'_>) -> Case {
    let subject = Subject { scenario: case, side: Side::Own };
    let replayed = compare(runner, subject, Seed(recorded(case).seed), Outputs::NONE).replayed;
    Case::new(replayed, quoted(&case.path))
}

/// Replays one case for a sweep. A failing variation counts as the run of the recorded seed,
/// because the same command reproduces it.
pub fn replay_in_sweep(case: &Scenario, runner: Runner<'_>) -> (Attempt, CaseReplay) {
    let seed = Seed(recorded(case).seed);
    let Comparison { replayed, mut run, .. } = compare(runner, Subject::own(case), seed, Outputs::NONE);
    if replayed.recorded.as_ref().is_some_and(|past| past.faithful != Faithful::Exactly) {
        let remedy = format!("for details: {}", command(&format!("regress run {}", quoted(&case.path))));
        Remark::new(RemarkClass::Advice, RemarkKind::ChangedCase, &replayed.conclusion(), &remedy)
            .add_to(&mut run.coverage);
    }
    let replay = replayed.case_replay().expect("the seed is the recorded one");
    let diagnosis = Diagnosis { cause: run.diagnosis.cause, waits: run.diagnosis.waits, ..Diagnosis::default() };
    let run = Run { seed, verdict: replayed.verdict, diagnosis, ..run };
    (Attempt { deterministic: !replay.is_nondeterministic, ..run.into() }, replay)
}

pub fn recorded(case: &Scenario) -> &CaseRecord {
    case.recorded.as_ref().expect("a case has a record")
}

/// Returns the description of a regression case.
pub fn kept(case: &Scenario) -> Kept {
    let recorded = recorded(case);
    Kept {
        case: case.path.display().to_string(),
        protocol: Subject { scenario: case, side: Side::Own }.protocol(),
        signature: recorded.signature.clone(),
        expects: match case.expect.verdict {
            Expected::Pass => Expects::Pass,
            Expected::Violation { .. } => Expects::Violation,
        },
        nodes: case.plan.nodes as u64,
        faults: case.plan.faults.len() as u64,
        operations: case.script.as_ref().map(|script| script.len() as u64),
        version: recorded.version.clone(),
    }
}

#[cfg(test)]
mod refactored;
