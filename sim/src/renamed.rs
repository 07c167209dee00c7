//! Old public names, which forward to the new ones so that programs written against them still
//! build.

use crate::faults::PlannedFault;
use crate::spec::Spec;
use crate::time::Span;

// Enums are re-exported because `use` cannot import variants through a type alias.
pub use crate::check::linearizable::OnlineVerdict as Watch;
pub use crate::check::linearizable::ProofResult as Verdict;
pub use crate::faults::DiskAfterCrash as Keep;
pub use crate::param::DefaultValue as Default;

/// Renamed to [`PlannedFault`].
#[deprecated(note = "renamed to `PlannedFault`")]
pub type Planned = crate::faults::PlannedFault;

/// Renamed to [`InjectedFault`](crate::faults::InjectedFault).
#[deprecated(note = "renamed to `InjectedFault`")]
pub type Applied = crate::faults::InjectedFault;

/// Renamed to [`FaultCounts`](crate::coverage::FaultCounts).
#[deprecated(note = "renamed to `FaultCounts`")]
pub type Struck = crate::coverage::FaultCounts;

/// Renamed to [`InvariantViolation`](crate::check::invariant::InvariantViolation).
#[deprecated(note = "renamed to `InvariantViolation`")]
pub type Breach = crate::check::invariant::InvariantViolation;

/// Renamed to [`NodeEvent`](crate::check::invariant::NodeEvent).
#[deprecated(note = "renamed to `NodeEvent`")]
pub type Sight = crate::check::invariant::NodeEvent;

/// Renamed to [`ConflictingEvent`](crate::check::invariant::ConflictingEvent).
#[deprecated(note = "renamed to `ConflictingEvent`")]
pub type Earlier = crate::check::invariant::ConflictingEvent;

/// Renamed to [`BoundedModel`](crate::explore::BoundedModel).
#[deprecated(note = "renamed to `BoundedModel`")]
pub type SmallWorld<N> = crate::explore::BoundedModel<N>;

/// Renamed to [`TunableParam`](crate::swarm::TunableParam).
#[deprecated(note = "renamed to `TunableParam`")]
pub type Dial = crate::swarm::TunableParam;

/// Renamed to [`FaultModel`](crate::swarm::FaultModel).
#[deprecated(note = "renamed to `FaultModel`")]
pub type Tolerance = crate::swarm::FaultModel;

/// Renamed to [`MessageFilter`](crate::faults::MessageFilter).
#[deprecated(note = "renamed to `MessageFilter`")]
pub type About = crate::faults::MessageFilter;

/// Renamed to [`ClusterView`](crate::faults::target::ClusterView).
#[deprecated(note = "renamed to `ClusterView`")]
pub type View<'a> = crate::faults::target::ClusterView<'a>;

/// Renamed to [`VoterSet`](crate::node::VoterSet).
#[deprecated(note = "renamed to `VoterSet`")]
pub type Electorate = crate::node::VoterSet;

/// Renamed to [`Continuation`](crate::world::Continuation).
#[deprecated(note = "renamed to `Continuation`")]
pub type Rest<'a, S> = crate::world::Continuation<'a, S>;

/// Renamed to [`ParallelCheck`](crate::check::linearizable::ParallelCheck).
#[deprecated(note = "renamed to `ParallelCheck`")]
pub type Shares<'h, S> = crate::check::linearizable::ParallelCheck<'h, S>;

/// Renamed to [`PartialResult`](crate::check::linearizable::PartialResult).
#[deprecated(note = "renamed to `PartialResult`")]
pub type Seen = crate::check::linearizable::PartialResult;

/// Renamed to [`unrecorded`](crate::spec::unrecorded).
#[deprecated(note = "renamed to `unrecorded`")]
pub mod unheard {
    pub use crate::spec::unrecorded::{Op, Ret, UnrecordedResults as Unheard};
}

/// Renamed to [`observed_prefix()`](crate::history::observed_prefix).
#[deprecated(note = "renamed to `observed_prefix`")]
pub fn until<S: Spec>(
    history: &[crate::history::Operation<S>],
    seen: impl Fn(crate::history::Moment) -> bool,
) -> crate::history::History<S> {
    crate::history::observed_prefix(history, seen)
}

impl crate::faults::target::Target {
    /// Renamed to [`Target::Subset`](crate::faults::target::Target::Subset).
    #[deprecated(note = "renamed to `Target::Subset`")]
    #[doc(hidden)]
    #[allow(non_upper_case_globals)] // It was a variant, and is matched like one.
    pub const Some: Self = Self::Subset;

    /// Renamed to [`Target::Trigger`](crate::faults::target::Target::Trigger).
    #[deprecated(note = "renamed to `Target::Trigger`")]
    #[doc(hidden)]
    #[allow(non_upper_case_globals)] // It was a variant, and is matched like one.
    pub const It: Self = Self::Trigger;
}

impl crate::spec::Passage {
    /// Renamed to [`Passage::UnrecordedResults`](crate::spec::Passage::UnrecordedResults).
    #[deprecated(note = "renamed to `Passage::UnrecordedResults`")]
    #[doc(hidden)]
    #[allow(non_upper_case_globals)] // It was a variant, and is matched like one.
    pub const Unheard: Self = Self::UnrecordedResults;
}

impl crate::plan::Plan {
    /// Renamed to [`Plan::without_faults`](crate::plan::Plan::without_faults).
    #[deprecated(note = "renamed to `without_faults`")]
    pub fn calm(nodes: usize, duration: Span) -> Self {
        Self::without_faults(nodes, duration)
    }
}

impl crate::swarm::FaultModel {
    /// Renamed to [`FaultModel::still_tolerates`](crate::swarm::FaultModel::still_tolerates).
    #[deprecated(note = "renamed to `still_tolerates`")]
    pub fn still_bears(&self, faults: &[PlannedFault], own: &Self) -> bool {
        self.still_tolerates(faults, own)
    }
}

impl<S: Spec> crate::check::linearizable::ParallelCheck<'_, S> {
    /// Renamed to [`check_part`](crate::check::linearizable::ParallelCheck::check_part).
    #[deprecated(note = "renamed to `check_part`")]
    pub fn look(&self, share: usize) -> crate::check::linearizable::PartialResult {
        self.check_part(share)
    }
}

#[cfg(test)]
#[allow(deprecated)]
mod tests {
    use crate::spec::Passage;

    #[test]
    #[allow(unused_imports)] // The test is that they compile.
    fn variants_can_be_imported_through_old_enum_names() {
        use crate::check::linearizable::Verdict::Linearizable;
        use crate::check::linearizable::Watch::*;
        use crate::faults::Keep::*;
        use crate::param::Default::*;
        use crate::workload::Turn::*;
    }

    #[test]
    fn a_match_on_the_old_variants_of_passage_is_exhaustive() {
        assert!(match Passage::UnrecordedResults {
            Passage::In(_) | Passage::Out(_) | Passage::Empty => false,
            Passage::Unheard => true,
        });
    }
}
