//! Deterministic simulation testing for distributed protocols that you write in Rust: the library
//! for a protocol and its tests.
//!
//! This crate has the types of the crate `shaketable`, whose documentation explains them. It lacks
//! only the commands, the pages, the built-in protocols and Linux programs, and so compiles faster.
//! Depend on it under that name:
//!
//! ```toml
//! [dependencies]
//! shaketable = { package = "shaketable-test", version = "0.1" }
//! ```
//!
//! [`Program::test`] runs each scenario as a test. For the commands, such as `replay` and `hunt`,
//! a binary converts the [`Program`] into that of `shaketable`. `shaketable new NAME` creates a
//! crate with both parts.

// The public API. The other crates are internal, so an item is public only if it is listed here.

pub use shaketable_core::current;
pub use shaketable_core::program::Program;
pub use shaketable_entropy::seed_entropy;
pub use shaketable_sim::adapters::tasks::{AsyncNode, Io, Tasks};
pub use shaketable_sim::base::id::{ClientId, Key, NodeId, OpId, RequestId};
pub use shaketable_sim::base::rng::Stream;
pub use shaketable_sim::check::invariant::{InvariantViolation, Property, Selection};
pub use shaketable_sim::facts::{Command, Milestone, Observation, Role};
pub use shaketable_sim::machine::Stored;
pub use shaketable_sim::node::groups::Duty;
pub use shaketable_sim::node::{Ctx, Encoding, Message, NoMessage, Node, Op, Recovered, Ret};
pub use shaketable_sim::node::{Excess, Invariants, NoInvariants};
pub use shaketable_sim::plan::swarm::FaultModel;
pub use shaketable_sim::protocol::{ExtraFault, Guarantee, Mode, Protocol, Service};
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

/// Bounded model checking of a few nodes. Start with [`BoundedModel`](explore::BoundedModel).
pub mod explore {
    pub use shaketable_sim::explore::{BoundedModel, Budget, Explored, Limits, Outcome, explore};
}

/// The parts of a custom fault type, which [`Program::fault`] registers.
pub mod faults {
    pub use shaketable_sim::faults::{
        Action, DiskAfterCrash, DiskTrouble, FaultType, LinkRule, MessageFilter, ends, links, nodes, settle_node, whom,
    };

    /// The selection of a fault's targets.
    pub mod target {
        pub use shaketable_sim::param::target::{ClusterView, NodeView, Target};
    }
}

/// The operations of clients, with their times and outcomes.
pub mod history {
    pub use shaketable_sim::spec::history::{History, Moment, Operation, Outcome};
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

/// The parameters of protocols, workloads and faults, and their values in a scenario.
pub mod param {
    pub use shaketable_sim::param::{Args, DefaultValue, Literal, Param, ParamError, Shape, Value};
}

/// The settings of a run, which a protocol can inspect.
pub mod plan {
    pub use shaketable_sim::plan::Plan;
}

/// Consensus crates as nodes. Start with [`Consensus`](replicated_log::Consensus).
pub mod replicated_log {
    pub use shaketable_sim::adapters::replicated_log::{
        AGREEMENT, Answer, Consensus, NO_RETREAT, QUORUM, ReadId, Replica, ReplicatedLog, readable,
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

/// The declarations that guide generated runs.
pub mod swarm {
    pub use shaketable_sim::plan::swarm::{FaultModel, TunableParam};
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

/// Workloads that also choose the times and the nodes of their operations.
pub mod workload {
    pub use shaketable_sim::plan::workload::{NextRequest, Workload};
}
