//! Decides whether a process has done without a feature that the machine lacks.
//!
//! Programs try a feature and fall back, so a refusal alone must not excuse their later failures.

use std::collections::{BTreeMap, BTreeSet};

use nix::libc;

use crate::ExitStatus;
use crate::model::abi::{MICROSECOND, Nanos};
use crate::model::scheduler::Tid;

/// A process that fails within this time, which is 500 system calls, has not fallen back.
const FALLBACK_TIME: Nanos = 500 * MICROSECOND;

/// Nor has one that submits this many requests for the same feature.
const MAX_SUBMISSIONS: u32 = 8;

/// How a process has asked for a feature.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::linux) enum Attempt {
    /// With a system call. Each thread may make its own.
    Call,
    Submission,
    /// It uses a resource whose registration has failed.
    Reliance,
}

#[derive(Clone, Default)]
pub(in crate::linux) struct Refusals {
    /// The last refusal of each process, and its time.
    latest: BTreeMap<Tid, (String, Nanos)>,
    submissions: BTreeMap<(Tid, String), u32>,
    /// The features that an earlier process of the machine has done without.
    optional: BTreeSet<String>,
}

impl Refusals {
    /// Notes a refusal. Returns whether it shows, for the first time, that the process needs the
    /// feature.
    pub(in crate::linux) fn add(&mut self, pid: Tid, feature: &str, attempt: Attempt, now: Nanos) -> bool {
        self.latest.insert(pid, (feature.to_owned(), now));
        let weight = match attempt {
            Attempt::Call => return false,
            Attempt::Submission => 1,
            Attempt::Reliance => MAX_SUBMISSIONS,
        };
        let count = self.submissions.entry((pid, feature.to_owned())).or_default();
        let before = std::mem::replace(count, count.saturating_add(weight));
        before < MAX_SUBMISSIONS && *count >= MAX_SUBMISSIONS
    }

    /// Notes that a process has succeeded in another way.
    pub(in crate::linux) fn on_fallback(&mut self, pid: Tid) {
        self.latest.remove(&pid);
    }

    /// Forgets a process. Returns the feature whose refusal explains its end, if one does.
    pub(in crate::linux) fn on_exit(&mut self, pid: Tid, status: ExitStatus, now: Nanos) -> Option<String> {
        self.submissions.retain(|(process, _), _| *process != pid);
        let (feature, refused_at) = self.latest.remove(&pid)?;
        let has_failed = ![ExitStatus::Code(0), ExitStatus::Signal(libc::SIGKILL)].contains(&status);
        if has_failed && now <= refused_at + FALLBACK_TIME {
            return Some(feature).filter(|feature| !self.optional.contains(feature));
        }
        self.optional.insert(feature);
        None
    }
}
