//! The requirements that hold only under the faults that a scenario states.

use shaketable_sim::param::Value;
use shaketable_sim::plan::bound::BOUNDS;

use crate::runtime::keys::{AVAILABILITY, MAELSTROM};
use crate::scenario::Scenario;

fn availability_signature() -> String {
    format!("invariant/{AVAILABILITY}")
}

/// Returns whether a violation is that of a bound, which harsher faults break in any system.
pub fn is_bound(signature: &str) -> bool {
    BOUNDS.iter().any(|(_, bound)| *bound == signature) || signature == availability_signature()
}

impl Scenario {
    /// Returns whether a share of the operations of Maelstrom nodes must succeed.
    pub fn requires_availability(&self) -> bool {
        let is_stated =
            matches!(self.config.get(MAELSTROM), Some(Value::Table(keys)) if keys.get(AVAILABILITY).is_some());
        is_stated && !self.plan.disables(&availability_signature())
    }

    /// Removes the bounds and the availability, for a run with other faults.
    pub(crate) fn remove_bounds(&mut self) {
        self.plan.remove_bounds();
        self.waive_availability();
    }

    /// Unlike the bounds, the availability is still checked in the runs of a hunt that have no
    /// generated fault.
    pub fn waive_availability(&mut self) {
        if self.requires_availability() {
            self.plan.disable_properties(&[availability_signature()]);
        }
    }
}
