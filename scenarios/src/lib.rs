//! Shaketable as a library: the whole program, for protocols of your own.
//!
//! A protocol is a type of [`Node`]s. A [`Protocol`] says how scenario files name and configure
//! them. A [`Program`] gives it every command: `run`, `replay`, `shrink`, `hunt` and the others.
//! The shipped program is built the same way: its protocols are registered like yours
//! ([`shipped`](fn@shipped)).
//!
//! `docs/guides/your-protocol.md` explains all of it, step by step.

// Only this crate uses the file system, the environment and the wall clock.
#![allow(clippy::disallowed_types, clippy::disallowed_methods)]

mod ci;
mod cli;
mod commands;
mod execution;
mod runtime;
mod triage;

mod cases;
mod debug;
mod guard;
mod input;
mod output;
mod programs;
mod scenario;
mod search;
mod sweep;
mod trace;

pub mod current;
mod program;
mod registry;
#[cfg(feature = "protocols")]
mod shipped;

#[cfg(all(feature = "programs", target_os = "linux", target_arch = "x86_64"))]
#[cfg(test)]
#[path = "../../sim/tests/not_tested.rs"]
mod not_tested;
#[cfg(test)]
#[path = "../../sim/tests/scale.rs"]
mod scale;
#[cfg(test)]
mod testing;

pub use program::Program;
pub use registry::{Duty, FaultModel, Protocol, ProtocolType, Runner, Service, Setting};
#[cfg(feature = "protocols")]
pub use shipped::shipped;

// Types that a protocol is written with.
#[doc(hidden)]
#[allow(deprecated)]
pub use shaketable_sim::check::invariant::Breach;
pub use shaketable_sim::check::invariant::{Excess, InvariantViolation, Invariants, NoInvariants, Property, Selection};
pub use shaketable_sim::id::{ClientId, Key, NodeId, OpId, RequestId};
pub use shaketable_sim::node::{
    Command, Ctx, Message, Milestone, NoMessage, Node, Observation, Op, Recovered, Ret, Role, Stored,
};
pub use shaketable_sim::rng::Stream;
pub use shaketable_sim::spec::{Objects, Spec};
pub use shaketable_sim::tasks::{AsyncNode, Io, Tasks};
pub use shaketable_sim::{
    check, digest, explore, faults, history, id, node, param, plan, replicated_log, rng, run, sessions, spec, swarm,
    tasks, time, words, workload, world,
};
