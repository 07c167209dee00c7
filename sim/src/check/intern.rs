//! Interning: equal values get the same number.

use std::hash::Hash;

use crate::base::digest::digest_of;

/// A hash index for values that the caller stores. It numbers them from 0 in insertion order, so no
/// result depends on the hash function.
#[derive(Debug, Default)]
pub struct Index {
    /// The truncated hash of each value.
    hashes: Vec<u32>,
    /// Open addressing, a power of two in size, at most half full. Each entry is the number of a
    /// value plus one, or 0 if it is free.
    table: Vec<u32>,
}

impl Index {
    /// Creates an index with room for `expected` values.
    pub(super) fn with_capacity(expected: usize) -> Index {
        Index { hashes: Vec::with_capacity(expected), table: vec![0; (expected * 2).next_power_of_two().max(16)] }
    }

    /// Returns the number of the value with this hash for which `is_equal` holds. If there is none,
    /// assigns the next number.
    pub fn number(&mut self, hash: u64, is_equal: impl Fn(usize) -> bool) -> usize {
        if self.hashes.len() * 2 >= self.table.len() {
            self.grow();
        }
        let (hash, mask) = (hash as u32, self.table.len() - 1);
        let mut slot = hash as usize & mask;
        while let Some(number) = (self.table[slot] as usize).checked_sub(1) {
            if self.hashes[number] == hash && is_equal(number) {
                return number;
            }
            slot = (slot + 1) & mask;
        }
        self.hashes.push(hash);
        self.table[slot] = self.hashes.len() as u32;
        self.hashes.len() - 1
    }

    #[cold]
    fn grow(&mut self) {
        self.table = vec![0; (self.table.len() * 2).max(16)];
        let mask = self.table.len() - 1;
        for (entry, &hash) in (1..).zip(&self.hashes) {
            let mut slot = hash as usize & mask;
            while self.table[slot] != 0 {
                slot = (slot + 1) & mask;
            }
            self.table[slot] = entry;
        }
    }
}

/// Distinct values, in the order in which they were added.
#[derive(Debug, Default)]
pub(super) struct Interner<T> {
    values: Vec<T>,
    index: Index,
}

impl<T: Eq + Hash> Interner<T> {
    /// Creates an empty interner with room for about `expected` values.
    pub(super) fn new(expected: usize) -> Interner<T> {
        Interner { values: Vec::with_capacity(expected), index: Index::with_capacity(expected) }
    }

    /// Returns the number of a value. Numbers are assigned from 0.
    #[inline(never)]
    pub(super) fn number(&mut self, value: T) -> u32 {
        let number = self.index.number(digest_of(&value), |number| self.values[number] == value);
        if number == self.values.len() {
            self.values.push(value);
        }
        number as u32
    }

    /// Returns all values. The index of each is its number.
    pub(super) fn values(&self) -> &[T] {
        &self.values
    }
}

/// A map for lookups only, in which every key starts with the default value. It compiles to a
/// fraction of the code of a B-tree.
#[derive(Default)]
pub struct Table<K, V> {
    keys: Interner<K>,
    values: Vec<V>,
}

impl<K: Eq + Hash, V: Default> Table<K, V> {
    /// Returns the value of a key.
    pub fn at(&mut self, key: K) -> &mut V {
        let number = self.keys.number(key) as usize;
        if number == self.values.len() {
            self.values.push(V::default());
        }
        &mut self.values[number]
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::rng::Seed;

    #[test]
    fn colliding_values_stay_distinct() {
        let mut index = Index::default();
        for value in (0..100).chain(0..100) {
            assert_eq!(index.number(u64::MAX, |number| number == value), value);
        }
    }

    #[test]
    fn equal_values_have_the_same_number_however_many_there_are() {
        let mut rng = Seed(0).stream("intern");
        let (mut interner, mut list): (Interner<u64>, Vec<u64>) = (Interner::new(0), Vec::new());
        for _ in 0..2_000 {
            let value = rng.below(500);
            let number = list.iter().position(|&other| other == value).unwrap_or_else(|| {
                list.push(value);
                list.len() - 1
            });
            assert_eq!(interner.number(value) as usize, number);
        }
        assert_eq!(interner.values(), list);
        assert!(interner.index.table.len() <= 4 * list.len(), "at most half full, and not much less than a quarter");
    }
}
