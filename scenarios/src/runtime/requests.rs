//! The requests of programs as sites of faults, and the results of those faults in a suite.

use serde::{Deserialize, Serialize};
use shaketable_sim::faults::PlannedFault;
use shaketable_sim::protocol::internal::RequestSelector;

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
}

/// The effect of a fault on the test that made its request.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Judgment {
    /// The suite ended, or the test failed, before the request.
    Unreached,
    /// The test did not make the request.
    Missed,
    Tolerated,
    /// The test failed with a connection error, or skipped itself.
    ErrorReached,
    /// The test failed in another way, and a refusal of the request is not known to pass.
    Unclear,
    /// The test failed, and passes if the request is refused.
    Differs,
}

/// What a concluded run of programs has shown about its requests.
#[derive(Clone, Default)]
pub(crate) struct RequestReport {
    /// In the order of their first requests. A suite has them only in its run without faults.
    pub(crate) sites: Vec<RequestSite>,
    /// For a suite: one for each injected fault that selects a request, in their order.
    pub(crate) judgments: Vec<Judgment>,
    /// Whether some nodes are an application, and not only the dependencies of a suite.
    pub(crate) has_application: bool,
}

impl RequestReport {
    pub(crate) fn of(diagnosis: &Diagnosis) -> Option<&RequestReport> {
        diagnosis.requests.as_ref()?.downcast_ref()
    }
}
