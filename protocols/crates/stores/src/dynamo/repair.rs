//! Anti-entropy (Dynamo §4.7): two owners compare Merkle trees of the keys that both own, from the
//! root down to the leaves that differ. For the keys of those leaves, each takes over what it lacks
//! from the other.

use std::rc::Rc;

use shaketable_sim::base::digest::digest_of;
use shaketable_sim::base::id::{Key, NodeId};
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::node::Ctx;
use shaketable_sim::spec::Spec;

use super::membership::Epoch;
use super::merkle::{Branch, Tree};
use super::replica::Replica;
use super::types::{Msg, Timer};
use super::versions::Object;
use super::{Dynamo, milestones};

/// The tree that was last compared with that of another node.
#[derive(Clone, Debug)]
pub(super) struct Compared {
    /// The ring by which it was built.
    epoch: Epoch,
    /// The number of changes that it covers.
    changes: usize,
    tree: Rc<Tree>,
}

impl<S: Spec> Dynamo<S> {
    /// Sets the timer for the next comparison.
    pub(super) fn await_comparison(&self, ctx: &mut Ctx<'_, Self>) {
        if ctx.nodes() > 1 {
            let wait = ctx.rng().span(self.config.compare);
            ctx.set_timer(Timer::Compare, wait);
        }
    }

    /// Compares trees with the next of the other nodes, in turn.
    pub(super) fn compare(&mut self, ctx: &mut Ctx<'_, Self>) {
        let peers: Vec<NodeId> = ctx.peers().collect();
        let peer = peers[self.comparisons % peers.len()];
        self.comparisons += 1;
        let below = self.tree(ctx.me(), peer).below(Branch::ROOT);
        let msg = Msg::Hashes { epoch: self.preferences.epoch(), at: Branch::ROOT, below };
        // Versions must be durable before another node hears of them.
        ctx.after_sync(|ctx| ctx.send(peer, msg));
        self.await_comparison(ctx);
    }

    pub(super) fn on_hashes(
        &mut self,
        from: NodeId,
        epoch: Epoch,
        at: Branch,
        theirs: &[u64],
        ctx: &mut Ctx<'_, Self>,
    ) {
        if !self.agrees(from, epoch, ctx) {
            return; // They would compare other keys.
        }
        if ctx.backlog(from) > 0 {
            return; // The backlog may already contain the missing versions.
        }
        let tree = self.tree(ctx.me(), from);
        let mut answers = Vec::new();
        for at in tree.differing(at, theirs) {
            answers.push(match at.is_leaf() {
                true => Msg::Leaf { epoch, at, objects: self.leaf(ctx.me(), from, at) },
                false => Msg::Hashes { epoch, at, below: tree.below(at) },
            });
        }
        // The next comparison finds the remaining differences.
        answers.truncate(ctx.batch_len(&answers));
        ctx.after_sync(|ctx| answers.into_iter().for_each(|msg| ctx.send(from, msg)));
    }

    pub(super) fn on_leaf(
        &mut self,
        from: NodeId,
        epoch: Epoch,
        at: Branch,
        theirs: &[(Key, Object<S::State>)],
        ctx: &mut Ctx<'_, Self>,
    ) {
        if !self.agrees(from, epoch, ctx) {
            return;
        }
        ctx.reached(milestones::LEAF_DIFFERED);
        self.on_repair(theirs, ctx);
        let mut objects = self.leaf(ctx.me(), from, at);
        objects.retain(|line| !theirs.contains(line));
        if !objects.is_empty() {
            ctx.after_sync(|ctx| ctx.send(from, Msg::Repair { objects }));
        }
    }

    /// Takes over versions of keys that this node owns.
    pub(super) fn on_repair(&mut self, objects: &[(Key, Object<S::State>)], ctx: &mut Ctx<'_, Self>) {
        for (key, object) in objects {
            if self.preferences.owns(ctx.me(), *key) {
                self.keep(*key, object, None, ctx);
            }
        }
    }

    /// Returns the highest branch above a key that has the same hash in the trees which two nodes
    /// compare. They look for no differences below it.
    pub(super) fn alike_above(&self, other: &Dynamo<S>, key: Key) -> Option<Branch> {
        let mine = self.clone().tree(self.me, other.me);
        let theirs = other.clone().tree(other.me, self.me);
        Branch::path(key).find(|branch| mine.hash(*branch) == theirs.hash(*branch))
    }

    /// Returns the tree of the keys that two nodes own: the one that was compared last, with all
    /// changes since.
    fn tree(&mut self, me: NodeId, peer: NodeId) -> Rc<Tree> {
        let (rules, epoch) = (self.config.rules, self.preferences.epoch());
        let fingerprint = |key: Key, object: &Object<S::State>| rules.fingerprint(key, digest_of(object));
        let changes = self.replica.as_ref().map_or(0, |replica| replica.changes().len());
        let known = self.trees.get_mut(&peer).filter(|known| known.epoch == epoch);
        if let (Some(known), Some(replica)) = (known, &self.replica) {
            let mut changed = replica.changes()[known.changes..].to_vec();
            changed.compact_sort();
            changed.dedup();
            changed.retain(|&key| self.preferences.are_owners(&[me, peer], key));
            let hash = |key: Key| (key, replica.owned_object(key).map(|object| fingerprint(key, object)));
            Rc::make_mut(&mut known.tree).update(changed.into_iter().map(hash), rules);
            known.changes = changes;
            return Rc::clone(&known.tree);
        }
        let tree =
            Rc::new(Tree::new(self.shared(me, peer).map(|(key, object)| (key, fingerprint(key, object))), rules));
        self.trees.insert(peer, Compared { epoch, changes, tree: Rc::clone(&tree) });
        tree
    }

    fn leaf(&mut self, me: NodeId, peer: NodeId, leaf: Branch) -> Vec<(Key, Object<S::State>)> {
        let of_leaf = self.shared(me, peer).filter(|&(key, _)| Branch::of(key) == leaf);
        of_leaf.map(|(key, object)| (key, object.clone())).collect()
    }

    /// Returns this node's state of the keys that two nodes own.
    fn shared(&mut self, me: NodeId, peer: NodeId) -> impl Iterator<Item = (Key, &Object<S::State>)> {
        let preferences = &self.preferences;
        let owned = self.replica.iter().flat_map(Replica::owned);
        owned.filter(move |&(key, _)| preferences.are_owners(&[me, peer], key))
    }
}
