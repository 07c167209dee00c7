//! Disks that have lost durable records without a sign.
//!
//! Nothing is expected of such a server until it takes part again, as after any loss. A correct one
//! notices the loss by the heartbeats of the leader that knows what it has acknowledged. Unless it
//! had the time for that, what it has forgotten explains a violation that rests on it.

use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::sorted::Map;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::spec::Spec;

use super::RaftInvariants;
use super::changes::Glance;
use crate::raft::types::Term;
use crate::raft::{Following, Raft, Role};

/// What the disk of a server may have lost, until the server has begun anew.
#[derive(Clone, Debug)]
pub(super) struct SilentLoss {
    /// Its votes, by term.
    votes: Map<Term, NodeId>,
    /// The hashes of the log up to each entry that it had.
    entries: Vec<u64>,
    /// Its term then. Only the leader of that term knows what it has acknowledged.
    term: Term,
    /// Whether that leader has learnt of the loss from its responses, which the network may lose.
    is_suspected: bool,
    /// When it has first and last heard that leader since then, on its own clock.
    heard: Option<(Instant, Instant)>,
    /// Whether it has noticed the loss and written that down.
    noticed: bool,
    /// Whether it has noticed the loss and is erasing its journal. A crash can still undo that.
    erasing: bool,
    /// The term with which it first booted after the loss.
    booted_in: Option<Term>,
}

impl SilentLoss {
    /// Returns whether the server has heard its leader for no longer than it may take to notice.
    fn in_time(&self, notices_within: Span) -> bool {
        self.heard.is_none_or(|(first, last)| last.since(first) <= notices_within)
    }
}

impl RaftInvariants {
    pub(super) fn lost_silently(&mut self, id: NodeId) {
        let votes = self.votes.given(id);
        self.votes.disk_lost(id);
        self.disk_lost(id);
        self.glances.fill(Glance::UNKNOWN); // So that its leader is looked at after the next event.
        // Acknowledgements may still be in flight, so that all that it had counts.
        let had = self.servers[id.index()].chain.clone();
        let before = self.silent[id.index()].take().map(|loss| loss.entries);
        // After another loss, it may not even have got back what it had then.
        let entries = before.filter(|before| before.len() > had.len()).unwrap_or(had);
        self.silent[id.index()] = Some(SilentLoss {
            votes,
            entries,
            term: self.servers[id.index()].term,
            is_suspected: false,
            heard: None,
            noticed: false,
            erasing: false,
            booted_in: None,
        });
    }

    /// Brings the state of a silent loss up to date, if the disk of this server has one.
    pub(super) fn follow_silent_loss<S: Spec>(&mut self, id: NodeId, server: &Raft<S>) {
        if let Role::Leader(leader) = &server.role {
            for (loss, peer) in self.silent.iter_mut().zip(&leader.peers) {
                if let Some(loss) = loss.as_mut().filter(|loss| loss.term == server.term) {
                    loss.is_suspected |= peer.is_forgetful();
                    self.glances[id.index()] = Glance::UNKNOWN;
                }
            }
        }
        let Some(loss) = &mut self.silent[id.index()] else { return };
        self.glances[id.index()] = Glance::UNKNOWN; // So that it is looked at after each event.
        let booted_in = *loss.booted_in.get_or_insert(server.term);
        // Only an erased journal takes a server back behind a term that it has recovered before.
        loss.noticed |= loss.erasing && server.term < booted_in;
        loss.erasing = matches!(server.role, Role::Faulty(None));
        match &server.role {
            Role::Faulty(written) => loss.noticed |= written.is_some(),
            _ if loss.noticed => self.silent[id.index()] = None,
            Role::Follower(Following { leader: Some(_), heard: Some(at) })
                if loss.is_suspected && server.term == loss.term =>
            {
                loss.heard.get_or_insert((*at, *at)).1 = *at;
            }
            _ => {}
        }
    }

    /// Returns whether a server has not noticed a silent loss although it had the time.
    pub(super) fn overlooked_loss(&self, id: NodeId) -> bool {
        let loss = self.silent[id.index()].as_ref();
        loss.is_some_and(|loss| !loss.noticed && !loss.erasing && !loss.in_time(self.notices_within))
    }

    /// Notes that a leader was elected although it lacks the entry at `place`, or although its term
    /// has another leader, `first`. What a server has forgotten, and had no time to notice, may
    /// explain it.
    pub(super) fn explain_by_loss(&mut self, leader: NodeId, place: Option<usize>, first: Option<NodeId>) {
        let term = self.servers[leader.index()].term;
        let explain = |(index, loss): (usize, &Option<SilentLoss>)| {
            let loss = loss.as_ref().filter(|loss| loss.in_time(self.notices_within))?;
            let id = NodeId::at(index);
            let lost = "silently lost it before it could detect the loss";
            if let Some(place) = place
                && loss.entries.get(place) == Some(&self.committed[place].chain)
                && (id == leader || self.votes.has_given(id, term, leader))
            {
                return Some(format!(
                    "{id} acknowledged entry {}, {lost}, and voted for {leader}, which lacks the entry",
                    place + 1
                ));
            }
            let voted = first.filter(|first| loss.votes.get(&term) == Some(first))?;
            Some(format!("{id} cast a vote for {voted} in term {term}, {lost}, and also voted for {leader}"))
        };
        self.excuse = self.silent.iter().enumerate().find_map(explain);
    }
}
