//! Leadership transfer: a leader hands over to a node that an operator names.
//!
//! - The successor prepares at once. There is no canvass, since it would fail: all nodes hear of a
//!   leader.
//! - The leader need not wait for anything, since a new leader learns everything it lacks in phase
//!   1 (§2.2, §3).
//! - Until the old leader is deposed it continues as before, but without its lease. If its call is
//!   lost, it stays.

use shaketable_sim::base::id::NodeId;
use shaketable_sim::node::Ctx;
use shaketable_sim::spec::Spec;

use super::types::{Ballot, Msg};
use super::{Following, Paxos, Role};

impl<S: Spec> Paxos<S> {
    /// Carries out the operator's command. A leader does not hand over to itself, or to a node that
    /// is no server of the slots behind the open ones.
    pub(super) fn hand_over(&mut self, to: NodeId, ctx: &mut Ctx<'_, Self>) {
        let heir = self.replica.configurations().latest().configuration.has(to);
        let Role::Leader(leader) = &mut self.role else { return };
        if to != self.me && heir {
            leader.resigned = true;
            ctx.send(to, Msg::TakeOver(leader.ballot));
        } else {
            ctx.ignore_command(crate::shared::commands::NEEDS_OTHER_VOTER);
        }
    }

    /// Prepares a ballot, as the leader with this ballot wants. A node that follows another leader
    /// by now ignores the call.
    pub(super) fn on_take_over(&mut self, ballot: Ballot, ctx: &mut Ctx<'_, Self>) {
        if let Role::Follower(Following { leader: Some(leader), .. }) = self.role
            && leader == ballot
        {
            self.prepare(Some(ballot), ctx);
        }
    }
}
