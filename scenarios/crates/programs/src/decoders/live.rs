//! Decodes a connection while its run is in progress, so that a fault can wait for a request.

use super::Side;
pub(crate) use super::protocols::Sql;
use super::protocols::{Decoder, Message, Role};

/// A request or a response.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Decoded {
    /// Equal for a request and its response.
    pub(crate) id: u64,
    /// Its beginning, as `trace --requests` shows it.
    pub(crate) text: String,
    /// Whether it is a response that reports an error.
    pub(crate) is_error: bool,
    /// Empty for other protocols than PostgreSQL.
    pub(crate) sql: Sql,
}

impl Decoded {
    fn of(Message { id, text, is_error, sql, .. }: Message) -> Decoded {
        Decoded { id, text, is_error, sql }
    }
}

/// The messages in some bytes of a stream.
#[derive(Default)]
pub(crate) struct Progress {
    /// The ids of all messages that have a part in them, complete or not.
    pub(crate) touched: Vec<u64>,
    /// The messages that end in them.
    pub(crate) completed: Vec<Decoded>,
    /// The responses that report an error in them, and continue.
    pub(crate) early_errors: Vec<Decoded>,
}

/// The decoder of both directions of a TCP connection.
#[derive(Default)]
pub(crate) struct LiveDecoder(Decoder);

impl LiveDecoder {
    /// Returns the name of the protocol, once it is known.
    pub(crate) fn protocol(&self) -> Option<&'static str> {
        self.0.name()
    }

    /// Decodes the client's next bytes, which are at `position` in its stream.
    pub(crate) fn requests(&mut self, position: u64, bytes: &[u8]) -> Progress {
        self.feed(Side::Client, Role::Request, position, bytes)
    }

    /// Decodes the server's next bytes, which are at `position` in its stream.
    pub(crate) fn responses(&mut self, position: u64, bytes: &[u8]) -> Progress {
        self.feed(Side::Server, Role::Response, position, bytes)
    }

    /// Returns the response that has no length, and ends with the server's stream at `position`.
    pub(crate) fn close(&mut self, position: u64) -> Option<Decoded> {
        self.0.close(Side::Server, position).map(Decoded::of)
    }

    fn feed(&mut self, sender: Side, role: Role, position: u64, bytes: &[u8]) -> Progress {
        let mut progress = Progress::default();
        for message in self.0.feed(sender, position, bytes).messages.into_iter().filter(|it| it.role == role) {
            progress.touched.push(message.id);
            if message.is_complete {
                progress.completed.push(Decoded::of(message));
            } else if message.is_error {
                progress.early_errors.push(Decoded::of(message));
            }
        }
        progress
    }
}

/// Returns whether the name of a column is that of a credential.
pub(crate) fn names_credential(name: &str) -> bool {
    super::secrets::mentions_credential(name.as_bytes())
}
