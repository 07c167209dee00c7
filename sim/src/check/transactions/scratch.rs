//! Per-key state of one transaction, in memory that all transactions reuse.

/// A map from key numbers to values. Clearing it takes time only for the keys in use.
pub(super) struct Scratch<V> {
    values: Vec<Option<V>>,
    used: Vec<u32>,
}

impl<V> Scratch<V> {
    pub(super) fn new(keys: usize) -> Scratch<V> {
        Scratch { values: (0..keys).map(|_| None).collect(), used: Vec::new() }
    }

    /// Returns the value of a key, for reading or writing.
    pub(super) fn at(&mut self, key: u32) -> &mut Option<V> {
        self.used.push(key);
        &mut self.values[key as usize]
    }

    pub(super) fn clear(&mut self) {
        while let Some(key) = self.used.pop() {
            self.values[key as usize] = None;
        }
    }
}
