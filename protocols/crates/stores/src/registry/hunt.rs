//! The modes of the registry, for generated runs.

use shaketable_sim::protocol::Mode;

pub(super) const MODES: &[Mode] = &[
    Mode::new("cache")
        .params(&[("recipe", &["cache"]), ("history", &["1", "2", "4", "16"])])
        .spare_nodes(1)
        .clients(&[("reads", &["50", "80"]), ("keys", &["1", "2", "4"])])
        .messages(&["Watch", "Changes", "AskProgress", "Progress"])
        .milestones(&["reads-from-cache", "caches-reloaded"]),
    Mode::new("watches-and-snapshots")
        .params(&[("recipe", &["cache"]), ("history", &["1", "4"]), ("snapshot-every", &["1", "3", "10"])])
        .clients(&[("reads", &["30", "60"]), ("keys", &["2", "4"])])
        .messages(&["Watch", "Changes", "AppendEntries", "InstallSnapshot"])
        .milestones(&["watches-through-snapshots", "caches-reloaded"])
        .faults(&["isolate", "cut", "crash"]),
    Mode::new("locks")
        .params(&[("recipe", &["lock"]), ("work", &["1ms", "20ms", "100ms"])])
        .spare_nodes(1)
        .clients(&[("reads", &["0", "30"]), ("keys", &["1"])])
        .messages(&["Granted", "Read", "Value", "Write", "Renew", "Renewed"])
        .milestones(&["reads-under-lock", "tokens-refused", "leases-expired"])
        .faults(&["pause", "hold", "isolate"]),
    Mode::new("sessions")
        .params(&[("lease", &["700ms", "1s"])])
        .spare_nodes(1)
        .messages(&["Renew", "Renewed", "Expired", "Await", "Granted"])
        .milestones(&["leases-expired", "leases-inherited", "sessions-reopened", "primaries-elected"]),
];
