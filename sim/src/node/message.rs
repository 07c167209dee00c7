//! The messages that nodes exchange.

use serde::{Deserialize, Serialize};

use crate::spec::Data;

/// A message between nodes.
pub trait Message: Data {
    /// Returns the name of this kind of message: `AppendEntries`.
    fn kind(&self) -> &'static str;

    /// Returns the term, ballot number or version that the message belongs to; 0, the default, if
    /// it belongs to none.
    ///
    /// A message is identified by its sender, receiver, kind, epoch and sequence number among
    /// those. This decides its randomness, and lets a recorded run find it again when the protocol
    /// has changed a little.
    fn epoch(&self) -> u64 {
        0
    }

    /// Returns whether it is sent again and again though nothing happens, like a heartbeat. Viewers
    /// hide these messages at first; nothing else depends on it.
    fn is_routine(&self) -> bool {
        false
    }
}

/// The message type of protocols without messages.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub enum NoMessage {}

impl Message for NoMessage {
    fn kind(&self) -> &'static str {
        match *self {}
    }
}
