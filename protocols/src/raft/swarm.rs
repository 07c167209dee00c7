//! The parameters, messages and faults that a swarm may use with Raft.

use shaketable_sim::base::time::Ppm;
use shaketable_sim::param::{Args, Literal};
use shaketable_sim::plan::Plan;
use shaketable_sim::plan::swarm::{FaultModel, TunableParam};

use super::milestones;

/// The kinds of messages that travel between servers.
pub const MESSAGES: &[&str] = &[
    "RequestPreVote",
    "PreVote",
    "RequestVote",
    "Vote",
    "AppendEntries",
    "Appended",
    "InstallSnapshot",
    "TimeoutNow",
    "Lost",
    "Rejoin",
];

/// Parameters that a swarm varies.
pub const DIALS: &[TunableParam] = &[
    TunableParam {
        param: "elections",
        values: &[Literal::Text("plain"), Literal::Text("check-quorum"), Literal::Text("pre-vote")],
    },
    TunableParam {
        param: "read",
        values: &[Literal::Text("read-index"), Literal::Text("log"), Literal::Text("lease")],
    },
    TunableParam { param: "batch", values: &[Literal::Count(1), Literal::Count(3), Literal::Count(64)] },
    TunableParam { param: "window", values: &[Literal::Count(1), Literal::Count(2), Literal::Count(16)] },
    TunableParam {
        param: "snapshot-every",
        values: &[Literal::Count(1), Literal::Count(3), Literal::Count(10), Literal::Count(50)],
    },
    TunableParam { param: "chunk", values: &[Literal::Count(1), Literal::Count(2)] },
    TunableParam { param: "membership", values: &[Literal::Text("single-server"), Literal::Text("joint")] },
];

/// Returns the fault model: fewer than half of the disks may be lost, if all servers are members
/// and stay so; clocks may do anything, except with leases.
pub fn fault_model(args: &Args, plan: &Plan) -> FaultModel {
    let leases = args.choice("read") == "lease";
    // Without pre-vote, a server that is heard and hears nobody deposes every leader (Ongaro's
    // dissertation, §9.6). With plain elections, such a leader is never replaced either.
    let deaf = plan.faults.iter().any(|fault| fault.permanent && fault.is_one_way());
    // With plain elections, the two ends of a cut depose each other for ever, and a term may be
    // too short for a snapshot. With leases, the followers that hear a leader refuse to vote, even
    // if it has lost its quorum.
    let is_unstable =
        args.choice("elections") == "plain" && plan.faults.iter().any(|fault| fault.is_permanent_partial_cut());
    let fixed = args.choice("membership") == "fixed" && args.get("members").is_none();
    // With plain elections, a removed server deposes every leader (§4.2.3), so recovery is luck.
    let keeps_members = fixed || (args.choice("elections") == "plain" && plan.heal.is_some());
    FaultModel {
        disks: if fixed { (plan.nodes - 1) / 2 } else { 0 },
        for_ever: (args.choice("elections") == "pre-vote" || !deaf) && !is_unstable,
        drift: if leases { args.odds("clock-bound").beyond(plan.clock.drift) } else { Ppm::percent(20) },
        jumps: !leases,
        skew: None,
        under_way: None,
        overload: true,
        leaders: true,
        patience: args.spans("election-timeout").1,
        messages: MESSAGES,
        milestones: milestones::ALL,
        commands: if keeps_members { &["campaign", "transfer"] } else { &["campaign", "transfer", "reconfigure"] },
    }
}
