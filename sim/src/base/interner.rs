//! Numbers texts in the order of their first appearance.

use std::hash::Hasher;

use super::digest::Digest;

/// A set of texts, each with its number. The hash function is fixed and orders nothing.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Interner {
    words: Vec<String>,
    /// A hash table with linear probing. Invariant: its size is zero or a power of two, and at
    /// least half of it is free.
    slots: Vec<u32>,
}

const FREE: u32 = u32::MAX;

impl Interner {
    /// Returns the number of a text. Adds the text if it is new.
    pub fn intern(&mut self, word: &str) -> u32 {
        if self.slots.len() < 2 * (self.words.len() + 1) {
            self.grow();
        }
        let slot = self.slot(word);
        if self.slots[slot] == FREE {
            self.slots[slot] = self.words.len() as u32;
            self.words.push(word.to_owned());
        }
        self.slots[slot]
    }

    /// Returns the number of a text, if it has one.
    pub fn find(&self, word: &str) -> Option<u32> {
        (!self.slots.is_empty()).then(|| self.slots[self.slot(word)]).filter(|number| *number != FREE)
    }

    /// Returns all texts, by number.
    #[inline]
    pub fn words(&self) -> &[String] {
        &self.words
    }

    /// Returns the slot that has a text, or else the free one that would get it.
    fn slot(&self, word: &str) -> usize {
        let (mut digest, mask) = (Digest::new(), self.slots.len() - 1);
        digest.write(word.as_bytes());
        let mut slot = digest.value() as usize & mask;
        while self.slots[slot] != FREE && self.words[self.slots[slot] as usize] != word {
            slot = (slot + 1) & mask;
        }
        slot
    }

    #[cold]
    fn grow(&mut self) {
        self.slots = vec![FREE; (2 * self.slots.len()).max(64)];
        for number in 0..self.words.len() {
            let slot = self.slot(&self.words[number]);
            self.slots[slot] = number as u32;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_keep_their_numbers_while_the_table_grows() {
        let mut interner = Interner::default();
        assert_eq!(interner.find(""), None);
        for number in (0..1_000).chain(0..1_000) {
            assert_eq!(interner.intern(&number.to_string()), number);
        }
        assert_eq!((interner.find("999"), interner.find("1000"), interner.words().len()), (Some(999), None, 1_000));
    }
}
