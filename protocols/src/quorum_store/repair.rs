//! Anti-entropy: nodes compare their versions in pairs, and the one with the newer version of a key
//! brings it to all replicas of the key (Dynamo §4.7).
//!
//! Dynamo compares trees of hashes, since it compares millions of keys. Here two nodes compare one
//! hash over all keys that they share, and if it differs, their tags. A version is distributed as
//! in a read's write-back: in the attempt that proposed it or, if that was overtaken, in another.

use shaketable_sim::base::digest::digest_of;
use shaketable_sim::base::id::{Key, NodeId};
use shaketable_sim::base::sorted::Map;
use shaketable_sim::node::Ctx;
use shaketable_sim::spec::Spec;

use super::Store;
use super::envelope::Envelope;
use super::types::{Ballot, Msg, Tag, Timer};

/// Up to this many tags answer every difference. While writes keep the hashes different, a longer
/// list is sent less often: each comparison pays for some further tags.
const FREE_TAGS: usize = 64;
const TAGS_PER_COMPARISON: usize = 8;

impl<S: Spec> Store<S> {
    /// Sets the timer for the next comparison.
    pub(super) fn await_comparison<N: Envelope<S>>(&self, ctx: &mut Ctx<'_, N>) {
        if ctx.nodes() > 1 {
            let wait = ctx.rng().span(self.config.compare);
            ctx.set_timer(Timer::Compare.into(), wait);
        }
    }

    /// Compares versions with the next of the other nodes, in turn.
    pub(super) fn compare<N: Envelope<S>>(&mut self, ctx: &mut Ctx<'_, N>) {
        let peers: Vec<NodeId> = ctx.peers().collect();
        let peer = peers[self.comparisons % peers.len()];
        self.comparisons += 1;
        let digest = self.shared(ctx.me(), peer).digest();
        // Versions must be durable before another node hears of them.
        ctx.after_sync(|ctx| ctx.send(peer, N::message(Msg::Compare { digest }, self.stamp())));
        self.await_comparison(ctx);
    }

    pub(super) fn on_compare<N: Envelope<S>>(&mut self, from: NodeId, digest: u64, ctx: &mut Ctx<'_, N>) {
        let shared = self.shared(ctx.me(), from);
        if shared.must_send_tags(digest) && ctx.backlog(from) == 0 {
            shared.credit = 0;
            let newest = shared.newest.clone();
            ctx.after_sync(|ctx| ctx.send(from, N::message(Msg::Differs { newest }, self.stamp())));
        }
    }

    pub(super) fn on_differs<N: Envelope<S>>(
        &mut self,
        from: NodeId,
        mut theirs: &[(Key, Tag, Ballot)],
        ctx: &mut Ctx<'_, N>,
    ) {
        let mut newer = Vec::new();
        // Both lists are sorted by key, so one pass over each is enough.
        for own in &self.shared(ctx.me(), from).newest {
            if let [same, rest @ ..] = theirs
                && same == own
            {
                theirs = rest;
                continue;
            }
            while theirs.first().is_some_and(|known| known.0 < own.0) {
                theirs = &theirs[1..];
            }
            if theirs.first().is_none_or(|known| known.0 != own.0 || known < own) {
                newer.push(own.0);
            }
        }
        newer.reverse();
        self.unrepaired = newer;
        self.continue_repairs(ctx);
    }

    /// Repairs the next batch of keys. If that leaves some, they wait until it has finished.
    pub(super) fn continue_repairs<N: Envelope<S>>(&mut self, ctx: &mut Ctx<'_, N>) {
        let newest = |key: &Key| self.replica.as_ref().and_then(|replica| replica.newest(*key));
        let count = ctx.batch_len(self.unrepaired.iter().rev().map(newest));
        if (count < self.unrepaired.len() || ctx.has_backlog()) && self.is_repairing() {
            return;
        }
        for key in self.unrepaired.split_off(self.unrepaired.len() - count).into_iter().rev() {
            if let Some(proposal) = self.replica.as_ref().and_then(|replica| replica.newest(key)).cloned() {
                self.spread(key, proposal, ctx);
            }
        }
    }

    /// Returns this node's versions of the keys that both nodes keep.
    fn shared(&mut self, me: NodeId, peer: NodeId) -> &mut SharedKeys {
        let Summaries { changes, peers, empty } = &mut self.summaries;
        if let Some(replica) = &self.replica {
            let mut keys: Vec<Key> = replica.changes()[*changes..].iter().map(|(key, _)| *key).collect();
            *changes = replica.changes().len();
            keys.sort_unstable();
            keys.dedup();
            for (key, newest) in keys.into_iter().filter_map(|key| Some((key, replica.newest(key)?))) {
                let (tag, ballot, replicas) = (newest.version.tag, newest.ballot, self.ring.of(key));
                let fingerprint = self.config.rules.fingerprint(key, tag, ballot);
                // The transfer supplies the next replicas.
                let replicas = &replicas[..self.config.replicas.min(replicas.len())];
                for &other in replicas.iter().filter(|other| **other != me && replicas.contains(&me)) {
                    peers.get_or_default(other).changed.push(((key, tag, ballot), fingerprint));
                }
            }
        }
        let shared = peers.get_mut(&peer).unwrap_or(empty);
        shared.merge();
        shared
    }
}

/// The versions that a node compares with each peer. Only changed keys are placed and hashed again.
#[derive(Clone, Debug, Default)]
pub(super) struct Summaries {
    /// The number of the replica's changes that they include.
    changes: usize,
    peers: Map<NodeId, SharedKeys>,
    /// Stands for the peers without common keys, which are most of a large ring.
    empty: SharedKeys,
}

#[derive(Clone, Debug, Default)]
struct SharedKeys {
    /// Sorted by key.
    newest: Vec<(Key, Tag, Ballot)>,
    /// Their keys again, which a search reads with fewer cache misses.
    keys: Vec<Key>,
    /// One for each of them.
    fingerprints: Vec<u64>,
    digest: Option<u64>,
    /// The own digest and that of the peer, at its last two comparisons.
    compared: [(u64, u64); 2],
    /// The tags that its comparisons have paid for since they were last sent.
    credit: usize,
    /// Later versions with their fingerprints, in order.
    changed: Vec<((Key, Tag, Ballot), u64)>,
}

impl SharedKeys {
    /// Applies the changes. Each entry moves once, however many keys are new.
    fn merge(&mut self) {
        let mut added = Map::new();
        for (version, fingerprint) in self.changed.drain(..) {
            self.digest = None;
            match self.keys.binary_search(&version.0) {
                Ok(index) => (self.newest[index], self.fingerprints[index]) = (version, fingerprint),
                Err(index) => _ = added.insert(version.0, (index, version, fingerprint)),
            }
        }
        let mut end = self.newest.len();
        self.newest.extend(added.values().map(|(_, version, _)| *version));
        self.keys.extend(added.keys());
        self.fingerprints.resize(self.newest.len(), 0);
        for (earlier, &(index, version, fingerprint)) in added.values().enumerate().rev() {
            self.newest.copy_within(index..end, index + earlier + 1);
            self.keys.copy_within(index..end, index + earlier + 1);
            self.keys[index + earlier] = version.0;
            self.fingerprints.copy_within(index..end, index + earlier + 1);
            (self.newest[index + earlier], self.fingerprints[index + earlier], end) = (version, fingerprint, index);
        }
    }

    /// Takes the peer's digest. A difference needs the tags at once only if these keys are at rest.
    fn must_send_tags(&mut self, theirs: u64) -> bool {
        let own = self.digest();
        let is_at_rest = self.compared == [(own, theirs); 2];
        self.compared = [self.compared[1], (own, theirs)];
        self.credit += TAGS_PER_COMPARISON;
        own != theirs && (is_at_rest || FREE_TAGS + self.credit >= self.newest.len())
    }

    fn digest(&mut self) -> u64 {
        *self.digest.get_or_insert_with(|| digest_of(&self.fingerprints))
    }
}
