//! Limits the memory of a history, so that a large one is refused before an allocation fails.

use std::hint::black_box;

use super::event::Mistake;

/// Maximum memory for a history, in bytes.
const MAX_BYTES: u64 = 4 << 30;

/// Memory that is assumed to be available, in bytes.
const MIN_BYTES: u64 = 1 << 20;

/// Address space that the allocator may reserve at once, in bytes.
const ALLOCATOR_RESERVE: u64 = 128 << 20;

/// Returns whether the process can allocate this many more bytes. No page is touched.
pub(super) fn is_available(bytes: u64) -> bool {
    let mut block = Vec::<u8>::new();
    let is_reserved = bytes <= MIN_BYTES || usize::try_from(bytes).is_ok_and(|n| block.try_reserve_exact(n).is_ok());
    black_box(&mut block);
    is_reserved
}

/// Returns the free memory that a history of this size needs, to grow and to be checked.
fn headroom(bytes: u64) -> u64 {
    2 * bytes + ALLOCATOR_RESERVE.min(8 * bytes)
}

/// Halves a search budget until it is available beside a history of this size.
pub(super) fn affordable(mut budget: u64, history: u64) -> u64 {
    // The tables of a search double their capacity.
    while budget > MIN_BYTES && !is_available(budget.saturating_mul(2).saturating_add(headroom(history))) {
        budget /= 2;
    }
    budget
}

/// Returns the error for a history that outgrows the available memory at this line.
pub(super) fn exhausted(line: u64) -> Mistake {
    Mistake::new(line, "the history does not fit in the available memory", format!("allow more memory, or {SPLIT}"))
}

const SPLIT: &str = "split the history by key and check each part: keys are independent";

/// Estimates the memory of a history while it is read.
#[derive(Debug, Default)]
pub(super) struct Meter {
    pub(super) bytes: u64,
    /// The size up to which enough memory is known to be available.
    verified: u64,
}

impl Meter {
    /// Checks that the history may continue after this line.
    ///
    /// # Errors
    /// If it exceeds the limit, or leaves too little memory for its check.
    #[inline]
    pub(super) fn check(&mut self, line: u64) -> Result<(), Mistake> {
        if self.bytes <= self.verified { Ok(()) } else { self.verify(line) }
    }

    #[cold]
    fn verify(&mut self, line: u64) -> Result<(), Mistake> {
        if self.bytes > MAX_BYTES {
            return Err(Mistake::new(line, format!("more than {} GiB of operations", MAX_BYTES >> 30), SPLIT));
        }
        if self.bytes > MIN_BYTES && !is_available(headroom(self.bytes)) {
            return Err(exhausted(line));
        }
        self.verified = (self.bytes + self.bytes / 8).clamp(MIN_BYTES, MAX_BYTES);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_history_beyond_the_limit_is_refused_at_its_line() {
        let mut meter = Meter { bytes: 2 * MIN_BYTES, verified: 0 };
        assert_eq!(meter.check(6), Ok(()));
        meter.bytes = MAX_BYTES + 1;
        let mistake = meter.check(7).unwrap_err();
        assert_eq!((mistake.line, mistake.given.as_str()), (7, "more than 4 GiB of operations"));
    }

    #[test]
    fn only_an_unavailable_budget_is_reduced() {
        assert_eq!(affordable(4 * MIN_BYTES, 0), 4 * MIN_BYTES);
        assert!((MIN_BYTES..1 << 57).contains(&affordable(u64::MAX, 0)));
    }
}
