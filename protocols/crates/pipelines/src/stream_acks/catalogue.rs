//! The parameters, node kinds and fault model of the topology.

use shaketable_sim::base::time::Ppm;
use shaketable_sim::node::groups::Duty;
use shaketable_sim::param::{Args, Param};
use shaketable_sim::plan::Plan;
use shaketable_sim::plan::swarm::FaultModel;
use shaketable_sim::protocol::{Protocol, ProtocolType};

use super::{Config, MESSAGES, Part, bugs, milestones, rules};
use crate::{Errors, register, timing_errors, workload};

static PARAMS: &[Param] = &[
    workload::NUM_PARTITIONS,
    Param::count("acker-executors", 1..=9, 1, "number of ackers, counted from n3; the other nodes are workers"),
    Param::count(
        "fan-out",
        1..=3,
        2,
        "number of tuples that the split bolt emits per record; clients poll the output of the first",
    ),
    Param::span(
        "message-timeout",
        "300ms",
        "how long a tuple tree can take before it is replayed; the spout polls, and the sinks flush, five times \
         within this time",
    ),
    Param::count("max-spout-pending", 1..=10_000, 64, "maximum number of incomplete trees per partition"),
];

/// Returns the protocol, as scenarios see it.
pub fn descriptor() -> ProtocolType {
    let doc = "at-least-once stream processing with tuple trees and ackers (Apache Storm)";
    let tolerates = "any temporary crashes, partitions and clock faults, provided that the log server keeps its disk";
    let protocol = Protocol::<Part>::new("stream-acks", doc, config)
        .built_in()
        .params(PARAMS)
        .check(errors)
        .messages(MESSAGES)
        .fault_model_by(tolerates, fault_model)
        .notation("`k1` is a partition of the input and of the output; `3:7` is the record 7 at offset 3")
        .kind("log-server", "the node with the input, the output and the spout's offsets", 1..=1, Duty::Custom)
        .kind("spout", "the node that reads the input", 1..=1, Duty::Custom)
        .kind_by(
            "acker",
            "the nodes that track tuple trees",
            |args| args.count("acker-executors") as usize,
            Duty::Custom,
        )
        .kind("worker", "the nodes that run the bolts", 1.., Duty::Custom)
        .syncs_at_boot()
        .not_linearizable();
    register(workload::with_workload(protocol), bugs::BUGS, |config, rules| config.rules = rules)
}

fn config(args: &Args) -> Config {
    Config {
        partitions: args.count("num-partitions") as usize,
        ackers: args.count("acker-executors") as usize,
        fan_out: args.count("fan-out") as usize,
        message_timeout: args.span("message-timeout"),
        max_spout_pending: args.count("max-spout-pending") as usize,
        rules: &rules::Correct,
    }
}

fn errors(args: &Args, plan: &Plan) -> Errors {
    let mut errors = timing_errors(PARAMS, args, plan, config(args).recovery());
    errors.extend(workload::partition_error(args, plan));
    errors
}

fn fault_model(args: &Args, _: &Plan) -> FaultModel {
    let patience = args.span("message-timeout");
    let model = FaultModel { patience, messages: MESSAGES, milestones: milestones::ALL, ..FaultModel::default() };
    model.clock_drift(Ppm::percent(20)).clock_jumps()
}
