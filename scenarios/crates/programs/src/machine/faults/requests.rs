//! The faults and the triggers that wait for a decoded request.

use shaketable_core::runtime::requests::REQUEST_PREFIX;
use shaketable_guest::{Flow, Packet, SegmentKind};
use shaketable_sim::base::time::Instant;
use shaketable_sim::faults::hosted::applications::{Disturbance, RequestSelector};
use shaketable_sim::faults::trigger::Phase;
use shaketable_sim::node::hosted::HostedEvent;

use super::connections::Found;
use super::{Active, Fate, Faults};
use crate::machine::config::Config;
use crate::machine::races::Segment;
use crate::machine::traffic::{Messages, Route};

impl Active {
    fn applies_to(&self, (caller, server): Route) -> bool {
        self.node == server && self.fault.peers.contains(&caller)
    }

    /// Counts a request if it matches. Returns whether it is the selected one.
    fn selects(&mut self, route: Route, kind: &str, after_test: Option<&str>) -> bool {
        let Some(RequestSelector { kind: wanted, nth, after_test: test }) = &self.fault.request else { return false };
        let matches = self.applies_to(route)
            && wanted.as_deref().is_none_or(|wanted| wanted == kind)
            && test.as_deref().is_none_or(|test| Some(test) == after_test);
        self.matches += u64::from(matches);
        matches && self.matches == *nth
    }
}

impl Faults {
    /// Decodes a segment that is being sent. Returns its fate if a fault takes it.
    pub(super) fn on_data(
        &mut self,
        (flow, kind): (Flow, SegmentKind),
        data: &[u8],
        now: Instant,
        config: &Config,
    ) -> Option<Fate> {
        let SegmentKind::Transfer { sent, is_last, .. } = kind else { return None };
        let Found { connection, serial, is_from_server, conversation } = self.connections.find(flow)?;
        let mut messages = conversation.decode(is_from_server, sent, data);
        if is_from_server
            && is_last
            && let Some(response) = conversation.close()
        {
            messages.get_or_insert_default().responses.push(response);
        }
        let mut messages = messages?;
        for (_, class) in messages.requests.iter_mut().chain(&mut messages.responses).chain(&mut messages.early_errors)
        {
            // Cases store the kinds of requests.
            config.program.redaction.mask(&mut class.kind);
            config.program.redaction.mask(&mut class.detail);
        }
        let data = &data[data.len() - messages.length..];
        let segment =
            Segment { connection, serial, flow, is_from_server, data, conversation, messages: &messages, sent_at: now };
        if self.races.observe(&segment, self.requests.after_test(), config) {
            // The suite ends here, and its connections would occupy workers and hold locks.
            self.connections.remove_all(connection.client).into_iter().for_each(|open| self.reset(open));
            return Some(Fate::Dropped);
        }
        let route = (connection.client, connection.server);
        for (_, class) in &messages.requests {
            let is_wanted = |trigger: &&&str| trigger.strip_prefix(REQUEST_PREFIX) == Some(&class.kind);
            if let Some(&kind) = config.request_triggers.iter().find(is_wanted) {
                self.events.push(HostedEvent::Request { kind, route, phase: Phase::Sent });
                conversation.in_flight.push_back((sent, kind));
            }
        }
        let fate = if is_from_server {
            if config.program.has_services() {
                self.responses.record(route, conversation.protocol(), &messages, now);
            }
            self.on_responses(route, serial, &messages).map(Fate::LostResponse)
        } else {
            self.requests.on_data(route, conversation.protocol());
            self.on_requests(route, serial, &messages).map(Fate::RefusedRequest)
        };
        fate.inspect(|_| self.reset(connection))
    }

    /// Returns the number of the fault that refuses them.
    fn on_requests(&mut self, route: Route, serial: u64, messages: &Messages) -> Option<usize> {
        for (request, class) in &messages.requests {
            let key = (serial, request.id);
            self.requests.on_request(route, key, &request.text, class);
            for active in &mut self.active {
                if active.selects(route, &class.kind, self.requests.after_test()) {
                    active.target = Some(key);
                    self.requests.on_hit(active.number, route, key, &request.text, class);
                }
            }
        }
        let refuses = |active: &Active| {
            let is_selected = active.target.is_some() || (active.fault.request.is_none() && active.applies_to(route));
            active.fault.what == Disturbance::RefuseRequest && is_selected
        };
        let index = self.active.iter().position(refuses)?;
        Some(self.active.remove(index).number)
    }

    /// Returns the number of the fault that loses them.
    fn on_responses(&mut self, route: Route, serial: u64, messages: &Messages) -> Option<usize> {
        for (response, class) in &messages.responses {
            self.requests.on_response(route, (serial, response.id), response, class);
        }
        let loses = |active: &Active| messages.answers.iter().any(|id| active.target == Some((serial, *id)));
        if let Some(index) = self.active.iter().position(loses) {
            return Some(self.active.remove(index).number);
        }
        for (response, class) in &messages.responses {
            self.requests.on_kept_response(route, response, class);
        }
        None
    }

    /// Notes the requests that end in a segment that a server has received.
    pub(crate) fn on_delivery(&mut self, packet: &Packet) {
        let Some((flow, SegmentKind::Transfer { sent, .. })) = Flow::of(packet) else { return };
        let Some(Found { connection, is_from_server: false, conversation, .. }) = self.connections.find(flow) else {
            return;
        };
        let route = (connection.client, connection.server);
        while let Some((_, kind)) = conversation.in_flight.pop_front_if(|(end, _)| *end <= sent) {
            self.events.push(HostedEvent::Request { kind, route, phase: Phase::Delivered });
        }
    }
}
