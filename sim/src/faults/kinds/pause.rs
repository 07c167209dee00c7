//! Pauses: a process stops for a while, as during a long garbage collection, and then continues as
//! if no time had passed. It may stop between two effects of a handler: after it has sent a
//! message, and before it sets a timer.
//!
//! ```toml
//! [[fault]]
//! pause = { node = "leader", every = ["1s", "4s"], for = ["100ms", "2s"] }
//! ```

use crate::base::rng::Stream;
use crate::faults::settle::{MAX_DOWN, nodes, settle_within_budget, whom};
use crate::faults::{Action, FaultType};
use crate::param::target::ClusterView;
use crate::param::{Args, DefaultValue, Param, Shape, Value};

pub(super) const PAUSE: FaultType = FaultType {
    name: "pause",
    doc: "suspends nodes; their state is kept, and timers and messages wait until the fault ends",
    params: &[
        whom("node", "the target nodes"),
        MAX_DOWN,
        Param {
            name: "after-effects",
            shape: Shape::Counts(0, 1_000_000),
            default: DefaultValue::Absent,
            doc: "delay the pause by this many effects of the node (sampled from the range), so that it can interrupt \
                 a handler",
        },
        Param {
            name: "only",
            shape: Shape::Choice(&[(
                "processes",
                "the kernel still accepts connections, acknowledges data and answers keepalives",
            )]),
            default: DefaultValue::Absent,
            doc: "for programs: the part of the machine that stops; by default all of it, like a suspended virtual \
                  machine. `docker pause` stops only the processes",
        },
    ],
    instantaneous: false,
    resolve,
    action: |args, _| match args.get("after-effects") {
        None => Action::Pause { nodes: nodes(args) },
        Some(_) => {
            Action::PauseBetweenEffects { nodes: nodes(args), after_effects: args.counts("after-effects").0 as u32 }
        }
    },
};

fn resolve(args: &Args, view: &ClusterView<'_>, rng: &mut Stream) -> Option<Args> {
    let mut settled = settle_within_budget(args, view, rng)?;
    if args.get("after-effects").is_some() {
        let (low, high) = args.counts("after-effects");
        let after = rng.between(low, high);
        settled.set("after-effects", Value::Counts(after, after));
    }
    Some(settled)
}
