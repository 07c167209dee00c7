//! What the runtime of programs adds to one execution. No scenario can state any of it.

use std::sync::Arc;

use shaketable_sim::base::id::NodeId;
use shaketable_sim::plan::Plan;
use shaketable_verdicts::races;

use super::races::Script;

/// The content of [`Plan::directions`].
#[derive(Clone, Default)]
pub(crate) struct Directions {
    pub(crate) probe: Option<Probe>,
    /// The error that a rehearsal of the templates has found.
    pub(crate) template_error: Option<String>,
    /// The requests and the steps of a race.
    pub(crate) race: Option<Arc<Script>>,
}

/// What a control run does beyond its faults and its keys.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Probe {
    /// The exit of this node aborts the run.
    Suspect(NodeId),
    /// The suite repeats as load, although there is no fault.
    SuiteAsLoad,
    /// `during` starts again at the heal.
    Retest,
    /// The requests of a race are sent in this way.
    Race(races::Control),
}

impl Directions {
    pub(crate) fn of(plan: &Plan) -> Directions {
        plan.directions.as_ref().and_then(|any| any.downcast_ref()).cloned().unwrap_or_default()
    }

    pub(crate) fn add_to(self, plan: Plan) -> Plan {
        Plan { directions: Some(Arc::new(self)), ..plan }
    }
}

impl Probe {
    pub(crate) fn of(plan: &Plan) -> Option<Probe> {
        Directions::of(plan).probe
    }

    pub(crate) fn add_to(self, plan: Plan) -> Plan {
        Directions { probe: Some(self), ..Directions::of(&plan) }.add_to(plan)
    }
}
