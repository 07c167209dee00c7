//! Bit rot: a durable record is damaged at rest. This shows when the node boots next.
//!
//! ```toml
//! [[fault]]
//! rot = { node = "random", at = "8s" }
//! ```

use crate::base::rng::Stream;
use crate::base::time::Ppm;
use crate::faults::settle::{MAX_DOWN, nodes, settle_within_budget, whom};
use crate::faults::{Action, FaultType};
use crate::param::target::ClusterView;
use crate::param::{Args, DefaultValue, Literal, Param, Shape, Value};

pub(super) const ROT: FaultType = FaultType {
    name: "rot",
    doc: "permanently corrupts one durable record on each target node; the node reads the corruption at its next boot",
    params: &[
        whom("node", "the target nodes"),
        Param {
            name: "record",
            shape: Shape::Choice(&[
                (
                    "any-but-newest",
                    "a random record other than the newest, so that the corruption cannot be mistaken for a torn write",
                ),
                ("newest", "the newest record, so that the corruption looks like a torn write"),
                ("exact", "the record at `place`"),
            ]),
            default: DefaultValue::Value(Literal::Text("any-but-newest")),
            doc: "the record to corrupt",
        },
        Param {
            name: "place",
            shape: Shape::Odds,
            default: DefaultValue::Value(Literal::Text("0%")),
            doc: "the position of the record, from oldest (0%) to newest (100%); requires `record = \"exact\"`",
        },
        MAX_DOWN,
    ],
    instantaneous: true,
    resolve,
    action: |args, _| Action::Rot { nodes: nodes(args), place: args.odds("place") },
};

fn resolve(args: &Args, view: &ClusterView<'_>, rng: &mut Stream) -> Option<Args> {
    let mut settled = settle_within_budget(args, view, rng)?;
    let place = match args.choice("record") {
        "any-but-newest" => Ppm::new(rng.below(1_000_000) as u32),
        "newest" => Ppm::ONE,
        _ => args.odds("place"),
    };
    settled.set("record", Value::Choice("exact"));
    settled.set("place", Value::Odds(place));
    Some(settled)
}
