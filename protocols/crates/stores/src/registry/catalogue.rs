//! The entry of the registry in the catalogue of protocols.

use shaketable_protocols::raft;
use shaketable_protocols::raft::config::of_group;
use shaketable_protocols::shared::params::error;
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
use super::{Config, Recipe, Registry, Settings, milestones};
use crate::host::journal::Correct;
use crate::shards;

/// The parameters of `[registry]`: its own, and those of Raft but for the number of members.
pub static PARAMS: &[Param] = joined!(Param: &OWN, shards::PARAMS.split_at(1).1, &[MEMBERSHIP]);

const MEMBERSHIP: Param = raft::config::PARAMS[8];

const OWN: [Param; 7] = [
    Param::count(
        "servers",
        1..=100,
        3,
        "number of servers, counted from n1; the last nodes are agents, which run the client library and handle client requests",
    ),
    Param::choice(
        "recipe",
        &[
            ("direct", "forward each operation to the servers"),
            ("cache", "serve reads from a cache that a watch keeps up to date"),
            ("lock", "read an object from a store (the node after the servers) and write it back while holding a lock"),
        ],
        "direct",
        "how agents execute client operations",
    ),
    Param::flag("fresh", true, "whether a cache catches up to the current revision before it serves a read"),
    Param::flag("tokens", true, "whether the store rejects a fencing token lower than one that it has already seen"),
    Param::span("lease", "1s", "session TTL after a renewal; an agent sends five renewals per TTL"),
    Param::count("history", 1..=10_000, 16, "number of events that a compaction retains for resuming watches"),
    Param::span("work", "1ms", "delay between a lock holder's read of an object and its write"),
];

protocol! {
    name: "registry",
    doc: "coordination service on Raft: watches, leases, and locks with fencing tokens (etcd; Burrows 2006)",
    tolerates: "the same faults as Raft among the servers; any fault on agents; any fault on the store, except the \
        loss of its disk",
    notation: "`r7` is a revision; `s7` is the session opened at that revision; `#7` is a fencing token",
    milestones: milestones::ALL,
    nodes: Registry,
    config: |args, plan| config(args),
    misfits: unservable(args, plan),
    kinds: [
        kind_by("server", "the replicas of the Raft group", |args| args.count("servers") as usize, Duty::CatchUp),
        kind_by("store", "the storage node that the lock protects; only with `recipe = \"lock\"`",
            |args| usize::from(args.choice("recipe") == "lock"), Duty::Custom),
        kind("agent", "the application nodes, which run the client library", 1.., Duty::Custom),
    ],
    guarantees: [
        guarantee_if(Guarantee::StableLeader, raft::hunt::STABLE_LEADER, raft::hunt::stable_leader),
        extra_faults(&[ExtraFault::LostDisks]),
        modes(hunt::MODES),
        limits_membership_changes(),
    ],
}

fn settings(args: &Args) -> Settings {
    Settings {
        servers: args.count("servers") as usize,
        recipe: match args.choice("recipe") {
            "cache" => Recipe::Cache { fresh: args.flag("fresh") },
            "lock" => Recipe::Lock { tokens: args.flag("tokens") },
            _ => Recipe::Direct,
        },
        lease: args.span("lease"),
        clock_bound: args.odds("clock-bound"),
        history: args.count("history") as usize,
        work: args.span("work"),
        rules: &Paper,
    }
}

/// Returns the configuration of a node.
///
/// # Errors
/// Returns the parameters that do not fit.
pub fn config(args: &Args) -> Result<Config, Vec<(&'static str, ParamError)>> {
    let (raft, layer) = (raft::Config::from_args(&of_group(args, args.count("servers")))?, settings(args));
    if layer.lease < Span::millis(1) {
        return Err(vec![(
            "lease",
            error(format!("a lease of {} is too short to be renewed in time", layer.lease), "use a value such as 1s"),
        )]);
    }
    Ok(Config { raft, groups: 1, layer, rules: &Correct })
}

fn unservable(args: &Args, plan: &Plan) -> Vec<(&'static str, ParamError)> {
    let settings = settings(args);
    settings.agents(plan.nodes).misfits(plan, settings.recovery())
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

    const OWN_DIALS: &[TunableParam] = &[
        TunableParam {
            param: "recipe",
            values: &[Literal::Text("direct"), Literal::Text("cache"), Literal::Text("lock")],
        },
        TunableParam { param: "history", values: &[Literal::Count(1), Literal::Count(4)] },
    ];

    pub(super) const MESSAGES: &[&str] = joined!(&str: OWN_MESSAGES, raft::swarm::MESSAGES);

    const OWN_MESSAGES: &[&str] = &[
        "Call",
        "Return",
        "Refuse",
        "Renew",
        "Renewed",
        "Expired",
        "NotLeader",
        "Watch",
        "AskProgress",
        "Progress",
        "Changes",
        "Await",
        "Granted",
        "Denied",
        "Read",
        "Value",
        "Write",
        "Written",
        "Fenced",
    ];

    /// Any disk may be the store's, or one of the few that are left when members change.
    pub(super) fn fault_model(args: &Args, plan: &Plan) -> FaultModel {
        let (settings, fixed) = (settings(args), args.choice("membership") == "fixed");
        let disks = if fixed && settings.store().is_none() { settings.agents(plan.nodes).spare_disks() } else { 0 };
        let raft = raft::swarm::fault_model(&of_group(args, args.count("servers")), plan);
        let commands = if fixed { &["campaign", "transfer"] } else { raft.commands };
        FaultModel { disks, messages: MESSAGES, milestones: milestones::ALL, commands, ..raft }
    }
}
