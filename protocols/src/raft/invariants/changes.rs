//! Finds out which checks an event asks for. Most events change nothing that is checked, and must
//! cost little.

use shaketable_sim::base::id::NodeId;
use shaketable_sim::check::invariant::InvariantViolation;
use shaketable_sim::spec::Spec;

use super::{RaftInvariants, View, votes};
use crate::raft::progress::Progress;
use crate::raft::types::{LogIndex, Term};
use crate::raft::{Raft, Role};

/// A server as of its last event, as far as its changes have to be checked.
#[derive(Clone, Copy, Debug)]
pub(super) struct Glance {
    /// Its term, its vote, and whether it leads.
    votes: (Term, Option<NodeId>, bool),
    /// The last entry of its log, the commit index, and how often entries were deleted. A snapshot
    /// replaces entries only when the commit index rises.
    log: (LogIndex, LogIndex, u64),
}

impl Glance {
    /// A server of which nothing is known, since it has not booted: no server is in this term.
    pub(super) const UNKNOWN: Glance =
        Glance { votes: (Term::new(u64::MAX), None, false), log: (LogIndex::ZERO, LogIndex::ZERO, 0) };
}

impl RaftInvariants {
    /// Checks what a server has changed in its last event.
    #[inline(always)]
    pub(super) fn check_changes<S: Spec>(
        &mut self,
        id: NodeId,
        server: &Raft<S>,
    ) -> Result<(), Box<InvariantViolation>> {
        let (other_role, peers): (bool, &[Progress]) = match &server.role {
            Role::Leader(leader) => (false, &leader.peers),
            Role::Follower(_) => (false, &[]),
            Role::Candidate(_) | Role::Faulty(_) => (true, &[]),
        };
        let log = &server.log;
        let votes = (server.term, server.vote, !peers.is_empty());
        let log = (log.last_index(), server.commit, log.truncations().0);
        let glance = &mut self.glances[id.index()];
        let (voted, moved) = (other_role || glance.votes != votes, glance.log != log);
        if voted {
            *glance = Glance { votes, log };
            return self.check_all(id, server, peers);
        }
        if moved {
            glance.log = log;
        }
        self.count_copies(id, server.term, peers)?;
        if moved { self.check_log(id, server, peers) } else { Ok(()) }
    }

    /// Checks a server that has booted, stands for election or has changed its term, vote or role.
    #[inline(never)] // This is rare.
    fn check_all<S: Spec>(
        &mut self,
        id: NodeId,
        server: &Raft<S>,
        peers: &[Progress],
    ) -> Result<(), Box<InvariantViolation>> {
        let (leads, faulty) = (!peers.is_empty(), matches!(server.role, Role::Faulty(_)));
        let votes = match &server.role {
            Role::Candidate(candidacy) => candidacy.counted(),
            Role::Leader(leader) => Some(&leader.votes),
            Role::Follower(_) | Role::Faulty(_) => None,
        };
        let (now, view) = (self.seen(id), votes::View { term: server.term, vote: server.vote, faulty, leads, votes });
        self.selection.filter(self.votes.counted(&view, server.configuration(), now))?;
        if faulty {
            self.disk_lost(id);
        }
        self.follow_silent_loss(id, server);
        self.count_copies(id, server.term, peers)?;
        self.check_log(id, server, peers).or_else(|violation| self.report(violation))?;
        self.votes.kept(&view, now)
    }

    #[inline(never)]
    fn check_log<S: Spec>(
        &mut self,
        id: NodeId,
        server: &Raft<S>,
        peers: &[Progress],
    ) -> Result<(), Box<InvariantViolation>> {
        self.same_snapshots(id, server)?;
        let (leads, base) = (!peers.is_empty(), server.membership.base());
        self.look(id, &View { term: server.term, leads, commit: server.commit, log: &server.log, base, peers })?;
        if !self.lacks_disk(id)
            || self.silent[id.index()].is_some()
            || matches!(server.role, Role::Faulty(_))
            || server.log.last_index() < server.rejoined
        {
            return Ok(());
        }
        self.takes_part_again(id)
    }
}
