//! Says whether a violation needs a changed address, by a control run with plain restarts.
//!
//! A proxy that resolves a name once fails every such run. That must not hide other failures, and
//! its logs show only that connections are refused.

use shaketable_sim::faults::PlannedFault;
use shaketable_sim::plan::Plan;
use shaketable_sim::protocol::internal::{HOSTED_FAULTS, Remark, RemarkClass};
use shaketable_sim::run::{Run, Verdict};

use super::early_exits::ControlRuns;
use crate::programs::keys::STALE_ADDRESS;
use crate::registry::{AnyService, ProtocolType, Setting};

const CHANGE: &str = "change-address";

const REASON: &str = "a client keeps the old address of a service that has moved, as after a container is recreated";
const REMEDY: &str = "resolve the name again, and cache it for less than Docker's TTL of 600s; \
                      if addresses never change, use `--exempt SERVICE:terminate` or `faults` of its group";

/// Returns the fault with the same schedule and stop, but without a new address.
fn keep_address(fault: &PlannedFault) -> PlannedFault {
    let terminate = HOSTED_FAULTS.iter().find(|kind| kind.name == "terminate").expect("programs can be terminated");
    let kind = if fault.kind.name == CHANGE { terminate } else { fault.kind };
    PlannedFault { kind, ..fault.clone() }
}

pub(in crate::programs) fn explain(
    controls: &ControlRuns,
    protocol: &ProtocolType,
    setting: Setting<'_>,
    run: &mut Run<AnyService>,
) {
    let Verdict::Violation(violation) = &mut run.verdict else { return };
    if run.applied.iter().all(|fault| fault.kind != CHANGE) {
        return;
    }
    let plan = Plan { faults: setting.plan.faults.iter().map(keep_address).collect(), ..setting.plan.clone() };
    if controls.passes(protocol, &Setting { plan: &plan, ..setting }) {
        violation.story.push(format!("control run: it passes if the addresses stay the same, so {REASON}"));
        Remark::new(RemarkClass::Advice, STALE_ADDRESS, REASON, REMEDY).add_to(&mut run.coverage);
    }
}
