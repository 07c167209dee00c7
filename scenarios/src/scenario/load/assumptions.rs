//! The defaults that depend on the stated faults, and decide whether these exceed an assumption.

use shaketable_sim::faults::{PlannedFault, Start};
use shaketable_sim::param::Value;
use shaketable_sim::plan::Plan;
use shaketable_sim::time::Instant;

use super::sections::Sections;
use crate::registry::ProtocolType;
use crate::scenario::tables::RESTORE_QUORUM;

/// The types of the faults that can exceed the default fault model without being permanent.
const BEYOND_THE_DEFAULT_MODEL: [&str; 4] = ["wipe", "rot", "clock-jump", "clock-drift"];

/// Returns whether a fault outlasts the heal, other than as a distance, which never ends anyway.
fn is_permanent_failure(fault: &PlannedFault) -> bool {
    let is_delay = ["slow-link", "slow-disk"].contains(&fault.kind.name);
    fault.permanent && !(is_delay && matches!(fault.start, Start::At(Instant::ZERO)))
}

pub(super) fn complete(sections: &Sections, protocol: &ProtocolType, plan: &mut Plan) {
    // A case without the key may have generated faults, and so may a heal that a hunt adds.
    plan.restores_quorum = match sections.heal.as_ref().and_then(|heal| heal.get(RESTORE_QUORUM)) {
        Some(stated) => *stated == Value::Flag(true),
        None => sections.is_saved_case || plan.heal.is_none() || !plan.faults.iter().any(is_permanent_failure),
    };
    // The default model excused no violation when some stored cases were saved.
    let may_exceed =
        |fault: &PlannedFault| is_permanent_failure(fault) || BEYOND_THE_DEFAULT_MODEL.contains(&fault.kind.name);
    if sections.is_saved_case
        && protocol.has_default_fault_model
        && sections.check.get("beyond-assumptions").is_none()
        && plan.faults.iter().any(may_exceed)
    {
        *plan = plan.beyond_assumptions();
    }
}
