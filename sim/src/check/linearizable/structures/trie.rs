//! A trie whose nodes are numbered so that each comes after its parent.

use std::collections::BTreeMap;

/// The node of the empty sequence.
pub(super) const ROOT: u32 = 0;

/// A set of sequences with all their prefixes.
pub(super) struct Trie {
    /// The parent and the last item of each node.
    nodes: Vec<(u32, u64)>,
    /// The children that do not directly follow their parents.
    branches: BTreeMap<(u32, u64), u32>,
}

impl Trie {
    pub(super) fn new() -> Trie {
        Trie { nodes: vec![(ROOT, 0)], branches: BTreeMap::new() }
    }

    pub(super) fn len(&self) -> usize {
        self.nodes.len()
    }

    /// Returns the parent and the last item of a node, unless it is the root.
    pub(super) fn parent(&self, node: u32) -> Option<(u32, u64)> {
        (node != ROOT).then(|| self.nodes[node as usize])
    }

    #[inline]
    pub(super) fn child(&self, node: u32, item: u64) -> Option<u32> {
        if self.nodes.get(node as usize + 1) == Some(&(node, item)) {
            return Some(node + 1);
        }
        self.branches.get(&(node, item)).copied()
    }

    /// Adds a sequence, and returns its node.
    pub(super) fn insert(&mut self, items: impl Iterator<Item = u64>) -> u32 {
        let mut node = ROOT;
        for item in items {
            node = self.child(node, item).unwrap_or_else(|| {
                let child = self.nodes.len() as u32;
                self.nodes.push((node, item));
                if child != node + 1 {
                    self.branches.insert((node, item), child);
                }
                child
            });
        }
        node
    }

    /// Returns the range of each node's subtree in a preorder traversal.
    pub(super) fn subtrees(&self) -> Vec<(u32, u32)> {
        let mut sizes = vec![1; self.len()];
        for (node, &(parent, _)) in self.nodes.iter().enumerate().skip(1).rev() {
            sizes[parent as usize] += sizes[node];
        }
        // Each range grows to its full size as the children are added.
        let mut ranges = vec![(0, 1); self.len()];
        for (node, &(parent, _)) in self.nodes.iter().enumerate().skip(1) {
            let begin = ranges[parent as usize].1;
            ranges[parent as usize].1 += sizes[node];
            ranges[node] = (begin, begin + 1);
        }
        ranges
    }
}
