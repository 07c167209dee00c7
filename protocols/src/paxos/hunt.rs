//! The modes and conditional guarantees of Multi-Paxos, for generated runs.

use shaketable_sim::param::Args;
use shaketable_sim::plan::Plan;
use shaketable_sim::protocol::Mode;

use crate::shared::stability::{make_heartbeats_timely, remove_disruptive_nodes};

pub(super) const MODES: &[Mode] = &[
    Mode::new("leases")
        .params(&[("read", &["lease"])])
        .clients(&[("reads", &["60", "90"]), ("keys", &["1", "2"])])
        .messages(&["Heartbeat", "Alive", "Prepare"])
        .milestones(&["reads-by-lease"])
        .faults(&["campaign", "isolate", "hold", "crash"]),
    Mode::new("transfers")
        .params(&[("read", &["lease"])])
        .clients(&[("reads", &["40", "90"]), ("keys", &["1", "2"])])
        .messages(&["TakeOver"])
        .milestones(&["transfers-completed"])
        .faults(&["transfer", "isolate", "hold"]),
    Mode::new("confirmed-reads")
        .params(&[("read", &["confirm"])])
        .clients(&[("reads", &["60", "90"]), ("keys", &["1", "2"])])
        .messages(&["Heartbeat", "Alive", "Accept", "Accepted"])
        .milestones(&["reads-confirmed", "values-adopted"])
        .faults(&["campaign", "isolate", "hold"]),
    Mode::new("snapshots")
        .params(&[("snapshot-every", &["1", "3", "10"]), ("chunk", &["1", "2"])])
        .clients(&[("reads", &["0", "20"]), ("keys", &["2", "8"])])
        .messages(&["Install", "Lacks", "Learn", "Promise"])
        .milestones(&["snapshots-taken", "snapshots-installed", "leads-after-catch-up", "duplicates-absorbed"]),
    Mode::new("duels")
        .params(&[("elections", &["plain"])])
        .clients(&[("reads", &["0", "20"])])
        .messages(&["Prepare", "Promise", "Accept", "Accepted", "Nack"])
        .milestones(&["values-adopted", "gaps-filled"])
        .faults(&["campaign", "hold", "cut", "crash"]),
    Mode::new("reconfiguration")
        .params(&[("alpha", &["1", "2", "4"])])
        .spare_nodes(1)
        .milestones(&["joiners-prepared", "windows-filled", "leaders-left"])
        .faults(&["reconfigure", "isolate", "crash"]),
];

/// The conditions of [`stable_leader`].
pub(super) const STABLE_LEADER: &str = "no message is lost or reordered, and a heartbeat interval plus two round \
    trips is shorter than the election timeout. With plain elections, the guarantee also requires that no link stays \
    cut and no member is removed";

pub(super) fn stable_leader(args: &mut Args, plan: &mut Plan) -> bool {
    if args.choice("elections") == "plain" {
        remove_disruptive_nodes(plan);
    }
    make_heartbeats_timely(plan, args.span("heartbeat"), args.spans("election-timeout").0)
}
