//! The progress of a hunt through the writes whose responses it loses.
//!
//! For a suite, one run screens a site of each test. Other scenarios have a few sites in each run.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use shaketable_core::runtime::requests::{RequestReport, RequestShape, RequestSite};
use shaketable_core::scenario::Scenario;
use shaketable_core::sweep::shard::Shard;
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::faults::hosted::applications::RequestSelector;
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::Run;
use shaketable_text::counted;
use shaketable_verdicts::trials::{List, Observation, Pending, State};

use super::origin::RequestRun;
use super::trial_result::{self, TrialRun};
use crate::generator::requests::may_lose_response;

/// A fault that ends the suite costs a whole run. After this many of one shape, its other sites are
/// postponed.
const MAX_ENDINGS: usize = 4;

/// Without a suite: the most sites of a hunt, and of one run.
const MAX_SITES: usize = 60;
const PACK: usize = 6;

#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct RequestList {
    trials: List<RequestSite>,
    /// The properties that fail even without faults.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    ignored: Vec<String>,
    /// The shape of each fault after which no later test reached its site.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    endings: Vec<RequestShape>,
    /// Whether a suite has sent a request again after its fault.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) has_resend: bool,
    /// Whether a failure stands only for the similar requests of its own test.
    #[serde(skip)]
    pub(super) confirms_each_test: bool,
}

impl RequestList {
    pub(super) fn new(scenario: &Scenario, report: &RequestReport, ignored: Vec<String>) -> RequestList {
        let most = if scenario.has_suite() { usize::MAX } else { MAX_SITES };
        let sites = report.sites.iter().filter(|site| may_lose_response(scenario, site)).take(most);
        RequestList { trials: sites.cloned().collect(), ignored, ..RequestList::default() }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.trials.all().is_empty()
    }

    pub(super) fn has_begun(&self) -> bool {
        self.trials.all().iter().any(|(_, state)| *state != State::Pending)
    }

    pub(super) fn states(&self) -> Vec<State> {
        self.trials.all().iter().map(|(_, state)| *state).collect()
    }

    /// Returns the sites that have failed in a pack, and have yet to run alone.
    pub(super) fn suspects(&self) -> impl Iterator<Item = &RequestSite> {
        self.trials.unconfirmed(self.similarity())
    }

    pub(crate) fn unconfirmed(&self) -> usize {
        self.suspects().count()
    }

    /// Returns the rule by which two sites need only one confirmation.
    fn similarity(&self) -> fn(&RequestSite, &RequestSite) -> bool {
        match self.confirms_each_test {
            true => |one, other| one.after_test == other.after_test && fail_alike(one, other),
            false => fail_alike,
        }
    }

    pub(super) fn has_pending(&self, shard: Shard) -> bool {
        self.next_run(shard, &[]).is_some()
    }

    /// Returns the next run of a shard, after those that are planned.
    pub(super) fn next_run(&self, shard: Shard, planned: &[&RequestRun]) -> Option<RequestRun> {
        let planned: Vec<&RequestSite> = planned.iter().flat_map(|run| run.sites()).collect();
        Some(match self.trials.next(|index| shard.owns(index), &planned, self.similarity())? {
            Pending::Pack(waiting) => {
                let cheap: Vec<_> = waiting.iter().copied().filter(|site| !self.ends_suite(&site.shape)).collect();
                RequestRun::Packed(self.pack(if cheap.is_empty() { &waiting } else { &cheap }, &planned))
            }
            Pending::Alone(site) => RequestRun::Alone(site.clone()),
            Pending::Review(site) => RequestRun::Review(site.clone()),
        })
    }

    /// Returns a site of each test, or else a few of one caller. Untried shapes come first.
    fn pack(&self, waiting: &[&RequestSite], planned: &[&RequestSite]) -> Vec<RequestSite> {
        let settled = self.trials.all().iter().filter(|(_, state)| !state.may_share_run()).map(|(site, _)| site);
        let mut tried: BTreeSet<&RequestShape> =
            settled.chain(planned.iter().copied()).map(|site| &site.shape).collect();
        let (mut pack, mut tests): (Vec<(usize, &RequestSite)>, _) = (Vec::new(), BTreeSet::new());
        for only_untried in [true, false] {
            for (index, site) in waiting.iter().copied().enumerate() {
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
                if has_room && !(only_untried && (site.is_migration || tried.contains(&site.shape))) {
                    tried.insert(&site.shape);
                    tests.extend(site.after_test.as_ref());
                    pack.push((index, site));
                }
            }
        }
        pack.compact_sort_by_key(|(index, _)| *index);
        pack.into_iter().map(|(_, site)| site.clone()).collect()
    }

    pub(super) fn record(&mut self, planned: &RequestRun, ran: TrialRun<'_>) {
        let (sites, has_suite) = (planned.sites(), ran.scenario.has_suite());
        // The screening of a suite saves no case, even if it has only one fault.
        let is_alone = sites.len() == 1 && !(has_suite && matches!(planned, RequestRun::Packed(_)));
        let judged = RequestReport::of(ran.diagnosis).map_or(&[][..], |report| &report.observations);
        let failure = ran.failure(&self.ignored);
        let observe = |(index, site)| match judged.get(index) {
            Some(&observation) if failure.is_none() => observation,
            _ if !was_hit(site, ran.run) => failure.map_or(Observation::Missed, |_| Observation::Unreached),
            _ => match trial_result::observe(failure, true, ran.has_later_check()) {
                // One lost response may have ended the test that would have checked the others.
                Observation::Unchecked if !is_alone => Observation::Undecided,
                observation => observation,
            },
        };
        let observations = sites.iter().enumerate().map(observe);
        self.trials.record(&Vec::from_iter(sites.iter().zip(observations)), is_alone);

        self.has_resend |= RequestReport::of(ran.diagnosis).is_some_and(|report| report.has_resend);
        let failures = RequestReport::of(ran.diagnosis).map_or(&[][..], |report| &report.failures);
        for (site, failure) in sites.iter().zip(failures).filter(|(_, failure)| failure.is_some()) {
            self.trials.trials_mut().filter(|known| *known == site).for_each(|known| known.failure = *failure);
        }

        let reached = judged.iter().rposition(|observation| *observation != Observation::Unreached);
        if let Some(last) = reached.filter(|last| last + 1 < judged.len()) {
            self.endings.push(sites[last].shape.clone());
        }
    }

    fn ends_suite(&self, shape: &RequestShape) -> bool {
        self.endings.iter().filter(|other| *other == shape).count() >= MAX_ENDINGS
    }

    /// Adds the results of another shard. It has the same list, if it has begun.
    pub(super) fn merge(&mut self, other: RequestList) {
        if self.is_empty() {
            (self.ignored, self.endings) = (other.ignored, other.endings);
        }
        self.has_resend |= other.has_resend;
        self.trials.merge(other.trials);
    }

    /// Returns about how many runs remain. A suite needs one for each site of its busiest test.
    pub(crate) fn remaining_runs(&self) -> u64 {
        let waiting: Vec<&RequestSite> =
            self.trials.at(&[State::Pending, State::Missed, State::Overshadowed]).collect();
        let packs = match waiting.first() {
            Some(RequestSite { after_test: Some(_), .. }) => {
                waiting.chunk_by(|one, other| one.after_test == other.after_test).map(<[_]>::len).max().unwrap_or(0)
            }
            _ => waiting.len().div_ceil(PACK),
        };
        let alone = self.unconfirmed() + self.trials.at(&[State::Isolated]).count();
        (packs + alone).max(usize::from(self.has_pending(Shard::WHOLE))) as u64
    }

    /// Returns the number of sites that have a result, and the number of all.
    pub(crate) fn counts(&self) -> (usize, usize) {
        (self.trials.all().iter().filter(|(_, state)| !state.is_open()).count(), self.trials.all().len())
    }

    pub(super) fn progress(&self) -> String {
        let count = |states| self.trials.at(states).count();
        let (all, failed) = (self.trials.all().len(), count(&[State::Failed]));
        let left = count(&[State::Pending, State::Missed, State::Overshadowed, State::Isolated]);
        let others = [
            (count(&[State::Suspected]) - self.unconfirmed(), "more with the same requests"),
            (self.unconfirmed(), "to confirm"),
            (count(&[State::Tolerated]), "tolerated"),
            (count(&[State::ErrorReached]), "where the error reached the test"),
            (count(&[State::Unclear, State::NeedsCase, State::ToReview]), "to review"),
            (count(&[State::Flaky]), "in flaky tests"),
            (count(&[State::Unchecked, State::Inapplicable]), "not tested"),
            (count(&[State::Undecided]), "inconclusive"),
            (left, "left"),
        ];
        assert_eq!(failed + others.iter().map(|(count, _)| count).sum::<usize>(), all, "each trial is in one count");
        let others = others.iter().filter(|(count, _)| *count > 0).map(|(count, label)| format!(", {count} {label}"));
        let tried = format!("{} of {} tried", all - left, counted(all as u64, "lost response"));
        let failed = if failed == 0 { "none".to_owned() } else { failed.to_string() };
        format!("{tried}, {failed} failed{}", String::from_iter(others))
    }
}

/// Returns whether two sites seem to show one defect. Its message differs between tests.
fn fail_alike(one: &RequestSite, other: &RequestSite) -> bool {
    let is_same_route = (one.shape.caller, one.shape.server) == (other.shape.caller, other.shape.server);
    match one.failure.zip(other.failure) {
        Some((first, second)) if one.after_test == other.after_test => is_same_route && first == second,
        // The commands of a pipeline have different kinds.
        Some((first, second)) if one.shape.kind != other.shape.kind => {
            is_same_route && first.requests == second.requests
        }
        _ => one.shape == other.shape,
    }
}

fn was_hit(site: &RequestSite, run: &Run<AnyService>) -> bool {
    let wanted =
        RequestSelector { kind: Some(site.shape.kind.clone()), nth: site.nth, after_test: site.after_test.clone() };
    run.applied.iter().any(|fault| fault.acted > 0 && RequestSelector::of(&fault.args).as_ref() == Some(&wanted))
}
