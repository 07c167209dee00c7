//! Runs a node that is tested with Shaketable as a real process, on a journal file and TCP.
//!
//! `shaketable new NAME` creates a server and a client that use this crate, and
//! `docs/guides/real-processes.md` runs them. A server calls [`format()`] once, and [`serve`] at
//! each start:
//!
//! ```no_run
//! # use shaketable_server::spec::register::{Op, Register};
//! # use shaketable_server::*;
//! # #[derive(Clone)]
//! # struct Store;
//! # impl Node for Store {
//! #     type Config = ();
//! #     type Msg = NoMessage;
//! #     type Timer = ();
//! #     type Record = ();
//! #     type Service = Register;
//! #     type Invariants = NoInvariants;
//! #     const ENCODING: Option<Encoding<Self>> = Some(Encoding::JSON);
//! #     fn boot(_: &(), _: Recovered<()>, _: &mut Ctx<'_, Self>) -> Self { Store }
//! #     fn on_request(&mut self, _: RequestId, _: Op, _: &mut Ctx<'_, Self>) {}
//! # }
//! let deployment = Deployment::new("store", &["127.0.0.1:7001".parse()?, "127.0.0.1:7002".parse()?])?;
//! let Err(error) = serve::<Store>(&deployment, NodeId::at(0), "n1".as_ref(), &());
//! eprintln!("{error}");
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! **Nothing is authenticated or encrypted.** A server therefore uses only loopback, unless you set
//! [`Deployment::trusts_network`], and even then trusts every local user. Authentication, discovery
//! and supervision stay with you. For your own transport, use the [`driver`] and a [`Journal`].
//!
//! The types that a node needs have the same paths here as in `shaketable`, so one source file
//! compiles with either crate. A server that uses only this one links neither the command line nor
//! the supervisor of programs. It needs a Unix system, and is tested on Linux.
//!
//! # Limits
//!
//! - Nodes are a fixed list of addresses, within which a protocol may change its members.
//! - Messages and records are JSON without a version of their own. Keep old ones readable.
//! - A compaction blocks the node until it is durable.

// This crate is the boundary between a node and real files, sockets, threads and clocks.
#![allow(clippy::disallowed_types, clippy::disallowed_methods)]
// `eprintln!` panics if it cannot write, so use `log!`.
#![cfg_attr(not(test), warn(clippy::print_stderr))]

mod client;
mod server;

mod journal;
mod net;

mod deployment;
mod error;
mod identity;
mod logging;

#[cfg(test)]
#[path = "../../../../scenarios/crates/core/src/testing/fuzz.rs"]
#[allow(dead_code)] // These targets have no files as seeds.
mod fuzz_runner;
#[cfg(test)]
#[path = "../../../tests/generated_values.rs"]
mod generated_values;
#[cfg(test)]
#[path = "../../../tests/scale.rs"]
mod scale;

pub use client::{Client, Outcome, Recording, command};
pub use deployment::{Deployment, Limits};
pub use error::Error;
pub use identity::Identity;
pub use journal::{Disk, Journal, PendingSync};
pub use server::{format, serve};

/// One node without any I/O, for a transport of your own. Start with [`Driver`](driver::Driver).
pub mod driver {
    pub use shaketable_sim::adapters::driver::{Driver, Input, Output, Time};
    pub use shaketable_sim::node::encoding::{EncodingError, decode, encode};
}

// The rest repeats what a node uses of `shaketable`, and `scenarios/tests/tidy.rs` compares it.

pub use shaketable_sim::adapters::tasks::{AsyncNode, Io, Tasks};
pub use shaketable_sim::base::id::{ClientId, Key, NodeId, OpId, RequestId};
pub use shaketable_sim::base::rng::Stream;
pub use shaketable_sim::check::invariant::{InvariantViolation, Property, Selection};
pub use shaketable_sim::facts::{Command, Milestone, Observation, Role};
pub use shaketable_sim::machine::Stored;
pub use shaketable_sim::node::{Ctx, Encoding, Message, NoMessage, Node, Op, Recovered, Ret};
pub use shaketable_sim::node::{Excess, Invariants, NoInvariants};
pub use shaketable_sim::spec::{Objects, Spec};
pub use shaketable_sim::words;

/// The checks that a protocol adds to those of the clients' history.
pub mod check {
    /// Invariants: properties that must hold in every state that the nodes reach.
    pub mod invariant {
        pub use shaketable_sim::check::invariant::{InvariantViolation, NodeEvent, Now, Property, Selection};
        pub use shaketable_sim::node::{Excess, Invariants, NoInvariants};
    }
}

/// The identifiers of nodes, clients, objects and operations.
pub mod id {
    pub use shaketable_sim::base::id::{ClientId, Endpoint, Key, NodeId, OpId, RequestId};
}

/// The replicated log of a node, for the rules of consensus and for figures.
pub mod log {
    pub use shaketable_sim::facts::log::{Entry, Log, Purpose, Quorums, digest};
}

/// The types in the handlers of a [`Node`].
pub mod node {
    pub use shaketable_sim::facts::{
        Cluster, Command, Fact, KeyShare, Milestone, NodeLoad, Observation, Role, VoterSet,
    };
    pub use shaketable_sim::machine::Stored;
    pub use shaketable_sim::node::{
        Ctx, DiskError, Effect, EffectOf, Encoding, Message, NoMessage, Node, Op, Recovered, Ret,
    };
}

/// Randomness that follows the seed.
pub mod rng {
    pub use shaketable_sim::base::rng::{Delay, Seed, Stream};
}

/// Client sessions, which make each operation happen exactly once.
pub mod sessions {
    pub use shaketable_sim::spec::sessions::{Applied, Known, Service};
}

/// The services that clients use, each with its sequential specification.
pub mod spec {
    pub use shaketable_sim::spec::{
        Data, Discipline, Footprint, Objects, Passage, Spec, cell, consensus, counter, files, kv, list, lists, map,
        priority, queue, reentrant, register, semaphore, set, signed, stack, string,
    };
}

/// Nodes written as async code. Start with [`AsyncNode`].
pub mod tasks {
    pub use shaketable_sim::adapters::tasks::{AsyncNode, Io, Request, Task, Tasks, Waiting};
}

/// Simulated time, and probabilities.
pub mod time {
    pub use shaketable_sim::base::time::{Instant, Ppm, Span};
}

/// The data of a node, for the figures that explain a run. Start with [`View`](view::View).
pub mod view {
    pub use shaketable_sim::facts::view::{Cell, Ring, Subject, View};
}
