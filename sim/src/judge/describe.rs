//! Turns what a check has found into a violation, with the state of the cluster.

use petgraph::algo::tarjan_scc;
use petgraph::graph::DiGraph;

use super::{Cluster, NodeState};
use crate::base::id::{ClientId, NodeId};
use crate::base::sort::CompactSort;
use crate::check::invariant::{ConflictingEvent, InvariantViolation};
use crate::check::{CheckKind, PropertyClass, PropertyId, Violation};
use crate::facts::{Observation, Role};
use crate::machine::network::Network;

/// Returns a violation that was found now. Its explanation ends with the state of the nodes.
pub(super) fn violation(cluster: &Cluster<'_>, property: PropertyId, mut story: Vec<String>) -> Violation {
    story.extend(nodes(cluster));
    Violation::new(property.check, property.name, cluster.now, story)
}

/// Converts an invariant violation that was seen at some node, or else after the heal. Adds the
/// operations that it is about, and the text of the property.
pub(super) fn invariant_violation(
    cluster: &Cluster<'_>,
    node: Option<NodeId>,
    mut found: InvariantViolation,
    doc: Option<&'static str>,
) -> Violation {
    let name = |node: NodeId| cluster.with_node_names(&cluster.endpoint(node).to_string());
    let seen = node.map_or("after the heal".to_owned(), |node| format!("after a step of {}", name(node)));
    let (summary, details) = found.story.split_once('\n').unwrap_or((&found.story, ""));
    let mut story = vec![format!("{summary} (detected {seen})")];
    story.extend(details.lines().map(str::to_owned));
    for (index, operation) in cluster.history.iter().enumerate() {
        if found.about.contains(&operation.id) {
            story.push(cluster.history.describe(index));
        }
    }
    found.against.compact_sort_by_key(|earlier| earlier.sight.event);
    for ConflictingEvent { sight, what } in &found.against {
        story.push(format!("earlier, {} {what} at {}", name(sight.node), sight.at));
    }
    story.extend(doc.map(|doc| format!("invariant: {doc}")));
    let is_about_time = node.is_none() && !found.is_irreparable;
    let class = if is_about_time { PropertyClass::Recovery } else { PropertyClass::Safety };
    let InvariantViolation { about, came, against, subject, property, .. } = found;
    let property = PropertyId::new(CheckKind::Invariant, property);
    Violation { class, about, came, against, subject, ..violation(cluster, property, story) }
}

/// Returns whether a node has no leader, epoch or log that would be worth showing.
fn is_plain(seen: Observation) -> bool {
    (seen.role, seen.epoch, seen.leader, seen.commit) == (Role::Peer, 0, None, 0)
}

/// Describes the state of all nodes in one line, unless none has anything to show.
pub(super) fn nodes(cluster: &Cluster<'_>) -> Option<String> {
    let is_unremarkable = |state: NodeState| state.is_running() && is_plain(state.observation);
    if cluster.nodes().all(|node| is_unremarkable(cluster.node(node))) {
        return None;
    }
    let nodes = Vec::from_iter(cluster.nodes().map(|node| format!("{node} {}", node_state(cluster, node))));
    Some(cluster.with_node_names(&format!("nodes: {}", nodes.join(" · "))))
}

fn node_state(cluster: &Cluster<'_>, node: NodeId) -> String {
    let NodeState { is_up, is_paused, is_stopped, observation: seen, .. } = cluster.node(node);
    let is_hosted = cluster.hosted.is_some();
    if !is_up || is_stopped {
        return "down".to_owned();
    }
    if is_hosted && is_plain(seen) {
        return if is_paused { "paused" } else { "up" }.to_owned();
    }
    let leader = match (seen.role, seen.leader) {
        (Role::Follower, Some(leader)) => format!(" of {leader}"),
        _ => String::new(),
    };
    let pause = if is_paused { " (paused)" } else { "" };
    // A hosted node's log reports at most its role and its epoch.
    let numbers = match (is_hosted, seen.epoch) {
        (true, 0) => String::new(),
        (true, epoch) => format!(", epoch {epoch}"),
        (false, epoch) => format!(", {} {epoch}, commit {}", cluster.traits.epoch_name, seen.commit),
    };
    format!("{}{leader}{pause}{numbers}", seen.role.name())
}

pub(super) fn unserved_client(cluster: &Cluster<'_>, client: ClientId) -> String {
    let state = cluster.client(client);
    match state.pending.map(|index| cluster.history.get(index)) {
        Some(waiting) => format!(
            "{client} has been waiting for `{}` since {}; it last contacted {}",
            waiting.op, waiting.invoked, state.target
        ),
        None => format!("{client} gave up its last operation at {}", state.gave_up),
    }
}

/// Says how to change a recovery bound that the scenario does not state as `within`.
pub(super) fn recovery_bound(cluster: &Cluster<'_>) -> Option<String> {
    let bound = cluster.recovery_bound();
    let advice = "to allow more or less time, set `within` in [heal]";
    cluster.has_lenient_bound().then(|| format!("the run waited {bound} after the heal for recovery; {advice}"))
}

/// Returns the names of these nodes: `n1, n2`.
pub(super) fn names<'a>(nodes: impl IntoIterator<Item = &'a NodeId>) -> String {
    Vec::from_iter(nodes.into_iter().map(NodeId::to_string)).join(", ")
}

/// Returns which of these nodes can reach each other in both directions: `n1 n2 n3 | n4`.
pub(super) fn reachability(up: &[NodeId], network: &Network) -> String {
    let mut graph = DiGraph::<NodeId, ()>::new();
    let vertices: Vec<_> = up.iter().map(|&node| graph.add_node(node)).collect();
    for (from, &sender) in up.iter().enumerate() {
        for (to, &receiver) in up.iter().enumerate() {
            if from != to && network.is_open(sender, receiver) {
                graph.add_edge(vertices[from], vertices[to], ());
            }
        }
    }
    let mut groups = Vec::new();
    for component in tarjan_scc(&graph) {
        let mut nodes = Vec::from_iter(component.into_iter().map(|vertex| graph[vertex]));
        nodes.compact_sort();
        groups.push(nodes);
    }
    groups.compact_sort();
    let show = |group: &Vec<NodeId>| Vec::from_iter(group.iter().map(NodeId::to_string)).join(" ");
    format!("two-way connectivity: {}", Vec::from_iter(groups.iter().map(show)).join(" | "))
}
