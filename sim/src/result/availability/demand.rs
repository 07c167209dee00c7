//! The waits of all requests, including those that stalled clients did not send.
//!
//! In a closed loop, a stalled client sends nothing, so a long outage would spoil only a few
//! requests (coordinated omission). It therefore counts as having kept its usual pace.

use super::{ClientWait, MIN_STALL, Waits};
use crate::base::id::ClientId;
use crate::base::sort::CompactSort;
use crate::base::time::{Instant, Span};

/// A wait is a stall if it is this many times as long as the median.
const STALL_FACTOR: u64 = 5;

/// The omitted requests of one stall have at most this many different waits.
const MAX_STEPS: u64 = 256;

/// The time from a request to the next success of its client.
#[derive(Clone, Copy, Debug)]
pub struct Wait {
    pub(super) since: Instant,
    /// Its length.
    pub length: Span,
    /// The number of requests that it stands for.
    pub count: u64,
    pub(super) fate: Fate,
    /// Whether no success has ended it.
    pub(super) is_unfinished: bool,
    /// `None` for an arrival that never had a client.
    pub(super) client: Option<ClientId>,
}

/// What became of a request.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Fate {
    /// It has returned a result.
    Served,
    /// It was given up, or was overdue when the run ended.
    Failed,
    /// It was not yet overdue then.
    InFlight,
    /// It found no idle client.
    Dropped,
    /// A stalled client would have sent it.
    Omitted,
}

impl Wait {
    pub(super) fn of_arrival(since: Instant, until: Instant, fate: Fate) -> Wait {
        Wait { since, length: until.since(since), count: 1, fate, is_unfinished: false, client: None }
    }

    /// Returns whether the request would have had to wait for longer than its length.
    pub(super) fn is_lower_bound(&self) -> bool {
        self.is_unfinished || self.fate == Fate::Dropped
    }
}

/// A long time from a client's request to its next success.
#[derive(Clone, Copy, Debug)]
pub(super) struct Stall {
    pub(super) since: Instant,
    pub(super) length: Span,
    /// The measured requests that the client has sent in that time.
    pub(super) sent: u64,
    pub(super) is_unfinished: bool,
}

impl Waits {
    /// Returns the length above which a wait is a stall.
    pub(super) fn stall_threshold(&self) -> Span {
        let mut nanos = Vec::from_iter(self.ended.iter().map(|wait| wait.length.as_nanos()));
        let middle = nanos.len().saturating_sub(1) / 2;
        let median = if nanos.is_empty() { 0 } else { *nanos.select_nth_unstable(middle).1 };
        (Span::nanos(median).times(STALL_FACTOR) + self.settings.travel).max(MIN_STALL)
    }

    /// Returns the waits of all measured and omitted requests, from the shortest to the longest.
    pub(super) fn demand(&self, threshold: Span) -> Vec<Wait> {
        let mut waits = self.ended.clone();
        if self.settings.is_closed_loop {
            for (index, client) in self.clients.iter().enumerate() {
                self.add_omitted(ClientId::at(index), client, threshold, &mut waits);
            }
        }
        waits.compact_sort_by_key(|wait| wait.length);
        waits
    }

    /// Adds the requests that a client would have sent within the interval, at its pace outside its
    /// stalls. Each waits until the end of its stall.
    fn add_omitted(&self, id: ClientId, client: &ClientWait, threshold: Span, waits: &mut Vec<Wait>) {
        let interval = self.load_interval();
        let within =
            |stall: &Stall| (stall.since + stall.length).min(interval.end).since(stall.since.min(interval.end));
        let stalls = client.stalls.iter().filter(|stall| stall.length > threshold);
        let stalled = stalls.clone().fold(Span::ZERO, |sum, stall| sum + within(stall));
        let calm = interval.end.since(interval.start).max(stalled) - stalled;
        let requests = (client.succeeded + client.failed).saturating_sub(stalls.clone().map(|stall| stall.sent).sum());
        let Some(pace) = calm.as_nanos().checked_div(requests).filter(|&pace| pace > 0) else { return };
        for stall in stalls {
            let time = within(stall).as_nanos();
            let omitted = (time / pace).saturating_sub(stall.sent);
            let steps = omitted.min(MAX_STEPS);
            for step in 0..steps {
                let delay = Span::nanos(time / (steps + 1) * (step + 1));
                waits.push(Wait {
                    since: stall.since + delay,
                    length: stall.length - delay,
                    count: omitted * (step + 1) / steps - omitted * step / steps,
                    fate: Fate::Omitted,
                    is_unfinished: stall.is_unfinished,
                    client: Some(id),
                });
            }
        }
    }

    /// Returns how many of these requests were omitted, and how many of those would have failed.
    pub(super) fn count_omitted(&self, waits: &[Wait]) -> (u64, u64) {
        let omitted = waits.iter().filter(|wait| wait.fate == Fate::Omitted);
        let failed = omitted.clone().filter(|wait| wait.is_unfinished || wait.length > self.settings.give_up);
        (omitted.map(|wait| wait.count).sum(), failed.map(|wait| wait.count).sum())
    }
}

/// Returns the wait of this rank in thousandths, by the nearest rank. The waits are in order.
pub(super) fn percentile<'a>(waits: impl Iterator<Item = &'a Wait> + Clone, rank: u64) -> Option<&'a Wait> {
    let wanted = (waits.clone().map(|wait| wait.count).sum::<u64>() * rank).div_ceil(1_000);
    let mut seen = 0;
    waits.into_iter().find(|wait| {
        seen += wait.count;
        seen >= wanted
    })
}
