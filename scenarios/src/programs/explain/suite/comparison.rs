//! Compares a test whose response is lost with the same test whose request is refused.
//!
//! The client sees a reset in both runs, and cannot know whether its request took effect. If it
//! recovers from the refusal, it has decided to retry, and must survive the lost response too.

use shaketable_sim::faults::InjectedFault;
use shaketable_sim::protocol::internal::{PropertyState, RequestSelector};

use super::Finding;
use super::baseline::Baseline;
use super::failure::Test;
use crate::programs::explain::controls::Examination;
use crate::programs::keys::search::is_under_review;
use crate::programs::machine::payloads;
use crate::programs::machine::suite::{Attempt, Observed, Status};
use crate::programs::machine::traffic::Hit;
use crate::registry::{AnyService, Outcome};
use crate::runtime::Cancelled;
use crate::runtime::requests::{Judgment, LOSE_RESPONSE, REFUSE_REQUEST};

/// A test that has failed after a fault hit its request.
struct Failed<'a> {
    /// The index of its judgment.
    index: usize,
    hit: &'a Hit,
    test: Test<'a>,
    is_lost: bool,
}

/// Judges each fault that selects a request, and reports the worst finding.
pub(super) fn judge(run: &mut Examination<'_>, observed: &Observed) -> Result<Vec<Judgment>, Cancelled> {
    let (Some(attempt), Some(without_faults)) = (observed.attempts.first(), run.suite_baseline()?) else {
        return Ok(Vec::new());
    };
    let baseline = Baseline(&without_faults);
    let (mut judgments, mut failed) = (Vec::new(), Vec::new());
    for (number, fault) in run.outcome.run.applied.iter().enumerate() {
        let Some(selector) = selector_of(fault) else { continue };
        let hit = observed.requests.hits.iter().find(|hit| hit.fault == number && fault.acted > 0);
        let Some(hit) = hit else {
            // An earlier fault may have ended the suite, or broken a shared fixture.
            let tests = selector.after_test.map(|name| baseline.tests_after(&name)).unwrap_or_default();
            let has_run = tests.iter().all(|test| test.status(attempt) == Status::Passed);
            judgments.push(if has_run { Judgment::Missed } else { Judgment::Unreached });
            continue;
        };
        let (judgment, test) = judge_tests(&baseline.tests_after(hit.after_test.as_deref().unwrap_or("")), attempt);
        failed.extend(test.map(|test| Failed {
            index: judgments.len(),
            hit,
            test,
            is_lost: fault.kind == LOSE_RESPONSE,
        }));
        judgments.push(judgment);
    }

    // A connection error rarely depends on the effect of the request, so a run with many faults
    // needs no control for it.
    let needs_control =
        |one: &Failed<'_>| one.is_lost && (judgments.len() == 1 || judgments[one.index] == Judgment::Unclear);
    let control = if failed.iter().any(needs_control) { Some(run.with_refusals()?) } else { None };
    let refused = control.as_ref().and_then(|control| Observed::of(&control.diagnosis));
    for one in failed.iter().filter(|one| one.is_lost) {
        if refusal_of(one, refused).is_some_and(|attempt| one.test.status(attempt) == Status::Passed) {
            judgments[one.index] = Judgment::Differs;
        }
    }

    let with = |wanted: Judgment| failed.iter().find(|one| judgments[one.index] == wanted);
    let unclear = || with(Judgment::Unclear).filter(|_| is_under_review(run.setting.args));
    if judgments.iter().any(|judgment| !matches!(judgment, Judgment::Missed | Judgment::Unreached | Judgment::Differs))
    {
        run.record_suite(PropertyState::Satisfied);
    }
    if let Some(one) = with(Judgment::Differs).or_else(unclear) {
        let finding = describe(run, one, attempt, judgments[one.index], refusal_of(one, refused));
        run.report_finding(finding);
    }
    Ok(judgments)
}

fn selector_of(fault: &InjectedFault) -> Option<RequestSelector> {
    RequestSelector::of(&fault.args).filter(|_| [LOSE_RESPONSE, REFUSE_REQUEST].contains(&fault.kind))
}

/// Judges the tests that may have made a request. Also returns the one that has failed.
fn judge_tests<'a>(tests: &[Test<'a>], attempt: &Attempt) -> (Judgment, Option<Test<'a>>) {
    let with = |status: Status| tests.iter().copied().filter(move |test| test.status(attempt) == status);
    let explained = with(Status::Failed).find(|test| test.failure(attempt).is_explained());
    let failed = explained.or_else(|| with(Status::Failed).next());
    let judgment = match failed {
        Some(test) if test.failure(attempt).is_connection_error() => Judgment::ErrorReached,
        Some(_) => Judgment::Unclear,
        None if tests.is_empty() => Judgment::Missed,
        None if with(Status::Skipped).next().is_some() => Judgment::ErrorReached,
        None => Judgment::Tolerated,
    };
    (judgment, failed)
}

/// Returns the suite of the control run, if the same request was refused in it.
fn refusal_of<'a>(failed: &Failed<'_>, control: Option<&'a Observed>) -> Option<&'a Attempt> {
    let is_same = |other: &Hit| (other.fault, &other.after_test) == (failed.hit.fault, &failed.hit.after_test);
    control.filter(|control| control.requests.hits.iter().any(is_same))?.attempts.first()
}

impl Examination<'_> {
    /// Executes the run that refuses each request whose response this run loses.
    fn with_refusals(&mut self) -> Result<Outcome<AnyService>, Cancelled> {
        self.execute(self.with_replaced_faults(LOSE_RESPONSE, REFUSE_REQUEST), self.args())
    }
}

fn describe(
    run: &Examination<'_>,
    failed: &Failed<'_>,
    attempt: &Attempt,
    judgment: Judgment,
    refused: Option<&Attempt>,
) -> Finding {
    let Failed { hit, test, is_lost, .. } = failed;
    let (failure, is_unclear) = (test.failure(attempt), judgment == Judgment::Unclear);
    let cause = match is_lost {
        true => format!("{} fails when the response to `{}` is lost", test.subject(), hit.kind),
        false => format!("{} fails when `{}` is refused", test.subject(), hit.kind),
    };
    let mut story = vec![match refused {
        Some(_) if is_unclear => format!("{cause}, and also when the request is refused"),
        Some(_) => format!("{cause}, and passes when the request is refused"),
        None => cause.clone(),
    }];
    story.extend(failure.message().map(|message| format!("its message: {message}")));
    let [caller, server] = [hit.route.0, hit.route.1].map(|end| run.program.name(end.index(), run.setting.plan.nodes));
    story.push(format!("request from {caller} to {server}: {}", shown(&hit.exchange.request)));
    story.extend(hit.exchange.response.iter().map(|response| format!("lost response: {}", shown(&response.text))));
    story.extend(describe_resend(hit));
    if is_unclear {
        story.push("this is no connection error, so check how the code handles the error".to_owned());
    }
    story.push(String::new());
    story.extend(failure.story());
    Finding { is_unclear, cause, story, after: test.ended_after(attempt) }
}

/// A server that has forgotten a script rejects the first resend.
fn describe_resend(hit: &Hit) -> Vec<String> {
    let answered = || hit.followers.iter().filter(|other| other.response.as_ref().is_some_and(|it| !it.is_error));
    let same = hit.followers.iter().find(|other| other.request == hit.exchange.request);
    let (label, follower) = match (same, answered().next()) {
        (Some(same), _) => ("sent again", same),
        (None, Some(similar)) => ("next request of this kind", similar),
        (None, None) => return vec!["the request is not sent again".to_owned()],
    };
    let response = follower.response.as_ref().map_or("none", |response| shown(&response.text));
    vec![format!("{label}: {}", shown(&follower.request)), format!("its response: {response}")]
}

fn shown(payload: &str) -> &str {
    if payloads::are_omitted() { "(omitted)" } else { payload }
}
