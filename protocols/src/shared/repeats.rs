//! Recognizes a repeated question whose first answer may still be in the backlog.
//!
//! A node that asks cannot see the backlog of the one that answers. If it repeats a small question
//! with a large answer, only the responder can keep the copies from filling the link.

use std::fmt;
use std::hash::Hash;

use shaketable_sim::base::digest::digest_of;
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::sorted::Map;
use shaketable_sim::base::time::Instant;
use shaketable_sim::node::{Ctx, Node};

/// The questions that each peer has asked since the backlog to it was last empty.
#[derive(Clone, Default)]
pub struct Repeats(Map<NodeId, Asked>);

#[derive(Clone, Default)]
struct Asked {
    digests: Vec<u64>,
    last: Instant,
}

impl Repeats {
    /// Takes a question, and returns whether to answer it.
    #[inline]
    pub fn admit<N: Node>(&mut self, from: NodeId, question: impl Hash, ctx: &Ctx<'_, N>) -> bool {
        !ctx.can_have_backlog() || self.add(from, digest_of(&question), ctx.backlog(from), ctx.monotonic())
    }

    fn add(&mut self, from: NodeId, digest: u64, backlog: u64, now: Instant) -> bool {
        let asked = self.0.get_or_default(from);
        // After a pause, the copies arrive at once, while the first answer still waits for a sync.
        if backlog == 0 && now > asked.last {
            asked.digests.clear();
        } else if asked.digests.contains(&digest) {
            return false;
        }
        asked.digests.push(digest);
        asked.last = now;
        true
    }
}

/// It changes with every question, which would clutter the explanations.
impl fmt::Debug for Repeats {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Repeats")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_question_is_answered_again_only_after_the_backlog_has_drained() {
        let mut repeats = Repeats::default();
        for (peer, question, backlog, now, expected) in [
            (0, 7, 0, 1, true),
            (0, 7, 0, 1, false),
            (0, 8, 9, 2, true),
            (0, 7, 9, 3, false),
            (1, 7, 9, 4, true),
            (0, 8, 0, 5, true),
            (0, 7, 9, 6, true),
        ] {
            assert_eq!(repeats.add(NodeId::at(peer), question, backlog, Instant::nanos(now)), expected, "at {now}");
        }
    }
}
