//! The requests and responses in the packets of a run.
//!
//! The reader of a trace passes each line through a [`Decoder`], before any details are dropped.
//! `exchange` names the outcome of a request, `suspects` chooses those that most likely explain a
//! violation, and `listing` filters them, and writes them as text or JSON.

mod exchange;
mod listing;
pub(crate) mod suspects;

use std::fmt;
use std::sync::{Arc, OnceLock};

use shaketable_sim::base::time::Instant;

pub use exchange::{CONNECT, Exchange, Outcome, Part};
pub use listing::{Selection, requests_json, requests_text};

use crate::recording::Place;

/// Follows the packets in the lines of one trace.
pub trait Decoder: Send {
    /// Takes the line of an event. Returns the line to show, if that differs: with the labels of
    /// its packets, and without their credentials.
    fn line(&mut self, text: &str, now: Moment, cause: Option<Place>) -> Option<String>;

    /// Returns the traffic of the lines so far.
    fn traffic(&self) -> Traffic;
}

/// Creates a decoder. Its lists of events grow with the run, unless the argument is set.
pub type NewDecoder = fn(forgets_events: bool) -> Box<dyn Decoder>;

static DECODER: OnceLock<NewDecoder> = OnceLock::new();

/// Lets this process read traces with packets. Further calls have no effect.
pub fn register_decoder(new: NewDecoder) {
    DECODER.get_or_init(|| new);
}

pub(crate) fn new_decoder(forgets_events: bool) -> Option<Box<dyn Decoder>> {
    DECODER.get().map(|new| new(forgets_events))
}

/// The decoded traffic of a run. It is empty unless the nodes exchange packets.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Traffic {
    /// In the order of their first packets.
    pub connections: Vec<Endpoints>,
    /// In the order in which they began.
    pub exchanges: Vec<Exchange>,
    /// The number of earlier exchanges that were dropped to bound the memory.
    pub omitted: usize,
    /// The label of each event that receives or sends a packet, in order.
    pub captions: Vec<(Place, Arc<str>)>,
    /// The events of each connection, with its index, in order.
    pub packets: Vec<(Place, usize)>,
    /// The time of the last event.
    pub end: Instant,
}

/// The ends of a TCP connection, or of a flow of UDP datagrams.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Endpoints {
    pub client: Address,
    pub server: Address,
    /// The detected protocol, or else `TCP` or `UDP`.
    pub protocol: &'static str,
    pub opened: Instant,
}

/// A port of a node or client.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Address {
    pub node: String,
    pub port: u16,
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.node, self.port)
    }
}

/// An event with its time.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Moment {
    pub event: Place,
    pub at: Instant,
}

impl Traffic {
    pub(crate) fn endpoints(&self, exchange: &Exchange) -> &Endpoints {
        &self.connections[exchange.connection]
    }
}
