//! Describes a wait that has reached the recovery bound.

use super::change::Change;
use super::{Party, Recovery};
use crate::check::{PropertyId, Violation};
use crate::facts::view::Subject;
use crate::judge::{Cluster, describe};

/// The maximum number of clients, and of nodes, that a violation describes.
const DESCRIBED: usize = 3;

/// The descriptions of the parties that have waited for long.
#[derive(Default)]
struct Stalled {
    classes: Vec<String>,
    clients: Vec<String>,
    nodes: Vec<String>,
    change: Vec<String>,
    /// Whether one of the nodes lacks entries.
    is_behind: bool,
}

impl Stalled {
    fn new(cluster: &Cluster<'_>, recovery: &Recovery, overdue: Party) -> Stalled {
        let mut stalled = Stalled::default();
        for (party, since) in recovery.stalled(cluster, cluster.now - cluster.recovery_bound()) {
            match party {
                Party::Class { is_read } => {
                    let class = if is_read { "reads" } else { "writes" };
                    stalled.classes.push(format!("{class} have been waiting since {since}, and none has succeeded"));
                }
                Party::Client(client) => {
                    let state = describe::unserved_client(cluster, client);
                    let index = if party == overdue { 0 } else { stalled.clients.len() };
                    stalled
                        .clients
                        .insert(index, format!("{state}; none of its requests from {since} on has succeeded"));
                }
                Party::Node(node) => {
                    stalled.is_behind |= recovery.catch_up.is_behind(cluster, node);
                    let lack = recovery.catch_up.describe(cluster, node);
                    let state = lack.unwrap_or_else(|| recovery.campaigns.describe(cluster, node));
                    stalled.nodes.push(cluster.with_node_names(&state));
                }
                Party::Change => stalled.change.extend(Change::of(cluster, &recovery.scope).describe()),
            }
        }
        stalled
    }

    fn property(&self) -> PropertyId {
        if !self.classes.is_empty() || !self.clients.is_empty() {
            PropertyId::SERVICE
        } else if self.is_behind {
            PropertyId::CATCH_UP
        } else if !self.nodes.is_empty() {
            PropertyId::REJOIN
        } else {
            PropertyId::MEMBERSHIP_CHANGE
        }
    }
}

pub(super) fn violation(cluster: &Cluster<'_>, recovery: &Recovery, overdue: Party) -> Violation {
    let stalled = Stalled::new(cluster, recovery, overdue);
    let (property, bound) = (stalled.property(), cluster.recovery_bound());
    let symptom = match overdue {
        Party::Class { .. } if stalled.classes.len() == 2 => "a total outage has not ended".to_owned(),
        Party::Class { is_read: true } => "no read has succeeded".to_owned(),
        Party::Class { is_read: false } => "no write has succeeded".to_owned(),
        Party::Client(client) => format!("no operation of {client} has succeeded"),
        Party::Node(node) if recovery.catch_up.is_behind(cluster, node) => {
            cluster.with_node_names(&format!("{node} has not caught up"))
        }
        Party::Node(node) => cluster.with_node_names(&format!("{node} has not rejoined the cluster")),
        Party::Change => "a membership change has not completed".to_owned(),
    };
    let mut story = vec![format!("{symptom} within the recovery bound of {bound}; {}", recovery.scope.describe_heal())];
    for lines in [stalled.classes, stalled.clients, stalled.nodes, stalled.change] {
        story.extend(lines.into_iter().take(DESCRIBED));
    }
    match cluster.hosted {
        Some(hosted) => story.extend(hosted.describe_operator()),
        None if stalled.is_behind && recovery.catch_up.has_entries() && !cluster.has_applied() => {
            story.push("no node has ever applied an entry; return `applied` from `Node::observe`".to_owned());
        }
        None => {}
    }
    let up = Vec::from_iter(cluster.nodes().filter(|&node| cluster.node(node).is_up));
    story.push(describe::reachability(&up, cluster.network));
    story.extend(describe::recovery_bound(cluster));
    let subject = match overdue {
        Party::Node(node) if property != PropertyId::SERVICE => {
            Some(Subject::Node(cluster.with_node_names(&node.to_string())))
        }
        _ => None,
    };
    Violation { subject, ..describe::violation(cluster, property, story) }
}
