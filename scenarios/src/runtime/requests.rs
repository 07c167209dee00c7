//! The requests of programs as sites of faults, and the results of those faults in a suite.

use std::fmt;

use serde::{Deserialize, Serialize};
use shaketable_reports::counted;
use shaketable_sim::digest::digest_of;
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

/// The kind of all requests in a protocol that is not decoded.
pub(crate) const EXCHANGE: &str = "exchange";

/// A kind can be a long SQL statement, and a script is a payload, so a case stores only a digest.
pub(crate) fn short_digest(text: &str) -> String {
    format!("{:08x}", digest_of(&text) >> 32)
}

/// Returns the name of a script or a transaction among those of its kind, if it needs one.
pub(crate) fn variant(kind: &str, detail: &str) -> Option<String> {
    // Arguments follow a short script, and the detail of an exchange may be any of its values.
    let code = detail.split("\" ").next().unwrap_or_default();
    (!code.is_empty() && kind != EXCHANGE).then(|| short_digest(&format!("{kind} {code}")))
}

/// Digests of what a failed test has shown in one run.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Fingerprint {
    /// Of the request, or of all that were resent together.
    pub(crate) requests: u64,
    pub(crate) message: u64,
}

/// A write whose response a fault can lose.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct RequestSite {
    pub(crate) shape: RequestShape,
    /// The test that the suite has last reported, or an empty text. `None` without a suite.
    pub(crate) after_test: Option<String>,
    /// Its number among the requests of its kind since then.
    pub(crate) nth: u64,
    /// Whether it seems to prepare the database for the tests. Such sites are tried last.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_migration: bool,
    /// The failure that its lost response has caused in a hunt. Comparisons ignore it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) failure: Option<Fingerprint>,
}

impl PartialEq for RequestSite {
    fn eq(&self, other: &RequestSite) -> bool {
        (self.nth, self.is_migration, &self.after_test, &self.shape)
            == (other.nth, other.is_migration, &other.after_test, &other.shape)
    }
}

impl Eq for RequestSite {}

/// The cause of a suite's failure. Saved cases store it as text, and find their test through it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct SuiteCause {
    pub(crate) test: Test,
    pub(crate) occasion: Occasion,
    /// Whether the fault has hit a request of another test.
    pub(crate) is_indirect: bool,
    /// See [`variant`].
    pub(crate) variant: Option<String>,
    /// Without its values and backticks. Only a violation at a request has one, and not under older
    /// execution models.
    pub(crate) message: Option<String>,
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

/// Joins the kinds of requests that were resent together.
pub(crate) const TOGETHER: &str = " + ";

const VARIANT: &str = " (request ";
const MESSAGE: &str = ", with `";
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
        }?;
        self.variant.iter().try_for_each(|variant| write!(f, "{VARIANT}{variant})"))?;
        self.message.iter().try_for_each(|message| write!(f, "{MESSAGE}{message}`"))
    }
}

impl Occasion {
    pub(crate) fn kinds(&self) -> Vec<&str> {
        match self {
            Occasion::LostResponse(kinds) | Occasion::Refusal(kinds) => kinds.split(TOGETHER).collect(),
            Occasion::AfterHeal { .. } => Vec::new(),
        }
    }

    /// Returns whether both have the same type of fault, and a kind of request in common.
    pub(crate) fn overlaps(&self, other: &Occasion) -> bool {
        let is_same_fault = std::mem::discriminant(self) == std::mem::discriminant(other);
        is_same_fault && self.kinds().iter().any(|kind| other.kinds().contains(kind))
    }
}

/// Returns whether the cause of a known failure stands for that of a new one. Older cases and
/// reports have only the test and the kind of one request.
pub(crate) fn covers(known: &str, found: &str) -> bool {
    let is_older_form = |(old, new): (SuiteCause, SuiteCause)| {
        let needs_same_fault = known.strip_suffix(&old.to_string()) == found.strip_suffix(&new.to_string());
        let is_same_test = (&old.test, old.is_indirect) == (&new.test, new.is_indirect);
        old.message.is_none() && needs_same_fault && is_same_test && old.occasion.overlaps(&new.occasion)
    };
    known == found || SuiteCause::read(known).zip(SuiteCause::read(found)).is_some_and(is_older_form)
}

/// Splits off the last part of a text, if it is between two markers.
fn split_last<'a>(text: &'a str, start: &str, end: char, is_valid: fn(&str) -> bool) -> (&'a str, Option<String>) {
    let parts = text.strip_suffix(end).and_then(|rest| rest.rsplit_once(start)).filter(|(_, last)| is_valid(last));
    parts.map_or((text, None), |(rest, last)| (rest, Some(last.to_owned())))
}

impl SuiteCause {
    pub(crate) fn new(test: Test, occasion: Occasion, is_indirect: bool) -> SuiteCause {
        SuiteCause { test, occasion, is_indirect, variant: None, message: None }
    }

    /// Parses the `cause` of a saved case, which may begin with a kind of fault that it needs. It
    /// reads from the end, because the name of a test can be any text.
    pub(crate) fn read(text: &str) -> Option<SuiteCause> {
        let (text, message) = split_last(text, MESSAGE, '`', |_| true);
        let (text, variant) = split_last(text, VARIANT, ')', |digest| u32::from_str_radix(digest, 16).is_ok());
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
        Some(SuiteCause { test, occasion, is_indirect: direct.is_some(), variant, message })
    }
}

/// What a concluded run of programs has shown about its requests.
#[derive(Clone, Default)]
pub(crate) struct RequestReport {
    /// By test, and then by priority. A suite has them only in its run without faults.
    pub(crate) sites: Vec<RequestSite>,
    /// For a suite: one for each injected fault that selects a request, in their order.
    pub(crate) observations: Vec<Observation>,
    /// For each of those, the failure if it is [`Observation::Failed`].
    pub(crate) failures: Vec<Option<Fingerprint>>,
    /// For a suite: whether it has sent the request of one of those faults again.
    pub(crate) has_resend: bool,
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
                let short = SuiteCause::new(test.clone(), occasion, is_indirect);
                let (variant, message) = (variant("EVAL", "return 1"), Some("a (request 1) is lost".to_owned()));
                for cause in [SuiteCause { variant, message, ..short.clone() }, short] {
                    assert_eq!(SuiteCause::read(&format!("a clock fault: {cause}")), Some(cause));
                }
            }
        }
        assert_eq!(SuiteCause::read("the journal is damaged"), None);
    }

    #[test]
    fn only_an_older_cause_covers_others() {
        let cause = |test, kinds, end| format!("the test `{test}` fails when the response to `{kinds}` is lost{end}");
        let found = cause("a", "RPUSH + SADD", ", with `twice`");
        for (known, expected) in [
            (found.clone(), true),
            (cause("a", "SADD", ""), true),
            (cause("b", "SADD", ""), false),
            (cause("a", "INCR", ""), false),
            (cause("a", "SADD", INDIRECT), false),
            (format!("a clock fault: {}", cause("a", "SADD", "")), false),
            (cause("a", "RPUSH + SADD", ", with `lost`"), false),
        ] {
            assert_eq!(covers(&known, &found), expected, "{known}");
        }
    }

    #[test]
    fn a_variant_has_no_values() {
        assert_eq!(variant("EVAL", "return 1\" 1 ann"), variant("EVAL", "return 1\" 1 bob"));
        assert_ne!(variant("EVAL", "return 1\" 1 ann"), variant("EVAL", "return 2\" 1 ann"));
        assert_eq!([variant("INCR", ""), variant(EXCHANGE, "7")], [None, None]);
    }
}
