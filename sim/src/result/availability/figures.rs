//! The figures of the service to all clients, and to each.

use super::Waits;
use super::unsent::Demand;
use crate::base::id::{ClientId, Endpoint};
use crate::base::time::{Instant, Span};
use crate::plan::ClientPlan;
use crate::plan::figure::{Figure, Scope};
use crate::result::figures::{Figures, Measurement, Unsent, ratio};
use crate::spec::Spec;
use crate::spec::history::{History, Outcome};

const MILLION: u64 = 1_000_000;

/// The percentiles of the waits, each with its rank in thousandths.
const RANKS: [(&str, usize); 5] = [("p50", 500), ("p90", 900), ("p99", 990), ("p99.9", 999), ("p100", 1_000)];

/// Returns the percentiles and the mean of these waits, each given with whether it is open. A
/// figure is a lower bound if the open waits could still raise it.
fn percentile_figures(waits: &[(Span, bool)]) -> Vec<(&'static str, Measurement)> {
    let sorted = |if_open: fn(u64) -> u64| {
        let length = |&(wait, is_open): &(Span, bool)| if is_open { if_open(wait.as_nanos()) } else { wait.as_nanos() };
        let mut lengths = Vec::from_iter(waits.iter().map(length));
        lengths.sort_unstable();
        lengths
    };
    let (least, most) = (sorted(|length| length), sorted(|_| u64::MAX));
    let figure = |(name, rank): (&'static str, usize)| {
        let index = (waits.len() * rank).div_ceil(1_000).checked_sub(1)?;
        Some((name, Measurement { value: least[index], is_lower_bound: most[index] > least[index] }))
    };
    let mean = least.iter().map(|&wait| u128::from(wait)).sum::<u128>().checked_div(least.len() as u128);
    let mean = mean.map(|mean| ("mean-latency", Measurement { value: mean as u64, is_lower_bound: most != least }));
    RANKS.into_iter().filter_map(figure).chain(mean).collect()
}

/// Adds the values that the figures would have with the requests that were not sent. Of the others,
/// `failed` have failed.
fn add_unsent(figures: &mut Figures, of: Option<Endpoint>, demand: &Demand, (all, failed): (u64, u64), give_up: Span) {
    let (dropped, omitted) = (demand.dropped(), demand.omitted());
    if dropped + omitted + demand.undecided == 0 {
        return;
    }
    let values = |demand: &Demand, lost: u64| {
        // The requests of an open stall are not yet among the failed ones, as dropped arrivals are.
        let failed = failed + demand.omitted_above(give_up.as_nanos()) + (demand.dropped() - dropped);
        let succeeded =
            ratio(failed + lost, all + omitted + lost, MILLION).map(|it| ("succeeded", MILLION.saturating_sub(it)));
        let percentiles = RANKS.map(|(name, rank)| (name, demand.percentile(rank as u64)));
        percentiles.into_iter().chain([("mean-latency", demand.mean())]).chain(succeeded)
    };
    for ((name, value), (_, worst)) in values(demand, 0).zip(values(&demand.at_worst(), demand.undecided)) {
        figures.set_unsent(name, of, Unsent { value, worst, dropped, omitted });
    }
}

impl Waits {
    /// Adds the figures of a run that has ended at `end`. `figures` must have its messages.
    pub(crate) fn add_figures<S: Spec>(
        &self,
        figures: &mut Figures,
        history: &History<S>,
        (plan, end): (&ClientPlan, Instant),
    ) {
        let history = &*self.measured(history);
        let sample = self.sample(history, plan.until());
        if let Some(&longest) = sample.failovers.iter().max() {
            let is_lower_bound = sample.ends_without_leader;
            figures.set("failover", None, Measurement { value: longest.as_nanos(), is_lower_bound });
        }
        let Some(first) = history.first() else { return };
        let (mut successes, mut first_success) = (vec![0; self.clients.len()], None::<Instant>);
        for operation in history {
            if let Outcome::Ok { returned, .. } = operation.outcome {
                successes[operation.id.client.index()] += 1;
                first_success = Some(first_success.map_or(returned.at, |earlier| earlier.min(returned.at)));
            }
        }
        let value = first_success.unwrap_or(end).since(first.invoked.at).as_nanos();
        figures.set("startup", None, Measurement { value, is_lower_bound: first_success.is_none() });
        figures.set(
            "outage",
            None,
            Measurement {
                value: sample.outage.as_nanos(),
                is_lower_bound: sample.ends_in_outage || self.ends_unserved,
            },
        );
        figures.set("downtime", None, sample.downtime);
        let measured =
            sample.time_under_load - self.started.since(self.start_of_load(first.invoked.at).min(self.started));
        let down = ratio(sample.downtime.as_nanos(), measured.as_nanos(), MILLION);
        // While only some keys are unavailable, other requests keep ending the outages.
        let failed = sample.failed - self.failed_in_startup;
        let refused = ratio(failed, failed + sample.succeeded, MILLION).unwrap_or(0);
        down.into_iter().for_each(|down| figures.set("uptime", None, MILLION.saturating_sub(down.max(refused))));
        for (total, name) in [("messages-sent", "messages/op"), ("bytes-sent", "bytes/op")] {
            let select = |scope| figures.select(&Figure { name: total.to_owned(), scope });
            for (of, sent) in [Scope::Run, Scope::Nodes].map(select).concat() {
                ratio(sent.value, sample.succeeded, 1_000).into_iter().for_each(|value| figures.set(name, of, value));
            }
        }
        let (demand, demands) = self.demands(measured);
        let mut add = |of, succeeded: u64, failed: u64, waits: &[(Span, bool)], demand: &Demand| {
            let share = ratio(failed, succeeded + failed, MILLION).map(|failed| MILLION - failed);
            let rate = ratio(succeeded, sample.time_under_load.as_nanos(), MILLION * MILLION);
            for (name, value) in [("succeeded", share), ("ops/s", rate), ("completed-ops", Some(succeeded))] {
                value.into_iter().for_each(|value| figures.set(name, of, value));
            }
            for (name, value) in percentile_figures(waits) {
                figures.set(name, of, value);
            }
            add_unsent(figures, of, demand, (succeeded + failed, failed), plan.give_up);
        };
        let mut all = Vec::from_iter(self.lengths.iter().map(|length| (*length, false)));
        self.open.iter().for_each(|&wait| all[wait].1 = true);
        add(None, sample.succeeded, sample.failed, &all, &demand);
        let mut waits = vec![Vec::new(); self.clients.len()];
        for (owner, wait) in self.owners.iter().flatten().zip(all) {
            owner.iter().for_each(|client| waits[client.index()].push(wait));
        }
        for (index, client) in self.clients.iter().enumerate() {
            add(
                Some(Endpoint::Client(ClientId::at(index))),
                successes[index],
                client.failed,
                &waits[index],
                &demands[index],
            );
        }
    }

    /// Attributes the latest waits to a client. Those of dropped arrivals belong to none.
    #[inline]
    pub(super) fn attribute(&mut self, client: Option<ClientId>) {
        if let Some(owners) = &mut self.owners {
            owners.resize(self.lengths.len(), client);
        }
    }

    /// Returns how many requests have waited longer than this, and the number of all.
    pub(crate) fn count_longer(&self, limit: Span) -> (usize, usize) {
        (self.lengths.iter().filter(|&&length| length > limit).count(), self.lengths.len())
    }
}
