//! The progress of one scenario through its lists, which is a part of the hunt's state.

use serde::{Deserialize, Serialize};
use shaketable_commands::search::hunt::{MOST, SavedPlans};

use super::archive::Archive;
use super::patterns::PatternList;
use super::races::RaceList;
use super::requests::RequestList;
use super::shares::Shares;
use super::short_runs::ShortRuns;
use super::sites::SitePass;

#[derive(Default, Serialize, Deserialize)]
pub(super) struct Plans {
    /// The moments to branch at.
    #[serde(default, skip_serializing_if = "Archive::is_empty")]
    pub(super) archive: Archive,
    #[serde(default, skip_serializing_if = "SitePass::is_empty")]
    pub(super) sites: SitePass,
    #[serde(default, skip_serializing_if = "PatternList::is_empty")]
    pub(super) patterns: PatternList,
    #[serde(default, skip_serializing_if = "RequestList::is_empty")]
    pub(super) requests: RequestList,
    #[serde(default, skip_serializing_if = "RaceList::is_empty")]
    pub(super) races: RaceList,
    #[serde(default, skip_serializing_if = "Shares::is_empty")]
    pub(super) shares: Shares,
    /// `None` unless the hunt has begun with short runs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) short: Option<ShortRuns>,
}

impl Plans {
    /// Returns `None` if no hunt can have saved these.
    pub(super) fn read(saved: &SavedPlans) -> Option<Plans> {
        let plans = Plans::deserialize(saved).ok()?;
        let is_plausible = plans.short.iter().all(|short| short.total().runs.max(short.random_runs) < MOST);
        is_plausible.then_some(plans)
    }

    /// Reads those of a state that has been checked.
    pub(super) fn of(saved: &SavedPlans) -> Plans {
        Plans::read(saved).expect("the state is sound")
    }

    pub(super) fn saved(&self) -> SavedPlans {
        serde_json::to_value(self).and_then(serde_json::from_value).expect("names and numbers can be written")
    }

    /// Adds the progress of another shard. `runs` is the number of runs of both.
    pub(super) fn merge(&mut self, other: Plans, runs: u64) {
        self.archive.merge(other.archive, runs);
        self.sites.merge(other.sites);
        self.patterns.merge(other.patterns);
        other.short.into_iter().for_each(|short| self.short.get_or_insert_default().merge(short));
        self.races.merge(other.races);
        self.requests.merge(other.requests);
    }
}
