//! ZooKeeper's fast leader election: each server passes on the best vote of the highest round,
//! until a quorum shares it. The vote of an observer only asks who leads.

use shaketable_protocols::shared::node_set::NodeSet;
use shaketable_sim::base::id::NodeId;

use super::Replica;
use crate::zab::Ctx;
use crate::zab::link::Link;
use crate::zab::messages::{Packet, Status};
use crate::zab::types::{Epoch, Timer, Vote};

#[derive(Clone, Default)]
pub(super) struct Election {
    /// The servers that share its vote in this round.
    supporters: NodeSet,
    /// Servers that follow it already, with the epochs that they have accepted.
    pub(super) early: Vec<(Link, Epoch)>,
}

impl Election {
    pub(super) fn begin(replica: &mut Replica, ctx: &mut Ctx<'_>) -> Election {
        let mut election = Election::default();
        replica.round += 1;
        election.vote(own(replica), replica, ctx);
        election
    }

    pub(super) fn on_vote(
        &mut self,
        from: NodeId,
        round: u32,
        vote: Vote,
        status: Status,
        replica: &mut Replica,
        ctx: &mut Ctx<'_>,
    ) {
        if !replica.config.votes(from) || !replica.config.votes(replica.me) {
            return;
        }
        let rules = replica.config.rules;
        if round > replica.round && status == Status::Looking {
            replica.round = round;
            let own = own(replica);
            self.vote(if rules.prefers(vote, own) { vote } else { own }, replica, ctx);
        } else if round < replica.round && status == Status::Looking {
            replica.send_vote(from, Status::Looking, ctx);
        } else if round == replica.round && rules.prefers(vote, replica.vote) {
            self.vote(vote, replica, ctx);
        }
        if (round, vote) == (replica.round, replica.vote) {
            self.count(from, replica, ctx);
        }
    }

    fn vote(&mut self, vote: Vote, replica: &mut Replica, ctx: &mut Ctx<'_>) {
        (replica.vote, self.supporters) = (vote, NodeSet::default());
        announce(replica, ctx);
        if replica.config.votes(replica.me) {
            self.count(replica.me, replica, ctx);
        }
    }

    fn count(&mut self, supporter: NodeId, replica: &Replica, ctx: &mut Ctx<'_>) {
        if self.supporters.insert(supporter) && self.supporters.len() == replica.config.quorum() {
            ctx.set_timer(Timer::Election, replica.config.election_wait);
        }
    }

    pub(super) fn has_quorum(&self, replica: &Replica) -> bool {
        self.supporters.len() >= replica.config.quorum()
    }

    /// Turns away the servers that took this one for their leader.
    pub(super) fn close(&mut self, ctx: &mut Ctx<'_>) {
        self.early.iter_mut().for_each(|(link, _)| link.send(Packet::Close, ctx));
    }
}

fn own(replica: &Replica) -> Vote {
    Vote { rank: replica.history.rank(), leader: replica.me }
}

/// Sends the vote to all other servers.
pub(super) fn announce(replica: &Replica, ctx: &mut Ctx<'_>) {
    for server in NodeId::all(replica.config.servers).filter(|server| *server != replica.me) {
        replica.send_vote(server, Status::Looking, ctx);
    }
}
