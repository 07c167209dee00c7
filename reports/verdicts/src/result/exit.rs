//! The exit status that every command reports.

/// Exit status of the program. Of several, the greatest takes precedence.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Exit {
    /// Everything is as expected.
    Pass,
    /// Nothing was tested.
    NothingTested,
    /// A budget ran out.
    Inconclusive,
    /// A violation that should not occur did, or one that should occur did not.
    Violation,
    /// The same seed gave two different runs.
    Nondeterministic,
    /// The budget ran out before the work was done. The same command continues it.
    Stopped,
    /// The user interrupted it.
    Interrupted,
    /// An error in the program itself.
    Internal,
    /// The command line or a scenario is invalid.
    Usage,
}

impl Exit {
    /// The exit code.
    pub const fn code(self) -> u8 {
        match self {
            Exit::Pass => 0,
            Exit::Violation => 1,
            Exit::Usage => 2,
            Exit::Inconclusive => 3,
            Exit::NothingTested => 4,
            Exit::Nondeterministic => 5,
            Exit::Internal => 70,
            Exit::Stopped => 75,
            Exit::Interrupted => 130,
        }
    }

    /// The one with the higher precedence.
    pub fn or(self, other: Exit) -> Exit {
        self.max(other)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_says_more_wins_whatever_the_order() {
        let from_strongest = [
            Exit::Internal,
            Exit::Nondeterministic,
            Exit::Violation,
            Exit::Inconclusive,
            Exit::NothingTested,
            Exit::Pass,
        ];
        for (place, &strong) in from_strongest.iter().enumerate() {
            for &weak in &from_strongest[place..] {
                assert_eq!(strong.or(weak), strong, "{strong:?} or {weak:?}");
                assert_eq!(weak.or(strong), strong, "{weak:?} or {strong:?}");
            }
        }
    }
}
