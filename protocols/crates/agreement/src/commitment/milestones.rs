//! Milestones: internal steps of nodes that a scenario can demand of its runs.

use shaketable_protocols::shared::tables::milestones;

milestones! {
    /// Recovery §3, wait-die: the older one waits.
    WAITED = "locks-awaited",
        "Times an older transaction started to wait for a younger transaction's locks.";

    /// Recovery §3, wait-die: the younger one gives way.
    TURNED_AWAY = "transactions-turned-away",
        "Times a younger transaction was rejected because an older one held the locks.";

    /// Commit §3.
    ALL_PREPARED = "transactions-prepared",
        "Transactions for which all participants voted yes.";

    /// Recovery §7.
    IN_DOUBT = "doubts",
        "Times an in-doubt participant queried the decision.";

    /// Recovery §7, termination protocol of three-phase commit.
    TAKEN_OVER = "takeovers",
        "Times a participant took over from a failed coordinator.";
}

/// The milestones of two-phase commit.
pub(super) const TWO_PHASE: &[shaketable_sim::facts::Milestone] = &[WAITED, TURNED_AWAY, ALL_PREPARED, IN_DOUBT];
