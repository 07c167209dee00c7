//! The back-off of elections on congested links.
//!
//! A promise and the proposals that follow it carry all undecided values. If those take longer than
//! the election timeout, each ballot is replaced before it decides anything, and adds to the queue.

use shaketable_sim::base::time::Span;

use super::types::Ballot;

/// An ordinary duel ends within this many ballots.
const DUEL: u32 = 2;

/// Each further one doubles the timeout, up to this many times.
const MAX_DOUBLINGS: u32 = 5;

/// The ballots that a node has seen since the last heartbeat of a leader.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Contention {
    ballots: u32,
    latest: Option<Ballot>,
}

impl Contention {
    /// Counts a ballot, unless it or a later one was counted.
    pub(super) fn add(&mut self, ballot: Ballot) {
        if Some(ballot) > self.latest {
            (self.ballots, self.latest) = (self.ballots.saturating_add(1), Some(ballot));
        }
    }

    pub(super) fn doublings(self) -> u32 {
        self.ballots.saturating_sub(DUEL).min(MAX_DOUBLINGS)
    }

    pub(super) fn lengthen(self, timeout: Span) -> Span {
        timeout.times(1 << self.doublings())
    }
}
