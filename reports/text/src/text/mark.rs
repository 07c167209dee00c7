//! The word in capitals that begins a finding or a verdict.

use super::{Style, Tint};
use crate::Exit;

/// The kind of a finding, or the result of a command.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Mark {
    Pass,
    Fail,
    Inconclusive,
    Untested,
    Interrupted,
    /// A bound on a figure was missed.
    Missed,
    /// The scenario expects this violation.
    Caught,
    /// A further symptom of a planted bug.
    Also,
    /// The values of a comparison that meet its bounds.
    Limit,
    Known,
    Review,
    Update,
    Note,
    Shrunk,
    Blamed,
    /// Two runs are identical.
    Same,
    Differ,
}

impl Mark {
    pub fn word(self) -> &'static str {
        match self {
            Mark::Pass => "PASS",
            Mark::Fail => "FAIL",
            Mark::Inconclusive => "INCONCLUSIVE",
            Mark::Untested => "UNTESTED",
            Mark::Interrupted => "INTERRUPTED",
            Mark::Missed => "MISSED",
            Mark::Caught => "CAUGHT",
            Mark::Also => "ALSO",
            Mark::Limit => "LIMIT",
            Mark::Known => "KNOWN",
            Mark::Review => "REVIEW",
            Mark::Update => "UPDATE",
            Mark::Note => "NOTE",
            Mark::Shrunk => "SHRUNK",
            Mark::Blamed => "BLAMED",
            Mark::Same => "SAME",
            Mark::Differ => "DIFFER",
        }
    }

    pub fn tint(self) -> Tint {
        match self {
            Mark::Pass | Mark::Caught | Mark::Shrunk => Tint::Good,
            Mark::Fail | Mark::Missed => Tint::Bad,
            Mark::Limit | Mark::Update | Mark::Blamed | Mark::Same | Mark::Differ => Tint::Strong,
            _ => Tint::Doubtful,
        }
    }

    pub(crate) fn painted(self, style: Style) -> String {
        style.paint(self.tint(), self.word())
    }
}

impl From<Exit> for Mark {
    fn from(exit: Exit) -> Mark {
        match exit {
            Exit::Pass => Mark::Pass,
            Exit::NothingTested => Mark::Untested,
            Exit::Inconclusive | Exit::Stopped => Mark::Inconclusive,
            Exit::Violation | Exit::Nondeterministic | Exit::Internal | Exit::Usage => Mark::Fail,
            Exit::Interrupted => Mark::Interrupted,
        }
    }
}
