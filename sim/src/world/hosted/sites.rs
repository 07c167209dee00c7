//! Follows the crash sites that hosted nodes reach: for triggers, as states, and for a hunt's list.

use crate::base::digest::digest_of;
use crate::base::id::NodeId;
use crate::base::sorted::Map;
use crate::result::{CrashSite, SiteKind, SiteVisit};
use crate::world::Core;

/// The most visits that a run lists. Beyond it, only the rare ones are added.
const MAX_VISITS: usize = 50_000;

/// Bounds the memory if file names differ in ways that their patterns do not hide.
const MAX_SITES: usize = 2_000;

/// The number of visits of each site, by the digest of its name.
#[derive(Clone, Default)]
pub(super) struct SiteCounts(Map<u64, u64>);

impl SiteCounts {
    /// Counts a visit. Returns whether it is the 1st, 2nd, 4th, 8th, … of its site.
    fn add(&mut self, site: u64) -> bool {
        if self.0.len() >= MAX_SITES && !self.0.contains_key(&site) {
            return false;
        }
        let count = self.0.get_or_default(site);
        *count += 1;
        count.is_power_of_two()
    }
}

impl Core<'_> {
    pub(super) fn on_site(&mut self, node: NodeId, site: CrashSite) {
        let milestone = format!("{}{}", CrashSite::PREFIX, site.name);
        let state = digest_of(&milestone);
        self.note_effect(|| format!("reached {milestone}"));
        self.note_property(node, &milestone);
        if site.kind <= SiteKind::UnsyncedMessage {
            self.note_property(node, CrashSite::UNSYNCED);
        }
        if matches!(site.kind, SiteKind::UnsyncedResponse | SiteKind::Response) {
            self.diagnosis.first_response.get_or_insert(self.now);
        }
        let is_rare = self.hosted_mut().sites.add(state);
        if is_rare {
            self.note_property(node, CrashSite::RARE);
            self.cover_report(node, state);
        }
        if self.healed_at().is_none() && (is_rare || self.diagnosis.site_visits.len() < MAX_VISITS) {
            self.diagnosis.site_visits.push(SiteVisit { site, node, at: self.now });
        }
    }
}
