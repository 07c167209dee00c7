//! The faults of an application's environment: its proxies, its name server and its orchestrator.

use shaketable_sim::base::id::{Endpoint, NodeId};
use shaketable_sim::base::rng::Stream;
use shaketable_sim::faults::hosted::applications::{ApplicationFault, Disturbance, DnsError, RequestSelector};
use shaketable_sim::faults::{Action, FaultType, ends, nodes, settle, settle_node, whom};
use shaketable_sim::param::target::ClusterView;
use shaketable_sim::param::{Args, DefaultValue, Literal, Param, Shape, Value};

use super::{KILL, MAX_SEED, settle_seed};

const NODE: Param = whom("node", "the target nodes");

const PEER: Param =
    Param::optional("peer", Shape::Target, "only connections with these nodes or clients; any by default");

const CONNECTIONS: Param = Param::new(
    "connections",
    Shape::Choice(&[("one", "a random connection of each node"), ("all", "every connection")]),
    DefaultValue::Value(Literal::Text("one")),
    "which established connections are affected",
);

const SEED: Param =
    Param::optional("seed", Shape::Count(0, MAX_SEED), "selects the connection or the process; random by default");

const REQUEST: Param = Param::optional(
    RequestSelector::KIND,
    Shape::Text,
    "only a request of this kind, such as \"SET\" or \"POST /orders/*\"; any by default",
);

const NTH: Param = Param::optional(
    RequestSelector::NTH,
    Shape::Count(1, u64::MAX),
    "the n-th matching request since the fault began; 1 by default",
);

const AFTER_TEST: Param = Param::optional(
    RequestSelector::AFTER_TEST,
    Shape::Text,
    "only requests between the suite's result of this test and its next result; \"\" selects those before the \
          first result",
);

/// `random` must be the last.
const DNS_ERRORS: &[(&str, &str)] = &[
    ("timeout", "the name server does not respond until the fault ends"),
    ("servfail", "the name server reports a temporary failure"),
    ("nxdomain", "the name server reports that the name does not exist"),
    ("random", "one of these, for the whole fault"),
];

pub(super) const RESET_CONNECTION: FaultType = FaultType {
    name: "reset-connection",
    doc: "resets established TCP connections of a program at both ends; both programs keep running",
    params: &[NODE, CONNECTIONS, PEER, SEED],
    instantaneous: true,
    resolve: settle_connections,
    action: |args, view| disturb(Disturbance::ResetConnection, args, view),
};

pub(super) const DROP_CONNECTION: FaultType = FaultType {
    name: "drop-connection",
    doc: "silently drops all packets of established TCP connections of a program; new connections work, and the \
          dropped ones are reset when the fault ends",
    instantaneous: false,
    action: |args, view| disturb(Disturbance::DropConnection, args, view),
    ..RESET_CONNECTION
};

pub(super) const LOSE_RESPONSE: FaultType = FaultType {
    name: "lose-response",
    doc: "drops the next response of a program, and resets its connection; the client cannot know that its request \
          took effect",
    params: &[NODE, PEER, REQUEST, NTH, AFTER_TEST],
    instantaneous: false,
    resolve: settle_peer,
    action: |args, view| disturb(Disturbance::LoseResponse, args, view),
};

pub(super) const REFUSE_REQUEST: FaultType = FaultType {
    name: "refuse-request",
    doc: "drops the next request to a program, and resets its connection; the request has no effect",
    action: |args, view| disturb(Disturbance::RefuseRequest, args, view),
    ..LOSE_RESPONSE
};

pub(super) const FAIL_DNS: FaultType = FaultType {
    name: "fail-dns",
    doc: "fails a program's lookups of other machines' names",
    params: &[
        NODE,
        Param::new(
            "error",
            Shape::Choice(DNS_ERRORS),
            DefaultValue::Value(Literal::Text("random")),
            "how the lookups fail",
        ),
    ],
    instantaneous: false,
    resolve: settle_dns_error,
    action: |args, view| disturb(Disturbance::FailDns(dns_error(args)), args, view),
};

pub(super) const CHANGE_ADDRESS: FaultType = FaultType {
    name: "change-address",
    doc: "stops a program, and restarts it with a new IP address when the fault ends; the old address becomes \
          unreachable",
    action: |args, view| disturb(Disturbance::ChangeAddress, args, view),
    ..KILL
};

pub(super) const ROLLING_RESTART: FaultType = FaultType {
    name: "rolling-restart",
    doc: "gracefully restarts programs one after the other; each program gets an equal share of `for`, or 2s without \
        that key, and is stopped for the first half of its share",
    params: &[NODE],
    instantaneous: false,
    resolve: settle_node,
    action: |args, view| disturb(Disturbance::RollingRestart, args, view),
};

pub(super) const KILL_CHILD: FaultType = FaultType {
    name: "kill-child",
    doc: "kills one child process of a program with SIGKILL; if the program then exits, it is restarted",
    params: &[NODE, SEED],
    instantaneous: true,
    resolve: settle_seed,
    action: |args, view| disturb(Disturbance::KillChild, args, view),
};

fn settle_peer(args: &Args, view: &ClusterView<'_>, rng: &mut Stream) -> Option<Args> {
    let mut args = settle_node(args, view, rng)?;
    if args.get("peer").is_some() {
        settle(&mut args, "peer", view, rng)?;
    }
    Some(args)
}

fn settle_connections(args: &Args, view: &ClusterView<'_>, rng: &mut Stream) -> Option<Args> {
    let args = settle_peer(args, view, rng)?;
    if args.choice("connections") == "one" { settle_seed(&args, view, rng) } else { Some(args) }
}

fn settle_dns_error(args: &Args, view: &ClusterView<'_>, rng: &mut Stream) -> Option<Args> {
    let mut args = settle_node(args, view, rng)?;
    if args.choice("error") == "random" {
        let (error, _) = rng.pick(&DNS_ERRORS[..DNS_ERRORS.len() - 1])?;
        args.set("error", Value::Choice(error));
    }
    Some(args)
}

fn dns_error(args: &Args) -> DnsError {
    match args.choice("error") {
        "timeout" => DnsError::Timeout,
        "servfail" => DnsError::ServerFailure,
        _ => DnsError::NoSuchName,
    }
}

fn disturb(what: Disturbance, args: &Args, view: &ClusterView<'_>) -> Action {
    let machine = |end| match end {
        Endpoint::Node(node) => node,
        Endpoint::Client(client) => NodeId::at(view.nodes.len() + client.index()),
    };
    let peers = match args.get("peer") {
        Some(_) => ends(args, "peer").into_iter().map(machine).collect(),
        None => NodeId::all(view.nodes.len() + view.clients).collect(),
    };
    let selects_one = args.get("seed").is_some() && args.get("connections") != Some(&Value::Choice("all"));
    let seed = selects_one.then(|| args.count("seed"));
    let how = ApplicationFault { what, peers, seed, request: RequestSelector::of(args) };
    Action::Application { nodes: nodes(args), how: Box::new(how) }
}
