//! Finds out whether the test commands of a passing run have run to their end.

use shaketable_core::runtime::Completion;
use shaketable_sim::check::Verdict;
use shaketable_sim::protocol::{AnyService, Setting};
use shaketable_sim::result::Run;
use shaketable_sim::result::remark::{Remark, RemarkClass};
use shaketable_sim::spec::history::Outcome;

use crate::spec::program::Program;
use crate::spec::test_commands::operation::{Commands, Ending};
use crate::spec::test_commands::{Kind, TestCommand, Tests};

impl Tests {
    pub(crate) fn completion(&self, run: &Run<AnyService>) -> Completion {
        if self.suite().is_some() {
            return Completion { workload: Some(endings(run).next().is_some()), final_checks: None };
        }
        let starts = run.history.iter().filter_map(|operation| operation.op.typed::<Commands>());
        let template = starts.filter_map(|start| self.command(&start.command)).find_map(TestCommand::template);
        let has_succeeded = |command: &&TestCommand| {
            run.coverage.property(&format!("command/{}", command.property_id())).is_some_and(|row| row.satisfied > 0)
        };
        let completed = |wanted: fn(Kind) -> bool| {
            let commands = self.select(template, wanted);
            (!commands.is_empty()).then(|| commands.iter().any(has_succeeded))
        };
        // A driver may be endless, and rely on an `eventually_` command to stop it.
        let workload = completed(|kind| kind.is_workload() || matches!(kind, Kind::During | Kind::Eventually));
        let final_checks = completed(Kind::is_final).or_else(|| completed(|kind| kind == Kind::After));
        Completion { workload, final_checks }
    }

    /// Returns the drivers that have never ended in a run with faults, each with its report, unless
    /// a check has followed them.
    pub(crate) fn stuck_drivers(&self, run: &Run<AnyService>) -> Vec<(String, String)> {
        if run.coverage.faults_acted == 0 || self.completion(run).final_checks == Some(true) {
            return Vec::new();
        }
        let mut stuck = expired(run);
        stuck.retain(|(command, _)| !has_passed(run, command));
        stuck
    }
}

fn endings(run: &Run<AnyService>) -> impl Iterator<Item = (&String, &Ending)> {
    run.history.iter().filter_map(|operation| {
        let Outcome::Ok { ret, .. } = &operation.outcome else { return None };
        Some((&operation.op.typed::<Commands>()?.command, ret.typed::<Commands>()?))
    })
}

pub(crate) fn has_passed(run: &Run<AnyService>, wanted: &str) -> bool {
    endings(run).any(|(command, ending)| command == wanted && matches!(ending, Ending::Passed))
}

/// Returns whether the last start of a run is of this command, and has passed.
pub(crate) fn has_passed_last(run: &Run<AnyService>, wanted: &str) -> bool {
    run.history.last().is_some_and(|last| matches!(last.outcome, Outcome::Ok { .. }))
        && matches!(endings(run).last(), Some((command, Ending::Passed)) if command == wanted)
}

/// Returns the commands that were killed at a default time limit, each with its report.
fn expired(run: &Run<AnyService>) -> Vec<(String, String)> {
    let unfinished = endings(run).filter_map(|(command, ending)| match ending {
        Ending::Unfinished(story) => Some((command.clone(), story.clone())),
        _ => None,
    });
    unfinished.collect()
}

/// Says what the defaults for the workload have left untested in a passing run.
pub(crate) fn add_remarks(program: &Program, setting: &Setting<'_>, run: &mut Run<AnyService>) {
    if run.verdict != Verdict::Pass {
        return;
    }
    let spared = program.discovery.workload.iter().map(|node| program.name(node.index(), setting.plan.nodes));
    let spared: Vec<String> = spared.collect();
    if !spared.is_empty() && !setting.plan.faults.is_empty() {
        let reason = format!("the workload gets only network faults: {}", spared.join(", "));
        let remedy = "if it is part of the system, write `workload = []` in [program.discovery]";
        Remark::new(RemarkClass::Gap, "spared-workload", &reason, remedy).add_to(&mut run.coverage);
    }
    for (command, _) in expired(run) {
        let reason = format!("the command `{command}` was killed at its time limit in some runs");
        let remedy = "with `within` in [program.test], you choose the limit, and exceeding it is a violation";
        Remark::new(RemarkClass::Gap, "unfinished-command", &reason, remedy).add_to(&mut run.coverage);
    }
}
