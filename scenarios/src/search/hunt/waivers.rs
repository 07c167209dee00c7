//! The known failures that `test --known` reports without failing.
//!
//! They change neither the runs nor the saved state, so a hunt can resume with other waivers.

use shaketable_reports::triage::{KnownFailure, Source};
use shaketable_sim::protocol::internal::{Remark, RemarkClass};

use super::state::{Find, State};

#[derive(Clone)]
struct Waiver {
    signature: String,
    cause: String,
    /// The case or the report that lists the failure.
    path: String,
}

#[derive(Clone, Default)]
pub(crate) struct Waivers(Vec<Waiver>);

impl Waivers {
    /// Waives the failures of open cases, and those of reports unless their case expects a pass.
    pub(crate) fn new(baseline: &[KnownFailure]) -> Waivers {
        let is_waived = |known: &&KnownFailure| match known.source {
            Source::OpenCase => true,
            Source::FixedCase => false,
            Source::Report => !baseline.iter().any(|other| other.source == Source::FixedCase && other.key == known.key),
        };
        let waiver = |KnownFailure { key, path, .. }: &KnownFailure| Waiver {
            signature: key.signature.clone(),
            cause: key.cause.clone(),
            path: path.clone(),
        };
        Waivers(baseline.iter().filter(is_waived).map(waiver).collect())
    }

    /// Returns the file that waives a failure. The causes must be equal, because an older case
    /// without one would otherwise waive the failures of all tests.
    pub(crate) fn file_for(&self, find: &Find, state: &State) -> Option<&str> {
        // A system that fails without faults may get no other run, and so must not pass.
        let works = state.lanes.iter().all(|lane| Remark::all(RemarkClass::Setup, &lane.coverage).is_empty());
        let waiver = self.0.iter().find(|waiver| waiver.signature == find.signature && waiver.cause == find.cause)?;
        (works && !find.expected).then_some(&waiver.path)
    }

    /// Returns whether a failure is neither expected nor waived.
    pub(crate) fn leave_failure(&self, state: &State) -> bool {
        state.finds.iter().any(|find| !find.expected && self.file_for(find, state).is_none())
    }
}
