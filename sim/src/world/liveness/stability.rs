//! Leader stability: a cluster that has recovered must keep its leader.
//!
//! A leader that resigns repeatedly still serves every client eventually, so the other liveness
//! checks accept it.

use crate::id::NodeId;
use crate::plan::guarantee::LEADER_STABILITY;
use crate::time::{Instant, Span};
use crate::world::Core;

/// The maximum number of elections that a violation lists.
const LISTED: usize = 6;

impl Core<'_> {
    /// A node has become leader. Fails the run if that exceeds `leader-changes` in `[check]`.
    #[cold]
    pub(in crate::world) fn check_leader_stability(&mut self, leader: NodeId) {
        let (Some(limit), Some(heal)) = (self.plan.leader_change_limit(), self.plan.heal) else { return };
        let from = heal.at + Span::nanos(heal.within.as_nanos() / 2);
        let Some(healed) = self.healed.as_ref().filter(|_| self.now >= from) else { return };
        // With flexible quorums, nodes can win elections although too few remain to decide anything.
        let core = self.core_since(healed, &self.observed_health());
        if self.membership_views().without_quorum(&core).is_some() {
            return;
        }
        self.late_elections.push((self.now, leader));
        let count = self.late_elections.len();
        if count as u64 <= limit {
            return;
        }
        let describe = |(at, node): &(Instant, NodeId)| format!("{node} at {at}");
        let latest: Vec<String> = self.late_elections[count.saturating_sub(LISTED)..].iter().map(describe).collect();
        let story = vec![
            format!(
                "the faults ended at {}, but leaders are still being elected: {count} since {from}, and \
                 `leader-changes` in [check] allows {limit}",
                heal.at
            ),
            format!("latest elections: {}", latest.join(", ")),
        ];
        self.fail("liveness", LEADER_STABILITY.to_owned(), story);
    }
}
