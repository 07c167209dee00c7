//! Key selection for workloads whose objects grow. Clients move to new keys from time to time, so
//! that the cost of an operation does not depend on the length of the run.

use crate::base::id::{Key, OpId};
use crate::base::rng::Stream;
use crate::plan::LongRuns;

/// The number of a client's operations before the limits of this module apply. Shorter runs are
/// cheap without them.
const SHORT_RUN: u64 = 2_000;

/// The number of a client's operations per key after which it moves to new lists in a long run.
const OPERATIONS_PER_LIST: u64 = 50;

/// The minimum number of generations of directories that are used in rotation.
const DIRECTORY_GENERATIONS: u64 = 100;

/// Picks one of a set of `keys` keys. The sets are numbered by generation.
#[derive(Clone, Copy)]
pub(super) enum Keys {
    /// Always the first set.
    Fixed { keys: u64 },
    /// A new set after every `renew` operations of a client.
    Renewed { keys: u64, renew: u64 },
    /// The first set in a short run, and then new sets. A read returns a whole list, so reads of
    /// the same lists would take quadratic time and memory.
    RenewedLate { keys: u64 },
    /// Like `Renewed`, but a long run returns to the first set. This bounds the state that a
    /// restart or a new leader has to load.
    Rotated { keys: u64, renew: u64 },
}

impl Keys {
    /// Returns `RenewedLate`, or `Fixed` if long runs are unbounded.
    pub(super) fn renewed_late(keys: u64, long_runs: LongRuns) -> Keys {
        if long_runs == LongRuns::Bounded { Keys::RenewedLate { keys } } else { Keys::Fixed { keys } }
    }

    /// Returns `Rotated`, or `Renewed` if long runs are unbounded.
    pub(super) fn rotated(keys: u64, renew: u64, long_runs: LongRuns) -> Keys {
        if long_runs == LongRuns::Bounded { Keys::Rotated { keys, renew } } else { Keys::Renewed { keys, renew } }
    }

    pub(super) fn pick(self, id: OpId, rng: &mut Stream) -> Key {
        let earlier = || u64::from(id.seq.saturating_sub(1));
        let (keys, generation) = match self {
            Keys::Fixed { keys } => return Key::at(rng.below(keys) as usize),
            Keys::Renewed { keys, renew } => (keys, earlier() / renew),
            Keys::RenewedLate { keys } => {
                (keys, earlier().checked_sub(SHORT_RUN).map_or(0, |late| 1 + late / (OPERATIONS_PER_LIST * keys)))
            }
            Keys::Rotated { keys, renew } => {
                (keys, earlier() / renew % SHORT_RUN.div_ceil(renew).max(DIRECTORY_GENERATIONS))
            }
        };
        let last = (u64::from(u16::MAX) - 1) / keys - 1;
        Key::at((generation.min(last) * keys + rng.below(keys)) as usize)
    }
}
