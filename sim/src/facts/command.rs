//! The commands of operators.

use serde::{Deserialize, Serialize};

use crate::base::id::NodeId;

/// A command of an operator. A scenario plans commands as it plans faults, so that the two can
/// coincide.
#[derive(Clone, PartialEq, Eq, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Command {
    /// Stand for election now, as if there had been no leader for long.
    Campaign,
    /// Hand leadership over to this node.
    Transfer(NodeId),
    /// Make these the members, in order, from now on.
    Reconfigure(Vec<NodeId>),
}

impl Command {
    /// Returns the name of the fault that gives this command.
    pub(crate) fn fault(&self) -> &'static str {
        match self {
            Command::Campaign => "campaign",
            Command::Transfer(_) => "transfer",
            Command::Reconfigure(_) => "reconfigure",
        }
    }
}
