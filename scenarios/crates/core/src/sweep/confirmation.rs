//! Confirms a run of programs with a single further execution.
//!
//! That executes the text of the case from the start, with a trace. It thus checks determinism,
//! verifies the case, finds the provenance and supplies the page. A hunt first executes the same
//! text from a snapshot, so that it can announce a complete case without waiting for a boot.

use shaketable_sim::check::Verdict;
use shaketable_sim::param::{Args, Value};
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::Run;

use super::VERSION;
use crate::execution::repetition::{Attempt, Repetition};
use crate::execution::run_once::Subject;
use crate::execution::runner::{Experiment, Outputs, Runner, unlimited};
use crate::runtime::cause::Cause;
use crate::runtime::executions::Purpose;
use crate::runtime::provenance::Provenance;
use crate::runtime::{Cancelled, RunCost};
use crate::scenario::Scenario;
use crate::scenario::load::load;
use crate::scenario::render::{case_body, table};
use crate::scenario::tables::Tables;

/// What the case of a run of programs records besides the run.
#[derive(Default)]
pub struct Observed {
    pub cause: Option<Cause>,
    pub provenance: Option<Provenance>,
}

/// Where the execution of a case begins.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Start {
    Boot,
    /// This confirms nothing, so an execution from the boot must follow.
    Snapshot,
}

/// Returns the signature of a failure that is confirmed only if it is reported. Whether it is
/// depends on earlier runs, so that is decided when results are taken in order.
pub fn deferred_signature(scenario: &Scenario, run: &Run<AnyService>) -> Option<String> {
    let Verdict::Violation(violation) = &run.verdict else { return None };
    (scenario.runtime.cost() == RunCost::Seconds).then(|| violation.signature())
}

/// Like [`Runner::repeat_if_due`], but does not repeat a failure with a [`deferred_signature`].
pub fn repeat_or_defer(
    runner: Runner<'_>,
    subject: Subject<'_>,
    run: Run<AnyService>,
    repeat: bool,
) -> Result<Attempt, Cancelled> {
    if !subject.scenario.twice && deferred_signature(subject.scenario, &run).is_some() {
        return Ok(run.into());
    }
    runner.repeat_if_due(subject, run, repeat)
}

/// Confirms a failure of programs, and updates the attempt if the repetition differs. Saving its
/// case and drawing its page then need no further execution.
pub fn confirm(
    runner: Runner<'_>,
    scenario: &Scenario,
    attempt: &mut Attempt,
    tables: &Tables,
) -> Result<(), Cancelled> {
    if !attempt.deterministic {
        return Ok(());
    }
    match execute_case(runner, scenario, &attempt.run, tables, Start::Boot)? {
        Some(_) => attempt.mark_confirmed(),
        // The run is not deterministic, a snapshot has changed it, or its case is wrong.
        None => *attempt = runner.repeat(Subject::own(scenario), attempt.clone(), Outputs::NONE)?,
    }
    Ok(())
}

/// Returns what the case of a run records, or `None` if a case of programs does not reproduce it.
pub fn observe(scenario: &Scenario, run: &Run<AnyService>, tables: &Tables) -> Option<Observed> {
    observe_from(Start::Boot, scenario, run, tables)
}

pub(super) fn observe_from(
    start: Start,
    scenario: &Scenario,
    run: &Run<AnyService>,
    tables: &Tables,
) -> Option<Observed> {
    match scenario.runtime.cost() {
        RunCost::Milliseconds => Some(Observed::default()),
        RunCost::Seconds => unlimited(execute_case(Runner::UNLIMITED, scenario, run, tables, start)),
    }
}

/// Returns whether the final text of a case reproduces a run. For programs, [`observe`] must have
/// shown that already.
pub(crate) fn reproduces(case: &Scenario, run: &Run<AnyService>) -> bool {
    case.runtime.cost() == RunCost::Seconds || Subject::own(case).run(run.seed, None).digest == run.digest
}

/// Executes the case of a run of programs. Returns `None` if it does not reproduce the run.
pub fn execute_case(
    runner: Runner<'_>,
    scenario: &Scenario,
    run: &Run<AnyService>,
    tables: &Tables,
    start: Start,
) -> Result<Option<Observed>, Cancelled> {
    let Ok(case) = load(&scenario.path, &draft(scenario, run), tables) else { return Ok(None) };
    let (subject, seed) = (Subject::own(&case), run.seed);
    let (purpose, outputs) = match start {
        Start::Boot => (Purpose::Confirmation, Outputs::ALL),
        Start::Snapshot => (Purpose::Provenance, Outputs::PROVENANCE),
    };
    let executed = runner.run(Experiment { subject, seed, purpose, outputs })?;
    if !Repetition::Case(&executed.outcome).confirms(run) {
        return Ok(None);
    }
    Runner::share_outputs(Subject::own(scenario), seed, &executed, outputs);
    Ok(Some(Observed { cause: Cause::of(&executed.outcome.diagnosis).cloned(), provenance: executed.provenance }))
}

/// Returns the part of a case that determines its run.
fn draft(scenario: &Scenario, run: &Run<AnyService>) -> String {
    let mut text = String::new();
    case_body(&mut text, &scenario.drawn(run.seed), run.seed, &run.applied, false);
    if scenario.plan.has_bounds() {
        table(&mut text, "expect", &scenario.bounds());
    }
    let signature = match &run.verdict {
        Verdict::Violation(violation) => violation.signature(),
        verdict => verdict.to_string(),
    };
    let mut record = Args::new(vec![
        ("seed", Value::Count(run.seed.0)),
        ("digest", Value::Text(format!("{:016x}", run.digest))),
        ("version", Value::Text(VERSION.to_owned())),
        ("signature", Value::Text(signature)),
        ("stated-checks", Value::Flag(true)),
    ]);
    // The programs of a case are found from the scenario that it came from.
    if scenario.recorded.is_some() {
        record.set("scenario", Value::Text(scenario.origin()));
    }
    table(&mut text, "recorded", &record);
    text
}
