//! The delta debugger: removes the items of a list in ever smaller chunks.
//!
//! This follows Zeller and Hildebrandt, "Simplifying and Isolating Failure-Inducing Input" (2002),
//! without the complements: the search continues with what is left after each removal anyway.

use std::ops::Range;

/// A list whose items a search tries to remove.
#[expect(clippy::len_without_is_empty, reason = "the search needs only the length")]
pub trait Reducible {
    /// Returns the number of items that remain.
    fn len(&self) -> usize;

    /// Tries the list without each of these chunks, in order. Removes the first that is not needed,
    /// and returns its index.
    fn remove_first(&mut self, chunks: &[Range<usize>]) -> Option<usize>;
}

/// The end of a list whose chunks are tried first.
#[derive(Clone, Copy)]
pub enum Start {
    /// The first items.
    Front,
    /// The last items. Such a run shares the longest prefix with the original, and can restore it
    /// from a snapshot.
    Back,
}

/// Removes halves, quarters and so on, down to single items. Stops at a size that would divide the
/// list into more than `max_chunks`.
pub fn minimize(list: &mut dyn Reducible, start: Start, max_chunks: usize) {
    let mut size = list.len().div_ceil(2);
    while size > 0 && list.len() <= size.saturating_mul(max_chunks) {
        remove_chunks(list, size, start);
        size = if size == 1 { 0 } else { size.div_ceil(2) };
    }
}

/// Tries to remove each chunk of this size once. Returns whether any was removed.
pub fn remove_chunks(list: &mut dyn Reducible, size: usize, start: Start) -> bool {
    let before = list.len();
    let mut untried = 0..usize::MAX;
    loop {
        let chunks = chunks(untried.start..untried.end.min(list.len()), size, start);
        let Some(index) = list.remove_first(&chunks) else { return list.len() < before };
        match start {
            Start::Front => untried.start = chunks[index].start,
            Start::Back => untried.end = chunks[index].start,
        }
    }
}

/// Divides a range into chunks, in the order in which they are tried.
pub fn chunks(Range { start: low, end: high }: Range<usize>, size: usize, start: Start) -> Vec<Range<usize>> {
    match start {
        Start::Front => (low..high).step_by(size).map(|first| first..high.min(first + size)).collect(),
        Start::Back => (low + 1..=high).rev().step_by(size).map(|end| end.saturating_sub(size).max(low)..end).collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Numbers, of which some are needed.
    struct Numbers {
        items: Vec<u32>,
        needed: &'static [u32],
        experiments: usize,
    }

    impl Reducible for Numbers {
        fn len(&self) -> usize {
            self.items.len()
        }

        fn remove_first(&mut self, chunks: &[Range<usize>]) -> Option<usize> {
            let index = chunks.iter().position(|chunk| {
                self.experiments += 1;
                self.items[chunk.clone()].iter().all(|item| !self.needed.contains(item))
            })?;
            self.items.drain(chunks[index].clone());
            Some(index)
        }
    }

    #[test]
    fn only_the_needed_items_stay_after_few_experiments() {
        for start in [Start::Front, Start::Back] {
            for needed in [&[][..], &[0], &[98], &[3, 4, 70]] {
                let mut numbers = Numbers { items: (0..99).collect(), needed, experiments: 0 };
                minimize(&mut numbers, start, usize::MAX);
                assert_eq!(numbers.items, needed);
                assert!(numbers.experiments <= 2 + 14 * needed.len(), "{} for {needed:?}", numbers.experiments);
            }
        }
    }

    #[test]
    fn a_round_reports_whether_it_has_removed_anything() {
        let mut numbers = Numbers { items: vec![0, 1], needed: &[1], experiments: 0 };
        assert_eq!([(); 2].map(|()| remove_chunks(&mut numbers, 1, Start::Front)), [true, false]);
    }

    #[test]
    fn chunks_cover_a_range_from_either_end() {
        assert_eq!(chunks(2..9, 3, Start::Front), [2..5, 5..8, 8..9]);
        assert_eq!(chunks(2..9, 3, Start::Back), [6..9, 3..6, 2..3]);
        assert_eq!(chunks(4..4, 1, Start::Back), []);
    }
}
