//! The validated description of a scenario's programs. It does not change while they run.
//!
//! - `program` is the whole. Its groups have a `container`, a `service` and `properties`, and their
//!   `topology` gives each machine its names and `addresses`.
//! - `test_commands`, `operations` and `maelstrom` describe the workload, and `model_check` the
//!   check of its history.
//! - `discovery` holds what services do without faults, such as serving a `probe_target`.
//! - `template`, `paths` and `search_path` turn commands into those of one machine.
//! - `redaction` masks the values of the user's variables in their output.

pub(super) mod addresses;
pub(super) mod consensus;
pub(super) mod container;
pub(super) mod discovery;
pub(super) mod maelstrom;
pub(super) mod model_check;
pub(super) mod operations;
pub(super) mod paths;
pub(super) mod probe_target;
pub(super) mod program;
pub(super) mod properties;
pub(super) mod redaction;
mod search_path;
pub(super) mod service;
pub(super) mod start_date;
pub(super) mod subnets;
pub(super) mod template;
pub(super) mod test_commands;
pub(super) mod text;
mod topology;
