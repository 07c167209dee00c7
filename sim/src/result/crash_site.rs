//! Crash sites: the steps of a hosted node after which a crash leaves another state behind.

use serde::{Deserialize, Serialize};

use crate::base::id::NodeId;
use crate::base::time::Instant;
use crate::faults::DiskTrouble;

/// The classes of sites, with those first at which a crash most often exposes a bug.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum SiteKind {
    /// A response to a client, while a file has unsynced changes.
    UnsyncedResponse,
    /// A message to another node, while a file has unsynced changes.
    UnsyncedMessage,
    /// Any other response. The node may still have its data in a buffer.
    Response,
    /// The end of a sync, or a rename.
    Commit,
    /// Any other file operation.
    Change,
}

/// A hosted node's arrival at a site.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CrashSite {
    /// The class.
    pub kind: SiteKind,
    /// The operation with the pattern of its file's name, such as `sync wal/*.log`.
    pub name: String,
    /// Whether it writes data, which is the only operation that a power loss can tear.
    pub can_tear: bool,
    /// Whether it is a write of which a full disk can take a part.
    pub can_be_short: bool,
    /// An upper bound on the number of unsynced operations on the disk.
    pub unsynced: u32,
    /// The disk fault that would have failed the operation.
    pub error: Option<DiskTrouble>,
}

impl CrashSite {
    /// Precedes the name of a site in the name of its milestone.
    pub const PREFIX: &str = "site: ";
    /// The milestone of the 1st, 2nd, 4th, 8th, … visit of each site.
    pub const RARE: &str = "site: rare";
    /// The milestone of each response or message that is sent while data is unsynced.
    pub const UNSYNCED: &str = "site: unsynced";
    /// The operation of a write.
    pub const WRITE: &str = "write";
    /// The operation at the end of a sync.
    pub const SYNC: &str = "sync";
    /// The operation at the start of a sync.
    pub const SYNC_START: &str = "start to sync";

    /// Returns the files of the site, if it has this operation.
    pub fn subject_of(&self, operation: &str) -> Option<&str> {
        self.name.strip_prefix(operation)?.strip_prefix(' ')
    }
}

/// A visit of a site in a run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SiteVisit {
    /// The site.
    pub site: CrashSite,
    /// The node that has reached it.
    pub node: NodeId,
    /// The simulated time.
    pub at: Instant,
}
