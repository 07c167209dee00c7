//! The integration tests, in one binary so that shared code is compiled and linked once.
#![allow(clippy::disallowed_methods)] // They read and write files.

mod assumptions;
mod check;
mod ci;
mod cli;
mod common;
mod determinism;
mod gallery;
mod generated;
mod hunt;
mod json;
#[path = "../src/testing/json_schema.rs"]
mod json_schema;
mod layers;
mod levels;
mod maelstrom;
mod manual;
mod metrics;
mod new;
mod node_kinds;
mod programs;
mod properties;
mod readable;
mod recipes;
mod recorded;
mod regress;
mod reports;
mod saved;
#[path = "../../sim/tests/scale.rs"]
mod scale;
mod scenarios;
mod seeing;
mod selection;
mod shards;
mod tidy;
mod unrelated_faults;
