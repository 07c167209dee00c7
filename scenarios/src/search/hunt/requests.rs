//! The progress of a hunt through the writes whose responses it loses.
//!
//! For a suite, one run screens a site of each test. A site whose test fails is then run alone,
//! because an earlier fault may have caused that. Other scenarios have a few sites in each run.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use shaketable_reports::counted;
use shaketable_sim::protocol::internal::RequestSelector;
use shaketable_sim::run::{Run, Verdict};
use shaketable_sim::sort::CompactSort;

use super::origin::RequestRun;
use super::trial_result::TrialResult;
use crate::registry::AnyService;
use crate::runtime::requests::{Judgment, RequestReport, RequestShape, RequestSite};
use crate::scenario::Scenario;
use crate::sweep::shards::Shard;

/// The most cases to review. Each costs several runs of the whole suite.
const MAX_REVIEWS: usize = 4;

/// A fault that ends the suite costs a whole run. After this many of one shape, its other sites are
/// skipped.
const MAX_ENDINGS: usize = 4;

/// Without a suite: the most sites of a hunt, and of one run.
const MAX_SITES: usize = 60;
const PACK: usize = 6;

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Stage {
    Pending,
    /// Its request did not occur in one run.
    Missed,
    /// Its test failed in a screening, and passed with a refusal.
    Suspected,
    /// Its test failed in a screening, without a connection error.
    Unclear,
    /// The same alone, so its case is due.
    NeedsCase,
    Tolerated,
    ErrorReached,
    ToReview,
    Failed,
    Undecided,
    /// Its shape has ended the suite in other tests.
    Skipped,
}

impl Stage {
    fn needs_screening(self) -> bool {
        matches!(self, Stage::Pending | Stage::Missed)
    }

    fn after_miss(self) -> Stage {
        if self == Stage::Pending { Stage::Missed } else { Stage::Undecided }
    }
}

#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct RequestList {
    trials: Vec<(RequestSite, Stage)>,
    /// The properties that fail even without faults.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    ignored: Vec<String>,
    /// The shape of each fault after which no later test reached its site.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    endings: Vec<RequestShape>,
}

impl RequestList {
    pub(super) fn new(scenario: &Scenario, report: &RequestReport, ignored: Vec<String>) -> RequestList {
        let most = if scenario.has_suite() { usize::MAX } else { MAX_SITES };
        let sites = report.sites.iter().filter(|site| scenario.may_lose_response(site)).take(most);
        let trials = sites.map(|site| (site.clone(), Stage::Pending)).collect();
        RequestList { trials, ignored, endings: Vec::new() }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.trials.is_empty()
    }

    fn at(&self, stages: &'static [Stage]) -> impl Iterator<Item = &RequestSite> {
        self.trials.iter().filter(|(_, stage)| stages.contains(stage)).map(|(site, _)| site)
    }

    pub(super) fn has_pending(&self, shard: Shard) -> bool {
        self.next_run(shard, &[]).is_some()
    }

    /// Returns the next run of a shard, after those that are planned.
    pub(super) fn next_run(&self, shard: Shard, planned: &[&RequestRun]) -> Option<RequestRun> {
        let own = self.trials.iter().enumerate().filter(|(index, _)| shard.owns(*index)).map(|(_, trial)| trial);
        let is_planned = |site: &RequestSite| planned.iter().any(|run| run.sites().contains(site));
        let open: Vec<&(RequestSite, Stage)> = own.filter(|(site, _)| !is_planned(site)).collect();
        // One confirmed test is enough for each shape: the others most likely share its bug.
        let alone = planned.iter().filter(|run| !matches!(run, RequestRun::Packed(_))).flat_map(|run| run.sites());
        let confirmed: Vec<&RequestSite> = self.at(&[Stage::Failed]).chain(alone.clone()).collect();
        let first = |wanted: Stage, covered: &[&RequestSite]| {
            let is_new = |site: &RequestSite| covered.iter().all(|other| other.shape != site.shape);
            open.iter().find(|(site, stage)| *stage == wanted && is_new(site)).map(|(site, _)| site.clone())
        };
        let reviewed: Vec<&RequestSite> = self.at(&[Stage::NeedsCase, Stage::ToReview]).chain(alone).collect();
        let covered = [&confirmed[..], &reviewed[..]].concat();
        let unclear = || first(Stage::Unclear, &covered).filter(|_| reviewed.len() < MAX_REVIEWS);
        (first(Stage::Suspected, &confirmed).map(RequestRun::Alone))
            .or_else(|| self.next_pack(&open, planned).map(RequestRun::Packed))
            .or_else(|| first(Stage::NeedsCase, &[]).map(RequestRun::Review))
            .or_else(|| unclear().map(RequestRun::Alone))
    }

    /// Returns a site of each test, or else a few of one caller. Untried shapes come first.
    fn next_pack(&self, open: &[&(RequestSite, Stage)], planned: &[&RequestRun]) -> Option<Vec<RequestSite>> {
        let settled = self.trials.iter().filter(|(_, stage)| !stage.needs_screening()).map(|(site, _)| site);
        let sites = settled.chain(planned.iter().flat_map(|run| run.sites()));
        let mut tried: BTreeSet<&RequestShape> = sites.map(|site| &site.shape).collect();
        let waiting = open.iter().filter(|(_, stage)| stage.needs_screening()).map(|(site, _)| site);
        let (mut pack, mut tests): (Vec<(usize, &RequestSite)>, _) = (Vec::new(), BTreeSet::new());
        for only_untried in [true, false] {
            for (index, site) in waiting.clone().enumerate() {
                let has_room = match &site.after_test {
                    Some(test) => !tests.contains(test),
                    // A lost response to a caller would hide the mistakes of its server.
                    None => {
                        let fits = |&(at, other): &(usize, &RequestSite)| {
                            at != index && other.shape.caller == site.shape.caller
                        };
                        pack.len() < PACK && pack.iter().all(fits)
                    }
                };
                if has_room && !(only_untried && tried.contains(&site.shape)) {
                    tried.insert(&site.shape);
                    tests.extend(site.after_test.as_ref());
                    pack.push((index, site));
                }
            }
        }
        pack.compact_sort_by_key(|(index, _)| *index);
        (!pack.is_empty()).then(|| pack.into_iter().map(|(_, site)| site.clone()).collect())
    }

    fn update(&mut self, site: &RequestSite, next: impl FnOnce(Stage) -> Stage) {
        if let Some((_, stage)) = self.trials.iter_mut().find(|(known, _)| known == site) {
            *stage = next(*stage);
        }
    }

    /// Records a run of a suite.
    pub(super) fn record_tests(&mut self, planned: &RequestRun, run: &Run<AnyService>, judgments: &[Judgment]) {
        let is_alone = !matches!(planned, RequestRun::Packed(_));
        let has_progress = judgments.iter().any(|judgment| *judgment != Judgment::Unreached);
        for (index, site) in planned.sites().iter().enumerate() {
            self.update(site, |stage| match judgments.get(index) {
                // Another check has ended the run, such as that of a service's exit.
                None if matches!(run.verdict, Verdict::Violation(_)) && is_alone => Stage::Failed,
                None if !is_alone && was_hit(site, run) => Stage::Suspected,
                Some(Judgment::Unreached) if has_progress => stage,
                None | Some(Judgment::Missed | Judgment::Unreached) => stage.after_miss(),
                Some(Judgment::Tolerated) => Stage::Tolerated,
                Some(Judgment::ErrorReached) => Stage::ErrorReached,
                Some(Judgment::Differs) if is_alone => Stage::Failed,
                Some(Judgment::Differs) => Stage::Suspected,
                Some(Judgment::Unclear) => match planned {
                    RequestRun::Packed(_) => Stage::Unclear,
                    RequestRun::Alone(_) => Stage::NeedsCase,
                    RequestRun::Review(_) => Stage::ToReview,
                },
            });
        }
        let reached = judgments.iter().rposition(|judgment| *judgment != Judgment::Unreached);
        if let Some(last) = reached.filter(|last| last + 1 < judgments.len()) {
            self.note_ending(&planned.sites()[last].shape);
        }
    }

    fn note_ending(&mut self, shape: &RequestShape) {
        self.endings.push(shape.clone());
        if self.endings.iter().filter(|other| *other == shape).count() >= MAX_ENDINGS {
            let waiting =
                self.trials.iter_mut().filter(|(site, stage)| site.shape == *shape && stage.needs_screening());
            waiting.for_each(|(_, stage)| *stage = Stage::Skipped);
        }
    }

    /// Records a run without a suite. `repeated` are its known failures, which its verdict omits.
    pub(super) fn record_run(&mut self, planned: &RequestRun, run: &Run<AnyService>, repeated: &[String]) {
        let result = TrialResult::of_run(run, repeated, &self.ignored);
        for site in planned.sites() {
            self.update(site, |stage| match result {
                _ if !was_hit(site, run) => stage.after_miss(),
                TrialResult::Failed => Stage::Failed,
                TrialResult::Tolerated => Stage::Tolerated,
                _ => Stage::Undecided,
            });
        }
    }

    /// Adds the results of another shard. It has the same list, if it has begun.
    pub(super) fn merge(&mut self, other: RequestList) {
        if self.is_empty() {
            *self = other;
            return;
        }
        for ((_, own), (_, other)) in self.trials.iter_mut().zip(other.trials) {
            if matches!(own, Stage::Pending | Stage::Skipped) && other != Stage::Pending {
                *own = other;
            }
        }
    }

    /// Returns about how many runs remain. A suite needs one for each site of its busiest test.
    pub(super) fn remaining_runs(&self) -> u64 {
        let waiting: Vec<&RequestSite> = self.at(&[Stage::Pending, Stage::Missed]).collect();
        let packs = match waiting.first() {
            Some(RequestSite { after_test: Some(_), .. }) => {
                waiting.chunk_by(|one, other| one.after_test == other.after_test).map(<[_]>::len).max().unwrap_or(0)
            }
            _ => waiting.len().div_ceil(PACK),
        };
        packs.max(usize::from(self.has_pending(Shard::WHOLE))) as u64
    }

    pub(super) fn progress(&self) -> String {
        let count = |stages| self.at(stages).count();
        let (all, left) = (self.trials.len(), count(&[Stage::Pending, Stage::Missed]));
        let skipped = count(&[Stage::Skipped]);
        let is_repeated = |site: &&RequestSite| self.at(&[Stage::Failed]).any(|failed| failed.shape == site.shape);
        let repeated = self.at(&[Stage::Suspected]).filter(is_repeated).count();
        let failed = match count(&[Stage::Failed]) {
            0 => "none failed".to_owned(),
            failed => format!("{failed} failed"),
        };
        let others = [
            (repeated, "more with the same requests"),
            (count(&[Stage::Suspected]) - repeated, "to confirm"),
            (count(&[Stage::Tolerated]), "tolerated"),
            (count(&[Stage::ErrorReached]), "where the error reached the test"),
            (count(&[Stage::Unclear, Stage::NeedsCase, Stage::ToReview]), "to review"),
            (count(&[Stage::Undecided]), "undecided"),
            (skipped, "skipped because they would end the suite"),
            (left, "left"),
        ];
        let others = others.iter().filter(|(count, _)| *count > 0).map(|(count, label)| format!(", {count} {label}"));
        let tried = format!("{} of {} tried", all - left - skipped, counted(all as u64, "lost response"));
        format!("{tried}, {failed}{}", String::from_iter(others))
    }
}

fn was_hit(site: &RequestSite, run: &Run<AnyService>) -> bool {
    let wanted =
        RequestSelector { kind: Some(site.shape.kind.clone()), nth: site.nth, after_test: site.after_test.clone() };
    run.applied.iter().any(|fault| fault.acted > 0 && RequestSelector::of(&fault.args).as_ref() == Some(&wanted))
}
