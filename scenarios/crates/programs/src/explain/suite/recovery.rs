//! Judges a run in which a suite was the load.

use shaketable_core::runtime::Cancelled;
use shaketable_core::runtime::cause::{Occasion, SuiteCause, subject};
use shaketable_core::runtime::requests::RequestReport;
use shaketable_sim::base::time::Instant;
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::Run;
use shaketable_sim::result::remark::RemarkClass;
use shaketable_text::story::extend_lead;
use shaketable_verdicts::Step;
use shaketable_verdicts::suite::recovery::{Control, Reason, Recovered, Recovery};
use shaketable_verdicts::suite::{Start, Test};

use super::Finding;
use crate::explain::controls::Examination;
use crate::machine::directions::Probe;
use crate::machine::suite::{Attempt, Observed};

/// The most tests that cannot run twice which a run lists.
const MAX_LISTED: usize = 5;

/// Splits the starts of a suite into those before a time and those after it.
fn split(run: &Run<AnyService>, observed: &Observed, at: Instant, titles: &[Test]) -> (Vec<Start>, Vec<Start>) {
    let mut before: Vec<Start> = observed.attempts.iter().map(|attempt| attempt.start_by_titles(titles)).collect();
    let count = run.history.iter().filter(|start| start.invoked.at < at).count();
    let after = before.split_off(count.min(before.len()));
    (before, after)
}

fn starts_since(control: &Run<AnyService>, at: Instant, titles: &[Test]) -> Vec<Start> {
    Observed::of(&control.diagnosis).map_or_else(Vec::new, |observed| split(control, observed, at, titles).1)
}

pub(super) fn judge(run: &mut Examination<'_>, observed: &Observed) -> Result<RequestReport, Cancelled> {
    let Some(heal) = run.setting.plan.heal.map(|heal| heal.at) else { return Ok(RequestReport::default()) };
    let titles = &Vec::from_iter(observed.attempts.iter().flat_map(Attempt::titles));
    let (load, checks) = split(run.outcome, observed, heal, titles);
    let mut recovery = Recovery::new(load, checks);
    let Recovered { passed, unrepeatable, failed, finding } = loop {
        let starts = match recovery.step() {
            Step::Run(Control::Baseline) => {
                Vec::from_iter(run.suite_baseline()?.map(|(calm, _)| calm.start_by_titles(titles)))
            }
            Step::Run(Control::Repeated) => run.repeated_starts(titles)?,
            Step::Run(Control::Restarted) => run.starts_after_restart(observed, heal, titles)?,
            Step::Done(recovered) => break recovered,
        };
        recovery.record(starts);
    };
    let others = (unrepeatable.len() > MAX_LISTED).then(|| "further tests".to_owned());
    for test in unrepeatable.iter().take(MAX_LISTED).map(subject).chain(others) {
        let reason = format!("the recovery of {test}, because a second start fails even without faults");
        run.remark(RemarkClass::Gap, "unrepeatable-test", &reason, "let each test reset its data first");
    }
    let Some((test, reason)) = finding else {
        return Ok(RequestReport { cleared: passed, ..RequestReport::default() });
    };
    let attempt = observed.attempts.last().expect("the test has failed in it").by_titles(titles);
    let others = failed.iter().filter(|other| **other != Test::Whole && **other != test).count() as u64;
    let mut finding = describe(&attempt, test, others, reason);
    extend_lead(&mut finding.story, observed.errors.last());
    run.report_finding(finding);
    Ok(RequestReport::default())
}

fn describe(last: &Attempt, test: Test, others: u64, reason: Reason) -> Finding {
    let (failure, after) = (last.failure(&test), last.end_of(&test));
    let cause = SuiteCause::new(test, Occasion::AfterHeal { others }, false);
    let mut story = vec![format!("{cause}, and passes without the faults")];
    story.extend(failure.message().map(|message| format!("its message: {message}")));
    story.push(String::from(match reason {
        Reason::NeedsRestart => {
            "control run: it passes if the application is restarted, so a service has not recovered"
        }
        Reason::Damaged => "no test failed during the faults, so none has left its data behind",
        Reason::Unclear => "control run: a restart does not help; the data is damaged, or a failed test has left some",
    }));
    story.push(String::new());
    story.extend(failure.story());
    Finding { is_unclear: reason == Reason::Unclear, cause, story, after }
}

impl Examination<'_> {
    fn repeated_starts(&mut self, titles: &[Test]) -> Result<Vec<Start>, Cancelled> {
        let plan = Probe::SuiteAsLoad.add_to(self.without_faults());
        Ok(starts_since(&self.execute(plan, self.args())?, Instant::ZERO, titles))
    }

    /// Restarts the application's services at the heal, and returns the starts after that.
    fn starts_after_restart(
        &mut self,
        observed: &Observed,
        heal: Instant,
        titles: &[Test],
    ) -> Result<Vec<Start>, Cancelled> {
        let Some(plan) = self.with_restart(observed, heal) else { return Ok(Vec::new()) };
        Ok(starts_since(&self.execute(plan, self.args())?, heal, titles))
    }
}
