//! Builds sorted-vector maps and sets from unordered input in O(n log n).
//!
//! `collect()` inserts into them one entry at a time, which is quadratic. Collecting into a B-tree
//! instead would compile a tree and a sort for each entry type.

use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::sorted::{Map, Set};

pub trait CollectSorted: Iterator + Sized {
    /// Collects entries into a map. If a key repeats, its last value wins.
    fn collect_map<K: Ord, V>(self) -> Map<K, V>
    where
        Self: Iterator<Item = (K, V)>,
    {
        let mut entries: Vec<(K, V)> = self.collect();
        entries.compact_sort_by(|a, b| a.0.cmp(&b.0));
        Map::from_iter(entries)
    }

    /// Collects values into a set.
    fn collect_set(self) -> Set<Self::Item>
    where
        Self::Item: Ord,
    {
        let mut values: Vec<Self::Item> = self.collect();
        values.compact_sort();
        Set::from_iter(values)
    }
}

impl<I: Iterator> CollectSorted for I {}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    #[test]
    fn matches_a_b_tree() {
        let entries = (0..100).map(|index| (index * 7 % 13, index));
        let tree: BTreeMap<_, _> = entries.clone().collect();
        assert!(entries.clone().collect_map().iter().eq(&tree));
        assert!(entries.map(|(key, _)| key).collect_set().iter().eq(tree.keys()));
    }
}
