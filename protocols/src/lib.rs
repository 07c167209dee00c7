//! The protocols of Shaketable: correct implementations and, kept apart from them, planted bugs.
//!
//! A protocol is a folder here and one line each in [`all`] and [`CATALOGUE`]. Its planted bugs are
//! listed in its own folder.
//!
//! The protocols' modules are implementation details, which only `make doc` shows. Each opens with
//! an overview of its algorithm. Their released items remain available.

use shaketable_sim::check::invariant::Property;
use shaketable_sim::node::Milestone;
use shaketable_sim::param::{Args, Param, ParamError};
use shaketable_sim::plan::Plan;
use shaketable_sim::protocol::ProtocolType;
use shaketable_sim::rng::Seed;
use shaketable_sim::run::{Checkpoint, Run};
use shaketable_sim::spec::any::Any;
use shaketable_sim::swarm::{FaultModel, TunableParam};
use shaketable_sim::trace::Sink;
use shaketable_sim::world::Continuation;

#[cfg_attr(not(internal_docs), doc(hidden))]
pub mod commitment;
#[cfg_attr(not(internal_docs), doc(hidden))]
pub mod dynamo;
#[cfg_attr(not(internal_docs), doc(hidden))]
pub mod files;
#[cfg_attr(not(internal_docs), doc(hidden))]
pub mod host;
#[cfg_attr(not(internal_docs), doc(hidden))]
pub mod paxos;
mod pipelines;
#[cfg_attr(not(internal_docs), doc(hidden))]
pub mod queue;
#[cfg_attr(not(internal_docs), doc(hidden))]
pub mod quorum_store;
#[cfg_attr(not(internal_docs), doc(hidden))]
pub mod raft;
#[cfg_attr(not(internal_docs), doc(hidden))]
pub mod registry;
mod renamed;
mod run;
#[cfg(test)]
#[path = "../../sim/tests/scale.rs"]
mod scale;
#[cfg_attr(not(internal_docs), doc(hidden))]
pub mod shards;
mod shared;
#[cfg_attr(not(internal_docs), doc(hidden))]
pub mod synod;
#[cfg_attr(not(internal_docs), doc(hidden))]
pub mod tamper;
#[cfg_attr(not(internal_docs), doc(hidden))]
pub mod transactions;
#[cfg_attr(not(internal_docs), doc(hidden))]
pub mod zab;

#[doc(hidden)]
#[allow(deprecated)]
pub use renamed::ring;

/// Returns the descriptors of all built-in protocols.
pub fn all() -> Vec<ProtocolType> {
    const DESCRIPTORS: &[fn() -> ProtocolType] = &[
        raft::catalogue::descriptor,
        paxos::catalogue::descriptor,
        synod::catalogue::descriptor,
        quorum_store::catalogue::descriptor,
        dynamo::catalogue::descriptor,
        commitment::two_phase::descriptor,
        commitment::three_phase::descriptor,
        shards::catalogue::descriptor,
        transactions::catalogue::descriptor,
        files::catalogue::descriptor,
        registry::catalogue::descriptor,
        queue::catalogue::descriptor,
        zab::catalogue::descriptor,
        pipelines::partitioned_log::descriptor,
        pipelines::stream_checkpoints::descriptor,
        pipelines::stream_acks::descriptor,
        pipelines::mapreduce::descriptor,
    ];
    DESCRIPTORS.iter().map(|descriptor| descriptor()).collect()
}

/// The protocols of [`all`] that serve the simulator's own workloads, as constants, for running a
/// plan without a scenario file. The data pipelines have workloads of their own, and are not here.
#[cfg(not(test))] // Statics are always compiled, and the unit tests need none of these simulations.
pub static CATALOGUE: &[Protocol] = &[
    raft::RAFT,
    paxos::PAXOS,
    synod::SYNOD,
    quorum_store::RING,
    dynamo::DYNAMO,
    commitment::TWO_PHASE,
    commitment::THREE_PHASE,
    shards::SHARDS,
    transactions::TRANSACTIONS,
    files::FILES,
    registry::REGISTRY,
    queue::QUEUE,
    zab::ZAB,
];

/// A built-in protocol as a constant. It runs through the same builder as its [`ProtocolType`].
pub struct Protocol {
    /// The name in scenario files, which is also that of its table of parameters: `raft`.
    pub name: &'static str,
    /// A description in one sentence, with the paper.
    pub doc: &'static str,
    /// The faults that it tolerates, in one sentence.
    pub tolerates: &'static str,
    /// The notation of its traces and reports, in one sentence.
    pub notation: &'static str,
    /// Returns the fault model for the parameters and plan of a run. Swarms stay within it.
    pub bears: fn(&Args, &Plan) -> FaultModel,
    /// The parameters in its table.
    pub params: &'static [Param],
    /// The parameters that a swarm may vary.
    pub dials: &'static [TunableParam],
    /// The kinds of its messages.
    pub messages: &'static [&'static str],
    /// The properties that it promises.
    pub properties: &'static [Property],
    /// The internal steps of its nodes that a scenario can demand in `[expect] reach`.
    pub milestones: &'static [Milestone],
    /// The planted bugs.
    pub bugs: &'static [Bug],
    /// Returns the contradictions between values that are each valid by themselves. Errors name the
    /// parameter in `message`; the loader finds its position in the file.
    pub check: fn(&Args, &Plan) -> Vec<(&'static str, ParamError)>,
    /// Runs the protocol, correct or with a planted bug.
    pub run: Runner,
    /// Runs the protocol up to some moment, from which the run can be continued in several ways.
    pub fork: Forker,
}

/// Runs a protocol through a plan from a seed.
/// - The parameters are those of the protocol.
/// - The bug, if there is one, must be one of the protocol's own.
/// - The run is traced if there is a sink.
pub type Runner = fn(&Plan, &Args, Option<&'static Bug>, Seed, Option<Sink<'_>>) -> Run<Any>;

/// Runs a protocol as a [`Runner`] does, without a trace, until this many events have happened or
/// the run is over. Then calls the function with that moment and with [a function that continues
/// the run](Continuation).
pub type Forker = fn(&Plan, &Args, Option<&'static Bug>, Seed, u64, &mut dyn FnMut(Checkpoint, Continuation<'_, Any>));

/// A planted bug, kept apart from the correct code.
pub struct Bug {
    /// The name after the protocol's in scenario files: `forgets-vote`, as in
    /// `protocol = "raft/forgets-vote"`.
    pub name: &'static str,
    /// A description of the mistake, in one sentence.
    pub doc: &'static str,
    /// The source: the section of a paper, or real systems that had this bug or could have had it.
    pub source: &'static str,
    /// The signature of the violation that reveals it: `invariant/election-safety`.
    pub caught_by: &'static str,
}
