//! The machines of one run.
//!
//! - A `guest` is a program from one boot to the next crash, on a `host` that outlives it. `config`
//!   describes both, and `io` carries their effects to the simulator.
//! - `log`, `properties`, `history` and `test_jobs` evaluate what programs write. `probes`, `peers`
//!   and `overtime` decide whether they have recovered.
//! - `suite` reads the results of a suite's tests, and `races` sends two of its requests at once.
//! - `faults` has the state of the faults on connections, names and child processes, and `traffic`
//!   decodes the requests that they wait for.
//! - `requests` is the built-in client, which performs operations from templates.
//! - `diagnosis` and `refusals` capture the evidence of a failure, and `inputs` the files that are
//!   read from the host.
//! - An `observer` watches a traced run, and a `branch` continues it with a user's command.
//!   `payloads` completes its trace.
//! - `snapshots` decides which machines may be restored.

pub(crate) mod branch;
pub(super) mod config;
pub(super) mod diagnosis;
pub(super) mod directions;
mod faults;
pub(super) mod guest;
pub(super) mod history;
pub(super) mod host;
pub(super) mod inputs;
pub(super) mod io;
pub(super) mod log;
pub(crate) mod observer;
pub(super) mod overtime;
pub(crate) mod payloads;
mod peers;
pub(super) mod probes;
mod properties;
pub(super) mod races;
pub(super) mod refusals;
mod requests;
mod resumption;
pub(super) mod snapshots;
pub(super) mod suite;
pub(super) mod test_jobs;
pub(super) mod traffic;
