//! The remedies for operator commands that a node ignores.

pub const UNSUPPORTED: &str = "remove the fault, because the protocol does not have this command";
pub(crate) const NEEDS_LEADER: &str = "set `node = \"leader\"` in the fault";
pub const NEEDS_FOLLOWER: &str = "set `node = \"follower\"` in the fault";
pub const NEEDS_DISK: &str = "set `node` to a node that has not lost its disk";
pub(crate) const NEEDS_OTHER_VOTER: &str = "set `to` in the fault to a voter other than the leader";
pub const NEEDS_REPLICA: &str =
    "set `node` to a member of the Raft group, and `membership` in [raft] for `reconfigure`";
pub const NEEDS_OTHER_MEMBERS: &str = "name other `members` than the present ones";
pub(crate) const NEEDS_EXPIRED_LEASE: &str = "with lease reads, a node stands only an election timeout after its start, \
    and after it last heard from a leader; move the fault, or use `transfer`";
pub(crate) const NEEDS_MEMBER: &str = "set `node` to a member that has not lost its disk";
pub(crate) const NEEDS_NO_TRANSFER: &str = "move the fault, because another transfer is still in progress";
pub const NEEDS_OPEN_DECREE: &str = "move the fault to a time at which the node knows an undecided key";
