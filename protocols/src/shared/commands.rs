//! The remedies for operator commands that a node ignores.

pub(crate) const UNSUPPORTED: &str = "remove the fault, because the protocol does not have this command";
pub(crate) const NEEDS_LEADER: &str = "set `node = \"leader\"` in the fault";
pub(crate) const NEEDS_FOLLOWER: &str = "set `node = \"follower\"` in the fault";
pub(crate) const NEEDS_DISK: &str = "set `node` to a node that has not lost its disk";
