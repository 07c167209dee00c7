//! Dispatches events: decides whether each reaches its node or client, and calls the handler.

use super::connections::ARRIVED;
use super::{Core, Event};
use crate::base::id::{NodeId, RequestId};
use crate::base::slab::Handle;
use crate::faults::trigger::Phase;
use crate::machine::network::{Arrival, Name, Route};
use crate::machine::queue::Due;
use crate::machine::timers::{Expiry, Slot};

/// Names of the messages between clients and nodes.
pub(super) const REQUEST: Name = Name { kind: "Request", epoch: 0 };
pub(super) const ANSWER: Name = Name { kind: "Answer", epoch: 0 };

/// Whether a node can handle an event now.
pub(super) enum Availability {
    Now,
    /// The node is down, or the event was meant for an earlier incarnation.
    Never,
    /// The node is paused or busy, and handles the event when that is over.
    Later,
}

impl Core<'_> {
    #[inline(always)]
    pub(super) fn dispatch(&mut self, due: Due, event: Event) {
        match event {
            Event::Message { from, to, connection, msg } => self.on_message(from, to, connection, msg),
            Event::Connection { node, peer, incarnation, number } => {
                self.mark(14, node.index(), peer.index());
                match self.availability(node, Some(incarnation)) {
                    Availability::Now => self.on_connection(node, peer, number),
                    Availability::Never => {}
                    Availability::Later => self.postpone(node, Event::Connection { node, peer, incarnation, number }),
                }
            }
            Event::SelfMessage { node, incarnation, msg } => self.on_self_message(node, incarnation, msg),
            Event::Request { to, id, op } => self.on_request(to, id, op),
            Event::Answer { from, id, answer } => {
                self.mark(3, from.index(), id.op.client.index());
                let route = Route::answer(from, id.op.client);
                match self.arrive(route, ANSWER) {
                    Arrival::Deliver => {
                        self.coverage.delivered += 1;
                        self.on_answer(from, id, answer);
                        self.note_message(|| ANSWER.passing(route, Phase::Delivered));
                    }
                    Arrival::Dropped => self.discard_answer(answer),
                    Arrival::Held => self.hold(route, Event::Answer { from, id, answer }),
                }
            }
            Event::HostedRequest { id, op } => self.on_hosted_request(id, op),
            Event::HostedAnswer { id, answer } => self.on_hosted_answer(id, answer),
            Event::Timer { node, incarnation, slot, due } => self.on_timer(due, node, incarnation, slot),
            Event::Synced { node, incarnation } => {
                self.mark(5, node.index(), 0);
                match self.availability(node, Some(incarnation)) {
                    Availability::Now => self.on_synced(node),
                    Availability::Never => {}
                    Availability::Later => self.postpone(node, Event::Synced { node, incarnation }),
                }
            }
            Event::Command { node, command } => self.on_command(node, command),
            Event::Control { node, incarnation } => match self.availability(node, Some(incarnation)) {
                Availability::Now if self.machines[node.index()].frozen.is_empty() => self.on_control(node),
                Availability::Never => {}
                Availability::Now | Availability::Later => self.postpone(node, Event::Control { node, incarnation }),
            },
            Event::Boot { node } => {
                self.mark(6, node.index(), 0);
                self.end_outage(node);
            }
            Event::Wake { client } => self.on_wake(due, client),
            Event::Arrival => self.on_arrival(),
            Event::TestTick => self.on_test_tick(),
            Event::OperatorTick => self.on_operator_tick(),
            Event::FaultDue { .. } | Event::Free { .. } | Event::Transferred => {
                unreachable!("none is an event of its own")
            }
            Event::FaultOver { applied } => self.on_fault_over(applied),
            Event::Reseed { index } => self.on_reseed(index),
            Event::RollingStep { applied, step } => self.on_rolling_step(applied, step),
            Event::Heal => self.heal(),
            Event::Deadline => self.on_deadline(),
        }
    }

    #[inline(always)]
    fn on_message(&mut self, from: NodeId, to: NodeId, connection: u16, msg: Handle) {
        self.mark(0, from.index(), to.index());
        let machine = &self.machines[to.index()];
        let ready = machine.up && machine.paused.is_empty() && machine.processor.is_empty();
        // The fast path: no fault, connection or observer needs to look at the message.
        if ready && !self.inspects_messages && self.network.is_free(Route::nodes(from, to)) {
            self.coverage.delivered += 1;
            self.handle(to, |nodes, core| nodes.on_message(core, from, to, msg));
        } else if !self.route_message(from, to, connection, msg) {
            self.nodes_mut().discard(msg);
        }
    }

    /// Delivers, holds or postpones a message. Returns `false` if it is dropped instead.
    #[inline(never)]
    fn route_message(&mut self, from: NodeId, to: NodeId, connection: u16, msg: Handle) -> bool {
        let (route, name) = (self.route(from, to), self.nodes().message(msg).name);
        // What has reached the machine of a paused node is no longer on the connection.
        let arrived = self.traits.connected && connection == ARRIVED;
        if self.traits.connected && !arrived && !self.is_connected(from, to, connection) {
            self.record("dropped", |line| line.passing(route, name.kind).text("why", "disconnected"));
            return false;
        }
        let passes_cuts = self.passes_cuts(connection);
        match if arrived || passes_cuts { Arrival::Deliver } else { self.arrive(route, name) } {
            Arrival::Deliver => {}
            Arrival::Dropped => {
                if self.traits.connected {
                    self.break_connection(from, to);
                }
                return false;
            }
            Arrival::Held => {
                self.hold(route, Event::Message { from, to, connection, msg });
                return true;
            }
        }
        match self.availability(to, None) {
            Availability::Now => {
                self.coverage.delivered += 1;
                self.record_message("message", from, to, msg);
                self.with_nodes(|nodes, core| core.weigh(to, |sizes| sizes.of_data(nodes.message(msg).body)));
                self.cover_message(from, to, name);
                self.note_delivery(to, msg);
                let before = passes_cuts.then(|| self.machines[to.index()].observation);
                before.iter().for_each(|_| self.allow_reply(from, to, connection));
                self.handle(to, |nodes, core| nodes.on_message(core, from, to, msg));
                self.measure_movement(to);
                if before.is_some_and(|before| self.is_surprise(name.kind, to, before)) {
                    self.note_surprise(name.passing(route, Phase::Delivered).subject());
                }
                self.note_message(|| name.passing(route, Phase::Delivered));
            }
            Availability::Never => {
                self.drop_at(route, name.kind);
                return false;
            }
            Availability::Later => {
                self.add_unread(from, to, msg);
                self.postpone(to, Event::Message { from, to, connection: ARRIVED, msg });
            }
        }
        true
    }

    #[inline]
    pub(super) fn record_message(&mut self, kind: &'static str, from: NodeId, to: NodeId, msg: Handle) {
        if let (Some(recorder), Some(nodes)) = (&mut self.recorder, &self.nodes) {
            let msg = nodes.message(msg);
            recorder.line(kind).message(from, to, msg.name.kind, msg.routine, msg.body);
        }
    }

    #[inline]
    pub(super) fn record_request(&mut self, to: NodeId, id: RequestId, op: usize) {
        if let Some(recorder) = &mut self.recorder {
            recorder.line("request").text("node", to).text("request", id).text("op", self.operations.get(op).op);
        }
    }

    fn on_self_message(&mut self, node: NodeId, incarnation: u32, msg: Handle) {
        self.mark(1, node.index(), 0);
        match self.availability(node, Some(incarnation)) {
            Availability::Now => {
                self.record_message("own", node, node, msg);
                self.note_delivery(node, msg);
                self.handle(node, |nodes, core| nodes.on_message(core, node, node, msg));
            }
            Availability::Never => self.nodes_mut().discard(msg),
            Availability::Later => self.postpone(node, Event::SelfMessage { node, incarnation, msg }),
        }
    }

    #[inline(never)]
    fn on_request(&mut self, to: NodeId, id: RequestId, op: u32) {
        self.mark(2, id.op.client.index(), to.index());
        let route = Route::request(id.op.client, to);
        match self.arrive(route, REQUEST) {
            Arrival::Deliver => {}
            Arrival::Dropped => return,
            Arrival::Held => return self.hold(route, Event::Request { to, id, op }),
        }
        match self.availability(to, None) {
            Availability::Now if self.machines[to.index()].is_stale_duplicate(id) => {
                self.record("dropped", |line| line.passing(route, REQUEST.kind).text("why", "disconnected"));
            }
            Availability::Now => {
                self.coverage.delivered += 1;
                let op = op as usize;
                self.record_request(to, id, op);
                self.measure_request(id, to);
                self.weigh_request(to, op);
                if self.network.backlogs.is_enabled() {
                    self.begin_request(to, id);
                }
                self.handle(to, |nodes, core| nodes.on_request(core, to, id, op));
                self.machines[to.index()].intake.end_request();
                self.note_message(|| REQUEST.passing(route, Phase::Delivered));
            }
            Availability::Never => self.drop_at(route, REQUEST.kind),
            Availability::Later => {
                if !self.machines[to.index()].is_paused() {
                    self.measure_request(id, to); // It waits for a busy processor.
                }
                self.add_unread_request(to);
                self.postpone(to, Event::Request { to, id, op });
            }
        }
    }

    #[inline(never)]
    fn on_timer(&mut self, due: Due, node: NodeId, incarnation: u32, slot: Slot) {
        self.mark(4, node.index(), 0);
        match self.availability(node, Some(incarnation)) {
            Availability::Now => {}
            Availability::Never => return,
            // The timers of a paused node expire when it resumes.
            Availability::Later => return self.postpone(node, Event::Timer { node, incarnation, slot, due }),
        }
        match self.machines[node.index()].timers.expire(slot, due) {
            Expiry::Fire => {
                self.coverage.timers += 1;
                self.handle(node, |nodes, core| nodes.on_timer(core, node, slot));
            }
            Expiry::Later(later) => {
                // It may have expired while the node was paused, and time does not go back.
                let due = if later.at < self.now { self.queue.next_due(self.now) } else { later };
                self.push_due(due, Event::Timer { node, incarnation, slot, due: later });
            }
            Expiry::Stale => {}
        }
    }

    /// Applies the rules of the link to a message that arrives.
    #[inline]
    fn arrive(&mut self, route: Route, name: Name) -> Arrival {
        let Core { network, coverage, injector, .. } = self;
        let arrival = network.arrive(route, name, coverage, &mut |fault| injector.acted(fault));
        match arrival {
            Arrival::Deliver => {}
            Arrival::Dropped => self.record("dropped", |line| line.passing(route, name.kind).text("why", "link cut")),
            Arrival::Held => self.record("held", |line| line.passing(route, name.kind)),
        }
        arrival
    }

    /// Keeps an event until its link is no longer held.
    #[cold]
    #[inline(never)]
    fn hold(&mut self, route: Route, event: Event) {
        self.held.get_or_default(self.network.link(route)).push(event);
    }

    /// Delivers the events of a link that no rule holds any more.
    pub(super) fn release_held(&mut self, route: Route) {
        let Some(events) = self.held.remove(&self.network.link(route)) else { return };
        let name = |event: &Event| match *event {
            Event::Message { msg, .. } => self.nodes().message(msg).name,
            Event::Request { .. } => REQUEST,
            _ => ANSWER,
        };
        let (held, released): (Vec<Event>, _) = events.into_iter().partition(|e| self.network.holds(route, name(e)));
        if !held.is_empty() {
            self.held.insert(self.network.link(route), held);
        }
        self.push_released(released);
    }

    #[cold]
    #[inline(never)]
    fn drop_at(&mut self, route: Route, kind: &'static str) {
        self.coverage.dropped_down += 1;
        self.record("dropped", |line| line.passing(route, kind).text("why", "node down"));
    }

    /// Returns whether a node can handle an event now. If `incarnation` is given, the event is for
    /// that one only.
    #[inline]
    pub(super) fn availability(&self, node: NodeId, incarnation: Option<u32>) -> Availability {
        let machine = &self.machines[node.index()];
        if !machine.up || incarnation.is_some_and(|incarnation| incarnation != machine.incarnation) {
            Availability::Never
        } else if machine.paused.is_empty() {
            Availability::Now
        } else {
            Availability::Later
        }
    }

    #[cold]
    #[inline(never)]
    pub(super) fn postpone(&mut self, node: NodeId, event: Event) {
        self.coverage.paused_events += 1;
        self.machines[node.index()].inbox.push_back(event);
    }
}
