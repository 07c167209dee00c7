//! Finds the request of a suite's case in the present build.
//!
//! A fault names its request by the preceding test, which any edit of the suite can change. So the
//! case is tried on the present requests of its own test. If that test is gone, it is tried on all
//! requests of the recorded kind. Those can show the bug, but cannot confirm a fix.

use shaketable_sim::faults::PlannedFault;
use shaketable_sim::param::Value;
use shaketable_sim::protocol::internal::RequestSelector;
use shaketable_sim::rng::Seed;
use shaketable_verdicts::fix::{Doubt, Variation};
use shaketable_verdicts::suite::{Baseline, Start, Status, Test};

use super::variations::Variations;
use crate::execution::run_once::Subject;
use crate::execution::runner::{Runner, unlimited};
use crate::runtime::Cancelled;
use crate::runtime::executions::Purpose;
use crate::runtime::races::{RaceTrial, all_trials, trials_like};
use crate::runtime::requests::{Occasion, RequestReport, RequestSite, SuiteCause, selects_request};

/// What the present build has in the place of the recorded request.
#[derive(Default)]
pub(super) struct Lookup {
    /// The writes, for a case that loses a response.
    pub(super) writes: Vec<RequestSite>,
    /// The trials, for a race.
    pub(super) races: Vec<RaceTrial>,
    /// Why those cannot confirm a fix.
    pub(super) missing: Option<Doubt>,
    /// If the test is missing: the tests that send the recorded kind of request.
    pub(super) successors: Vec<String>,
    /// Whether the test no longer sends the recorded kind, as after a route is renamed.
    is_replaced: bool,
}

impl Variations<'_> {
    fn selector(self) -> Option<RequestSelector> {
        let last = self.case.plan.faults.iter().rfind(|fault| self.case.has_suite() && selects_request(fault))?;
        RequestSelector::of(&last.args)
    }

    /// Returns the kinds of the recorded requests.
    pub(super) fn request_kinds(self) -> Vec<String> {
        let of_race = self.case.race().into_iter().flat_map(|race| race.pair.requests).map(|request| request.kind);
        let mut kinds = Vec::from_iter(of_race.chain(self.selector().and_then(|selector| selector.kind)));
        kinds.dedup();
        kinds
    }

    /// Returns the test that has failed, or else the one that has sent the request.
    pub(super) fn test(self) -> Option<Test> {
        self.suite_cause().map(|cause| cause.test).or_else(|| self.recorded.test.clone().map(Test::Named))
    }

    /// Runs the suite without faults.
    fn listing(self, variation: Variation, seed: Seed, runner: Runner<'_>) -> Result<RequestReport, Cancelled> {
        let mut calm = self.unshrunk(variation).with_race(None);
        calm.plan.faults.clear();
        let outcome = runner.outcome(Subject::own(&calm), seed, Purpose::Variation)?;
        Ok(RequestReport::of(&outcome.diagnosis).cloned().unwrap_or_default())
    }

    /// Returns the test that sends the request of a crash or a race, while the case still fails.
    pub(super) fn sender(self) -> Option<String> {
        let previous = self.case.race().map(|race| race.pair.after_test).or_else(|| self.selector()?.after_test);
        let previous = previous.filter(|_| self.suite_cause().is_none())?;
        let start = unlimited(self.listing(Variation::Sites, self.seed(0), Runner::UNLIMITED)).baseline?;
        names_after(&start, &previous).next()
    }

    /// Looks up the request in the whole suite, with the recorded seed.
    pub(super) fn present_requests(self) -> Lookup {
        unlimited(self.look_up(Variation::Sites, self.seed(0), Runner::UNLIMITED))
    }

    /// Moves the faults at the requests of the sending test to its present place in the suite.
    pub(super) fn follow_test(self, faults: &mut [PlannedFault]) {
        let Some(RequestSelector { after_test: old, .. }) = self.recorded.test.as_ref().and(self.selector()) else {
            return;
        };
        let Some(new) = self.present_requests().writes.pop().and_then(|write| write.after_test) else { return };
        for fault in
            faults.iter_mut().filter(|fault| RequestSelector::of(&fault.args).is_some_and(|it| it.after_test == old))
        {
            fault.args.set("after-test", Value::Text(new.clone()));
        }
    }

    pub(super) fn look_up(self, variation: Variation, seed: Seed, runner: Runner<'_>) -> Result<Lookup, Cancelled> {
        if !self.is_at_request() && self.test().is_none() {
            return Ok(Lookup::default());
        }
        let RequestReport { baseline, mut sites, mut writers, .. } = self.listing(variation, seed, runner)?;
        let Some(start) = baseline else {
            return Ok(Lookup { missing: Some(Doubt::MissingTest), ..Lookup::default() });
        };
        let has_names = !start.with_status(Status::Passed).is_empty();
        let wanted = self.test().or((!has_names).then_some(Test::Whole));
        let test = wanted.as_ref().filter(|test| start.passing().contains(test));
        let is_indirect = self.suite_cause().is_some_and(|cause| cause.is_indirect);
        let is_in_scope = |previous: &str| test.is_none_or(|test| can_affect(&start, previous, test, is_indirect));

        let (mut found, kinds) = (Lookup::default(), self.request_kinds());
        if let Some(race) = self.case.race() {
            writers.retain(|writer| is_in_scope(&writer.after_test));
            found.races = trials_like(&race.pair, &writers);
            found.is_replaced = found.races.is_empty() && test.is_some();
            if found.is_replaced {
                found.races = all_trials(&writers);
            }
        } else if self.selector().is_some() {
            let has_kind = |write: &RequestSite| kinds.is_empty() || kinds.contains(&write.shape.kind);
            sites.retain(|write| is_in_scope(write.after_test.as_deref().unwrap_or_default()));
            // A fix often adds or replaces a request, so all writes of the test count.
            sites.retain(|write| test.is_some() || has_kind(write));
            found.is_replaced = test.is_some() && !sites.iter().any(has_kind);
            found.writes = sites;
        }
        if wanted.is_some() && test.is_none() {
            found.missing = Some(Doubt::MissingTest);
            let of_writes = found.writes.iter().filter_map(|write| write.after_test.as_ref());
            let previous = of_writes.chain(found.races.iter().map(|race| &race.pair.after_test));
            found.successors = previous.flat_map(|previous| names_after(&start, previous)).collect();
            found.successors.dedup();
        } else if self.is_at_request() && found.writes.is_empty() && found.races.is_empty() {
            found.missing = Some(Doubt::MissingRequest);
        }
        Ok(found)
    }

    /// Returns whether a cause is the recorded one, with a new name for its test or its request.
    pub(super) fn is_renamed_cause(self, cause: &str) -> bool {
        let Some((old, new)) = self.suite_cause().zip(SuiteCause::read(cause)) else {
            return self.case.race().is_some()
                && self.recorded.signature.starts_with("race/")
                && self.present_requests().is_replaced;
        };
        match (&old.occasion, &new.occasion) {
            // The cause names the first test that fails, which depends on their order.
            (Occasion::AfterHeal, Occasion::AfterHeal) => old.test != new.test,
            (one, other) if one == other => self.present_requests().missing == Some(Doubt::MissingTest),
            (Occasion::LostResponse(_), Occasion::LostResponse(_)) | (Occasion::Refusal(_), Occasion::Refusal(_)) => {
                old.test == new.test && self.present_requests().is_replaced
            }
            _ => false,
        }
    }
}

fn names_after(start: &Start, previous: &str) -> impl Iterator<Item = String> + use<> {
    let tests = Baseline(start).tests_after(previous).into_iter();
    tests.filter_map(|test| if let Test::Named(name) = test { Some(name) } else { None })
}

/// Returns whether the requests after the result of `previous` can affect a test.
fn can_affect(start: &Start, previous: &str, test: &Test, is_indirect: bool) -> bool {
    let baseline = Baseline(start);
    if is_indirect || *test == Test::Whole {
        previous.is_empty() || baseline.rank(&Test::Named(previous.to_owned())) < baseline.rank(test)
    } else {
        baseline.tests_after(previous).iter().any(|own| own.has_name_of(test))
    }
}
