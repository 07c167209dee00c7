//! The network: a directed matrix of links, each with its own random streams and its own rules.
//!
//! - When a message is sent, it may be lost or duplicated, and gets its delay.
//! - With a limited bandwidth, that delay begins once it has passed the interfaces.
//! - When it arrives, a link that was cut in the meantime drops it, and a link that is held keeps
//!   it.
//! - Every fault in force on a link is one rule in the link's list and is removed by itself, so
//!   faults may overlap in any way.

mod backlog;
mod capacity;
mod flow;
mod interface;
mod rule;

use crate::base::id::{ClientId, Endpoint, NodeId};
use crate::base::rng::{Sampler, Seed, StreamName};
use crate::base::sort::CompactSort;
use crate::base::time::{Instant, Ppm, Span};
use crate::faults::{LinkRule, MessageFilter};
use crate::plan::NetworkPlan;
use crate::result::{Coverage, Sent as Messages};

pub(crate) use backlog::Backlog;
use backlog::Backlogs;
use flow::Flow;
pub(crate) use flow::Name;
use interface::Interfaces;
pub(crate) use interface::{Side, Traffic, Transfer};
use rule::{Rule, Sending, Sent, judge};

/// Maximum number of additional delays for a message that is reordered.
const REORDER_DELAYS: u64 = 10;

#[derive(Clone)]
struct Link {
    /// The messages sent on the link, by kind.
    flows: Vec<Flow>,
    /// Arrival time of the latest message, for links that keep their order.
    latest: Instant,
    /// The rules in force.
    rules: Vec<Rule>,
}

/// The network. It decides about messages by their names only; the caller keeps the messages.
#[derive(Clone)]
pub(crate) struct Network {
    plan: NetworkPlan,
    seed: Seed,
    nodes: usize,
    clients: usize,
    links: Vec<Link>,
    /// Number of rules in force on all links. It is mostly 0, and then no link's list needs to be
    /// searched.
    rules: usize,
    /// Whether the plan only delays messages.
    plain: bool,
    /// The time that replaces every delay, if there is one.
    fixed_latency: Option<Span>,
    /// `None` unless messages are measured.
    interfaces: Option<Box<Interfaces>>,
    pub(crate) backlogs: Backlogs,
    /// Whether an idle link has got a message since the bandwidth was last divided.
    pub(crate) has_new_transfer: bool,
    node_latency: Sampler,
    client_latency: Sampler,
}

/// A link, from one endpoint to another.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Route {
    pub(crate) from: Endpoint,
    pub(crate) to: Endpoint,
}

impl Route {
    #[inline]
    pub(crate) fn nodes(from: NodeId, to: NodeId) -> Route {
        Route { from: Endpoint::Node(from), to: Endpoint::Node(to) }
    }

    #[inline]
    pub(crate) fn request(client: ClientId, to: NodeId) -> Route {
        Route { from: Endpoint::Client(client), to: Endpoint::Node(to) }
    }

    #[inline]
    pub(crate) fn answer(from: NodeId, client: ClientId) -> Route {
        Route { from: Endpoint::Node(from), to: Endpoint::Client(client) }
    }
}

/// The arrival times of the copies of a message: none, one or two.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct Arrivals {
    pub(crate) first: Option<Instant>,
    pub(crate) second: Option<Instant>,
}

/// The decision about a message that arrives.
pub(crate) enum Arrival {
    Deliver,
    /// The link was cut while the message was in flight.
    Dropped,
    /// The link is held: the message waits until no rule [holds](Network::holds) it.
    Held,
}

/// Returns whether a network only delays its messages.
fn is_plain(plan: &NetworkPlan) -> bool {
    [plan.loss, plan.reorder, plan.duplicate] == [Ppm::ZERO; 3] && !plan.fifo && plan.bandwidth.is_none()
}

impl Network {
    pub(crate) fn new(plan: NetworkPlan, seed: Seed, nodes: usize, clients: usize) -> Network {
        let link = || Link { flows: Vec::new(), latest: Instant::ZERO, rules: Vec::new() };
        let links = (0..nodes * nodes + 2 * clients * nodes).map(|_| link()).collect();
        let plain = is_plain(&plan);
        let interfaces = plan.bandwidth.map(|_| Box::new(Interfaces::new(nodes, plan.bandwidth)));
        let (node_latency, client_latency) = (Sampler::new(plan.delay), Sampler::new(plan.client_delay));
        let mut backlogs = Backlogs::new(nodes);
        if plan.bandwidth.is_some() {
            backlogs.enable();
        }
        Network {
            plan,
            seed,
            nodes,
            clients,
            links,
            rules: 0,
            plain,
            fixed_latency: None,
            interfaces,
            backlogs,
            has_new_transfer: false,
            node_latency,
            client_latency,
        }
    }

    /// Lets every message take this time, whatever its size and its link, or ends that.
    pub(crate) fn set_fixed_latency(&mut self, latency: Option<Span>) {
        self.fixed_latency = latency;
        self.plain = latency.is_none() && is_plain(&self.plan) && self.interfaces.is_none();
    }

    /// Draws all randomness from another seed from here on.
    pub(crate) fn reseed(&mut self, seed: Seed) {
        self.seed = seed;
        for link in &mut self.links {
            let of_rules = link.rules.iter_mut().flat_map(|rule| &mut rule.flows);
            link.flows.iter_mut().chain(of_rules).for_each(|flow| flow.rng.reseed(seed));
        }
    }

    /// The fast path of [`Network::send`], for a message that is only delayed. Returns its arrival
    /// time, or `None` without any effect if the message needs the general path.
    #[inline(always)]
    pub(crate) fn try_send(
        &mut self,
        route: Route,
        name: Name,
        now: Instant,
        coverage: &mut Coverage,
    ) -> Option<Instant> {
        let index = self.link(route);
        let link = &mut self.links[index];
        if !self.plain || !link.rules.is_empty() {
            return None;
        }
        let rng = Flow::count_current(&mut link.flows, name)?;
        coverage.sent += 1;
        let between_nodes = matches!((route.from, route.to), (Endpoint::Node(_), Endpoint::Node(_)));
        Some(now + if between_nodes { &self.node_latency } else { &self.client_latency }.sample(rng))
    }

    /// Decides about a message that is sent. `size` returns its number of bytes. Calls `acted` for
    /// each fault that has affected it.
    #[inline(always)]
    pub(crate) fn send(
        &mut self,
        route: Route,
        name: Name,
        size: &dyn Fn() -> u64,
        now: Instant,
        coverage: &mut Coverage,
        acted: &mut dyn FnMut(usize),
    ) -> Arrivals {
        match self.try_send(route, name, now, coverage) {
            None => self.send_general(route, name, size, now, coverage, acted),
            first => Arrivals { first, second: None },
        }
    }

    /// [`Network::send`] without the fast path.
    #[inline(never)]
    pub(crate) fn send_general(
        &mut self,
        route: Route,
        name: Name,
        size: &dyn Fn() -> u64,
        now: Instant,
        coverage: &mut Coverage,
        acted: &mut dyn FnMut(usize),
    ) -> Arrivals {
        let index = self.link(route);
        let (plan, seed) = (&self.plan, self.seed);
        let link = &mut self.links[index];
        coverage.sent += 1;
        let Route { from, to } = route;
        let prefix = || {
            let end = |name: StreamName, end| match end {
                Endpoint::Node(node) => name.text("n").number(node.index() as u64 + 1),
                Endpoint::Client(client) => name.text("c").number(client.index() as u64 + 1),
            };
            end(end(StreamName::EMPTY.text("link "), from).text("→"), to).text(" ").text(name.kind).text(" ")
        };
        let stream = |name: StreamName, late: Option<u64>| {
            seed.stream_of(late.map_or(name, |nth| name.text(" late ").number(nth)))
        };
        let counted = Flow::count(&mut link.flows, name, prefix, stream);
        let (sent, rng) = (Sent { name, nth: counted.nth, nth_in_epoch: counted.nth_in_epoch }, counted.rng);
        let (delay, latency) = match (route.from, route.to) {
            (Endpoint::Node(_), Endpoint::Node(_)) => (plan.delay, &self.node_latency),
            _ => (plan.client_delay, &self.client_latency),
        };
        if let Some(latency) = self.fixed_latency {
            return Arrivals { first: Some(now + latency), second: None };
        }
        let lost = rng.chance(plan.loss);
        // Everything below is drawn all the same, so that a loss shifts no later draw.
        coverage.lost += u64::from(lost);
        let mut late = Span::ZERO;
        if rng.chance(plan.reorder) {
            coverage.reordered += u64::from(!lost);
            late = (0..rng.between(1, REORDER_DELAYS)).fold(Span::ZERO, |sum, _| sum + delay.sample(rng));
        }
        let mut copy = rng.chance(plan.duplicate).then(|| delay.sample(rng));
        let takes = latency.sample(rng); // Drawn before the rules, so that they shift no draw of the link.
        let mut dropped = lost;
        let has_rules = !link.rules.is_empty();
        if has_rules {
            let message = Sending { sent, lost, delay, now, size };
            let outcome = judge(&mut link.rules, &message, coverage, seed, route, acted);
            dropped = outcome.dropped;
            late = late + outcome.late;
            copy = copy.or(outcome.copy);
        }
        if let Some(interfaces) = &mut self.interfaces {
            let size = size();
            let transfer = Transfer { route, kind: name.kind, size, is_lost: dropped, arrivals: [None; 2] };
            self.has_new_transfer |= interfaces.send(index, transfer);
            if plan.bandwidth.is_some() {
                self.backlogs.add(route, size, now);
            }
        }
        if has_rules && self.backlogs.is_enabled() {
            let narrow = self.narrow_queue(route);
            self.backlogs.set_narrow(route, narrow, now);
        }
        if dropped {
            return Arrivals::default();
        }
        let (first, second) = (now + takes + late, copy.map(|copy| now + copy + late));
        coverage.duplicated += u64::from(copy.is_some());
        if !self.plan.fifo {
            return Arrivals { first: Some(first), second };
        }
        let link = &mut self.links[index];
        let first = first.max(link.latest);
        let second = second.map(|second| second.max(first));
        link.latest = second.unwrap_or(first);
        Arrivals { first: Some(first), second }
    }

    /// Counts a message from a node to itself, and returns its latency. No fault affects it.
    #[cold]
    pub(crate) fn loop_back(&mut self, node: NodeId, name: Name) -> Span {
        let (index, seed) = (self.link(Route::nodes(node, node)), self.seed);
        let prefix = || StreamName::new(&format_args!("link {node}→{node} {} ", name.kind));
        let counted = Flow::count(&mut self.links[index].flows, name, prefix, |name, _| seed.stream_of(name));
        self.fixed_latency.unwrap_or_else(|| self.node_latency.sample(counted.rng))
    }

    /// Decides about a message that arrives. Calls `acted` for a fault that stops it.
    #[inline]
    pub(crate) fn arrive(
        &mut self,
        route: Route,
        name: Name,
        coverage: &mut Coverage,
        acted: &mut dyn FnMut(usize),
    ) -> Arrival {
        if self.rules == 0 {
            return Arrival::Deliver;
        }
        self.apply_on_arrival(route, name, coverage, acted)
    }

    /// Returns whether no rule is in force on a link.
    #[inline(always)]
    pub(crate) fn is_free(&self, route: Route) -> bool {
        self.rules == 0 || self.links[self.link(route)].rules.is_empty()
    }

    fn apply_on_arrival(
        &mut self,
        route: Route,
        name: Name,
        coverage: &mut Coverage,
        acted: &mut dyn FnMut(usize),
    ) -> Arrival {
        let link = &self.links[self.link(route)];
        let about = || link.rules.iter().filter(|rule| rule.is_about(name));
        let find = |wanted| about().find(|rule| rule.what == wanted).map(|rule| rule.fault);
        if let Some(fault) = find(LinkRule::Cut) {
            coverage.cut_on_arrival += 1;
            acted(fault);
            Arrival::Dropped
        } else if let Some(fault) = find(LinkRule::Hold) {
            coverage.held += 1;
            acted(fault);
            Arrival::Held
        } else {
            Arrival::Deliver
        }
    }

    /// Adds a rule to a link. `since` is when its fault was injected; it names the rule's random
    /// streams.
    pub(crate) fn add_rule(
        &mut self,
        route: Route,
        fault: usize,
        what: LinkRule,
        about: &MessageFilter,
        since: Instant,
    ) {
        let index = self.link(route);
        let rules = &mut self.links[index].rules;
        let mut rule = Rule { fault, what, about: about.clone(), since, twins: 0, flows: Vec::new(), free: since };
        rule.twins = rules.iter().filter(|other| other.since == since && other.draws() == rule.draws()).count();
        rules.push(rule);
        if matches!(what, LinkRule::Narrow(_)) {
            self.backlogs.enable();
        }
        self.rules += 1;
    }

    /// Removes a fault's rules from a link.
    pub(crate) fn remove_rules(&mut self, route: Route, fault: usize, now: Instant) {
        let index = self.link(route);
        let link = &mut self.links[index];
        let before = link.rules.len();
        link.rules.retain(|rule| rule.fault != fault);
        self.rules -= before - link.rules.len();
        let narrow = self.narrow_queue(route);
        self.backlogs.set_narrow(route, narrow, now);
    }

    /// Returns whether a rule holds such messages.
    pub(crate) fn holds(&self, route: Route, name: Name) -> bool {
        self.links[self.link(route)].rules.iter().any(|rule| rule.what == LinkRule::Hold && rule.is_about(name))
    }

    /// Lets later messages arrive from `limit` on, however late earlier ones were due.
    pub(crate) fn expedite(&mut self, route: Route, limit: Instant) {
        let index = self.link(route);
        self.links[index].latest = self.links[index].latest.min(limit);
    }

    /// Returns whether a message of this kind was sent on any link.
    pub(crate) fn has_sent(&self, kind: &str) -> bool {
        self.links.iter().flat_map(|link| &link.flows).any(|flow| flow.kind == kind)
    }

    /// Returns whether messages can get from one node to another: no rule stops all of them.
    pub(crate) fn is_open(&self, from: NodeId, to: NodeId) -> bool {
        self.is_passable(Route::nodes(from, to))
    }

    /// Returns the same for any route.
    pub(crate) fn is_passable(&self, route: Route) -> bool {
        self.rules == 0 || !self.links[self.link(route)].rules.iter().any(Rule::keeps_all)
    }

    /// Returns whether a fault applies to any link.
    pub(crate) fn has_rules(&self) -> bool {
        self.rules > 0
    }

    /// Returns whether messages get from one node to another sooner or later: no rule drops all of
    /// them.
    pub(crate) fn is_connected(&self, from: NodeId, to: NodeId) -> bool {
        !self.links[self.link(Route::nodes(from, to))].rules.iter().any(Rule::drops_all)
    }

    /// Returns the faults that drop all messages from one node to another.
    pub(crate) fn cut_by(&self, from: NodeId, to: NodeId) -> impl Iterator<Item = usize> {
        self.links[self.link(Route::nodes(from, to))]
            .rules
            .iter()
            .filter(|rule| rule.drops_all())
            .map(|rule| rule.fault)
    }

    /// Returns the number of messages sent, by sender, receiver, kind and epoch.
    pub(crate) fn sent(&self) -> Vec<Messages> {
        let mut flows = Vec::new();
        for route in self.routes() {
            flows.extend(self.links[self.link(route)].flows.iter().map(|flow| (route, flow)));
        }
        flows.compact_sort_by_key(|(route, flow)| (route.from, route.to, flow.kind));
        let mut sent = Vec::new();
        for (Route { from, to }, flow) in flows {
            sent.extend(flow.counts().map(|(Name { kind, epoch }, count)| Messages { from, to, kind, epoch, count }));
        }
        sent
    }

    fn routes(&self) -> impl Iterator<Item = Route> {
        let (nodes, clients) = (self.nodes, self.clients);
        let between = NodeId::all(nodes).flat_map(move |from| NodeId::all(nodes).map(move |to| Route::nodes(from, to)));
        let talk = move |client| {
            NodeId::all(nodes).flat_map(move |node| [Route::request(client, node), Route::answer(node, client)])
        };
        let outside = (0..clients).map(ClientId::at).flat_map(talk);
        between.chain(outside)
    }

    /// Returns the index of a link.
    #[inline(always)]
    pub(crate) fn link(&self, route: Route) -> usize {
        let (nodes, matrix) = (self.nodes, self.nodes * self.nodes);
        match (route.from, route.to) {
            (Endpoint::Node(from), Endpoint::Node(to)) => from.index() * nodes + to.index(),
            (Endpoint::Client(client), Endpoint::Node(node)) => matrix + client.index() * nodes + node.index(),
            (Endpoint::Node(node), Endpoint::Client(client)) => {
                matrix + (self.clients + client.index()) * nodes + node.index()
            }
            (Endpoint::Client(_), Endpoint::Client(_)) => panic!("clients cannot send messages to each other"),
        }
    }
}
