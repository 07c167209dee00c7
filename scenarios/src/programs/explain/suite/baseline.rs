//! The run of a suite without faults. Only the tests that pass in it are judged in other runs.

use shaketable_reports::counted;
use shaketable_sim::protocol::internal::{Abort, PropertyState, Remark, RemarkClass};
use shaketable_sim::run::Verdict;

use super::failure::Test;
use crate::programs::explain::controls::Examination;
use crate::programs::explain::requests::{applications, sites};
use crate::programs::machine::suite::{Attempt, Observed, Status};
use crate::runtime::Cancelled;
use crate::runtime::requests::RequestReport;

/// The most excluded tests that a report lists.
const MAX_LISTED: usize = 20;

/// This many failures at the end of a suite are listed as one.
const MIN_ABANDONED: usize = 6;

pub(super) struct Baseline<'a>(pub(super) &'a Attempt);

impl<'a> Baseline<'a> {
    fn tests(&self) -> Vec<Test<'a>> {
        let named: Vec<Test<'a>> = self.0.results.iter().map(|result| Test::Named(&result.name)).collect();
        if named.is_empty() { vec![Test::Whole] } else { named }
    }

    fn with_status(&self, status: Status) -> Vec<Test<'a>> {
        self.tests().into_iter().filter(|test| test.status(self.0) == status).collect()
    }

    pub(super) fn passing(&self) -> Vec<Test<'a>> {
        self.with_status(Status::Passed)
    }

    /// Returns the passing tests that may have made the requests after a result.
    pub(super) fn tests_after(&self, after_test: &str) -> Vec<Test<'a>> {
        let results = &self.0.results;
        if results.is_empty() {
            return self.passing();
        }
        let start = match after_test {
            "" => 0,
            name => results.iter().position(|result| result.name == name).map_or(results.len(), |index| index + 1),
        };
        let together = results[start..].iter().enumerate();
        let together = together.take_while(|(index, result)| *index == 0 || !result.follows_request);
        let passed = together.filter(|(_, result)| result.status == Status::Passed);
        passed.map(|(_, result)| Test::Named(&result.name)).collect()
    }

    /// Returns why nothing can be compared with it, if no test passes.
    fn refusal(&self) -> Option<String> {
        if !self.passing().is_empty() {
            return None;
        }
        let failed = self.with_status(Status::Failed);
        let summary = match failed.first() {
            Some(Test::Whole) => "it fails without faults".to_owned(),
            Some(first) => format!("no test passes without faults; the first to fail is {}", first.subject()),
            None => "all of its tests are skipped; they may need an environment variable".to_owned(),
        };
        let failure = failed.first().map(|test| test.failure(self.0));
        let details = failure.iter().flat_map(|failure| failure.message().into_iter().chain(failure.story()));
        let lines: Vec<String> = [summary].into_iter().chain(details).collect();
        Some(format!("{} this suite: {}", Abort::CannotSimulate, lines.join("\n")))
    }
}

impl Examination<'_> {
    fn withdraw_pass(&mut self, why: String, abort: Option<Abort>) {
        self.outcome.run.verdict = Verdict::Inconclusive(why);
        self.outcome.diagnosis.abort = abort;
    }

    /// Executes the run without faults. If it is unusable, this run gets no verdict.
    pub(super) fn suite_baseline(&mut self) -> Result<Option<Attempt>, Cancelled> {
        let mut plan = self.setting.plan.clone();
        plan.faults.retain(|fault| fault.kind.name == "exec");
        let control = self.execute(plan, self.args())?;
        let Some(attempt) = Observed::of(&control.diagnosis).and_then(|observed| observed.attempts.first()) else {
            let why =
                format!("the tests cannot be compared: without faults, the run ends with {}", control.run.verdict);
            self.withdraw_pass(why, control.diagnosis.abort);
            return Ok(None);
        };
        if let Some(why) = Baseline(attempt).refusal() {
            self.withdraw_pass(why, Some(Abort::CannotSimulate));
            return Ok(None);
        }
        Ok(Some(attempt.clone()))
    }

    fn remark(&mut self, class: RemarkClass, kind: &str, reason: &str, remedy: &str) {
        Remark::new(class, kind, reason, remedy).add_to(&mut self.outcome.run.coverage);
    }
}

/// Concludes the run without faults itself. Returns its sites.
pub(super) fn judge(run: &mut Examination<'_>, observed: &Observed) -> RequestReport {
    let Some(baseline) = observed.attempts.first().map(Baseline) else { return RequestReport::default() };
    if let Some(why) = baseline.refusal() {
        run.withdraw_pass(why, Some(Abort::CannotSimulate));
        return RequestReport::default();
    }
    run.record_suite(PropertyState::Satisfied);
    describe_tests(run, &baseline);
    describe_traffic(run, observed);
    // An unknown runner hides how many tests there are.
    let tests_after = |after_test: Option<&str>| match baseline.tests_after(after_test.unwrap_or_default())[..] {
        [Test::Whole] => usize::MAX,
        ref tests => tests.len(),
    };
    RequestReport {
        sites: sites(&observed.requests, &tests_after),
        judgments: Vec::new(),
        has_application: !applications(&observed.requests, run.setting.plan.nodes).is_empty(),
    }
}

fn describe_tests(run: &mut Examination<'_>, baseline: &Baseline<'_>) {
    if let Some(why) = &baseline.0.expiry {
        let reason = format!("the last tests, because the suite is killed even without faults: {why}");
        run.remark(
            RemarkClass::Gap,
            "unfinished-suite",
            &reason,
            "omit the test that hangs, or set `within` in [program.test]",
        );
    }
    if baseline.0.results.is_empty() {
        let remedy = "make the runner print the result of each test, as with `-v`";
        return run.remark(RemarkClass::Advice, "unknown-runner", "the whole suite counts as one test", remedy);
    }
    let [passed, skipped, mut failed] =
        [Status::Passed, Status::Skipped, Status::Failed].map(|it| baseline.with_status(it));
    let all = counted(baseline.0.results.len() as u64, "test");
    let skipped = if skipped.is_empty() { String::new() } else { format!(", {} skipped", skipped.len()) };
    run.remark(
        RemarkClass::Checked,
        "suite",
        &format!("without faults: {} of {all} passed{skipped}", passed.len()),
        "",
    );
    // Some runners report every test after one that hangs as failed.
    let last_failures = baseline.0.results.iter().rev().take_while(|result| result.status == Status::Failed).count();
    if let (MIN_ABANDONED.., Some(first)) = (last_failures, failed.len().checked_sub(last_failures)) {
        let reason =
            format!("the {} tests after {} fail without faults too", last_failures - 1, failed[first].subject());
        run.remark(RemarkClass::Gap, "excluded-test", &reason, "omit that test if it ends the suite");
        failed.truncate(first + 1);
    }
    for test in failed.iter().take(MAX_LISTED) {
        let message = test.failure(baseline.0).message().map(|message| format!(" ({message})"));
        let reason = format!("{} fails without faults{}", test.subject(), message.unwrap_or_default());
        run.remark(RemarkClass::Gap, "excluded-test", &reason, "it is excluded");
    }
    if let more @ 1.. = failed.len().saturating_sub(MAX_LISTED) {
        let reason = format!("{} failed without faults", counted(more as u64, "more test"));
        run.remark(RemarkClass::Gap, "excluded-test", &reason, "`replay` shows the output of the suite");
    }
}

fn describe_traffic(run: &mut Examination<'_>, observed: &Observed) {
    let (routes, nodes) = (&observed.requests.routes, run.setting.plan.nodes);
    let has_shared_files = run.program.client.as_ref().is_some_and(|tests| !tests.container.mounts.is_empty());
    if !has_shared_files && routes.keys().all(|(caller, _)| caller.index() < nodes) {
        let remedy = "if it starts its own servers, declare them as services, so that faults can reach them";
        run.remark(RemarkClass::Gap, Remark::UNTESTED_SUITE, "the suite sends no request to a service", remedy);
    }
    for ((_, server), _) in routes.iter().filter(|(_, protocols)| protocols.iter().all(|name| *name == "TLS")) {
        let reason = format!("lost responses of {}", run.program.name(server.index(), nodes));
        let remedy = "only HTTP, gRPC, Redis and PostgreSQL are decoded, and only without TLS";
        run.remark(RemarkClass::Gap, "undecoded-requests", &reason, remedy);
    }
}
