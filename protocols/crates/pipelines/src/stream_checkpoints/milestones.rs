//! Milestones: internal steps of nodes that a scenario can require of its runs.

use shaketable_protocols::shared::tables::milestones;

milestones! {
    TRIGGERED = "checkpoints-triggered", "Times a job manager triggered a checkpoint.";
    COMPLETED = "checkpoints-completed", "Times a job manager learned that a checkpoint is stored.";
    EXPIRED = "checkpoints-expired", "Times a checkpoint was abandoned at its timeout.";
    RESTORED = "checkpoints-restored", "Times the job was deployed from a checkpoint.";
    BLOCKED = "channels-blocked", "Times the alignment of a barrier held back input of an operator.";
    SINK_RECOVERED = "sinks-recovered", "Times a new sink finished the transactions of earlier attempts.";
    RECOVERED_COMMIT = "recovery-commits", "Times a recovering sink committed records of an earlier attempt.";
    LINGERING_ABORTED = "recovery-aborts", "Times a recovering sink aborted records of an earlier attempt.";
    LEASE_EXPIRED = "job-manager-leases-expired", "Times the lease of the leading job manager expired.";
}
