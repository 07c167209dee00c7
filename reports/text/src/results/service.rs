//! The service that clients received in a sweep: successes, latency, outages and failovers.

use serde::{Deserialize, Serialize};
use serde_json::Value;
use shaketable_sim::base::time::Span;
use shaketable_sim::plan::bound::Bound;
use shaketable_sim::result::availability::RunSample;
use shaketable_sim::result::figures::Figures;
pub use shaketable_sim::result::figures::ratio;

use super::columns::{self, Column, Distribution};
use super::histogram::Histogram;

pub const MILLION: u64 = 1_000_000;

/// The sum of some runs. Shards store it, and its size does not grow with the number of runs.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct ServiceFigures {
    succeeded: u64,
    failed: u64,
    messages: u64,
    /// The total time under load, in nanoseconds.
    loaded: u64,
    /// The total time without a leader, in nanoseconds.
    leaderless: u64,
    /// The waits of all requests.
    pub latency: Histogram,
    /// The longest period without a leader of each run that has one. A median of all periods would
    /// reward duelling candidates, which add many short ones.
    pub failover: Histogram,
    /// The longest outage of each run.
    pub(crate) outage: Histogram,
    /// The downtime of each run.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) downtime: Histogram,
    /// The requests that stalled clients would have sent, and those that would have failed.
    #[serde(default, skip_serializing_if = "is_default")]
    omitted: u64,
    #[serde(default, skip_serializing_if = "is_default")]
    omitted_failures: u64,
    /// The successes that have followed the time under load.
    #[serde(default, skip_serializing_if = "is_default")]
    late: u64,
    /// The results within that time that are no successes, because their arrivals had queued for
    /// too long. They belong to the throughput of the cluster.
    #[serde(default, skip_serializing_if = "is_default")]
    overdue: u64,
    /// The arrivals that found no idle client, and were dropped.
    #[serde(default, skip_serializing_if = "is_default")]
    dropped: u64,
    /// Those that queued for one instead.
    #[serde(default, skip_serializing_if = "is_default")]
    queued: u64,
    /// The [`BY_SEED`] figures of each run.
    pub(crate) by_seed: [Histogram; 5],
    /// The runs whose longest outage was mostly the clients' timeout.
    pub(crate) timeout_bound: u64,
    /// The runs whose longest failover never ended.
    pub(crate) unfinished: u64,
    /// The runs with an outage that never ended.
    pub(crate) unfinished_outages: u64,
    /// The runs in which the heal has ended a permanent fault.
    pub(crate) restored_quorums: u64,
    /// The first seed with the longest failover.
    failover_seed: u64,
    /// The columns that the user has selected.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    columns: Vec<Distribution>,
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// The figures whose spread between seeds is known, besides outages and failovers.
const BY_SEED: [&str; 5] = ["failed-ppm", "ops-per-1000-s", "latency-p50", "latency-p99", "messages-per-1000-ops"];

impl ServiceFigures {
    /// Returns the figures of one run, which has sent this many messages.
    pub fn of(seed: u64, sample: &RunSample<'_>, messages: u64) -> ServiceFigures {
        let histogram = |spans: &[Span]| Histogram::of(spans.iter().map(|span| span.as_nanos()).collect());
        let longest = sample.failovers.iter().max();
        let mut figures = ServiceFigures {
            succeeded: sample.succeeded,
            failed: sample.failed,
            messages,
            loaded: sample.time_under_load.as_nanos(),
            leaderless: sample.failovers.iter().map(|span| span.as_nanos()).sum(),
            latency: Histogram::of_sorted(sample.waits.iter().map(|wait| (wait.length.as_nanos(), wait.count))),
            failover: histogram(longest.copied().as_slice()),
            outage: histogram(&[sample.outage]),
            downtime: histogram(&[sample.downtime]),
            omitted: sample.omitted,
            omitted_failures: sample.omitted_failures,
            late: sample.succeeded.saturating_sub(sample.throughput),
            overdue: sample.throughput.saturating_sub(sample.succeeded),
            dropped: sample.dropped,
            queued: sample.queued,
            by_seed: Default::default(),
            timeout_bound: sample.is_timeout_bound.into(),
            unfinished: (sample.ends_without_leader && sample.failovers.last() == longest).into(),
            unfinished_outages: sample.ends_in_outage.into(),
            restored_quorums: sample.has_healed_permanent_fault.into(),
            failover_seed: seed,
            columns: Vec::new(),
        };
        figures.by_seed = figures.overall().map(|value| Histogram::of(Vec::from_iter(value)));
        figures
    }

    /// Returns the `BY_SEED` figures of all runs together.
    pub(crate) fn overall(&self) -> [Option<u64>; 5] {
        let all = self.succeeded.saturating_add(self.failed).saturating_add(self.omitted);
        let served = self.succeeded.saturating_add(self.overdue);
        [
            ratio(self.failed.saturating_add(self.omitted_failures), all, MILLION),
            ratio(served.saturating_sub(self.late), self.loaded, MILLION * MILLION).filter(|_| all > 0),
            self.latency.percentile(50),
            self.latency.percentile(99),
            ratio(self.messages, served, 1_000),
        ]
    }

    /// Returns the shares of the arrivals that were dropped and that queued, in parts per million.
    pub(crate) fn unsent(&self) -> [u64; 2] {
        let all = self.succeeded.saturating_add(self.failed);
        [self.dropped, self.queued].map(|part| ratio(part, all, MILLION).unwrap_or(0).min(MILLION))
    }

    /// Adds the runs of later seeds.
    pub fn add(&mut self, later: &ServiceFigures) {
        if later.failover.max > self.failover.max {
            self.failover_seed = later.failover_seed;
        }
        for (count, more) in [
            (&mut self.succeeded, later.succeeded),
            (&mut self.failed, later.failed),
            (&mut self.messages, later.messages),
            (&mut self.loaded, later.loaded),
            (&mut self.leaderless, later.leaderless),
            (&mut self.omitted, later.omitted),
            (&mut self.omitted_failures, later.omitted_failures),
            (&mut self.late, later.late),
            (&mut self.overdue, later.overdue),
            (&mut self.dropped, later.dropped),
            (&mut self.queued, later.queued),
            (&mut self.timeout_bound, later.timeout_bound),
            (&mut self.unfinished, later.unfinished),
            (&mut self.unfinished_outages, later.unfinished_outages),
            (&mut self.restored_quorums, later.restored_quorums),
        ] {
            *count = count.saturating_add(more);
        }
        self.latency.add(&later.latency);
        self.failover.add(&later.failover);
        self.outage.add(&later.outage);
        self.downtime.add(&later.downtime);
        self.by_seed.iter_mut().zip(&later.by_seed).for_each(|(own, more)| own.add(more));
        columns::add(&mut self.columns, &later.columns);
    }

    /// Adds the selected figures of one run.
    pub fn add_columns(&mut self, selected: &[Column], figures: &Figures) {
        columns::add(&mut self.columns, &columns::of_run(selected, figures));
    }

    /// Returns the selected columns. One for all clients or nodes is replaced by those of each.
    pub(crate) fn columns(&self) -> impl Iterator<Item = &Distribution> {
        self.columns
            .chunk_by(|one, other| one.place.0 == other.place.0)
            .flat_map(|same| &same[usize::from(same.len() > 1)..])
    }

    /// Returns the seed with the longest failover, if that exceeds every outage.
    pub fn seed_of_longer_failover(&self) -> Option<u64> {
        (self.failover.max > self.outage.max).then_some(self.failover_seed)
    }

    pub(crate) fn runs(&self) -> u64 {
        self.outage.count()
    }

    pub(crate) fn json(&self) -> Value {
        let mut json = Value::Null;
        for (name, count) in [
            ("runs", self.runs()),
            ("succeeded", self.succeeded),
            ("failed", self.failed),
            ("omitted", self.omitted),
            ("omitted-failures", self.omitted_failures),
            ("dropped", self.dropped),
            ("queued", self.queued),
            ("messages", self.messages),
            ("time-under-load", self.loaded),
            ("time-without-leader", self.leaderless),
            ("timeout-bound-runs", self.timeout_bound),
            ("unfinished-failovers", self.unfinished),
            ("unfinished-outages", self.unfinished_outages),
            ("restored-quorums", self.restored_quorums),
        ] {
            json[name] = count.into();
        }
        for (name, histogram) in [("latency", &self.latency), ("failover", &self.failover), ("outage", &self.outage)] {
            json[name] = histogram.json();
        }
        json["downtime"] = self.downtime.json();
        for (name, histogram) in BY_SEED.iter().zip(&self.by_seed) {
            json["by-seed"][name] = histogram.json();
        }
        if self.failover.max > 0 {
            json["failover"]["max-seed"] = self.failover_seed.into();
        }
        json
    }
}

/// One scenario of a sweep, as a row of a comparison.
#[derive(Clone, Debug, Default)]
pub struct Configuration {
    /// The scenario's name without its overrides.
    pub scenario: String,
    /// The overridden keys, with their values as the user wrote them.
    pub settings: Vec<(String, String)>,
    /// The bounds of its `[expect]`.
    pub bounds: Vec<Bound>,
    /// The first of the seeds that the figures describe.
    pub first_seed: u64,
    /// Empty without clients, or if a violation is expected.
    pub figures: ServiceFigures,
    /// The number of start-ups, if the seeds share any.
    pub shared_startups: Option<u64>,
    /// The command that replays the seed with the longest outage or failover.
    pub worst: Option<String>,
}
