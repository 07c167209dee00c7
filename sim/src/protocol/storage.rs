//! Nodes that keep their data in files, instead of the simulator's journal.

use super::programs::{Outages, RunEnd, Unfinished};
use crate::faults::hosted::Preemption;
use crate::faults::{DiskAfterCrash, DiskTrouble};
use crate::id::NodeId;
use crate::node::Milestone;
use crate::rng::Stream;
use crate::time::{Instant, Ppm};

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

    /// Returns whether the program of its machine is a job that has completed.
    fn has_completed(&self) -> bool {
        false
    }

    /// Returns why the program of its machine keeps the run from passing, if it does.
    fn unfinished(&self, _: RunEnd) -> Option<Unfinished> {
        None
    }

    /// Tells the programs of its cluster which faults are in force.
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

/// A place in a program at which a crash is most likely to expose a bug.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[allow(missing_docs)] // The milestones describe them.
pub enum CrashPoint {
    BeforeSync,
    AfterSync,
    BeforeRename,
    AfterRename,
    BeforeResponse,
    AfterResponse,
}

impl CrashPoint {
    /// The milestone of each point.
    pub const MILESTONES: [Milestone; 6] = [
        Milestone { name: "before-sync", doc: "a sync has started, and its data is not yet durable" },
        Milestone { name: "after-sync", doc: "a sync has completed, and the program has not yet seen the result" },
        Milestone { name: "before-rename", doc: "a program is about to rename a file in its data directory" },
        Milestone { name: "after-rename", doc: "a program has renamed a file in its data directory" },
        Milestone { name: "before-response", doc: "a program is about to write to a client's connection" },
        Milestone { name: "after-response", doc: "a program has written to a client's connection" },
    ];

    /// Returns the milestone that a node reaches at this point.
    pub fn milestone(self) -> Milestone {
        CrashPoint::MILESTONES[self as usize]
    }
}
