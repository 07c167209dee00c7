//! Milestones: the steps inside a node that runs count, and that faults can wait for.

use std::fmt::Debug;

/// A step inside a node: a snapshot installed, a read answered by lease. Runs count these, and a
/// scenario can demand them in `[expect] reach`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Milestone {
    /// The name in scenario files, in the plural: `snapshots-installed`.
    pub name: &'static str,
    /// The step that is counted, in a sentence.
    pub doc: &'static str,
}

/// A place in a hosted node's code at which a crash is most likely to expose a bug.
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
