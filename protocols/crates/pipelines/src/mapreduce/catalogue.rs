//! The parameters, node kinds and fault model of MapReduce.

use shaketable_protocols::raft;
use shaketable_protocols::shared::tables::joined;
use shaketable_sim::base::time::Span;
use shaketable_sim::node::groups::Duty;
use shaketable_sim::param::{Args, Param};
use shaketable_sim::plan::Plan;
use shaketable_sim::plan::swarm::FaultModel;
use shaketable_sim::protocol::{ExtraFault, Guarantee, Protocol, ProtocolType};
use shaketable_stores::files;

use super::{Config, MapReduce, Settings, bugs, jobs, messages, milestones, rules};
use crate::{Errors, register, timing_errors};

const OWN: [Param; 4] = [
    Param::count("reduces", 1..=10, 2, "number of reduce tasks of a job"),
    Param::spans("task-duration", &["10ms", "150ms"], "range of the time that an attempt computes"),
    Param::span(
        "task-timeout",
        "300ms",
        "how long the scheduler waits for a silent attempt, or for a silent worker that holds a map output, before \
         it runs the task again",
    ),
    Param::span(
        "speculate-after",
        "200ms",
        "how long an attempt can run before a second attempt starts on another worker",
    ),
];

/// The file system has its cluster layout, and Raft's election timeout, heartbeat and snapshot
/// interval. Its other parameters keep their defaults.
static PARAMS: &[Param] =
    joined!(Param: &OWN, &[files::PARAMS[0], files::PARAMS[1], files::PARAMS[7], files::PARAMS[8], files::PARAMS[14]]);

const MESSAGES: &[&str] = joined!(&str: messages::KINDS, files::swarm::MESSAGES);

/// Returns the protocol, as scenarios see it.
pub fn descriptor() -> ProtocolType {
    let doc =
        "MapReduce on `files`, with re-execution, speculative attempts and atomic output commit (Dean & Ghemawat 2004)";
    let tolerates = "the same faults as `files`, except permanent partitions";
    let protocol = Protocol::<MapReduce>::new("mapreduce", doc, config)
        .built_in()
        .blocking_reads()
        .params(PARAMS)
        .check(errors)
        .messages(MESSAGES)
        .fault_model_by(tolerates, fault_model)
        .guarantee_if(Guarantee::StableLeader, raft::hunt::STABLE_LEADER, |args, plan| {
            raft::hunt::stable_leader(&mut of_files(args), plan)
        })
        .extra_faults(&[ExtraFault::PermanentCrashes])
        .notation("`k1 j2` is job 2 in directory k1; attempt 2000007 is the seventh of the scheduler in term 2")
        .kind_by(
            "metadata-server",
            "the replicas of the namespace; their leader is the scheduler",
            |args| args.count("names") as usize,
            Duty::CatchUp,
        )
        .kind("worker", "the nodes that run tasks and store chunks", 2.., Duty::Custom)
        .workload(
            "word-count",
            "submit a job that counts words, read its output, and delete it",
            jobs::PARAMS,
            jobs::next,
        );
    let mut protocol = register(protocol, bugs::BUGS, |config, rules| config.settings.rules = rules);
    protocol.milestones = milestones::ALL;
    protocol
}

/// Returns the parameters of the file system.
fn of_files(args: &Args) -> Args {
    let mut all = Args::defaults(files::PARAMS);
    args.only(files::PARAMS).iter().for_each(|(name, value)| all.set(name, value.clone()));
    all
}

fn config(args: &Args) -> Config {
    let settings = Settings {
        servers: args.count("names") as usize,
        reduces: args.count("reduces") as usize,
        task_duration: args.spans("task-duration"),
        task_timeout: args.span("task-timeout"),
        speculate_after: args.span("speculate-after"),
        rules: &rules::Correct,
    };
    Config { files: files::config(&of_files(args)).expect("the loader has checked the parameters"), settings }
}

fn errors(args: &Args, plan: &Plan) -> Errors {
    let mut errors = files::contradictions(&of_files(args), plan);
    errors.retain(|(name, _)| *name != "workload");
    // A client waits for a whole job, which may have to restart, and gets half of the time.
    let job = Span::secs(1) + args.spans("task-duration").1.times(4) + args.span("task-timeout").times(4);
    if errors.is_empty() { timing_errors(&OWN, args, plan, job.times(2)) } else { errors }
}

fn fault_model(args: &Args, plan: &Plan) -> FaultModel {
    FaultModel {
        for_ever: false,
        messages: MESSAGES,
        milestones: milestones::ALL,
        ..files::swarm::fault_model(&of_files(args), plan)
    }
}
