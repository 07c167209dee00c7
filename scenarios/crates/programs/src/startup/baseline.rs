//! Derives the end of the start-up, and the checks of recovery, from a run without faults.

use std::collections::BTreeSet;

use shaketable_guest::Error;
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::time::Span;

use super::Startup;
use crate::machine::probes::Probes;
use crate::machine::traffic::Series;
use crate::spec::discovery::POLLING_INTERVAL;
use crate::spec::probe_target::{Target, Tolerance};

/// A port that opens later than this after the start-up is not waited for.
const LATEST_PORT: Span = Span::secs(60);

/// A job whose requests span this time is a workload, which must meet the faults.
const SUSTAINED: Span = Span::secs(2);

impl Startup<'_> {
    /// Probes all published ports, with TCP and perhaps with HTTP.
    pub(super) fn explore_ports(&mut self, tries_http: bool) {
        for (node, member) in NodeId::all(self.config.nodes).zip(&mut self.members) {
            let ports = self.config.software(node).service.published.iter();
            let tcp = ports.clone().copied().map(Target::tcp);
            let root = |&port| Target { path: Some("/".to_owned()), tolerance: Tolerance::Direct, ..Target::tcp(port) };
            let http = ports.filter(|_| tries_http).map(root);
            let address = self.config.program.address(node.index(), self.config.nodes);
            member.guest.probes = Probes::new(address, tcp.chain(http).collect(), true, member.clock);
            if self.config.program.has_services() {
                member.guest.probes.postpone_requests();
            }
        }
    }

    /// Returns how long tests wait for a published port. A database may initialize itself first.
    fn port_timeout(&self) -> Option<Span> {
        let program = &self.config.program;
        program.tests.is_some().then(|| program.start_timeout.max(LATEST_PORT))
    }

    /// Continues the discovery until all published ports are open.
    pub(super) fn await_ports(&mut self, origin: Span) -> Result<(), Error> {
        let Some(timeout) = self.port_timeout() else { return Ok(()) };
        let all = NodeId::all(self.config.nodes).map(|node| self.config.software(node).service.published.len()).sum();
        while !self.has_failed && self.working_ports(origin, false).len() < all {
            if !self.step(origin + timeout, &mut |_, _, _| {})? {
                break;
            }
            self.advance_probing();
        }
        Ok(())
    }

    /// Returns the nodes that may take over this node's role, itself included.
    fn twins(&self, node: NodeId) -> impl Iterator<Item = NodeId> {
        let identity = |node: NodeId| {
            let software = self.config.software(node);
            (&software.container.reference, &software.command.executable, &software.service.published)
        };
        NodeId::all(self.config.nodes).filter(move |other| identity(*other) == identity(node))
    }

    /// Returns the best probe of each port, with the time since which it has worked.
    pub(super) fn working_ports(&self, origin: Span, allows_http: bool) -> Vec<(NodeId, Target, Span)> {
        let working = |node: NodeId, port: u16, is_http: bool| {
            let member = &self.members[node.index()];
            let mut all =
                member.guest.probes.working().map(|(target, at)| (node, target.clone(), at.since(member.clock)));
            all.find(|(_, target, at)| {
                target.port == port
                    && target.path.is_some() == is_http
                    && *at <= origin + self.port_timeout().unwrap_or(LATEST_PORT)
            })
        };
        let mut found = Vec::new();
        for node in NodeId::all(self.config.nodes) {
            for &port in &self.config.software(node).service.published {
                // If only a leader responds, a failover would look like a failure.
                let is_common = |is_http: &bool| self.twins(node).all(|twin| working(twin, port, *is_http).is_some());
                let is_http = [allows_http, false].into_iter().find(is_common);
                found.extend(is_http.and_then(|is_http| working(node, port, is_http)));
            }
        }
        found
    }

    /// Returns the nodes whose traffic may come from requests that later runs do not send.
    fn reached_by_other_requests(&self, kept: &[(NodeId, Target)]) -> BTreeSet<NodeId> {
        let has_other = |node: &NodeId| {
            self.members[node.index()].guest.probes.requests().any(|target| !kept.contains(&(*node, target.clone())))
        };
        let mut pending: Vec<NodeId> = NodeId::all(self.config.nodes).filter(has_other).collect();
        let mut reached = BTreeSet::new();
        while let Some(node) = pending.pop() {
            if reached.insert(node) {
                pending.extend(self.cluster.peers.borrow().servers(node).map(|(server, _)| server));
            }
        }
        reached
    }

    /// Returns the clients that have had regular responses until now, each with its server.
    pub(super) fn polls(&self, origin: Span, probes: &[(NodeId, Target)]) -> Vec<(NodeId, NodeId)> {
        let peers = self.cluster.peers.borrow();
        // A failover may move the traffic to another node that runs the same software.
        let is_replicated = |node: NodeId| self.config.program.group_of(node.index(), self.config.nodes).nodes > 1;
        let has_alternative = |server: NodeId, client: NodeId| {
            let image = |node| &self.config.software(node).container.reference;
            let mut others = NodeId::all(self.config.nodes).filter(|node| ![client, server].contains(node));
            let listens = |node: NodeId| self.members[node.index()].guest.host.machine.borrow().is_server();
            others.any(|node| image(node) == image(server) && listens(node))
        };
        let prompted = self.reached_by_other_requests(probes);
        let mut found = Vec::new();
        for client in NodeId::all(self.config.nodes).filter(|client| !prompted.contains(client)) {
            let member = &self.members[client.index()];
            for (server, contact) in peers.servers(client) {
                if self.is_regular(contact.responses, client, origin)
                    && !member.guest.has_completed()
                    && !is_replicated(client)
                    && !has_alternative(server, client)
                {
                    found.push((client, server));
                }
            }
        }
        found
    }

    /// Returns the kinds of requests that have succeeded regularly in these polls.
    pub(super) fn regular_requests(&self, origin: Span, polls: &[(NodeId, NodeId)]) -> Vec<((NodeId, NodeId), String)> {
        let faults = self.cluster.faults.borrow();
        let mut found = Vec::new();
        for &route in polls {
            let kinds = faults.responses.on_route(route);
            let regular = kinds.filter(|(_, results)| self.is_regular(results.successes, route.1, origin));
            found.extend(regular.map(|(kind, _)| (route, kind.to_owned())));
        }
        found
    }

    /// Returns the servers and kinds of these requests for which some client has got an error.
    pub(super) fn contended_requests(&self, requests: &[((NodeId, NodeId), String)]) -> Vec<(NodeId, String)> {
        let responses = &self.cluster.faults.borrow().responses;
        let kinds = BTreeSet::from_iter(requests.iter().map(|((_, server), kind)| (*server, kind.clone())));
        let has_failed = |(server, kind): &(NodeId, String)| {
            responses.of_kind(*server, kind).any(|(_, results)| results.last_error.is_some())
        };
        kinds.into_iter().filter(has_failed).collect()
    }

    /// Returns whether events on the clock of a node have recurred from `origin` until now.
    fn is_regular(&self, events: Option<Series>, node: NodeId, origin: Span) -> bool {
        let clock = self.members[node.index()].clock;
        events.is_some_and(|Series { first, last, longest_gap }| {
            let gaps = [first.since(clock + origin), longest_gap, (clock + self.now).since(last)];
            gaps.iter().all(|gap| *gap <= POLLING_INTERVAL) && last.since(first) >= POLLING_INTERVAL.times(2)
        })
    }

    /// Returns whether a job has only made a few requests, as one that creates a schema does.
    pub(super) fn is_brief_client(&self, node: NodeId) -> bool {
        let peers = self.cluster.peers.borrow();
        let responses = || peers.servers(node).filter_map(|(_, contact)| contact.responses);
        let span = responses().map(|series| series.first).min().zip(responses().map(|series| series.last).max());
        !peers.has_clients(node) && span.is_none_or(|(first, last)| last.since(first) < SUSTAINED)
    }

    /// After a timeout, returns the unhealthy services that Docker would leave running. There are
    /// none if nothing else would remain to be tested.
    pub(super) fn unhealthy_leaves(&self) -> BTreeSet<NodeId> {
        let running = NodeId::all(self.config.nodes).filter(|node| !self.members[node.index()].guest.has_completed());
        let (leaves, others): (BTreeSet<NodeId>, _) = running.partition(|&node| {
            let service = &self.config.software(node).service;
            service.is_container && !service.gates_others && self.members[node.index()].guest.is_unhealthy()
        });
        if others.is_empty() { others } else { leaves }
    }
}
