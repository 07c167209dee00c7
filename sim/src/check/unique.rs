//! The unique-ID checker: no identifier is issued twice.

use super::intern::Interner;

/// Two occurrences of one identifier.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Duplicate {
    /// Index of the first occurrence.
    pub first: usize,
    /// Index of the second occurrence.
    pub second: usize,
}

/// Checks that all identifiers are distinct.
///
/// # Errors
/// Returns the earliest repetition.
pub fn check(ids: &[u64]) -> Result<(), Duplicate> {
    let mut seen = Interner::new(ids.len());
    for (second, &id) in ids.iter().enumerate() {
        let first = seen.number(id) as usize;
        if first != second {
            return Err(Duplicate { first, second });
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_earliest_repetition_is_reported() {
        assert_eq!(check(&[7, 9, 8]), Ok(()));
        assert_eq!(check(&[7, 9, 8, 9, 7]), Err(Duplicate { first: 1, second: 3 }));
    }
}
