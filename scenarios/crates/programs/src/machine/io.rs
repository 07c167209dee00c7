//! The messages of machines, and the effects that their software asks for.

use serde::ser::SerializeMap;
use serde::{Serialize, Serializer};
use serde_json::Value;
use shaketable_guest::{FailedCall, Packet};
use shaketable_sim::base::id::{NodeId, RequestId};
use shaketable_sim::base::rng::Stream;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::facts::Milestone;
use shaketable_sim::node::Message;
use shaketable_sim::node::hosted::HostedEvent;
use shaketable_sim::result::Symptom;
use shaketable_sim::result::properties::PropertyEvent;

use crate::decoders::dotted;

/// A message between two machines.
#[derive(Clone, Debug, Hash)]
pub(crate) enum Wire {
    /// A TCP segment or UDP datagram. `kind` is the name of its port.
    Packet { kind: &'static str, packet: Packet },
    /// A Maelstrom message, as one line of JSON. `kind` is its type.
    Line { kind: &'static str, line: String },
}

impl Message for Wire {
    fn kind(&self) -> &'static str {
        match *self {
            Wire::Packet { kind, .. } | Wire::Line { kind, .. } => kind,
        }
    }

    fn is_routine(&self) -> bool {
        matches!(self, Wire::Packet { packet, .. } if packet.is_acknowledgment())
    }
}

impl Serialize for Wire {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let packet = match self {
            Wire::Line { line, .. } => {
                let message: Value = serde_json::from_str(line).unwrap_or_default();
                return message["body"].serialize(serializer);
            }
            Wire::Packet { packet, .. } => packet,
        };
        let (header, payload) = (packet.to_string(), packet.payload());
        let mut map = serializer.serialize_map(None)?;
        map.serialize_entry("packet", &header)?;
        if !payload.is_empty() {
            // One character for each byte, so that bandwidth limits see the real size.
            map.serialize_entry("data", &dotted(payload))?;
            super::payloads::note_written(&header, payload);
        }
        map.end()
    }
}

/// Something that an agent asks of the simulator.
pub(crate) enum Action {
    /// Send a message to a machine. Clients cannot send to each other.
    Send(NodeId, Wire),
    /// End the current operation with this response, which the codec reads.
    Respond(RequestId, Value),
    /// Show a line in the trace, and add it to the digest.
    Log(String),
    /// Report on an assertion, a log property or a test command.
    Property(PropertyEvent),
    /// Keep the symptom of the failure that the next action reports, under its signature.
    Symptom(String, Symptom),
    /// Report a completion, or request a period without faults.
    Program(HostedEvent),
    /// Count a milestone.
    Reached(Milestone),
    /// Call the agent after this time, instead of any earlier request.
    WakeAfter(Span),
    /// The program has ended by itself, as this text describes; `None` after a disk error.
    Exited(Option<String>),
    /// An acknowledged response has a corrupt value, as this text describes.
    InvalidResult(String),
    /// A job has ended. If it has failed, the text describes how.
    JobEnded { name: &'static str, failure: Option<String> },
    /// A system call has failed. Only machines that observe failures report it.
    Failed(FailedCall),
    /// End the run without a verdict, for this reason.
    Abort(String),
}

impl Action {
    pub(crate) fn ends_program(&self) -> bool {
        matches!(self, Action::Exited(_) | Action::Abort(_))
    }
}

/// The context of an agent's handler.
pub(crate) struct Io<'a> {
    /// The machine's monotonic clock.
    pub(crate) monotonic: Instant,
    /// The sum of the steps of the wall clock, in nanoseconds.
    pub(crate) clock_step: i64,
    pub(crate) rng: &'a mut Stream,
    pub(crate) actions: Vec<Action>,
}
