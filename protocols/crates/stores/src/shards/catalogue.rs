//! The store's entry in the catalogue of protocols.

use shaketable_protocols::raft;
use shaketable_protocols::shared::tables::protocol;
use shaketable_sim::param::{Args, Param, ParamError};
use shaketable_sim::plan::Plan;
use shaketable_sim::plan::swarm::{FaultModel, TunableParam};
use shaketable_sim::protocol::{ExtraFault, Guarantee};

use super::bugs::{BUGS, planted};
use super::{Config, Shards};
use crate::host::MOST_GROUPS;
use crate::host::journal::{Correct, Rules};

/// The parameters of `[shards]`: the number of groups, and those of Raft that do not change
/// members.
pub static PARAMS: &[Param] = &[
    Param::count("groups", 1..=MOST_GROUPS as u64, 3, "number of Raft groups; key k belongs to group k mod groups"),
    raft::config::PARAMS[0],
    raft::config::PARAMS[1],
    raft::config::PARAMS[2],
    raft::config::PARAMS[3],
    raft::config::PARAMS[4],
    raft::config::PARAMS[5],
    raft::config::PARAMS[6],
    raft::config::PARAMS[9],
    raft::config::PARAMS[10],
    raft::config::PARAMS[12],
];

protocol! {
    name: "shards",
    doc: "sharded key-value store: several Raft groups, each with a replica on every node",
    tolerates: "the same faults as Raft, in each group",
    notation: "the same as Raft; `AppendEntries/2` is a message of group 2",
    milestones: swarm::MILESTONES,
    nodes: Shards,
    config: |args, plan| config(args),
    misfits: Vec::new(),
    guarantees: [
        guarantee_if(Guarantee::StableLeader, raft::hunt::STABLE_LEADER, raft::hunt::stable_leader),
        extra_faults(&[ExtraFault::LostDisks]),
    ],
}

/// Returns the parameters of a group whose members never change.
fn group(args: &Args) -> Args {
    let mut group = Args::defaults(raft::config::PARAMS);
    args.iter().for_each(|(name, value)| group.set(name, value.clone()));
    group
}

/// Reads the configuration of several groups without a layer.
pub(crate) fn config(args: &Args) -> Result<Config, Vec<(&'static str, ParamError)>> {
    let raft = raft::Config::from_args(&group(args))?;
    Ok(Config { raft, groups: args.count("groups") as usize, layer: (), rules: &Correct })
}

impl Config {
    fn with_rules(self, rules: &'static dyn Rules) -> Config {
        Config { rules, ..self }
    }
}

pub(crate) mod swarm {
    use shaketable_sim::facts::Milestone;

    use super::{Args, FaultModel, Plan, TunableParam, group, raft};
    use crate::host::names;

    /// Those of Raft, but for changes of the members and lost disks.
    pub(super) const MILESTONES: &[Milestone] = raft::milestones::ALL.split_at(7).0;

    pub(super) const MESSAGES: &[&str] = names::SENT;

    /// Those of Raft, but for changes of the members.
    pub(crate) const DIALS: &[TunableParam] = raft::swarm::DIALS.split_at(raft::swarm::DIALS.len() - 1).0;

    pub(crate) fn fault_model(args: &Args, plan: &Plan) -> FaultModel {
        FaultModel { messages: MESSAGES, milestones: MILESTONES, ..raft::swarm::fault_model(&group(args), plan) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_has_the_parameters_of_raft_without_those_of_members_and_ticks() {
        let names = |params: &[Param]| params.iter().map(|param| param.name).collect::<Vec<_>>();
        let mut expected = names(raft::config::PARAMS);
        expected.retain(|name| !["members", "membership", "tick"].contains(name));
        assert_eq!(names(PARAMS)[1..], expected);
        assert_eq!(swarm::MILESTONES.last().map(|milestone| milestone.name), Some("commits-before-own-sync"));
        assert_eq!(raft::swarm::DIALS.last().map(|dial| dial.param), Some("membership"));
    }
}
