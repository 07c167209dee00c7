//! `protocol = "program"`: unmodified Linux programs as nodes.
//!
//! Each scenario gets a protocol descriptor of its own, because its `[program]` table defines the
//! node kinds, message kinds and milestones.
//!
//! - `params` declares the table, `load` reads it into a `config::Program`, and `template` and
//!   `paths` turn its commands into those of one machine.
//! - `descriptor` builds the descriptor, whose node type is in `node`.
//! - An `agent` runs on each machine: `network` has those for programs that use sockets, and
//!   `maelstrom` those for its protocol. Both run a `guest` on a `host`, which an `observer` can
//!   watch.
//! - `faults` has the state of the faults on connections, names and child processes.
//! - `startup` boots a cluster before time 0, for the `launcher` of a run or for `boot` alone.
//! - `discovery` holds what services do without faults. `probes` and `peers` show whether they
//!   do it again after the heal, and `remarks` lists the services that nothing checks.
//! - `operations` holds the JSON form of the workloads, and their final reads. `revisions` and
//!   `model_workloads` are only for programs; `checking` has what such workloads share.
//! - `requests` is the built-in client, which performs operations from templates.
//! - `diagnosis` explains a failure, and `branch` runs a user's command at any moment of a run.
//! - `runtime` is the interface to sweeps and searches. It uses `controls` to confirm violations,
//!   `inputs` and `provenance` to identify the tested system, and
//!   `host_causes` to explain nondeterminism.

mod address_changes;
mod agent;
mod aims;
pub(crate) mod boot;
pub(crate) mod branch;
mod checking;
mod config;
mod container;
mod controls;
mod descriptor;
mod diagnosis;
mod discovery;
mod early_exits;
mod execution_model;
mod faults;
mod guest;
mod history;
mod host;
#[cfg(unix)]
mod host_causes;
mod inputs;
mod io;
mod launcher;
mod load;
mod log;
pub(crate) mod maelstrom;
mod model_workloads;
mod network;
mod node;
pub(crate) mod observer;
mod operations;
mod overtime;
mod params;
mod paths;
mod payloads;
mod peers;
mod probes;
mod properties;
mod provenance;
mod redaction;
mod refusals;
mod remarks;
mod requests;
mod revisions;
mod runtime;
mod service;
mod snapshots;
mod start_date;
mod startup;
mod template;
mod test_commands;
mod trace_names;
mod versions;

pub(crate) use config::MAX_CLIENTS;
pub(crate) use load::container::{DEFAULT_IMAGES, engines};
pub(crate) use load::{Loaded, base_directory, load};
pub(crate) use log::printable;
pub(crate) use requests::rehearsal::Problem;
pub(crate) use runtime::Supervised;
pub(crate) use snapshots::Snapshots;
pub(crate) use start_date::StartDate;
pub(crate) use template::{escape, is_name, unescape};
