//! Milestones: internal steps of nodes that a scenario can require of its runs.

use shaketable_protocols::shared::tables::{joined, milestones};
use shaketable_sim::facts::Milestone;
use shaketable_sim::node::Node;
use shaketable_stores::files::FileSystem;

milestones! {
    SHUFFLED = "shuffles-finished", "Times a reduce attempt had fetched all of its input.";
    TASK_COMMITTED = "tasks-committed", "Times the scheduler committed an attempt of a task.";
    JOB_COMMITTED = "jobs-committed", "Times the scheduler uploaded the manifest of a job.";
    SPECULATED = "speculative-attempts", "Times the scheduler started a second attempt of a slow task.";
    ATTEMPT_LOST = "attempts-lost", "Times the scheduler gave up an attempt whose worker was silent.";
    MAP_RERUN = "map-outputs-lost", "Times a committed map task had to run again after a fetch failure.";
}

pub(super) const WITH_FILES: &[Milestone] = joined!(Milestone: ALL, FileSystem::MILESTONES);
