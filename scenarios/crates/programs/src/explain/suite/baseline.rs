//! The run of a suite without faults. Only the tests that pass in it are judged in other runs.

use shaketable_core::runtime::Cancelled;
use shaketable_core::runtime::cause::subject;
use shaketable_core::runtime::keys::test_key;
use shaketable_core::runtime::requests::RequestReport;
use shaketable_sim::base::id::NodeId;
use shaketable_sim::check::Abort;
use shaketable_sim::plan::Plan;
use shaketable_sim::result::remark::{Remark, RemarkClass, RemarkEffect, RemarkKind};
use shaketable_text::counted;
use shaketable_verdicts::suite::{Baseline, Message, Start, Status, Test};

use crate::explain::controls::Examination;
use crate::explain::races;
use crate::explain::requests::{applications, only_rolls_back, sites};
use crate::keys::search::ONLY;
use crate::machine::suite::{Attempt, Observed};
use crate::machine::traffic::RequestLog;

/// The most excluded tests that a report lists.
const MAX_LISTED: usize = 20;

/// This many failures at the end of a suite are listed as one.
const MIN_ABANDONED: usize = 6;

/// Names the published ports that the start-up has waited for in vain.
fn closed_ports(run: &Examination<'_>) -> Vec<String> {
    let (program, nodes, mut lines) = (&run.program, run.setting.plan.nodes, Vec::new());
    for node in NodeId::all(nodes) {
        let (probes, name) = (program.discovery.probes_of(node), program.name(node.index(), nodes));
        let ports = program.software(node.index(), nodes).service.published.iter();
        let closed = ports.filter(|port| probes.iter().all(|probe| probe.port != **port));
        lines.extend(closed.map(|port| {
            format!("the published port {name}:{port} was not seen to open; `inspect --boot` shows the logs")
        }));
    }
    lines
}

/// Names the services that a test cannot find on `localhost`.
fn unpublished_services(run: &Examination<'_>) -> Vec<String> {
    let (program, nodes) = (&run.program, run.setting.plan.nodes);
    let hidden = (0..nodes).filter(|&node| program.software(node, nodes).service.published.is_empty());
    let names = hidden.map(|node| program.name(node, nodes));
    names
        .map(|name| format!("{name} publishes no port, so tests reach it by its name, but not on `localhost`"))
        .collect()
}

/// Returns whether a test has passed. Mere dots do not outweigh the failure of the command.
fn has_pass(attempt: &Attempt, start: &Start) -> bool {
    start.passing().contains(&Test::Whole)
        || attempt.results.iter().any(|result| result.status == Status::Passed && !result.is_doubtful)
}

/// Returns why nothing can be compared with a baseline, if no test passes.
fn refusal(run: &Examination<'_>, attempt: &Attempt, start: &Start) -> Option<String> {
    if has_pass(attempt, start) {
        return None;
    }
    let failed = start.with_status(Status::Failed).into_iter().next();
    let failed = failed.or(start.has_unreported_failure().then_some(Test::Whole));
    let summary = match &failed {
        Some(Test::Whole) => "it fails without faults".to_owned(),
        Some(first) => {
            format!("no test passes without faults; the first to fail is {}", subject(&attempt.titled(first)))
        }
        None => "all of its tests are skipped; they may need an environment variable".to_owned(),
    };
    let failure = failed.map(|test| attempt.failure(&test));
    let details = failure.iter().flat_map(|failure| failure.message().into_iter().chain(failure.story()));
    let mut lines = [vec![summary], closed_ports(run)].concat();
    lines.extend(
        test_key(run.setting.args, ONLY.name).map(|test| format!("only {test} ran, and it may need other tests")),
    );
    if failure.as_ref().is_some_and(|failure| failure.class() == Message::ConnectionError) {
        lines.extend(unpublished_services(run));
    }
    lines.extend(details);
    Some(format!("{} this suite: {}", Abort::CannotSimulate, lines.join("\n")))
}

impl Examination<'_> {
    pub(super) fn baseline_plan(&self) -> Plan {
        let mut plan = self.setting.plan.clone();
        plan.faults.retain(|fault| fault.kind.name == "exec");
        plan
    }

    fn prevent_pass(&mut self, kind: RemarkKind, reason: &str, remedy: &str) {
        Remark::decisive_gap(kind, reason, remedy).add_to(&mut self.outcome.coverage);
    }

    /// Reports tests that cannot be judged, which prevents a pass. A saved case is only about its
    /// own test.
    pub(super) fn report_exclusion(&mut self, kind: &str, reason: &str, remedy: &str) {
        if !self.run_control.is_saved_case {
            Remark::new(RemarkClass::Gap, kind, reason, remedy)
                .with(RemarkEffect::ExcludesTests)
                .add_to(&mut self.outcome.coverage);
        }
    }

    /// Executes the run without faults. If it is unusable, this run gets no verdict.
    pub(super) fn suite_baseline(&mut self) -> Result<Option<(Attempt, RequestLog)>, Cancelled> {
        let control = self.execute(self.baseline_plan(), self.args())?;
        let Some(attempt) = Observed::of(&control.diagnosis).and_then(|observed| observed.attempts.first()) else {
            let why = format!("the tests cannot be compared: without faults, the run ends with {}", control.verdict);
            self.invalidate(why, control.verdict.abort());
            return Ok(None);
        };
        let start = attempt.start();
        if let Some(why) = refusal(self, attempt, &start) {
            self.invalidate(why, Some(Abort::CannotSimulate));
            return Ok(None);
        }
        Ok(Observed::of(&control.diagnosis).map(|observed| (attempt.clone(), observed.requests.clone())))
    }
}

/// Concludes the run without faults itself. Returns its sites.
pub(super) fn judge(run: &mut Examination<'_>, observed: &Observed) -> Result<RequestReport, Cancelled> {
    let Some(attempt) = observed.attempts.first() else { return Ok(RequestReport::default()) };
    let (start, flaky) = (attempt.start().with_titles(attempt.titles()), run.flaky_tests(attempt)?);
    if let Some(test) = flaky.first().filter(|_| !has_pass(attempt, &start)) {
        let (reason, remedy) = run.describe_flaky(test, run.setting.seed);
        let mut lines = vec![reason, remedy, "no test passes in this seed; `--from` selects another".to_owned()];
        lines.extend(attempt.by_titles(&attempt.titles()).failure(test).story());
        run.invalidate(lines.join("\n"), None);
        return Ok(RequestReport::default());
    }
    if let Some(why) = refusal(run, attempt, &start) {
        run.invalidate(why, Some(Abort::CannotSimulate));
        return Ok(RequestReport::default());
    }
    flaky.iter().take(MAX_LISTED).for_each(|test| run.report_flaky(test, run.setting.seed));
    describe_tests(run, attempt, &start, &flaky[..flaky.len().min(MAX_LISTED)]);
    describe_traffic(run, observed);
    let mut sites = sites(&observed.requests);
    // The report lists the excluded tests, whose faults nothing could judge.
    sites.retain(|site| !Baseline(&start).tests_after(site.after_test.as_deref().unwrap_or_default()).is_empty());
    if only_rolls_back(&observed.requests) {
        // The result cannot be a pass, and a migration would only delay it.
        let migrations = counted(sites.extract_if(.., |site| site.is_migration).count() as u64, "write");
        let reason =
            format!("the tests roll their transactions back, and never commit; the migrations have {migrations}");
        let remedy =
            "select tests that commit, such as Django's `TransactionTestCase`, or turn transactional tests off";
        run.prevent_pass(RemarkKind::UntestedSuite, &reason, remedy);
    }
    Ok(RequestReport {
        sites,
        observations: Vec::new(),
        failures: Vec::new(),
        has_resend: false,
        cleared: start.passing(),
        baseline: Some(start),
        writers: races::writers(run, observed),
        race: None,
        has_application: !applications(&observed.requests, run.setting.plan.nodes).is_empty(),
    })
}

fn describe_tests(run: &mut Examination<'_>, attempt: &Attempt, start: &Start, flaky: &[Test]) {
    if let Some(why) = &attempt.expiry {
        let reason = format!("the last tests, because the suite is killed even without faults: {why}");
        run.report_exclusion(
            "unfinished-suite",
            &reason,
            "omit the test that hangs, or set `within` in [program.test]",
        );
    } else if start.has_unreported_failure() {
        let message = attempt.failure(&Test::Whole).message().map_or(String::new(), |message| format!(" ({message})"));
        let reason =
            format!("a part of the suite, because it fails without faults, but reports no failed test{message}");
        run.report_exclusion("unfinished-suite", &reason, "`replay` shows the output of the suite");
    }
    if attempt.results.is_empty() {
        let remedy = "its writes take a run each; if it has a runner, `-v` or a TAP reporter may name each test";
        return run.remark(RemarkClass::Advice, "unknown-runner", "the whole suite counts as one test", remedy);
    }
    let [passed, skipped, mut failed] =
        [Status::Passed, Status::Skipped, Status::Failed].map(|it| start.with_status(it));
    let all = counted(attempt.results.len() as u64, "test");
    let skipped = if skipped.is_empty() { String::new() } else { format!(", {} skipped", skipped.len()) };
    run.remark(
        RemarkClass::Checked,
        RemarkKind::Suite,
        &format!("without faults: {} of {all} passed{skipped}", passed.len()),
        "",
    );
    // Some runners report every test after one that hangs as failed.
    let last_failures = attempt.results.iter().rev().take_while(|result| result.status == Status::Failed).count();
    if let (MIN_ABANDONED.., Some(first)) = (last_failures, failed.len().checked_sub(last_failures)) {
        let reason = format!(
            "the {} tests after {} fail without faults too",
            last_failures - 1,
            subject(&attempt.titled(&failed[first]))
        );
        run.report_exclusion("excluded-test", &reason, "omit that test if it ends the suite");
        failed.truncate(first + 1);
    }
    failed.retain(|test| !flaky.contains(&attempt.titled(test)));
    for test in failed.iter().take(MAX_LISTED) {
        let message = attempt.failure(test).message().map(|message| format!(" ({message})"));
        let reason = format!("{} fails without faults{}", subject(&attempt.titled(test)), message.unwrap_or_default());
        let is_last =
            attempt.results.last().is_some_and(|last| matches!(test, Test::Named(name) if *name == last.name));
        let others = if is_last { ", as are any later tests if the runner stops at a failure" } else { "" };
        run.report_exclusion("excluded-test", &reason, &format!("it is excluded{others}, so repair or omit it"));
    }
    if let more @ 1.. = failed.len().saturating_sub(MAX_LISTED) {
        let reason = format!("{} failed without faults", counted(more as u64, "more test"));
        run.report_exclusion("excluded-test", &reason, "`replay` shows the output of the suite");
    }
}

fn describe_traffic(run: &mut Examination<'_>, observed: &Observed) {
    let (routes, nodes) = (&observed.requests.routes, run.setting.plan.nodes);
    let has_shared_files = run.program.client.as_ref().is_some_and(|tests| !tests.container.mounts.is_empty());
    if !has_shared_files && routes.keys().all(|(caller, _)| caller.index() < nodes) {
        let remedy = "check that its filter selects a test; if it starts its own servers, declare them as services";
        run.prevent_pass(RemarkKind::UntestedSuite, "the suite sends no request to a service", remedy);
    }
    if !routes.is_empty() && observed.requests.writes.is_empty() {
        let remedy = "select tests that change data";
        run.remark(RemarkClass::Advice, "no-writes", "the suite has no write whose response could be lost", remedy);
    }
    if let omitted @ 1.. = observed.requests.omitted {
        let reason = format!("{} beyond the limit of a hunt", counted(omitted, "write"));
        Remark::unfinished_list(&reason, "select fewer tests").add_to(&mut run.outcome.coverage);
    }
}
