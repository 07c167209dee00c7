//! Detects a collapse: an overload that outlasts its trigger, because the cluster sustains it.
//!
//! A cluster has collapsed while some queue is long, and either that queue grows, or the throughput
//! is less than half of that before the first fault. Neither holds while it only drains a backlog.

use std::collections::BTreeMap;
use std::fmt;

use super::{Cluster, describe};
use crate::base::id::{Endpoint, NodeId};
use crate::base::time::{Instant, Span};
use crate::check::{CheckKind, Flood, PropertyId};
use crate::faults::InjectedFault;
use crate::machine::network::Side;
use crate::result::availability::brief;
use crate::result::table::Finding;

pub(crate) const PROPERTY: PropertyId = PropertyId::new(CheckKind::Liveness, "collapse");

/// The time between two samples of the queues.
const SAMPLE_INTERVAL: Span = Span::millis(500);

/// The present throughput is that of this many intervals.
const WINDOW: usize = 4;

/// A queue is long if it takes more time than this.
const LONG_QUEUE: Span = Span::millis(200);

/// The usual throughput is known once it rests on this many operations.
const MIN_OPERATIONS: u64 = 20;

/// Something whose capacity is limited.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Resource {
    Interface(Side),
    Processor(NodeId),
    Link(Endpoint, Endpoint),
}

/// The longest queue of a cluster.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Bottleneck {
    resource: Resource,
    /// The time that it needs for its queue.
    backlog: Span,
    /// The kind of message that fills it most, with its percentage and its main sender.
    filler: Option<(&'static str, u64, Endpoint)>,
}

#[derive(Clone, Copy)]
struct Sample {
    at: Instant,
    /// The operations that have succeeded until then.
    served: u64,
    /// `None` unless it is long.
    bottleneck: Option<Bottleneck>,
}

#[derive(Clone, Default)]
pub(super) struct Collapse {
    samples: Vec<Sample>,
    /// Since when the cluster has been collapsed after the heal, if it is.
    since: Option<Instant>,
    /// Whether a throughput after the heal has been compared with the usual one.
    has_compared: bool,
}

impl fmt::Display for Resource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Resource::Interface(Side::Outgoing(node)) => write!(f, "the outgoing link of {node}"),
            Resource::Interface(Side::Incoming(node)) => write!(f, "the incoming link of {node}"),
            Resource::Processor(node) => write!(f, "the processor of {node}"),
            Resource::Link(from, to) => write!(f, "the link from {from} to {to}"),
        }
    }
}

impl Bottleneck {
    /// `amounts` has the contents of the queue, by kind and sender.
    pub(crate) fn new(
        resource: Resource,
        backlog: Span,
        amounts: &BTreeMap<&'static str, BTreeMap<Endpoint, u64>>,
    ) -> Bottleneck {
        let sum = |senders: &BTreeMap<Endpoint, u64>| senders.values().sum::<u64>();
        let filler = amounts.iter().max_by_key(|(_, senders)| sum(senders)).and_then(|(kind, senders)| {
            let (sender, _) = senders.iter().max_by_key(|(_, amount)| **amount)?;
            Some((*kind, (100 * sum(senders)).checked_div(amounts.values().map(sum).sum())?, *sender))
        });
        Bottleneck { resource, backlog, filler }
    }
}

/// Returns the operations per thousand seconds between the first and the last of these samples.
fn throughput(samples: &[Sample]) -> Option<u64> {
    let (first, last) = samples.first().zip(samples.last())?;
    ((last.served - first.served) * 1_000_000).checked_div(last.at.since(first.at).as_nanos() / 1_000_000)
}

/// Returns whether a fault can trigger a collapse. One from the start describes the cluster.
pub(crate) fn is_trigger(fault: &InjectedFault) -> bool {
    fault.at > Instant::nanos(1)
}

fn trigger<'c>(cluster: &Cluster<'c>) -> Option<&'c InjectedFault> {
    cluster.state.faults().iter().find(|fault| is_trigger(fault))
}

impl Collapse {
    pub(super) fn needs_sample(&self, now: Instant) -> bool {
        self.samples.last().is_none_or(|last| now >= last.at + SAMPLE_INTERVAL)
    }

    /// Returns a violation once the cluster has been collapsed for the recovery bound.
    pub(super) fn on_sample(
        &mut self,
        cluster: &Cluster<'_>,
        bottleneck: Option<Bottleneck>,
        is_healed: bool,
    ) -> Option<Finding> {
        let bottleneck = bottleneck.filter(|it| it.backlog > LONG_QUEUE);
        self.samples.push(Sample { at: cluster.now, served: cluster.coverage.completed_ops, bottleneck });
        let is_as_before = || cluster.faults_in_force().all(|(_, fault, action)| fault.is_constant(action));
        let is_comparable = is_healed && cluster.has_load() && cluster.checks_liveness() && is_as_before();
        let Some((usual, present)) = self.throughputs(cluster).filter(|_| is_comparable) else {
            self.since = None;
            return None;
        };
        self.has_compared = true;
        let is_stuck = self.is_saturated() && 2 * present < usual;
        let is_collapsed = (is_stuck || self.is_growing()) && !cluster.plan.disables("liveness/collapse");
        self.since = is_collapsed.then(|| self.since.unwrap_or(cluster.now));
        let bound = cluster.recovery_bound();
        // The first window may still show the faults themselves.
        self.since.filter(|since| cluster.now.since(*since) >= SAMPLE_INTERVAL.times(WINDOW as u64) + bound)?;
        let story = vec![format!("the cluster is still overloaded {bound} after the faults have ended")];
        Some(Finding::broken(describe::violation(cluster, PROPERTY, story)))
    }

    fn window(&self) -> &[Sample] {
        &self.samples[self.samples.len().saturating_sub(WINDOW + 1)..]
    }

    /// Returns whether the longest queue is longer than at the start of the window. That of a
    /// narrow link may grow only because a new leader has begun to use it.
    fn is_growing(&self) -> bool {
        let [first, last] = [self.window().first(), self.window().last()].map(|sample| sample?.bottleneck);
        let last = last.filter(|queue| !matches!(queue.resource, Resource::Link(..)));
        last.map(|queue| queue.backlog) > first.map(|queue| queue.backlog)
    }

    /// Returns the throughput before the trigger, if the cluster then kept up, and the present one.
    fn throughputs(&self, cluster: &Cluster<'_>) -> Option<(u64, u64)> {
        let trigger = trigger(cluster)?.at;
        let before = &self.samples[..self.samples.partition_point(|sample| sample.at <= trigger)];
        let calm = &before[before.partition_point(|sample| sample.served == 0)..];
        let has_kept_up = calm.iter().all(|sample| sample.bottleneck.is_none());
        let is_known = calm.last()?.served - calm.first()?.served >= MIN_OPERATIONS;
        throughput(calm).zip(throughput(self.window())).filter(|_| has_kept_up && is_known)
    }

    /// Returns whether the load must continue, to show whether the cluster recovers under it.
    pub(super) fn is_suspected(&self) -> bool {
        self.since.is_some()
    }

    /// Returns whether a cluster that had kept up is overloaded at the end of its faults.
    pub(super) fn may_begin(&self, cluster: &Cluster<'_>) -> bool {
        self.throughputs(cluster).is_some() && self.samples.last().is_some_and(|last| last.bottleneck.is_some())
    }

    /// Returns whether the load itself exceeds the capacity, as far as the samples show.
    pub(super) fn is_beyond_capacity(&self, cluster: &Cluster<'_>) -> bool {
        self.is_saturated() && self.throughputs(cluster).is_none()
    }

    pub(super) fn is_saturated(&self) -> bool {
        self.window().iter().any(|sample| sample.bottleneck.is_some())
    }

    pub(super) fn result(&self) -> Option<Finding> {
        (self.has_compared && self.since.is_none()).then(|| Finding::held(PROPERTY))
    }

    /// Returns the messages that fill the longest queue, while that is long.
    pub(super) fn flood(&self) -> Option<Flood> {
        let (kind, _, sender) = self.window().iter().rev().find_map(|sample| sample.bottleneck)?.filler?;
        Some(Flood { message: kind.to_owned(), sender: sender.to_string() })
    }

    /// Describes the present overload, if there is one: its trigger, its queue and its cost.
    pub(super) fn describe(&self, cluster: &Cluster<'_>) -> Vec<String> {
        let is_calm = |pair: &[Sample]| pair.iter().all(|sample| sample.bottleneck.is_none());
        let start = self.samples.windows(2).rposition(is_calm).map_or(0, |calm| calm + 2);
        let long = Vec::from_iter(self.samples[start..].iter().filter_map(|it| Some((it.at, it.bottleneck?))));
        let Some((_, Bottleneck { resource, filler, .. })) = long.last() else { return Vec::new() };
        let mut points = vec![0, long.len() / 2, long.len() - 1];
        points.dedup();
        let point = |index: usize| {
            let (at, Bottleneck { backlog, .. }) = long[index];
            format!("{} at {}", brief(backlog), brief(at.since(Instant::ZERO)))
        };
        let backlogs = Vec::from_iter(points.into_iter().map(point)).join(", ");
        let mut lines = vec![format!("{resource} is saturated; the longest queue has needed {backlogs}")];
        if let Some((kind, share, sender)) = filler {
            lines.push(format!("`{kind}` fills {share}% of that queue, and {sender} has sent the most"));
        }
        if let Some(((usual, present), fault)) = self.throughputs(cluster).zip(trigger(cluster)) {
            let (usual, present, at) = (usual / 1_000, present / 1_000, brief(fault.at.since(Instant::ZERO)));
            lines.push(format!(
                "it kept up with {usual} operations a second until the `{}` at {at}, and now serves {present}",
                fault.kind
            ));
        }
        lines
    }
}
