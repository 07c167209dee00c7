//! A trial of the pass, and its form in a hunt's state.

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use shaketable_verdicts::trials::{List, State};

use super::plan::Stage;
use crate::generator::{SiteAim, SiteFault, SiteTrial};

/// One fault at one site.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Trial {
    /// Indexes of sites. A merged trial has several, and the second listing has none.
    pub(super) sites: Vec<usize>,
    #[serde(flatten)]
    pub(crate) run: SiteTrial,
    pub(super) stage: Stage,
    /// `None` if it needs its exact visit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) aim: Option<SiteAim>,
}

/// The run identifies a trial. Shards may have it at different stages.
impl PartialEq for Trial {
    fn eq(&self, other: &Trial) -> bool {
        self.run == other.run
    }
}

impl Trial {
    /// Returns whether its site is in no listing, so that it has no exact visit.
    pub(super) fn is_discovered(&self) -> bool {
        self.aim.as_ref().is_some_and(|aim| aim.follows.is_some())
    }

    /// Returns whether no single visit of a listing can place its fault.
    pub(super) fn needs_trigger(&self) -> bool {
        self.is_discovered() || self.run.fault == SiteFault::KillEach
    }
}

/// Returns the aim of a trial that may run in a pack.
pub(super) fn shared_aim((trial, state): &(Trial, State)) -> Option<&SiteAim> {
    trial.aim.as_ref().filter(|_| state.may_share_run())
}

/// The format has the state among the fields of its trial.
#[derive(Serialize, Deserialize)]
struct Stored {
    #[serde(flatten)]
    trial: Trial,
    result: State,
}

pub(super) fn serialize<S: Serializer>(list: &List<Trial>, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(list.all().iter().cloned().map(|(trial, result)| Stored { trial, result }))
}

pub(super) fn deserialize<'a, D: Deserializer<'a>>(deserializer: D) -> Result<List<Trial>, D::Error> {
    let stored = Vec::<Stored>::deserialize(deserializer)?;
    Ok(Vec::from_iter(stored.into_iter().map(|Stored { trial, result }| (trial, result))).into())
}
