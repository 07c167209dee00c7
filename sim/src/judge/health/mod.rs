//! Grades nodes and links by the actual effect of the faults in force.
//!
//! A mild fault leaves its target healthy. The limits follow from the protocol's timeouts, which
//! its fault model states, and from the time that the cluster has to recover. A distance, which is
//! a delay for the whole run, counts only if a round trip then outlasts the timeout.

mod burden;
mod reachability;
mod service;

use std::collections::BTreeSet;

use super::membership::{Membership, missing_quorum};
use super::{Cluster, InForce};
use crate::base::id::{Endpoint, NodeId};
use crate::base::sort::CompactSort;
use crate::base::sorted::Map;
use crate::base::time::Span;
use crate::faults::{Action, MessageFilter};
pub(crate) use burden::MILD_LOSS;
use burden::{Burden, burdens, is_environment};
pub(super) use burden::{mild_latency, round_trip_between};
pub(super) use reachability::CutOff;
pub(crate) use service::{has_leader, slowdown, unavailable_keys};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub(crate) enum Grade {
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

fn is_selective(action: &Action) -> bool {
    matches!(action, Action::Links { about, .. } if *about != MessageFilter::default())
}

/// The nodes and links that are not healthy.
pub(crate) struct Health {
    /// A node is a link to itself.
    grades: Map<Part, Grade>,
    /// The faults on parts that are neither healthy nor failed.
    degrading: Vec<(Grade, usize)>,
}

impl Health {
    /// Grades the cluster for the time to come: every fault in force may yet have an effect.
    pub(crate) fn expected(cluster: &Cluster<'_>) -> Health {
        Health::new(cluster, |_| true)
    }

    /// Grades the cluster for the present. A fault on selected messages counts once it has met one.
    pub(super) fn present(cluster: &Cluster<'_>) -> Health {
        Health::new(cluster, |(_, fault, action)| fault.acted > 0 || !is_selective(action))
    }

    /// Grades the cluster for the past: faults that have had no effect do not count.
    pub(super) fn observed(cluster: &Cluster<'_>) -> Health {
        Health::new(cluster, |(_, fault, _)| fault.acted > 0)
    }

    fn new(cluster: &Cluster<'_>, counts: fn(&InForce<'_>) -> bool) -> Health {
        let mut burdens = burdens(cluster, counts);
        burdens.compact_sort_by_key(|(part, ..)| *part);
        let mut health = Health { grades: Map::new(), degrading: Vec::new() };
        for faults in burdens.chunk_by(|one, other| one.0 == other.0) {
            health.add_part(cluster, faults);
        }
        // If every quorum has a part that is out of reach, the cluster may still work with them.
        if health.has_part(Grade::OutOfReach) && !health.has_quorum(cluster) {
            health.grades.retain(|_, grade| *grade != Grade::OutOfReach);
        }
        if health.has_part(Grade::Overloaded) {
            // If the capacity limit spares no quorum, it is the environment that the protocol has
            // to work in, and an overload may be of the protocol's own making.
            let mut limited = Health { grades: health.grades.clone(), degrading: Vec::new() };
            for (part, ..) in burdens.iter().filter(|(.., burden)| burden.queue.is_some()) {
                limited.grades.insert(*part, Grade::Overloaded);
            }
            if !limited.has_quorum(cluster) {
                health.grades.retain(|_, grade| *grade != Grade::Overloaded);
                health.degrading.retain(|(grade, _)| *grade != Grade::Overloaded);
            }
        }
        health
    }

    /// Grades one part by all faults on it.
    fn add_part(&mut self, cluster: &Cluster<'_>, faults: &[(Part, usize, Burden)]) {
        let sum = faults.iter().map(|(.., burden)| *burden).fold(Burden::default(), Burden::add);
        let is_far = sum.distance > Span::ZERO && cluster.plan.round_trip(sum.distance) > cluster.protocol_timeout();
        let grade = sum.grade(mild_latency(cluster)).max(if is_far { Grade::OutOfReach } else { Grade::Healthy });
        if grade == Grade::Healthy {
            return;
        }
        self.grades.insert(faults[0].0, grade);
        if grade == Grade::Failed {
            return;
        }
        for (_, fault, burden) in faults {
            let is_cause = is_far || burden.distance == Span::ZERO;
            if is_cause && !self.degrading.contains(&(grade, *fault)) {
                self.degrading.push((grade, *fault));
            }
        }
    }

    fn has_part(&self, wanted: Grade) -> bool {
        self.degrading.iter().any(|(grade, _)| *grade == wanted)
    }

    pub(crate) fn node(&self, node: NodeId) -> Grade {
        self.grade((Endpoint::Node(node), Endpoint::Node(node)))
    }

    /// Returns the grade of the worse direction.
    pub(crate) fn link(&self, one: Endpoint, other: Endpoint) -> Grade {
        if one == other { Grade::Healthy } else { self.grade((one, other)).max(self.grade((other, one))) }
    }

    fn grade(&self, part: Part) -> Grade {
        self.grades.get(&part).copied().unwrap_or_default()
    }

    /// Returns the links that are not healthy.
    pub(super) fn faulty_links(&self) -> impl Iterator<Item = Part> {
        self.grades.keys().copied().filter(|(from, to)| from != to)
    }

    /// Returns whether some part is neither healthy nor failed.
    pub(super) fn is_degraded(&self) -> bool {
        !self.degrading.is_empty()
    }

    /// Returns the faults on those parts.
    pub(super) fn degrading_faults(&self) -> Vec<usize> {
        self.degrading.iter().map(|(_, fault)| *fault).collect()
    }

    /// Returns whether any node is down or paused, or any link is cut.
    pub(super) fn has_failures(&self) -> bool {
        self.grades.values().any(|grade| *grade == Grade::Failed)
    }

    /// Counts every part as healthy that has not failed outright.
    pub(super) fn only_failures(mut self) -> Health {
        self.grades.retain(|_, grade| *grade == Grade::Failed);
        self.degrading.clear();
        self
    }

    /// Returns the healthy nodes whose data can be trusted.
    pub(super) fn fit_nodes(&self, cluster: &Cluster<'_>) -> BTreeSet<NodeId> {
        cluster.nodes().filter(|&node| self.node(node) == Grade::Healthy && !cluster.is_lost(node)).collect()
    }

    /// Returns fit nodes that have healthy links to each other and to the clients.
    pub(crate) fn core(&self, cluster: &Cluster<'_>) -> BTreeSet<NodeId> {
        self.core_of(cluster, self.fit_nodes(cluster))
    }

    /// Does the same among these nodes. A client without any healthy link is itself at fault, if
    /// another client has one.
    pub(super) fn core_of(&self, cluster: &Cluster<'_>, nodes: BTreeSet<NodeId>) -> BTreeSet<NodeId> {
        let mut links = Vec::from_iter(self.faulty_links());
        if links.iter().any(|link| !matches!(link, (Endpoint::Node(_), Endpoint::Node(_)))) {
            let is_cut_off = |client: &Endpoint| {
                cluster.nodes().all(|node| self.link(*client, Endpoint::Node(node)) != Grade::Healthy)
            };
            let cut_off = Vec::from_iter(cluster.clients().map(Endpoint::Client).filter(is_cut_off));
            if cut_off.len() < cluster.plan.clients.count {
                links.retain(|(from, to)| !cut_off.contains(from) && !cut_off.contains(to));
            }
        }
        connected(nodes, links)
    }

    /// Returns the fault that a heal must end next to restore a quorum, if it lacks one: the latest
    /// on a node or link that is not healthy. Faults on selected messages that have met none go
    /// first.
    ///
    /// Faults are evaluated together. Otherwise the heal would end one of several cuts around a
    /// node, although a quorum can work without that node.
    pub(crate) fn next_to_heal(&self, cluster: &Cluster<'_>) -> Option<usize> {
        let latest = |counts| {
            let burdens = burdens(cluster, counts).into_iter();
            burdens.filter(|(part, ..)| self.grade(*part) != Grade::Healthy).map(|(_, fault, _)| fault).max()
        };
        let next = latest(|one @ (_, fault, action)| fault.acted == 0 && is_selective(action) && !is_environment(one))
            .or_else(|| latest(|one| !is_environment(one)))?;
        missing_quorum(cluster, &self.core(cluster)).map(|_| next)
    }

    fn has_quorum(&self, cluster: &Cluster<'_>) -> bool {
        Membership::of(cluster).without_quorum(&self.core(cluster)).is_none()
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
}
