//! Operation templates: a built-in client that sends the requests of `[program.operations]`.
//!
//! The client is part of the simulator, so a run depends on no further executable.
//!
//! - `client` performs the steps of an operation, and `outcome` decides what a response means.
//! - `connection` carries the requests of `http` and `tcp` steps, if needed through `tls`.
//!   `commands` carries those of `run` and `exec` steps.
//! - `ledger` holds what the clients of a run share.

mod client;
pub(crate) mod commands;
mod connection;
pub(crate) mod http;
mod ledger;
mod outcome;
mod request;
#[cfg(target_os = "linux")]
mod tls;

pub(crate) use client::Client;
pub(super) use ledger::Ledger;

/// The most bytes in a response, before and after decompression.
const MAX_RESPONSE: usize = 4 << 20;

/// Why a step has no response.
#[derive(PartialEq, Eq, Debug)]
pub(crate) enum Failure {
    /// The request was not sent.
    Unsent(String),
    /// The request may have had an effect.
    Unanswered(String),
    /// The scenario or a limit is at fault, so the run must end.
    Fatal(String),
}

impl Failure {
    fn too_large() -> Failure {
        Failure::Fatal(format!("the response exceeds the limit of {} MiB", MAX_RESPONSE >> 20))
    }
}
