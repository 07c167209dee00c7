//! Planted bugs of tuple trees. Each replaces one rule.

use super::rules::Rules;
use crate::planted_bugs;
use crate::records::Offset;

planted_bugs! {
    "acks-before-flush",
        doc: "the sink bolt acks each tuple on arrival, and writes it later in a batch",
        source: "apache/storm #4798 (STORM-960)",
        caught_by: "invariant/complete-trees-written",
        fn may_ack(&self, _: bool) -> bool { true }
    "unanchored-tuples",
        doc: "the split bolt emits tuples without an anchor, so the tree completes without them",
        source: "mutant",
        caught_by: "invariant/complete-trees-written",
        fn anchors_children(&self) -> bool { false }
    "commits-emitted-offsets",
        doc: "the spout commits the offsets that it has emitted, although their trees are pending",
        source: "mutant",
        caught_by: "invariant/at-least-once",
        fn offset_to_commit(&self, _: Option<Offset>, next: Offset) -> Offset { next }
}
