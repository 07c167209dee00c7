//! Clock drift: a clock runs fast or slow, and all timers with it.
//!
//! ```toml
//! [[fault]]
//! clock-drift = { node = "random", by = "40%", every = ["1s", "4s"], for = ["500ms", "4s"] }
//! ```

use crate::base::rng::Stream;
use crate::faults::settle::{nodes, settle_node, whom};
use crate::faults::{Action, FaultType};
use crate::param::target::ClusterView;
use crate::param::{Args, DefaultValue, Literal, Param, Shape, Value};

pub(super) const CLOCK_DRIFT: FaultType = FaultType {
    name: "clock-drift",
    doc: "makes the clocks and timers of nodes run fast or slow; if several drifts affect one clock, the largest \
         applies",
    params: &[
        whom("node", "the target nodes"),
        Param { name: "by", shape: Shape::Odds, default: DefaultValue::Required, doc: "the drift rate" },
        Param {
            name: "direction",
            shape: Shape::Choice(&[("either", "fast or slow, chosen at random"), ("fast", "fast"), ("slow", "slow")]),
            default: DefaultValue::Value(Literal::Text("either")),
            doc: "the direction of the drift",
        },
    ],
    instantaneous: false,
    resolve,
    action: |args, _| {
        let by = args.odds("by").parts() as i32;
        Action::Drift { nodes: nodes(args), rate: if args.choice("direction") == "slow" { -by } else { by } }
    },
};

fn resolve(args: &Args, view: &ClusterView<'_>, rng: &mut Stream) -> Option<Args> {
    let mut settled = settle_node(args, view, rng)?;
    let direction = match args.choice("direction") {
        "either" => *rng.pick(&["fast", "slow"])?,
        chosen => chosen,
    };
    settled.set("direction", Value::Choice(direction));
    Some(settled)
}
