//! How a server whose disk was lost begins anew (thesis §11.7.3; Alagappan et al., "Protocol-Aware
//! Recovery for Consensus-Based Storage", FAST 2018).
//!
//! The server has forgotten its promises: votes, and entries that it has acknowledged. Under its
//! old identity it must never speak again. The operator removes it and adds it again. From then on
//! it is another server that happens to have the same name, and it remains to be shown that nobody
//! takes one for the other.
//!
//! A disk may also lose the newest records and show no sign of it. The server finds that out by the
//! first heartbeat that names an entry which it has acknowledged and lacks
//! ([`has_forgotten`](super::rules::Rules::has_forgotten)). Until then it may break promises: Raft
//! bears such a disk only if the leader lives on.
//!
//! 1. The faulty server answers its leader with [`Lost`](super::types::Msg::Lost) and a random id
//!    for this loss.
//! 2. The leader notes the end of its log and begins a new round of confirmation.
//! 3. When [the rule](super::rules::Rules::rejoins_from) allows it, the leader answers with
//!    [`Rejoin`]. The server begins with an empty log, in the leader's term, with its vote given to
//!    that leader. It takes part once its log reaches everything that was committed by then.
//!
//! # Why it is safe
//!
//! - L is the leader, and T its term.
//! - e is a committed entry that L appended after it had heard of the loss.
//! - c is the commit index, and C the configuration as of c. The server is no voter in C, nor in
//!   any later configuration in L's log.
//!
//! The argument:
//! 1. Nobody led in a term above T when L heard of the loss. Otherwise the voters of that leader
//!    share a server with those that stored e. That server stored e before it voted, so that leader
//!    was elected with e in its log, before e existed. So in terms above T the old server has at
//!    most voted for candidates that have not won yet, or stood itself.
//! 2. A candidate without C goes by a configuration from before C.
//!    - C is committed, and its quorums share a server with those of the configuration directly
//!      before it, which is not this server. So a candidate with that configuration cannot win in a
//!      term above T.
//!    - Of configurations further back, this server may be the only one in common. So it must not
//!      vote for a candidate without C. It takes part only with everything up to c, and so C, in
//!      its log ([`takes_part`](super::rules::Rules::takes_part)); then its log is the more up to
//!      date.
//!    - A candidate with C counts this server only by a configuration after C, which L or a later
//!      leader has appended after the loss. Its log was fixed when it stood, so the vote that it
//!      counts is one of the new server.
//! 3. In T the server has voted for L, and in terms below T it does not vote any more.
//! 4. Votes that others gave the old server, as a candidate in a term above T, may elect the new
//!    one. Their senders gave them before they stored e. So everything that was committed by then,
//!    and that they compared with the old server's log, is at or before c, and the new server has
//!    it.
//! 5. L does not count entries that the old server has acknowledged as stored on the new one: it
//!    drops answers of earlier rounds. Leaders of other terms see it by the term.
//! 6. A leader D of a term T' below T may have made the server a voter by a configuration P that L
//!    does not have: D was deposed, and the old server has acknowledged P to it. K is the
//!    configuration before P; the server is no voter of K.
//!    - D had committed an entry of its own before it appended P
//!      ([`may_change_configuration`](super::rules::Rules::may_change_configuration)). So every
//!      later leader has that entry, and no configuration after K up to it.
//!    - e' is the first entry of a term above T' that was committed. Its leader goes by K: it does
//!      not have P, or L would; and a leader that appended another configuration had committed an
//!      entry of a term above T' first, which would be e'.
//!    - So a quorum of K stores e', and any quorum of P shares a server of K with it that is not
//!      this one. That server votes for no candidate without e'.
//!    - So nobody wins by P, whatever this server has said and forgotten. Nor does D commit P,
//!      since entries that are committed in T' are in the logs of all later leaders.
//! 7. A promise not to vote for a while (thesis §6.4.1) is older than the loss, and the new server
//!    counts such a promise from its own beginning.

use shaketable_sim::base::id::NodeId;
use shaketable_sim::node::Ctx;
use shaketable_sim::spec::Spec;

use super::members::Standing;
use super::progress::Progress;
pub use super::types::{DiskLossId, Rejoin};
use super::types::{EntryId, LogIndex, Msg, MsgOf, Payload, Round};
use super::{Following, Raft, Role, milestones};

/// A server that has reported a loss, as its leader knows it.
#[derive(Clone, Copy, Debug)]
pub(super) struct ReportedLoss {
    loss: DiskLossId,
    /// Index of the leader's last entry then.
    told: LogIndex,
    /// The round that began then.
    pub(super) round: Round,
}

impl<S: Spec> Raft<S> {
    /// Returns whether its log reaches the entry from which on it may vote and stand for election.
    pub(super) fn takes_part(&self) -> bool {
        self.config.rules.takes_part(self.rejoined, self.log.last_index())
    }

    /// Handles a message on a faulty server: it tells a leader of the loss, and ignores everything
    /// but the permission to begin anew.
    pub(super) fn on_message_when_lost(
        &mut self,
        from: NodeId,
        msg: MsgOf<S>,
        loss: Option<DiskLossId>,
        ctx: &mut Ctx<'_, Self>,
    ) {
        let Some(loss) = loss else { return };
        match msg {
            Msg::AppendEntries(_) | Msg::InstallSnapshot(_) => ctx.send(from, Msg::Lost(loss)),
            Msg::Rejoin(rejoin) if rejoin.loss == loss => self.rejoin(from, rejoin, ctx),
            _ => {}
        }
    }

    /// Returns whether its log lacks an entry that it has acknowledged to the leader of this term.
    /// A heartbeat from before it has begun anew may still name one that the old server had.
    pub(super) fn lacks_acknowledged(&self, entry: EntryId) -> bool {
        let own = self.log.term_at(entry.index);
        entry.index >= self.log.start().index
            && entry.index > self.rejoined
            && self.config.rules.has_forgotten(own, entry)
    }

    /// Takes no part any more, and begins again as a server whose disk is lost, once an empty
    /// journal says so for good.
    pub(super) fn distrust_disk(&mut self, ctx: &mut Ctx<'_, Self>) {
        self.role = Role::Faulty(None);
        ctx.compact(Vec::new());
        ctx.after_sync(|ctx| ctx.halt("its disk has lost acknowledged entries"));
    }

    fn rejoin(&mut self, leader: NodeId, rejoin: Rejoin, ctx: &mut Ctx<'_, Self>) {
        (self.term, self.vote, self.rejoined) = (rejoin.term, Some(leader), rejoin.from);
        self.replace_journal(ctx);
        ctx.after_sync(|_| {});
        self.role = Role::Follower(Following { leader: Some(leader), heard: Some(ctx.now()) });
        self.await_election(ctx);
        ctx.reached(milestones::REJOINED);
    }

    /// Handles the report that a server has lost its disk, which is repeated with each heartbeat.
    /// Entries that the server has acknowledged before do not count as stored there any more.
    pub(super) fn on_lost(&mut self, from: NodeId, loss: DiskLossId, ctx: &mut Ctx<'_, Self>) {
        let Role::Leader(leader) = &mut self.role else { return };
        let known = leader.reported_losses.get(&from).filter(|known| known.loss == loss).copied();
        let ReportedLoss { told, .. } = known.unwrap_or_else(|| self.note_loss(from, loss, ctx));
        let standing = if self.votes(from) { Standing::Voter } else { self.configuration().standing(from) };
        if let Some(after) = self.config.rules.rejoins_from(standing, told, self.commit) {
            let rejoin = Rejoin { term: self.term, loss, from: after };
            Self::send_after_sync(from, Msg::Rejoin(rejoin), ctx);
        }
    }

    /// Notes a loss, and appends a no-op: an entry has to be committed after this, and sent to that
    /// server, even if no client asks for anything.
    ///
    /// The report may be late, and its sender a voter that is well by now. That server will not
    /// acknowledge again what it has acknowledged before, unless it is sent an entry that comes
    /// after it.
    fn note_loss(&mut self, server: NodeId, loss: DiskLossId, ctx: &mut Ctx<'_, Self>) -> ReportedLoss {
        let told = self.log.last_index();
        let Role::Leader(leader) = &mut self.role else { unreachable!("only a leader is told") };
        leader.begin_round(self.me, ctx.now());
        let noted = ReportedLoss { loss, told, round: leader.round };
        leader.reported_losses.insert(server, noted);
        leader.peers[server.index()] = Progress::new(told);
        leader.outgoing.remove(&server);
        self.append(Payload::NoOp, None, ctx);
        noted
    }
}
