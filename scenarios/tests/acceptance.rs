//! The second tier: tests that need an optimized build. `make acceptance` runs them.
#![allow(clippy::disallowed_methods)] // They read and write files.

mod assumptions;
mod check;
mod ci;
mod cli;
mod common;
mod determinism;
mod explanations;
mod figures;
mod final_reads;
mod gallery;
mod generated;
mod hunt;
mod json;
#[path = "../crates/core/src/testing/json_schema.rs"]
mod json_schema;
mod levels;
mod literature;
mod maelstrom;
mod manual;
mod metrics;
mod new;
mod node_kinds;
#[cfg(target_os = "linux")]
#[path = "../../sim/tests/not_tested.rs"]
mod not_tested;
mod overload;
mod placement;
mod programs;
mod properties;
mod reactive;
mod regress;
mod reports;
mod saved;
#[path = "../../sim/tests/scale.rs"]
mod scale;
mod scenarios;
mod seed_counts;
mod seeing;
mod selection;
mod shards;
mod shrunk_waits;
mod stalls;
mod unrelated_faults;
mod uptime;
