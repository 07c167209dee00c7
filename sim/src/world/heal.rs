//! The heal.
//!
//! - It ends every fault in force, except permanent ones.
//! - If it follows the duration, faults of a stated length first run their course, for as long as a
//!   measured request or failover is unfinished. Delays and limits of capacity from time 0 stay
//!   until the measured requests have ended.
//! - With `restore-quorum`, those stay only as long as the healthy and connected nodes are a
//!   quorum. They are ended in reverse order of injection.
//! - A permanent delay from time 0 describes the environment, and always stays.
//! - It releases the messages, syncs and processor time that ended faults would delay for long.
//!
//! Without a heal, faults that end now and then by themselves would hide a cluster that has
//! deadlocked.

use super::machine::BUSY;
use super::{Core, Event};
use crate::base::id::NodeId;
use crate::base::time::{Instant, Span};
use crate::faults::hosted::Control;
use crate::faults::{Action, InjectedFault};
use crate::judge::Judge;
use crate::judge::health::{Grade, Health};
use crate::machine::network::Route;
use crate::machine::queue::{Due, Rank};

/// The shortest time by which a heal is postponed.
const POLL: Span = Span::millis(20);

impl Core<'_> {
    #[cold]
    #[inline(never)]
    pub(super) fn heal(&mut self) {
        self.mark(11, 0, 0);
        if self.plan.heals_at_end() {
            self.close_figures(self.now);
            if self.postpone_heal() {
                return;
            }
        }
        self.tell_judge(Judge::before_heal);
        let temporary = self.injector.in_force().filter(|(_, fault, _)| !fault.permanent);
        for fault in Vec::from_iter(temporary.map(|(index, ..)| index)) {
            self.heal_fault(fault);
        }
        let mut health = Health::expected(&self.cluster());
        while self.plan.restores_quorum
            && let Some(fault) = health.next_to_heal(&self.cluster())
        {
            self.waits.has_healed_permanent_fault = true;
            self.heal_fault(fault);
            health = Health::expected(&self.cluster());
        }
        let core = health.core(&self.cluster());
        self.record("heal", |line| line.debug("core", &core));
        self.release_delayed_work(&health);
        for client in &mut self.clients {
            client.unserved_since = client.waits_for().is_some().then_some(self.now);
            client.attempts_unserved = 0;
        }
        let has_ended_fault =
            self.waits.has_healed_permanent_fault || self.injector.injected().iter().any(|fault| !fault.permanent);
        self.tell_judge(|judge, cluster| judge.after_heal(cluster, &core, has_ended_fault));
        if self.injector.heal != self.plan.heal {
            self.tell_judge(Judge::start);
            self.execute_requests();
        }
        self.set_end(self.end);
        NodeId::all(self.plan.nodes).for_each(|node| self.announce_heal(node));
        self.start_read_back();
    }

    /// Postpones the heal if it would shorten a measurement. Returns whether it has.
    fn postpone_heal(&mut self) -> bool {
        let is_retrying = self.waits.unserved_clients().next().is_some() && self.cluster().has_load();
        let is_measuring = self.waits.has_pending_requests() || self.waits.failovers.is_open() || is_retrying;
        // A constant limit has no end to wait for, so only the requests that it delays keep it.
        let until = |(_, fault, action): (usize, &InjectedFault, &Action)| match fault.lasting {
            Some(lasting) => is_measuring.then_some(fault.at + lasting),
            None if fault.permanent => None,
            None => (fault.is_constant(action) && self.waits.has_pending_requests()).then_some(Instant::MAX),
        };
        // A handler that a fault has slowed down can outlast that fault.
        let has_stall = self.machines.iter().any(|it| it.up && it.paused.contains(&BUSY) && it.processor.is_empty());
        let stall = (has_stall && is_measuring).then_some(Instant::MAX);
        let last = self.injector.in_force().filter_map(until).chain(stall).max();
        let Some(last) = last.filter(|_| self.plan.finishes_faults) else { return false };
        let is_open_ended = |fault: &InjectedFault| !fault.permanent && fault.lasting.is_none();
        let ended = self.injector.in_force().filter(|(_, it, action)| is_open_ended(it) && !it.is_constant(action));
        for fault in Vec::from_iter(ended.map(|(index, ..)| index)) {
            self.on_fault_over(fault);
        }
        let overtime = self.now.since(Instant::ZERO + self.plan.duration);
        let at = last.min(self.now + POLL.max(Span::nanos(overtime.as_nanos() / 8)));
        self.injector.heal.iter_mut().for_each(|heal| heal.at = at);
        self.queue.push(Due { at, rank: Rank::HEAL }, Event::Heal);
        self.set_end(at);
        true
    }

    /// Tells a hosted node that the faults have ended, if an enabled invariant needs that.
    pub(super) fn announce_heal(&mut self, node: NodeId) {
        let mut own = self.kinds.iter().filter(|kind| kind.members.contains(&node));
        let invariant = own.find_map(|kind| kind.rules.checked_after_heal);
        if self.healed_at().is_some() && invariant.is_some_and(|name| self.plan.check.enables(name)) {
            self.send_control(&[node], Control::Healed);
        }
    }

    fn heal_fault(&mut self, fault: usize) {
        if let Some(kind) = self.end_fault(fault) {
            self.note_effect(|| format!("end {kind}"));
        }
    }

    /// If delayed work would use up more than an eighth of the time to recover, all of it completes
    /// within the latency of a healthy cluster, in its order. Shorter delays run their course,
    /// because late messages find bugs.
    fn release_delayed_work(&mut self, health: &Health) {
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
                self.transit.expedite(self.network.link(route), limit);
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
                health.link(route.from, route.to) == Grade::Healthy && !self.network.is_sending(route, self.now)
            }
            (Event::Synced { node, .. } | Event::Free { node, .. }, _) => health.node(node) == Grade::Healthy,
            _ => false,
        }
    }

    pub(super) fn route_of(&self, event: &Event) -> Option<Route> {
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
