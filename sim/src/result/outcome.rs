//! The details of a run that sweeps and searches act on.

use std::any::Any;
use std::sync::Arc;

use super::availability::Waits;
use super::crash_site::SiteVisit;
use super::figures::Figures;
use super::symptom::{CleanExit, Symptom};
use crate::base::id::NodeId;
use crate::base::time::Instant;
use crate::faults::PlannedFault;
use crate::plan::Plan;

/// What a run has shown besides its verdict.
#[derive(Clone, Debug, Default)]
pub struct Diagnosis {
    /// Whether a required milestone was never reached, which has aborted the run or may explain
    /// its violation. A run without faults tells a misconfigured scenario from a bug.
    pub missed_requirement: bool,
    /// Whether a power loss discarded unsynced writes of a hosted node before the violation.
    pub after_power_loss: bool,
    /// Whether those included writes of its start-up.
    pub after_startup_loss: bool,
    /// The states that hosted nodes have reported, in order. Empty unless the plan records states.
    pub sightings: Vec<Sighting>,
    /// The crash sites that hosted nodes have reached before the heal, in order.
    pub site_visits: Vec<SiteVisit>,
    /// The services that have exited with code 0 after a fault.
    pub clean_exits: Vec<CleanExit>,
    /// Whether a part of the run came from a snapshot.
    pub is_restored: bool,
    /// The evidence for the cause of a violation of hosted nodes.
    pub symptom: Option<Symptom>,
    /// What distinguishes a violation of hosted nodes from others with its signature, in a type of
    /// their runtime. It follows from the symptom and from control runs.
    pub cause: Option<Arc<dyn Any + Send + Sync>>,
    /// The property that a fault outside the fault model has broken, if the run is excused.
    pub excused: Option<Box<ExcusedViolation>>,
    /// The clock faults that may explain a violation of hosted nodes.
    pub clock_suspect: Option<Box<ClockSuspect>>,
    /// Whether some link or processor has a long queue at the end.
    pub is_saturated: bool,
    /// How often the simulator has repeated the run because a fault may exceed the fault model.
    pub repetitions: u64,
    /// The waits of the clients.
    pub waits: Option<Arc<Waits>>,
    /// The heal of the plan, at the time to which the run has postponed it.
    pub heal: Option<crate::plan::Heal>,
    /// The figures, if the plan has columns or bounds.
    pub figures: Option<Arc<Figures>>,
    /// The commands that nodes have ignored or aborted, in order.
    pub dropped_commands: Vec<DroppedCommand>,
    /// A few lines of the trace as JSON, without causes and effects, if the plan asks for them.
    #[doc(hidden)]
    pub outline: Option<Arc<str>>,
    /// The estimated cost of a hosted run and of its control runs, in events.
    pub cost: u64,
    /// The machines of hosted nodes on which a property has held, each with the last such time.
    pub evaluations: Vec<(NodeId, Instant)>,
    /// After a pass: the machines to which others have connected.
    pub servers: Vec<NodeId>,
    /// When a hosted node first responded to a client, if the run has crash sites.
    pub first_response: Option<Instant>,
    /// After a pass: the machines on which a buffer may still hold assertions.
    pub unflushed: Vec<NodeId>,
    /// After a pass: the observations of hosted nodes at the end of the run.
    pub remarks: Vec<crate::result::remark::Remark>,
    /// After a pass: the requests and the test results of hosted nodes, in a type of their runtime.
    pub requests: Option<Arc<dyn Any + Send + Sync>>,
}

/// A violation that disappears without some faults, which exceed the fault model.
#[derive(Clone, Debug)]
pub struct ExcusedViolation {
    /// The signature of the violation.
    pub signature: String,
    /// Those faults, as they were planned. It is empty if only the drift in `[clock]` is to blame.
    pub faults: Vec<PlannedFault>,
}

/// An operator's command that was not carried out.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DroppedCommand {
    /// The time of the refusal.
    pub at: Instant,
    /// The type of its fault.
    pub kind: &'static str,
    /// The node that has dropped it. `None` if it still waited for a paused node at the end.
    pub node: Option<NodeId>,
    /// Whether the node had accepted it first.
    pub is_aborted: bool,
    /// The change of the scenario that would let it take effect.
    pub remedy: &'static str,
}

/// Clock faults that precede a violation without excusing it.
#[derive(Clone, Debug)]
pub struct ClockSuspect {
    /// A description of the faults.
    pub faults: String,
    /// The plan of a control run without them.
    pub control: Plan,
}

/// The first occurrence of a state in a hosted run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Sighting {
    /// The digest in [`Run::states`](crate::result::Run::states).
    pub state: u64,
    /// The simulated time.
    pub at: Instant,
    /// The machine of a node or a client; `None` for a state of the whole cluster.
    pub machine: Option<NodeId>,
}
