//! The queues that a limited bandwidth causes.

use super::interface::{Interfaces, Side, Traffic, Transfer};
use super::{Network, Route};
use crate::base::id::{Endpoint, NodeId};
use crate::base::slab::Handle;
use crate::base::time::{Instant, Span};
use crate::faults::LinkRule;

impl Network {
    /// Measures all messages from now on, which does not alter the run.
    pub(crate) fn count_bytes(&mut self) {
        self.interfaces.get_or_insert_with(|| Box::new(Interfaces::new(self.nodes, None)));
        self.plain = false;
    }

    /// Returns the bytes of a node, if messages are measured.
    pub(crate) fn traffic(&self, node: NodeId) -> Option<Traffic> {
        Some(self.interfaces.as_ref()?.traffic(node))
    }

    /// Does the same, with the parts of unfinished messages that have moved until `now`.
    pub(crate) fn carried(&self, node: NodeId, now: Instant) -> Option<Traffic> {
        Some(self.interfaces.as_ref()?.carried(node, now))
    }

    /// Returns whether a message must pass the interfaces before its latency begins.
    #[inline]
    pub(crate) fn queues_messages(&self) -> bool {
        self.plan.bandwidth.is_some() && self.fixed_latency.is_none()
    }

    /// Lets an arrival wait for the message that has just been sent.
    pub(crate) fn attach(&mut self, route: Route, arrival: Handle) {
        let link = self.link(route);
        self.interfaces.as_mut().expect("the bandwidth is limited").attach(link, arrival);
    }

    /// Moves bytes until `now`. Returns the messages that are through, and when the next will be.
    pub(crate) fn move_bytes(&mut self, now: Instant) -> (Vec<Transfer>, Option<Instant>) {
        let Some(interfaces) = &mut self.interfaces else { return (Vec::new(), None) };
        let finished = interfaces.advance(now);
        finished.iter().for_each(|transfer| self.backlogs.remove(transfer.route, transfer.size));
        (finished, interfaces.share())
    }

    pub(crate) fn transfers(&self) -> impl Iterator<Item = &Transfer> {
        self.interfaces.iter().flat_map(|interfaces| interfaces.transfers())
    }

    /// Returns whether an earlier message of a link has yet to leave.
    pub(crate) fn is_sending(&self, route: Route, now: Instant) -> bool {
        let link = self.link(route);
        self.interfaces.as_ref().is_some_and(|interfaces| interfaces.queued(link) > 0)
            || self.narrow_queue(route).is_some_and(|(free, _)| free > now)
    }

    /// Returns when the narrowest limit of a link has sent all its messages, with its rate.
    pub(crate) fn narrow_queue(&self, route: Route) -> Option<(Instant, u64)> {
        let rules = self.links[self.link(route)].rules.iter();
        rules
            .filter_map(|rule| if let LinkRule::Narrow(rate) = rule.what { Some((rule.free, rate)) } else { None })
            .max()
    }

    /// Returns the time that a node's interface needs for the messages from and to its clients.
    pub(crate) fn client_queue(&self, node: NodeId) -> Span {
        let is_its_own = |route: Route| match (route.from, route.to) {
            (Endpoint::Client(_), end) | (end, Endpoint::Client(_)) => end == Endpoint::Node(node),
            _ => false,
        };
        self.interfaces.as_ref().map_or(Span::ZERO, |interfaces| interfaces.queue_time(is_its_own))
    }

    /// Returns the side of an interface with the longest queue, and the time that this needs.
    pub(crate) fn fullest_side(&self) -> Option<(Span, Side)> {
        self.interfaces.as_ref()?.fullest_side()
    }
}
