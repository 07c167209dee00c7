//! Judges a run of a suite whose faults select requests.

use shaketable_core::runtime::Cancelled;
use shaketable_core::runtime::cause::{Cause, SuiteCause};
use shaketable_core::runtime::requests::{LOSE_RESPONSE, REFUSE_REQUEST, RequestReport};
use shaketable_sim::faults::InjectedFault;
use shaketable_sim::faults::hosted::applications::RequestSelector;
use shaketable_sim::result::remark::RemarkClass;
use shaketable_text::story::extend_lead;
use shaketable_verdicts::Step;
use shaketable_verdicts::suite::Baseline;
use shaketable_verdicts::suite::comparison::{Comparison, Control, Fault, Judgement};
use shaketable_verdicts::trials::Observation;

use super::finding::FailedTest;
use super::repetition::{generalize, repeat};
use crate::explain::controls::Examination;
use crate::keys::search::is_under_review;
use crate::machine::suite::{Attempt, Observed};
use crate::machine::traffic::{Hit, RequestLog};

/// Judges each fault that selects a request, and reports the worst finding.
pub(super) fn judge(run: &mut Examination<'_>, observed: &Observed) -> Result<RequestReport, Cancelled> {
    let (Some(attempt), Some((calm, requests))) = (observed.attempts.first(), run.suite_baseline()?) else {
        return Ok(RequestReport::default());
    };
    let first_hit = observed.requests.hits.first().and_then(|hit| hit.after_test.as_deref());
    let aligned = |attempt: &Attempt| attempt.aligned(&calm, first_hit);
    // With several faults, it is unknown which tests have printed the extra marks.
    let is_ambiguous = attempt.extra_marks(&calm) > 0 && observed.requests.hits.len() > 1;
    let attempt = &aligned(attempt);
    let (mut without_faults, start) = (calm.start(), &attempt.start());
    let (mut control, mut met_flaky) = (None, Vec::new());
    // A flaky test may stand before one that shows a bug, so the run is judged again without it.
    let (faults, hits, mut judgements) = 'judge: loop {
        let baseline = Baseline(&without_faults);
        let (mut faults, hits) = faults_of(run, observed, baseline, &requests);
        // Only a screening has planned its faults for the requests of the baseline. Nothing can
        // have displaced its first one.
        for (fault, hit) in faults.iter_mut().zip(&hits).skip(1).filter(|_| run.is_suite_disabled()) {
            fault.is_displaced = hit.is_some_and(|hit| !requests.contexts.contains(&hit.context));
        }
        let comparison = Comparison { baseline, start, faults: &faults, control: control.as_ref() };
        let Step::Done(mut judgements) = comparison.step() else {
            let (refusals, refused) = run.with_refusals(&hits, &requests, &aligned)?;
            let obstacles = Comparison { control: Some(&refusals), ..comparison }.obstacles();
            if let Some(refused) = refused {
                let flaky = run.flaky_obstacles(obstacles, [&refused, attempt], &calm)?;
                flaky.iter().for_each(|test| without_faults.exclude(test));
            }
            control = Some(refusals);
            continue;
        };
        if is_ambiguous && run.is_suite_disabled() {
            judgements.fill(Judgement { observation: Observation::Missed, witness: None });
        }
        // A screening only selects the faults that then run alone.
        let confirms = !run.run_control.is_saved_case && !run.is_suite_disabled();
        for (index, Judgement { observation, witness }) in judgements.iter_mut().enumerate().filter(|_| confirms) {
            if let (Observation::Failed, Some(witness), Some(hit)) = (*observation, witness, hits[index]) {
                let failed = FailedTest::new(comparison, attempt, index, witness, hit);
                *observation = repeat(run, failed.candidate(baseline, &calm, &requests))?;
                if *observation == Observation::Flaky {
                    met_flaky.push(index);
                    without_faults.exclude(witness);
                    continue 'judge;
                }
            }
        }
        break (faults, hits, judgements);
    };
    for index in met_flaky {
        // The flaky test may have been the only check of the fault.
        if !matches!(judgements[index].observation, Observation::Failed | Observation::Undecided) {
            judgements[index].observation = Observation::Flaky;
        }
    }
    if attempt.results.is_empty() && !calm.results.is_empty() && !attempt.has_succeeded {
        discount_failed_setup(run, &mut judgements);
    }
    let comparison =
        Comparison { baseline: Baseline(&without_faults), start, faults: &faults, control: control.as_ref() };

    let observations: Vec<Observation> = judgements.iter().map(|judgement| judgement.observation).collect();
    let first = |wanted: Observation| observations.iter().position(|observation| *observation == wanted);
    let unclear = || first(Observation::Unclear).filter(|_| is_under_review(run.setting.args));
    let reported = first(Observation::Failed).or_else(unclear);
    let failed_test = |index: usize| {
        Some(FailedTest::new(comparison, attempt, index, judgements[index].witness.as_ref()?, hits[index]?))
    };
    if let Some(index) = reported.filter(|_| !run.is_suite_disabled()) {
        let failed = failed_test(index).expect("only a fault that has hit can fail a test");
        let (is_unclear, has_control) =
            (observations[index] == Observation::Unclear, comparison.refusal(index).is_some());
        let mut finding = failed.describe(run, is_unclear, has_control);
        if !is_unclear {
            let mut identity = failed.identity();
            if !is_recorded(run, &identity.add_to(&finding.cause)) {
                generalize(run, failed.candidate(comparison.baseline, &calm, &requests), &mut identity)?;
            }
            finding.cause = identity.add_to(&finding.cause);
        }
        extend_lead(&mut finding.story, observed.errors.after_test(failed.hit.after_test.as_deref()));
        run.report_finding(finding);
    }
    let fingerprint = |(index, observation): (usize, &Observation)| {
        let has_failed = *observation == Observation::Failed;
        Some(has_failed.then(|| failed_test(index))??.identity().fingerprint())
    };
    let failures = observations.iter().enumerate().map(fingerprint).collect();
    let is_harmless = |it: &Observation| matches!(it, Observation::Tolerated(_) | Observation::ErrorReached);
    let mut cleared = if observations.iter().any(is_harmless) { without_faults.passing() } else { Vec::new() };
    for doubtful in judgements.iter().filter(|judgement| !is_harmless(&judgement.observation)) {
        cleared.retain(|test| Some(test) != doubtful.witness.as_ref());
    }
    let has_resend = faults.iter().any(|fault| fault.is_resent);
    Ok(RequestReport { observations, failures, has_resend, cleared, ..RequestReport::default() })
}

/// Returns whether a saved case has this request and this message, so that neither has a value.
fn is_recorded(run: &Examination<'_>, cause: &SuiteCause) -> bool {
    let recorded = run.run_control.recorded_cause.and_then(Cause::in_suite);
    recorded
        .is_some_and(|it| (&it.occasion, &it.variant, &it.message) == (&cause.occasion, &cause.variant, &cause.message))
}

/// Withdraws the evidence of a run whose fault has ended the suite before any result. For a saved
/// case, such an error is the fix: the request is no longer repeated.
fn discount_failed_setup(run: &mut Examination<'_>, judgements: &mut [Judgement]) {
    if run.run_control.is_saved_case || judgements.iter().any(|it| it.observation == Observation::Failed) {
        return;
    }
    for judgement in judgements.iter_mut().filter(|it| it.observation == Observation::ErrorReached) {
        judgement.observation = Observation::Unchecked;
    }
    run.outcome.coverage.faults_acted = 0;
    let reason = "writes whose faults end the suite before its first result";
    run.remark(RemarkClass::Gap, "setup-writes", reason, "move them to `--setup`, and select tests that change data");
}

/// Returns the faults that select a request, and the request that each has hit.
fn faults_of<'a>(
    run: &Examination<'_>,
    observed: &'a Observed,
    baseline: Baseline<'_>,
    calm: &RequestLog,
) -> (Vec<Fault>, Vec<Option<&'a Hit>>) {
    let convert = |(number, fault): (usize, &InjectedFault)| {
        let selector =
            RequestSelector::of(&fault.args).filter(|_| [LOSE_RESPONSE, REFUSE_REQUEST].contains(&fault.kind))?;
        let hit = observed.requests.hits.iter().find(|hit| hit.fault == number && fault.acted > 0);
        let after_test = hit.map(|hit| hit.after_test.clone().unwrap_or_default()).or(selector.after_test);
        let tests = after_test.map(|name| baseline.tests_after(&name)).unwrap_or_default();
        let (loses_response, is_resent) =
            (fault.kind == LOSE_RESPONSE, hit.is_some_and(|hit| hit.is_resent(selector.nth, calm)));
        let extra_writes = hit.map_or(0, |hit| observed.requests.extra_writes(hit, calm, run.setting.plan.nodes));
        let has_hit = hit.is_some();
        Some((Fault { tests, has_hit, is_displaced: false, loses_response, is_resent, extra_writes }, hit))
    };
    run.outcome.applied.iter().enumerate().filter_map(convert).unzip()
}

impl Examination<'_> {
    /// Executes the run that refuses each request whose response this run loses.
    fn with_refusals(
        &mut self,
        hits: &[Option<&Hit>],
        calm: &RequestLog,
        aligned: &dyn Fn(&Attempt) -> Attempt,
    ) -> Result<(Control, Option<Attempt>), Cancelled> {
        let run = self.execute(self.with_replaced_faults(LOSE_RESPONSE, REFUSE_REQUEST), self.args())?;
        let observed = Observed::of(&run.diagnosis);
        let refused = observed.map_or(&[][..], |observed| &observed.requests.hits);
        let is_refused =
            |hit: &Hit| refused.iter().any(|it| (it.fault, &it.after_test) == (hit.fault, &hit.after_test));
        let attempt = observed.and_then(|observed| observed.attempts.first()).map(aligned);
        let extra = |hit: &Hit| Some(observed?.requests.extra_writes(hit, calm, self.setting.plan.nodes));
        let extra_writes = hits.iter().map(|hit| hit.and_then(extra).unwrap_or(0)).collect();
        let hits = hits.iter().map(|hit| hit.is_some_and(is_refused)).collect();
        Ok((Control { start: attempt.as_ref().map(Attempt::start), hits, extra_writes }, attempt))
    }
}
