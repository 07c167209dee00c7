//! The evidence for the cause of a violation of hosted nodes.

use crate::base::id::NodeId;
use crate::base::time::Instant;

/// A service that has exited with code 0 after a fault. Only a run without faults shows whether it
/// has finished its work or has given up.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CleanExit {
    /// Its node.
    pub node: NodeId,
    /// The simulated time.
    pub at: Instant,
    /// The description of the exit, with the end of the log.
    pub story: String,
    /// The parts of that description that identify the cause.
    pub symptom: Symptom,
}

/// The evidence that distinguishes failures with the same signature.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Symptom {
    /// A hosted node has exited or crashed.
    Exit {
        /// The last lines of its log.
        log: Vec<String>,
    },
    /// A service has not recovered.
    Unready {
        /// A sentence that names it.
        summary: String,
    },
    /// A test command has failed.
    Command {
        /// A sentence that names it, and says how it ended.
        summary: String,
        /// Its output. Empty if it was killed, because it then ends at an arbitrary line.
        output: Vec<String>,
    },
}
