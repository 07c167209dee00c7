//! Nodes that keep their data in files, instead of the simulator's journal.

use super::events::{Outages, RunEnd, Unfinished};
use crate::base::id::NodeId;
use crate::base::rng::Stream;
use crate::base::time::{Instant, Ppm};
use crate::faults::hosted::Preemption;
use crate::faults::{DiskAfterCrash, DiskTrouble};

/// The disk of a hosted node. It outlives the node's process.
pub trait Storage {
    /// Sets the faults that are in force.
    fn set_faults(&self, faults: &[DiskTrouble]);

    /// Returns what the disk has done since the last call.
    fn take_counts(&self) -> DiskCounts;

    /// Drops the unsynced changes, but for `keep`. `now` is the node's monotonic time.
    ///
    /// # Errors
    /// If the run cannot continue.
    fn lose_power(&self, keep: DiskAfterCrash, now: Instant) -> Result<PowerLoss, String>;

    /// Closes the connections that bypass the network, at a crash. Returns the nodes to wake.
    ///
    /// # Errors
    /// If the run cannot continue.
    fn disconnect(&self) -> Result<Vec<NodeId>, String> {
        Ok(Vec::new())
    }

    /// Damages the data at this place, from the next boot on.
    fn corrupt(&self, place: Ppm, misdirected: bool);

    /// Returns whether the process of its machine is a job that has completed.
    fn has_completed(&self) -> bool {
        false
    }

    /// Returns why the process of its machine keeps the run from passing, if it does.
    fn unfinished(&self, _: RunEnd) -> Option<Unfinished> {
        None
    }

    /// Tells the nodes of its cluster which faults are in force.
    fn set_outages(&self, _: Outages) {}

    /// Stops the processes of its machine while its kernel keeps running, or resumes them.
    fn set_frozen(&self, _: bool) {}

    /// Sets the preemption of its machine. Returns the number of stalls since the last call.
    fn set_preemption(&self, _: Option<&Preemption>) -> u64 {
        0
    }

    /// Continues the scheduling and the entropy of its machine with this stream.
    fn reseed(&self, _: Stream) {}

    /// Returns the largest factor by which the system calls of its machine were slowed, or 1.
    fn slowdown(&self) -> u32 {
        1
    }
}

/// The activity of a disk.
#[derive(Clone, Copy, Debug, Default)]
pub struct DiskCounts {
    /// Syncs that have succeeded.
    pub syncs: u64,
    /// Syncs that a fault has slowed down.
    pub slowed: u64,
    /// Syncs that a fault has failed.
    pub failed: u64,
    /// Syncs that a fault has ignored.
    pub ignored: u64,
    /// Writes that a full disk has refused.
    pub refused: u64,
}

/// The file operations that a power loss has undone.
#[derive(Clone, Debug, Default)]
pub struct PowerLoss {
    /// The name of the file-system model.
    pub model: &'static str,
    /// Their descriptions, oldest first. Consecutive writes to a file share one.
    pub operations: Vec<String>,
    /// The number of operations.
    pub count: usize,
    /// Whether a write has survived in part.
    pub torn: bool,
    /// How many of them an ignored sync had acknowledged.
    pub promised: usize,
    /// How many of them the start-up had performed.
    pub from_startup: usize,
    /// A changed file that the power loss could not affect, with the reason.
    pub unreached: Option<String>,
}
