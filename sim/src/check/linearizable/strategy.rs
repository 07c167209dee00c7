//! Strategies for calls of unknown outcome.
//!
//! Their subsets are too many to try. A depth-first search also wastes them: it spends one to
//! repair a wrong order, and misses it much later. So incomplete searches come first, of which only
//! a success proves anything.

/// Number of retries of a frugal search at one return in which it tries promising calls only.
const GREEDY_RETRIES: u32 = 2;

/// Number of retries after which a frugal search gives up at a return.
const MAX_RETRIES: u32 = 24;

/// When a search tries calls that never return.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Strategy {
    /// Whenever nothing else helps. Only this search can refute a history.
    Exhaustive,
    /// Only if a pending call needs one at once.
    Greedy,
    /// Only if no order of the recent calls does without: the search backtracks a short way, then
    /// retries with one more.
    Frugal,
}

/// The state of a strategy since its search last got further than before.
pub(super) struct Pace {
    strategy: Strategy,
    /// Number of calls that never return which were used then.
    used: usize,
    /// The position of the invocation of the call that was due then.
    horizon: u32,
    retries: u32,
    /// The work since then, in steps.
    effort: u64,
}

impl Pace {
    pub(super) fn new(strategy: Strategy) -> Pace {
        Pace { strategy, used: 0, horizon: 0, retries: 0, effort: 0 }
    }

    /// Records that the search got stuck at a later return than before.
    pub(super) fn advance(&mut self, used: usize, horizon: u32) {
        *self = Pace { used, horizon, ..Pace::new(self.strategy) };
    }

    pub(super) fn spend(&mut self, effort: usize) {
        self.effort += effort as u64;
    }

    /// Returns whether an incomplete search should give way to the next strategy.
    pub(super) fn is_stalled(&self) -> bool {
        match self.strategy {
            Strategy::Exhaustive => false,
            Strategy::Greedy => self.effort > 200_000,
            Strategy::Frugal => self.effort > 3_000_000 || self.retries > MAX_RETRIES,
        }
    }

    pub(super) fn is_frugal(&self) -> bool {
        self.strategy == Strategy::Frugal
    }

    /// Returns whether only calls that a pending call needs at once are tried.
    pub(super) fn is_greedy(&self) -> bool {
        self.strategy == Strategy::Greedy || (self.is_frugal() && self.retries <= GREEDY_RETRIES)
    }

    /// Returns whether another call that never returns may be used after this many.
    pub(super) fn allows_more(&self, used: usize) -> bool {
        let extra = self.retries - u32::from(self.retries > GREEDY_RETRIES);
        !self.is_frugal() || used < self.used + extra as usize
    }

    /// Returns whether to retry from a return at this position, instead of backtracking further.
    pub(super) fn retries_at(&mut self, place: u32) -> bool {
        // The part that is searched again grows slowly at first, because most mistakes are recent.
        let margin = 4 * self.retries + (1 << self.retries) / 4;
        let retries = self.is_frugal() && place <= self.horizon.saturating_sub(margin);
        self.retries += u32::from(retries);
        retries
    }
}
