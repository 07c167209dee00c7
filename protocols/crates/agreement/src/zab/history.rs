//! What a server stores: its epochs, its log, and the tree that the committed part has made.

use std::collections::VecDeque;
use std::rc::Rc;

use serde::Serialize;
use shaketable_protocols::shared::compaction::chunk_size;
use shaketable_sim::node::Recovered;
use shaketable_sim::node::journal::{self, Lost};

use super::config::Config;
use super::messages::Packet;
use super::tree::Tree;
use super::types::{Epoch, Output, Rank, Txn, Zxid};
use super::{Ctx, milestones};

/// The maximum number of paths that snapshots copy per commit in a long run.
const PATHS_PER_COMMIT: usize = 8;

#[derive(Clone, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Record {
    /// It follows no leader of an earlier epoch.
    Accepted(Epoch),
    /// The records before this one hold the history of this epoch's leader.
    Current(Epoch),
    Proposal(Rc<Txn>),
    /// The proposals after this one are removed.
    Truncated(Zxid),
    /// The tree may have some of the changes up to `ended`, which are all committed.
    Snapshot {
        tree: Rc<Tree>,
        ended: Zxid,
    },
}

const LOST: Lost = Lost { journal: "its journal is lost", record: "a durable record is corrupt" };

/// What a leader has sent before `NewLeader`.
#[derive(Clone, Default)]
pub(super) struct Update {
    pub(super) truncate: Option<Zxid>,
    /// Whether it has sent a snapshot, which is installed already.
    pub(super) snapshot: bool,
    pub(super) diff: Vec<Rc<Txn>>,
}

#[derive(Clone, Default)]
pub(super) struct History {
    pub(super) accepted: Epoch,
    current: Epoch,
    /// The log has the transactions after `base`, in order.
    base: Zxid,
    log: Vec<Rc<Txn>>,
    /// The number of times that transactions were removed from the log.
    pub(super) removals: u64,
    /// The state after all delivered transactions.
    pub(super) tree: Tree,
    /// The delivered transactions after `recent_after`. Snapshots do not shorten this.
    recent: VecDeque<Rc<Txn>>,
    recent_after: Zxid,
    /// The last `Diff` had what follows the first of these, up to the second.
    synchronised: (Zxid, Zxid),
    /// Whether the tree is from a leader's snapshot that is not in the journal.
    unsaved: bool,
    /// The snapshot that is being written.
    partial: Option<Tree>,
    pub(super) outputs: Vec<Output>,
}

impl History {
    /// Reads the journal.
    ///
    /// # Errors
    /// If durable records are lost.
    pub(super) fn recover(
        disk: Recovered<Record>,
        config: &Config,
        ctx: &mut Ctx<'_>,
    ) -> Result<History, &'static str> {
        let (mut history, mut committed) = (History::default(), Zxid::default());
        let torn = journal::replay(disk, &LOST, journal::is_last, |record| {
            match record {
                Record::Accepted(epoch) => history.accepted = epoch,
                Record::Current(epoch) => history.current = epoch,
                Record::Proposal(txn) => history.push(txn),
                Record::Truncated(last) => history.log.truncate(history.place_after(last)),
                Record::Snapshot { tree, ended } => {
                    history.restore(&tree);
                    committed = ended;
                }
            }
            Ok(())
        })?;
        while history.deliver_next(committed, config).is_some() {}
        history.outputs.push(Output::Ready);
        if torn {
            history.rewrite(ctx);
        }
        Ok(history)
    }

    pub(super) fn last(&self) -> Zxid {
        self.log.last().map_or(self.base, |txn| txn.zxid)
    }

    /// Returns the number of transactions before the log, and the log.
    pub(super) fn numbered(&self) -> (u64, &[Rc<Txn>]) {
        (self.tree.count.saturating_sub(self.place_after(self.tree.zxid) as u64), &self.log)
    }

    /// Returns a transaction of the log by its number in the whole history, from 1.
    pub(super) fn at(&self, number: u64) -> Option<&Txn> {
        let (replaced, log) = self.numbered();
        log.get(number.checked_sub(replaced + 1)? as usize).map(|txn| &**txn)
    }

    pub(super) fn rank(&self) -> Rank {
        Rank { epoch: self.current, last: self.last() }
    }

    #[inline(never)]
    fn place_after(&self, zxid: Zxid) -> usize {
        self.log.partition_point(|txn| txn.zxid <= zxid)
    }

    fn push(&mut self, txn: Rc<Txn>) {
        self.outputs.push(Output::Logged { zxid: txn.zxid, after: self.last() });
        self.log.push(txn);
    }

    pub(super) fn append(&mut self, txn: Rc<Txn>, ctx: &mut Ctx<'_>) {
        ctx.write(Record::Proposal(txn.clone()));
        self.push(txn);
    }

    pub(super) fn accept(&mut self, epoch: Epoch, ctx: &mut Ctx<'_>) {
        if epoch > self.accepted {
            self.accepted = epoch;
            ctx.write(Record::Accepted(epoch));
        }
    }

    /// Applies the next transaction of the log and returns it, if it is committed.
    pub(super) fn deliver_next(&mut self, committed: Zxid, config: &Config) -> Option<Rc<Txn>> {
        let txn = self.log.get(self.place_after(self.tree.zxid)).filter(|txn| txn.zxid <= committed)?.clone();
        self.outputs.push(Output::Delivered { txn: txn.clone(), after: self.tree.zxid });
        self.tree.apply(&txn);
        if config.rules.remembers(self.synchronised.0 < txn.zxid && txn.zxid <= self.synchronised.1) {
            self.recent.push_back(txn.clone());
        }
        if self.recent.len() > config.recent
            && let Some(oldest) = self.recent.pop_front()
        {
            self.recent_after = oldest.zxid;
        }
        Some(txn)
    }

    fn restore(&mut self, tree: &Tree) {
        (self.base, self.recent_after, self.tree, self.partial) = (tree.zxid, tree.zxid, tree.clone(), None);
        self.log.clear();
        self.removals += 1;
        self.recent.clear();
    }

    /// Replaces the tree and the log by a leader's snapshot, in memory.
    pub(super) fn install(&mut self, tree: &Tree) {
        self.restore(tree);
        self.unsaved = true;
        self.outputs.push(Output::Ready);
    }

    /// Writes the history of the leader of the accepted epoch, and then that epoch (Zab §IV). In
    /// the other order, a crash could leave a short log with a high epoch, which wins elections.
    pub(super) fn adopt(&mut self, update: Update, config: &Config, ctx: &mut Ctx<'_>) {
        if self.unsaved && config.rules.saves_snapshot(update.snapshot) {
            self.rewrite(ctx);
        }
        if let Some(last) = update.truncate {
            self.log.truncate(self.place_after(last));
            self.removals += 1;
            ctx.write(Record::Truncated(last));
            ctx.reached(milestones::TRUNCATED);
        }
        if let Some(newest) = update.diff.last() {
            self.synchronised = (self.last(), newest.zxid);
            ctx.reached(milestones::DIFF);
        }
        for txn in update.diff {
            self.append(txn, ctx);
        }
        self.current = self.accepted;
        ctx.write(Record::Current(self.current));
    }

    /// Returns the packets that turn a history that ends with `peer` into this one, up to `until`.
    pub(super) fn updates(&self, peer: Zxid, until: Zxid, config: &Config, ctx: &mut Ctx<'_>) -> Vec<Packet> {
        if peer == until {
            return Vec::new();
        }
        let open = &self.log[self.place_after(self.tree.zxid)..self.place_after(until)];
        let mut packets = Vec::new();
        let diff = if let Some((mut common, older)) = self.read_log(peer, config) {
            if !older.is_empty() {
                ctx.reached(milestones::LOG_READ);
            }
            let mut diff = older.to_vec();
            for txn in self.recent.iter().chain(open) {
                if txn.zxid <= peer {
                    common = txn.zxid;
                } else {
                    diff.push(txn.clone());
                }
            }
            if config.rules.truncates(peer, common, until) {
                packets.push(Packet::Truncate(common));
            }
            diff
        } else {
            packets.push(Packet::Snapshot(Rc::new(self.tree.clone())));
            open.to_vec()
        };
        let mut rest = &diff[..];
        while !rest.is_empty() {
            let (batch, later) = rest.split_at(ctx.batch_len(rest));
            packets.push(Packet::Diff(batch.to_vec()));
            rest = later;
        }
        packets
    }

    /// Returns the last transaction before the recent commits that a peer has, and those from there
    /// to the recent commits. `None` if they are too many, or not in the log any more.
    fn read_log(&self, peer: Zxid, config: &Config) -> Option<(Zxid, &[Rc<Txn>])> {
        if peer >= self.recent_after {
            return Some((self.recent_after, &[]));
        }
        if peer < self.base {
            return None;
        }
        let before = |place: usize| self.log[..place].last().map_or(self.base, |txn| txn.zxid);
        let begin = self.place_after(peer);
        let end = self.place_after(self.recent_after).min(begin + config.log_limit);
        config.rules.log_meets_memory(before(end), self.recent_after).then(|| (before(begin), &self.log[begin..end]))
    }

    /// Copies the next piece of a snapshot, if one is due. With the last, it shortens the journal.
    pub(super) fn continue_snapshot(&mut self, config: &Config, ctx: &mut Ctx<'_>) {
        let Tree { zxid, count, .. } = self.tree;
        // In a long run, snapshots keep up with a large tree, at a constant cost per commit.
        let size = if ctx.is_long_run() { self.tree.paths.len() } else { 0 };
        let (every, chunk) = (config.snapshot_every.max(size / PATHS_PER_COMMIT), chunk_size(config.chunk, size));
        if self.partial.is_none() && self.place_after(zxid) >= every {
            self.partial = Some(Tree { zxid, count, ..Tree::default() });
        }
        let Some(mut snapshot) = self.partial.take_if(|partial| partial.copy_more(&self.tree, chunk)) else {
            return;
        };
        if snapshot.zxid != zxid {
            ctx.reached(milestones::FUZZY);
        }
        snapshot.zxid = config.rules.replays_after(snapshot.zxid, zxid);
        snapshot.count = count - (self.place_after(zxid) - self.place_after(snapshot.zxid)) as u64;
        self.compact(snapshot, ctx);
    }

    /// Replaces the journal by what is in memory.
    pub(super) fn rewrite(&mut self, ctx: &mut Ctx<'_>) {
        self.compact(self.tree.clone(), ctx);
    }

    fn compact(&mut self, snapshot: Tree, ctx: &mut Ctx<'_>) {
        self.log.drain(..self.place_after(snapshot.zxid));
        self.removals += 1;
        (self.base, self.unsaved, self.partial) = (snapshot.zxid, false, None);
        let mut records = vec![Record::Snapshot { tree: Rc::new(snapshot), ended: self.tree.zxid }];
        records.extend(self.log.iter().cloned().map(Record::Proposal));
        records.push(Record::Accepted(self.accepted));
        records.push(Record::Current(self.current));
        ctx.compact(records);
    }
}
