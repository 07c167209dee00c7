//! The former names of methods and variants. Those of types are aliases in their own modules.

use crate::faults::PlannedFault;
use crate::spec::Spec;
use crate::time::Span;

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
