//! The second tier: the tests that run programs. `make acceptance` runs them.
#![cfg(all(target_os = "linux", target_arch = "x86_64"))]
#![allow(clippy::disallowed_methods)] // It compiles and starts programs.

mod common;
mod conformance;
mod containers;
mod containment;
mod descriptors;
mod jobs;
mod loops;
mod metadata;
#[path = "../../../../sim/tests/not_tested.rs"]
mod not_tested;
mod processes;
mod processor;
mod procfs;
mod rings;
#[path = "../../../../sim/tests/scale.rs"]
mod scale;
mod snapshots;
mod sockets;
mod storage;
