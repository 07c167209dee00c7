//! Campaigns: a node stands for election.
//!
//! Directed scenarios use this in place of luck. A node that was cut off does the same by itself.
//!
//! ```toml
//! [[fault]]
//! campaign = { node = "n1", at = "50ms" }
//! ```

use crate::facts::Command;
use crate::faults::settle::{nodes, settle_node, whom};
use crate::faults::{Action, FaultType};

pub(super) const CAMPAIGN: FaultType = FaultType {
    name: "campaign",
    doc: "makes nodes start an election immediately, as if their election timeout had expired",
    params: &[whom("node", "the target nodes")],
    instantaneous: true,
    resolve: settle_node,
    action: |args, _| Action::Command { nodes: nodes(args), command: Command::Campaign },
};
