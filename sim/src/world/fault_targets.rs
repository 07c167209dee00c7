//! Resolves the targets of faults that depend on the protocol, and applies `max-down` to clusters
//! with node kinds or non-voters.

use super::Core;
use super::machine::{DiskLoss, Machine};
use crate::base::id::{Endpoint, NodeId};
use crate::base::rng::{Delay, Stream};
use crate::facts::Role;
use crate::faults::protocols::is_redelivery;
use crate::faults::{Action, PlannedFault, Start, nodes, settle_node};
use crate::judge::membership::Membership;
use crate::node::groups::Duty;
use crate::param::target::{ClusterView, NodeView, Subject, Target};
use crate::param::{Args, Shape, Value};
use crate::result::Obstacle;

impl Core<'_> {
    /// Returns the parameters of a fault with nothing left to chance, or why it cannot be injected.
    pub(super) fn resolve(
        &self,
        fault: &PlannedFault,
        view: &ClusterView<'_>,
        rng: &mut Stream,
    ) -> Result<Args, Obstacle> {
        let args = if fault.is_generated && self.hides_leaders() {
            self.resolve_targets(fault, &ClusterView { nodes: &with_random_leader(view, rng), ..*view }, rng)?
        } else {
            self.resolve_targets(fault, view, rng)?
        };
        if self.awaits_repair(fault, &args) { Err(Obstacle::NoTarget) } else { Ok(args) }
    }

    /// Returns whether the fault model has elections, although no node reports a role in them.
    /// Generated faults would then wait for a leader in vain.
    fn hides_leaders(&self) -> bool {
        let has_role = |machine: &Machine| matches!(machine.role(), Role::Leader | Role::Candidate | Role::Follower);
        self.hosted.is_none() && self.model.is_some_and(|model| model.leaders) && !self.machines.iter().any(has_role)
    }

    /// Returns whether a fault that follows a distribution is still in force on the same targets.
    /// What has failed cannot fail again, so `every` is the time to a failure.
    fn awaits_repair(&self, fault: &PlannedFault, args: &Args) -> bool {
        let is_repeated = |earlier: &Args| {
            args.iter().all(|(name, value)| !matches!(value, Value::Target(_)) || earlier.get(name) == Some(value))
        };
        let is_same = |other: &PlannedFault| other.kind.name == fault.kind.name && other.args == fault.args;
        let mut own =
            self.injector.in_force().filter(|(index, ..)| is_same(&self.plan.faults[self.injector.origin(*index)]));
        matches!(fault.start, Start::Every(Delay::Exponential { .. } | Delay::LogNormal { .. }))
            && own.any(|(_, earlier, _)| is_repeated(&earlier.args))
    }

    fn resolve_targets(
        &self,
        fault: &PlannedFault,
        view: &ClusterView<'_>,
        rng: &mut Stream,
    ) -> Result<Args, Obstacle> {
        let spared = self.spared(fault);
        let mut args = if spared.is_empty() {
            self.resolve_names(fault, view, rng)
        } else {
            self.resolve_without(&spared, fault, view, rng)
        };
        let limited = args.get("max-down") == Some(&Value::Choice("minority"));
        // One or two hosted nodes have no minority, but their failure is what the scenario tests.
        let is_unreplicated = self.hosted.is_some() && self.plan.nodes <= 2;
        if limited
            && matches!(args.get("node"), Some(Value::Target(_)))
            && (is_unreplicated || !self.kinds.is_empty() || self.has_non_voters())
        {
            args = settle_node(&args, view, rng).ok_or(Obstacle::NoTarget)?;
            if !self.within_max_down(&nodes(&args), view) {
                return Err(Obstacle::MaxDown);
            }
            args.set("max-down", Value::Choice("any"));
        }
        if is_redelivery(fault.kind) {
            let args = (fault.kind.resolve)(&args, view, rng).ok_or(Obstacle::NoTarget)?;
            return self.resolve_redelivery(args, rng);
        }
        (fault.kind.resolve)(&args, view, rng).ok_or_else(|| {
            args.set("max-down", Value::Choice("any"));
            let possible = limited && (fault.kind.resolve)(&args, view, &mut rng.clone()).is_some();
            if possible { Obstacle::MaxDown } else { Obstacle::NoTarget }
        })
    }

    /// Returns the nodes whose group is exempt from a fault.
    fn exempt(&self, fault: &PlannedFault) -> impl Iterator<Item = NodeId> {
        let exempt = self.kinds.iter().filter(|kind| kind.rules.exemption(fault.kind.name).is_some());
        exempt.flat_map(|kind| kind.members.iter().copied())
    }

    /// Returns the nodes that a fault skips: exempt or protected ones, and completed jobs.
    fn spared(&self, fault: &PlannedFault) -> Vec<NodeId> {
        let services = self.kinds.iter().filter(|kind| kind.rules.is_service).flat_map(|kind| &kind.members);
        let has_completed = |node: &NodeId| self.nodes().storage(*node).is_some_and(|host| host.has_completed());
        services
            .copied()
            .filter(has_completed)
            .chain(self.exempt(fault))
            .chain(self.protected_nodes(fault.kind.name))
            .collect()
    }

    /// Resolves the targets of a fault among the nodes that are not spared.
    fn resolve_without(
        &self,
        spared: &[NodeId],
        fault: &PlannedFault,
        view: &ClusterView<'_>,
        rng: &mut Stream,
    ) -> Args {
        let mut nodes = view.nodes.to_vec();
        spared.iter().for_each(|node| nodes[node.index()].up = false);
        let view = &ClusterView { nodes: &nodes, ..*view };
        let eligible: Vec<NodeId> = NodeId::all(nodes.len()).filter(|node| !spared.contains(node)).collect();
        let mut args = self.resolve_names(fault, view, rng);
        for param in fault.kind.params {
            let target = match args.get(param.name) {
                Some(Value::Target(share @ (Target::Minority | Target::Majority | Target::Subset))) => {
                    select(share, &eligible, view, rng)
                }
                Some(Value::Target(target)) => {
                    let mut ends = target.resolve(view, rng);
                    ends.retain(|end| !matches!(end, Endpoint::Node(node) if spared.contains(node)));
                    Target::exactly(&ends)
                }
                _ => continue,
            };
            args.set(param.name, Value::Target(target));
        }
        args
    }

    /// Removes the links of exempt nodes, which a fault such as `isolate` affects implicitly.
    pub(super) fn spare_links(&self, fault: &PlannedFault, mut action: Action) -> Action {
        if let Action::Links { links, .. } = &mut action {
            for exempt in self.exempt(fault).map(Endpoint::Node) {
                links.retain(|&(from, to)| from != exempt && to != exempt);
            }
        } else if let Action::Application { how, .. } = &mut action {
            how.peers.retain(|peer| self.exempt(fault).all(|exempt| exempt != *peer));
        }
        action
    }

    /// Returns whether some node is no member of the cluster, or has no vote.
    fn has_non_voters(&self) -> bool {
        let may_not_vote =
            |node: &NodeId| matches!(self.machines[node.index()].role(), Role::Outsider | Role::Learner | Role::Faulty);
        let views = std::cell::LazyCell::new(|| Membership::of(&self.cluster()));
        self.has_removed_hosted_nodes()
            || NodeId::all(self.plan.nodes).filter(may_not_vote).any(|node| !views.includes(node))
    }

    /// Returns whether `targets` may fail now. Each voter set and other kind has its own limit,
    /// which is at least one node, so that single points of failure are tested too.
    fn within_max_down(&self, targets: &[NodeId], view: &ClusterView<'_>) -> bool {
        let failed: Vec<NodeId> = view.troubled().chain(targets.iter().copied()).collect();
        let within = |members: &[NodeId], limit: usize| {
            !members.iter().any(|node| targets.contains(node))
                || members.iter().filter(|node| failed.contains(node)).count() <= limit.max(1)
        };
        let minority = |members: &[NodeId]| within(members, members.len().saturating_sub(1) / 2);
        let mut voters = Membership::of(&self.cluster()).voter_sets.into_iter().flatten();
        voters.all(|set| minority(&Vec::from_iter(set.members)))
            && self.kinds.iter().all(|kind| match kind.duty {
                Duty::Up => minority(&kind.members),
                Duty::Custom => within(&kind.members, kind.members.len().saturating_sub(1)),
                Duty::CatchUp | Duty::Nothing => true,
            })
    }

    /// Replaces the targets whose meaning depends on the protocol by node ids.
    fn resolve_names(&self, fault: &PlannedFault, view: &ClusterView<'_>, rng: &mut Stream) -> Args {
        let mut args = fault.args.clone();
        for param in
            fault.kind.params.iter().filter(|param| matches!(param.shape, Shape::Target | Shape::Nodes | Shape::Groups))
        {
            let mut value = match fault.args.get(param.name) {
                Some(Value::CustomTarget(custom)) => {
                    Value::Target(Target::Each(vec![self.resolve_custom(&custom.target, view, rng)]))
                }
                Some(value) if !self.kinds.is_empty() => value.clone(),
                _ => continue,
            };
            match &mut value {
                Value::Target(target) => self.resolve_followers(target, view, rng),
                Value::Groups(groups) => groups.iter_mut().for_each(|group| self.resolve_followers(group, view, rng)),
                _ => {}
            }
            args.set(param.name, value);
        }
        args
    }

    /// Replaces each custom word in a target by the nodes that it means now.
    fn resolve_custom(&self, target: &Target, view: &ClusterView<'_>, rng: &mut Stream) -> Target {
        match target {
            Target::Custom(word) => self.named(word, view, rng),
            Target::Among(selector, name) => match self.kinds.iter().find(|kind| *kind.name == **name) {
                Some(kind) => select(selector, &kind.members, view, rng),
                None => match &self.nodes().named(name, &|node| self.machines[node.index()].up)[..] {
                    [] => Target::exactly(&[]),
                    members => select(selector, members, view, rng),
                },
            },
            Target::Not(inner) => Target::Not(Box::new(self.resolve_custom(inner, view, rng))),
            Target::Each(targets) => {
                Target::Each(targets.iter().map(|target| self.resolve_custom(target, view, rng)).collect())
            }
            standard => standard.clone(),
        }
    }

    /// Returns the nodes that a word means now, which may be none. A standard word that the
    /// protocol redefines, such as `leader`, keeps its usual meaning if it names no node.
    fn named(&self, word: &str, view: &ClusterView<'_>, rng: &mut Stream) -> Target {
        if let Some(kind) = self.kinds.iter().find(|kind| kind.name == word) {
            return select(&Target::All, &kind.members, view, rng);
        }
        let ends: Vec<Endpoint> =
            self.nodes().named(word, &|node| self.machines[node.index()].up).into_iter().map(Endpoint::Node).collect();
        word.parse().ok().filter(|_| ends.is_empty()).unwrap_or_else(|| Target::exactly(&ends))
    }

    /// In a cluster with node kinds, only replicas are followers.
    fn resolve_followers(&self, target: &mut Target, view: &ClusterView<'_>, rng: &mut Stream) {
        match target {
            Target::Follower if !self.kinds.is_empty() => {
                *target = select(target, &Vec::from_iter(self.cluster().replicas()), view, rng);
            }
            Target::Not(inner) => self.resolve_followers(inner, view, rng),
            Target::Each(targets) => targets.iter_mut().for_each(|target| self.resolve_followers(target, view, rng)),
            _ => {}
        }
    }

    /// Returns the view of the cluster that planners get.
    pub(super) fn view(&self) -> Vec<NodeView> {
        let cluster = self.cluster();
        // A node with damage at rest would lose data by restarting.
        let is_doubtful =
            |node: NodeId| self.machines[node.index()].disk_loss == DiskLoss::Latent || cluster.has_lost_data(node);
        let doubtful = NodeId::all(self.plan.nodes).any(is_doubtful);
        let members = doubtful.then(|| Membership::of(&self.cluster()));
        let view = |(index, machine): (usize, &Machine)| NodeView {
            up: machine.up,
            paused: machine.is_paused(),
            // Nobody relies on the disk of a node that is no member.
            doubtful: doubtful
                && is_doubtful(NodeId::at(index))
                && members.as_ref().is_none_or(|members| members.includes(NodeId::at(index))),
            observation: machine.observation,
        };
        self.machines[..self.plan.nodes].iter().enumerate().map(view).collect()
    }
}

/// Returns the nodes of a view, with a random running node as their leader.
fn with_random_leader(view: &ClusterView<'_>, rng: &mut Stream) -> Vec<NodeView> {
    let mut nodes = view.nodes.to_vec();
    for node in Target::Random.resolve_nodes(view, rng) {
        nodes[node.index()].observation.role = Role::Leader;
    }
    nodes
}

/// Resolves a target as if `members` were the whole cluster.
fn select(target: &Target, members: &[NodeId], view: &ClusterView<'_>, rng: &mut Stream) -> Target {
    let nodes: Vec<NodeView> = members.iter().map(|node| view.nodes[node.index()]).collect();
    let chosen = target.resolve_nodes(&ClusterView { nodes: &nodes, clients: 0, subject: Subject::default() }, rng);
    Target::exactly(&chosen.iter().map(|node| Endpoint::Node(members[node.index()])).collect::<Vec<_>>())
}
