//! The faults of an application's environment: its proxies, its name server and its orchestrator.
//!
//! The core only schedules them. Their [`FaultHandler`](crate::node::hosted::FaultHandler) knows
//! the connections, names and processes.

use crate::base::id::NodeId;
use crate::param::Args;

/// How a lookup fails.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DnsError {
    /// There is no response.
    Timeout,
    /// `SERVFAIL`.
    ServerFailure,
    /// `NXDOMAIN`.
    NoSuchName,
}

/// What an [`ApplicationFault`] does to each of its nodes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[allow(missing_docs)] // The fault types describe them.
pub enum Disturbance {
    ResetConnection,
    DropConnection,
    LoseResponse,
    RefuseRequest,
    FailDns(DnsError),
    ChangeAddress,
    RollingRestart,
    KillChild,
}

/// Selects one of the decoded requests to a node.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RequestSelector {
    /// Its kind, or any.
    pub kind: Option<String>,
    /// Its number among the matching requests, from 1.
    pub nth: u64,
    /// The latest test that the suite has reported, or any. It is empty before the first.
    pub after_test: Option<String>,
}

impl RequestSelector {
    /// The parameter of a fault with the kind of the request.
    pub const KIND: &str = "request";
    /// The parameter with its number.
    pub const NTH: &str = "nth";
    /// The parameter with the latest test.
    pub const AFTER_TEST: &str = "after-test";

    /// Reads the parameters of a fault. Returns `None` if they select no particular request.
    pub fn of(args: &Args) -> Option<RequestSelector> {
        let text = |name| args.get(name).map(|_| args.text(name).to_owned());
        let nth = args.get(Self::NTH).map(|_| args.count(Self::NTH));
        let (kind, after_test) = (text(Self::KIND), text(Self::AFTER_TEST));
        let is_stated = kind.is_some() || nth.is_some() || after_test.is_some();
        is_stated.then(|| RequestSelector { kind, nth: nth.unwrap_or(1), after_test })
    }
}

/// One of these faults, with its resolved parameters.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ApplicationFault {
    /// Its effect.
    pub what: Disturbance,
    /// The machines whose connections with the target nodes are eligible.
    pub peers: Vec<NodeId>,
    /// Selects one of the eligible connections or processes. `None` selects all.
    pub seed: Option<u64>,
    /// Without one, the next data in any protocol is a request or a response.
    pub request: Option<RequestSelector>,
}
