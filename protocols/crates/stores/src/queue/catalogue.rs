//! The entry of the queues in the catalogue of protocols.

use shaketable_protocols::raft;
use shaketable_protocols::raft::config::of_group;
use shaketable_protocols::shared::params::{error, optional_count, written_count};
use shaketable_protocols::shared::tables::{joined, protocol};
use shaketable_sim::base::time::Span;
use shaketable_sim::node::groups::Duty;
use shaketable_sim::param::{Args, Literal, Param, ParamError};
use shaketable_sim::plan::Plan;
use shaketable_sim::plan::swarm::{FaultModel, TunableParam};
use shaketable_sim::protocol::{ExtraFault, Guarantee};

use super::bugs::{BUGS, planted};
use super::hunt;
use super::rules::{Paper, Rules};
use super::{Broker, Config, Settings, milestones};
use crate::host::journal::Correct;
use crate::shards;

/// The parameters of `[queue]`: its own, and those of a group whose members never change.
pub static PARAMS: &[Param] = joined!(Param: &OWN, shards::PARAMS.split_at(1).1);

const OWN: [Param; 5] = [
    Param::count(
        "servers",
        1..=100,
        3,
        "number of servers, counted from n1; the other nodes are agents, which publish and consume for clients",
    ),
    Param::span("suspect-after", "1s", "how long a consumer can be unresponsive before its messages are requeued"),
    Param::span("work", "10ms", "how long a consumer processes a message before it returns it to the client"),
    Param::odds("rejects", "0%", "probability that a consumer rejects a message and takes another delivery"),
    optional_count(
        "delivery-limit",
        1_000,
        "delivery limit: number of deliveries after which a requeued message is dead-lettered (if unset, never)",
    ),
];

protocol! {
    name: "queue",
    doc: "message queues on Raft with at-least-once delivery, redelivery and dead letters (RabbitMQ's quorum queues)",
    tolerates: "the same faults as Raft among the servers; any fault on agents, but the queue is linearizable only while no message is requeued",
    notation: "`m3` is the third published message; `d5` is the fifth delivery",
    milestones: milestones::ALL,
    nodes: Broker,
    config: |args, plan| config(args),
    misfits: unservable(args, plan),
    kinds: [
        kind_by("server", "the replicas of the Raft group", |args| args.count("servers") as usize, Duty::CatchUp),
        kind("agent", "the nodes that publish and consume messages for clients", 1.., Duty::Custom),
    ],
    guarantees: [
        not_linearizable(),
        guarantee_if(Guarantee::Linearizability, hunt::NO_REQUEUE, hunt::no_requeue),
        guarantee_if(Guarantee::StableLeader, raft::hunt::STABLE_LEADER, raft::hunt::stable_leader),
        extra_faults(&[ExtraFault::LostDisks]),
        modes(hunt::MODES),
    ],
}

fn settings(args: &Args) -> Settings {
    Settings {
        servers: args.count("servers") as usize,
        suspect_after: args.span("suspect-after"),
        work: args.span("work"),
        rejects: args.odds("rejects"),
        limit: written_count(args, "delivery-limit").map(|limit| limit as u32),
        rules: &Paper,
    }
}

/// Returns the configuration of a node.
///
/// # Errors
/// Returns the parameters that do not fit.
pub fn config(args: &Args) -> Result<Config, Vec<(&'static str, ParamError)>> {
    let (raft, layer) = (raft::Config::from_args(&of_group(args, args.count("servers")))?, settings(args));
    if layer.suspect_after < Span::millis(1) {
        return Err(vec![(
            "suspect-after",
            error(
                format!("a consumer timeout of {} is too short for any consumer to respond", layer.suspect_after),
                "use a value such as 1s",
            ),
        )]);
    }
    Ok(Config { raft, groups: 1, layer, rules: &Correct })
}

fn unservable(args: &Args, plan: &Plan) -> Vec<(&'static str, ParamError)> {
    let (settings, workload) = (settings(args), plan.clients.workload);
    let mut errors = settings.agents(plan.nodes).misfits(plan, settings.recovery());
    if workload != "queue" {
        let message = format!("this protocol stores queues, but workload `{workload}` has none");
        errors.push(("workload", error(message, "set `workload = \"queue\"`")));
    }
    errors
}

impl Config {
    /// Replaces the rules.
    pub fn with_rules(self, rules: &'static dyn Rules) -> Config {
        Config { layer: Settings { rules, ..self.layer }, ..self }
    }
}

mod swarm {
    use super::{Args, FaultModel, Literal, Plan, TunableParam, joined, milestones, of_group, settings};
    use crate::shards;
    use shaketable_protocols::raft;

    pub(super) const DIALS: &[TunableParam] = joined!(TunableParam: OWN_DIALS, shards::swarm::DIALS);

    const OWN_DIALS: &[TunableParam] =
        &[TunableParam { param: "delivery-limit", values: &[Literal::Count(1), Literal::Count(3)] }];

    pub(super) const MESSAGES: &[&str] = joined!(&str: &["Call", "Return", "Refuse", "Alive"], raft::swarm::MESSAGES);

    pub(super) fn fault_model(args: &Args, plan: &Plan) -> FaultModel {
        let disks = settings(args).agents(plan.nodes).spare_disks();
        let raft = raft::swarm::fault_model(&of_group(args, args.count("servers")), plan);
        FaultModel {
            disks,
            messages: MESSAGES,
            milestones: milestones::ALL,
            commands: &["campaign", "transfer"],
            ..raft
        }
    }
}
