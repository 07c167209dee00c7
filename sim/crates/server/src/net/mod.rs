//! What servers and clients share: lines over nonblocking sockets, and the meaning of those lines.

mod connection;
#[cfg(test)]
mod fuzz;
mod lines;
mod sockets;
pub(crate) mod wire;

pub(crate) use connection::Allowance;
pub(crate) use sockets::{Closed, Event, Sockets};
