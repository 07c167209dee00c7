//! Describes a test that has failed after a fault at a request, or may have in its first attempt.

use shaketable_core::runtime::cause::{Occasion, SuiteCause};
use shaketable_verdicts::suite::comparison::{Comparison, Fault};
use shaketable_verdicts::suite::{Baseline, Status, Test};

use super::Finding;
use super::identity::{self, Identity};
use super::repetition::Candidate;
use super::words::Words;
use crate::explain::cause::template;
use crate::explain::controls::Examination;
use crate::machine::payloads;
use crate::machine::suite::Attempt;
use crate::machine::traffic::{EXCHANGE, Exchange, Hit, RequestLog};

pub(super) struct FailedTest<'a> {
    attempt: &'a Attempt,
    fault: &'a Fault,
    pub(super) hit: &'a Hit,
    test: Test,
    title: Test,
    message: Option<String>,
    words: Words,
    /// Whether the message is an assertion that a refusal lacks, although that fails the test too.
    has_further_assertion: bool,
    /// Whether the runner reports a pass, so that only its repeated writes suggest a failure.
    has_passed: bool,
}

impl<'a> FailedTest<'a> {
    /// `index` is that of the fault.
    pub(super) fn new(
        comparison: Comparison<'a>,
        attempt: &'a Attempt,
        index: usize,
        test: &Test,
        hit: &'a Hit,
    ) -> Self {
        let (failure, further) = (attempt.failure(test), comparison.further_assertion(index, test));
        let assertion = failure.assertions().into_iter().find(|line| Some(&*template(line)) == further);
        let message = assertion.map(str::to_owned).or_else(|| failure.message());
        FailedTest {
            attempt,
            fault: &comparison.faults[index],
            hit,
            test: test.clone(),
            title: attempt.titled(test),
            words: Words::of(&failure, message.as_deref().unwrap_or_default()),
            message,
            has_further_assertion: assertion.is_some(),
            has_passed: comparison.baseline.status(test, comparison.start) == Status::Passed,
        }
    }

    /// `calm` and `requests` are from the same seed without faults.
    pub(super) fn candidate(
        &'a self,
        baseline: Baseline<'a>,
        calm: &Attempt,
        requests: &'a RequestLog,
    ) -> Candidate<'a> {
        Candidate {
            baseline,
            witness: &self.test,
            title: &self.title,
            namesakes: calm.failures_titled(&self.title),
            caller: &self.fault.tests[0],
            hit: self.hit,
            assertion: self.has_further_assertion.then_some(&self.words),
            requests,
        }
    }

    pub(super) fn identity(&self) -> Identity {
        Identity::new(self.hit, self.words.clone())
    }

    pub(super) fn describe(&self, run: &Examination<'_>, is_unclear: bool, has_control: bool) -> Finding {
        if self.has_passed {
            return self.describe_repetition(run, has_control);
        }
        let FailedTest { attempt, fault, hit, test, .. } = self;
        let kinds = identity::kinds(hit);
        let occasion = if fault.loses_response { Occasion::LostResponse } else { Occasion::Refusal }(kinds);
        let is_indirect = *test != Test::Whole && !fault.tests.contains(test);
        let cause = SuiteCause::new(self.title.clone(), occasion, is_indirect);
        let control = match (has_control, is_unclear) {
            (false, _) => "",
            _ if self.has_further_assertion => ", and this assertion does not fail when the request is refused",
            (true, true) if is_indirect => ", and the suite also fails when the request is refused",
            (true, true) => ", and also when the request is refused",
            (true, false) => ", and passes when the request is refused",
        };
        let mut story = vec![format!("{cause}{control}")];
        match attempt.retry.as_ref().filter(|_| *test == Test::Whole) {
            // The rest of the output reports a pass.
            Some(line) => story.push(format!("its runner has retried a failed test, and prints `{line}`")),
            None => story.extend(self.message.iter().map(|message| format!("its message: {message}"))),
        }
        story.extend(describe_request(run, hit));
        if is_unclear {
            story.push("this is no connection error, so check how the code handles the error".to_owned());
        }
        story.push(String::new());
        story.extend(attempt.failure(test).story());
        Finding { is_unclear, cause, story, after: attempt.end_of(test) }
    }

    fn describe_repetition(&self, run: &Examination<'_>, has_control: bool) -> Finding {
        // Tests that are reported together cannot be told apart.
        let test = if self.fault.tests.len() == 1 { self.title.clone() } else { Test::Whole };
        let cause = SuiteCause::new(test, Occasion::Repetition(identity::kinds(self.hit)), false);
        let control = if has_control { ", but not when the request is refused" } else { "" };
        let mut story = vec![format!("{cause}{control}")];
        story.extend(describe_request(run, self.hit));
        story.push("it passes, but perhaps only in a second attempt, so turn off the retries of tests".to_owned());
        // The empty line ends the lead, which summaries show.
        story.push(String::new());
        Finding { is_unclear: true, cause, story, after: self.attempt.end_of(&self.test) }
    }
}

/// Describes the request that a fault has hit, and its resend.
fn describe_request(run: &Examination<'_>, hit: &Hit) -> Vec<String> {
    let [caller, server] = [hit.route.0, hit.route.1].map(|end| run.program.name(end.index(), run.setting.plan.nodes));
    let (sent, resent): (Vec<&Exchange>, Vec<&Exchange>) = hit.resent_together().into_iter().unzip();
    let sent = if sent.is_empty() { vec![&hit.exchange] } else { sent };
    let mut story = vec![format!("request from {caller} to {server}: {}", requests(&sent))];
    story.extend(hit.exchange.response.is_some().then(|| format!("lost response: {}", responses(&sent))));
    story.extend(if resent.is_empty() { describe_resend(hit) } else { exchanges("sent again", &resent) });
    story
}

/// A server that has forgotten a script rejects the first resend.
fn describe_resend(hit: &Hit) -> Vec<String> {
    let answered = || hit.followers.iter().filter(|other| other.response.as_ref().is_some_and(|it| !it.is_error));
    let same = hit.followers.iter().find(|other| other.content == hit.exchange.content);
    let (label, follower) = match (same, answered().next()) {
        (Some(same), _) => ("sent again", same),
        // Sequence numbers or encryption can hide a resend.
        (None, _) if hit.kind == EXCHANGE => {
            return vec!["the protocol is not decoded; the page shows its packets".to_owned()];
        }
        (None, Some(similar)) => ("next request of this kind", similar),
        (None, None) => return vec!["the request is not sent again".to_owned()],
    };
    exchanges(label, &[follower])
}

fn exchanges(label: &str, all: &[&Exchange]) -> Vec<String> {
    vec![format!("{label}: {}", requests(all)), format!("its response: {}", responses(all))]
}

fn requests(all: &[&Exchange]) -> String {
    Vec::from_iter(all.iter().map(|it| shown(&it.request))).join("; ")
}

fn responses(all: &[&Exchange]) -> String {
    Vec::from_iter(all.iter().map(|it| it.response.as_ref().map_or("none", |response| shown(&response.text))))
        .join("; ")
}

fn shown(payload: &str) -> &str {
    if payloads::are_omitted() { "(omitted)" } else { payload }
}
