//! The facts that a node declares about a step, among its effects.

use crate::base::id::OpId;

/// A fact about a step that only the node can know. The methods of `Ctx` declare these.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Fact {
    /// Its response to this read relies on its lease.
    LeaseRead(OpId),
    /// It ignores its last command.
    IgnoredCommand {
        /// What the user can change in the scenario.
        remedy: &'static str,
    },
    /// It gives up the membership change that an operator has requested.
    AbortedChange {
        /// What the user can change in the scenario.
        remedy: &'static str,
    },
    /// It has completed a membership change that its observation does not count.
    ChangedMembers,
}
