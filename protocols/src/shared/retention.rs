//! Postpones log compaction for followers that a snapshot has failed to bring up to date.
//!
//! If a transfer takes longer than the interval between two snapshots, the entries after the
//! snapshot are gone when it arrives. The follower then needs another snapshot, and so on for ever.

use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::sorted::Map;
use shaketable_sim::base::time::{Instant, Span};

/// With very frequent snapshots, a follower may get all its updates from them. The log is not
/// retained while it lags by fewer entries than this.
const MIN_LAG: u64 = 64;

/// The log grows to at most this many entries for a follower that is slower than the clients.
const MAX_RETAINED: u64 = 100_000;

/// A follower is given up after this many election timeouts without progress.
const PATIENCE: u64 = 4;

/// The last entry that a follower has, and its pieces of a snapshot.
pub(crate) type Position = (u64, u32);

#[derive(Clone, Copy, Debug)]
struct Follower {
    position: Position,
    /// When it reached that position.
    since: Instant,
    /// One outdated snapshot is normal after a pause. The log is kept from the second on.
    is_looping: bool,
    /// The end of its backlog, once all of that has been sent.
    backlog: Option<u64>,
}

/// The followers that have installed an outdated snapshot, and have not caught up since.
#[derive(Clone, Debug, Default)]
pub(crate) struct Retention(Map<NodeId, Follower>);

impl Retention {
    /// Notes that a follower has installed a snapshot up to `last`, if that leaves it far behind.
    pub(crate) fn on_outdated_snapshot(&mut self, follower: NodeId, last: u64, commit: u64, now: Instant) {
        if commit.saturating_sub(last) >= MIN_LAG {
            let is_looping = self.0.contains_key(&follower);
            self.0.insert(follower, Follower { position: (last, 0), since: now, is_looping, backlog: None });
        }
    }

    /// Retains the log from now on for a follower with the entries up to `last`, whatever its lag.
    pub(crate) fn retain_for(&mut self, follower: NodeId, last: u64, now: Instant) {
        self.0.insert(follower, Follower { position: (last, 0), since: now, is_looping: true, backlog: None });
    }

    pub(crate) fn followers(&self) -> Vec<NodeId> {
        self.0.keys().copied().collect()
    }

    /// Notes the acknowledged position of a follower, and the last entry that was sent to it.
    ///
    /// It is released once it has acknowledged its backlog, a part of which may have to be resent.
    /// A distant follower never acknowledges the latest commit, so that only has to be on its way.
    pub(crate) fn on_progress(&mut self, follower: NodeId, position: Position, sent: u64, commit: u64, now: Instant) {
        let Some(known) = self.0.get_mut(&follower) else { return };
        if sent >= commit && position.0 >= *known.backlog.get_or_insert(commit) {
            self.0.remove(&follower);
        } else if known.position != position {
            (known.position, known.since) = (position, now);
        }
    }

    /// Returns whether a log of this length must not be compacted yet.
    pub(crate) fn postpones(&mut self, length: u64, election_timeout: Span, now: Instant) -> bool {
        self.0.retain(|_, known| length < MAX_RETAINED && now.since(known.since) < election_timeout.times(PATIENCE));
        self.0.values().any(|follower| follower.is_looping)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_log_is_kept_only_while_a_distant_follower_advances() {
        let (follower, timeout, at) = (NodeId::at(1), Span::secs(1), |seconds| Instant::ZERO + Span::secs(seconds));
        let mut retention = Retention::default();
        retention.on_outdated_snapshot(follower, 100, 163, at(0));
        retention.on_outdated_snapshot(follower, 100, 164, at(0));
        assert!(!retention.postpones(1, timeout, at(0)));
        retention.on_outdated_snapshot(follower, 100, 164, at(0));
        retention.on_progress(follower, (100, 8), 100, 200, at(3));
        retention.on_progress(follower, (100, 8), 300, 300, at(6));
        assert!(retention.postpones(1, timeout, at(6)));
        assert!(!retention.clone().postpones(1, timeout, at(7)), "it is silent");
        assert!(!retention.clone().postpones(MAX_RETAINED, timeout, at(6)));
        retention.on_progress(follower, (300, 0), 310, 310, at(6));
        assert!(!retention.postpones(1, timeout, at(6)), "it has caught up");
    }
}
