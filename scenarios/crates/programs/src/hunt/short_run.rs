//! The description of one short run, from which a hunt makes and repeats it.

use serde::{Deserialize, Serialize};
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::Span;
use shaketable_verdicts::classes::Classes;

use crate::generator::{Load, PatternTrial};

/// Everything that distinguishes one short run. It does not depend on its index in the hunt, so
/// that a later run can repeat it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct ShortRun {
    /// It selects the faults and all choices after the prelude.
    pub(super) seed: u64,
    /// The seed of the prelude that it shares, if it may have one.
    pub(super) prelude: Option<u64>,
    pub(super) load: Load,
    pub(super) faults: ShortFaults,
    /// How long it waits for a recovery; `None` for the full bound.
    pub(super) wait: Option<Span>,
}

impl ShortRun {
    pub(super) fn calm(Seed(seed): Seed) -> ShortRun {
        ShortRun { seed, prelude: None, load: Load::UNMEASURED, faults: ShortFaults::None, wait: None }
    }
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) enum ShortFaults {
    None,
    Pattern(PatternTrial),
    /// Those of its seed, without these classes.
    Random(Vec<Classes>),
}
