//! Distinguishes a worker that gives up with code 0 from a job that completes, by a control run.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use shaketable_sim::digest::digest_of;
use shaketable_sim::param::Value;
use shaketable_sim::plan::Plan;
use shaketable_sim::protocol::internal::CleanExit;
use shaketable_sim::run::{Verdict, Violation};

use crate::programs::keys::NO_UNPLANNED_EXIT;
use crate::programs::keys::search::SUSPECT;
use crate::programs::machine::overtime::CONTROL_WAIT;
use crate::registry::{AnyService, Outcome, ProtocolType, Setting};

/// The results of a scenario's control runs, by the digest of their inputs. They are long, and
/// repetitions and shrinking ask for the same ones.
#[derive(Default)]
pub(in crate::programs) struct ControlRuns(Mutex<BTreeMap<u64, bool>>);

impl ControlRuns {
    pub(in crate::programs) fn passes(&self, protocol: &ProtocolType, setting: &Setting<'_>) -> bool {
        let results = || self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let key = digest_of(&format!("{:?}", (setting.plan, setting.args, setting.seed, setting.script)));
        let known = results().get(&key).copied();
        let passes = known.unwrap_or_else(|| protocol.run(setting, None).verdict == Verdict::Pass);
        results().insert(key, passes);
        passes
    }
}

/// Fails a passing run in which a service has exited that keeps running without the faults.
pub(in crate::programs) fn check(
    controls: &ControlRuns,
    protocol: &ProtocolType,
    setting: Setting<'_>,
    outcome: &mut Outcome<AnyService>,
) {
    if outcome.run.verdict != Verdict::Pass || !setting.plan.check.enables(NO_UNPLANNED_EXIT) {
        return;
    }
    let keeps_running = |exit: &&CleanExit| {
        let mut args = setting.args.clone();
        args.set(SUSPECT, Value::Count(exit.node.index() as u64));
        let plan = Plan { faults: Vec::new(), states: false, ..setting.plan.clone() };
        controls.passes(protocol, &Setting { args: &args, plan: &plan, ..setting })
    };
    let Some(exit) = outcome.diagnosis.clean_exits.iter().find(keeps_running) else { return };
    let mut story: Vec<String> = exit.story.lines().map(str::to_owned).collect();
    story.push(format!("control run: without faults, it is still running {CONTROL_WAIT} after the end of the run"));
    story.push("if this exit is intended, add the node to `may-exit` in [program.discovery]".to_owned());
    outcome.run.verdict = Verdict::Violation(Violation::new("invariant", NO_UNPLANNED_EXIT, exit.at, story));
}
