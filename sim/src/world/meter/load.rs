//! The figures of load: bytes, served requests, utilizations, and the duration of a rebalancing.

use std::ops::Range;

use crate::base::id::{Endpoint, NodeId};
use crate::base::time::{Instant, Span};
use crate::machine::network::Traffic;
use crate::result::figures::{Figures, Measurement, ratio};
use crate::world::Core;

/// The state of these measurements.
#[derive(Clone, Default)]
pub(in crate::world) struct Load {
    /// The responses with a result that each node has sent.
    responses: Vec<u64>,
    /// The requests that each node declares to have served, in the processes that have ended.
    served: Vec<Option<u64>>,
    /// The time for which the processor of each node has been busy.
    busy: Vec<Span>,
    /// The latest event of each processor, which `busy` does not include yet.
    work: Vec<Option<Range<Instant>>>,
    /// The bytes of each node when the time under load began, and when it ended.
    traffic: [Option<Vec<Traffic>>; 2],
    /// Whether each node has data to move. Empty unless `rebalance` is requested.
    is_moving: Vec<bool>,
    /// When a membership change took a step, or a node had moved its last data.
    steps: Vec<Instant>,
}

impl Core<'_> {
    /// Prepares the measurements that slow a run down, if they are requested.
    pub(in crate::world) fn start_measuring_load(&mut self) {
        let Some(meter) = &mut self.meter else { return };
        (meter.load.responses, meter.load.served) = (vec![0; self.plan.nodes], vec![None; self.plan.nodes]);
        (meter.load.busy, meter.load.work) = (vec![Span::ZERO; self.plan.nodes], vec![None; self.plan.nodes]);
        if self.plan.requests(&["bytes-sent", "bytes-received", "bytes/op", "link-busy"]) {
            self.network.count_bytes();
        }
        if self.plan.requests(&["rebalance"]) {
            meter.load.is_moving = vec![false; self.plan.nodes];
            self.inspects_messages = true;
        }
    }

    #[inline]
    pub(super) fn measure_response(&mut self, node: NodeId) {
        if let Some(count) = self.meter.as_mut().and_then(|meter| meter.load.responses.get_mut(node.index())) {
            *count += 1;
        }
    }

    /// Reads the count of a node whose process or run is about to end.
    pub(in crate::world) fn measure_served(&mut self, node: NodeId) {
        let (Some(meter), Some(nodes)) = (&mut self.meter, &self.nodes) else { return };
        if let (Some(total), Some(count)) = (meter.load.served.get_mut(node.index()), nodes.load(node).served) {
            *total.get_or_insert(0) += count;
        }
    }

    pub(in crate::world) fn measure_work(&mut self, node: NodeId, time: Span) {
        self.end_work(node, Instant::MAX);
        if let Some(work) = self.meter.as_mut().and_then(|meter| meter.load.work.get_mut(node.index())) {
            *work = Some(self.now..self.now + time);
        }
    }

    /// Counts the part of a processor's latest event that is under load, and precedes `until`.
    pub(super) fn end_work(&mut self, node: NodeId, until: Instant) {
        let Some(meter) = &mut self.meter else { return };
        let Some(work) = meter.load.work.get_mut(node.index()).and_then(Option::take) else { return };
        self.waits.limit_startup(self.now);
        if !self.waits.is_starting() {
            let (interval, busy) = (self.waits.load_interval(), &mut meter.load.busy[node.index()]);
            *busy = *busy + work.end.min(until).min(interval.end).since(work.start.max(interval.start));
        }
    }

    /// Reads the interfaces as of each end of the time under load, if that is not after `now`. Must
    /// precede each movement of bytes.
    pub(in crate::world) fn measure_traffic(&mut self, now: Instant) {
        let Some(meter) = &mut self.meter else { return };
        self.waits.limit_startup(now);
        if self.waits.is_starting() {
            return;
        }
        let interval = self.waits.load_interval();
        for (at, traffic) in [interval.start, interval.end].into_iter().zip(&mut meter.load.traffic) {
            if at <= now && traffic.is_none() {
                *traffic =
                    Some(NodeId::all(self.plan.nodes).filter_map(|node| self.network.carried(node, at)).collect());
            }
        }
    }

    pub(in crate::world) fn measure_change_step(&mut self) {
        self.meter.iter_mut().for_each(|meter| meter.load.steps.push(self.now));
    }

    /// Notes whether a node that has just acted has data to move.
    #[inline]
    pub(in crate::world) fn measure_movement(&mut self, node: NodeId) {
        let (Some(meter), Some(nodes)) = (&mut self.meter, &self.nodes) else { return };
        let Some(was_moving) = meter.load.is_moving.get_mut(node.index()).filter(|_| self.settled_voters.is_some())
        else {
            return;
        };
        let is_moving = nodes.load(node).is_rebalancing;
        if std::mem::replace(was_moving, is_moving) && !is_moving {
            meter.load.steps.push(self.now);
        }
    }

    /// Adds the figures of an interval that has just ended.
    pub(in crate::world) fn add_load(&self, load: &Load, figures: &mut Figures) {
        let is_declared = load.served.iter().any(Option::is_some);
        for node in NodeId::all(self.plan.nodes) {
            let served =
                if is_declared { load.served[node.index()].unwrap_or(0) } else { load.responses[node.index()] };
            let traffic = self.network.traffic(node);
            self.add_utilization(node, load, figures);
            let bytes = traffic.into_iter().flat_map(|it| [("bytes-sent", it.sent), ("bytes-received", it.received)]);
            // The responses of hosted nodes pass through the machines of their clients.
            for (name, count) in bytes.chain(self.hosted.is_none().then_some(("served", served))) {
                [Some(Endpoint::Node(node)), None].into_iter().for_each(|of| figures.add(name, of, count));
            }
        }
    }

    /// Adds the shares of the time under load in which a node's processor and interface were busy.
    fn add_utilization(&self, node: NodeId, load: &Load, figures: &mut Figures) {
        const MILLION: u64 = 1_000_000;
        let (interval, busy) = (self.waits.load_interval(), load.busy[node.index()]);
        let time = interval.end.since(interval.start).as_nanos();
        let [before, after] = load.traffic.each_ref().map(|all| all.as_ref()?.get(node.index()).copied());
        let bytes = before.zip(after).map(|(before, after)| {
            after.sent.saturating_sub(before.sent).max(after.received.saturating_sub(before.received))
        });
        let link = bytes.zip(self.plan.network.bandwidth).and_then(|(bytes, rate)| ratio(bytes, rate, 1_000 * MILLION));
        for (name, busy) in [("cpu-busy", (busy > Span::ZERO).then(|| busy.as_nanos())), ("link-busy", link)] {
            if let Some(share) = busy.and_then(|busy| ratio(busy, time, MILLION)) {
                figures.raise(name, Endpoint::Node(node), share.min(MILLION).into());
            }
        }
    }

    /// Returns the longest time from a request for other members to its last step.
    pub(in crate::world) fn longest_rebalancing(&mut self, load: &Load, end: Instant) -> Option<Measurement> {
        // After a panic, there are no nodes to ask for the members.
        let changes = if self.nodes.is_some() { self.requested_changes() } else { Vec::new() };
        let mut longest: Option<Measurement> = None;
        for (index, &(start, is_complete)) in changes.iter().enumerate() {
            let next = changes.get(index + 1).map(|(next, _)| *next);
            let is_open = !is_complete || (next.is_none() && load.is_moving.contains(&true));
            let last_step = load.steps.iter().rfind(|step| (start..next.unwrap_or(Instant::MAX)).contains(step));
            let until = if is_open { Some(next.unwrap_or(end)) } else { last_step.copied() };
            let Some(until) = until else { continue };
            let known = longest.get_or_insert(0.into());
            known.value = known.value.max(until.since(start).as_nanos());
            known.is_lower_bound |= is_open;
        }
        longest
    }
}
