//! Misdirected writes: a record lands in the place of another one. Both have the right checksum.
//!
//! ```toml
//! [[fault]]
//! misdirected-write = { node = "random", at = "8s" }
//! ```

use crate::base::rng::Stream;
use crate::base::time::Ppm;
use crate::faults::settle::{MAX_DOWN, nodes, settle_within_budget, whom};
use crate::faults::{Action, FaultType};
use crate::param::target::ClusterView;
use crate::param::{Args, DefaultValue, Param, Shape, Value};

pub(super) const MISDIRECTED_WRITE: FaultType = FaultType {
    name: "misdirected-write",
    doc: "permanently overwrites a durable record with a copy of the newest record; checksums stay valid, and the node \
         reads the damage at its next boot",
    params: &[
        whom("node", "the target nodes"),
        MAX_DOWN,
        Param {
            name: "place",
            shape: Shape::Odds,
            default: DefaultValue::Absent,
            doc: "the position of the record, from oldest (0%) to newest (100%); random by default",
        },
    ],
    instantaneous: true,
    resolve,
    action: |args, _| Action::Misdirect { nodes: nodes(args), place: args.odds("place") },
};

fn resolve(args: &Args, view: &ClusterView<'_>, rng: &mut Stream) -> Option<Args> {
    let mut settled = settle_within_budget(args, view, rng)?;
    if args.get("place").is_none() {
        settled.set("place", Value::Odds(Ppm::new(rng.below(1_000_000) as u32)));
    }
    Some(settled)
}
