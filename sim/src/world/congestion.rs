//! Follows the queues of a run with a limited bandwidth or processor, and shows the judge the
//! longest one.

use std::collections::BTreeMap;

use super::delivery::{ANSWER, REQUEST};
use super::intake::Unread;
use super::transit::Arrival;
use super::{Core, Event};
use crate::base::id::{Endpoint, NodeId, RequestId};
use crate::base::slab::Handle;
use crate::base::time::{Instant, Span};
use crate::faults::{Action, LinkRule};
use crate::judge::{Bottleneck, Resource};
use crate::machine::network::{Route, Side};

/// The most events of an inbox that show its contents. That of a slow node can grow without limit.
const MAX_SAMPLE: usize = 256;

impl Core<'_> {
    /// Queues the arrival of a message that has just been sent. It would arrive `at` this time if
    /// the bandwidth had no limit.
    #[inline]
    pub(super) fn push_sent(&mut self, route: Route, at: Instant, event: Event) {
        if !self.network.queues_messages() {
            return self.push(at, event);
        }
        let arrival = Arrival { event, latency: at.since(self.now), cause: self.coverage.events };
        self.network.attach(route, self.transit.hold(arrival));
    }

    /// Must follow each step of a run with a limited capacity.
    #[inline(never)]
    pub(super) fn follow_queues(&mut self) {
        if self.network.has_new_transfer {
            self.move_bytes();
        }
        if self.judge.get_mut().needs_sample(self.now) {
            let bottleneck = self.bottleneck();
            self.tell_judge(|judge, cluster| judge.on_sample(cluster, bottleneck));
        }
    }

    /// This is no event of its own.
    pub(super) fn on_transferred(&mut self) {
        if self.transit.on_transferred(self.now) {
            self.move_bytes();
        }
    }

    fn move_bytes(&mut self) {
        self.network.has_new_transfer = false;
        self.measure_traffic(self.now);
        let (finished, next) = self.network.move_bytes(self.now);
        for transfer in finished {
            for handle in transfer.arrivals.into_iter().flatten() {
                let Arrival { event, latency, cause } = self.transit.release(handle);
                let mut at = self.now + latency;
                if self.keeps_order() {
                    at = self.transit.keep_order(self.network.link(transfer.route), at);
                }
                let due = self.queue.next_due(at);
                let slot = self.queue.push(due, event);
                self.recorder.iter_mut().for_each(|recorder| recorder.caused_by(slot, cause));
            }
        }
        if let Some(next) = next
            && self.transit.expect_transfer(next)
        {
            let due = self.queue.next_due(next);
            self.queue.push(due, Event::Transferred);
        }
    }

    /// Adds a message to the backlog of its sender, if it waits for a slow processor.
    pub(super) fn add_unread(&mut self, from: NodeId, to: NodeId, msg: Handle) {
        if !self.machines[to.index()].processor.is_empty() {
            let size = self.sizes.of_data(self.nodes().message(msg).body);
            self.network.backlogs.add(self.route(from, to), size, self.now);
            self.machines[to.index()].intake.add_message(Unread { msg, from, size });
        }
    }

    pub(super) fn add_unread_request(&mut self, node: NodeId) {
        let machine = &mut self.machines[node.index()];
        if !machine.processor.is_empty() {
            machine.intake.add_request(self.now);
        }
    }

    /// A slow processor takes this event from its inbox.
    pub(super) fn take_unread(&mut self, node: NodeId, event: Event) {
        let intake = &mut self.machines[node.index()].intake;
        match event {
            Event::Message { msg, .. } => {
                if let Some(Unread { from, size, .. }) = intake.take_message(msg) {
                    self.network.backlogs.remove(self.route(from, node), size);
                }
            }
            Event::Request { .. } => intake.take_request(self.now),
            _ => {}
        }
    }

    pub(super) fn clear_unread(&mut self, node: NodeId) {
        for Unread { from, size, .. } in self.machines[node.index()].intake.take_all() {
            self.network.backlogs.remove(self.route(from, node), size);
        }
    }

    /// Takes a request that a node is about to handle.
    #[inline(never)]
    pub(super) fn begin_request(&mut self, node: NodeId, id: RequestId) {
        let machine = &mut self.machines[node.index()];
        let has_backlog =
            !machine.inbox.is_empty() || self.network.backlogs.of(node).iter().any(|it| it.bytes(self.now) > 0);
        machine.intake.begin_request(id, has_backlog, self.network.client_queue(node), self.now);
    }

    /// Returns the longest queue, if there is any.
    fn bottleneck(&self) -> Option<Bottleneck> {
        let mut queues =
            Vec::from_iter(self.network.fullest_side().map(|(time, side)| (time, Resource::Interface(side))));
        for node in NodeId::all(self.plan.nodes).filter(|node| !self.machines[node.index()].processor.is_empty()) {
            let state = self.machines[node.index()].state();
            queues.push((state.time_per_event.times(state.queued_events), Resource::Processor(node)));
        }
        for (_, _, action) in self.injector.in_force() {
            let Action::Links { rule: LinkRule::Narrow(_), links, .. } = action else { continue };
            for &(from, to) in links {
                let queue = self.network.narrow_queue(Route { from, to });
                queues.extend(queue.map(|(free, _)| (free.since(self.now), Resource::Link(from, to))));
            }
        }
        let (backlog, resource) = queues.into_iter().filter(|(time, _)| *time > Span::ZERO).max()?;
        let mut amounts = BTreeMap::<&'static str, BTreeMap<Endpoint, u64>>::new();
        for (kind, sender, amount) in self.contents(resource) {
            *amounts.entry(kind).or_default().entry(sender).or_default() += amount;
        }
        Some(Bottleneck::new(resource, backlog, &amounts))
    }

    /// Returns the kind and the sender of each message in a queue, with its size or its time.
    fn contents(&self, resource: Resource) -> Vec<(&'static str, Endpoint, u64)> {
        let events = match resource {
            Resource::Interface(side) => {
                let transfers = self.network.transfers().filter(|it| it.sides().any(|own: Side| own == side));
                return transfers.map(|transfer| (transfer.kind, transfer.route.from, transfer.size)).collect();
            }
            Resource::Processor(node) => {
                let inbox = &self.machines[node.index()].inbox;
                Vec::from_iter(inbox.iter().step_by(inbox.len() / MAX_SAMPLE + 1).copied())
            }
            Resource::Link(from, to) => {
                self.queue.events().filter(|event| self.route_of(event) == Some(Route { from, to })).collect()
            }
        };
        let describe = |event: &Event| {
            let kind = match *event {
                Event::Message { msg, .. } => self.nodes().message(msg).name.kind,
                Event::Request { .. } => REQUEST.kind,
                _ => ANSWER.kind,
            };
            let amount = match resource {
                Resource::Processor(node) => self.machines[node.index()].time_to_read(self.size_of(event)).as_nanos(),
                _ => self.size_of(event),
            };
            Some((kind, self.route_of(event)?.from, amount))
        };
        events.iter().filter_map(describe).collect()
    }

    /// Returns the bytes that an event carries.
    fn size_of(&self, event: &Event) -> u64 {
        match *event {
            Event::Message { msg, .. } => self.sizes.of_data(self.nodes().message(msg).body),
            Event::Request { op, .. } => self.sizes.of_text(self.operations.get(op as usize).op),
            Event::Answer { answer: Ok(result), .. } => self.sizes.of_text(self.operations.result(result)),
            _ => 0,
        }
    }
}
