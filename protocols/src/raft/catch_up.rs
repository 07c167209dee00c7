//! Decides whether servers keep up with the log, as a membership change requires (thesis §4.2.1).
//!
//! Under a steady load, a distant server never has the whole log, so the leader accepts a lag of an
//! election timeout.
//!
//! Such a lag must be due to distance alone. A server that lacks more entries than fit into its
//! window is *saturated*, and would delay every write until it has received them. If it replicates
//! hardly faster than the clients write, it may never catch up, so the leader aborts the change.

use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::time::Span;

use super::config::Config;
use super::progress::Progress;
use super::types::LogIndex;

/// The number of [periods](period) over which a server's speed is measured.
const PATIENCE: u64 = 4;

/// Keeps the time until a change ends well below the default recovery bound.
const MAX_PERIOD: Span = Span::millis(2_500);

fn period(config: &Config) -> Span {
    config.election_timeout.1.min(MAX_PERIOD)
}

/// Returns the largest lag of a server that is not saturated: a full window, and the next batch.
fn capacity(config: &Config) -> u64 {
    ((config.window + 1) * config.batch) as u64
}

/// A leader's measurements of the lag of its followers.
#[derive(Clone, Debug)]
pub(super) struct CatchUp {
    /// The end of the log at the last two samples, which are an election timeout apart.
    tails: (LogIndex, LogIndex),
    /// How long the server has led, in whole heartbeats.
    age: Span,
    /// Whether a membership change was in progress at the last heartbeat.
    is_changing: bool,
    /// By server. Empty unless a membership change is in progress.
    trends: Vec<Trend>,
}

/// The speed of one server, sampled once per [`period`].
#[derive(Clone, Copy, Debug, Default)]
struct Trend {
    matched: u64,
    /// The server's last entry and the leader's at the start of the measurement.
    start: (u64, u64),
    samples: u64,
    /// The number of periods since the server has advanced.
    idle: u64,
    is_too_slow: bool,
}

impl Trend {
    /// A measurement needs a server that lags by more than its `capacity`, and advances at least
    /// once in `timeout` periods. A silent or merely distant server may recover when a fault ends.
    fn sample(&mut self, matched: u64, last: u64, capacity: u64, timeout: u64) {
        self.idle = if matched > self.matched { 0 } else { self.idle + 1 };
        if (1..timeout).contains(&self.idle) {
            return;
        }
        let lags = |(matched, last): (u64, u64)| matched + capacity < last;
        let is_saturated = matched > self.matched && lags(self.start) && lags((matched, last));
        self.matched = matched;
        self.samples += 1;
        self.is_too_slow =
            is_saturated && self.samples == PATIENCE && !converges(matched - self.start.0, last - self.start.1);
        if !is_saturated || self.samples == PATIENCE {
            (self.start, self.samples) = ((matched, last), 0);
        }
    }
}

/// Returns whether a server catches up soon enough. The thesis (§4.2.1) allows ten rounds, each of
/// which sends the entries written during the previous one. Rounds that shrink by a quarter reduce
/// a lag of seconds to an election timeout by then. Comparing the rates saves waiting for them.
fn converges(replicated: u64, written: u64) -> bool {
    4 * written <= 3 * replicated
}

impl CatchUp {
    pub(super) fn new(first: LogIndex) -> CatchUp {
        CatchUp { tails: (first, first), age: Span::ZERO, is_changing: false, trends: Vec::new() }
    }

    /// Takes the samples that are due. `last` is the end of the log.
    #[inline]
    pub(super) fn on_heartbeat(&mut self, is_changing: bool, last: LogIndex, peers: &[Progress], config: &Config) {
        (self.age, self.is_changing) = (self.age + config.heartbeat, is_changing);
        let (age, heartbeat) = (self.age.as_nanos(), config.heartbeat.as_nanos());
        let is_due = |period: Span| age % period.as_nanos().max(heartbeat) < heartbeat;
        if is_due(config.election_timeout.0) {
            self.tails = (self.tails.1, last);
        }
        if !is_changing {
            self.trends.clear();
        } else if is_due(period(config)) {
            let timeout = config.election_timeout.1.as_nanos().div_ceil(period(config).as_nanos());
            self.trends.resize(peers.len(), Trend::default());
            for (trend, peer) in self.trends.iter_mut().zip(peers) {
                trend.sample(peer.matched.get(), last.get(), capacity(config), timeout);
            }
        }
    }

    pub(super) fn is_changing(&self) -> bool {
        self.is_changing
    }

    /// Returns whether a server has everything that was in the log two samples ago. A snapshot can
    /// bring even a saturated one within an election timeout.
    pub(super) fn keeps_up(&self, peer: &Progress, commit: LogIndex, config: &Config) -> bool {
        let is_saturated = peer.matched.get() + capacity(config) < commit.get();
        peer.matched >= self.tails.0 && !is_saturated
    }

    /// Returns whether a server has replicated at its full speed and does not converge.
    pub(super) fn is_too_slow(&self, server: NodeId) -> bool {
        self.trends.get(server.index()).is_some_and(|trend| trend.is_too_slow)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_saturated_server_that_does_not_converge_is_too_slow() {
        // The log starts with 200 entries, and grows by 10 in each sample.
        let is_too_slow = |matched: fn(u64) -> u64, capacity| {
            let mut trend = Trend::default();
            (0..4 * PATIENCE).any(|time| {
                trend.sample(matched(time), 200 + 10 * time, capacity, 2);
                trend.is_too_slow
            })
        };
        assert!(is_too_slow(|time| 10 * time, 199));
        assert!(!is_too_slow(|time| 10 * time, 200), "it is only distant");
        assert!(is_too_slow(|time| 13 * time, 1));
        assert!(!is_too_slow(|time| 14 * time, 1), "it is catching up");
        assert!(is_too_slow(|time| time / 2, 1), "its round trip takes two periods");
        assert!(!is_too_slow(|time| time / 3, 1), "it is silent for an election timeout");
        assert!(!is_too_slow(|time| time.min(PATIENCE - 1), 1), "it has stopped");
    }
}
