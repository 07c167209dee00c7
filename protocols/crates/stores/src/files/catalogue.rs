//! The entry of the file system in the catalogue of protocols.

use shaketable_protocols::raft;
use shaketable_protocols::shared::params::error;
use shaketable_protocols::shared::tables::{joined, protocol};
use shaketable_sim::base::time::Span;
use shaketable_sim::facts::Milestone;
use shaketable_sim::node::groups::Duty;
use shaketable_sim::param::{Args, Param, ParamError};
use shaketable_sim::plan::Plan;
use shaketable_sim::plan::swarm::{FaultModel, TunableParam};
use shaketable_sim::protocol::Guarantee;

use super::bugs::{BUGS, planted};
use super::hunt;
use super::rules::{Paper, Rules};
use super::{Config, FileSystem, Settings, milestones};
use crate::host::journal::Correct;
use crate::shards;

/// The parameters of `[files]`: its own, and those of the group that has the names.
pub static PARAMS: &[Param] = joined!(Param: &OWN, GROUP);

/// All but the number of groups.
const GROUP: &[Param] = shards::PARAMS.split_at(1).1;

const OWN: [Param; 7] = [
    Param::count("names", 1..=100, 3, "number of metadata servers, counted from n1; the other nodes are chunk servers"),
    Param::count("copies", 1..=10, 2, "replication factor: number of chunk servers that store each chunk"),
    Param::span(
        "report",
        "100ms",
        "interval between chunk server reports, and between the leader's scans of all chunks",
    ),
    Param::span("missing", "1s", "how long a chunk server can be unresponsive before its chunks are re-replicated"),
    Param::span(
        "retry",
        "50ms",
        "how long a node waits for chunk servers or another writer before it retries; each retry of a read doubles it",
    ),
    Param::span("patience", "1s", "how long a node keeps retrying a client operation"),
    Param::span("abandoned", "1500ms", "how long a writer can keep a file open before the leader ends the write"),
];

protocol! {
    name: "files",
    doc: "distributed file system: metadata in a Raft group, file contents on chunk servers (Ghemawat et al. 2003)",
    tolerates: "the same faults as Raft among the metadata servers; fewer lost chunk server disks than the replication factor",
    notation: "`k1/2@7` is a chunk version: directory k1, chunk 2, version 7 of that directory",
    milestones: milestones::ALL,
    nodes: FileSystem,
    config: |args, plan| config(args),
    misfits: unservable(args, plan),
    kinds: [
        kind_by("metadata-server", "the replicas of the namespace", |args| args.count("names") as usize, Duty::CatchUp),
        kind("chunk-server", "the nodes that store file contents", 1.., Duty::Custom),
    ],
    // There is no admission control, so a group with tiny batches may never recover from overload.
    guarantees: [
        fixed(&["batch"]),
        guarantee_if(Guarantee::StableLeader, raft::hunt::STABLE_LEADER, raft::hunt::stable_leader),
        modes(hunt::MODES),
    ],
}

/// Returns the parameters of the group that has the names.
fn group(args: &Args) -> Args {
    raft::config::of_group(args, args.count("names"))
}

/// Returns the configuration of a node.
///
/// # Errors
/// Returns the parameters that do not fit.
pub fn config(args: &Args) -> Result<Config, Vec<(&'static str, ParamError)>> {
    let endless = ["report", "retry", "patience", "abandoned"].into_iter().filter(|name| args.span(name) == Span::ZERO);
    let errors: Vec<_> = endless
        .map(|name| {
            (
                name,
                error("an interval of 0s makes a node loop forever without time advancing", "use a value such as 20ms"),
            )
        })
        .collect();
    let raft = raft::Config::from_args(&group(args))?;
    let layer = Settings {
        names: args.count("names") as usize,
        copies: args.count("copies") as usize,
        report: args.span("report"),
        missing: args.span("missing"),
        retry: args.span("retry"),
        patience: args.span("patience"),
        abandoned: args.span("abandoned"),
        rules: &Paper,
    };
    if errors.is_empty() { Ok(Config { raft, groups: 1, layer, rules: &Correct }) } else { Err(errors) }
}

fn unservable(args: &Args, plan: &Plan) -> Vec<(&'static str, ParamError)> {
    let mut errors = Vec::new();
    let workload = plan.clients.workload;
    if workload != "files" {
        let message = format!("this protocol stores files, but workload `{workload}` has none");
        errors.push(("workload", error(message, "set `workload = \"files\"`")));
    }
    let (names, copies) = (args.count("names") as usize, args.count("copies") as usize);
    if plan.nodes < names + copies {
        let message = format!(
            "a replication factor of {copies} requires {copies} chunk servers in addition to the {names} metadata servers"
        );
        errors.push(("nodes", error(message, format!("set at least `nodes = {}`", names + copies))));
    }
    let upkeep = config(args).map_or(Span::ZERO, |config| config.layer.upkeep());
    if let Some(heal) = plan.heal.filter(|heal| heal.within < upkeep) {
        let message = format!("a recovery bound of {} is too short: re-replication can take {upkeep}", heal.within);
        errors.push(("heal", error(message, format!("set at least `within = \"{upkeep}\"` in [heal]"))));
    }
    errors
}

impl Settings {
    /// How long it may take after a heal until copies are restored and garbage is removed: a leader
    /// is elected, hears of every server, notices what is missing, and waits for those who write.
    pub(super) fn upkeep(&self) -> Span {
        self.missing + self.abandoned.times(2) + self.report.times(15)
    }
}

impl Config {
    /// Replaces the rules.
    pub fn with_rules(self, rules: &'static dyn Rules) -> Config {
        Config { layer: Settings { rules, ..self.layer }, ..self }
    }
}

pub mod swarm {
    use super::{Args, FaultModel, Milestone, Plan, TunableParam, group, joined, milestones};
    use crate::shards;
    use shaketable_protocols::raft;

    pub(super) const DIALS: &[TunableParam] = shards::swarm::DIALS;

    /// Those of the group, the calls to it, and those of chunk servers.
    pub const MESSAGES: &[&str] = joined!(&str: OWN_MESSAGES, raft::swarm::MESSAGES);

    const OWN_MESSAGES: &[&str] = &[
        "Call", "Return", "Refuse", "Store", "Stored", "Fetch", "Fetched", "Report", "Noted", "Copy", "Remove", "Evict",
    ];

    const MILESTONES: &[Milestone] = milestones::ALL;

    /// Fewer disks may be lost than there are copies. The others must be a quorum of the names, and
    /// enough to write to.
    pub fn fault_model(args: &Args, plan: &Plan) -> FaultModel {
        let (names, copies) = (args.count("names") as usize, args.count("copies") as usize);
        let disks = (copies - 1).min((names - 1) / 2).min(plan.nodes.saturating_sub(names + copies));
        let raft = raft::swarm::fault_model(&group(args), plan);
        FaultModel { disks, messages: MESSAGES, milestones: MILESTONES, commands: &["campaign", "transfer"], ..raft }
    }
}
