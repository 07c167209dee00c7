//! The requests of programs as sites of faults, and the results of those faults in a suite.

use std::fmt;

use serde::{Deserialize, Serialize};
use shaketable_reports::counted;
use shaketable_sim::faults::PlannedFault;
use shaketable_sim::protocol::internal::RequestSelector;
use shaketable_verdicts::suite::{Start, Test};
use shaketable_verdicts::trials::Observation;

use super::races::{RaceReport, Writer};
use crate::registry::Diagnosis;

/// The start of the message kinds by which triggers know requests.
pub(crate) const REQUEST_PREFIX: &str = "request ";

pub(crate) const LOSE_RESPONSE: &str = "lose-response";
pub(crate) const REFUSE_REQUEST: &str = "refuse-request";

/// The property of a suite.
pub(crate) const SUITE: &str = "command/suite";

/// Returns whether a fault waits for one particular request.
pub(crate) fn selects_request(fault: &PlannedFault) -> bool {
    [LOSE_RESPONSE, REFUSE_REQUEST].contains(&fault.kind.name) && RequestSelector::of(&fault.args).is_some()
}

/// What a request does, without its values. Machines are numbered as nodes, and clients follow.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) struct RequestShape {
    pub(crate) caller: usize,
    pub(crate) server: usize,
    /// The name that faults know it by.
    pub(crate) kind: String,
    /// Distinguishes the scripts or the transactions of one kind.
    pub(crate) detail: String,
}

/// A write whose response a fault can lose.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct RequestSite {
    pub(crate) shape: RequestShape,
    /// The test that the suite has last reported, or an empty text. `None` without a suite.
    pub(crate) after_test: Option<String>,
    /// Its number among the requests of its kind since then.
    pub(crate) nth: u64,
    /// Whether it seems to prepare the database for the tests. Such sites are tried last.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_migration: bool,
}

/// The cause of a suite's failure. Saved cases store it as text, and find their test through it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct SuiteCause {
    pub(crate) test: Test,
    pub(crate) occasion: Occasion,
    /// Whether the fault has hit a request of another test.
    pub(crate) is_indirect: bool,
}

/// When a test fails. The texts are kinds of requests.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Occasion {
    LostResponse(String),
    Refusal(String),
    /// A known failure must not waive a run in which further tests fail, so those are counted.
    AfterHeal {
        others: u64,
    },
}

const INDIRECT: &str = " in another test";
const AFTER_HEAL: &str = " still fails after the heal";

/// Returns a test as the subject of a sentence.
pub(crate) fn subject(test: &Test) -> String {
    match test {
        Test::Named(name) => format!("the test `{name}`"),
        Test::Whole => "the suite".to_owned(),
    }
}

impl fmt::Display for SuiteCause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (test, place) = (subject(&self.test), if self.is_indirect { INDIRECT } else { "" });
        match &self.occasion {
            Occasion::LostResponse(kind) => write!(f, "{test} fails when the response to `{kind}` is lost{place}"),
            Occasion::Refusal(kind) => write!(f, "{test} fails when `{kind}` is refused{place}"),
            Occasion::AfterHeal { others: 0 } => write!(f, "{test}{AFTER_HEAL}"),
            Occasion::AfterHeal { others } => write!(f, "{test}{AFTER_HEAL} (with {})", counted(*others, "other test")),
        }
    }
}

impl SuiteCause {
    /// Parses the `cause` of a saved case, which may begin with a kind of fault that it needs. It
    /// reads from the end, because the name of a test can be any text.
    pub(crate) fn read(text: &str) -> Option<SuiteCause> {
        let direct = text.strip_suffix(INDIRECT);
        let text = direct.unwrap_or(text);
        let at_request = |middle: &str, end: &str, occasion: fn(String) -> Occasion| {
            let (subject, kind) = text.strip_suffix(end)?.rsplit_once(middle)?;
            Some((subject, occasion(kind.to_owned())))
        };
        let after_heal = || {
            let (subject, rest) = text.rsplit_once(AFTER_HEAL)?;
            let others = match rest {
                "" => 0,
                _ => rest.strip_prefix(" (with ")?.split_once(' ')?.0.replace(',', "").parse().ok()?,
            };
            Some((subject, Occasion::AfterHeal { others }))
        };
        let (subject, occasion) = at_request(" fails when the response to `", "` is lost", Occasion::LostResponse)
            .or_else(|| at_request(" fails when `", "` is refused", Occasion::Refusal))
            .or_else(after_heal)?;
        let test = match subject.strip_suffix('`') {
            Some(named) => Test::Named(named.split_once("the test `")?.1.to_owned()),
            None => Test::Whole,
        };
        Some(SuiteCause { test, occasion, is_indirect: direct.is_some() })
    }
}

/// What a concluded run of programs has shown about its requests.
#[derive(Clone, Default)]
pub(crate) struct RequestReport {
    /// By test, and then by priority. A suite has them only in its run without faults.
    pub(crate) sites: Vec<RequestSite>,
    /// For a suite: one for each injected fault that selects a request, in their order.
    pub(crate) observations: Vec<Observation>,
    /// For a suite: the tests that pass without faults, and show no bug with those of this run.
    pub(crate) cleared: Vec<Test>,
    /// For a suite without faults: its results.
    pub(crate) baseline: Option<Start>,
    /// Whether some nodes are an application, and not only the dependencies of a suite.
    pub(crate) has_application: bool,
    /// For a suite without faults: its HTTP requests that write to PostgreSQL.
    pub(crate) writers: Vec<Writer>,
    /// For a run that sends two of those at once: its result.
    pub(crate) race: Option<RaceReport>,
}

impl RequestReport {
    /// Returns whether the test of a saved case is cleared. While it passes, it may have no name.
    pub(crate) fn clears(&self, test: &Test) -> bool {
        self.cleared.iter().any(|cleared| cleared == test || cleared.is_unnamed())
    }

    pub(crate) fn of(diagnosis: &Diagnosis) -> Option<&RequestReport> {
        diagnosis.requests.as_ref()?.downcast_ref()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cause_is_read_as_it_is_written() {
        let names = ["adds", "the test `a` fails when `b` is refused in another test"];
        for test in names.map(|name| Test::Named(name.to_owned())).into_iter().chain([Test::Whole]) {
            let [lost, refused] = [Occasion::LostResponse, Occasion::Refusal].map(|at| at("POST /add/*".to_owned()));
            let after_heal = [0, 1, 1_200].map(|others| (Occasion::AfterHeal { others }, false));
            for (occasion, is_indirect) in [(lost, true), (refused, false)].into_iter().chain(after_heal) {
                let cause = SuiteCause { test: test.clone(), occasion, is_indirect };
                assert_eq!(SuiteCause::read(&format!("a clock fault: {cause}")), Some(cause));
            }
        }
        assert_eq!(SuiteCause::read("the journal is damaged"), None);
    }
}
