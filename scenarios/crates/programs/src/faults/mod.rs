//! The faults that only programs support. They act on processes, while the machine keeps running.

mod applications;
mod validation;

use shaketable_sim::base::rng::Stream;
use shaketable_sim::faults::hosted::{AWAIT_DEPENDENCIES, Control, Preemption};
use shaketable_sim::faults::{Action, FaultType, MAX_DOWN, nodes, settle_node, settle_within_budget, whom};
use shaketable_sim::param::target::ClusterView;
use shaketable_sim::param::{Args, DefaultValue, Literal, Param, Shape, Value};

pub(crate) use validation::validate;

/// They are not among the simulator's own, because users' faults may have the same names.
pub(crate) static PROGRAM_FAULTS: [FaultType; 13] = [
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
            Param::required("command", Shape::Text, "the name of a command in `[program.commands]`"),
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
            Param::new(
                "rate",
                Shape::Odds,
                DefaultValue::Value(Literal::Text("5%")),
                "the probability that a thread stalls at a breakpoint",
            ),
            Param::new(
                "by",
                Shape::Delay,
                DefaultValue::Value(Literal::Table("uniform", &["0ms", "2ms"])),
                "the duration of a stall",
            ),
            Param::optional("only", Shape::Text, "only in functions whose name or file name contains this text"),
            Param::optional(
                "seed",
                Shape::Count(0, MAX_SEED),
                "the seed for breakpoints and stalls; random by default",
            ),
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

const KILL: FaultType = FaultType {
    name: "kill",
    doc: "kills the processes of a program with SIGKILL, which closes their connections; the program restarts when \
          the fault ends",
    params: &[
        whom("node", "the target nodes"),
        MAX_DOWN,
        Param::optional(
            AWAIT_DEPENDENCIES,
            Shape::Flag,
            "if false, a service without a restart policy restarts at once, as in `docker compose restart`; by \
                  default, it waits for its dependencies, as in `docker compose up`",
        ),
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
