//! A protocol and faults that replace the shipped ones, so that tests of messages about files do
//! not change with them.

use std::path::Path;

use shaketable_core::scenario::Scenario;
use shaketable_core::scenario::load::load;
use shaketable_core::scenario::tables::Tables;
use shaketable_sim::base::time::{Ppm, Span};
use shaketable_sim::check::invariant::Property;
use shaketable_sim::facts::Milestone;
use shaketable_sim::faults::{Action, FaultType};
use shaketable_sim::param::{Args, DefaultValue, Literal, Param, ParamError, Shape};
use shaketable_sim::plan::Plan;
use shaketable_sim::plan::swarm::FaultModel;
use shaketable_sim::protocol::{Bug, ProtocolType};

use crate::testing::fakes::scripted;

/// Parses a scenario.
pub(crate) fn read(text: &str, tables: &Tables) -> Scenario {
    load(Path::new("case.toml"), text, tables).unwrap_or_else(|wrong| panic!("{wrong}\n{text}"))
}

/// Returns tables with the stand-ins and the shipped workloads.
pub(crate) fn tables() -> Tables {
    Tables::new(vec![raft(), paxos()], FAULTS.iter().map(|kind| FaultType { ..*kind }).collect())
}

fn raft() -> ProtocolType {
    const PARAMS: &[Param] = &[
        Param::new(
            "election-timeout",
            Shape::Spans,
            DefaultValue::Value(Literal::Texts(&["150ms", "300ms"])),
            "how long a follower waits for a leader",
        ),
        Param::span("heartbeat", "50ms", "how often a leader shows itself"),
        Param::choice(
            "read",
            &[("log", "through the log"), ("read-index", "after a round of heartbeats")],
            "log",
            "how reads are answered",
        ),
        Param::optional("learners", Shape::Target, "nodes that do not vote"),
    ];
    let doc = "a replicated log with one leader at a time (Ongaro and Ousterhout 2014)";
    let mut raft = scripted("raft", doc, "crashes of fewer than half of the nodes, with their disks intact");
    raft.params = PARAMS;
    raft.properties = vec![
        Property { name: "election-safety", doc: "at most one leader a term (§5.2)" },
        Property { name: "log-matching", doc: "equal entries have equal pasts (§5.3)" },
    ];
    raft.milestones = &[Milestone { name: "snapshots-installed", doc: "Snapshots that servers have installed." }];
    raft.bugs = vec![Bug {
        name: "forgets-vote",
        doc: "does not write its vote to disk",
        source: "§5.2",
        caught_by: "invariant/election-safety",
    }];
    raft.check = Box::new(timeouts_fit);
    raft
}

fn paxos() -> ProtocolType {
    let mut paxos =
        scripted("paxos", "agreement on one value (Lamport 1998)", "crashes of fewer than half of the nodes");
    paxos.params = const { &[Param::span("retry", "100ms", "how long a proposer waits before it tries again")] };
    paxos.properties = vec![Property { name: "agreement", doc: "no two learners learn different values" }];
    paxos
}

/// Returns the fault model of the stand-ins: every fault that needs no knowledge of the protocol.
pub(crate) fn tolerates_all(_: &Args, _: &Plan) -> FaultModel {
    FaultModel {
        overload: false,
        disks: 0,
        for_ever: true,
        drift: Ppm::ZERO,
        jumps: false,
        skew: None,
        under_way: None,
        leaders: false,
        patience: Span::millis(100),
        messages: &[],
        milestones: &[],
        commands: &[],
    }
}

fn timeouts_fit(args: &Args, plan: &Plan) -> Vec<(&'static str, ParamError)> {
    let mut errors = Vec::new();
    if args.span("heartbeat") >= args.spans("election-timeout").0 {
        errors.push(("heartbeat", ParamError::new(0..0, "a heartbeat must be shorter than `election-timeout`")));
    }
    if plan.nodes == 2 {
        errors.push(("election-timeout", ParamError::new(0..0, "two nodes bear no crash").help("write three nodes")));
    }
    errors
}

const NODE: Param = Param::new("node", Shape::Target, DefaultValue::Value(Literal::Text("random")), "the targets");

static FAULTS: &[FaultType] = &[
    FaultType {
        name: "crash",
        doc: "kills processes; they start again when it is over",
        params: &[
            NODE,
            Param::choice(
                "disk",
                &[("keep", "all"), ("lose-unsynced", "what was synced"), ("lose-all", "nothing")],
                "lose-unsynced",
                "what their disks keep",
            ),
        ],
        instantaneous: false,
        resolve: |args, _, _| Some(args.clone()),
        action: |_, _| Action::Pause { nodes: Vec::new() },
    },
    FaultType {
        name: "partition",
        doc: "cuts the links between groups of nodes",
        params: &[Param::required("groups", Shape::Groups, "who can still reach whom")],
        instantaneous: false,
        resolve: |args, _, _| Some(args.clone()),
        action: |_, _| Action::Pause { nodes: Vec::new() },
    },
    FaultType {
        name: "jump",
        doc: "moves clocks, for ever",
        params: &[NODE, Param::required("by", Shape::Shifts, "how far")],
        instantaneous: true,
        resolve: |args, _, _| Some(args.clone()),
        action: |_, _| Action::Pause { nodes: Vec::new() },
    },
];

/// A valid scenario with most tables.
pub(crate) const GOOD: &str = r#"# A leader that is cut off must not answer reads from the past
# (thesis §6.4).
#
# Second paragraph.
protocol = "raft"
nodes    = 5
duration = "30s"
seeds    = "0..200"

[raft]
election-timeout = ["150ms", "300ms"]
read = "read-index"
learners = ["n4", "n5"]

[network]
delay = { uniform = ["1ms", "10ms"] }
loss  = "1%"

[clients]
count    = 4
workload = "kv"
keys     = 3

[[fault]]
partition = { groups = [["leader"], "not(leader)"], when = { committed = 10 }, for = "3s", times = 1 }
[[fault]]
crash = { node = "random", every = ["2s", "6s"], for = ["100ms", "1s"], disk = "lose-unsynced" }
[[fault]]
jump = { node = ["n1", "n2"], by = ["-3s", "+3s"], at = "5s" }

[heal]
at     = "20s"
within = "8s"

[check]
linearizable = true
invariants   = "all"

[expect]
verdict = "pass"
reach   = { completed-ops = 100, leader-changes = 1 }
"#;
