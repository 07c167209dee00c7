//! The state of `/proc`.

use std::collections::BTreeSet;

use nix::unistd::Pid;

use super::call::Fd;
use crate::model::scheduler::Tid;

/// The state of `/proc` since the last boot.
#[derive(Clone, Default)]
pub(in crate::linux) struct Procfs {
    pub(in crate::linux) boot_id: Option<String>,
    /// Whether a guest has named a directory here. Until then, no relative path can start in one.
    pub(in crate::linux) entered: bool,
    /// The descriptors that were opened here, by process. They may have been closed since.
    pub(in crate::linux) open: BTreeSet<(Tid, Fd)>,
    /// The process at `HOST_PROCESS`.
    pub(in crate::linux) mounted: Option<(Tid, Pid)>,
}
