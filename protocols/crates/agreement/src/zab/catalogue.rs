//! Zab's entry in the catalogue of protocols.

use shaketable_protocols::shared::coordination::Agents;
use shaketable_protocols::shared::tables::protocol;
use shaketable_sim::node::groups::Duty;
use shaketable_sim::param::Args;
use shaketable_sim::plan::Plan;
use shaketable_sim::protocol::Guarantee;

use super::bugs::{BUGS, planted};
use super::config::{Config, PARAMS};
use super::hunt;
use super::{Zab, milestones};

protocol! {
    name: "zab",
    doc: "Zab: ZooKeeper's atomic broadcast, with observers, sessions and watches (Junqueira et al. 2011; Hunt et al. 2010)",
    tolerates: "fewer than half of the servers down, partitioned or with a lost or corrupted disk (except corruption \
                of the newest record); any fault on observers and on all but one agent; any message loss and delay, \
                but no single link that stays cut; any clock error. Reads are ordered within a session, but not linearizable",
    notation: "`2.7` is a zxid: transaction 7 of epoch 2; a session is identified by the zxid that opened it; `#3 of 1f` is packet 3 on the link with ID 1f",
    milestones: milestones::ALL,
    nodes: Zab,
    config: |args, plan| Config::from_args(args).map(|config| Config { heal: plan.heal.map(|heal| heal.at), ..config }),
    misfits: agents(args, plan).misfits(plan, args.span("timeout").times(2)),
    kinds: [
        kind_by("server", "the voting servers", |args| args.count("servers") as usize, Duty::CatchUp),
        kind_by("observer", "the non-voting servers", |args| args.count("observers") as usize, Duty::Nothing),
        kind("agent", "the application nodes, which hold the sessions", 1.., Duty::Custom),
    ],
    // A session belongs to an agent, so a client that moves to another agent starts a new one.
    guarantees: [
        level("ordered-sequential"), node_sessions(),
        guarantee_if(Guarantee::Linearizability, hunt::SYNCED_READS, hunt::synced_reads),
        guarantee_if(Guarantee::StableLeader, hunt::STABLE_LEADER, hunt::stable_leader),
        modes(hunt::MODES),
    ],
}

fn agents(args: &Args, plan: &Plan) -> Agents {
    Agents { first: (args.count("servers") + args.count("observers")) as usize, nodes: plan.nodes }
}

mod swarm {
    use shaketable_sim::base::time::Ppm;
    use shaketable_sim::param::Args;
    use shaketable_sim::param::Literal::{Count, Text};
    use shaketable_sim::plan::Plan;
    use shaketable_sim::plan::swarm::{FaultModel, TunableParam};

    use crate::zab::{messages, milestones};

    pub(super) const MESSAGES: &[&str] = messages::KINDS;

    pub(super) const DIALS: &[TunableParam] = &[
        TunableParam { param: "reads", values: &[Text("local"), Text("sync"), Text("watch")] },
        TunableParam { param: "recent", values: &[Count(0), Count(3), Count(500)] },
        TunableParam { param: "log-limit", values: &[Count(0), Count(5), Count(500)] },
        TunableParam { param: "snapshot-every", values: &[Count(1), Count(10), Count(50)] },
        TunableParam { param: "chunk", values: &[Count(1), Count(64)] },
    ];

    /// The nodes that keep their disks must include a quorum of the servers, and an agent.
    pub(super) fn fault_model(args: &Args, plan: &Plan) -> FaultModel {
        let servers = args.count("servers") as usize;
        // Votes are relayed, so servers may elect a leader that they cannot reach, again and again.
        let for_ever = !plan.faults.iter().any(|fault| fault.is_permanent_partial_cut());
        FaultModel {
            overload: true,
            for_ever,
            messages: MESSAGES,
            milestones: milestones::ALL,
            ..FaultModel::default()
        }
        .lost_disks(((servers - 1) / 2).min(super::agents(args, plan).spare_disks()))
        .clock_drift(Ppm::percent(20))
        .clock_jumps()
        .elections(args.span("timeout"))
        .commands(&["campaign"])
    }
}
