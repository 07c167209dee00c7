//! Sorting by integer keys, for the checkers' hot paths.
//!
//! Each key is packed with the index of its element into a `u128`, so all element types share one
//! sort. Unlike [`CompactSort`](crate::base::sort::CompactSort), it makes no dynamic call to
//! compare.

/// Average number of moves per element after which insertion sort gives way to the standard sort.
const MOVES_PER_ELEMENT: usize = 8;

/// A stable sort of fewer than 2³² elements.
pub(super) trait PackedSort<T> {
    /// Sorts like [`slice::sort_by_key`].
    fn packed_sort_by_key<K: PackedKey>(&mut self, key: impl Fn(&T) -> K);
}

impl<T> PackedSort<T> for [T] {
    fn packed_sort_by_key<K: PackedKey>(&mut self, key: impl Fn(&T) -> K) {
        const { assert!(K::BITS + u32::BITS <= u128::BITS) };
        if self.len() > 1 {
            let order = sorted(self.len(), &|index| key(&self[index]).pack());
            permute(order, &mut |a, b| self.swap(a, b));
        }
    }
}

/// A key that maps to an integer with the same order.
pub(super) trait PackedKey {
    const BITS: u32;

    fn pack(self) -> u128;
}

macro_rules! packed_keys {
    ($($key:ty: $bits:literal),*) => {$(
        impl PackedKey for $key {
            const BITS: u32 = $bits;

            fn pack(self) -> u128 {
                self.into()
            }
        }
    )*};
}

packed_keys!(bool: 1, u32: 32, u64: 64);

impl<K: PackedKey> PackedKey for Option<K> {
    const BITS: u32 = K::BITS + 1;

    fn pack(self) -> u128 {
        self.map_or(0, |key| key.pack() + 1)
    }
}

impl<A: PackedKey, B: PackedKey> PackedKey for (A, B) {
    const BITS: u32 = A::BITS + B::BITS;

    fn pack(self) -> u128 {
        self.0.pack() << B::BITS | self.1.pack()
    }
}

/// Returns the sorted keys, each with its original index in the low 32 bits.
#[inline(never)]
fn sorted(len: usize, key: &dyn Fn(usize) -> u128) -> Vec<u128> {
    assert!(u32::try_from(len).is_ok(), "too many elements to sort");
    let mut keys: Vec<u128> = (0..len).map(|index| key(index) << u32::BITS | index as u128).collect();
    // Events are mostly out of order only among concurrent operations, which suits insertion sort.
    let mut moves = 0;
    for next in 1..len {
        let (key, mut index) = (keys[next], next);
        while index > 0 && keys[index - 1] > key {
            keys[index] = keys[index - 1];
            index -= 1;
        }
        keys[index] = key;
        moves += next - index;
        if moves > MOVES_PER_ELEMENT * next {
            keys.sort_unstable();
            break;
        }
    }
    keys
}

/// Applies the result of [`sorted`], one cycle of the permutation at a time.
#[inline(never)]
fn permute(mut order: Vec<u128>, swap: &mut dyn FnMut(usize, usize)) {
    for start in 0..order.len() {
        let mut index = start;
        loop {
            let source = std::mem::replace(&mut order[index], index as u128) as u32 as usize;
            if source == start {
                break;
            }
            swap(index, source);
            index = source;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::rng::Seed;

    #[test]
    fn matches_the_standard_stable_sort() {
        let mut rng = Seed(1).stream("sort");
        for len in 0..300 {
            let mut key = || (rng.below(2) == 0, [None, Some(0), Some(1), Some(u64::MAX)][rng.below(4) as usize]);
            let mut actual: Vec<_> = (0..len).map(|index| (key(), index)).collect();
            let mut expected = actual.clone();
            actual.packed_sort_by_key(|&(key, _)| key);
            expected.sort_by_key(|&(key, _)| key);
            assert_eq!(actual, expected);
        }
    }
}
