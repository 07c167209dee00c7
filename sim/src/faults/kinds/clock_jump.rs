//! Clock jumps: the clock is set, forwards or backwards.
//!
//! ```toml
//! [[fault]]
//! clock-jump = { node = "random", by = ["-30s", "+30s"], every = ["500ms", "3s"] }
//! ```

use crate::base::rng::Stream;
use crate::faults::settle::{nodes, settle_node, whom};
use crate::faults::{Action, FaultType};
use crate::param::target::ClusterView;
use crate::param::{Args, DefaultValue, Param, Shape, Value};

pub(super) const CLOCK_JUMP: FaultType = FaultType {
    name: "clock-jump",
    doc: "steps the clocks of nodes permanently; timers are not affected",
    params: &[
        whom("node", "the target nodes"),
        Param {
            name: "by",
            shape: Shape::Shifts,
            default: DefaultValue::Required,
            doc: "the size of the jump (sampled from the range)",
        },
    ],
    instantaneous: true,
    resolve,
    action: |args, _| Action::Jump { nodes: nodes(args), by: args.shifts("by").0 },
};

fn resolve(args: &Args, view: &ClusterView<'_>, rng: &mut Stream) -> Option<Args> {
    let mut settled = settle_node(args, view, rng)?;
    let (low, high) = args.shifts("by");
    let by = low.wrapping_add(rng.between(0, high.abs_diff(low)) as i64);
    settled.set("by", Value::Shifts(by, by));
    Some(settled)
}
