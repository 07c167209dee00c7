//! The closures that a [`Protocol`](crate::protocol::Protocol) adds to its node type: invariants,
//! fault targets and upgrades. They take nodes as `dyn Any`, so this code is compiled once.

use std::any::Any;

use crate::base::id::NodeId;
use crate::check::invariant::{InvariantViolation, Property};
use crate::facts::ConsensusChecks;
use crate::facts::view::Subject;
use crate::judge::CheckResult;
use crate::node::Excess;
use crate::node::hosted::Hosting;
use crate::plan::Plan;
use crate::plan::guarantee::CONVERGENCE;

/// Returns the state of a node, or `None` if it is down.
type States<'a> = &'a dyn Fn(NodeId) -> Option<&'a dyn Any>;

/// The violation of a closure: its subject, if it names one, and its description.
pub(crate) type Breach = (Option<Subject>, String);

pub(crate) type EditConfig = dyn Fn(&mut dyn Any) + Send + Sync;
type NewInvariant = dyn Fn() -> Box<dyn NodeInvariant> + Send + Sync;
type ClusterInvariant = dyn Fn(usize, States<'_>) -> Result<(), Breach> + Send + Sync;
type Divergence = dyn Fn(&[(NodeId, &dyn Any)]) -> Option<String> + Send + Sync;
type TargetFilter = dyn Fn(NodeId, &dyn Any) -> bool + Send + Sync;

const CONVERGES: Property = Property {
    name: CONVERGENCE,
    doc: "all replicas have the same state once the faults and the clients have stopped for `within` in [heal]",
};

pub(crate) struct Hooks {
    pub(crate) node_invariants: Vec<(Property, Box<NewInvariant>)>,
    pub(crate) cluster_invariants: Vec<(Property, Box<ClusterInvariant>)>,
    /// Describes how the states of replicas differ, if they do.
    pub(crate) divergence: Option<Box<Divergence>>,
    pub(crate) debug_text: Option<fn(&dyn Any) -> String>,
    /// The `BugSwitch` of the node type.
    pub(crate) bug_switch: Option<Box<dyn Any + Send + Sync>>,
    pub(crate) syncs_at_boot: bool,
    pub(crate) connected_clients: bool,
    pub(crate) is_built_in: bool,
    /// Replaces the checks of the node type.
    pub(crate) consensus: Option<ConsensusChecks>,
    pub(crate) limits_membership_changes: bool,
    pub(crate) blocking_reads: bool,
    pub(crate) targets: Vec<(&'static str, Box<TargetFilter>)>,
    pub(crate) upgrades: Vec<Box<EditConfig>>,
    pub(crate) tolerates: fn(Excess) -> bool,
    pub(crate) hosting: Option<Hosting>,
}

pub(crate) static NO_HOOKS: Hooks = Hooks::new();

impl Hooks {
    pub(crate) const fn new() -> Hooks {
        Hooks {
            node_invariants: Vec::new(),
            cluster_invariants: Vec::new(),
            divergence: None,
            debug_text: None,
            bug_switch: None,
            syncs_at_boot: false,
            connected_clients: false,
            is_built_in: false,
            consensus: None,
            limits_membership_changes: false,
            blocking_reads: false,
            targets: Vec::new(),
            upgrades: Vec::new(),
            tolerates: |_| false,
            hosting: None,
        }
    }

    pub(crate) fn properties(&self) -> impl Iterator<Item = &Property> {
        let of_nodes = self.node_invariants.iter().map(|(property, _)| property);
        let of_cluster = self.cluster_invariants.iter().map(|(property, _)| property);
        of_nodes.chain(of_cluster).chain(self.converges().then_some(&CONVERGES))
    }

    pub(crate) fn converges(&self) -> bool {
        self.divergence.is_some()
    }

    /// Describes how these nodes differ. Returns `None` if they have converged.
    pub(crate) fn divergence(&self, nodes: &[NodeId], states: States<'_>) -> Option<String> {
        let replicas: Vec<_> = nodes.iter().filter_map(|&node| Some((node, states(node)?))).collect();
        self.divergence.as_ref()?(&replicas)
    }

    pub(crate) fn doc(&self, property: &str) -> Option<&'static str> {
        self.properties().find(|known| known.name == property).map(|known| known.doc)
    }

    /// Disabled invariants are left out, so that their violations cannot hide others.
    pub(crate) fn enabled_invariants(&self, plan: &Plan) -> ClosureInvariants<'_> {
        let node = self.node_invariants.iter().filter(|(property, _)| plan.check.enables(property.name));
        let cluster = self.cluster_invariants.iter().filter(|(property, _)| plan.check.enables(property.name));
        ClosureInvariants {
            node: node.map(|(property, new)| (property.name, new())).collect(),
            cluster: cluster.map(|(property, holds)| (property.name, &**holds)).collect(),
        }
    }

    /// Returns the nodes that a target matches, or `None` if there is no such target.
    pub(crate) fn named(&self, name: &str, nodes: usize, states: States<'_>) -> Option<Vec<NodeId>> {
        let (_, matches) = self.targets.iter().find(|(known, _)| *known == name)?;
        Some(NodeId::all(nodes).filter(|&node| states(node).is_some_and(|state| matches(node, state))).collect())
    }

    pub(crate) fn upgrade(&self, config: &mut dyn Any) {
        self.upgrades.iter().for_each(|edit| edit(config));
    }
}

/// An invariant over one node at a time. It may keep state, which a fork copies.
pub(crate) trait NodeInvariant: FnMut(NodeId, &dyn Any) -> Result<(), Breach> {
    fn boxed_clone(&self) -> Box<dyn NodeInvariant>;
}

impl<F: FnMut(NodeId, &dyn Any) -> Result<(), Breach> + Clone + 'static> NodeInvariant for F {
    fn boxed_clone(&self) -> Box<dyn NodeInvariant> {
        Box::new(self.clone())
    }
}

/// The enabled invariants of [`Hooks`], with their state in one run.
pub(crate) struct ClosureInvariants<'a> {
    node: Vec<(&'static str, Box<dyn NodeInvariant>)>,
    cluster: Vec<(&'static str, &'a ClusterInvariant)>,
}

impl Clone for ClosureInvariants<'_> {
    fn clone(&self) -> Self {
        let node = self.node.iter().map(|(name, holds)| (*name, (**holds).boxed_clone())).collect();
        ClosureInvariants { node, cluster: self.cluster.clone() }
    }
}

impl ClosureInvariants<'_> {
    #[inline]
    pub(crate) fn is_empty(&self) -> bool {
        self.node.is_empty() && self.cluster.is_empty()
    }

    pub(crate) fn compares_nodes(&self) -> bool {
        !self.cluster.is_empty()
    }

    pub(crate) fn check_node(&mut self, node: NodeId, state: &dyn Any) -> CheckResult {
        for (name, holds) in &mut self.node {
            holds(node, state).map_err(|breach| violation(name, breach))?;
        }
        Ok(())
    }

    pub(crate) fn check_cluster(&self, nodes: usize, states: States<'_>) -> CheckResult {
        for (name, holds) in &self.cluster {
            holds(nodes, states).map_err(|breach| violation(name, breach))?;
        }
        Ok(())
    }
}

fn violation(name: &'static str, (subject, story): Breach) -> Box<InvariantViolation> {
    subject.into_iter().fold(InvariantViolation::new(name, story), InvariantViolation::subject)
}
