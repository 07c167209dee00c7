//! Repeats a lost response with other seeds, to tell a bug from a flaky test.

use shaketable_core::runtime::Cancelled;
use shaketable_core::runtime::cause::subject;
use shaketable_core::runtime::requests::{RequestShape, RequestSite};
use shaketable_sim::base::rng::Seed;
use shaketable_sim::faults::PlannedFault;
use shaketable_sim::faults::hosted::applications::RequestSelector;
use shaketable_sim::param::{Args, Value};
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::Run;
use shaketable_text::counted;
use shaketable_verdicts::Step;
use shaketable_verdicts::suite::{Baseline, QUICK_SEEDS, Repeat, Repeated, Repetition, Start, Status, Test};
use shaketable_verdicts::trials::Observation;

use super::identity::Identity;
use super::words::Words;
use crate::explain::controls::Examination;
use crate::machine::suite::{Attempt, Observed};
use crate::machine::traffic::{Hit, RequestLog};
use crate::spec::test_commands::selection::with_only_test;

/// A test that has failed after a lost response, but not in that way with a refusal.
#[derive(Clone, Copy)]
pub(super) struct Candidate<'a> {
    pub(super) baseline: Baseline<'a>,
    /// The failed test.
    pub(super) witness: &'a Test,
    /// The same by its title, if it has one.
    pub(super) title: &'a Test,
    /// How many other tests with that title fail without faults.
    pub(super) namesakes: usize,
    /// The test that has made the request.
    pub(super) caller: &'a Test,
    pub(super) hit: &'a Hit,
    /// The assertion that must fail again, if a refusal fails the test too.
    pub(super) assertion: Option<&'a Words>,
    /// Those of the same seed without faults.
    pub(super) requests: &'a RequestLog,
}

/// Returns `None` if the run has ended before its suite.
fn suite_of(run: &Run<AnyService>) -> Option<(Attempt, RequestLog)> {
    let observed = Observed::of(&run.diagnosis)?;
    Some((observed.attempts.first()?.clone(), observed.requests.clone()))
}

/// Returns the number of the last write of a kind, or 0.
fn last_nth<'a>(writes: impl Iterator<Item = &'a RequestSite>, kind: &str) -> u64 {
    writes.filter(|write| write.shape.kind == kind).map(|write| write.nth).max().unwrap_or(0)
}

/// Returns what the failure of a candidate means.
pub(super) fn repeat(run: &mut Examination<'_>, candidate: Candidate<'_>) -> Result<Observation, Cancelled> {
    let Candidate { baseline, title, .. } = candidate;
    // Seeds that differ only in their low bits share their start-up.
    let own = run.setting.seed.0;
    let seed = |round: u64| Seed(own ^ round);
    let (whole, mut calm) = (run.args(), None);
    let alone = candidate.alone(&whole);
    let args = |is_alone: bool| alone.as_ref().filter(|_| is_alone).unwrap_or(&whole).clone();
    let mut repetition = if alone.is_some() { Repetition::alone() } else { Repetition::default() };
    loop {
        match repetition.step() {
            Step::Run(Repeat { round, with_fault: false, is_alone }) => {
                calm = suite_of(&run.execute_seed(run.baseline_plan(), args(is_alone), seed(round))?);
                let fails = |other: &Attempt| candidate.has_failed(&other.start(), baseline, other);
                repetition.record(calm.as_ref().is_some_and(|(other, _)| fails(other)));
            }
            Step::Run(Repeat { round, with_fault: true, is_alone }) => repetition.record(match &calm {
                Some((other, requests)) => {
                    candidate.fails_again(run, args(is_alone), seed(round), &other.start(), requests)?.is_some()
                }
                None => false,
            }),
            Step::Done(Repeated::Confirmed) => return Ok(Observation::Failed),
            Step::Done(Repeated::Flaky(round)) => {
                run.report_flaky(title, seed(round));
                return Ok(Observation::Flaky);
            }
            Step::Done(Repeated::Unconfirmed { failures, seeds }) => {
                let (test, seeds) = (subject(title), counted(seeds, "other seed"));
                let why = format!("{test} fails after a lost response, but only in {failures} of {seeds}");
                run.invalidate(format!("{why}; it is flaky, or shows a rare race"), None);
                return Ok(Observation::Undecided);
            }
        }
    }
}

/// Drops the parts of an identity that vary between seeds. After [`repeat`], it needs no new run.
pub(super) fn generalize(
    run: &mut Examination<'_>,
    candidate: Candidate<'_>,
    identity: &mut Identity,
) -> Result<(), Cancelled> {
    let alone = candidate.alone(&run.args()).map(|args| (args, true));
    for (args, is_alone) in alone.into_iter().chain([(run.args(), false)]) {
        let mut recurrences = Vec::new();
        for round in 1..=QUICK_SEEDS {
            let seed = Seed(run.setting.seed.0 ^ round);
            let calm = suite_of(&run.execute_seed(run.baseline_plan(), args.clone(), seed)?);
            let calm = calm.map(|(calm, requests)| (calm.start(), requests, calm));
            let recurrence =
                match calm.filter(|(start, _, calm)| !candidate.has_failed(start, candidate.baseline, calm)) {
                    Some((start, requests, _)) => candidate.fails_again(run, args.clone(), seed, &start, &requests)?,
                    None => None,
                };
            if is_alone && recurrence.is_none() {
                break;
            }
            recurrences.extend(recurrence);
        }
        if !is_alone || recurrences.len() as u64 == QUICK_SEEDS {
            recurrences.iter().for_each(|Recurrence { hits, messages }| identity.generalize(hits, messages));
            break;
        }
    }
    Ok(())
}

/// The failure of a candidate in another seed.
struct Recurrence {
    hits: Vec<Hit>,
    messages: Vec<Words>,
}

impl Candidate<'_> {
    /// Returns the arguments with which the failed test runs alone, if it can.
    fn alone(self, whole: &Args) -> Option<Args> {
        with_only_test(whole, self.witness).filter(|_| self.is_direct())
    }

    /// Returns whether the failed test may have made the request itself.
    fn is_direct(self) -> bool {
        self.baseline.tests_after(self.hit.after_test.as_deref().unwrap_or_default()).contains(self.witness)
    }

    /// Runs another seed with the fault. `calm` and `requests` are from that seed without it.
    fn fails_again(
        self,
        run: &mut Examination<'_>,
        args: Args,
        seed: Seed,
        calm: &Start,
        requests: &RequestLog,
    ) -> Result<Option<Recurrence>, Cancelled> {
        let mut plan = run.with_injected_faults();
        let of_test = plan.faults.get_mut(self.hit.fault).filter(|fault| fault.args.get("after-test").is_some());
        if let Some(fault) = of_test {
            let mut alike = self.at_similar_writes(fault, requests);
            match alike.pop() {
                Some(last) => *fault = last,
                None => self.aim(fault, calm, requests, args != *run.setting.args),
            }
            plan.faults.append(&mut alike);
        }
        let outcome = run.execute_seed(plan, args, seed)?;
        let failed = suite_of(&outcome).filter(|(other, _)| self.has_failed(calm, Baseline(calm), other));
        let recurrence =
            failed.map(|(other, log)| Recurrence { hits: log.hits, messages: self.messages(calm, &other) });
        let has_assertion = |own: &Words, it: &Recurrence| it.messages.iter().any(|it| own.distance(it).is_some());
        Ok(recurrence.filter(|recurrence| self.assertion.is_none_or(|own| has_assertion(own, recurrence))))
    }

    /// Returns the message of the test in another seed, or its assertions if one of those counts.
    fn messages(self, calm: &Start, other: &Attempt) -> Vec<Words> {
        let counterpart = self.baseline.counterpart(self.witness, calm);
        let mut tests = other.start().with_status(Status::Failed);
        tests.retain(|test| match self.title == self.witness {
            true => *test == counterpart || (test.is_unnamed() && counterpart.is_unnamed()),
            false => other.titled(test) == *self.title,
        });
        tests.extend(tests.is_empty().then_some(counterpart));
        let of_test = |test: &Test| {
            let failure = other.failure(test);
            let message = failure.message();
            let all = if self.assertion.is_some() { failure.assertions() } else { Vec::from_iter(message.as_deref()) };
            Vec::from_iter(all.into_iter().map(|message| Words::of(&failure, message)))
        };
        tests.iter().flat_map(of_test).collect()
    }

    /// Returns whether the test has failed in another seed. `calm` is that seed without faults.
    fn has_failed(self, calm: &Start, baseline: Baseline<'_>, other: &Attempt) -> bool {
        if self.title != self.witness {
            return other.failures_titled(self.title) > self.namesakes;
        }
        let start = other.start();
        if self.witness.is_unnamed() {
            // Neither a title nor the position identifies it, so any further failure counts.
            return start.with_status(Status::Passed).len() < baseline.0.with_status(Status::Passed).len();
        }
        baseline.status(&self.baseline.counterpart(self.witness, calm), &start) == Status::Failed
    }

    /// For an unnamed caller, returns a fault for each test of another seed that may be that one:
    /// those with the same write, or else with one of its kind at the same place.
    fn at_similar_writes(self, fault: &PlannedFault, requests: &RequestLog) -> Vec<PlannedFault> {
        let Hit { route, kind, exchange, .. } = self.hit;
        let nth = RequestSelector::of(&fault.args).map_or(1, |selector| selector.nth);
        let writes = requests.writes.iter().map(|(site, _)| site).zip(&requests.contents);
        let similar = Vec::from_iter(writes.filter(|(RequestSite { shape, .. }, _)| {
            self.caller.is_unnamed()
                && (shape.caller, shape.server, &shape.kind) == (route.0.index(), route.1.index(), kind)
        }));
        let likeness = |(site, content): &(&RequestSite, &u64)| (**content == exchange.content, site.nth == nth);
        let best = similar.iter().map(likeness).max().filter(|best| *best != (false, false));
        let aimed = |(site, _): &(&RequestSite, _)| {
            let mut fault = fault.clone();
            fault.args.set("nth", Value::Count(site.nth));
            fault.args.set("after-test", Value::Text(site.after_test.clone().unwrap_or_default()));
            fault
        };
        similar.iter().filter(|write| Some(likeness(write)) == best).map(aimed).collect()
    }

    /// Makes a fault select the same write in another seed. That seed may run the tests in another
    /// order, and the kind of a request may contain a random key.
    fn aim(self, fault: &mut PlannedFault, calm: &Start, requests: &RequestLog, is_alone: bool) {
        let Hit { route, kind, after_test, .. } = self.hit;
        let is_on_route = |shape: &RequestShape| (shape.caller, shape.server) == (route.0.index(), route.1.index());
        let then = self
            .requests
            .writes
            .iter()
            .map(|(site, _)| site)
            .filter(|it| is_on_route(&it.shape) && it.after_test == *after_test);
        let caller = self.baseline.counterpart(if self.is_direct() { self.witness } else { self.caller }, calm);
        let now = requests.writes.iter().map(|(site, _)| site).filter(|it| {
            let tests = || Baseline(calm).tests_after(it.after_test.as_deref().unwrap_or_default());
            is_on_route(&it.shape) && tests().contains(&caller)
        });
        let same = now.clone().find(|it| it.shape.kind == *kind);
        if let Some(writes) = same.or_else(|| now.clone().nth(then.clone().position(|it| it.shape.kind == *kind)?)) {
            if is_alone {
                // The first test of a start also has the writes of shared fixtures, before its own.
                let nth = RequestSelector::of(&fault.args).map_or(1, |selector| selector.nth);
                let nth = (nth + last_nth(now, &writes.shape.kind)).saturating_sub(last_nth(then, kind));
                fault.args.set("nth", Value::Count(nth.max(1)));
            }
            fault.args.set("request", Value::Text(writes.shape.kind.clone()));
            fault.args.set("after-test", Value::Text(writes.after_test.clone().unwrap_or_default()));
        }
    }
}
