//! The modes and conditional guarantees of atomic commitment, for generated runs.

use shaketable_sim::base::id::NodeId;
use shaketable_sim::param::target::Target;
use shaketable_sim::param::{Args, Value};
use shaketable_sim::plan::Plan;
use shaketable_sim::protocol::Mode;

const CONTENTION: Mode = Mode::new("contention")
    .clients(&[("keys", &["2", "3"]), ("steps", &["3", "6"]), ("reads", &["20", "50"])])
    .messages(&["Prepare", "Vote", "Decide"])
    .milestones(&["locks-awaited", "transactions-turned-away"]);

/// Transactions that write on most nodes.
const WIDE_WRITES: &[(&str, &[&str])] = &[("keys", &["5", "8"]), ("steps", &["4", "8"]), ("reads", &["0", "20"])];

pub(super) const TWO_PHASE: &[Mode] = &[
    CONTENTION,
    Mode::new("in-doubt")
        .clients(WIDE_WRITES)
        .messages(&["Vote", "Decide", "Done", "Ask"])
        .milestones(&["transactions-prepared", "doubts"])
        .faults(&["crash", "hold"]),
];

pub(super) const THREE_PHASE: &[Mode] = &[
    CONTENTION,
    Mode::new("takeover")
        .clients(WIDE_WRITES)
        .messages(&["PreCommit", "Ready", "Decide", "Ask", "State"])
        .milestones(&["transactions-prepared", "doubts", "takeovers"])
        .faults(&["crash"]),
];

/// The conditions of [`lost_coordinator`].
pub(super) const LOST_COORDINATOR: &str = "one coordinator crashes permanently, it stores no list, no other node \
    fails, and `survivors` says that the others suffice";

/// Participants that have never failed can decide without their coordinator (Skeen 1981).
pub(super) fn lost_coordinator(args: &mut Args, plan: &mut Plan) -> bool {
    let others = plan.nodes - 1;
    let Some(mut crash) = plan.faults.iter().find(|fault| fault.kind.name == "crash").cloned() else { return false };
    let (Some(heal), true) = (plan.heal, others > 0) else { return false };
    crash.args.set("node", Value::Target(Target::Node(NodeId::at(others))));
    (crash.times, crash.lasting, crash.permanent, crash.until) = (1, None, true, heal.at);
    plan.faults = vec![crash];
    args.set("survivors", Value::Count(others as u64));
    // The first lists belong to the first nodes, and clients must never move to others.
    let mix = &mut plan.clients.mix;
    mix.set("keys", Value::Count(mix.count("keys").min(others as u64)));
    mix.set("renew", Value::Count(10_000));
    true
}
