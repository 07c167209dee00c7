//! The modes of the file system, for generated runs.

use shaketable_sim::protocol::Mode;

pub(super) const MODES: &[Mode] = &[
    Mode::new("re-replication")
        .spare_nodes(2)
        .clients(&[("reads", &["0", "30"])])
        .messages(&["Report", "Noted", "Copy", "Evict", "Fetch", "Fetched"])
        .milestones(&["copies-restored", "copies-evicted"])
        .faults(&["crash", "isolate", "wipe"]),
    Mode::new("overwrites")
        .clients(&[("keys", &["1"]), ("names", &["1", "2"]), ("reads", &["20", "50"])])
        .messages(&["Store", "Stored", "Fetch", "Remove", "Call", "Return"])
        .milestones(&["garbage-removed", "names-looked-up-again", "writers-ended"])
        .faults(&["pause", "hold", "crash"]),
];
