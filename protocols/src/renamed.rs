//! Old public names, which forward to the new ones so that programs written against them still
//! build.

use std::collections::BTreeSet;

use shaketable_sim::id::NodeId;

/// Renamed to [`quorum_store`](crate::quorum_store).
#[deprecated(note = "renamed to `quorum_store`")]
pub mod ring {
    pub use crate::quorum_store::*;
}

/// Renamed to [`RaftInvariants`](crate::raft::invariants::RaftInvariants).
#[deprecated(note = "renamed to `RaftInvariants`")]
pub type Figure3 = crate::raft::invariants::RaftInvariants;

/// Renamed to [`DiskLossId`](crate::raft::rejoin::DiskLossId).
#[deprecated(note = "renamed to `DiskLossId`")]
pub type Loss = crate::raft::rejoin::DiskLossId;

/// Renamed to [`VoteCounter`](crate::raft::configuration::VoteCounter).
#[deprecated(note = "renamed to `VoteCounter`")]
pub type Electorate<'a> = crate::raft::configuration::VoteCounter<'a>;

impl crate::raft::configuration::Configuration {
    /// Renamed to [`voter_sets`](crate::raft::configuration::Configuration::voter_sets).
    #[deprecated(note = "renamed to `voter_sets`")]
    pub fn electorates(&self) -> impl Iterator<Item = &BTreeSet<NodeId>> {
        self.voter_sets()
    }
}

/// Renamed to [`SlotLog`](crate::paxos::ledger::SlotLog).
#[deprecated(note = "renamed to `SlotLog`")]
pub type Ledger<O> = crate::paxos::ledger::SlotLog<O>;

/// Renamed to [`HeartbeatRound`](crate::paxos::types::HeartbeatRound).
#[deprecated(note = "renamed to `HeartbeatRound`")]
pub type Beat = crate::paxos::types::HeartbeatRound;

/// Renamed to [`EffectiveConfiguration`](crate::paxos::configuration::EffectiveConfiguration).
#[deprecated(note = "renamed to `EffectiveConfiguration`")]
pub type Tenure = crate::paxos::configuration::EffectiveConfiguration;

impl<T, R> crate::paxos::types::Piece<T, R> {
    /// Renamed to [`Self::EffectiveConfiguration`].
    #[deprecated(note = "renamed to `Piece::EffectiveConfiguration`")]
    #[doc(hidden)]
    #[allow(non_snake_case)] // It was a variant, and is called like one.
    pub const fn Tenure(configuration: crate::paxos::configuration::EffectiveConfiguration) -> Self {
        Self::EffectiveConfiguration(configuration)
    }
}

#[cfg(test)]
mod tests {
    #[test]
    #[allow(deprecated, unused_imports)] // The test is that it compiles.
    fn old_names_of_enums_and_variants_resolve() {
        use crate::paxos::types::{Piece, Tenure};
        use crate::raft::rules::Taking::*;

        let _: fn(Tenure) -> Piece<(), ()> = Piece::Tenure;
    }
}
