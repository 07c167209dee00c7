//! Snapshots and log compaction (§7; thesis ch. 5).
//!
//! - A server takes a snapshot when enough entries were applied since the last one, and drops those
//!   entries at once. Journal and snapshot change in one atomic replacement.
//! - A leader sends its snapshot to a follower only if it has dropped entries that the follower
//!   lacks. Chunks are sent one at a time: each must be acknowledged before the next is sent, and
//!   is resent as entries are.
//! - If two snapshots are outdated on arrival, the leader takes no further one until that follower
//!   has caught up. During a membership change, any transfer has that effect.

use shaketable_sim::base::id::NodeId;
use shaketable_sim::node::Ctx;
use shaketable_sim::spec::Spec;

use super::machine::Machine;
use super::recovery::journal_of;
use super::rules::SnapshotAction;
use super::types::{Appended, EntryId, InstallSnapshot, LogIndex, Msg, Outcome, PieceOf, Shared, Snapshot, Term};
use super::{Raft, Role, milestones};

/// A snapshot that is being sent to a follower. It stays the same until it has arrived, even if the
/// leader takes newer ones meanwhile.
#[derive(Clone, Debug)]
pub(super) struct Outgoing<P> {
    snapshot: Snapshot<P>,
    /// Number of pieces that the follower has.
    received: u32,
    /// Whether the follower has replied for an earlier snapshot. Snapshots may then be taken faster
    /// than a round trip, so replacing this one too could restart the transfer indefinitely.
    has_late_reply: bool,
}

/// A snapshot of which only the first pieces have arrived. Volatile: a follower that crashes is
/// sent all of it again.
#[derive(Clone, Debug)]
pub(super) struct Incoming<P> {
    /// The term of the leader that sends it.
    term: Term,
    last: EntryId,
    pieces: Vec<P>,
}

impl<P: Clone> Outgoing<P> {
    /// Notes that the follower has received this many pieces of the snapshot with this last entry.
    /// Returns whether that is news. It is none if a chunk came twice; if each such answer caused
    /// another chunk, there would be more and more of them.
    pub(super) fn on_partial(&mut self, last: EntryId, received: u32) -> bool {
        self.has_late_reply |= last < self.snapshot.last;
        let news = last == self.snapshot.last && received != self.received;
        if news {
            self.received = received;
        }
        news
    }

    /// Returns the pieces that the follower does not have yet.
    pub(super) fn rest(&self) -> &[P] {
        &self.snapshot.pieces[(self.received as usize).min(self.snapshot.pieces.len())..]
    }

    /// Returns whether a follower that has all entries up to `index` no longer needs it.
    pub(super) fn is_within(&self, index: LogIndex) -> bool {
        self.snapshot.last.index <= index
    }
}

impl<S: Spec> Raft<S> {
    /// Takes a snapshot if enough entries were applied since the last one, and drops the entries
    /// that it replaces.
    pub(super) fn compact_if_due(&mut self, ctx: &mut Ctx<'_, Self>) {
        let index = self.machine.applied();
        let size = || self.snapshot.as_ref().map_or(0, |own| self.snapshot_size.of(own.last.index.get(), &own.pieces));
        if self.config.snapshot_every.is_due(index.distance(self.log.start().index) as u64, size, ctx)
            && !self.retains_log(ctx)
        {
            self.compact_to(index, ctx);
        }
    }

    /// Returns whether this server leads, and keeps its log for a follower that is catching up.
    #[inline(never)]
    fn retains_log(&mut self, ctx: &Ctx<'_, Self>) -> bool {
        let Role::Leader(leader) = &mut self.role else { return false };
        for follower in leader.retention.followers() {
            let peer = &leader.peers[follower.index()];
            let (matched, sent) = (peer.matched.get(), peer.next.previous().get());
            let pieces = leader.outgoing.get(&follower).map_or(0, |outgoing| outgoing.received);
            leader.retention.on_progress(follower, (matched, pieces), sent, self.commit.get(), ctx.monotonic());
        }
        let length = self.commit.distance(self.log.start().index) as u64;
        leader.retention.postpones(length, self.config.election_timeout.1, ctx.monotonic())
            && self.config.rules.retains_log_for_follower()
    }

    /// Returns how many pieces it has of a snapshot that is ahead of its log.
    pub fn snapshot_received(&self) -> u64 {
        let incoming = self.incoming.as_ref().filter(|it| it.term == self.term && it.last.index > self.commit);
        incoming.map_or(0, |incoming| incoming.pieces.len() as u64)
    }

    #[inline(never)]
    fn compact_to(&mut self, index: LogIndex, ctx: &mut Ctx<'_, Self>) {
        let Some(term) = self.log.term_at(index) else { return };
        let last = EntryId { term, index };
        self.snapshot = Some(Snapshot { last, pieces: self.machine.pieces(self.config.rules) });
        self.log.compact(last);
        self.membership.compact(index);
        self.replace_journal(ctx);
        ctx.reached(milestones::SNAPSHOT_TAKEN);
    }

    /// Handles InstallSnapshot (Figure 13).
    #[inline(never)]
    pub(super) fn on_install_snapshot(
        &mut self,
        from: NodeId,
        install: InstallSnapshot<PieceOf<S>>,
        ctx: &mut Ctx<'_, Self>,
    ) {
        self.observe_term(install.term, ctx);
        let mut outcome = Outcome::Stale;
        if install.term >= self.term {
            if !self.hear(from, ctx) {
                return;
            }
            outcome = self.receive(&install, ctx);
        }
        let reply = Appended { term: self.term, round: install.round, outcome };
        Self::send_after_sync(from, Msg::Appended(reply), ctx);
    }

    /// Collects chunks, and installs the snapshot when they are complete (Figure 13, steps 2 to 8).
    fn receive(&mut self, install: &InstallSnapshot<PieceOf<S>>, ctx: &mut Ctx<'_, Self>) -> Outcome {
        let last = install.last;
        let taking = self.config.rules.take_snapshot(self.log.term_at(last.index), last, self.commit);
        if taking == SnapshotAction::Nothing {
            return Outcome::Match(last.index); // What is committed is in every leader's log.
        }
        // A chunk of another snapshot begins anew, since the current leader may have only that one.
        // The exception: if the same leader has sent a chunk of a later snapshot before, this one
        // was overtaken.
        let mut incoming = match self.incoming.take() {
            Some(incoming) if incoming.last == last => Incoming { term: install.term, ..incoming },
            Some(later) if later.term == install.term && later.last > last => later,
            _ => Incoming { term: install.term, last, pieces: Vec::new() },
        };
        if incoming.last == last && install.offset as usize == incoming.pieces.len() {
            incoming.pieces.extend_from_slice(&install.pieces);
            if install.done {
                self.install(Snapshot { last, pieces: Shared::from(incoming.pieces) }, taking, ctx);
                return Outcome::Match(last.index);
            }
        }
        let (last, received) = (incoming.last, incoming.pieces.len() as u32);
        self.incoming = Some(incoming);
        Outcome::Partial { last, received }
    }

    fn install(&mut self, snapshot: Snapshot<PieceOf<S>>, taking: SnapshotAction, ctx: &mut Ctx<'_, Self>) {
        let last = snapshot.last;
        self.machine = Machine::restore(&snapshot);
        if taking == SnapshotAction::Prefix {
            self.log.compact(last);
            self.membership.compact(last.index);
        } else {
            self.log.restart(last);
            self.membership.restart(self.machine.configuration());
        }
        self.commit = last.index;
        self.snapshot = Some(snapshot);
        self.replace_journal(ctx);
        ctx.reached(milestones::SNAPSHOT_INSTALLED);
    }

    pub(super) fn replace_journal(&self, ctx: &mut Ctx<'_, Self>) {
        ctx.compact(journal_of(self.term, self.vote, self.rejoined, self.snapshot.as_ref(), &self.log));
    }

    /// Sends a follower the next chunk of a snapshot: the log no longer has the entries that it
    /// lacks.
    #[inline(never)]
    pub(super) fn send_chunk(&mut self, to: NodeId, ctx: &mut Ctx<'_, Self>) {
        let Role::Leader(leader) = &mut self.role else { return };
        let snapshot = self.snapshot.as_ref().expect("a log that does not begin at 1 begins behind a snapshot");
        let outgoing = leader.outgoing.get_or_insert_with(to, || Outgoing {
            snapshot: snapshot.clone(),
            received: 0,
            has_late_reply: false,
        });
        if outgoing.received == 0 && !outgoing.has_late_reply && outgoing.snapshot.last != snapshot.last {
            outgoing.snapshot = snapshot.clone(); // Nothing of the old one has arrived.
        }
        let (last, rest) = (outgoing.snapshot.last, outgoing.rest());
        let size = self.config.snapshot_every.chunk_size(self.config.chunk, outgoing.snapshot.pieces.len());
        let chunk = &rest[..ctx.batch_len(rest.iter().take(size))];
        let install = InstallSnapshot {
            term: self.term,
            last,
            offset: outgoing.received,
            pieces: Shared::from(chunk),
            done: chunk.len() == rest.len(),
            round: leader.round,
        };
        let peer = &mut leader.peers[to.index()];
        peer.on_chunk_sent(last.index);
        if peer.admit_chunk(last.index, install.offset) {
            ctx.send(to, Msg::InstallSnapshot(install));
        }
    }
}
