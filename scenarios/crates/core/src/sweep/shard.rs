//! The share of one machine in a sweep or a hunt.

use std::fmt;
use std::num::NonZeroU32;
use std::ops::Range;
use std::str::FromStr;

/// One of `count` shards. Written with numbers from 1: `3/16` is the third.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Shard {
    /// Invariant: less than `count`.
    index: u32,
    count: NonZeroU32,
}

impl Shard {
    /// The only shard of work that is not divided.
    pub const WHOLE: Shard = Shard { index: 0, count: NonZeroU32::MIN };

    /// Returns the shard with this index, counted from `base`.
    ///
    /// # Errors
    /// If there is none: a message in lower case.
    pub fn new(index: u32, base: u32, count: NonZeroU32) -> Result<Shard, String> {
        let from_zero = index.checked_sub(base).filter(|index| *index < count.get());
        let last = u64::from(base) + u64::from(count.get()) - 1;
        let index = from_zero
            .ok_or_else(|| format!("there is no shard {index}: the {count} shards are numbered {base} to {last}"))?;
        Ok(Shard { index, count })
    }

    /// Returns all shards.
    pub fn all(count: NonZeroU32) -> impl Iterator<Item = Shard> {
        (0..count.get()).map(move |index| Shard { index, count })
    }

    /// Returns the shard's number, from 1.
    pub fn number(self) -> u64 {
        u64::from(self.index) + 1
    }

    /// Returns the number of shards.
    pub fn count(self) -> NonZeroU32 {
        self.count
    }

    /// Returns this shard's part of a row of `length` items, where `place` is the index of the row.
    /// The parts of all shards differ by at most one item and follow each other in the order of
    /// their [blocks](Shard::block).
    pub fn share(self, place: usize, length: u64) -> Range<u64> {
        let bound = |block: u64| {
            let scaled = u128::from(length) * u128::from(block) / u128::from(self.count.get());
            u64::try_from(scaled).expect("no block ends behind the row")
        };
        let block = self.block(place);
        bound(block)..bound(block + 1)
    }

    /// Returns the index of this shard's `nth` item, if the shards take blocks of items in turn.
    pub fn interleaved(self, nth: u64, block: u64) -> u64 {
        let blocks = (nth / block).saturating_mul(self.count.get().into()).saturating_add(self.index.into());
        blocks.saturating_mul(block).saturating_add(nth % block)
    }

    /// The inverse of [`interleaved`](Shard::interleaved).
    pub fn position(self, index: u64, block: u64) -> u64 {
        index / block / u64::from(self.count.get()) * block + index % block
    }

    /// Returns whether an item is this shard's, if the shards take single items in turn.
    pub fn owns(self, item: usize) -> bool {
        item % self.count.get() as usize == self.index as usize
    }

    /// Returns the index of this shard's block in the row at `place`. It rotates from row to row,
    /// so that many rows with fewer items than shards give every shard about the same number of
    /// items.
    pub fn block(self, place: usize) -> u64 {
        (u64::from(self.index) + place as u64) % u64::from(self.count.get())
    }
}

impl fmt::Display for Shard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.number(), self.count)
    }
}

impl FromStr for Shard {
    type Err = String;

    fn from_str(text: &str) -> Result<Shard, String> {
        let form = || "expected INDEX/COUNT with the index starting at 1, such as `3/16`".to_owned();
        let text = text.replace([' ', '_'], "");
        let (number, count) = text.split_once('/').ok_or_else(form)?;
        Shard::new(number.parse().map_err(|_| form())?, 1, count.parse().map_err(|_| form())?)
    }
}
