//! The Maelstrom interface: nodes that exchange JSON messages on standard input and output.
//!
//! - `server` connects a program to the network. `client` and `services` run on the machines of the
//!   clients. `message` has the format that they share.
//! - Maelstrom's `lin-kv` and `txn-list-append` are the simulator's `builtin` `kv` and `lists`. The
//!   other `workloads` share one type of `operations`, and have `checks` of their own.
//! - `codec` translates operations to requests, and replies to results.
//! - The interface's [`Options`] select `small_values` and the check of `availability`.
//!   `statistics` measures a run.

mod availability;
mod builtin;
mod checks;
mod client;
mod codec;
mod message;
mod operations;
mod server;
mod services;
mod small_values;
mod statistics;
mod workloads;

use std::sync::Arc;

use shaketable_core::scenario::backend::WorkloadEntry;
use shaketable_sim::base::id::NodeId;
use shaketable_sim::check::Verdict;
use shaketable_sim::check::invariant::Property;
use shaketable_sim::protocol::{ProtocolType, Setting};

use super::agent::Agent;
use super::descriptor;
use crate::machine::config::Config;
use crate::machine::guest::Guest;
use crate::machine::io::Io;
use crate::spec::maelstrom::Options;
use crate::spec::program::Program;
use workloads::Kind;

pub(crate) use statistics::statistics;

/// Returns the agent of a node, which has a guest, or of a client.
fn agent(guest: Option<Guest>, me: NodeId, config: &Config, io: &mut Io<'_>) -> Box<dyn Agent> {
    let options = config.program.maelstrom.expect("only Maelstrom nodes have these agents");
    let cluster = options.cluster(config.nodes, config.clients);
    match guest {
        Some(guest) => {
            Box::new(server::Server::boot(guest, me, (cluster, options), config.workload == Kind::Broadcast.name(), io))
        }
        None => Box::new(client::Client::new(me.index() - config.nodes, cluster, config.client_timeout)),
    }
}

/// Returns the workloads that only Maelstrom nodes have.
pub(crate) fn workloads() -> Vec<WorkloadEntry> {
    let entry =
        |it: Kind| WorkloadEntry { name: it.name(), doc: it.doc(), params: it.params(), properties: it.properties() };
    Kind::ALL.map(entry).into()
}

/// Returns the properties that only Maelstrom nodes have.
pub(crate) fn properties() -> Vec<Property> {
    let mut all = Vec::from_iter(Kind::ALL.iter().flat_map(|kind| kind.properties()).copied());
    all.push(availability::AVAILABILITY);
    all.sort_by_key(|property| property.name);
    all.dedup_by_key(|property| property.name);
    all
}

/// Returns the simulator's name for a workload that Maelstrom calls differently.
pub(crate) fn canonical_workload(name: &str) -> &str {
    match name {
        "lin-kv" => "kv",
        "txn-list-append" => "lists",
        name => name,
    }
}

/// Returns whether the operations of a workload, by its canonical name, have keys.
pub(crate) fn has_keys(workload: &str) -> bool {
    Kind::named(workload).is_none_or(|kind| kind.params().iter().any(|param| param.name == "keys"))
}

/// Returns whether a workload is checked by reads after the recovery time.
pub(crate) fn needs_final_reads(workload: &str) -> bool {
    Kind::named(workload).is_some_and(Kind::needs_final_reads)
}

/// Adds a line to a violation that says which node the programs call `n0`, if any.
pub(crate) fn name_n0(setting: &Setting<'_>, verdict: &mut Verdict) {
    if let (Verdict::Violation(violation), Some(Options { has_n0: true, .. })) = (verdict, Options::of(setting.args)) {
        let last = NodeId::at(setting.plan.nodes - 1);
        violation.story.push(format!("node names: {last} is the programs' n0; all other names are the same"));
    }
}

/// Returns the descriptor of a program that serves this workload.
///
/// # Errors
/// If there is no such workload. The message lists those that exist.
pub(crate) fn protocol(program: &Arc<Program>, options: Options, workload: &str) -> Result<ProtocolType, String> {
    let availability = options.availability.map(|_| availability::AVAILABILITY);
    if matches!(workload, "kv" | "lists") {
        return Ok(descriptor::build(program, agent, codec::SHIPPED, builtin::hosted, availability.as_slice()));
    }
    let Some(kind) = Kind::named(workload) else {
        let own: Vec<String> = Kind::ALL.iter().map(|kind| format!("`{}`", kind.name())).collect();
        return Err(format!("Maelstrom nodes can serve {}, `lin-kv` and `txn-list-append`", own.join(", ")));
    };
    let properties = [kind.properties(), availability.as_slice()].concat();
    let protocol = descriptor::build(program, agent, kind.codec(options), workloads::hosted, &properties);
    Ok(protocol.workload(kind.name(), kind.doc(), kind.params(), move |args| kind.generator(args)))
}
