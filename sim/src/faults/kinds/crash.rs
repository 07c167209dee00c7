//! Crashes: a process dies, between two events or between two effects of one handler, and its
//! machine loses power unless the disk keeps everything.
//!
//! ```toml
//! [[fault]]
//! crash = { node = "random", every = ["300ms", "2s"], for = ["20ms", "2s"] }
//! ```

use crate::base::rng::Stream;
use crate::base::time::Ppm;
use crate::faults::settle::{MAX_DOWN, nodes, settle_within_budget, whom};
use crate::faults::{Action, DiskAfterCrash, FaultType};
use crate::param::target::ClusterView;
use crate::param::{Args, DefaultValue, Literal, Param, Shape, Value};

pub(super) const CRASH: FaultType = FaultType {
    name: "crash",
    doc: "kills nodes; when the fault ends, they restart with the data that survived on disk",
    params: &[
        whom("node", "the target nodes"),
        Param {
            name: "disk",
            shape: Shape::Choice(&[
                ("random", "\"lose-unsynced\", \"keep-unsynced\" or \"torn\", chosen at random"),
                ("lose-unsynced", "all unsynced writes are lost"),
                (
                    "keep-unsynced",
                    "only the process dies: all writes survive, but unsynced writes can still be lost later",
                ),
                ("torn", "a random prefix of the unsynced writes survives, and the next record is torn"),
                (
                    "files",
                    "each file keeps a separate random prefix of its unsynced writes, so a later record may survive \
                     while an earlier one in another file is lost",
                ),
                ("exact", "as specified by `keep`, `torn` and `files`"),
            ]),
            default: DefaultValue::Value(Literal::Text("random")),
            doc: "the effect of the crash on unsynced records",
        },
        Param {
            name: "keep",
            shape: Shape::Odds,
            default: DefaultValue::Value(Literal::Text("0%")),
            doc: "the fraction of unsynced writes that survives, oldest first; requires `disk = \"exact\"`",
        },
        Param {
            name: "torn",
            shape: Shape::Flag,
            default: DefaultValue::Value(Literal::Flag(false)),
            doc: "whether the next record is torn; requires `disk = \"exact\"`",
        },
        Param {
            name: "after-effects",
            shape: Shape::Counts(0, 1_000_000),
            default: DefaultValue::Value(Literal::Count(0)),
            doc: "delay the crash by this many effects of the node (sampled from the range), so that it can interrupt \
                 a handler",
        },
        MAX_DOWN,
        Param {
            name: "files",
            shape: Shape::Flag,
            default: DefaultValue::Absent,
            doc: "whether each file keeps a separate prefix, with `keep` applying to the first file; requires `disk = \
                 \"exact\"`",
        },
    ],
    instantaneous: false,
    resolve,
    action: |args, _| Action::Crash {
        nodes: nodes(args),
        keep: match args.get("files") {
            Some(Value::Flag(true)) => DiskAfterCrash::Files(args.odds("keep")),
            _ => DiskAfterCrash::Share(args.odds("keep"), args.flag("torn")),
        },
        after_effects: args.counts("after-effects").0 as u32,
    },
};

fn resolve(args: &Args, view: &ClusterView<'_>, rng: &mut Stream) -> Option<Args> {
    let mut settled = settle_within_budget(args, view, rng)?;
    let disk = match args.choice("disk") {
        "random" => *rng.pick(&["lose-unsynced", "keep-unsynced", "torn"])?,
        chosen => chosen,
    };
    let (keep, torn) = match disk {
        "lose-unsynced" => (Ppm::ZERO, false),
        "keep-unsynced" => (Ppm::ONE, false),
        "torn" => (Ppm::new(rng.below(1_000_000) as u32), true),
        "files" => (Ppm::new(rng.below(1_000_000) as u32), false),
        _ => (args.odds("keep"), args.flag("torn")),
    };
    let (low, high) = args.counts("after-effects");
    let after = rng.between(low, high);
    if disk == "files" {
        settled.set("files", Value::Flag(true));
    }
    settled.set("disk", Value::Choice("exact"));
    settled.set("keep", Value::Odds(keep));
    settled.set("torn", Value::Flag(torn));
    settled.set("after-effects", Value::Counts(after, after));
    Some(settled)
}
