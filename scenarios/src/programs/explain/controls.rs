//! Control runs for the violations of programs. Each repeats the run with one condition changed.

use shaketable_sim::param::Value;
use shaketable_sim::plan::Plan;
use shaketable_sim::protocol::internal::RUNS_WITHOUT_WORKLOAD;
use shaketable_sim::run::Verdict;

use super::early_exits::{self, ControlRuns};
use super::{address_changes, remarks};
use crate::programs::keys::FILE_SYSTEM;
use crate::programs::spec::program::Program;
use crate::programs::workload::test_commands;
use crate::registry::{Abort, AnyService, Outcome, ProtocolType, Setting};

/// Withdraws a violation that a wrong scenario explains, and says which file-system model one after
/// a power loss needs.
pub(in crate::programs) fn apply(
    program: &Program,
    control_runs: &ControlRuns,
    protocol: &ProtocolType,
    setting: Setting<'_>,
    outcome: &mut Outcome<AnyService>,
) {
    early_exits::check(control_runs, protocol, setting, outcome);
    let without_faults = || {
        let plan = Plan { faults: Vec::new(), ..setting.plan.clone() };
        protocol.execute(&Setting { plan: &plan, ..setting }, None, None)
    };
    if let Some(tests) = program.tests.as_ref().filter(|_| outcome.run.verdict == Verdict::Pass)
        && let Some(story) = tests.stuck_driver(&outcome.run, &|| without_faults().run)
    {
        outcome.run.verdict = Verdict::Inconclusive(story);
    }
    if outcome.run.verdict == Verdict::Pass {
        remarks::add(program, &setting, &mut outcome.run.coverage);
    }
    if test_commands::is_self_driven(program, &setting) && outcome.run.verdict == Verdict::Pass {
        outcome.run.coverage.milestones.insert(RUNS_WITHOUT_WORKLOAD.into(), 1);
    }
    address_changes::explain(control_runs, protocol, setting, &mut outcome.run);
    let Verdict::Violation(violation) = &mut outcome.run.verdict else { return };
    if outcome.diagnosis.missed_requirement {
        let calm = without_faults();
        if calm.diagnosis.abort == Some(Abort::CannotSimulate) {
            (outcome.run.verdict, outcome.diagnosis) = (calm.run.verdict, calm.diagnosis);
            return;
        }
    }
    if outcome.diagnosis.after_power_loss {
        let mut args = setting.args.clone();
        args.set(FILE_SYSTEM, Value::Choice("ext4"));
        let on_ext4 = (args != *setting.args).then(|| protocol.run(&Setting { args: &args, ..setting }, None));
        violation.story.push(match on_ext4.map(|run| run.verdict) {
            None => "file system: ext4 with default options can do this".to_owned(),
            Some(Verdict::Pass) => "file system: this needs the POSIX model; the same run passes on ext4".to_owned(),
            Some(other) => format!("file system: found with the POSIX model; the same run on ext4 ends with: {other}"),
        });
    }
}
