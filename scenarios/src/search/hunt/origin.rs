//! The origin of a run, from which a resumed hunt makes it again.

use serde::{Deserialize, Serialize};

use super::archive::Lineage;

/// How a run was made.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum RunOrigin {
    /// Drawn from the seed of its index.
    Anew,
    /// By mutating entries of a stored corpus. A fresh run takes the place of one that is due.
    From(usize, usize),
    /// As a branch of a run of programs, at the moment of this state.
    Branch(u64, Lineage),
    /// As the trial of crash sites with this index.
    Trial(usize),
}
