//! A map with two-part keys, for long sequences that grow at their ends: the versions of each key,
//! or the operations of each client. It is faster there than a B-tree, and far less code.

use shaketable_sim::base::sorted::Map;

#[derive(Clone, Debug)]
pub struct NestedMap<G, K, V>(Map<G, Map<K, V>>);

impl<G, K, V> Default for NestedMap<G, K, V> {
    fn default() -> Self {
        NestedMap(Map::default())
    }
}

impl<G: Ord + Copy, K: Ord + Copy, V> NestedMap<G, K, V> {
    pub fn is_empty(&self) -> bool {
        self.0.values().all(Map::is_empty)
    }

    pub fn get(&self, (group, key): &(G, K)) -> Option<&V> {
        self.0.get(group)?.get(key)
    }

    pub fn get_mut(&mut self, (group, key): &(G, K)) -> Option<&mut V> {
        self.0.get_mut(group)?.get_mut(key)
    }

    pub fn get_or_insert_with(&mut self, (group, key): (G, K), new: impl FnOnce() -> V) -> &mut V {
        self.0.get_or_default(group).get_or_insert_with(key, new)
    }

    pub fn insert(&mut self, (group, key): (G, K), value: V) -> Option<V> {
        self.0.get_or_default(group).insert(key, value)
    }

    pub fn remove(&mut self, (group, key): &(G, K)) -> Option<V> {
        self.0.get_mut(group)?.remove(key)
    }

    pub fn group(&self, group: G) -> Option<&Map<K, V>> {
        self.0.get(&group)
    }

    /// Returns all entries in key order.
    pub fn iter(&self) -> impl Iterator<Item = ((G, K), &V)> {
        self.0.iter().flat_map(|(&group, map)| map.iter().map(move |(&key, value)| ((group, key), value)))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use shaketable_sim::base::rng::Seed;

    use super::*;

    #[test]
    fn matches_a_btree_map() {
        let (mut map, mut reference, mut rng) = (NestedMap::default(), BTreeMap::new(), Seed(1).stream("map"));
        for value in 0..5_000 {
            let key = (rng.below(4), rng.below(100));
            assert_eq!(map.get(&key), reference.get(&key));
            match rng.below(3) {
                0 => assert_eq!(map.remove(&key), reference.remove(&key)),
                1 => assert_eq!(map.insert(key, value), reference.insert(key, value)),
                _ => assert_eq!(map.get_or_insert_with(key, || value), reference.entry(key).or_insert(value)),
            }
        }
        assert!(map.iter().eq(reference.iter().map(|(&key, value)| (key, value))));
    }
}
