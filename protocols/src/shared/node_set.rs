//! A set of nodes that is looked at for every message. Nodes are numbered from 0, so it is a set of
//! bits, and the first 128 need no allocation.

use std::fmt;

use shaketable_sim::base::id::NodeId;

#[derive(Clone, Eq, Default)]
pub struct NodeSet {
    low: u128,
    /// The nodes from 128 on. Invariant: the last word is not 0.
    high: Vec<u128>,
}

const WORD: usize = u128::BITS as usize;

impl NodeSet {
    /// Adds a node. Returns whether it was new.
    pub fn insert(&mut self, node: NodeId) -> bool {
        let (word, bit) = (node.index() / WORD, 1 << (node.index() % WORD));
        if word > self.high.len() {
            self.high.resize(word, 0);
        }
        let word = if word == 0 { &mut self.low } else { &mut self.high[word - 1] };
        let new = *word & bit == 0;
        *word |= bit;
        new
    }

    pub fn remove(&mut self, node: NodeId) {
        let (word, bit) = (node.index() / WORD, 1 << (node.index() % WORD));
        if word == 0 {
            self.low &= !bit;
        } else if let Some(word) = self.high.get_mut(word - 1) {
            *word &= !bit;
            while self.high.last() == Some(&0) {
                self.high.pop();
            }
        }
    }

    #[inline]
    pub fn contains(&self, node: NodeId) -> bool {
        let (word, bit) = (node.index() / WORD, 1 << (node.index() % WORD));
        let word = if word == 0 { self.low } else { self.high.get(word - 1).copied().unwrap_or(0) };
        word & bit != 0
    }

    pub fn len(&self) -> usize {
        let ones = |word: &u128| word.count_ones() as usize;
        ones(&self.low) + self.high.iter().map(ones).sum::<usize>()
    }

    /// The nodes in their order.
    pub(crate) fn iter(&self) -> impl Iterator<Item = NodeId> + '_ {
        NodeId::all(WORD * (1 + self.high.len())).filter(|&node| self.contains(node))
    }
}

impl PartialEq for NodeSet {
    #[inline]
    fn eq(&self, other: &Self) -> bool {
        self.low == other.low
            && self.high.len() == other.high.len()
            && (self.high.is_empty() || self.high == other.high)
    }
}

impl FromIterator<NodeId> for NodeSet {
    fn from_iter<I: IntoIterator<Item = NodeId>>(nodes: I) -> Self {
        let mut set = NodeSet::default();
        for node in nodes {
            set.insert(node);
        }
        set
    }
}

impl fmt::Debug for NodeSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.iter()).finish()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use shaketable_sim::base::rng::Seed;

    use super::*;

    #[test]
    fn it_is_a_sorted_set_of_nodes() {
        let mut rng = Seed(1).stream("nodes");
        let (mut set, mut twin) = (NodeSet::default(), BTreeSet::new());
        for step in 0..20_000 {
            let node = NodeId::at(rng.below(300) as usize);
            if rng.below(500) < 200 + 100 * (step / 5_000) {
                assert_eq!(set.insert(node), twin.insert(node));
            } else {
                set.remove(node);
                twin.remove(&node);
            }
            assert_eq!((set.contains(node), set.len()), (twin.contains(&node), twin.len()));
            if step % 100 == 0 {
                assert_eq!(format!("{set:?}"), format!("{twin:?}"));
                assert_eq!(set, twin.iter().copied().collect(), "equal sets have equal words");
            }
        }
        twin.iter().for_each(|&node| set.remove(node));
        assert_eq!(set, NodeSet::default());
    }
}
