//! Repeats a lost response with other seeds, to tell a bug from a flaky test.

use shaketable_reports::counted;
use shaketable_sim::faults::PlannedFault;
use shaketable_sim::param::{Args, Value};
use shaketable_sim::protocol::internal::RequestSelector;
use shaketable_sim::rng::Seed;
use shaketable_verdicts::Step;
use shaketable_verdicts::suite::{Baseline, Repeat, Repeated, Repetition, Start, Status, Test};
use shaketable_verdicts::trials::Observation;

use crate::programs::explain::controls::Examination;
use crate::programs::machine::suite::{Attempt, Observed};
use crate::programs::machine::traffic::{Hit, RequestLog};
use crate::programs::spec::test_commands::selection::with_only_test;
use crate::registry::{AnyService, Outcome};
use crate::runtime::Cancelled;
use crate::runtime::requests::{RequestShape, RequestSite, subject};

/// A test that has failed after a lost response, and has passed with a refusal.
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
    /// Those of the same seed without faults.
    pub(super) requests: &'a RequestLog,
}

/// Returns `None` if the run has ended before its suite.
fn suite_of(outcome: &Outcome<AnyService>) -> Option<(Attempt, RequestLog)> {
    let observed = Observed::of(&outcome.diagnosis)?;
    Some((observed.attempts.first()?.clone(), observed.requests.clone()))
}

/// Returns the number of the last write of a kind, or 0.
fn last_nth<'a>(writes: impl Iterator<Item = &'a RequestSite>, kind: &str) -> u64 {
    writes.filter(|write| write.shape.kind == kind).map(|write| write.nth).max().unwrap_or(0)
}

/// Returns what the failure of a candidate means.
pub(super) fn repeat(run: &mut Examination<'_>, candidate: Candidate<'_>) -> Result<Observation, Cancelled> {
    let Candidate { baseline, witness, title, .. } = candidate;
    // Seeds that differ only in their low bits share their start-up.
    let own = run.setting.seed.0;
    let seed = |round: u64| Seed(own ^ round);
    let (whole, mut calm) = (run.args(), None);
    let alone = with_only_test(&whole, witness).filter(|_| candidate.is_direct());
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
                    candidate.fails_again(run, args(is_alone), seed(round), &other.start(), requests)?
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
                run.withdraw_pass(format!("{why}; it is flaky, or shows a rare race"), None);
                return Ok(Observation::Undecided);
            }
        }
    }
}

impl Candidate<'_> {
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
    ) -> Result<bool, Cancelled> {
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
        Ok(suite_of(&outcome).is_some_and(|(other, _)| self.has_failed(calm, Baseline(calm), &other)))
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
