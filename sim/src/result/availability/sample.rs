//! The measurements that one run contributes to a sweep, or shows in a replay.

use std::ops::Range;

use serde::{Deserialize, Serialize};

use super::demand::percentile;
use super::outage::Ending;
use super::{Fate, Outage, Wait, Waits};
use crate::base::time::{Instant, Span};
use crate::plan::figure::PERCENTILES;

/// The measurements of one run.
#[derive(Debug)]
pub struct RunSample<'a> {
    /// The operations that returned a result.
    pub succeeded: u64,
    /// Those that were given up, were dropped, or were overdue at the end.
    pub failed: u64,
    /// The requests that stalled clients would have sent.
    pub omitted: u64,
    /// Those among them that would have been given up.
    pub omitted_failures: u64,
    /// The arrivals that were dropped, because they found no idle client.
    pub dropped: u64,
    /// Those that queued for one instead.
    pub queued: u64,
    /// The successes during the time under load.
    pub throughput: u64,
    /// The time for which the cluster would not serve, weighted by the share of the keys.
    pub downtime: Span,
    /// The time in which the clients were active.
    pub time_under_load: Span,
    /// The waits of all requests, from the shortest to the longest.
    pub waits: Vec<Wait>,
    /// The longest outage.
    pub outage: Span,
    /// Whether that outage was mostly the timeout of a client, whose next attempt succeeded.
    pub is_timeout_bound: bool,
    /// Whether an outage has never ended.
    pub ends_in_outage: bool,
    /// The periods without a leader, after the first election.
    pub failovers: &'a [Span],
    /// Whether the last of them has never ended.
    pub ends_without_leader: bool,
    /// Whether the heal has ended a permanent fault, because no quorum was left.
    pub has_healed_permanent_fault: bool,
}

/// The number of operations of one class.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Successes {
    /// All that were invoked.
    pub invoked: u64,
    /// Those that returned a result.
    pub succeeded: u64,
}

/// The figures of one run.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Availability {
    /// The operations that change nothing.
    pub reads: Successes,
    /// All others.
    pub writes: Successes,
    /// The [`PERCENTILES`] of the successful operations without the start-up, if there are any.
    pub latency: Option<[Span; 4]>,
    /// The [`PERCENTILES`] of the time until a success, for all requests. `max-latency` bounds
    /// them.
    #[serde(default)]
    pub waits: Option<[Span; 4]>,
    /// The arrivals of an open loop that found no idle client.
    #[serde(default)]
    pub dropped: u64,
    /// `None` if no client has waited.
    pub longest_outage: Option<Outage>,
}

impl Waits {
    /// Returns the measurements of a finished run.
    pub fn sample(&self) -> RunSample<'_> {
        let (threshold, timeout, load) = (self.stall_threshold(), self.settings.timeout, self.load_interval());
        let waits = self.demand(threshold);
        let (omitted, omitted_failures) = self.count_omitted(&waits);
        let outage = self.longest_outage().map_or(Span::ZERO, |outage| outage.duration);
        let is_about_timeout = timeout <= outage + outage && outage <= timeout + timeout;
        // No client is served before the failover has ended, whatever its timeout.
        let is_mostly_failover = self.failovers.lengths.iter().any(|failover| failover.times(5) > outage.times(3));
        let given_up: u64 = self.clients.iter().map(|client| client.failed).sum();
        RunSample {
            succeeded: self.clients.iter().map(|client| client.succeeded).sum(),
            failed: given_up + self.counts.dropped + self.counts.abandoned,
            omitted,
            omitted_failures,
            dropped: self.counts.dropped,
            queued: self.counts.queued,
            throughput: self.clients.iter().map(|client| client.throughput).sum(),
            downtime: self.downtime.total(self.interval(), self.settings.keys, threshold),
            time_under_load: load.end.since(load.start),
            waits,
            outage,
            is_timeout_bound: self.outages.ending == Ending::Retry && is_about_timeout && !is_mostly_failover,
            ends_in_outage: self.outages.is_unfinished,
            failovers: &self.failovers.lengths,
            ends_without_leader: self.failovers.is_open(),
            has_healed_permanent_fault: self.has_healed_permanent_fault,
        }
    }

    /// Returns the measured interval of a finished run. Only `until` ends its load earlier.
    pub(super) fn interval(&self) -> Range<Instant> {
        let end = self.closed.unwrap_or(self.settings.end);
        self.started().min(end)..end
    }

    /// Returns the figures that a replay shows.
    pub fn availability(&self) -> Availability {
        let (waits, [writes, reads]) = (self.demand(self.stall_threshold()), self.counts.classes);
        Availability {
            reads,
            writes,
            latency: percentiles(waits.iter().filter(|wait| wait.fate == Fate::Served)),
            waits: percentiles(waits.iter()),
            dropped: self.counts.dropped,
            longest_outage: self.longest_outage(),
        }
    }

    /// Returns how many requests have waited longer than this, and the number of all.
    pub(crate) fn count_longer(&self, limit: Span) -> (u64, u64) {
        let waits = self.demand(self.stall_threshold());
        let longer = waits.iter().filter(|wait| wait.length > limit);
        (longer.map(|wait| wait.count).sum(), waits.iter().map(|wait| wait.count).sum())
    }
}

fn percentiles<'a>(waits: impl Iterator<Item = &'a Wait> + Clone) -> Option<[Span; 4]> {
    waits.clone().next()?;
    let at = |percent: usize| percentile(waits.clone(), percent as u64 * 10).map_or(Span::ZERO, |wait| wait.length);
    Some(PERCENTILES.map(|(_, percent)| at(percent)))
}
