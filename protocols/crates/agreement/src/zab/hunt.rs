//! The modes and conditional guarantees of Zab, for generated runs.

use shaketable_protocols::shared::stability::make_heartbeats_timely;
use shaketable_sim::param::{Args, Value};
use shaketable_sim::plan::Plan;
use shaketable_sim::protocol::Mode;

pub(super) const MODES: &[Mode] = &[
    Mode::new("watches")
        .params(&[("reads", &["watch"])])
        .spare_nodes(1)
        .clients(&[("reads", &["40", "70"]), ("keys", &["1", "2"])])
        .messages(&["Event", "Data", "Connect", "Connected"])
        .milestones(&["watches-fired", "watches-caught-up", "sessions-resumed"]),
    Mode::new("sessions")
        .params(&[("reads", &["local", "sync"])])
        .clients(&[("reads", &["30", "60"]), ("keys", &["1", "2"])])
        .messages(&["Connect", "Connected", "Written", "Commit", "Ping"])
        .milestones(&["sessions-resumed", "sessions-refused", "sessions-expired"])
        .faults(&["hold", "cut", "pause"]),
    Mode::new("synchronization")
        .params(&[("recent", &["0", "3", "500"]), ("log-limit", &["0", "5", "500"])])
        .clients(&[("reads", &["0", "20"])])
        .messages(&["AckEpoch", "Diff", "NewLeader", "AckLeader", "UpToDate"])
        .milestones(&["diffs-taken", "logs-read", "logs-truncated"])
        .faults(&["crash", "campaign"]),
    Mode::new("snapshot-transfers")
        .params(&[("recent", &["0", "3"]), ("log-limit", &["0"]), ("snapshot-every", &["50", "500"])])
        .clients(&[("reads", &["0", "20"])])
        .messages(&["Snapshot", "NewLeader"])
        .milestones(&["snapshots-installed"])
        .faults(&["crash"]),
    Mode::new("elections")
        .clients(&[("reads", &["80", "100"])])
        .messages(&["Vote", "LeaderInfo", "AckEpoch", "NewLeader"])
        .faults(&["crash", "campaign"]),
    Mode::new("fuzzy-snapshots")
        .params(&[("snapshot-every", &["1", "3", "10"]), ("chunk", &["1"])])
        .clients(&[("reads", &["0", "20"]), ("keys", &["2", "8"])])
        .milestones(&["fuzzy-snapshots", "snapshots-installed", "logs-truncated"])
        .faults(&["crash"]),
];

/// The conditions of [`stable_leader`].
pub(super) const STABLE_LEADER: &str =
    "no message is lost or reordered, and a heartbeat interval and two round trips are shorter than `timeout`";

pub(super) fn stable_leader(args: &mut Args, plan: &mut Plan) -> bool {
    make_heartbeats_timely(plan, args.span("heartbeat"), args.span("timeout"))
}

/// The conditions of [`synced_reads`].
pub(super) const SYNCED_READS: &str = "`reads = \"sync\"`, and no leader is deposed: there is a single server, or there \
    are no faults and the leader is stable";

/// `sync` contacts the leader but no quorum (Hunt et al. 2010, §4.4).
pub(super) fn synced_reads(args: &mut Args, plan: &mut Plan) -> bool {
    args.set("reads", Value::Choice("sync"));
    if args.count("servers") == 1 {
        return true;
    }
    plan.faults.clear();
    stable_leader(args, plan)
}
