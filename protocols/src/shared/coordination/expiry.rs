//! How a leader finds the sessions of which it has not heard for long.
//!
//! It counts the ticks of a timer and reads no clock, so neither a clock that is set nor a pause of
//! the leader ends a session early. A new leader begins with an empty table, which gives every
//! session its whole time again.

use shaketable_sim::base::sorted::Map;
use shaketable_sim::base::time::Span;

/// For how many ticks each session has been silent.
#[derive(Clone, Debug)]
pub struct Expiry<S = u64> {
    silent: Map<S, u32>,
}

impl Expiry {
    /// Number of ticks in a timeout.
    pub const TICKS: u32 = 5;

    /// Returns the time between two ticks.
    pub fn interval(timeout: Span) -> Span {
        Span::nanos(timeout.as_nanos().div_ceil(u64::from(Self::TICKS)))
    }
}

impl<S: Ord + Copy> Expiry<S> {
    /// Returns the table of a new leader.
    pub fn new() -> Self {
        Expiry { silent: Map::new() }
    }

    /// Gives a session its whole time again, unless it is overdue: then its end may have been
    /// proposed. Returns whether it was renewed.
    pub fn renew(&mut self, session: S) -> bool {
        let renewed = !self.is_overdue(session);
        if renewed {
            self.silent.remove(&session);
        }
        renewed
    }

    /// Returns whether a session has been silent for a whole timeout.
    pub fn is_overdue(&self, session: S) -> bool {
        self.silent.get(&session).is_some_and(|ticks| *ticks > Expiry::TICKS)
    }

    /// Counts a tick for the sessions that are open, and forgets all others. Returns those that
    /// have become overdue by it.
    pub fn tick(&mut self, open: impl Iterator<Item = S>) -> Vec<S> {
        self.silent = open.map(|session| (session, self.silent.get(&session).map_or(1, |ticks| ticks + 1))).collect();
        self.silent.iter().filter(|(_, ticks)| **ticks == Expiry::TICKS + 1).map(|(session, _)| *session).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_session_is_overdue_once_after_a_whole_timeout_and_cannot_be_renewed_then() {
        let mut expiry = Expiry::new();
        // The first tick may come right after a renewal.
        for _ in 0..Expiry::TICKS {
            assert!(expiry.tick([1, 2].into_iter()).is_empty());
        }
        assert!(expiry.renew(2));
        assert_eq!(expiry.tick([1, 2].into_iter()), [1]);
        assert!(!expiry.renew(1));
        assert!(expiry.tick([1, 2].into_iter()).is_empty());
    }
}
