//! The origin of a run, from which a resumed hunt makes it again.

use serde::{Deserialize, Serialize};
use shaketable_commands::search::hunt::{Origin, PreparedRun, RunTraits};
use shaketable_core::runtime::races::RaceTrial;
use shaketable_core::runtime::requests::RequestSite;
use shaketable_sim::base::time::Span;
use shaketable_verdicts::classes::{Certainty, Classes};

use super::archive::Lineage;
use super::short_run::{ShortFaults, ShortRun};
use crate::generator::{Pack, PatternTrial, SiteTrial};

/// How a run was made.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum RunOrigin {
    /// Drawn from the seed of its index.
    Anew,
    /// As a branch of a run of programs, at the moment of this state.
    Branch(u64, Lineage),
    Sites(SiteRun),
    Patterns(Vec<PatternTrial>),
    Requests(RequestRun),
    Race(RaceTrial),
    /// Drawn from the seed of its index, but without these classes of fault.
    Without(Vec<Classes>),
    Short(ShortRun),
    /// As the full run without faults, after the first short runs.
    Listing,
}

impl RunOrigin {
    /// Returns `None` if no hunt can have saved this origin.
    pub(super) fn read(saved: &Origin) -> Option<RunOrigin> {
        match saved {
            Origin::Anew => Some(RunOrigin::Anew),
            Origin::Guided(value) => RunOrigin::deserialize(value).ok(),
        }
    }

    /// Reads one of a state that has been checked.
    pub(super) fn of(saved: &Origin) -> RunOrigin {
        RunOrigin::read(saved).expect("the state is sound")
    }

    pub(super) fn saved(&self) -> Origin {
        match self {
            RunOrigin::Anew => Origin::Anew,
            other => Origin::Guided(serde_json::to_value(other).expect("names and numbers can be written")),
        }
    }

    /// Returns a run with this origin.
    pub(super) fn assign<'a>(&self, run: PreparedRun<'a>) -> PreparedRun<'a> {
        let traits = RunTraits {
            certainty: self.certainty(),
            decides_trials: self.decides_trials(),
            is_short: matches!(self, RunOrigin::Short(_)),
            is_listing: *self == RunOrigin::Listing,
        };
        PreparedRun { origin: self.saved(), traits, ..run }
    }

    pub(super) fn patterns(&self) -> &[PatternTrial] {
        match self {
            RunOrigin::Patterns(trials) => trials,
            _ => &[],
        }
    }

    /// Returns whether the lists of the full runs depend on the run's result.
    fn decides_trials(&self) -> bool {
        !matches!(self, RunOrigin::Anew | RunOrigin::Branch(..) | RunOrigin::Without(_) | RunOrigin::Short(_))
    }

    pub(super) fn short_wait(&self) -> Option<Span> {
        if let RunOrigin::Short(run) = self { run.wait } else { None }
    }

    /// Returns how likely it is that a failure of such a run needs all of its classes of fault.
    fn certainty(&self) -> Certainty {
        let trials = match self {
            RunOrigin::Race(_) | RunOrigin::Short(ShortRun { faults: ShortFaults::Pattern(_), .. }) => 1,
            RunOrigin::Sites(run) => run.trials().len(),
            RunOrigin::Requests(run) => run.sites().len(),
            _ => self.patterns().len(),
        };
        if trials == 1 { Certainty::Likely } else { Certainty::Unknown }
    }
}

/// A run that loses the responses to some writes.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum RequestRun {
    /// Without sites, it is the run of a suite without faults.
    Packed(Vec<RequestSite>),
    Alone(RequestSite),
    /// Repeats the run alone, to save a case that needs a review.
    Review(RequestSite),
}

impl RequestRun {
    pub(super) fn sites(&self) -> &[RequestSite] {
        match self {
            RequestRun::Packed(sites) => sites,
            RequestRun::Alone(site) | RequestRun::Review(site) => std::slice::from_ref(site),
        }
    }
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
