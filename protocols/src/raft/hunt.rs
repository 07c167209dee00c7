//! The modes and conditional guarantees of Raft, for generated runs.

use shaketable_sim::param::Args;
use shaketable_sim::plan::Plan;
use shaketable_sim::protocol::Mode;

use crate::shared::stability::{make_heartbeats_timely, remove_disruptive_nodes};

const MEMBERSHIP: (&str, &[&str]) = ("membership", &["single-server", "joint"]);

pub(super) const MODES: &[Mode] = &[
    Mode::new("leases")
        .params(&[("read", &["lease"])])
        .clients(&[("reads", &["60", "90"]), ("keys", &["1", "2"])])
        .messages(&["AppendEntries", "Appended", "RequestVote"])
        .milestones(&["reads-by-lease"])
        .faults(&["campaign", "isolate", "hold", "crash"]),
    Mode::new("transfers")
        .params(&[("read", &["lease"])])
        .clients(&[("reads", &["40", "90"]), ("keys", &["1", "2"])])
        .messages(&["TimeoutNow"])
        .milestones(&["transfers-completed"])
        .faults(&["transfer", "isolate", "hold"]),
    Mode::new("pre-vote")
        .params(&[("elections", &["pre-vote"])])
        .clients(&[("reads", &["0", "20"])])
        .messages(&["RequestPreVote", "PreVote", "RequestVote", "Vote", "TimeoutNow"])
        .milestones(&["transfers-completed"])
        .faults(&["transfer", "campaign", "isolate", "cut"]),
    Mode::new("read-index")
        .params(&[("read", &["read-index"])])
        .clients(&[("reads", &["60", "90"]), ("keys", &["1", "2"])])
        .messages(&["AppendEntries", "Appended"])
        .milestones(&["reads-after-round"])
        .faults(&["campaign", "isolate", "hold"]),
    Mode::new("snapshots")
        .params(&[("snapshot-every", &["1", "3", "10"]), ("chunk", &["1", "2"])])
        .clients(&[("reads", &["0", "20"]), ("keys", &["2", "8"])])
        .messages(&["InstallSnapshot", "AppendEntries", "Appended"])
        .milestones(&["snapshots-taken", "snapshots-installed", "duplicates-absorbed"]),
    Mode::new("small-batches")
        .params(&[("batch", &["1", "2"]), ("window", &["1", "2"])])
        .clients(&[("reads", &["0", "20"])])
        .messages(&["AppendEntries", "Appended", "Vote"])
        .milestones(&["commits-before-own-sync", "torn-records-cut"]),
    Mode::new("membership")
        .params(&[MEMBERSHIP])
        .spare_nodes(1)
        .milestones(&["learners-promoted", "configurations-rolled-back", "leaders-left"])
        .faults(&["reconfigure", "isolate", "crash"]),
    Mode::new("rejoin")
        .params(&[MEMBERSHIP])
        .messages(&["Lost", "Rejoin", "Appended", "Vote"])
        .milestones(&["disks-distrusted", "servers-rejoined", "learners-promoted"])
        .faults(&["wipe", "isolate", "hold", "crash"]),
];

/// The conditions of [`stable_leader`].
pub const STABLE_LEADER: &str = "no message is lost or reordered, and a heartbeat interval plus two round \
    trips is shorter than the election timeout. Without pre-vote, the guarantee also requires that no link stays cut \
    and no server is removed";

/// Restricts a run of any protocol with Raft's parameters (Ongaro's thesis §3.9, §4.2.3 and §9.6).
pub fn stable_leader(args: &mut Args, plan: &mut Plan) -> bool {
    if args.choice("elections") != "pre-vote" {
        remove_disruptive_nodes(plan);
    }
    let shortest = args.spans("election-timeout").0 - super::config::tick(args).unwrap_or_default();
    make_heartbeats_timely(plan, args.span("heartbeat"), shortest)
}
