//! Decodes the requests and responses in the packets of programs.
//!
//! | module | purpose |
//! |---|---|
//! | `tap` | finds the packets in a line of a trace, labels them and masks their credentials |
//! | `packet` | a packet as a trace has it |
//! | `connection`, `stream` | reassemble TCP streams, and follow their delivery |
//! | `protocols` | detect a protocol by its content, and decode its messages |
//! | `ledger` | pairs requests with responses |
//! | `secrets`, `preview` | find credentials in text, and make bytes printable |
//! | `live` | decodes a connection during its run, for faults that wait for a request |

mod connection;
mod ledger;
pub(crate) mod live;
mod packet;
mod preview;
mod protocols;
mod secrets;
mod stream;
mod tap;
#[cfg(test)]
mod tests;

use shaketable_text::cause::faults::register_faults;
use shaketable_text::traffic::register_decoder;

use crate::faults::PROGRAM_FAULTS;

pub(crate) use packet::{dotted, omit_payload, write_payload};

/// Lets this process read the traces of programs.
pub(crate) fn register() {
    register_faults(&PROGRAM_FAULTS);
    register_decoder(|forgets_events| Box::new(tap::Tap::new(forgets_events)));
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
