//! The parameters, node kinds and fault model of the checkpointing job.

use shaketable_protocols::shared::stability::make_heartbeats_timely;
use shaketable_sim::base::time::{Ppm, Span};
use shaketable_sim::node::groups::Duty;
use shaketable_sim::param::{Args, Param};
use shaketable_sim::plan::Plan;
use shaketable_sim::plan::swarm::FaultModel;
use shaketable_sim::protocol::{ExtraFault, Guarantee, Protocol, ProtocolType};

use super::{Config, Part, bugs, messages, milestones, rules};
use crate::{Errors, register, timing_errors, workload};

static PARAMS: &[Param] = &[
    workload::NUM_PARTITIONS,
    Param::count(
        "job-managers",
        1..=9,
        2,
        "number of job managers, counted from n2; the other nodes are task managers",
    ),
    Param::span("checkpointing-interval", "200ms", "minimum interval between the starts of two checkpoints"),
    Param::span("checkpointing-timeout", "600ms", "how long a checkpoint can take before it is abandoned"),
    Param::span(
        "heartbeat-timeout",
        "300ms",
        "how long a task manager, or the holder of the lease, can be silent before it is considered failed; nodes \
         poll and retry five times within this time",
    ),
];

/// Returns the protocol, as scenarios see it.
pub fn descriptor() -> ProtocolType {
    let doc = "exactly-once stream processing with aligned checkpoints and a two-phase-commit sink (Apache Flink)";
    let tolerates = "any temporary crashes, partitions and clock faults, provided that the log server keeps its disk";
    let protocol = Protocol::<Part>::new("stream-checkpoints", doc, config)
        .built_in()
        .params(PARAMS)
        .check(errors)
        .messages(messages::KINDS)
        .fault_model_by(tolerates, fault_model)
        .guarantee_if(Guarantee::StableLeader, STABLE_LEADER, stable_leader)
        .extra_faults(&[ExtraFault::PermanentCrashes])
        .notation("`k1` is a partition of the input and of the output; `3:7` is the record 7 at offset 3")
        .kind("log-server", "the node with the input, the output and the checkpoints", 1..=1, Duty::Custom)
        .kind_by(
            "job-manager",
            "the nodes that deploy the job and coordinate checkpoints",
            |args| args.count("job-managers") as usize,
            Duty::Custom,
        )
        .kind("task-manager", "the nodes that run the subtasks", 2.., Duty::Custom)
        .syncs_at_boot()
        .model("log");
    register(workload::with_workload(protocol), bugs::BUGS, |config, rules| config.rules = rules)
}

fn config(args: &Args) -> Config {
    Config {
        partitions: args.count("num-partitions") as usize,
        job_managers: args.count("job-managers") as usize,
        heartbeat_timeout: args.span("heartbeat-timeout"),
        checkpoint_interval: args.span("checkpointing-interval"),
        checkpoint_timeout: args.span("checkpointing-timeout"),
        rules: &rules::Correct,
    }
}

fn errors(args: &Args, plan: &Plan) -> Errors {
    let mut errors = timing_errors(PARAMS, args, plan, config(args).recovery());
    errors.extend(workload::partition_error(args, plan));
    errors
}

fn fault_model(args: &Args, _: &Plan) -> FaultModel {
    let model =
        FaultModel { overload: true, messages: messages::KINDS, milestones: milestones::ALL, ..FaultModel::default() };
    model.clock_drift(Ppm::percent(20)).clock_jumps().elections(args.span("heartbeat-timeout"))
}

const STABLE_LEADER: &str =
    "no message is lost or reordered, and a lease renewal and two round trips take less than `heartbeat-timeout`";

fn stable_leader(args: &mut Args, plan: &mut Plan) -> bool {
    let timeout = args.span("heartbeat-timeout");
    make_heartbeats_timely(plan, Span::nanos(timeout.as_nanos() / 5), timeout)
}
