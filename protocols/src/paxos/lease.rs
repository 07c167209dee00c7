//! Leader leases (Live §5.2): reads without a round of messages, at the price of trusting clocks.
//!
//! - A node that hears of a leader promises for the shortest election timeout, on its own clock,
//!   neither to prepare a ballot of its own nor to promise one of another node.
//! - A phase-2 quorum that has answered a heartbeat round keeps that promise, and shares an
//!   acceptor with every quorum of phase 1. So no other node begins to lead for that long, counted
//!   from the beginning of the round, and shortened by the drift of clocks. Until then the leader
//!   answers reads at once.
//! - The bound is on drift alone: a clock that is set may make a node forget its promise, so a
//!   scenario with leases must not set one.
//! - A node that restarts has forgotten its leader. It keeps the promise as if it had just heard of
//!   one.

use shaketable_sim::base::time::Instant;
use shaketable_sim::node::Ctx;
use shaketable_sim::spec::Spec;

use super::config::Read;
pub use super::rules::Lease;
use super::types::{Ballot, HeartbeatRound};
use super::{Paxos, Role};

/// The last heartbeat round that quorums have answered.
#[derive(Clone, Copy, Debug)]
pub(super) struct Leased {
    beat: HeartbeatRound,
    /// When it began.
    begun: Instant,
}

impl<S: Spec> Paxos<S> {
    /// Returns whether reads rely on promises to follow no other leader.
    pub(super) fn leases(&self) -> bool {
        matches!(self.config.read, Read::Lease(_))
    }

    /// Returns the latest lease of this leader, even if it is over.
    pub(super) fn lease(&self) -> Option<Lease> {
        let (Role::Leader(leader), Read::Lease(bound)) = (&self.role, self.config.read) else { return None };
        let Leased { begun, .. } = leader.leased.filter(|leased| self.is_confirmed(leader, leased.beat))?;
        let promise = self.config.election_timeout.0;
        Some(Lease { begun, promise, bound, resigned: leader.resigned })
    }

    /// Returns whether this leader may answer reads by its lease now.
    pub(super) fn has_lease(&self, ctx: &Ctx<'_, Self>) -> bool {
        self.lease().is_some_and(|lease| self.config.rules.may_read_by_lease(lease, ctx.now()))
    }

    /// Renews the lease if quorums have answered the current heartbeat round. The lease counts from
    /// the beginning of that round. If other servers come to run the next slots, it is worth
    /// nothing until they have answered that round, too.
    pub(super) fn renew_lease(&mut self) {
        let Role::Leader(leader) = &self.role else { return };
        if self.is_confirmed(leader, leader.beat) {
            let leased = Leased { beat: leader.beat, begun: leader.begun };
            if let Role::Leader(leader) = &mut self.role {
                leader.leased = Some(leased);
            }
        }
    }

    /// Returns whether this node is bound by a promise to follow only its leader. If `handed_over`
    /// is that leader's ballot, the leader itself has freed it.
    pub(super) fn keeps_to_leader(&self, handed_over: Option<Ballot>, ctx: &Ctx<'_, Self>) -> bool {
        let leads = match &self.role {
            Role::Follower(following) => following.leader,
            Role::Leader(leader) => Some(leader.ballot),
            Role::Candidate(_) | Role::Faulty => None,
        };
        self.leases() && self.hears_a_leader(ctx) && !self.config.rules.frees_from_lease(leads, handed_over)
    }
}
