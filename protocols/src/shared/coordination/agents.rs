//! Which nodes are agents, and to which of them a client is sent.

use shaketable_sim::base::id::{NodeId, RequestId};
use shaketable_sim::base::time::Span;
use shaketable_sim::facts::VoterSet;
use shaketable_sim::param::ParamError;
use shaketable_sim::plan::Plan;

use crate::shared::params::error;

/// The agents of a cluster: its last nodes, at least one.
#[derive(Clone, Copy, Debug)]
pub struct Agents {
    /// The index of the first agent.
    pub first: usize,
    /// Number of all nodes.
    pub nodes: usize,
}

impl Agents {
    /// Returns the agent to which another node redirects a request. Clients are spread evenly at
    /// first, and later attempts go to other agents: one may be gone for good.
    pub fn home(self, id: RequestId) -> NodeId {
        // A redirect and the request that follows it are two attempts.
        let detours = usize::from(id.attempt / 2);
        NodeId::at(self.first + (id.op.client.index() + detours) % (self.nodes - self.first))
    }

    /// Returns what the service needs of agents: that one of them works.
    pub fn voter_set(self) -> VoterSet {
        VoterSet { members: NodeId::all(self.nodes).skip(self.first).collect(), quorum: 1 }
    }

    /// Returns how many disks may be lost so that an agent and most other nodes keep theirs.
    pub fn spare_disks(self) -> usize {
        ((self.first - 1) / 2).min(self.nodes.saturating_sub(self.first + 1))
    }

    /// Returns what is wrong with a plan: it has no agent, or gives agents less than `recovery`
    /// after the heal.
    pub fn misfits(self, plan: &Plan, recovery: Span) -> Vec<(&'static str, ParamError)> {
        let mut errors = Vec::new();
        if self.nodes <= self.first {
            let message =
                format!("clients need at least one agent, but the first {} nodes have other roles", self.first);
            errors.push(("nodes", error(message, format!("set at least `nodes = {}`", self.first + 1))));
        }
        if let Some(heal) = plan.heal.filter(|heal| heal.within < recovery) {
            let message =
                format!("a recovery bound of {} is too short: agents can take {recovery} to recover", heal.within);
            errors.push(("heal", error(message, format!("set at least `within = \"{recovery}\"` in [heal]"))));
        }
        errors
    }
}
