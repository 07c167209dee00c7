//! Invariants: properties that must hold in every state that the nodes of a protocol reach.

use std::sync::Arc;

use serde::Serialize;

use crate::history::History;
use crate::id::{NodeId, OpId};
use crate::node::Node;
use crate::time::Instant;
use crate::view::Subject;

/// A property that a protocol promises, under its paper's name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Property {
    /// The name in scenario files and verdicts: `election-safety`.
    pub name: &'static str,
    /// The statement, and where the paper makes it.
    pub doc: &'static str,
}

/// An event after which a node was observed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct NodeEvent {
    /// The node.
    pub node: NodeId,
    /// The true time.
    pub at: Instant,
    /// The number of the event that the node had handled, as in traces.
    pub event: u64,
}

impl NodeEvent {
    /// Returns the present event at this node.
    pub fn of(node: NodeId, now: Now) -> NodeEvent {
        NodeEvent { node, at: now.at, event: now.event }
    }
}

/// The present event.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Now {
    /// The true time.
    pub at: Instant,
    /// The number of the event, as in traces.
    pub event: u64,
}

/// An earlier event that the violation contradicts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct ConflictingEvent {
    /// The node and the event.
    #[serde(flatten)]
    pub sight: NodeEvent,
    /// The action of the node, as a verb with its object: `was elected`.
    pub what: &'static str,
}

/// A violated property.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct InvariantViolation {
    /// The name of the [`Property`].
    pub property: &'static str,
    /// The observation, in a sentence that names the nodes.
    pub story: String,
    /// The operations of clients that it is about, if any: an acknowledged write that is lost. The
    /// report adds what has happened to the cluster since they were invoked.
    pub about: Vec<OpId>,
    /// When it happened, by true time, if that is known and was before it was observed: when the
    /// last copy was lost.
    pub came: Option<Instant>,
    /// The earlier events that it contradicts: the other election in the term, the forgotten
    /// promise.
    pub against: Vec<ConflictingEvent>,
    /// The disputed data.
    pub subject: Option<Subject>,
}

impl InvariantViolation {
    /// Creates a violation of `property`, described by `story`.
    pub fn new(property: &'static str, story: impl Into<String>) -> Box<InvariantViolation> {
        Box::new(InvariantViolation {
            property,
            story: story.into(),
            about: Vec::new(),
            came: None,
            against: Vec::new(),
            subject: None,
        })
    }

    /// Adds an operation that the violation is about.
    #[must_use]
    pub fn about(mut self: Box<InvariantViolation>, op: OpId) -> Box<InvariantViolation> {
        if !self.about.contains(&op) {
            self.about.push(op);
        }
        self
    }

    /// Adds an earlier event that the violation contradicts: what a node did, as a verb with its
    /// object (`was elected`).
    #[must_use]
    pub fn against(mut self: Box<InvariantViolation>, sight: NodeEvent, what: &'static str) -> Box<InvariantViolation> {
        self.against.push(ConflictingEvent { sight, what });
        self
    }

    /// Calls [`against`](InvariantViolation::against) for each of these events. Pass an `Option`
    /// for an event that may be unknown.
    #[must_use]
    pub fn against_any(
        self: Box<InvariantViolation>,
        events: impl IntoIterator<Item = NodeEvent>,
        what: &'static str,
    ) -> Box<InvariantViolation> {
        events.into_iter().fold(self, |violation, event| violation.against(event, what))
    }

    /// Names the disputed data, whose history then explains the violation.
    #[must_use]
    pub fn subject(mut self: Box<InvariantViolation>, subject: Subject) -> Box<InvariantViolation> {
        self.subject = Some(subject);
        self
    }

    /// Sets when the violation happened.
    #[must_use]
    pub fn came(mut self: Box<InvariantViolation>, at: Instant) -> Box<InvariantViolation> {
        self.came = Some(at);
        self
    }
}

/// The invariants that a run checks. The default is all of them.
#[derive(Clone, Debug, Default)]
pub struct Selection(Option<Arc<[String]>>);

impl Selection {
    /// Selects only these invariants.
    pub fn only(names: &[String]) -> Selection {
        Selection(Some(names.into()))
    }

    /// Returns `violation` as an error, or `Ok` if its invariant is disabled, so that `?` continues
    /// with the next check.
    ///
    /// # Errors
    /// If the invariant is enabled.
    #[cold]
    pub fn report(&self, violation: Box<InvariantViolation>) -> Result<(), Box<InvariantViolation>> {
        let enabled = self.0.as_ref().is_none_or(|names| names.iter().any(|name| name == violation.property));
        if enabled { Err(violation) } else { Ok(()) }
    }

    /// Applies [`report`](Selection::report) to the result of a check.
    ///
    /// # Errors
    /// If the result is a violation of an enabled invariant.
    #[inline]
    pub fn filter(&self, result: Result<(), Box<InvariantViolation>>) -> Result<(), Box<InvariantViolation>> {
        result.or_else(|violation| self.report(violation))
    }
}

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
    /// - `nodes` holds `None` for those that are down, that a permanent fault affects, or whose
    ///   disks cannot be trusted. Nodes that are not members are included.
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
