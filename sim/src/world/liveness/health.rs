//! Grades nodes and links by the actual effect of the faults in force.
//!
//! A mild fault leaves its target healthy. The limits follow from the protocol's timeouts, which
//! its fault model states, and from the time that the cluster has to recover. A distance, which is
//! a delay for the whole run, counts only if a round trip then outlasts the timeout.

use std::collections::BTreeSet;

use crate::base::id::{Endpoint, NodeId};
use crate::base::sort::CompactSort;
use crate::base::sorted::Map;
use crate::base::time::{Ppm, Span};
use crate::faults::hosted::applications::Disturbance;
use crate::faults::{Action, DiskTrouble, InjectedFault, LinkRule, MessageFilter};
use crate::machine::network::Route;
use crate::plan::swarm::FaultModel;
use crate::world::Core;
use crate::world::hosted::demands_recovery;

/// The highest loss rate of a healthy link.
pub(in crate::world) const MILD_LOSS: Ppm = Ppm::percent(5);

/// The size of a small message in bytes, for costs that depend on size.
const SMALL: u64 = 100;

/// If a small message takes longer than this, heartbeats alone can use up a limited capacity. A
/// longer election timeout tolerates the latency, but adds no capacity.
const MAX_SERVICE_TIME: Span = Span::millis(15);

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub(super) enum Grade {
    #[default]
    Healthy,
    /// So far away that a round trip outlasts the protocol's timeout.
    OutOfReach,
    /// Fast enough for light traffic, but it has a long queue now.
    Overloaded,
    /// Slow, lossy or failing in part.
    Degraded,
    /// Down, paused or cut.
    Failed,
}

/// A node, or a directed link.
type Part = (Endpoint, Endpoint);

/// A fault in force, with its index.
type InForce<'a> = (usize, &'a InjectedFault, &'a Action);

fn has_acted((_, fault, _): &InForce<'_>) -> bool {
    fault.acted > 0
}

fn is_environment((_, fault, action): &InForce<'_>) -> bool {
    fault.is_environment(action)
}

fn is_selective(action: &Action) -> bool {
    matches!(action, Action::Links { about, .. } if *about != MessageFilter::default())
}

/// The nodes and links that are not healthy.
pub(super) struct Health {
    /// A node is a link to itself.
    grades: Map<Part, Grade>,
    /// The faults on parts that are neither healthy nor failed.
    pub(super) degrading: Vec<(Grade, usize)>,
}

/// The effect of faults on one part. Effects add up.
#[derive(Clone, Copy, Default)]
struct Burden {
    grade: Grade,
    /// The latency that is added even without load.
    latency: Span,
    /// The latency that the environment adds.
    distance: Span,
    /// The present queueing delay, if the capacity is limited.
    queue: Option<Span>,
    /// In parts per million.
    loss: u32,
}

impl Burden {
    fn of(grade: Grade) -> Burden {
        Burden { grade, ..Burden::default() }
    }

    fn latency(latency: Span) -> Burden {
        Burden { latency, ..Burden::default() }
    }

    fn add(self, other: Burden) -> Burden {
        Burden {
            grade: self.grade.max(other.grade),
            latency: self.latency + other.latency,
            distance: self.distance + other.distance,
            queue: self.queue.max(other.queue),
            loss: self.loss.saturating_add(other.loss),
        }
    }

    fn grade(self, mild: Span) -> Grade {
        self.grade.max(if self.latency > mild || self.loss > MILD_LOSS.parts() {
            Grade::Degraded
        } else if self.queue > Some(mild) {
            Grade::Overloaded
        } else {
            Grade::Healthy
        })
    }
}

impl Health {
    pub(super) fn node(&self, node: NodeId) -> Grade {
        self.grade((Endpoint::Node(node), Endpoint::Node(node)))
    }

    /// Returns the grade of the worse direction.
    pub(super) fn link(&self, one: Endpoint, other: Endpoint) -> Grade {
        if one == other { Grade::Healthy } else { self.grade((one, other)).max(self.grade((other, one))) }
    }

    fn grade(&self, part: Part) -> Grade {
        self.grades.get(&part).copied().unwrap_or_default()
    }

    /// Returns the links that are not healthy.
    pub(super) fn faulty_links(&self) -> impl Iterator<Item = Part> {
        self.grades.keys().copied().filter(|(from, to)| from != to)
    }

    /// Counts overloaded parts as healthy.
    fn ignore_overload(&mut self) {
        self.grades.retain(|_, grade| *grade != Grade::Overloaded);
        self.degrading.retain(|(grade, _)| *grade != Grade::Overloaded);
    }
}

impl Core<'_> {
    /// Returns the time after which a node gives up on another.
    pub(in crate::world) fn patience(&self) -> Span {
        self.model.map_or(FaultModel::default().patience, |model| model.patience)
    }

    /// Returns the most latency that faults may add to a healthy node or link.
    pub(super) fn mild_latency(&self) -> Span {
        let of_recovery = self.plan.heal.map_or(u64::MAX, |_| self.recovery.bound.as_nanos() / 100);
        Span::nanos((self.patience().as_nanos() / 20).min(of_recovery))
    }

    /// Returns the fault that the heal ends next: the latest on a node or link that is not healthy.
    /// Faults on selected messages that have met none go first.
    pub(super) fn next_to_heal(&self, health: &Health) -> Option<usize> {
        let latest = |counts| {
            let harmful = self.burdens(counts).into_iter().filter(|(part, ..)| health.grade(*part) != Grade::Healthy);
            harmful.map(|(_, fault, _)| fault).max()
        };
        latest(|one @ (_, fault, action)| fault.acted == 0 && is_selective(action) && !is_environment(one))
            .or_else(|| latest(|one| !is_environment(one)))
    }

    /// Grades the cluster for the time to come: every fault in force may yet have an effect.
    pub(super) fn expected_health(&self) -> Health {
        self.health(|_| true)
    }

    /// Grades the cluster for the present. A fault on selected messages counts once it has met one.
    pub(super) fn present_health(&self) -> Health {
        self.health(|(_, fault, action)| fault.acted > 0 || !is_selective(action))
    }

    /// Grades the cluster for the past: faults that have had no effect do not count.
    pub(super) fn observed_health(&self) -> Health {
        self.health(has_acted)
    }

    /// Returns the faults in force that degrade a node or a link.
    pub(in crate::world) fn degrading_faults(&self) -> Vec<usize> {
        self.observed_health().degrading.into_iter().map(|(_, fault)| fault).collect()
    }

    /// Returns the longest round trip between two nodes, with their distance and their syncs.
    pub(super) fn round_trip_between(&self, one: NodeId, other: NodeId) -> Span {
        let ends = [one, other].map(Endpoint::Node);
        let burdens = self.burdens(is_environment).into_iter();
        let between = burdens.filter(|((from, to), ..)| ends.contains(from) && ends.contains(to));
        between.fold(self.plan.round_trip(Span::ZERO), |sum, (.., burden)| sum + burden.distance)
    }

    /// Returns the effect of each fault in force on each of its parts.
    fn burdens(&self, counts: fn(&InForce<'_>) -> bool) -> Vec<(Part, usize, Burden)> {
        let mut burdens = Vec::new();
        for one @ (index, fault, action) in self.injector.in_force().filter(counts) {
            let classify = |burden: Burden| match is_environment(&one) {
                true => Burden { distance: burden.latency, ..Burden::default() },
                false => burden,
            };
            if let Action::Links { rule, about, links } = action {
                burdens.extend(links.iter().map(|&link| (link, index, classify(self.link_burden(link, *rule, about)))));
            } else if !demands_recovery(fault, action) {
                let part = |node| (Endpoint::Node(node), Endpoint::Node(node));
                let burden = |node| classify(self.node_burden(node, action));
                burdens.extend(action.nodes().into_iter().map(|node| (part(node), index, burden(node))));
            }
        }
        burdens
    }

    fn health(&self, counts: fn(&InForce<'_>) -> bool) -> Health {
        let mut burdens = self.burdens(counts);
        burdens.compact_sort_by_key(|(part, ..)| *part);
        let (mut health, mild) = (Health { grades: Map::new(), degrading: Vec::new() }, self.mild_latency());
        for faults in burdens.chunk_by(|one, other| one.0 == other.0) {
            let sum = faults.iter().map(|(.., burden)| *burden).fold(Burden::default(), Burden::add);
            let is_far = sum.distance > Span::ZERO && self.plan.round_trip(sum.distance) > self.patience();
            let grade = sum.grade(mild).max(if is_far { Grade::OutOfReach } else { Grade::Healthy });
            if grade != Grade::Healthy {
                health.grades.insert(faults[0].0, grade);
            }
            let is_cause = |burden: &Burden| is_far || burden.distance == Span::ZERO;
            for (_, fault, burden) in faults.iter().filter(|_| !matches!(grade, Grade::Healthy | Grade::Failed)) {
                if is_cause(burden) && !health.degrading.contains(&(grade, *fault)) {
                    health.degrading.push((grade, *fault));
                }
            }
        }
        // If every quorum has a part that is out of reach, the cluster may still work with them.
        if health.degrading.iter().any(|(grade, _)| *grade == Grade::OutOfReach)
            && self.membership_views().without_quorum(&self.core(&health)).is_some()
        {
            health.grades.retain(|_, grade| *grade != Grade::OutOfReach);
        }
        if health.degrading.iter().any(|(grade, _)| *grade == Grade::Overloaded) {
            // If the capacity limit spares no quorum, it is the environment that the protocol has
            // to work in, and an overload may be of the protocol's own making.
            let mut limited = Health { grades: health.grades.clone(), degrading: Vec::new() };
            for (part, ..) in burdens.iter().filter(|(.., burden)| burden.queue.is_some()) {
                limited.grades.insert(*part, Grade::Overloaded);
            }
            if self.membership_views().without_quorum(&self.core(&limited)).is_some() {
                health.ignore_overload();
            }
        }
        health
    }

    /// Returns the effect of a capacity limit, from the latency of a small message and the backlog.
    fn capacity_burden(&self, latency: Span, queue: Span) -> Burden {
        let is_starved = latency > MAX_SERVICE_TIME && queue > self.mild_latency();
        Burden {
            grade: if is_starved { Grade::Degraded } else { Grade::Healthy },
            latency,
            queue: Some(queue),
            ..Burden::default()
        }
    }

    fn link_burden(&self, (from, to): Part, rule: LinkRule, about: &MessageFilter) -> Burden {
        let ordered = self.keeps_order();
        match rule {
            // A fault on a single message matters only if it holds up the others.
            LinkRule::Loss(_) if about.nth.is_some() => Burden::default(),
            _ if about.nth.is_some() && !ordered => Burden::default(),
            LinkRule::Cut | LinkRule::Hold | LinkRule::Loss(Ppm::ONE) => {
                Burden::of(if *about == MessageFilter::default() { Grade::Failed } else { Grade::Degraded })
            }
            LinkRule::Loss(odds) => Burden { loss: odds.parts(), ..Burden::default() },
            LinkRule::Slow(by) => Burden::latency(by.longest()),
            // On an ordered link, one late message delays all behind it.
            LinkRule::Reorder(_, by) if ordered || by.longest() <= self.mild_latency() => Burden::latency(by.longest()),
            LinkRule::Reorder(odds, _) => Burden { loss: odds.parts(), ..Burden::default() },
            LinkRule::Duplicate(_, later) if self.plan.network.fifo => Burden::latency(later.longest()),
            LinkRule::Duplicate(..) => Burden::default(),
            LinkRule::Narrow(rate) => self.capacity_burden(
                Span::nanos(SMALL * 1_000_000_000 / rate.max(1)),
                self.network.busy_until(Route { from, to }).max(self.now).since(self.now),
            ),
        }
    }

    fn node_burden(&self, node: NodeId, action: &Action) -> Burden {
        match *action {
            Action::Crash { .. } | Action::Stop { .. } | Action::Pause { .. } | Action::PauseBetweenEffects { .. } => {
                Burden::of(Grade::Failed)
            }
            Action::Disk { trouble: DiskTrouble::FailSync | DiskTrouble::Full, .. } => Burden::of(Grade::Degraded),
            Action::Disk { trouble: DiskTrouble::Slow(by), .. } => Burden::latency(by.longest()),
            Action::Application { ref how, .. } if how.what == Disturbance::ChangeAddress => Burden::of(Grade::Failed),
            Action::Preempt { .. } | Action::Application { .. } => Burden::of(Grade::Degraded),
            Action::Drift { rate, .. } => {
                let tolerated = self.model.map_or(Ppm::ZERO, |model| model.drift).max(FaultModel::default().drift);
                Burden::of(if rate.unsigned_abs() > tolerated.parts() { Grade::Degraded } else { Grade::Healthy })
            }
            Action::Processor { takes, .. } => {
                let machine = &self.machines[node.index()];
                // An operation takes several events on each node.
                let latency = (takes.event + Span::nanos(takes.kilobyte.as_nanos() / (1_000 / SMALL))).times(4);
                self.capacity_burden(latency, machine.last_busy.times(machine.inbox.len() as u64))
            }
            _ => Burden::default(),
        }
    }

    /// Returns whether a node has lost data, and is not expected to recover it by itself.
    pub(super) fn is_lost(&self, node: NodeId) -> bool {
        self.has_lost_data(node) && self.nodes().replaceable_disks().is_none_or(|set| !set.members.contains(&node))
    }

    /// Returns the healthy nodes whose data can be trusted.
    pub(super) fn fit(&self, health: &Health) -> BTreeSet<NodeId> {
        let fit = |node: &NodeId| health.node(*node) == Grade::Healthy && !self.is_lost(*node);
        NodeId::all(self.plan.nodes).filter(fit).collect()
    }

    /// Returns fit nodes that have healthy links to each other and to all clients.
    pub(super) fn core(&self, health: &Health) -> BTreeSet<NodeId> {
        connected(self.fit(health), health.faulty_links().collect())
    }
}

/// Removes nodes until none of these links is left among them, or between them and clients. It is
/// greedy: it removes the node with the most links, the first of several.
pub(super) fn connected(mut nodes: BTreeSet<NodeId>, links: Vec<Part>) -> BTreeSet<NodeId> {
    let mut between = Vec::new();
    for link in links {
        match link {
            (Endpoint::Node(from), Endpoint::Node(to)) => between.push((from, to)),
            (Endpoint::Node(node), _) | (_, Endpoint::Node(node)) => drop(nodes.remove(&node)),
            (Endpoint::Client(_), Endpoint::Client(_)) => {}
        }
    }
    loop {
        between.retain(|(from, to)| nodes.contains(from) && nodes.contains(to));
        let mut degrees = Map::<NodeId, usize>::new();
        for node in between.iter().flat_map(|&(from, to)| [from, to]) {
            *degrees.get_or_default(node) += 1;
        }
        match degrees.iter().max_by_key(|&(node, degree)| (degree, std::cmp::Reverse(node))) {
            Some((node, _)) => nodes.remove(node),
            None => return nodes,
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::id::ClientId;

    fn node(number: usize) -> Endpoint {
        Endpoint::Node(NodeId::at(number - 1))
    }

    fn removed(links: &[Part]) -> Vec<String> {
        let left = connected(NodeId::all(5).collect(), links.to_vec());
        NodeId::all(5).filter(|node| !left.contains(node)).map(|node| node.to_string()).collect()
    }

    #[test]
    fn a_cut_strikes_as_few_nodes_as_explain_it() {
        let both = |one, other| [(node(one), node(other)), (node(other), node(one))];
        let isolated: Vec<_> = [1, 2, 4, 5].into_iter().flat_map(|other| both(3, other)).collect();
        assert_eq!(removed(&isolated), ["n3"]);
        let deaf: Vec<_> = [1, 2, 4, 5].map(|other| (node(other), node(3))).to_vec();
        assert_eq!(removed(&deaf), ["n3"]);
        let partition: Vec<_> =
            [1, 2].into_iter().flat_map(|one| [3, 4, 5].into_iter().flat_map(move |other| both(one, other))).collect();
        assert_eq!(removed(&partition), ["n1", "n2"]);
        assert_eq!(removed(&[(node(2), Endpoint::Client(ClientId::at(0)))]), ["n2"]);
        assert_eq!(removed(&[]), [] as [&str; 0]);
    }

    #[test]
    fn mild_faults_add_up() {
        let (mild, half) = (Span::millis(10), Burden::latency(Span::millis(5)));
        assert_eq!(half.add(half).grade(mild), Grade::Healthy);
        assert_eq!(half.add(half).add(half).grade(mild), Grade::Degraded);
        let lossy = Burden { loss: Ppm::percent(3).parts(), ..Burden::default() };
        assert_eq!((lossy.grade(mild), lossy.add(lossy).grade(mild)), (Grade::Healthy, Grade::Degraded));
    }
}
