//! Sorting for code that is not performance-critical.
//!
//! The standard sorts are compiled for each element type and comparison, at several kilobytes a
//! copy. These methods share one sort of indices, and pay a dynamic call for each comparison.

use std::cmp::Ordering;

/// Stable sorts that add little machine code.
pub trait CompactSort<T> {
    /// Sorts like [`slice::sort_by`].
    fn compact_sort_by(&mut self, compare: impl FnMut(&T, &T) -> Ordering);

    /// Sorts like [`slice::sort`].
    fn compact_sort(&mut self)
    where
        T: Ord,
    {
        self.compact_sort_by(T::cmp);
    }

    /// Sorts like [`slice::sort_by_key`].
    fn compact_sort_by_key<K: Ord>(&mut self, mut key: impl FnMut(&T) -> K) {
        self.compact_sort_by(|a, b| key(a).cmp(&key(b)));
    }
}

impl<T> CompactSort<T> for [T] {
    fn compact_sort_by(&mut self, mut compare: impl FnMut(&T, &T) -> Ordering) {
        if self.len() > 1
            && let Some(order) = sorted_indices(self.len(), &mut |a, b| compare(&self[a], &self[b]))
        {
            permute(order, &mut |a, b| self.swap(a, b));
        }
    }
}

/// Returns `None` if the elements are already sorted. Most short lists are, and need no allocation.
#[inline(never)]
fn sorted_indices(len: usize, compare: &mut dyn FnMut(usize, usize) -> Ordering) -> Option<Vec<usize>> {
    if (1..len).all(|index| compare(index, index - 1).is_ge()) {
        return None;
    }
    let mut order: Vec<usize> = (0..len).collect();
    order.sort_by(|&a, &b| compare(a, b));
    Some(order)
}

/// Moves the element at `order[i]` to `i`, one cycle of the permutation at a time.
#[inline(never)]
fn permute(mut order: Vec<usize>, swap: &mut dyn FnMut(usize, usize)) {
    for start in 0..order.len() {
        let mut index = start;
        loop {
            let source = std::mem::replace(&mut order[index], index);
            if source == start {
                break;
            }
            swap(index, source);
            index = source;
        }
    }
}

/// Returns a percentile of sorted values, by the nearest rank. The 50th is the lower median.
pub fn percentile<T: Copy>(sorted: &[T], percent: usize) -> Option<T> {
    sorted.get((sorted.len() * percent).div_ceil(100).saturating_sub(1)).copied()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::rng::Seed;

    #[test]
    fn matches_the_standard_stable_sort() {
        let mut rng = Seed(1).stream("sort");
        for len in 0..200 {
            let mut actual: Vec<(u64, usize)> = (0..len).map(|index| (rng.below(20), index)).collect();
            let mut expected = actual.clone();
            actual.compact_sort_by_key(|&(key, _)| key);
            expected.sort_by_key(|&(key, _)| key);
            assert_eq!(actual, expected);
        }
    }
}
