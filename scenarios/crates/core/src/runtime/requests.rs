//! The requests of programs as sites of faults, and the results of those faults in a suite.

use serde::{Deserialize, Serialize};
use shaketable_sim::base::digest::digest_of;
use shaketable_sim::faults::PlannedFault;
use shaketable_sim::faults::hosted::applications::RequestSelector;
use shaketable_sim::result::Diagnosis;
use shaketable_verdicts::suite::{Start, Test};
use shaketable_verdicts::trials::Observation;

use super::races::{RaceReport, Writer};

/// The start of the message kinds by which triggers know requests.
pub const REQUEST_PREFIX: &str = "request ";

pub const LOSE_RESPONSE: &str = "lose-response";
pub const REFUSE_REQUEST: &str = "refuse-request";

/// The property of a suite.
pub const SUITE: &str = "command/suite";

/// Returns whether a fault waits for one particular request.
pub fn selects_request(fault: &PlannedFault) -> bool {
    [LOSE_RESPONSE, REFUSE_REQUEST].contains(&fault.kind.name) && RequestSelector::of(&fault.args).is_some()
}

/// What a request does, without its values. Machines are numbered as nodes, and clients follow.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct RequestShape {
    pub caller: usize,
    pub server: usize,
    /// The name that faults know it by.
    pub kind: String,
    /// Distinguishes the scripts or the transactions of one kind.
    pub detail: String,
}

/// The kind of all requests in a protocol that is not decoded.
pub const EXCHANGE: &str = "exchange";

/// A kind can be a long SQL statement, and a script is a payload, so a case stores only a digest.
pub fn short_digest(text: &str) -> String {
    format!("{:08x}", digest_of(&text) >> 32)
}

/// Returns the name of a script or a transaction among those of its kind, if it needs one.
pub fn variant(kind: &str, detail: &str) -> Option<String> {
    // Arguments follow a short script, and the detail of an exchange may be any of its values.
    let code = detail.split("\" ").next().unwrap_or_default();
    (!code.is_empty() && kind != EXCHANGE).then(|| short_digest(&format!("{kind} {code}")))
}

/// Digests of what a failed test has shown in one run.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Fingerprint {
    /// Of the request, or of all that were resent together.
    pub requests: u64,
    pub message: u64,
}

/// A write whose response a fault can lose.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct RequestSite {
    pub shape: RequestShape,
    /// The test that the suite has last reported, or an empty text. `None` without a suite.
    pub after_test: Option<String>,
    /// Its number among the requests of its kind since then.
    pub nth: u64,
    /// Whether it seems to prepare the database for the tests. Such sites are tried last.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_migration: bool,
    /// The failure that its lost response has caused in a hunt. Comparisons ignore it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<Fingerprint>,
}

impl PartialEq for RequestSite {
    fn eq(&self, other: &RequestSite) -> bool {
        (self.nth, self.is_migration, &self.after_test, &self.shape)
            == (other.nth, other.is_migration, &other.after_test, &other.shape)
    }
}

impl Eq for RequestSite {}

/// What a concluded run of programs has shown about its requests.
#[derive(Clone, Default)]
pub struct RequestReport {
    /// By test, and then by priority. A suite has them only in its run without faults.
    pub sites: Vec<RequestSite>,
    /// For a suite: one for each injected fault that selects a request, in their order.
    pub observations: Vec<Observation>,
    /// For each of those, the failure if it is [`Observation::Failed`].
    pub failures: Vec<Option<Fingerprint>>,
    /// For a suite: whether it has sent the request of one of those faults again.
    pub has_resend: bool,
    /// For a suite: the tests that pass without faults, and show no bug with those of this run.
    pub cleared: Vec<Test>,
    /// For a suite without faults: its results.
    pub baseline: Option<Start>,
    /// Whether some nodes are an application, and not only the dependencies of a suite.
    pub has_application: bool,
    /// For a suite without faults: its HTTP requests that write to PostgreSQL.
    pub writers: Vec<Writer>,
    /// For a run that sends two of those at once: its result.
    pub race: Option<RaceReport>,
}

impl RequestReport {
    /// Returns whether the test of a saved case is cleared. While it passes, it may have no name.
    pub(crate) fn clears(&self, test: &Test) -> bool {
        self.cleared.iter().any(|cleared| cleared == test || cleared.is_unnamed())
    }

    pub fn of(diagnosis: &Diagnosis) -> Option<&RequestReport> {
        diagnosis.requests.as_ref()?.downcast_ref()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_variant_has_no_values() {
        assert_eq!(variant("EVAL", "return 1\" 1 ann"), variant("EVAL", "return 1\" 1 bob"));
        assert_ne!(variant("EVAL", "return 1\" 1 ann"), variant("EVAL", "return 2\" 1 ann"));
        assert_eq!([variant("INCR", ""), variant(EXCHANGE, "7")], [None, None]);
    }
}
