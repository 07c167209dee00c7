//! Milestones: internal steps of nodes that a scenario can demand of its runs.

use shaketable_protocols::shared::tables::milestones;

milestones! {
    DIFF = "diffs-taken", "Times a follower or observer was sent the transactions that it was missing.";
    LOG_READ = "logs-read", "Times a leader read those transactions from its log because they were no longer in memory.";
    TRUNCATED = "logs-truncated", "Times a follower truncated proposals that its new leader did not have.";
    INSTALLED = "snapshots-installed", "Snapshots that a follower or observer received from its leader.";
    FUZZY = "fuzzy-snapshots", "Snapshots that a server wrote while its tree was changing.";
    OBSERVED = "observers-joined", "Times an observer caught up with a leader and started to serve.";
    RESUMED = "sessions-resumed", "Times an agent resumed its session on a new link.";
    REFUSED = "sessions-refused", "Times a server rejected an agent that had seen a later zxid than the server.";
    EXPIRED = "sessions-expired", "Sessions that a leader expired because their agents were unresponsive.";
    FIRED = "watches-fired", "Watches that fired when a server delivered a change.";
    MISSED = "watches-caught-up", "Watches that fired on a new link for a change that their agent had missed.";
}
