//! Merkle trees (Dynamo §4.7): two nodes find the keys on which they differ by comparing few
//! hashes.
//!
//! A leaf holds the keys of one segment of the ring, and the hash of a branch covers everything
//! below it. If two hashes are equal, there is nothing to look for below. If they differ, the nodes
//! compare the branches below.

use serde::Serialize;
use shaketable_protocols::quorum_store::placement::Point;
use shaketable_sim::base::id::Key;
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::sorted::Map;

use super::rules::Rules;

/// Number of branches below a branch, as a power of two.
const BITS: u32 = 3;

/// Number of levels below the root. The branches of the lowest level are the leaves.
const DEPTH: u32 = 3;

/// A branch, by its level below the root and its index in that level. On the lowest level, it is a
/// leaf.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize)]
pub struct Branch {
    level: u32,
    place: u32,
}

impl Branch {
    /// The root.
    pub const ROOT: Branch = Branch { level: 0, place: 0 };

    /// Returns whether it is a leaf, which holds keys and no branches.
    pub fn is_leaf(self) -> bool {
        self.level == DEPTH
    }

    /// Returns the branches directly below, in order. A leaf has none.
    pub fn below(self) -> impl Iterator<Item = Branch> {
        let count = if self.is_leaf() { 0 } else { 1 << BITS };
        (0..count).map(move |index| Branch { level: self.level + 1, place: (self.place << BITS) + index })
    }

    /// Returns the leaf of a key.
    pub fn of(key: Key) -> Branch {
        let point = Point::of(key.index() as u64).place();
        Branch { level: DEPTH, place: (point >> (u64::BITS - DEPTH * BITS)) as u32 }
    }

    /// Returns the branches above a key, from the root to its leaf.
    pub fn path(key: Key) -> impl Iterator<Item = Branch> {
        let leaf = Branch::of(key);
        (0..=DEPTH).map(move |level| Branch { level, place: leaf.place >> ((DEPTH - level) * BITS) })
    }

    fn above(self) -> Option<Branch> {
        let level = self.level.checked_sub(1)?;
        Some(Branch { level, place: self.place >> BITS })
    }
}

/// The Merkle tree of a set of keys.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Tree {
    /// The hash of each key, leaf by leaf and in order.
    keys: Map<(Branch, Key), u64>,
    /// The hash of each branch that has keys below it. All others have the hash 0.
    branches: Map<Branch, u64>,
}

impl Tree {
    /// Builds the tree of these keys and their hashes.
    pub fn new(keys: impl IntoIterator<Item = (Key, u64)>, rules: &dyn Rules) -> Tree {
        let mut keys: Vec<_> = keys.into_iter().map(|(key, hash)| ((Branch::of(key), key), hash)).collect();
        keys.compact_sort();
        let leaves = keys.iter().map(|((leaf, _), _)| *leaf).collect();
        let mut tree = Tree { keys: keys.into_iter().collect(), branches: Map::new() };
        tree.hash_again(leaves, rules);
        tree
    }

    /// Changes the hashes of keys, and removes the keys whose new hash is `None`.
    pub fn update(&mut self, changed: impl IntoIterator<Item = (Key, Option<u64>)>, rules: &dyn Rules) {
        let mut leaves = Vec::new();
        for (key, hash) in changed {
            let leaf = Branch::of(key);
            match hash {
                Some(hash) => self.keys.insert((leaf, key), hash),
                None => self.keys.remove(&(leaf, key)),
            };
            leaves.push(leaf);
        }
        self.hash_again(leaves, rules);
    }

    /// Updates the hashes of these leaves and of all branches above them.
    fn hash_again(&mut self, leaves: Vec<Branch>, rules: &dyn Rules) {
        let mut changed = leaves;
        while !changed.is_empty() {
            changed.compact_sort();
            changed.dedup();
            for &branch in &changed {
                let keys = self.keys.range((branch, Key::at(0))..).take_while(|((leaf, _), _)| *leaf == branch);
                let below: Vec<u64> = keys.map(|(_, hash)| *hash).collect();
                if !below.is_empty() {
                    self.branches.insert(branch, rules.branch(&below));
                } else if self.has_children(branch) {
                    self.branches.insert(branch, rules.branch(&self.below(branch)));
                } else {
                    self.branches.remove(&branch);
                }
            }
            changed = changed.iter().filter_map(|branch| branch.above()).collect();
        }
    }

    fn has_children(&self, branch: Branch) -> bool {
        let next = branch.below().next().and_then(|first| self.branches.range(first..).next());
        next.is_some_and(|(next, _)| next.above() == Some(branch))
    }

    /// Returns the hash of everything below a branch.
    pub fn hash(&self, branch: Branch) -> u64 {
        self.branches.get(&branch).copied().unwrap_or(0)
    }

    /// Returns the hashes of the branches directly below one, in order.
    pub fn below(&self, branch: Branch) -> Vec<u64> {
        let Some(first) = branch.below().next() else { return Vec::new() };
        let mut known = self.branches.range(first..).peekable();
        branch.below().map(|below| known.next_if(|(next, _)| **next == below).map_or(0, |(_, hash)| *hash)).collect()
    }

    /// Returns the branches directly below one whose hashes differ from those of another tree.
    pub fn differing(&self, branch: Branch, theirs: &[u64]) -> Vec<Branch> {
        let differs = |(below, &theirs): (Branch, &u64)| (self.hash(below) != theirs).then_some(below);
        branch.below().zip(theirs).filter_map(differs).collect()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use shaketable_sim::base::rng::Seed;

    use super::super::rules::Paper;
    use super::*;

    /// Returns all leaves on which two trees differ, and the number of messages that it takes to
    /// find them. As two nodes do, each in turn compares the hashes that the other sends.
    fn descend(one: &Tree, other: &Tree) -> (BTreeSet<Branch>, usize) {
        let (mut leaves, mut messages) = (BTreeSet::new(), 0);
        let mut open = vec![(Branch::ROOT, one, other)];
        while let Some((branch, sender, receiver)) = open.pop() {
            messages += 1;
            for below in receiver.differing(branch, &sender.below(branch)) {
                match below.is_leaf() {
                    true => _ = leaves.insert(below),
                    false => open.push((below, receiver, sender)),
                }
            }
        }
        (leaves, messages)
    }

    #[test]
    fn two_nodes_find_exactly_the_leaves_of_the_keys_that_they_differ_on() {
        for seed in 0..200 {
            let mut rng = Seed(seed).stream("trees");
            let keys = rng.between(0, 300) as usize;
            let one: BTreeMap<Key, u64> = (0..keys).map(|key| (Key::at(key), rng.next())).collect();
            let mut other = one.clone();
            let mut expected = BTreeSet::new();
            for _ in 0..rng.below(6) {
                let key = Key::at(rng.below(310) as usize);
                match rng.below(3) {
                    0 => _ = other.remove(&key),
                    _ => _ = other.insert(key, rng.next()),
                }
                expected.insert(key);
            }
            expected.retain(|key| one.get(key) != other.get(key));
            let tree = |keys: &BTreeMap<Key, u64>| Tree::new(keys.iter().map(|(&key, &hash)| (key, hash)), &Paper);
            let (leaves, messages) = descend(&tree(&one), &tree(&other));
            assert_eq!(leaves, expected.iter().map(|&key| Branch::of(key)).collect(), "seed {seed}");
            assert!(messages <= 1 + expected.len() * (DEPTH as usize - 1), "seed {seed}: {messages} messages");
            assert_eq!(one == other, tree(&one) == tree(&other), "seed {seed}: equal trees, equal keys");
            let mut updated = tree(&one);
            updated.update(expected.iter().map(|key| (*key, other.get(key).copied())), &Paper);
            assert_eq!(updated, tree(&other), "seed {seed}: an update gives the tree that a new start gives");
        }
    }
}
