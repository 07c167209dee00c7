//! Finds out whether the test commands of a passing run have run to their end.

use shaketable_sim::run::Run;

use super::operation::Commands;
use super::{Kind, TestCommand, Tests};
use crate::registry::AnyService;
use crate::runtime::Completion;

impl Tests {
    pub(in crate::programs) fn completion(&self, run: &Run<AnyService>) -> Completion {
        let starts = run.history.iter().filter_map(|operation| operation.op.typed::<Commands>());
        let template = starts.filter_map(|start| self.command(&start.command)).find_map(TestCommand::template);
        let has_succeeded = |command: &&TestCommand| {
            run.coverage.property(&format!("command/{}", command.name())).is_some_and(|row| row.satisfied > 0)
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
}
