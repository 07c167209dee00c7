//! Sorted-vector maps and sets, for a few entries or for keys that arrive in order.
//!
//! - They order, compare, hash and serialise as [`BTreeMap`] and [`BTreeSet`] do.
//! - Inserting a new key moves all entries behind it. So a map that grows with a run and whose keys
//!   arrive in any order should be a tree.
//! - For everything else they are faster, and need a tenth of the code that a tree needs for each
//!   pair of types.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Debug};
use std::hash::{Hash, Hasher};
use std::ops::{Bound, Index, RangeBounds};

use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// A map from `K` to `V`, in the order of its keys.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Map<K, V>(Vec<(K, V)>);

impl<K: Ord, V> Map<K, V> {
    /// Creates an empty map.
    pub const fn new() -> Self {
        Map(Vec::new())
    }

    /// Returns the number of entries.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Returns whether there are no entries.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the index of a key, or the index where it belongs. It is usually at or near the end.
    fn find(&self, key: &K) -> Result<usize, usize> {
        let Some(((last, _), earlier)) = self.0.split_last() else { return Err(0) };
        match last.cmp(key) {
            Ordering::Less => Err(self.0.len()),
            Ordering::Equal => Ok(earlier.len()),
            Ordering::Greater => Self::search(earlier, key),
        }
    }

    #[inline(never)]
    fn search(entries: &[(K, V)], key: &K) -> Result<usize, usize> {
        let len = entries.len();
        let start = if len > 32 && entries[len - 8].0 <= *key { len - 8 } else { 0 };
        let index = start + entries[start..].partition_point(|(known, _)| known < key);
        if entries.get(index).is_some_and(|(known, _)| known.cmp(key).is_eq()) { Ok(index) } else { Err(index) }
    }

    /// Returns the value of a key.
    pub fn get(&self, key: &K) -> Option<&V> {
        self.find(key).ok().map(|place| &self.0[place].1)
    }

    /// Returns the value of a key, to be changed.
    pub fn get_mut(&mut self, key: &K) -> Option<&mut V> {
        self.find(key).ok().map(|place| &mut self.0[place].1)
    }

    /// Returns whether the map has this key.
    pub fn contains_key(&self, key: &K) -> bool {
        self.find(key).is_ok()
    }

    /// Sets the value of a key, and returns the one before.
    pub fn insert(&mut self, key: K, value: V) -> Option<V> {
        match self.find(&key) {
            Ok(place) => Some(std::mem::replace(&mut self.0[place].1, value)),
            Err(place) => {
                self.0.insert(place, (key, value));
                None
            }
        }
    }

    /// Returns the value of a key, after inserting that of `new` if there was none.
    pub fn get_or_insert_with(&mut self, key: K, new: impl FnOnce() -> V) -> &mut V {
        let place = self.find(&key).unwrap_or_else(|place| {
            self.0.insert(place, (key, new()));
            place
        });
        &mut self.0[place].1
    }

    /// Returns the value of a key, after inserting the default if there was none.
    pub fn get_or_default(&mut self, key: K) -> &mut V
    where
        V: Default,
    {
        self.get_or_insert_with(key, V::default)
    }

    /// Removes a key. Returns its value.
    pub fn remove(&mut self, key: &K) -> Option<V> {
        self.find(key).ok().map(|place| self.0.remove(place).1)
    }

    /// Removes all entries.
    pub fn clear(&mut self) {
        self.0.clear();
    }

    /// Keeps only the entries for which `keep` returns `true`.
    pub fn retain(&mut self, mut keep: impl FnMut(&K, &mut V) -> bool) {
        self.0.retain_mut(|(key, value)| keep(key, value));
    }

    /// Returns the last entry.
    pub fn last_key_value(&self) -> Option<(&K, &V)> {
        self.0.last().map(|(key, value)| (key, value))
    }

    /// Returns all entries, in order.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = (&K, &V)> + ExactSizeIterator + Clone {
        self.0.iter().map(|(key, value)| (key, value))
    }

    /// Returns all entries, in order, with values to be changed.
    pub fn iter_mut(&mut self) -> impl DoubleEndedIterator<Item = (&K, &mut V)> {
        self.0.iter_mut().map(|(key, value)| (&*key, value))
    }

    /// Returns the entries whose keys are within these bounds, in order.
    pub fn range(&self, keys: impl RangeBounds<K>) -> impl DoubleEndedIterator<Item = (&K, &V)> + Clone {
        let place = |key: &K| self.find(key).unwrap_or_else(|place| place);
        let behind = |key: &K| self.find(key).map_or_else(|place| place, |place| place + 1);
        let first = match keys.start_bound() {
            Bound::Included(key) => place(key),
            Bound::Excluded(key) => behind(key),
            Bound::Unbounded => 0,
        };
        let end = match keys.end_bound() {
            Bound::Included(key) => behind(key),
            Bound::Excluded(key) => place(key),
            Bound::Unbounded => self.0.len(),
        };
        self.0[first..end.max(first)].iter().map(|(key, value)| (key, value))
    }

    /// Returns all keys, in order.
    pub fn keys(&self) -> impl DoubleEndedIterator<Item = &K> + ExactSizeIterator + Clone {
        self.0.iter().map(|(key, _)| key)
    }

    /// Returns all values, in the order of their keys.
    pub fn values(&self) -> impl DoubleEndedIterator<Item = &V> + ExactSizeIterator + Clone {
        self.0.iter().map(|(_, value)| value)
    }

    /// Returns all values, in the order of their keys, to be changed.
    pub fn values_mut(&mut self) -> impl DoubleEndedIterator<Item = &mut V> {
        self.0.iter_mut().map(|(_, value)| value)
    }

    /// Returns all values, in the order of their keys.
    pub fn into_values(self) -> impl DoubleEndedIterator<Item = V> {
        self.0.into_iter().map(|(_, value)| value)
    }
}

impl<K, V> Default for Map<K, V> {
    fn default() -> Self {
        Map(Vec::new())
    }
}

impl<K: Debug, V: Debug> Debug for Map<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.0.iter().map(|(key, value)| (key, value))).finish()
    }
}

impl<K: Hash, V: Hash> Hash for Map<K, V> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.0.hash(state);
    }
}

impl<K: Serialize, V: Serialize> Serialize for Map<K, V> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.0.iter().map(|(key, value)| (key, value)))
    }
}

impl<'de, K: Ord + Deserialize<'de>, V: Deserialize<'de>> Deserialize<'de> for Map<K, V> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Ok(Map(BTreeMap::deserialize(deserializer)?.into_iter().collect()))
    }
}

impl<K, V> IntoIterator for Map<K, V> {
    type Item = (K, V);
    type IntoIter = std::vec::IntoIter<(K, V)>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.into_iter()
    }
}

impl<K: Ord, V> Index<&K> for Map<K, V> {
    type Output = V;

    fn index(&self, key: &K) -> &V {
        self.get(key).expect("a key that is in the map")
    }
}

impl<K: Ord, V> FromIterator<(K, V)> for Map<K, V> {
    /// Of several entries with one key, the last wins.
    fn from_iter<I: IntoIterator<Item = (K, V)>>(entries: I) -> Self {
        let mut map = Map::new();
        map.extend(entries);
        map
    }
}

impl<K: Ord, V> Extend<(K, V)> for Map<K, V> {
    fn extend<I: IntoIterator<Item = (K, V)>>(&mut self, entries: I) {
        for (key, value) in entries {
            self.insert(key, value);
        }
    }
}

/// A set of values, in their order.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Set<T>(Map<T, ()>);

impl<T: Ord> Set<T> {
    /// Creates an empty set.
    pub const fn new() -> Self {
        Set(Map::new())
    }

    /// Returns the number of values.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Returns whether there are no values.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns whether a value is in the set.
    pub fn contains(&self, value: &T) -> bool {
        self.0.contains_key(value)
    }

    /// Adds a value. Returns whether it is new.
    pub fn insert(&mut self, value: T) -> bool {
        self.0.insert(value, ()).is_none()
    }

    /// Removes a value. Returns whether it was there.
    pub fn remove(&mut self, value: &T) -> bool {
        self.0.remove(value).is_some()
    }

    /// Removes all values.
    pub fn clear(&mut self) {
        self.0.clear();
    }

    /// Keeps only the values for which `keep` returns `true`.
    pub fn retain(&mut self, mut keep: impl FnMut(&T) -> bool) {
        self.0.retain(|value, ()| keep(value));
    }

    /// Returns all values, in order.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = &T> + ExactSizeIterator + Clone {
        self.0.keys()
    }
}

impl<T> Default for Set<T> {
    fn default() -> Self {
        Set(Map::default())
    }
}

impl<T: Debug> Debug for Set<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.0.0.iter().map(|(value, ())| value)).finish()
    }
}

impl<T: Serialize> Serialize for Set<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.0.0.iter().map(|(value, ())| value))
    }
}

impl<'de, T: Ord + Deserialize<'de>> Deserialize<'de> for Set<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Ok(BTreeSet::deserialize(deserializer)?.into_iter().collect())
    }
}

impl<T: Ord> FromIterator<T> for Set<T> {
    fn from_iter<I: IntoIterator<Item = T>>(values: I) -> Self {
        let mut set = Set::new();
        set.extend(values);
        set
    }
}

impl<T: Ord> Extend<T> for Set<T> {
    fn extend<I: IntoIterator<Item = T>>(&mut self, values: I) {
        for value in values {
            self.insert(value);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use super::*;
    use crate::base::digest::digest_of;
    use crate::base::rng::Seed;

    #[test]
    fn it_does_what_a_tree_does() {
        let mut rng = Seed(1).stream("sorted");
        let (mut map, mut twin) = (Map::new(), BTreeMap::new());
        for step in 0..20_000_u64 {
            let (key, from) = (rng.below(40), rng.below(40));
            match rng.below(9) {
                0..3 => assert_eq!(map.insert(key, step), twin.insert(key, step)),
                3 | 4 => assert_eq!(map.remove(&key), twin.remove(&key)),
                5 => {
                    *map.get_or_default(key) += 1;
                    *twin.entry(key).or_default() += 1;
                }
                6 => assert_eq!(map.get_mut(&key), twin.get_mut(&key)),
                7 if step % 50 == 0 => {
                    map.retain(|key, value| (*key + *value) % 3 != 0);
                    twin.retain(|key, value| (*key + *value) % 3 != 0);
                }
                _ => assert_eq!(map.get(&key), twin.get(&key)),
            }
            assert!(map.iter().eq(&twin), "{map:?} is not {twin:?}");
            assert!(map.range(from..=from + 7).eq(twin.range(from..=from + 7)));
            assert_eq!(map.last_key_value(), twin.last_key_value());
        }
        assert_eq!(digest_of(&map), digest_of(&twin), "digests of runs must not depend on which of them it is");
        assert_eq!(serde_json::to_string(&map).unwrap(), serde_json::to_string(&twin).unwrap());
        assert_eq!(format!("{map:?}"), format!("{twin:?}"));
        assert_eq!(map, twin.into_iter().rev().collect());
    }

    #[test]
    fn a_set_does_what_a_tree_does() {
        let mut rng = Seed(1).stream("sorted");
        let (mut set, mut twin) = (Set::new(), BTreeSet::new());
        for step in 0..2_000 {
            let value = rng.below(40);
            match rng.below(5) {
                0 | 1 => assert_eq!(set.insert(value), twin.insert(value)),
                2 | 3 => assert_eq!(set.remove(&value), twin.remove(&value)),
                _ if step % 50 == 0 => {
                    set.retain(|value| value % 3 != 0);
                    twin.retain(|value| value % 3 != 0);
                }
                _ => assert_eq!(set.contains(&value), twin.contains(&value)),
            }
            assert!(set.iter().eq(&twin), "{set:?} is not {twin:?}");
            assert_eq!((set.len(), set.is_empty()), (twin.len(), twin.is_empty()));
        }
        assert_eq!(digest_of(&set), digest_of(&twin), "digests of runs must not depend on which of them it is");
        assert_eq!(serde_json::to_string(&set).unwrap(), serde_json::to_string(&twin).unwrap());
        assert_eq!(format!("{set:?}"), format!("{twin:?}"));
        assert_eq!(set, twin.into_iter().rev().collect());
    }
}
