//! Leader leases (thesis §6.4.1): reads without a round of messages, at the price of trusting
//! clocks.
//!
//! - A server that hears of a leader promises neither to vote for another nor to stand itself for
//!   the shortest election timeout, on its own clock.
//! - So a leader that a quorum has confirmed in a round leads for that long, counted from the
//!   sending of the round's first message, and shortened by the drift of clocks. Until then it
//!   answers reads at once.
//! - The bound is on drift alone: a clock that is set may make a server forget its promise, so a
//!   scenario with leases must not set one.
//! - A server that restarts has forgotten its leader. It keeps the promise as if it had just heard
//!   of one.

use shaketable_sim::node::Ctx;
use shaketable_sim::spec::Spec;

use super::config::Read;
pub use super::rules::Lease;
use super::{Raft, Role};

impl<S: Spec> Raft<S> {
    /// Returns the latest lease of this leader, even if it is over.
    pub(super) fn lease(&self) -> Option<Lease> {
        let (Role::Leader(leader), Read::Lease(bound)) = (&self.role, self.config.read) else { return None };
        let (begun, confirmed) = leader.confirmed?;
        let promise = self.config.shortest_timeout();
        Some(Lease { begun, confirmed, promise, bound, resigned: leader.resigned })
    }

    /// Returns whether this leader may answer reads by its lease now.
    pub(super) fn has_lease(&self, ctx: &Ctx<'_, Self>) -> bool {
        self.lease().is_some_and(|lease| self.config.rules.may_read_by_lease(lease, ctx.now()))
    }

    /// Renews the lease if a quorum has confirmed the current round, with the answer that has just
    /// arrived. The lease counts from the beginning of that round.
    pub(super) fn renew_lease(&mut self, ctx: &Ctx<'_, Self>) {
        let Role::Leader(leader) = &mut self.role else { return };
        let members = self.membership.now(self.commit);
        if leader.leased < leader.round && leader.confirmed_round(members) == leader.round {
            leader.leased = leader.round;
            leader.confirmed = Some((leader.begun, ctx.now()));
        }
    }

    /// Begins a round to renew the lease, unless the last one is not confirmed yet. Called with
    /// every heartbeat.
    pub(super) fn ask_for_lease(&mut self, ctx: &Ctx<'_, Self>) {
        let Role::Leader(leader) = &mut self.role else { return };
        if leader.leased == leader.round {
            leader.begin_round(self.me, ctx.now());
            self.renew_lease(ctx); // Alone in its cluster, it is a quorum.
        }
    }

    /// Returns whether reads rely on promises not to vote.
    pub(super) fn leases(&self) -> bool {
        matches!(self.config.read, Read::Lease(_))
    }
}
