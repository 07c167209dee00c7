//! Connects machines to the simulator, and drives them with a workload.
//!
//! - `descriptor` builds the descriptor, whose node type is in `node`.
//! - An `agent` runs on each machine: `network` has those for programs that use sockets, and
//!   `maelstrom` those for its protocol.
//! - `operations` holds the JSON form of the shipped workloads, and their final reads. `revisions`
//!   and `model_workloads` are only for programs; `checking` has what they share.
//! - `test_commands` schedules a scenario's own tests.

mod agent;
mod checking;
pub(super) mod descriptor;
pub(crate) mod maelstrom;
pub(super) mod model_workloads;
mod network;
mod node;
mod operations;
mod readiness;
pub(super) mod revisions;
pub(super) mod test_commands;

/// Returns the workloads that only programs have.
pub(crate) fn workloads() -> Vec<shaketable_core::scenario::backend::WorkloadEntry> {
    model_workloads::catalog().chain([revisions::ENTRY]).collect()
}
