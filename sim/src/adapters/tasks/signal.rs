//! The timers that wake tasks.

use std::fmt;
use std::hash::{Hash, Hasher};

/// Names a timer or a sync that a task waits for.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Signal {
    pub(super) number: u64,
    pub(super) purpose: Purpose,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Purpose {
    Sleep,
    /// Advances the logical clock of a hosted crate.
    Tick,
    /// Resumes a task after its sync.
    Sync,
    /// Resumes a task in a new event at the same instant.
    Yield,
}

/// The purpose only affects traces, so it is not part of the digest.
impl Hash for Signal {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.number.hash(state);
    }
}

impl fmt::Debug for Signal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.purpose {
            Purpose::Sleep => write!(f, "Sleep({})", self.number),
            Purpose::Tick => f.write_str("Tick"),
            Purpose::Sync => f.write_str("AfterSync"),
            Purpose::Yield => f.write_str("Resume"),
        }
    }
}
