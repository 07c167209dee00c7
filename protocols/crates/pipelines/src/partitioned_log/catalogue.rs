//! The parameters, node kinds and fault model of the partitioned log.

use shaketable_protocols::raft;
use shaketable_protocols::raft::config::of_group;
use shaketable_protocols::shared::params::{error, optional_count, written_count};
use shaketable_protocols::shared::tables::joined;
use shaketable_sim::node::groups::Duty;
use shaketable_sim::param::{Args, Literal, Param};
use shaketable_sim::plan::Plan;
use shaketable_sim::plan::swarm::{FaultModel, TunableParam};
use shaketable_sim::protocol::{ExtraFault, Guarantee, Mode, Protocol, ProtocolType};
use shaketable_stores::host::journal;

use super::metadata::TopicConfig;
use super::{Acks, Config, Part, Server, Settings, bugs, messages, milestones, rules};
use crate::{Errors, register, timing_errors, workload};

const OWN: [Param; 15] = [
    Param::count("controllers", 1..=9, 3, "number of controllers, counted from n1"),
    Param::count("brokers", 1..=16, 3, "number of brokers, after the controllers; the other nodes are agents"),
    workload::NUM_PARTITIONS,
    Param::count("replication-factor", 1..=9, 3, "number of replicas of each partition"),
    Param::count(
        "min-insync-replicas",
        1..=9,
        2,
        "minimum size of the ISR for a record to commit; if `replication-factor` is smaller, that value applies \
         instead",
    ),
    Param::choice(
        "acks",
        &[
            ("all", "when all members of the ISR have the record"),
            ("1", "when the leader has it; this can lose records"),
            ("0", "never: a send completes when the agent has sent it once, without an offset"),
            ("-1", "the same as `all`"),
        ],
        "all",
        "when a send is acknowledged",
    ),
    Param::flag(
        "unclean-leader-election-enable",
        false,
        "elect any replica if no eligible one is available; this can lose records",
    ),
    optional_count(
        "flush-messages",
        i64::MAX as u64,
        "number of unsynced records at which a replica must sync before its records count towards a commit (if \
         unset, a replica syncs only at each `flush-interval`)",
    ),
    Param::span("flush-interval", "1s", "interval between background syncs of a broker"),
    optional_count(
        "retention-records",
        1_000_000,
        "number of records that a replica keeps once the group has consumed them (if unset, all, or 500 in a long run)",
    ),
    Param::span("replica-lag-time-max", "400ms", "how long a follower can lag before it is removed from the ISR"),
    Param::span("broker-session-timeout", "300ms", "how long a broker can miss heartbeats before it is fenced"),
    Param::span(
        "session-timeout",
        "500ms",
        "how long a group member can miss heartbeats before it loses its partitions",
    ),
    Param::span("transaction-timeout", "600ms", "how long a transaction can stay open before it is aborted"),
    Param::span(
        "leader-imbalance-check-interval",
        "500ms",
        "interval at which leadership returns to the preferred replicas",
    ),
];

/// The controller quorum has Raft's election timeout, heartbeat and snapshot interval.
static PARAMS: &[Param] =
    joined!(Param: &OWN, &[raft::config::PARAMS[0], raft::config::PARAMS[1], raft::config::PARAMS[9]]);

const MESSAGES: &[&str] = joined!(&str: messages::KINDS, raft::swarm::MESSAGES);

const TUNABLE: &[TunableParam] =
    &[TunableParam { param: "retention-records", values: &[Literal::Count(1), Literal::Count(8)] }];

const MODES: &[Mode] = &[
    Mode::new("replication")
        .params(&[("flush-messages", &["1"])])
        .messages(&["Fetch", "Fetched", "Produce", "Metadata"])
        .milestones(&["partition-leaders-elected", "isr-shrinks", "isr-expansions", "logs-truncated"])
        .faults(&["crash", "isolate", "hold", "wipe"]),
    Mode::new("transactions")
        .params(&[("flush-messages", &["1"])])
        .spare_nodes(1)
        .clients(&[("transactions", &["70%", "100%"]), ("polls", &["50%", "90%"])])
        .messages(&["Produce", "WriteTxnMarker", "Poll", "Polled"])
        .milestones(&["transactions-committed", "transactions-aborted", "group-rebalances"]),
];

/// Returns the protocol, as scenarios see it.
pub fn descriptor() -> ProtocolType {
    let doc =
        "a partitioned log with ISR replication, idempotent producers, consumer groups and transactions (Apache Kafka)";
    let tolerates = "any crashes, partitions and clock faults; the loss of disks or unsynced records on fewer \
        brokers than both `min-insync-replicas` and `replication-factor`";
    let protocol = Protocol::<Server>::new("partitioned-log", doc, |args| {
        config(args).expect("the loader has checked the parameters")
    })
    .built_in()
    .params(PARAMS)
    .check(errors)
    .tunable(TUNABLE)
    .fixed(&["acks", "min-insync-replicas"])
    .messages(MESSAGES)
    .fault_model_by(tolerates, fault_model)
    .guarantee_if(Guarantee::StableLeader, raft::hunt::STABLE_LEADER, |args, plan| {
        raft::hunt::stable_leader(&mut of_group(args, args.count("controllers")), plan)
    })
    .extra_faults(&[ExtraFault::LostDisks, ExtraFault::PermanentCrashes])
    .modes(MODES)
    .notation("`k1` is a partition; `3:7` is the record 7 at offset 3")
    .kind_by("controller", "the replicas of the metadata", |args| args.count("controllers") as usize, Duty::CatchUp)
    .kind_by("broker", "the nodes that store partitions", |args| args.count("brokers") as usize, Duty::Custom)
    .kind("agent", "the producers and consumers", 1.., Duty::Custom)
    .target(
        "partition-leader",
        "the brokers that lead the partition k1, as far as they know",
        |_, node| matches!(node.layer(), Part::Broker(broker) if broker.replicas[0].leads()),
    )
    .syncs_at_boot()
    .model("log");
    let mut protocol =
        register(workload::with_workload(protocol), bugs::BUGS, |config, rules| config.layer.rules = rules);
    protocol.milestones = milestones::ALL;
    protocol
}

fn config(args: &Args) -> Result<Config, Errors> {
    let count = |name| args.count(name) as usize;
    let topic = TopicConfig {
        first_broker: count("controllers"),
        brokers: count("brokers"),
        partitions: count("num-partitions"),
        replication_factor: count("replication-factor"),
        min_isr: count("min-insync-replicas").min(count("replication-factor")),
        unclean_election: args.flag("unclean-leader-election-enable"),
    };
    let layer = Settings {
        controllers: count("controllers"),
        topic,
        configured_min_isr: count("min-insync-replicas"),
        acks: match args.choice("acks") {
            "0" => Acks::None,
            "1" => Acks::Leader,
            _ => Acks::All,
        },
        flush_messages: written_count(args, "flush-messages"),
        flush_interval: args.span("flush-interval"),
        retention: written_count(args, "retention-records"),
        replica_lag: args.span("replica-lag-time-max"),
        broker_session: args.span("broker-session-timeout"),
        member_session: args.span("session-timeout"),
        transaction_timeout: args.span("transaction-timeout"),
        imbalance_check: args.span("leader-imbalance-check-interval"),
        rules: &rules::Correct,
    };
    let raft = raft::Config::from_args(&of_group(args, args.count("controllers")))?;
    Ok(Config { raft, groups: 1, layer, rules: &journal::Correct })
}

fn errors(args: &Args, plan: &Plan) -> Errors {
    let settings = match config(args) {
        Ok(config) => config.layer,
        Err(errors) => return errors,
    };
    let mut errors = timing_errors(&OWN, args, plan, settings.recovery());
    errors.extend(workload::partition_error(args, plan));
    let TopicConfig { replication_factor, brokers, .. } = settings.topic;
    if replication_factor > brokers {
        let message = format!("`replication-factor = {replication_factor}` exceeds `brokers = {brokers}`");
        errors.push(("replication-factor", error(message, "lower `replication-factor`, or raise `brokers`")));
    }
    errors
}

fn fault_model(args: &Args, plan: &Plan) -> FaultModel {
    let raft = raft::swarm::fault_model(&of_group(args, args.count("controllers")), plan);
    FaultModel {
        disks: 0,
        for_ever: false,
        patience: raft.patience.max(args.span("broker-session-timeout")),
        messages: MESSAGES,
        milestones: milestones::ALL,
        commands: &["campaign", "transfer"],
        ..raft
    }
}

#[cfg(test)]
mod tests {
    use shaketable_sim::base::id::{Key, OpId};
    use shaketable_sim::base::rng::{Seed, Stream};
    use shaketable_sim::base::time::{Instant, Span};
    use shaketable_sim::faults::PlannedFault;
    use shaketable_sim::plan::Heal;
    use shaketable_sim::world::run;

    use super::*;
    use crate::records::{Offset, Op, Ret};

    #[derive(Debug)]
    struct NeverRejoins;

    impl rules::Rules for NeverRejoins {
        fn may_join_isr(&self, _: Offset, _: Offset, _: Offset) -> bool {
            false
        }
    }

    #[test]
    fn a_wiped_broker_must_rejoin_the_isr() {
        let verdict = |rules: &'static dyn rules::Rules, wipes: bool| {
            let mut config = config(&Args::defaults(PARAMS)).unwrap();
            config.layer.rules = rules;
            let mut plan = Plan::without_faults(8, Span::secs(9));
            plan.heal = Some(Heal::new(Instant::ZERO + Span::secs(3), Span::secs(6)));
            plan.check.linearizable = false;
            let wipe = PlannedFault::new("wipe", &[("node", "n4")]).unwrap().at(Span::secs(1));
            plan.faults.extend(wipes.then(|| wipe.lasting(Span::millis(500), Span::millis(500))));
            let send = |id: OpId, _: Option<&(Op, Ret)>, _: &mut Stream| {
                Op::Send(Key::at(0), u64::from(id.seq) * 10 + id.client.index() as u64)
            };
            run::<Server>(&plan, &config, &send, Seed(0), None).verdict.to_string()
        };
        assert_eq!(verdict(&rules::Correct, true), "pass");
        assert_eq!(verdict(&NeverRejoins, false), "pass");
        assert_eq!(verdict(&NeverRejoins, true), "violation of invariant/isr-recovers");
    }
}
