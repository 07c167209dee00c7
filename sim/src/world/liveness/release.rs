//! Releases the messages, syncs and processor time that ended faults would delay long after the
//! heal.
//!
//! Delayed work keeps its delays, unless some of it would take more than an eighth of `within`.
//! Then all of it completes in order, within the normal latency.

use super::health::{Grade, Health};
use crate::base::time::Span;
use crate::machine::network::Route;
use crate::world::{Core, Event};

impl Core<'_> {
    /// If delayed work would use up more than an eighth of the time to recover, all of it completes
    /// within the latency of a healthy cluster, in its order. Shorter delays run their course,
    /// because late messages find bugs.
    pub(super) fn release_delayed_work(&mut self, health: &Health) {
        let (network, disk) = (&self.plan.network, &self.plan.disk);
        let normal = network.delay.longest().max(network.client_delay.longest()).max(disk.sync.longest());
        let grace = self.plan.heal.map_or(Span::ZERO, |heal| Span::nanos(heal.within.as_nanos() / 8));
        let delayed = |event: &Event| self.is_released(event, health);
        if self.injector.injected().is_empty()
            || self.queue.later_than(self.now + normal.max(grace), &delayed).is_empty()
        {
            return;
        }
        let limit = self.now + normal;
        let slots = self.queue.later_than(limit, &delayed);
        for event in self.queue.reschedule(&slots, limit) {
            if let Some(route) = self.route_of(&event) {
                self.network.expedite(route, limit);
            }
            if let Event::Message { from, to, .. } = event {
                self.connections.expedite(from, to, limit);
            }
        }
        self.note_effect(|| format!("release {} delayed events", slots.len()));
    }

    /// Returns whether an event is work on a part of the cluster that is healthy again.
    fn is_released(&self, event: &Event, health: &Health) -> bool {
        match (*event, self.route_of(event)) {
            (_, Some(route)) => {
                health.link(route.from, route.to) == Grade::Healthy && self.network.busy_until(route) <= self.now
            }
            (Event::Synced { node, .. } | Event::Free { node, .. }, _) => health.node(node) == Grade::Healthy,
            _ => false,
        }
    }

    fn route_of(&self, event: &Event) -> Option<Route> {
        match *event {
            Event::Message { from, to, .. } => Some(self.route(from, to)),
            Event::Request { to, id, .. } => Some(Route::request(id.op.client, to)),
            Event::Answer { from, id, .. } => Some(Route::answer(from, id.op.client)),
            _ => None,
        }
    }
}

/// Returns whether faults can delay such an event.
pub(super) fn is_work(event: &Event) -> bool {
    use Event::{Answer, Free, Message, Request, Synced};
    matches!(event, Message { .. } | Request { .. } | Answer { .. } | Synced { .. } | Free { .. })
}
