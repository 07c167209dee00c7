//! The interface through which the core injects the faults of an application's environment.

use super::events::FinalState;
use crate::base::id::NodeId;
use crate::base::time::Instant;
use crate::check::Verdict;
use crate::faults::hosted::applications::ApplicationFault;
use crate::result::Symptom;

/// Carries out the application faults of a run, and explains their outcome. `number` is the index
/// of an injected fault.
pub trait FaultHandler {
    /// Begins a fault on a node. Returns the number of its immediate effects. A node reports each
    /// later one as a [`HostedEvent`](crate::node::hosted::HostedEvent).
    fn begin(&self, number: usize, node: NodeId, fault: &ApplicationFault) -> u64;

    /// Ends a fault that is not instantaneous.
    fn end(&self, number: usize);

    /// Returns the machines that must run to notice a change.
    fn machines_to_wake(&self) -> Vec<NodeId>;

    /// Lets a user inspect the hosted nodes of a run that ends at this time, if one has asked for
    /// that. Returns why the run then has no result.
    fn inspect(&self, _end: Instant, _machines: &[FinalState]) -> Option<String> {
        None
    }

    /// Adds the state of the hosted nodes to the verdict of a run that ends at this time. Supplies
    /// the symptom of a violation, unless the core has it already.
    fn explain(&self, _: &mut Verdict, _: &mut Option<Symptom>, _end: Instant, _machines: &[FinalState]) {}

    /// Changes a node's part in the cluster.
    fn set_standing(&self, _: NodeId, _: crate::node::hosted::Standing) {}

    /// Reports that a run is waiting beyond its planned end.
    fn on_overtime(&self, _describe: &dyn Fn() -> String) {}

    /// Adds what only the hosted nodes know about a run that has passed.
    fn summarize(&self, _: &mut crate::result::Diagnosis) {}
}
