//! Distinguishes a worker that gives up with code 0 from a job that completes, by a control run.

use shaketable_sim::id::NodeId;
use shaketable_sim::param::{Args, Value};
use shaketable_sim::plan::Plan;
use shaketable_sim::protocol::internal::CleanExit;
use shaketable_sim::run::{Verdict, Violation};

use super::overtime::CONTROL_WAIT;
use crate::registry::{AnyService, Outcome, ProtocolType, Setting};
use crate::runtime::program::NO_UNPLANNED_EXIT;

/// The argument of a control run. No scenario can have this key.
const SUSPECT: &str = "suspect of a control run";

/// Returns the node whose exit aborts this run, if it is a control run.
pub(super) fn suspect(args: &Args) -> Option<NodeId> {
    args.get(SUSPECT).map(|_| NodeId::at(args.count(SUSPECT) as usize))
}

/// Fails a passing run in which a service has exited that keeps running without the faults.
pub(super) fn check(protocol: &ProtocolType, setting: Setting<'_>, outcome: &mut Outcome<AnyService>) {
    if outcome.run.verdict != Verdict::Pass || !setting.plan.check.enables(NO_UNPLANNED_EXIT) {
        return;
    }
    let keeps_running = |exit: &&CleanExit| {
        let mut args = setting.args.clone();
        args.set(SUSPECT, Value::Count(exit.node.index() as u64));
        let plan = Plan { faults: Vec::new(), ..setting.plan.clone() };
        protocol.run(&Setting { args: &args, plan: &plan, ..setting }, None).verdict == Verdict::Pass
    };
    let Some(exit) = outcome.diagnosis.clean_exits.iter().find(keeps_running) else { return };
    let mut story: Vec<String> = exit.story.lines().map(str::to_owned).collect();
    story.push(format!("control run: without faults, it is still running {CONTROL_WAIT} after the end of the run"));
    story.push("if this exit is intended, add the node to `may-exit` in [program.discovery]".to_owned());
    outcome.run.verdict = Verdict::Violation(Violation::new("invariant", NO_UNPLANNED_EXIT, exit.at, story));
}
