//! The safety rules of MapReduce. Sections are those of Dean & Ghemawat, OSDI 2004.

use std::fmt::Debug;

use super::messages::AttemptId;

pub(super) trait Rules: Debug + Sync {
    /// §3.3, §3.6: a task commits the first attempt that succeeds, unless that attempt was given
    /// up. The output of such an attempt may have been deleted.
    fn may_commit(&self, is_running: bool, has_committed: bool) -> bool {
        is_running && !has_committed
    }

    /// §3.1: a job is complete when each reduce task is. A task may have several successful
    /// attempts.
    fn is_job_complete(&self, committed_tasks: usize, _successful_attempts: usize, tasks: usize) -> bool {
        committed_tasks == tasks
    }

    /// §3.3: each attempt writes to private files. So its id must be unique, also among the
    /// attempts of other schedulers.
    fn attempt_id(&self, term: u64, launched: u64) -> AttemptId {
        term * 1_000_000 + launched % 1_000_000
    }

    /// §3.3: the cleanup of an aborted attempt deletes only that attempt's output.
    fn deletes_output(&self, is_aborted: bool, _task_has_aborted_attempt: bool) -> bool {
        is_aborted
    }

    /// §3.3: a completed map task runs again whenever its output is lost.
    fn reruns_map(&self, _earlier_attempts: usize) -> bool {
        true
    }

    /// §3.3, §4.1: the partitioning function is deterministic. Reducers may read different attempts
    /// of the same map task.
    fn partition(&self, word: usize, _retry: usize, reduces: usize) -> usize {
        word % reduces
    }
}

#[derive(Debug)]
pub(super) struct Correct;

impl Rules for Correct {}
