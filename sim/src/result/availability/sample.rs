//! The measurements that one run contributes to a sweep.

use std::borrow::Cow;

use super::{Ending, Waits};
use crate::base::id::Key;
use crate::base::sorted::{Map, Set};
use crate::base::time::{Instant, Span};
use crate::spec::Spec;
use crate::spec::history::{History, Operation, Outcome};

/// The measurements of one run.
#[derive(Debug)]
pub struct RunSample<'a> {
    /// The operations that returned a result.
    pub succeeded: u64,
    /// Those that were given up, were dropped, or were overdue at the end.
    pub failed: u64,
    /// The arrivals that were dropped, because they found no idle client.
    pub dropped: u64,
    /// Those that queued for one instead.
    pub queued: u64,
    /// Whether a client sends its next request only after a response.
    pub is_closed_loop: bool,
    /// The total time in which the reads or the writes were stalled.
    pub downtime: Span,
    /// The time in which the clients were active.
    pub time_under_load: Span,
    /// The wait of each request.
    pub waits: &'a [Span],
    /// The longest outage.
    pub outage: Span,
    /// Whether that outage was mostly the timeout of a client, whose next attempt succeeded.
    pub is_timeout_bound: bool,
    /// Whether the end of the run has cut that outage short.
    pub ends_in_outage: bool,
    /// The periods without a leader, after the first election.
    pub failovers: &'a [Span],
    /// Whether the end of the run has cut the last of them short.
    pub ends_without_leader: bool,
    /// The longest outage of a single key, if it is far longer than that of the whole service.
    pub key_outage: Span,
    /// The number of keys with such an outage.
    pub unavailable_keys: u64,
    /// Whether the heal has ended a permanent fault, because no quorum was left.
    pub has_healed_permanent_fault: bool,
}

/// The periods without a leader.
#[derive(Clone, Debug, Default)]
pub(crate) struct Failovers {
    has_leader: bool,
    /// The start of the open period. The time before the first election is none.
    lost: Option<Instant>,
    /// The last change of a role, an epoch or the active faults.
    changed: Instant,
    lengths: Vec<Span>,
}

impl Failovers {
    pub(crate) fn update(&mut self, has_leader: bool, now: Instant) {
        self.changed = now;
        if std::mem::replace(&mut self.has_leader, has_leader) != has_leader {
            self.measure(now);
            self.lost = (!has_leader).then_some(now);
        }
    }

    #[inline]
    pub(crate) fn is_open(&self) -> bool {
        self.lost.is_some()
    }

    /// Takes a write that a leader has completed. If nothing has changed since its invocation,
    /// that leader has had a quorum since the last change.
    pub(crate) fn confirm_leader(&mut self, invoked: Instant) {
        if invoked > self.changed {
            self.update(true, self.changed);
        }
    }

    /// Records the open period. A handover within one instant is none.
    pub(super) fn measure(&mut self, now: Instant) {
        self.lost.take_if(|lost| *lost == now);
        self.lengths.extend(self.lost.map(|lost| now.since(lost)));
    }
}

/// Consecutive stalled reads or writes of one key.
struct Stall {
    first: Instant,
    last: Instant,
    /// The earliest success among them.
    served: Option<Instant>,
    /// The number of their attempts that failed or timed out.
    attempts: u64,
}

/// A stall is reported only if chance would produce it in fewer than one of this many periods.
const ODDS: u128 = 100_000;

/// Returns whether this many attempts might fail in a row by chance, if `stalled` of `all` requests
/// stall. Failures come in bursts, so their probability is taken to be at least a quarter.
fn is_coincidence(attempts: u64, stalled: u128, all: u128) -> bool {
    const ONE: u128 = 1 << 40;
    let expected = (0..attempts.min(1_000)).fold(all * ONE, |count, _| (count * stalled / all).max(count / 4));
    expected > ONE / ODDS
}

fn success<S: Spec>(operation: &Operation<S>) -> Option<Instant> {
    if let Outcome::Ok { returned, .. } = operation.outcome { Some(returned.at) } else { None }
}

impl Waits {
    /// Returns a history as it was at the end of the measurements.
    pub(crate) fn measured<'h, S: Spec>(&self, history: &'h History<S>) -> Cow<'h, History<S>> {
        let returns_later =
            |it: &Operation<S>| matches!(it.outcome, Outcome::Ok { returned, .. } if returned.order >= self.moments);
        let count = history.partition_point(|operation| operation.invoked.order < self.moments);
        if count == history.len() && !history.iter().any(returns_later) {
            return Cow::Borrowed(history);
        }
        let mut measured = history[..count].to_vec();
        measured.iter_mut().filter(|it| returns_later(it)).for_each(|it| it.outcome = Outcome::Unknown);
        Cow::Owned(measured)
    }

    /// Returns the measurements of a finished run, whose workload has ended at `until`.
    pub fn sample<S: Spec>(&self, history: &History<S>, until: Option<Instant>) -> RunSample<'_> {
        let history = &*self.measured(history);
        let (outage, timeout) = (self.longest.duration, self.timeout);
        let (key_outage, unavailable_keys) = self.key_outages(history);
        let is_about_timeout = timeout <= outage + outage && outage <= timeout + timeout;
        // No client is served before the failover has ended, whatever its timeout.
        let is_mostly_failover = self.failovers.lengths.iter().any(|failover| failover.times(5) > outage.times(3));
        RunSample {
            time_under_load: self.time_under_load(history, until.unwrap_or(Instant::MAX)),
            succeeded: history.iter().filter_map(success).count() as u64,
            failed: self.clients.iter().map(|client| client.failed).sum::<u64>()
                + self.dropped
                + self.queue.len() as u64,
            dropped: self.dropped,
            queued: self.queued,
            is_closed_loop: self.is_closed_loop,
            downtime: self.downtime(),
            waits: &self.lengths,
            outage,
            is_timeout_bound: self.ending == Ending::Retry && is_about_timeout && !is_mostly_failover,
            ends_in_outage: self.ending == Ending::EndOfRun,
            failovers: &self.failovers.lengths,
            ends_without_leader: self.failovers.is_open(),
            key_outage,
            unavailable_keys,
            has_healed_permanent_fault: self.has_healed_permanent_fault,
        }
    }

    /// Returns when the load has begun, given the time of the first request.
    pub(super) fn start_of_load(&self, first: Instant) -> Instant {
        if self.has_rate { first.max(self.started) } else { first }
    }

    /// Returns the time from the start of the load to the last request, success or failure, or to
    /// the end of the longest outage. It omits the pause between the workload and the final reads.
    fn time_under_load<S: Spec>(&self, history: &History<S>, until: Instant) -> Span {
        let Some(first) = history.first() else { return Span::ZERO };
        let latest = |operations: &[Operation<S>], least| {
            operations.iter().map(|it| success(it).unwrap_or(it.invoked.at)).fold(least, Instant::max)
        };
        let end = latest(history, self.last_failure.max(self.longest.start + self.longest.duration));
        let (workload, rest) = history.split_at(history.partition_point(|it| it.invoked.at < until).max(1));
        let pause = rest.first().map_or(Span::ZERO, |next| next.invoked.at.since(latest(workload, until)));
        end.since(end.min(self.start_of_load(first.invoked.at) + pause))
    }

    /// Finds the keys whose requests kept stalling while other keys were served. Returns the
    /// longest such period and the number of keys. Both are lower bounds, because only requests
    /// reveal them.
    fn key_outages<S: Spec>(&self, history: &History<S>) -> (Span, u64) {
        let explained = self.longest.duration.max(self.timeout);
        let (mut longest, mut keys) = (Span::ZERO, Set::new());
        let mut close = |((key, is_read), stall): ((Key, bool), Stall)| {
            let length = stall.served.unwrap_or(stall.last).since(stall.first);
            // A single request may only have been unlucky in its choice of nodes.
            if stall.last == stall.first || length <= explained + explained {
                return;
            }
            let (mut stalled, mut all) = (0, 0);
            let later = &history[history.partition_point(|other| other.invoked.at < stall.first)..];
            let during = later.iter().take_while(|other| other.invoked.at <= stall.last);
            // An overloaded cluster may stall the writes of all keys, and still serve reads.
            for other in during.filter(|other| S::is_read(&other.op) == is_read) {
                stalled += u128::from(success(other).is_none_or(|at| at > other.invoked.at + self.timeout));
                all += 1;
            }
            if all > 0 && !is_coincidence(stall.attempts, stalled, all) {
                longest = longest.max(length);
                keys.insert(key);
            }
        };
        let mut open: Map<(Key, bool), Stall> = Map::new();
        for (index, operation) in history.iter().enumerate() {
            let (start, deadline) = (operation.invoked.at, operation.invoked.at + self.timeout);
            let is_prompt = |operation| success(operation).is_some_and(|at| at <= deadline);
            if open.is_empty() && is_prompt(operation) {
                continue;
            }
            let class = (S::key(&operation.op), S::is_read(&operation.op));
            if is_prompt(operation) || open.get(&class).and_then(|stall| stall.served).is_some_and(|at| at <= start) {
                open.remove(&class).into_iter().for_each(|stall| close((class, stall)));
            }
            let mut concurrent = history[index..].iter().take_while(|other| other.invoked.at <= deadline);
            if !is_prompt(operation) && concurrent.any(is_prompt) {
                let stall =
                    open.get_or_insert_with(class, || Stall { first: start, last: start, served: None, attempts: 0 });
                let waited = success(operation).map_or(self.longest_failure, |at| at.since(start));
                stall.attempts += (waited.as_nanos() / self.timeout.as_nanos().max(1)).max(1);
                stall.last = start;
            }
            if let Some(stall) = open.get_mut(&class) {
                stall.served = stall.served.into_iter().chain(success(operation)).min();
            }
        }
        open.into_iter().for_each(close);
        (longest, keys.len() as u64)
    }
}
