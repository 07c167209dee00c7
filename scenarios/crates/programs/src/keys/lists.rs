//! Recognizes the lists of `[program]`, whose names a scenario chooses.

use shaketable_sim::param::Raw;

use super::PARAMS;
use super::operations::OPERATIONS;

/// Released scenarios may have lists with the names of these keys.
const SHADOWED_BY_LISTS: &[&str] = &[
    "relies-on-clock",
    "init",
    "start",
    "sync-startup",
    "start-date",
    "start-timeout",
    "seeds-per-startup",
    "commands",
    "user",
    "writable",
    "compose",
    "images",
    "image",
    "entrypoint",
    "run-as",
    "workdir",
    "volumes",
    "tmpfs",
    "libvoidstar",
    "wait-for-workload",
    "discovery",
    "test",
    "execution-model",
    "crash-sites",
    "clock-readings",
    "reseed",
    "command-window",
    "expendable",
    "consensus",
    "membership",
    OPERATIONS,
];

/// Returns whether a key of this `[program]` table defines a list.
pub(crate) fn is_list(raw: &Raw, key: &str) -> bool {
    let is_free = SHADOWED_BY_LISTS.contains(&key) || PARAMS.iter().all(|param| param.name != key);
    is_free && raw.get(key).is_some_and(|value| value.get("each").is_some())
}
