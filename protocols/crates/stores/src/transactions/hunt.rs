//! The modes of the transactions, for generated runs.

use shaketable_sim::protocol::Mode;

pub(super) const MODES: &[Mode] = &[
    Mode::new("contention")
        .params(&[("groups", &["2", "3"])])
        .clients(&[("keys", &["2", "3"]), ("steps", &["3", "6"])])
        .messages(&["Call", "Return", "Refuse"])
        .milestones(&["transactions-wounded", "decisions-logged"]),
    Mode::new("recovery")
        .params(&[("groups", &["2", "3"])])
        .clients(&[("reads", &["0", "30"]), ("steps", &["4", "6"])])
        .messages(&["Call", "Return"])
        .milestones(&["decisions-logged", "abandoned-ended", "answered-again"])
        .faults(&["crash", "pause", "isolate"]),
];
