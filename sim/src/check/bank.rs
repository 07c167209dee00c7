//! The bank checker: transfers conserve money, so every read of all accounts has the same total.

/// A read of impossible balances.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Violation {
    /// The total differs from the first read's.
    WrongTotal {
        /// Index of the read.
        read: usize,
        /// The first read's total.
        expected: i128,
        /// This read's total.
        actual: i128,
    },
    /// The read with this index has a negative balance.
    Overdrawn(usize),
}

/// Checks that all reads have the same total. Each read lists the balances of all accounts.
///
/// # Errors
/// Returns the first read with a different total.
pub fn check_balanced(reads: &[Vec<i64>]) -> Result<(), Violation> {
    let mut first = None;
    for (read, balances) in reads.iter().enumerate() {
        let actual = balances.iter().copied().map(i128::from).sum();
        let expected = *first.get_or_insert(actual);
        if actual != expected {
            return Err(Violation::WrongTotal { read, expected, actual });
        }
    }
    Ok(())
}

/// Checks that no balance is negative, and then [`check_balanced`].
///
/// # Errors
/// Returns the first violation.
pub fn check_solvent(reads: &[Vec<i64>]) -> Result<(), Violation> {
    match reads.iter().position(|balances| balances.iter().any(|&balance| balance < 0)) {
        Some(read) => Err(Violation::Overdrawn(read)),
        None => check_balanced(reads),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_changed_total_violates_both_levels() {
        let reads = [vec![5, 5], vec![0, 10], vec![i64::MAX, 1]];
        assert_eq!(check_solvent(&reads[..2]), Ok(()));
        for check in [check_balanced, check_solvent] {
            assert_eq!(check(&reads), Err(Violation::WrongTotal { read: 2, expected: 10, actual: 1 << 63 }));
        }
    }

    #[test]
    fn a_negative_balance_violates_only_solvency() {
        let reads = [vec![5, 5], vec![-1, 11]];
        assert_eq!((check_balanced(&reads), check_solvent(&reads)), (Ok(()), Err(Violation::Overdrawn(1))));
    }
}
