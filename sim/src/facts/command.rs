//! The commands of operators, and the signals with which nodes report their fate.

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

/// The name of the milestone that carries the remedy of `Ctx::ignore_command`.
pub(crate) const IGNORED_COMMAND: &str = "ignored command";

/// The name of the milestone that carries the remedy of `Ctx::abort_reconfiguration`.
pub(crate) const ABORTED_CHANGE: &str = "the abort of a membership change";

/// The name of the milestone with which the leader of a consensus crate reports new members.
pub(crate) const CHANGED_MEMBERS: &str = "the end of a membership change";
