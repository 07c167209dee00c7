//! The machines that mount shared volumes.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::rc::{Rc, Weak};

use nix::unistd::Pid;

use crate::model::metadata::Key;

/// The machines that mount shared volumes.
pub(in crate::linux) type Members = Rc<RefCell<Vec<Weak<RefCell<Member>>>>>;

/// What the other machines know about one, and what they have told it since it last ran.
#[derive(Clone, Default)]
pub(in crate::linux) struct Member {
    /// One thread of each process.
    pub(in crate::linux) threads: Vec<Pid>,
    /// The files that others have used.
    pub(in crate::linux) claimed: BTreeSet<Key>,
    /// Whether another machine has synced the whole file system.
    pub(in crate::linux) is_synced: bool,
}
