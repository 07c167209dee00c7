//! The faults that act on the processes of a hosted node, while its machine keeps running.
//!
//! They are not in [`FAULTS`](super::FAULTS), because users' own faults may have the same names.

pub mod applications;

use super::settle::{MAX_DOWN, nodes, settle_node, settle_within_budget, whom};
use super::{Action, FaultType};
use crate::base::id::{ClientId, NodeId};
use crate::base::rng::{Delay, Stream};
use crate::base::time::Ppm;
use crate::param::target::ClusterView;
use crate::param::{Args, DefaultValue, Literal, Param, Shape, Value};

/// The faults that only programs support.
pub static HOSTED_FAULTS: [FaultType; 13] = [
    KILL,
    FaultType {
        name: "terminate",
        doc: "sends SIGTERM to a program; when the fault ends, the program is killed if it still runs, and restarts",
        action: |args, _| Action::Stop { nodes: nodes(args), control: Control::Terminate },
        ..KILL
    },
    FaultType {
        name: "exec",
        doc: "runs an operator command beside a program; a node that is down skips it",
        params: &[
            whom("node", "the nodes that run the command"),
            Param {
                name: "command",
                shape: Shape::Text,
                default: DefaultValue::Required,
                doc: "the name of a command in `[program.commands]`",
            },
        ],
        instantaneous: true,
        resolve: settle_node,
        action: |args, _| Action::Exec { nodes: nodes(args), command: args.text("command").to_owned() },
    },
    FaultType {
        name: "preempt",
        doc: "stalls the threads of a program at random instructions, while its other threads and processes run",
        params: &[
            whom("node", "the target nodes"),
            Param {
                name: "rate",
                shape: Shape::Odds,
                default: DefaultValue::Value(Literal::Text("5%")),
                doc: "the probability that a thread stalls at a breakpoint",
            },
            Param {
                name: "by",
                shape: Shape::Delay,
                default: DefaultValue::Value(Literal::Table("uniform", &["0ms", "2ms"])),
                doc: "the duration of a stall",
            },
            Param {
                name: "only",
                shape: Shape::Text,
                default: DefaultValue::Absent,
                doc: "only in functions whose name or file name contains this text",
            },
            Param {
                name: "seed",
                shape: Shape::Count(0, MAX_SEED),
                default: DefaultValue::Absent,
                doc: "the seed for breakpoints and stalls; random by default",
            },
        ],
        instantaneous: false,
        resolve: settle_seed,
        action: |args, _| {
            let only = args.get("only").map(|_| args.text("only").to_owned());
            let how = Preemption { seed: args.count("seed"), rate: args.odds("rate"), by: args.delay("by"), only };
            Action::Preempt { nodes: nodes(args), how: Box::new(how) }
        },
    },
    applications::RESET_CONNECTION,
    applications::DROP_CONNECTION,
    applications::LOSE_RESPONSE,
    applications::REFUSE_REQUEST,
    applications::FAIL_DNS,
    applications::CHANGE_ADDRESS,
    applications::ROLLING_RESTART,
    applications::KILL_CHILD,
    FaultType {
        name: "read-back",
        doc: "makes clients read all keys repeatedly, so that no write repairs a damaged file; it has no effect on \
             workloads without final reads",
        params: &[],
        instantaneous: false,
        resolve: |args, _, _| Some(args.clone()),
        action: |_, _| Action::ReadBack,
    },
];

/// The parameter of a stop that orders the restarts of services.
pub(crate) const AWAIT_DEPENDENCIES: &str = "await-dependencies";

const KILL: FaultType = FaultType {
    name: "kill",
    doc: "kills the processes of a program with SIGKILL, which closes their connections; the program restarts when \
          the fault ends",
    params: &[
        whom("node", "the target nodes"),
        MAX_DOWN,
        Param {
            name: AWAIT_DEPENDENCIES,
            shape: Shape::Flag,
            default: DefaultValue::Absent,
            doc: "if false, a service without a restart policy restarts at once, as in `docker compose restart`; by \
                  default, it waits for its dependencies, as in `docker compose up`",
        },
    ],
    instantaneous: false,
    resolve: settle_within_budget,
    action: |args, _| Action::Stop { nodes: nodes(args), control: Control::Kill },
};

const MAX_SEED: u64 = u32::MAX as u64;

/// Fixes the seed of a fault, so that it does not depend on the other faults of a case.
fn settle_seed(args: &Args, view: &ClusterView<'_>, rng: &mut Stream) -> Option<Args> {
    let mut args = settle_node(args, view, rng)?;
    if args.get("seed").is_none() {
        args.set("seed", Value::Count(rng.below(MAX_SEED)));
    }
    Some(args)
}

/// The parameters of the fault `preempt`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Preemption {
    /// The seed for breakpoints and stalls.
    pub seed: u64,
    /// The probability that a thread stalls at a breakpoint.
    pub rate: Ppm,
    /// The duration of a stall.
    pub by: Delay,
    /// A part of the name or the file name of each eligible function.
    pub only: Option<String>,
}

/// An instruction for the processes of a hosted node.
#[derive(Clone, PartialEq, Eq, Debug, Hash)]
pub enum Control {
    /// Kill all processes.
    Kill,
    /// Ask the program to exit.
    Terminate,
    /// Start the program again.
    Restart,
    /// Run the operator command with this name.
    Exec(String),
    /// The faults have ended.
    Healed,
    /// Kill the test command in this slot. It does not count.
    Cancel(ClientId),
    /// Kill the test command in this slot, because its time is over.
    Expire(ClientId),
    /// All test commands have ended.
    FinishTests,
    /// Run the command that adds this node to the cluster.
    AddMember(NodeId),
    /// Run the command that removes this node from the cluster.
    RemoveMember(NodeId),
    /// Run the command `after` of a scenario with clients.
    RunAfter,
    /// Do not wait for the dependencies at the next restart.
    SkipDependencies,
}
