//! Invariants: properties that must hold in every state that the nodes of a protocol reach.

use crate::base::id::NodeId;
use crate::check::invariant::{InvariantViolation, Now, Property, Selection};
use crate::node::Node;
use crate::spec::history::History;

/// A fault that exceeds a protocol's fault model, with the node that it affected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Excess {
    /// The disk lost or overwrote synced records, and the journal shows no sign of it.
    SilentLoss(NodeId),
    /// The disk was wiped or corrupted, and so were more disks than the model allows.
    LostDisk(NodeId),
    /// The clock drifted or jumped by more than the model allows.
    Clock(NodeId),
}

/// The properties of a protocol, checked during the run: after each event, on the node that has
/// just acted.
///
/// An implementation remembers what it has seen and checks what is new. It must cost little if
/// nothing is.
pub trait Invariants<N: Node>: Clone {
    /// The properties that are checked.
    const PROPERTIES: &'static [Property];

    /// The names of the properties that only [`after_heal`](Invariants::after_heal) checks. A run
    /// without a heal reports them as not checked.
    const AFTER_HEAL: &'static [&'static str] = &[];

    /// Creates the invariants for a cluster of this many nodes, none of which has booted.
    fn new(nodes: usize) -> Self;

    /// Adapts the invariants to the nodes' configuration, before any of them boots. Only invariants
    /// that depend on it need this.
    #[must_use]
    fn configured(self, config: &N::Config) -> Self {
        let _ = config;
        self
    }

    /// Passes on which properties the scenario has enabled, before any node boots.
    ///
    /// The simulator ignores a violation of a disabled property, but cannot resume the checks that
    /// an early return has skipped. Invariants with several properties should keep the selection
    /// and return violations through [`Selection::report`].
    fn select(&mut self, selection: &Selection) {
        let _ = selection;
    }

    /// Returns the text of a property, by its name: that of [`PROPERTIES`](Invariants::PROPERTIES),
    /// unless there are others.
    fn doc(&self, property: &str) -> Option<&'static str> {
        Self::PROPERTIES.iter().find(|known| known.name == property).map(|known| known.doc)
    }

    /// Returns why a property has not been checked, although its hook was called: the parameters
    /// may exclude it, say. Reports then do not list it as held. This is asked at the end of a run.
    fn unchecked(&self, property: &str) -> Option<&'static str> {
        let _ = property;
        None
    }

    /// Returns the counter or the milestone without which a run has given a property nothing to
    /// compare, such as `commits`. `completed-writes` stands for the successful operations other
    /// than reads.
    fn evidence(property: &str) -> Option<&'static str> {
        let _ = property;
        None
    }

    /// Sets the present event, before every check, for invariants that report when something
    /// happened. Bounded model checking has no time and does not call this.
    fn at(&mut self, now: Now) {
        let _ = now;
    }

    /// Checks a node that has just booted or handled an event.
    ///
    /// # Errors
    /// If a property does not hold. If several do not, returns the one that explains most.
    fn after_event(&mut self, id: NodeId, node: &N) -> Result<(), Box<InvariantViolation>>;

    /// Returns whether [`after_event_among`](Invariants::after_event_among) has to be called.
    /// Invariants that look at one node at a time do not pay for it.
    fn compares_nodes(&self) -> bool {
        false
    }

    /// Checks all nodes after the same event, after [`after_event`](Invariants::after_event).
    /// `nodes` holds `None` for those that are down.
    ///
    /// # Errors
    /// If a property does not hold.
    fn after_event_among(&mut self, nodes: &[Option<&N>]) -> Result<(), Box<InvariantViolation>> {
        let _ = nodes;
        Ok(())
    }

    /// Checks what must hold once the cluster has recovered, such as that replicas agree. This is
    /// called when the bound after the heal has passed and the cluster serves.
    ///
    /// - `nodes` holds `None` for those that are down or cut off, or whose disks cannot be trusted.
    ///   Slow nodes are included, and so are nodes that are not members.
    /// - `history` is what clients have seen so far.
    ///
    /// # Errors
    /// If a property does not hold.
    fn after_heal(
        &mut self,
        nodes: &[Option<&N>],
        history: &History<N::Service>,
    ) -> Result<(), Box<InvariantViolation>> {
        let _ = (nodes, history);
        Ok(())
    }

    /// Checks the last state of a node that crashes. If the crash comes between two effects of a
    /// handler, [`after_event`](Invariants::after_event) has not seen that state, though other
    /// nodes may hear of it. Only invariants that must miss no such state need this.
    ///
    /// # Errors
    /// If a property does not hold.
    fn before_crash(&mut self, id: NodeId, node: &N) -> Result<(), Box<InvariantViolation>> {
        let _ = (id, node);
        Ok(())
    }

    /// A node has crashed and has lost what it had not synced.
    fn after_crash(&mut self, id: NodeId) {
        let _ = id;
    }

    /// A node has crashed, and its disk has lost records that a sync had reported as durable. This
    /// is called after [`after_crash`](Invariants::after_crash).
    ///
    /// Only invariants of protocols that can detect such a loss need this.
    fn after_silent_loss(&mut self, id: NodeId) {
        let _ = id;
    }

    /// Returns the fault that explains a violation that was just found, if there is one: which
    /// fault, which node, which data, and how that led here. The verdict is *assumption exceeded*
    /// if the violation disappears when the run is repeated without its data loss and clock faults.
    fn excuse(&self, violation: &InvariantViolation) -> Option<String> {
        let _ = violation;
        None
    }

    /// Returns whether the protocol must stay safe despite a fault that exceeds its declared fault
    /// model, for example because the node had time to detect its data loss. The fault then excuses
    /// no safety violation. This is called when the run is over.
    fn tolerates(&self, excess: Excess) -> bool {
        let _ = excess;
        false
    }
}

/// No invariants: the protocol promises only what clients can see.
#[derive(Clone, Debug)]
pub struct NoInvariants;

impl<N: Node> Invariants<N> for NoInvariants {
    const PROPERTIES: &'static [Property] = &[];

    fn new(_: usize) -> Self {
        NoInvariants
    }

    fn after_event(&mut self, _: NodeId, _: &N) -> Result<(), Box<InvariantViolation>> {
        Ok(())
    }
}
