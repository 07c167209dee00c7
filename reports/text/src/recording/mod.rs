//! One run, read from its trace: events with their causes, and everything that follows from them.
//!
//! A [`Reader`] makes a [`Recording`] from the lines of a trace, whether they come from a file or
//! from a run in progress. All drawings, filters, comparisons and exports use the recording, so
//! this module derives everything that a trace implies:
//!
//! - the cause of each event, by index,
//! - operations with their answers,
//! - when faults were active and processes were down,
//! - what each event changed in the state of its node,
//! - which events are routine.

pub mod checkpoints;
pub mod code;
mod commands;
pub mod data;
mod lane_order;
mod lines;
mod names;
mod origin;
#[cfg(test)]
pub(crate) mod random;
mod read;
pub mod routine;
mod select;
#[cfg(test)]
mod select_tests;
pub mod shown;
mod slice;
mod span;
mod stream;
#[cfg(test)]
pub(crate) mod tests;
mod violation;
mod window;

pub use names::{Name, Table};
pub use origin::Origin;
pub use read::{Reader, Unreadable};
pub use select::Filter;
pub use slice::Slice;
pub use span::{Band, Down, Stop};
pub use stream::{Stream, Streamed};
pub(crate) use window::Omitted;

use shaketable_sim::base::sorted::Map;
use shaketable_sim::base::time::Instant;
use shaketable_sim::check::{Flood, MissedBound};
use shaketable_sim::facts::view::Subject;
use shaketable_sim::result::availability::Availability;
use shaketable_sim::result::table::ResultCounts;

use crate::traffic::Traffic;
use data::ClusterData;

/// A run as a list of events, with everything derived from them.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Recording {
    /// The scenario, protocol and seed.
    pub about: About,
    /// The nodes, then the clients, each sorted by number, and last the [world](LaneKind::World).
    pub lanes: Vec<Lane>,
    /// Names of the kinds of events.
    pub kinds: Table,
    /// Names of what events are about: kinds of messages, timers, operations, faults.
    pub labels: Table,
    /// Names of the fields in the states of nodes, in the order of the trace.
    pub fields: Table,
    /// Values of these fields.
    pub values: Table,
    /// All events, in order.
    pub events: Vec<Event>,
    /// State changes, in the order of events.
    pub changes: Vec<Change>,
    /// Messages that the network lost when they were sent, in order.
    pub lost: Vec<Lost>,
    /// Operations of clients, in the order of their invocation.
    pub operations: Vec<Operation>,
    /// Faults and when they were active, in the order in which they were injected.
    pub faults: Vec<Band>,
    /// When nodes were down or paused, in the order of the beginnings.
    pub down: Vec<Down>,
    /// How the run ended. `None` if the trace is incomplete.
    pub outcome: Option<Outcome>,
    /// The requests that programs have exchanged.
    pub traffic: Traffic,
    /// Description of the planted bug.
    pub bug: Option<String>,
    /// The command that shrinks the run, if it is long.
    pub shrink: Option<String>,
    /// The results of its properties.
    pub results: ResultCounts,
    pub availability: Option<Availability>,
    /// Number of simulated events. A trace omits those without effect, such as cancelled timers.
    pub simulated_events: Option<u64>,
    /// Results that the culprit could have returned.
    pub(crate) expected: Vec<String>,
    /// What the node did in each conflicting event, by the event's number.
    pub(crate) conflicts: Vec<(u64, String)>,
    /// The nodes that have a declared kind, each with that kind.
    pub(crate) node_kinds: Vec<(String, String)>,
    /// Whether experiments have shown that the violation needs each fault that had an effect.
    pub(crate) has_minimal_faults: bool,
    /// What a control run has shown about the cause, and how to respond.
    pub advice: Option<String>,
    /// The events that injected faults without an effect.
    pub(crate) ineffective_faults: Vec<Place>,
    /// The events whose details the reader dropped.
    pub omitted: Omitted,
    /// Those details, if it had room for them and they may still be needed.
    pub(crate) reserve: Option<window::Reserve>,
    /// The data that the nodes show.
    pub data: ClusterData,
    /// The source lines of effects, and the results of inspections.
    pub code: code::Code,
    /// For each sync that releases messages, the event whose handler sent each of them.
    pub(crate) senders: Map<Place, Vec<Place>>,
    /// The events with output of a program or with log records, in order.
    pub logging: Vec<Place>,
    /// For each event, the number of earlier changes. A ranking looks up those of every event.
    pub(crate) earlier_changes: Vec<u32>,
}

/// The scenario, protocol and seed of a run.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct About {
    /// Version of the program.
    pub tool: String,
    /// The file of the scenario or saved case.
    pub scenario: String,
    /// The protocol, with its planted bug if it has one: `raft/local-reads`.
    pub protocol: String,
    /// The seed.
    pub seed: u64,
    /// Names of the properties that were not checked.
    pub unchecked: Vec<String>,
}

impl About {
    /// Returns whether the nodes are hosted, and so show neither their state nor their code.
    pub fn is_hosted(&self) -> bool {
        crate::hosted::is_hosted(&self.protocol)
    }
}

/// A row or column of a drawing: the events of one node or client.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Lane {
    /// Its name: `n1`.
    pub name: String,
    /// Owner of the lane.
    pub kind: LaneKind,
}

/// Owner of a lane.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum LaneKind {
    /// A node.
    Node,
    /// A client.
    Client,
    /// The environment, with the faults.
    World,
}

/// Index of an event in [`Recording::events`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Place(pub u32);

/// Index of a lane in [`Recording::lanes`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct LaneAt(pub u32);

/// An event of a run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Event {
    /// Number of the event in the run.
    pub number: u64,
    /// Time of the event, in true time.
    pub at: Instant,
    /// Kind of the event, one of [`Recording::kinds`].
    pub kind: Name,
    /// Lane of the event. For a dropped message, that is the receiver's.
    pub lane: LaneAt,
    /// Subject of the event, if it has a name: one of [`Recording::labels`].
    pub label: Option<Name>,
    /// The event that caused it. `None` if the plan did.
    pub cause: Option<Place>,
    /// The sender, if the event is a message between nodes. For requests and answers of clients,
    /// the other end is the lane of the cause.
    pub from: Option<LaneAt>,
    /// The operation, such as `c1#7`, if the event is a client's request or its answer.
    pub operation: Option<String>,
    /// Everything else that the trace says about the event, as a JSON object. Empty if there is
    /// nothing.
    pub detail: String,
    /// Whether the event is routine, which means that it recurs and changes nothing: heartbeats,
    /// and answers to them.
    pub routine: bool,
    /// Whether it is a duplicate of an earlier message.
    pub again: bool,
    /// Whether it is a message that was held on its way.
    pub held: bool,
}

/// A change of one field in the state of a node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Change {
    /// The event that made the change. The node is that of the event's lane.
    pub event: Place,
    /// The field, one of [`Recording::fields`].
    pub field: Name,
    /// The new value, one of [`Recording::values`]. An empty value means that the field is gone.
    pub value: Name,
    /// The old value, if the node had the field.
    pub was: Option<Name>,
}

/// A message that the network lost.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Lost {
    /// The event that sent it.
    pub event: Place,
    /// Lane of the receiver.
    pub to: LaneAt,
    /// Kind of the message, one of [`Recording::labels`].
    pub label: Name,
}

/// An operation of a client.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Operation {
    /// Id of the operation: `c1#7`.
    pub id: String,
    /// Lane of the client.
    pub lane: LaneAt,
    /// The operation: `put k1 7`.
    pub asked: String,
    /// The answer.
    pub answer: Option<String>,
    /// The outcome, as far as it is known.
    pub fate: Fate,
    /// The invocation.
    pub from: Place,
    /// The return, or the event in which the client gave up.
    pub to: Option<Place>,
    /// The operation's role in the violation.
    pub part: Option<Part>,
    /// Position, from 1, in an order of operations that explains as many answers as possible.
    pub order: Option<u32>,
}

/// Outcome of an operation, as far as it is known.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Fate {
    /// It returned.
    Ok,
    /// It certainly had no effect.
    Failed,
    /// Unknown: it may have taken effect.
    Unknown,
}

/// Role of an operation in a violation of linearizability.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Part {
    /// The operation with the answer that cannot be explained.
    Culprit,
    /// One of the few other operations that rule out the culprit's answer.
    Story,
}

/// How a run ended.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Outcome {
    /// The violation, if there is one.
    pub violation: Option<Violation>,
    /// Name of the verdict: `pass`, `violation`, `assumption-exceeded`, `inconclusive`.
    pub verdict: String,
    /// Digest of the run, as in the trace.
    pub digest: String,
    /// End of the run.
    pub end: Instant,
}

/// A violation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Violation {
    /// The check and the property: `invariant/election-safety`.
    pub signature: String,
    /// When the violation was seen.
    pub at: Instant,
    /// When the violation occurred. That is before it was seen if the check looks for it only
    /// later.
    pub came: Instant,
    /// The event that shows the violation.
    pub event: Option<Place>,
    /// Earlier events of nodes that the violation contradicts, in order: such as the other election
    /// in the same term.
    pub against: Vec<Place>,
    /// Explanation, one sentence a line.
    pub story: Vec<String>,
    /// The disputed data, or the node that makes no progress.
    pub subject: Option<Subject>,
    /// The messages that overload the cluster.
    pub flood: Option<Flood>,
    /// The bound that a figure has missed.
    pub bound: Option<MissedBound>,
}

impl Recording {
    /// Returns the event with this index.
    pub fn event(&self, place: Place) -> &Event {
        &self.events[place.0 as usize]
    }

    /// Returns the lane with this index.
    pub fn lane(&self, lane: LaneAt) -> &Lane {
        &self.lanes[lane.0 as usize]
    }

    /// All events with their indexes.
    pub fn placed(&self) -> impl DoubleEndedIterator<Item = (Place, &Event)> {
        self.events.iter().enumerate().map(|(place, event)| (Place(place as u32), event))
    }

    /// The event that sent what this event received over the network. `None` if it received
    /// nothing.
    pub fn sent(&self, event: &Event) -> Option<Place> {
        let cause = event.cause?;
        let sender = event.from.unwrap_or(self.event(cause).lane);
        let travels = sender != event.lane && self.event(cause).lane == sender;
        (travels && self.lane(sender).kind != LaneKind::World).then_some(cause)
    }

    /// Whether the event is about a message on its way, which was dropped or held. The receiver
    /// does not know about it.
    pub fn passes(&self, event: &Event) -> bool {
        matches!(self.kinds.word(event.kind), "dropped" | "held")
    }

    /// The violation, if there is one.
    pub fn violation(&self) -> Option<&Violation> {
        self.outcome.as_ref()?.violation.as_ref()
    }

    /// The state changes of an event.
    pub fn changes_of(&self, place: Place) -> &[Change] {
        let begin = |index: usize| self.earlier_changes.get(index).map_or(self.changes.len(), |count| *count as usize);
        &self.changes[begin(place.0 as usize)..begin(place.0 as usize + 1)]
    }

    /// The old value of a field, if there was one, and the new one. The new value is empty if the
    /// field is gone.
    pub fn before_and_after(&self, change: &Change) -> (Option<&str>, &str) {
        (change.was.map(|was| self.values.word(was)), self.values.word(change.value))
    }

    /// Describes a change in a few words: `commit 2 → 3`.
    pub fn told(&self, change: &Change) -> String {
        let field = self.fields.displayed(self.fields.word(change.field));
        match self.before_and_after(change) {
            (Some(was), "") => format!("{field} {was} → gone"),
            (Some(was), now) => format!("{field} {was} → {now}"),
            (None, now) => format!("{field} {now}"),
        }
    }

    /// Returns the protocol's word for an epoch.
    pub fn epoch_name(&self) -> &str {
        self.fields.displayed("epoch")
    }

    /// The messages of an event that the network lost.
    pub fn lost_of(&self, place: Place) -> &[Lost] {
        let begin = self.lost.partition_point(|lost| lost.event < place);
        let count = self.lost[begin..].iter().take_while(|lost| lost.event == place).count();
        &self.lost[begin..begin + count]
    }
}
