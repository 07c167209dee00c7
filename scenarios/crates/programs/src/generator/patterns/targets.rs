//! The nodes and roles to which a pattern applies.

use shaketable_core::runtime::Driver;
use shaketable_core::runtime::keys::test_key;
use shaketable_core::scenario::Scenario;
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::param::Value;

use crate::generator::failover::failover_time;
use crate::generator::{group_name, uses_sockets};
use crate::keys::EXPENDABLE;

/// The most nodes of one group that are targets in turn.
const MAX_REPLICAS: usize = 3;

#[derive(Clone, Copy)]
pub(super) enum Targets {
    /// Each service that others depend on, and each role of a cluster. Their callers are spared,
    /// because a restart would repair one that is stuck.
    Dependencies,
    FirstDependency,
    /// The dependencies, and then one node of each of their callers.
    Roles,
    /// Each replica of the callers, because any one may hold a lease, and then the dependencies.
    Holders,
    /// Each replica of each group.
    Nodes,
    /// The same for groups of at least three nodes that are no services.
    Replicas,
    /// One node of each group.
    Groups,
    /// One node of each group that writes to its disk.
    Writers,
    /// The nodes whose permanent loss the system must survive.
    Expendable,
    /// All nodes together.
    System,
    /// The same, if they are at least three replicas.
    Cluster,
}

struct Group {
    nodes: Vec<NodeId>,
    /// Those of a service that have traffic without faults, or else all. A fault on an idle spare
    /// affects no caller.
    active: Vec<NodeId>,
    is_service: bool,
}

/// Returns the targets as a fault names them. `writers` is `None` if any node may write. `row`
/// varies the replica that stands for a group, and avoids the `idle` ones.
pub(super) fn targets(
    scenario: &Scenario,
    targets: Targets,
    writers: Option<&[NodeId]>,
    idle: &[NodeId],
    row: usize,
) -> Vec<String> {
    let groups = exposed_groups(scenario, idle);
    let one_node = |group: &Group| group.replica(row).to_string();
    let replicas = |group: &Group| {
        let spares = group.nodes.iter().filter(|node| !group.active.contains(node));
        Vec::from_iter(group.active.iter().chain(spares).take(MAX_REPLICAS).map(NodeId::to_string))
    };
    let declared = scenario.runtime.dependencies(scenario.plan.nodes);
    let (callers, servers): (Vec<&Group>, Vec<&Group>) = groups.iter().partition(|group| group.is_caller(&declared));
    let dependencies = dependency_targets(scenario, &servers, row);
    let writes = |group: &&Group| writers.is_none_or(|all| group.nodes.iter().any(|node| all.contains(node)));
    match targets {
        Targets::Dependencies => dependencies,
        Targets::FirstDependency => dependencies.into_iter().take(1).collect(),
        Targets::Roles => dependencies.into_iter().chain(callers.into_iter().map(one_node)).collect(),
        Targets::Holders => {
            let services = servers.into_iter().filter(|group| group.is_service);
            let mut holders = Vec::from_iter(callers.into_iter().chain(services).flat_map(replicas));
            holders.extend(Vec::from_iter(dependencies.into_iter().filter(|role| !holders.contains(role))));
            holders
        }
        Targets::Nodes => groups.iter().flat_map(replicas).collect(),
        Targets::Replicas => groups.iter().filter(|group| group.is_cluster()).flat_map(replicas).collect(),
        Targets::Groups => groups.iter().map(one_node).collect(),
        Targets::Writers => groups.iter().filter(writes).map(one_node).collect(),
        Targets::Expendable => expendable_targets(scenario, &groups),
        Targets::Cluster if !groups.iter().any(Group::is_cluster) => Vec::new(),
        Targets::System | Targets::Cluster => vec!["all".to_owned()],
    }
}

/// Returns the dependencies that have replicas, but lose none of them permanently.
pub(crate) fn groups_without_failover(scenario: &Scenario) -> Vec<&'static str> {
    let (groups, declared) = (exposed_groups(scenario, &[]), scenario.runtime.dependencies(scenario.plan.nodes));
    let lost = expendable_targets(scenario, &groups);
    let is_tested = |group: &Group| {
        let is_member = |target: &String| group.nodes.iter().any(|node| node.to_string() == *target);
        lost.iter().any(|target| is_member(target) || (target == "leader" && !group.is_service))
    };
    let replicated = groups.iter().filter(|group| group.nodes.len() > 1 && !group.is_caller(&declared));
    let untested = replicated.filter(|group| uses_sockets(scenario) && !is_tested(group));
    untested.map(|group| group_name(scenario, group.nodes[0])).collect()
}

/// Returns the groups that accept some faults, with the dependencies first.
fn exposed_groups(scenario: &Scenario, idle: &[NodeId]) -> Vec<Group> {
    let kinds = scenario.protocol.node_kinds(&scenario.config, scenario.plan.nodes);
    if kinds.is_empty() {
        return vec![Group::new(NodeId::all(scenario.plan.nodes).collect(), false, idle)];
    }
    let exposed = scenario.protocol.group_rules().zip(kinds);
    let exposed = Vec::from_iter(exposed.filter(|(rules, _)| !rules.is_setup_job && rules.exempt.contains(&false)));
    let rules_of = |node: &NodeId| exposed.iter().find(|(_, (_, nodes))| nodes.contains(node)).map(|(rules, _)| rules);
    let mut groups = Vec::new();
    for (_, mut nodes) in scenario.peer_groups() {
        nodes.retain(|node| rules_of(node).is_some());
        if let Some(rules) = nodes.first().and_then(rules_of) {
            groups.push(Group::new(nodes, rules.is_service, idle));
        }
    }
    let dependencies = scenario.runtime.dependencies(scenario.plan.nodes);
    groups.compact_sort_by_key(|group| !dependencies.contains(&group.nodes[0]));
    groups
}

fn dependency_targets(scenario: &Scenario, groups: &[&Group], row: usize) -> Vec<String> {
    let has_leader = scenario.fault_model().leaders;
    let mut targets = Vec::new();
    for group @ Group { nodes, is_service, .. } in groups {
        let (first, last) = (nodes[0], nodes[nodes.len() - 1]);
        let own = match (is_service, first == last) {
            (true, _) | (false, true) => vec![group.replica(row).to_string()],
            (false, false) if has_leader => vec!["leader".to_owned(), "follower".to_owned()],
            // Without a known leader, the first node is often the primary.
            (false, false) => vec![first.to_string(), last.to_string()],
        };
        for target in own {
            if !targets.contains(&target) {
                targets.push(target);
            }
        }
    }
    targets
}

fn expendable_targets(scenario: &Scenario, groups: &[Group]) -> Vec<String> {
    if let Some(Value::Names(names)) = scenario.config.get(EXPENDABLE) {
        let active = groups.iter().flat_map(|group| &group.active).map(|&node| (group_name(scenario, node), node));
        let mut named = Vec::from_iter(active.filter(|(group, _)| names.iter().any(|name| name == group)));
        named.dedup_by_key(|(group, _)| *group);
        return named.iter().map(|(_, node)| node.to_string()).collect();
    }
    // Only an observed election shows that a cluster is meant to replace a node. A test command
    // may expect every node after the heal.
    let replaces_leader = groups.iter().any(Group::is_cluster)
        && scenario.runtime.driver() == Driver::Clients
        && test_key(&scenario.config, "after").is_none()
        && scenario.fault_model().leaders
        && failover_time(scenario).is_some();
    Vec::from_iter(replaces_leader.then(|| "leader".to_owned()))
}

impl Group {
    fn new(nodes: Vec<NodeId>, is_service: bool, idle: &[NodeId]) -> Group {
        let has_traffic = is_service && nodes.iter().any(|node| !idle.contains(node));
        let active = nodes.iter().copied().filter(|node| !has_traffic || !idle.contains(node)).collect();
        Group { nodes, active, is_service }
    }

    fn is_caller(&self, dependencies: &[NodeId]) -> bool {
        self.is_service && !dependencies.is_empty() && !dependencies.contains(&self.nodes[0])
    }

    /// The replicas of a service are alike. In another group, the first node is often the primary.
    fn replica(&self, row: usize) -> NodeId {
        self.active[if self.is_service { row % self.active.len() } else { 0 }]
    }

    fn is_cluster(&self) -> bool {
        !self.is_service && self.nodes.len() >= 3
    }
}
