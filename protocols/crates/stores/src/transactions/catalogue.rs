//! The entry of transactions over several groups in the catalogue of protocols.

use shaketable_protocols::raft;
use shaketable_protocols::shared::params::error;
use shaketable_protocols::shared::tables::{joined, protocol};
use shaketable_sim::facts::Milestone;
use shaketable_sim::param::{Args, Param, ParamError};
use shaketable_sim::plan::Plan;
use shaketable_sim::plan::swarm::{FaultModel, TunableParam};
use shaketable_sim::protocol::{ExtraFault, Guarantee};

use super::bugs::{BUGS, planted};
use super::hunt;
use super::rules::{Paper, Rules};
use super::{Config, Transactions, agent, milestones};
use crate::shards;

/// The parameters of `[transactions]`: its own, and those of several groups.
pub static PARAMS: &[Param] = joined!(Param: &OWN, shards::PARAMS);

const OWN: [Param; 4] = [
    Param::span("retry", "40ms", "how long a transaction waits before it retries locked lists"),
    Param::span(
        "courtesy",
        "60ms",
        "how long an older transaction waits for a younger one before it aborts it (wound-wait)",
    ),
    Param::span(
        "patience",
        "400ms",
        "how long a coordinator tries to acquire all locks before it aborts the transaction",
    ),
    Param::span("abandoned", "800ms", "how long a transaction can stay open before another node recovers it"),
];

protocol! {
    name: "transactions",
    doc: "distributed transactions: two-phase commit whose participants are fault-tolerant Raft groups (Corbett et al. 2012, §4.2.1)",
    tolerates: "the same faults as Raft, in each group; coordinator crashes at any time",
    notation: "`c1#7.2` is a transaction: attempt 2 of operation 7 of client c1",
    milestones: milestones::ALL,
    nodes: Transactions,
    config: |args, plan| config(args),
    misfits: unservable(args, plan),
    // There is no admission control, so a group with tiny batches may never recover from overload.
    guarantees: [
        fixed(&["batch"]),
        guarantee_if(Guarantee::StableLeader, raft::hunt::STABLE_LEADER, raft::hunt::stable_leader),
        extra_faults(&[ExtraFault::LostDisks]),
        modes(hunt::MODES),
    ],
}

/// Returns the configuration of a node.
///
/// # Errors
/// Returns the parameters that do not fit.
pub fn config(args: &Args) -> Result<Config, Vec<(&'static str, ParamError)>> {
    let own = |param: &Param| (param.name, args.span(param.name));
    let zero = OWN
        .iter()
        .filter(|param| param.name != "courtesy")
        .map(own)
        .filter(|(_, span)| *span == shaketable_sim::base::time::Span::ZERO);
    let errors: Vec<_> = zero
        .map(|(name, _)| {
            (
                name,
                error("an interval of 0s makes a node loop forever without time advancing", "use a value such as 20ms"),
            )
        })
        .collect();
    let shards::Config { raft, groups, rules, .. } = shards::config(args)?;
    let layer = agent::Config {
        retry: args.span("retry"),
        courtesy: args.span("courtesy"),
        patience: args.span("patience"),
        abandoned: args.span("abandoned"),
        rules: &Paper,
    };
    if errors.is_empty() { Ok(Config { raft, groups, layer, rules }) } else { Err(errors) }
}

/// How many times as long as `abandoned` it may take after a heal until nothing is left over: a
/// leader has to be elected, to see the transaction, and to see it again.
const UNTIL_ENDED: u64 = 5;

fn unservable(args: &Args, plan: &Plan) -> Vec<(&'static str, ParamError)> {
    let mut errors = Vec::new();
    let workload = plan.clients.workload;
    if workload != "lists" {
        let message = format!("this protocol requires transactions, but workload `{workload}` has none");
        errors.push(("workload", error(message, "set `workload = \"lists\"`")));
    }
    let longest = args.span("abandoned").times(UNTIL_ENDED);
    if let Some(heal) = plan.heal.filter(|heal| heal.within < longest) {
        let within = heal.within;
        let message =
            format!("a recovery bound of {within} is too short: abandoned transactions can stay open for {longest}");
        errors.push(("heal", error(message, format!("set at least `within = \"{longest}\"` in [heal]"))));
    }
    errors
}

impl Config {
    /// Replaces the rules, and those of the groups.
    pub fn with_rules(self, rules: &'static dyn Rules) -> Config {
        let layer = agent::Config { rules, ..self.layer };
        Config { raft: self.raft.with_rules(rules.of_groups()), layer, ..self }
    }
}

mod swarm {
    use super::{Args, FaultModel, Milestone, Plan, TunableParam, joined, milestones};
    use crate::host::names::SENT;
    use crate::shards;

    pub(super) const DIALS: &[TunableParam] = shards::swarm::DIALS;

    /// Those of the groups, and the calls to them.
    pub(super) const MESSAGES: &[&str] = joined!(&str: &["Call", "Return", "Refuse"], SENT);

    const MILESTONES: &[Milestone] = milestones::ALL;

    pub(super) fn fault_model(args: &Args, plan: &Plan) -> FaultModel {
        FaultModel { messages: MESSAGES, milestones: MILESTONES, ..shards::swarm::fault_model(args, plan) }
    }
}
