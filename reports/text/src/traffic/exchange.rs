//! A request with its response, and how it ended.

use shaketable_sim::base::time::{Instant, Span};

use super::Moment;

/// A message that is undelivered for this long at the end of a run is lost, and not in flight.
const MAX_TRANSIT: Span = Span::millis(500);

/// A client that closes this soon after the head of a response has not timed out.
const MAX_GLANCE: Span = Span::millis(20);

/// The text of the request that stands for a TCP handshake. Only failed ones are kept.
pub const CONNECT: &str = "connect";

/// A request with its response, or a message that a server sent without a request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Exchange {
    pub connection: usize,
    pub request: Option<Part>,
    pub response: Option<Part>,
    pub is_error: bool,
    /// The first event that cut the exchange short. A response may still arrive afterwards.
    pub ending: Option<(Outcome, Moment)>,
}

/// A request or a response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Part {
    pub text: String,
    /// The first transmission of its beginning.
    pub sent: Moment,
    /// When all of it, and all earlier bytes, had reached the receiver's machine.
    pub delivered: Option<Moment>,
    /// When its head, or another first part that a decoder reports, had arrived.
    pub head: Option<Moment>,
    pub is_complete: bool,
    /// The position in the stream after its last known byte.
    pub end: u64,
}

/// What became of a request.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Outcome {
    Ok,
    Error,
    Push,
    Streaming,
    /// The decoder lost track of the connection.
    Unknown,
    Pending,
    RequestLost,
    ResponseLost,
    Refused,
    Reset,
    Cancelled,
    ClientClosed,
    ServerClosed,
    ClientCrashed,
    ServerCrashed,
}

impl Outcome {
    pub fn name(self) -> &'static str {
        match self {
            Outcome::Ok => "ok",
            Outcome::Error => "error",
            Outcome::Push => "push",
            Outcome::Streaming => "streaming",
            Outcome::Unknown => "unknown",
            Outcome::Pending => "pending",
            Outcome::RequestLost => "request lost",
            Outcome::ResponseLost => "response lost",
            Outcome::Refused => "refused",
            Outcome::Reset => "reset",
            Outcome::Cancelled => "cancelled",
            Outcome::ClientClosed => "client closed",
            Outcome::ServerClosed => "server closed",
            Outcome::ClientCrashed => "client crashed",
            Outcome::ServerCrashed => "server crashed",
        }
    }

    /// Whether the client certainly got no complete response.
    pub(crate) fn is_unanswered(self) -> bool {
        self >= Outcome::Pending
    }
}

impl Exchange {
    pub fn start(&self) -> Moment {
        self.request.as_ref().or(self.response.as_ref()).expect("an exchange has a message").sent
    }

    /// The delivery of the complete response. A client that closes the connection right after the
    /// head has not waited for more.
    pub fn answered(&self) -> Option<Moment> {
        let response = self.response.as_ref()?;
        let suffices = |head: &Moment| match self.ending {
            Some((Outcome::ClientClosed, closed)) => {
                head.event <= closed.event && closed.at.since(head.at) < MAX_GLANCE
            }
            _ => false,
        };
        response.delivered.filter(|_| response.is_complete).or(response.head.filter(suffices))
    }

    pub fn latency(&self) -> Option<Span> {
        Some(self.answered()?.at.since(self.request.as_ref()?.sent.at))
    }

    /// The event after which the client no longer waited.
    pub(crate) fn finish(&self) -> Option<Moment> {
        self.answered().or(self.ending.map(|(_, moment)| moment))
    }

    /// The outcome in a run that ended at `end`.
    pub fn outcome(&self, end: Instant) -> Outcome {
        let is_lost = |part: &Part| part.delivered.is_none() && end.since(part.sent.at) >= MAX_TRANSIT;
        // A client that leaves while its response is in flight has not lost it.
        let has_left = |response: &Part, outcome: Outcome, ended: Moment| {
            matches!(outcome, Outcome::ClientClosed | Outcome::ClientCrashed | Outcome::Cancelled)
                && ended.at.since(response.sent.at) < MAX_TRANSIT
        };
        match (&self.response, self.ending) {
            (Some(push), _) if self.request.is_none() && !is_lost(push) => Outcome::Push,
            _ if self.answered().is_some() && self.is_error => Outcome::Error,
            _ if self.answered().is_some() => Outcome::Ok,
            (_, Some((Outcome::Unknown, _))) => Outcome::Unknown,
            (Some(response), Some((outcome, ended))) if has_left(response, outcome, ended) => outcome,
            (Some(response), Some((_, ended)))
                if response.delivered.is_none() && response.sent.event <= ended.event =>
            {
                Outcome::ResponseLost
            }
            (_, Some((outcome, _))) => outcome,
            (Some(response), None) if is_lost(response) && response.is_complete => Outcome::ResponseLost,
            (Some(response), None) if !response.is_complete => Outcome::Streaming,
            (None, None) if self.request.as_ref().is_some_and(is_lost) => Outcome::RequestLost,
            _ => Outcome::Pending,
        }
    }

    /// The first word of the request, or the method of a gRPC call. It groups similar requests.
    pub(crate) fn verb(&self) -> &str {
        let text = self.request.as_ref().map_or("", |request| &request.text);
        text.strip_prefix("gRPC ").unwrap_or(text).split(' ').next().unwrap_or_default()
    }
}

/// Rounds a duration down to three significant digits.
pub(super) fn rough(span: Span) -> Span {
    let nanos = span.as_nanos();
    Span::nanos(nanos - nanos % 10_u64.pow(nanos.checked_ilog10().unwrap_or(0).saturating_sub(2)))
}
