//! Planted bugs of MapReduce. Each replaces one rule.

use super::messages::AttemptId;
use super::rules::Rules;
use crate::planted_bugs;

planted_bugs! {
    "both-attempts-commit",
        doc: "a speculative attempt commits although the other attempt of its task has committed",
        source: "apache/spark #4066",
        caught_by: "invariant/one-commit-per-task",
        fn may_commit(&self, is_running: bool, has_committed: bool) -> bool { is_running || has_committed }
    "lost-attempt-commits",
        doc: "an attempt that was declared lost reports late, and commits",
        source: "apache/spark #16959",
        caught_by: "invariant/aborted-attempts-never-commit",
        fn may_commit(&self, _: bool, has_committed: bool) -> bool { !has_committed }
    "counts-attempts",
        doc: "a job is committed when as many reduce attempts have succeeded as it has reduce tasks",
        source: "mutant",
        caught_by: "linearizability",
        fn is_job_complete(&self, _: usize, successful_attempts: usize, tasks: usize) -> bool { successful_attempts >= tasks }
    "attempt-ids-reused",
        doc: "a new scheduler numbers attempts from 1 again, so workers mistake them for earlier attempts",
        source: "after apache/spark #21577",
        caught_by: "invariant/committed-output-kept",
        fn attempt_id(&self, _: u64, launched: u64) -> AttemptId { launched }
    "cleanup-deletes-committed-output",
        doc: "the cleanup of an aborted attempt also deletes the output that another attempt has committed",
        source: "after apache/spark #14932",
        caught_by: "invariant/committed-output-kept",
        fn deletes_output(&self, _: bool, task_has_aborted_attempt: bool) -> bool { task_has_aborted_attempt }
    "fetch-failure-ignored",
        doc: "a fetch failure of a map task that has run before is taken for stale, so the job never ends",
        source: "after apache/spark #17543",
        caught_by: "liveness/service",
        fn reruns_map(&self, earlier_attempts: usize) -> bool { earlier_attempts == 0 }
    "nondeterministic-partitioner",
        doc: "each attempt of a map task partitions its output differently, so reducers lose and duplicate records",
        source: "apache/spark #21698, #22112",
        caught_by: "linearizability",
        fn partition(&self, word: usize, retry: usize, reduces: usize) -> usize { (word + retry) % reduces }
}
