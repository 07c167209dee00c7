//! The exit status that every command reports.

/// Exit status of the program.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Exit {
    /// Everything is as expected.
    Pass,
    /// A violation that should not occur did, or one that should occur did not.
    Violation,
    /// The command line or a scenario is invalid.
    Usage,
    /// A budget ran out.
    Inconclusive,
    /// Nothing was tested.
    NothingTested,
    /// The same seed gave two different runs.
    Nondeterministic,
    /// An error in the program itself.
    Internal,
    /// The budget ran out before the work was done. The same command continues it.
    Stopped,
    /// The user interrupted it.
    Interrupted,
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

    /// Precedence when several apply: the highest wins.
    pub(crate) const fn weight(self) -> u8 {
        match self {
            Exit::Pass => 0,
            Exit::NothingTested => 1,
            Exit::Inconclusive => 2,
            Exit::Violation => 3,
            Exit::Nondeterministic => 4,
            Exit::Stopped => 5,
            Exit::Interrupted => 6,
            Exit::Internal => 7,
            Exit::Usage => 8,
        }
    }

    /// The one with the higher precedence.
    pub fn or(self, other: Exit) -> Exit {
        if other.weight() > self.weight() { other } else { self }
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
