//! Slow links: every message takes longer.
//!
//! ```toml
//! [[fault]]
//! slow-link = { by = "150ms", from = "n1", to = ["n2", "n3"], at = "1s", for = "2s" }
//! ```

use crate::faults::settle::{EPOCH, MESSAGE, NTH, about, end, ends, links, settle_ends};
use crate::faults::{Action, FaultType, LinkRule};
use crate::param::{DefaultValue, Param, Shape};

pub(super) const SLOW_LINK: FaultType = FaultType {
    name: "slow-link",
    doc: "adds latency to every message on the selected links",
    params: &[
        Param { name: "by", shape: Shape::Delay, default: DefaultValue::Required, doc: "the added latency" },
        end("from", "the senders"),
        end("to", "the receivers"),
        Param {
            name: "both",
            shape: Shape::Flag,
            default: DefaultValue::Absent,
            doc: "also affect the reverse direction",
        },
        MESSAGE,
        EPOCH,
        NTH,
    ],
    instantaneous: false,
    resolve: settle_ends,
    action: |args, _| Action::Links {
        rule: LinkRule::Slow(args.delay("by")),
        about: about(args),
        links: links(&ends(args, "from"), &ends(args, "to"), args.get("both").is_some_and(|_| args.flag("both"))),
    },
};
