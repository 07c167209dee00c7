//! The figures of the service to all clients, and to each.

use super::demand::percentile;
use super::{Fate, Wait, Waits};
use crate::base::id::{ClientId, Endpoint};
use crate::base::sort::CompactSort;
use crate::base::time::{Instant, Span};
use crate::plan::figure::{Figure, Scope};
use crate::result::figures::{Figures, Measurement, ratio};

const MILLION: u64 = 1_000_000;

/// The percentiles of the waits, each with its rank in thousandths.
const RANKS: [(&str, u64); 5] = [("p50", 500), ("p90", 900), ("p99", 990), ("p99.9", 999), ("p100", 1_000)];

/// The requests of one client, or of all.
#[derive(Clone, Copy)]
struct Requests<'a> {
    succeeded: u64,
    failed: u64,
    throughput: u64,
    /// From the shortest to the longest.
    waits: &'a [Wait],
}

impl Waits {
    /// Adds the figures of a finished run. `figures` must have its messages.
    pub(crate) fn add_figures(&self, figures: &mut Figures) {
        let (sample, interval) = (self.sample(), self.interval());
        if let Some(&longest) = sample.failovers.iter().max() {
            let is_lower_bound = sample.ends_without_leader;
            figures.set("failover", None, Measurement { value: longest.as_nanos(), is_lower_bound });
        }
        figures.set("downtime", None, sample.downtime);
        // The clients may have noticed the end of the start-up much later.
        let ready = if self.settings.is_hosted { interval.start } else { self.failovers.first.unwrap_or_default() };
        let time = interval.end.since(ready.min(interval.start));
        if let Some(down) = ratio(sample.downtime.as_nanos(), time.as_nanos(), MILLION) {
            figures.set("uptime", None, MILLION - down);
        }
        let Some(first_request) = self.startup.first_request else { return };
        let first_success = self.startup.first_success;
        let value = first_success.unwrap_or(interval.end.max(first_request)).since(first_request).as_nanos();
        figures.set("startup", None, Measurement { value, is_lower_bound: first_success.is_none() });
        let value = sample.outage.as_nanos();
        figures.set("outage", None, Measurement { value, is_lower_bound: sample.ends_in_outage });
        if let Some(time) = self.startup.first_disturbance.and_then(|at| latency_recovery(&self.ended, at)) {
            figures.set("latency-recovery", None, time);
        }
        for (total, name) in [("messages-sent", "messages/op"), ("bytes-sent", "bytes/op")] {
            let select = |scope| figures.select(&Figure { name: total.to_owned(), scope });
            for (of, sent) in [Scope::Run, Scope::Nodes].map(select).concat() {
                let per_operation = ratio(sent.value, sample.succeeded.max(sample.throughput), 1_000);
                per_operation.into_iter().for_each(|value| figures.set(name, of, value));
            }
        }
        let (succeeded, failed, throughput) = (sample.succeeded, sample.failed, sample.throughput);
        self.add_requests(figures, None, &Requests { succeeded, failed, throughput, waits: &sample.waits });
        let mut of_clients = vec![Vec::new(); self.clients.len()];
        for wait in &sample.waits {
            wait.client.iter().for_each(|client| of_clients[client.index()].push(*wait));
        }
        for (index, (client, waits)) in self.clients.iter().zip(&of_clients).enumerate() {
            let requests =
                Requests { succeeded: client.succeeded, failed: client.failed, throughput: client.throughput, waits };
            self.add_requests(figures, Some(Endpoint::Client(ClientId::at(index))), &requests);
        }
    }

    fn add_requests(&self, figures: &mut Figures, of: Option<Endpoint>, requests: &Requests<'_>) {
        let (Requests { succeeded, failed, throughput, waits }, load) = (*requests, self.load_interval());
        let (omitted, omitted_failures) = self.count_omitted(waits);
        let share = ratio(failed + omitted_failures, succeeded + failed + omitted, MILLION).map(|it| MILLION - it);
        let rate = ratio(throughput, load.end.since(load.start).as_nanos(), MILLION * MILLION);
        for (name, value) in [("succeeded", share), ("ops/s", rate), ("completed-ops", Some(succeeded))] {
            value.into_iter().for_each(|value| figures.set(name, of, value));
        }
        // A request that was never served ranks above all others.
        let (unserved, served): (Vec<&Wait>, Vec<&Wait>) = waits.iter().partition(|wait| wait.is_lower_bound());
        for (name, rank) in RANKS {
            let at_worst = percentile(served.iter().chain(&unserved).copied(), rank);
            if let Some((wait, at_worst)) = percentile(waits.iter(), rank).zip(at_worst) {
                let is_lower_bound = at_worst.is_lower_bound();
                figures.set(name, of, Measurement { value: wait.length.as_nanos(), is_lower_bound });
            }
        }
        let sum: u128 = waits.iter().map(|wait| u128::from(wait.length.as_nanos()) * u128::from(wait.count)).sum();
        if let Some(mean) = sum.checked_div(waits.iter().map(|wait| u128::from(wait.count)).sum()) {
            figures.set("mean-latency", of, Measurement { value: mean as u64, is_lower_bound: !unserved.is_empty() });
        }
    }
}

/// Returns the length of the worst period after a disturbance in which most arrivals were slow:
/// they waited longer than nine in ten before it. Each stands for the time until the next one.
fn latency_recovery(waits: &[Wait], disturbance: Instant) -> Option<Span> {
    let (mut before, mut after): (Vec<&Wait>, Vec<&Wait>) =
        waits.iter().partition(|wait| wait.since + wait.length < disturbance);
    before.retain(|wait| wait.fate == Fate::Served);
    before.compact_sort_by_key(|wait| wait.length);
    after.compact_sort_by_key(|wait| wait.since);
    let normal = percentile(before.into_iter(), 900)?.length;
    // The balance is the time of the slow arrivals less that of the others.
    let (mut start, mut balance) = (disturbance, Span::ZERO);
    let (mut worst, mut length) = (Span::ZERO, Span::ZERO);
    for (index, wait) in after.iter().enumerate() {
        let next = after.get(index + 1).map_or(wait.since + wait.length, |next| next.since);
        if wait.length <= normal {
            balance = balance - next.since(wait.since).min(balance);
            continue;
        }
        if balance == Span::ZERO {
            start = wait.since;
        }
        let end = next.min(wait.since + wait.length);
        balance = balance + end.since(wait.since);
        if balance > worst {
            (worst, length) = (balance, end.since(start));
        }
    }
    Some(length)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_latency_recovers_when_most_arrivals_are_fast_again() {
        // One request arrives in each tick, and each digit is its wait. The fault is at 5.
        let recovery = |digits: &str| {
            let wait = |(at, digit): (u64, u8)| {
                Wait::of_arrival(Instant::nanos(at), Instant::nanos(at + u64::from(digit - b'0')), Fate::Served)
            };
            let waits = Vec::from_iter((0..).zip(digits.bytes()).map(wait));
            latency_recovery(&waits, Instant::nanos(5)).map(Span::as_nanos)
        };
        assert_eq!(recovery("1111111111"), Some(0));
        assert_eq!(recovery("11111987654321111"), Some(8));
        assert_eq!(recovery("111119871543211121111"), Some(8), "single requests change nothing");
        assert_eq!(recovery("9999911111"), None, "nothing was served before the fault");
    }
}
