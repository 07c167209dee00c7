//! The requests that were never sent, and the figures that a run would have had with them.
//!
//! An open loop drops the arrivals that find no idle client. In a closed loop, a stalled client
//! sends nothing, so a long outage spoils only a few requests (coordinated omission). Neither may
//! help a run to meet a bound.

use super::Waits;
use super::downtime::MIN_STALL;
use crate::base::id::ClientId;
use crate::base::time::Span;

/// A long time from a client's request to its next success.
#[derive(Clone, Copy, Debug)]
pub(super) struct Stall {
    length: Span,
    /// The requests that the client has sent in that time.
    sent: u64,
    /// Whether the end of the run has cut it short.
    pub(super) is_open: bool,
}

impl Stall {
    #[inline]
    pub(super) fn new(length: Span, sent: usize) -> Option<Stall> {
        (length > MIN_STALL).then_some(Stall { length, sent: sent as u64, is_open: false })
    }
}

/// The waits of some requests, including those that were not sent.
#[derive(Default)]
pub(super) struct Demand {
    /// The known waits, in ascending order.
    known: Vec<u64>,
    /// The length of each stall, and the number of omitted requests that are spread evenly over it.
    omitted: Vec<(u64, u64)>,
    /// Likewise for the stalls that the end of the run has cut short.
    open: Vec<(u64, u64)>,
    /// The arrivals that never had a response.
    dropped: u64,
    /// The unusually long waits at the end, whose requests may still fail.
    pub(super) undecided: u64,
}

impl Demand {
    pub(super) fn dropped(&self) -> u64 {
        self.dropped
    }

    fn stalls(&self) -> impl Iterator<Item = &(u64, u64)> {
        self.omitted.iter().chain(&self.open)
    }

    pub(super) fn omitted(&self) -> u64 {
        self.stalls().map(|(_, count)| count).sum()
    }

    /// Returns the demand if the open stalls never end, so that their requests get no response.
    pub(super) fn at_worst(&self) -> Demand {
        let dropped = self.dropped + self.open.iter().map(|(_, count)| count).sum::<u64>();
        Demand { known: self.known.clone(), omitted: self.omitted.clone(), open: Vec::new(), dropped, ..*self }
    }

    /// Returns the number of omitted requests that would have waited longer than this.
    pub(super) fn omitted_above(&self, limit: u64) -> u64 {
        let above = |&(length, count): &(u64, u64)| {
            (u128::from(count) * u128::from(length.saturating_sub(limit)) / u128::from(length)) as u64
        };
        self.stalls().map(above).sum()
    }

    fn count(&self) -> u64 {
        self.known.len() as u64 + self.omitted() + self.dropped
    }

    /// Returns the percentile of this rank in thousandths, or `u64::MAX` if that is a dropped one.
    pub(super) fn percentile(&self, rank: u64) -> u64 {
        let allowed = self.count() - (self.count() * rank).div_ceil(1_000);
        let (mut low, mut high) = (0, u64::MAX);
        while low < high {
            let limit = low.midpoint(high);
            let known = self.known.len() - self.known.partition_point(|&wait| wait <= limit);
            if known as u64 + self.omitted_above(limit) + self.dropped <= allowed {
                high = limit;
            } else {
                low = limit + 1;
            }
        }
        low
    }

    /// Returns the mean, or `u64::MAX` if an arrival was dropped.
    pub(super) fn mean(&self) -> u64 {
        let omitted = self.stalls().map(|&(length, count)| u128::from(length) * u128::from(count) / 2);
        let sum: u128 = self.known.iter().map(|&wait| u128::from(wait)).chain(omitted).sum();
        if self.dropped > 0 { u64::MAX } else { (sum / u128::from(self.count().max(1))) as u64 }
    }
}

impl Waits {
    /// Returns the demand of all clients, and then that of each. They were active for `time`.
    pub(super) fn demands(&self, time: Span) -> (Demand, Vec<Demand>) {
        let (mut all, mut each) = (Demand::default(), Vec::from_iter(self.clients.iter().map(|_| Demand::default())));
        let mut dropped = self.of_dropped.iter().copied().peekable();
        for (index, (owner, length)) in self.owners.iter().flatten().zip(&self.lengths).enumerate() {
            if dropped.next_if_eq(&index).is_none() {
                all.known.push(length.as_nanos());
                owner.iter().for_each(|client| each[client.index()].known.push(length.as_nanos()));
            }
        }
        all.known.sort_unstable();
        (all.dropped, all.undecided) = (self.of_dropped.len() as u64, self.undecided);
        for (index, demand) in each.iter_mut().enumerate() {
            demand.known.sort_unstable();
            demand.undecided = self.clients[index].is_undecided.into();
            all.undecided += demand.undecided;
            if self.is_closed_loop {
                [demand.omitted, demand.open] = self.omitted_by(ClientId::at(index), &demand.known, time);
                all.omitted.extend(&demand.omitted);
                all.open.extend(&demand.open);
            }
        }
        (all, each)
    }

    /// Estimates the requests that a client has omitted, from its pace outside its stalls. Those of
    /// an open stall come second.
    fn omitted_by(&self, client: ClientId, waits: &[u64], time: Span) -> [Vec<(u64, u64)>; 2] {
        let threshold = self.stall_threshold(waits.iter().copied().map(Span::nanos));
        let stalls = self.clients[client.index()].stalls.iter().filter(|stall| stall.length > threshold);
        let (stalled, sent) =
            stalls.clone().fold((Span::ZERO, 0), |(time, sent), it| (time + it.length, sent + it.sent));
        let (calm, requests) = (time.max(stalled) - stalled, (waits.len() as u64).saturating_sub(sent));
        let Some(interval) = calm.as_nanos().checked_div(requests).filter(|&interval| interval > 0) else {
            return Default::default();
        };
        let omitted = |it: &Stall| (it.length.as_nanos(), (it.length.as_nanos() / interval).saturating_sub(it.sent));
        [false, true].map(|is_open| stalls.clone().filter(|it| it.is_open == is_open).map(omitted).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn omitted_requests_wait_for_the_rest_of_their_stall() {
        let demand = Demand { known: vec![1; 1_000], omitted: vec![(10_000, 1_000)], ..Demand::default() };
        assert_eq!([demand.percentile(400), demand.percentile(750), demand.mean()], [1, 4_991, 2_500]);
        assert_eq!(demand.omitted_above(2_000), 800);
    }

    #[test]
    fn dropped_arrivals_rank_above_all_waits() {
        let demand = Demand { known: Vec::from_iter(1..=95), dropped: 5, ..Demand::default() };
        assert_eq!([500, 950, 990].map(|rank| demand.percentile(rank)), [50, 95, u64::MAX]);
    }
}
