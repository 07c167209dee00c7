//! The keys that a cluster cannot serve, according to the declarations of its nodes.

use std::collections::BTreeSet;

use crate::base::id::{Endpoint, Key, NodeId};
use crate::base::time::Span;
use crate::facts::{Role, VoterSet};
use crate::faults::{Action, DiskTrouble, LinkRule};
use crate::judge::Cluster;
use crate::judge::membership::Membership;
use crate::result::availability::Unavailable;

/// The bytes of a vote or an acknowledgement.
const SMALL_MESSAGE: u64 = 50;

/// The nodes and links that work.
struct Parts<'c> {
    cluster: &'c Cluster<'c>,
    running: &'c [NodeId],
    /// Whether each node runs, has its data, and is not stalled.
    can_vote: Vec<bool>,
    /// The nodes whose disks refuse writes, or whose disks or processors need longer than the
    /// protocol's timeout.
    stalled_nodes: BTreeSet<NodeId>,
    /// The links that need longer than that.
    stalled_links: BTreeSet<(Endpoint, Endpoint)>,
}

/// Returns the keys that lack a leader or a quorum among the `running` nodes, and whether that is
/// certain.
pub(crate) fn unavailable_keys(cluster: &Cluster<'_>, running: &[NodeId]) -> (Unavailable, bool) {
    let parts = Parts::new(cluster, running);
    let has_stalls = !parts.stalled_nodes.is_empty() || !parts.stalled_links.is_empty();
    let is_served = if cluster.coverage.leader_changes > 0 && !cluster.traits.several_logs {
        running.iter().any(|&node| cluster.node(node).observation.role == Role::Leader && parts.can_commit(node))
    } else if running.len() == cluster.plan.nodes && !cluster.network.has_rules() && !has_stalls {
        true
    } else if let Some(keys) = parts.keys_without_quorum() {
        let are_all = keys.len() >= cluster.plan.clients.keys().max(1);
        return (if are_all { Unavailable::All } else { Unavailable::Keys(keys) }, !has_stalls);
    } else {
        // With several groups, it is not known which keys each has.
        Membership::of(cluster).voter_sets.iter().flatten().any(|voters| parts.has_coordinator(voters))
    };
    (if is_served { Unavailable::NONE } else { Unavailable::All }, false)
}

/// Returns whether one of the `running` nodes leads, and reaches a majority in time.
pub(crate) fn has_leader(cluster: &Cluster<'_>, running: &[NodeId]) -> bool {
    running.iter().filter(|&&node| cluster.can_lead(node)).any(|&node| {
        let parts = Parts::new(cluster, running);
        cluster.reaches_majority_over(node, cluster.node(node).observation.epoch, &|from, to| parts.is_open(from, to))
    })
}

/// Returns the longest delay that a temporary fault adds to a message or a sync.
pub(crate) fn slowdown(cluster: &Cluster<'_>) -> Span {
    let temporary = cluster.faults_in_force().filter(|(_, fault, action)| !fault.is_constant(action));
    let delays = temporary.filter_map(|(.., action)| match action {
        Action::Disk { trouble: DiskTrouble::Slow(delay), .. } | Action::Links { rule: LinkRule::Slow(delay), .. } => {
            Some(delay.typical())
        }
        _ => None,
    });
    delays.max().unwrap_or_default()
}

/// Returns the time that a rule adds even to a small message.
fn least_delay(rule: &LinkRule) -> Span {
    match rule {
        LinkRule::Slow(delay) => delay.typical(),
        LinkRule::Narrow(rate) => Span::nanos(Span::secs(SMALL_MESSAGE).as_nanos() / (*rate).max(1)),
        _ => Span::ZERO,
    }
}

impl<'c> Parts<'c> {
    fn new(cluster: &'c Cluster<'c>, running: &'c [NodeId]) -> Parts<'c> {
        let mut parts = Parts {
            cluster,
            running,
            can_vote: Vec::new(),
            stalled_nodes: BTreeSet::new(),
            stalled_links: BTreeSet::new(),
        };
        let timeout = cluster.protocol_timeout();
        for (.., action) in cluster.faults_in_force() {
            match action {
                Action::Disk { nodes, trouble: DiskTrouble::Full | DiskTrouble::FailSync } => {
                    parts.stalled_nodes.extend(nodes);
                }
                Action::Disk { nodes, trouble: DiskTrouble::Slow(delay) } if delay.typical() > timeout => {
                    parts.stalled_nodes.extend(nodes);
                }
                Action::Processor { nodes, takes } if takes.event > timeout => parts.stalled_nodes.extend(nodes),
                Action::Links { rule, about, links } if least_delay(rule) > timeout && *about == Default::default() => {
                    parts.stalled_links.extend(links);
                }
                _ => {}
            }
        }
        let can_vote = |node| {
            let state = cluster.node(node);
            running.contains(&node) && state.observation.role != Role::Faulty && !parts.stalled_nodes.contains(&node)
        };
        parts.can_vote = cluster.nodes().map(can_vote).collect();
        parts
    }

    fn is_open(&self, from: NodeId, to: NodeId) -> bool {
        self.cluster.network.is_open(from, to)
            && !self.stalled_links.contains(&(Endpoint::Node(from), Endpoint::Node(to)))
    }

    fn can_vote(&self, node: NodeId) -> bool {
        self.can_vote.get(node.index()) == Some(&true)
    }

    /// Returns whether a node can get the vote of another.
    fn reaches(&self, node: NodeId, voter: NodeId) -> bool {
        self.can_vote(voter) && (node == voter || (self.is_open(node, voter) && self.is_open(voter, node)))
    }

    /// Returns whether a leader reaches a quorum that has not moved to a later epoch.
    fn can_commit(&self, leader: NodeId) -> bool {
        let cluster = self.cluster;
        let epoch = cluster.node(leader).observation.epoch;
        let follows = |node: &&NodeId| self.reaches(leader, **node) && cluster.node(**node).observation.epoch <= epoch;
        let has_quorum = |voters: &VoterSet| {
            voters.members.iter().filter(follows).count() >= cluster.declared().commit_quorum(leader, voters)
        };
        let is_staffed = |set: &VoterSet| {
            let running = set.members.iter().filter(|node| cluster.node(**node).is_running());
            set.members.is_empty() || running.count() >= set.quorum
        };
        let membership = Membership::ask(cluster, cluster.size(), &|node| *node == leader);
        membership.voter_sets.iter().flatten().all(has_quorum) && membership.others.iter().all(is_staffed)
    }

    /// Returns whether some running node reaches a quorum of these voters.
    fn has_coordinator(&self, voters: &VoterSet) -> bool {
        let count = |is_counted: &dyn Fn(NodeId) -> bool| voters.members.iter().filter(|it| is_counted(**it)).count();
        count(&|voter| self.can_vote(voter)) >= voters.quorum
            && self.running.iter().any(|&node| count(&|voter| self.reaches(node, voter)) >= voters.quorum)
    }

    /// Returns `None` unless the nodes declare the voters of each key.
    fn keys_without_quorum(&self) -> Option<Vec<Key>> {
        let latest = *self.running.iter().max_by_key(|node| self.cluster.node(**node).observation.epoch)?;
        let mut keys = Vec::new();
        for key in (0..self.cluster.plan.clients.keys().max(1)).map(Key::at) {
            if !self.has_coordinator(&self.cluster.declared().voters_of(latest, key)?) {
                keys.push(key);
            }
        }
        Some(keys)
    }
}
