//! The origin of a run, from which a resumed hunt makes it again.

use serde::{Deserialize, Serialize};

use super::archive::Lineage;
use crate::scenario::auto::{Pack, PatternTrial, SiteTrial};

/// How a run was made.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum RunOrigin {
    /// Drawn from the seed of its index.
    Anew,
    /// By mutating entries of a stored corpus. A fresh run takes the place of one that is due.
    From(usize, usize),
    /// As a branch of a run of programs, at the moment of this state.
    Branch(u64, Lineage),
    /// As the trial of crash sites with this index. Only stored hunts have it.
    Trial(usize),
    Sites(SiteRun),
    Pattern(PatternTrial),
}

/// A run with faults at crash sites.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum SiteRun {
    Alone(SiteTrial),
    Packed(Pack),
}

impl SiteRun {
    pub(super) fn trials(&self) -> Vec<SiteTrial> {
        match self {
            SiteRun::Alone(trial) => vec![*trial],
            SiteRun::Packed(pack) => pack.slots.iter().map(|slot| slot.trial).collect(),
        }
    }
}
