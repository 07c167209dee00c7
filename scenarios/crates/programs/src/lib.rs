//! `protocol = "program"`: unmodified Linux programs as nodes.
//!
//! Each scenario gets a protocol descriptor of its own, because its `[program]` table defines the
//! node kinds, message kinds and milestones. A subsystem imports only from those below it:
//!
//! - `backend` and `commands` are the interfaces to the loader and to the command line.
//! - `hunt` chooses the runs of a hunt, from lists of faults and from the results so far.
//! - `reference` describes the keys, checks and limits of programs.
//! - `implied` adds the keys that a scenario implies, and `compose` those of its Compose files.
//! - `prepare` turns a scenario file into a descriptor and a runtime.
//! - `generator` makes the faults of generated runs.
//! - `runtime` is the interface to sweeps and searches.
//! - `explain` finds the cause of a failure and the provenance of a run.
//! - `workload` connects machines to the simulator, and has the workloads with their checks.
//! - `startup` boots a cluster before time 0.
//! - `machine` runs one program on its machine, and holds what the machines of a run share.
//! - `decoders` find the requests and responses in packets.
//! - `load` reads `[program]` into a `spec`.
//! - `spec` is the plain data that describes programs.
//! - `faults` declares the fault types that only programs support.
//! - `keys` declares the keys of `[program]`.
//!
//! This crate is internal to Shaketable and has no stable API.

// This crate uses the file system, the environment and the wall clock.
#![allow(clippy::disallowed_types, clippy::disallowed_methods)]
// The crate is internal, and `make doc` includes its private items.
#![allow(rustdoc::private_intra_doc_links)]

mod backend;
pub mod commands;
mod compose;
mod decoders;
mod explain;
mod faults;
mod generator;
mod hunt;
mod implied;
mod keys;
mod load;
mod machine;
mod prepare;
mod reference;
mod runtime;
mod spec;
mod startup;
mod workload;

#[cfg(test)]
mod fuzz;
#[cfg(all(test, target_os = "linux", target_arch = "x86_64"))]
#[path = "../../../../sim/tests/not_tested.rs"]
mod not_tested;
#[cfg(test)]
#[path = "../../../../sim/tests/scale.rs"]
mod scale;
#[cfg(test)]
#[allow(dead_code, reason = "three crates share these helpers")]
#[path = "../../core/src/testing/mod.rs"]
mod testing;
#[cfg(all(test, target_os = "linux", target_arch = "x86_64"))]
mod tests;

pub use backend::Programs;
