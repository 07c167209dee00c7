//! Finds the request of a suite's case in the present build.
//!
//! A fault names its request by the preceding test, which any edit of the suite can change. So the
//! case is tried on the present requests of its own test. If that test has lost writes, because it
//! was split or renamed, the case is also tried on its *heirs*: the tests that have gained requests
//! of the recorded kind, or of a new kind, which may be a renamed one. If the test is gone, those
//! can show the bug, but cannot confirm a fix.

use std::collections::BTreeSet;

use shaketable_sim::base::rng::Seed;
use shaketable_sim::faults::PlannedFault;
use shaketable_sim::faults::hosted::applications::RequestSelector;
use shaketable_sim::param::Value;
use shaketable_verdicts::fix::{Doubt, Variation};
use shaketable_verdicts::suite::{Baseline, Start, Status, Test};

use super::variations::Variations;
use crate::execution::run_once::Subject;
use crate::execution::runner::{Runner, unlimited};
use crate::runtime::Cancelled;
use crate::runtime::cause::{Cause, Occasion};
use crate::runtime::executions::Purpose;
use crate::runtime::races::{RaceTrial, all_trials, trials_like};
use crate::runtime::requests::{RequestReport, RequestSite, selects_request, short_digest, variant};

/// Stands for the case's own test among the senders, because its name may change.
const OWN_TEST: &str = "(this test)";

/// What the present build has in the place of the recorded request.
#[derive(Default)]
pub struct Lookup {
    /// The writes, for a case that loses a response.
    pub(super) writes: Vec<RequestSite>,
    /// The trials, for a race.
    pub(super) races: Vec<RaceTrial>,
    /// Why those cannot confirm a fix.
    pub(super) missing: Option<Doubt>,
    /// The sender of each write that is the test's own, or has the recorded kind or a new one.
    pub senders: Vec<String>,
    /// A digest of each kind of write in the suite, and each of their variants.
    pub write_kinds: Vec<String>,
    /// The numbers of passed and of skipped tests, if they have no names.
    pub marks: Option<(u64, u64)>,
    /// Whether the recorded fault now hits another test, which has always had such a request.
    pub(super) is_displaced: bool,
    /// The other tests that the case is tried on.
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
    pub fn test(self) -> Option<Test> {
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
    pub fn sender(self) -> Option<String> {
        let previous = self.case.race().map(|race| race.pair.after_test).or_else(|| self.selector()?.after_test);
        let previous = previous.filter(|_| self.suite_cause().is_none())?;
        let start = unlimited(self.listing(Variation::Sites, self.seed(0), Runner::UNLIMITED)).baseline?;
        names_after(&start, &previous).next()
    }

    /// Looks up the request in the whole suite, with the recorded seed.
    pub fn present_requests(self) -> Lookup {
        unlimited(self.look_up(Variation::Sites, self.seed(0), Runner::UNLIMITED))
    }

    /// Moves the faults at the requests of the sending test to its present place in the suite.
    pub(super) fn follow_test(self, faults: &mut [PlannedFault]) {
        let Some(RequestSelector { after_test: old, .. }) = self.selector() else { return };
        let Lookup { writes, is_displaced, .. } = self.present_requests();
        let last = writes.last().filter(|_| is_displaced || self.recorded.test.is_some());
        let Some(new) = last.and_then(|write| write.after_test.as_ref()) else { return };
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
        let has_names = !start.with_status(Status::Passed).iter().all(Test::is_unnamed);
        let wanted = self.test().or((!has_names).then_some(Test::Whole));
        let test = wanted.as_ref().and_then(|test| start.covering(test));
        let test = test.as_ref();
        let is_indirect = self.suite_cause().is_some_and(|cause| cause.is_indirect);
        let is_own = |previous: &str| test.is_some_and(|test| can_affect(&start, previous, test, is_indirect));
        let (mut found, kinds) = (Lookup::default(), self.request_kinds());
        let has_kind = |kind: &String| kinds.is_empty() || kinds.contains(kind);
        let present = sites.iter().map(|write| &write.shape.kind).chain(writers.iter().map(|it| &it.name.kind));
        let variants = sites.iter().filter_map(|write| variant(&write.shape.kind, &write.shape.detail));
        found.write_kinds = Vec::from_iter(BTreeSet::from_iter(present.map(|kind| short_digest(kind)).chain(variants)));
        let known = &self.recorded.write_kinds;
        let is_candidate = |kind: &String| has_kind(kind) || !(known.is_empty() || known.contains(&short_digest(kind)));

        // A fix often adds or replaces a request, so all writes of the test count.
        let (race, selector) = (self.case.race(), self.selector());
        writers.retain(|writer| race.is_some() && (is_own(&writer.after_test) || is_candidate(&writer.name.kind)));
        sites.retain(|write| selector.is_some() && (is_own(previous_test(write)) || is_candidate(&write.shape.kind)));
        let sender = |previous: &str| match is_own(previous) {
            true => Some(OWN_TEST.to_owned()),
            false => names_after(&start, previous).next(),
        };
        let places = sites.iter().map(previous_test).chain(writers.iter().map(|writer| &*writer.after_test));
        found.senders = places.filter_map(sender).collect();
        let heirs = heirs(&self.recorded.senders, &found.senders);
        let is_among = |tests: &[String], previous: &str| sender(previous).is_some_and(|name| tests.contains(&name));
        let is_in_scope =
            |previous: &str| is_own(previous) || is_among(&heirs, previous) || (test.is_none() && heirs.is_empty());
        writers.retain(|writer| is_in_scope(&writer.after_test));
        sites.retain(|write| is_in_scope(previous_test(write)));

        if let Some(race) = race {
            found.races = trials_like(&race.pair, &writers);
            found.is_replaced = found.races.is_empty() && test.is_some();
            if found.is_replaced {
                found.races = all_trials(&writers);
            }
        } else if let Some(RequestSelector { after_test, .. }) = selector {
            found.is_displaced =
                after_test.is_some_and(|old| !is_in_scope(&old) && is_among(&self.recorded.senders, &old));
            found.is_replaced = !sites.iter().any(|write| has_kind(&write.shape.kind));
            found.writes = sites;
        }
        let places =
            found.writes.iter().map(previous_test).chain(found.races.iter().map(|race| &*race.pair.after_test));
        found.successors = places.filter(|place| !is_own(place)).flat_map(|place| names_after(&start, place)).collect();
        found.successors.dedup();
        let count = |status| start.with_status(status).len() as u64;
        let (passed, skipped) = (count(Status::Passed), count(Status::Skipped));
        found.marks = (!has_names && passed > 0).then_some((passed, skipped));
        // Without names, any test that no longer runs may be the case's own.
        let may_be_gone = !has_names && self.recorded.marks.is_some_and(|then| passed < then.0 || skipped > then.1);
        if may_be_gone || (wanted.is_some() && test.is_none()) {
            found.missing = Some(Doubt::MissingTest);
        } else if self.is_at_request() && found.writes.is_empty() && found.races.is_empty() {
            found.missing = Some(Doubt::MissingRequest);
        }
        Ok(found)
    }

    /// Returns whether a cause is the recorded one, with a new name for its test or its request.
    pub(super) fn is_renamed_cause(self, cause: &Cause) -> bool {
        let Some((old, new)) = self.suite_cause().zip(cause.in_suite().cloned()) else {
            return self.case.race().is_some()
                && self.recorded.signature.starts_with("race/")
                && self.present_requests().is_replaced;
        };
        let is_among = |tests: &[String]| matches!(&new.test, Test::Named(name) if tests.contains(name));
        let is_same_test = |successors: &[String]| old.test == new.test || is_among(successors);
        // A request that the suite has always sent is not the successor of another.
        let is_new = |digest: &String| old.message.is_none() || !self.recorded.write_kinds.contains(digest);
        match (&old.occasion, &new.occasion) {
            _ if old.message.is_some() && old.message != new.message => false,
            // The first failing test and the count of the others both change with the suite.
            (Occasion::AfterHeal { .. }, Occasion::AfterHeal { .. }) => old != new,
            (one, other) if one == other && old.variant == new.variant => {
                let Lookup { missing, successors, is_displaced, .. } = self.present_requests();
                is_among(&successors) || (missing == Some(Doubt::MissingTest) && !is_displaced)
            }
            // A script, a transaction or a pipeline has been edited.
            (one, other) if one.overlaps(other) => {
                let Lookup { successors, write_kinds, .. } = self.present_requests();
                let is_gone = old.variant.as_ref().is_none_or(|variant| !write_kinds.contains(variant));
                let is_edited = old.variant == new.variant || (is_gone && new.variant.as_ref().is_none_or(is_new));
                is_edited && is_same_test(&successors)
            }
            (Occasion::LostResponse(_), Occasion::LostResponse(_)) | (Occasion::Refusal(_), Occasion::Refusal(_)) => {
                let Lookup { successors, is_replaced, .. } = self.present_requests();
                let has_new_kind = new.occasion.kinds().into_iter().any(|kind| is_new(&short_digest(kind)));
                is_replaced && (has_new_kind || new.variant.as_ref().is_some_and(is_new)) && is_same_test(&successors)
            }
            _ => false,
        }
    }
}

fn previous_test(write: &RequestSite) -> &str {
    write.after_test.as_deref().unwrap_or_default()
}

/// Returns the tests that send more than they did, if the case's own test sends less.
fn heirs(recorded: &[String], present: &[String]) -> Vec<String> {
    let change = |test: &str| {
        let [then, now] = [recorded, present].map(|senders| senders.iter().filter(|name| *name == test).count());
        now.cmp(&then)
    };
    let has_lost_writes = change(OWN_TEST).is_lt();
    present.iter().filter(|test| has_lost_writes && change(test).is_gt()).cloned().collect()
}

fn names_after(start: &Start, previous: &str) -> impl Iterator<Item = String> + use<> {
    let tests = Baseline(start).tests_after(previous).into_iter().filter(|test| !test.is_unnamed());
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_test_that_has_lost_writes_has_heirs() {
        let list = |text: &str| Vec::from_iter(text.split_whitespace().map(|name| name.replace("own", OWN_TEST)));
        for (present, expected) in [("own own a b", ""), ("own a b", "b"), ("a b", "b"), ("own a a", "a a"), ("a", "")]
        {
            assert_eq!(heirs(&list("own own a"), &list(present)), list(expected), "{present}");
        }
    }
}
