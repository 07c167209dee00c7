//! The requests and responses in the packets of programs.
//!
//! The reader of a trace passes each line through a `Tap`, before any details are dropped.
//!
//! | module | purpose |
//! |---|---|
//! | `tap` | finds the packets of a line, labels them and masks their credentials |
//! | `packet` | a packet as a trace has it |
//! | `connection`, `stream` | reassemble TCP streams, and follow their delivery |
//! | `protocols` | detect a protocol by its content, and decode its messages |
//! | `ledger`, `exchange` | pair requests with responses, and name their outcomes |
//! | `secrets`, `preview` | find credentials in text, and make bytes printable |
//! | `suspects` | chooses the requests that most likely explain a violation |
//! | `listing` | filters requests, and writes them as text or JSON |
//! | `live` | decodes a connection during its run, for faults that wait for a request |

mod connection;
mod exchange;
mod ledger;
mod listing;
pub mod live;
mod packet;
mod preview;
mod protocols;
mod secrets;
mod stream;
pub(crate) mod suspects;
mod tap;
#[cfg(test)]
pub(crate) mod tests;

use std::fmt;
use std::sync::Arc;

use shaketable_sim::base::time::Instant;

pub use exchange::{Exchange, Outcome, Part};
pub use listing::{Selection, requests_json, requests_text};
pub use packet::{dotted, omit_payload, write_payload};
pub(crate) use tap::Tap;

use crate::recording::Place;

/// The decoded traffic of a run. It is empty unless the nodes are programs.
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
    pub(crate) at: Instant,
}

/// An end of a connection. It is also an index.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Side {
    Client,
    Server,
}

impl Side {
    fn other(self) -> Side {
        if self == Side::Client { Side::Server } else { Side::Client }
    }
}

impl Traffic {
    pub(crate) fn endpoints(&self, exchange: &Exchange) -> &Endpoints {
        &self.connections[exchange.connection]
    }
}
