//! The probes of one port, and what their responses mean.

use std::fmt;
use std::net::{Ipv4Addr, SocketAddrV4};

use shaketable_guest::Probe;
use shaketable_sim::base::time::{Instant, Span};

use super::http::{self, Response};
use crate::spec::probe_target::{Target, Tolerance};

const TIMEOUT: Span = Span::secs(5);

/// The least time between the probes of a port that works.
const INTERVAL: Span = Span::secs(1);

/// The least time until a failed probe is repeated. It grows to an eighth of the outage.
const RETRY: Span = Span::millis(100);

/// The successes that end an HTTP failure. A single one might come from the only intact worker.
const CONFIRMATIONS: u32 = 5;

/// The requests without an HTTP response that an exploration tries.
const EXPLORATORY_REQUESTS: u32 = 3;

/// The most redirects that one probe follows.
const MAX_REDIRECTS: u32 = 5;

/// The probes themselves may cause this status.
const TOO_MANY_REQUESTS: u16 = 429;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Failure {
    Untried,
    Refused,
    NoResponse,
    Closed,
    Partial,
    Redirected,
    RedirectLoop,
    OtherProtocol,
    Status(u16),
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Failure::Untried => f.write_str("no probe has ended"),
            Failure::Refused => f.write_str("connection refused"),
            Failure::NoResponse => write!(f, "no response within {TIMEOUT}"),
            Failure::Closed => f.write_str("connection closed without a response"),
            Failure::Partial => f.write_str("the body of the response is incomplete"),
            Failure::Redirected => f.write_str("the response is a redirect"),
            Failure::RedirectLoop => write!(f, "more than {MAX_REDIRECTS} redirects"),
            Failure::OtherProtocol => f.write_str("the response is not HTTP"),
            Failure::Status(status) => write!(f, "HTTP status {status}"),
        }
    }
}

/// The meaning of one response.
enum Step {
    Succeeded,
    Failed(Failure),
    /// The probe has no result yet, and a request for this path follows at once.
    Follow(String),
}

pub(super) struct Port {
    pub(super) target: Target,
    /// The target after the workload, or after a postponement.
    deferred: Option<Target>,
    /// Whether the probes find out what works, instead of demanding it.
    is_exploring: bool,
    /// The last request. It reads the rest of its response until the next one starts.
    pub(super) probe: Option<Probe>,
    /// Whether that request has yet to give a result.
    pub(super) is_pending: bool,
    /// When it times out, or else when the next one starts.
    pub(super) due: Instant,
    pub(super) failure: Option<Failure>,
    /// When the port began to fail or to work.
    pub(super) since: Instant,
    successes: u32,
    /// The redirects that have been followed, and the target of the last.
    redirects: u32,
    location: Option<String>,
    unanswered: u32,
}

impl Port {
    pub(super) fn new(target: Target, is_exploring: bool, now: Instant) -> Port {
        Port {
            target: if target.is_deferred { Target::tcp(target.port) } else { target.clone() },
            deferred: target.is_deferred.then_some(target),
            is_exploring,
            probe: None,
            is_pending: false,
            due: now,
            failure: Some(Failure::Untried),
            since: now,
            successes: 0,
            redirects: 0,
            location: None,
            unanswered: 0,
        }
    }

    pub(super) fn reset(&mut self, now: Instant) {
        self.failure = Some(Failure::Untried);
        self.is_pending = false;
        self.successes = 0;
        self.redirects = 0;
        self.location = None;
        self.since = now;
        self.due = now;
    }

    /// Probes only with TCP until [`Port::begin_requests`].
    pub(super) fn postpone_requests(&mut self) {
        if self.target.path.is_some() {
            let tcp = Target::tcp(self.target.port);
            self.deferred = Some(std::mem::replace(&mut self.target, tcp));
        }
    }

    /// Returns whether it has postponed requests that need not wait for the workload.
    pub(super) fn begin_requests(&mut self, now: Instant) -> bool {
        let is_due = self.deferred.as_ref().is_some_and(|target| !target.is_deferred);
        if is_due {
            self.end_workload(now);
        }
        is_due
    }

    pub(super) fn end_workload(&mut self, now: Instant) {
        if let Some(target) = self.deferred.take() {
            self.target = target;
            self.reset(now);
        }
    }

    /// Returns whether an exploration has found that the port does not speak HTTP.
    pub(super) fn is_hopeless(&self) -> bool {
        self.target.path.is_some() && self.unanswered >= EXPLORATORY_REQUESTS
    }

    pub(super) fn start(&mut self, address: Ipv4Addr, number: u32, now: Instant) {
        let path = self.location.as_ref().or(self.target.path.as_ref());
        let request = path.map(|path| http::request(self.target.port, path)).unwrap_or_default();
        self.probe = Some(Probe::new(SocketAddrV4::new(address, self.target.port), number, request.into()));
        self.is_pending = true;
        self.due = now + TIMEOUT;
    }

    /// Takes the result of the pending request, if it has one.
    pub(super) fn evaluate(&mut self, now: Instant) {
        let Some(probe) = self.probe.as_ref().filter(|_| self.is_pending) else { return };
        let step = match http::parse_whole(self.target.port, probe) {
            _ if probe.is_connected() && self.target.path.is_none() => Step::Succeeded,
            Response::Status(status @ 500.., _) => Step::Failed(Failure::Status(status)),
            Response::Status(status, redirect) => self.compare(status, redirect),
            Response::OtherProtocol => Step::Failed(Failure::OtherProtocol),
            Response::Partial if probe.has_ended() || now >= self.due => Step::Failed(Failure::Partial),
            Response::Incomplete if probe.has_ended() && probe.is_connected() => Step::Failed(Failure::Closed),
            Response::Incomplete if probe.has_ended() => Step::Failed(Failure::Refused),
            Response::Incomplete if now >= self.due => Step::Failed(Failure::NoResponse),
            Response::Incomplete | Response::Partial => return,
        };
        self.conclude(step, now);
    }

    /// Compares a response with those that the port has without faults.
    fn compare(&mut self, status: u16, redirect: Option<String>) -> Step {
        let (needed, failure) = match status {
            // A limit that the probes have reached says nothing against a server that has just
            // served.
            TOO_MANY_REQUESTS if self.successes > 0 && !self.is_exploring => return Step::Succeeded,
            TOO_MANY_REQUESTS => (Tolerance::RateLimits, Failure::Status(status)),
            400.. => (Tolerance::Rejections, Failure::Status(status)),
            300.. if redirect.is_some() && self.redirects == MAX_REDIRECTS => (Tolerance::Loops, Failure::RedirectLoop),
            300.. => (Tolerance::Redirects, Failure::Redirected),
            _ => return Step::Succeeded,
        };
        // A workload may have changed the page, for example by creating the first account.
        let is_due_to_workload =
            self.target.is_deferred && matches!(needed, Tolerance::Redirects | Tolerance::Rejections);
        if self.is_exploring {
            self.target.tolerance = self.target.tolerance.max(needed);
        } else if needed > self.target.tolerance && !is_due_to_workload {
            return Step::Failed(failure);
        }
        redirect.filter(|_| needed == Tolerance::Redirects).map_or(Step::Succeeded, Step::Follow)
    }

    fn conclude(&mut self, step: Step, now: Instant) {
        let was_failing = self.failure.is_some();
        self.is_pending = false;
        match step {
            Step::Follow(path) => {
                self.redirects += 1;
                self.location = Some(path);
                self.due = now;
                return;
            }
            Step::Succeeded => {
                self.successes += 1;
                let is_confirmed = self.target.path.is_none() || self.successes >= CONFIRMATIONS;
                self.failure = self.failure.filter(|_| !is_confirmed);
            }
            Step::Failed(failure) => {
                self.successes = 0;
                self.failure = Some(failure);
                self.unanswered += u32::from(!matches!(failure, Failure::Refused | Failure::Status(_)));
            }
        }
        if self.location.take().is_some() {
            self.redirects = 0;
        }
        if was_failing != self.failure.is_some() {
            self.since = now;
        }
        let backoff = Span::nanos(now.since(self.since).as_nanos() / 8);
        self.due = now
            + match self.failure {
                Some(_) if self.successes > 0 => Span::millis(20),
                Some(_) => backoff.clamp(RETRY, TIMEOUT),
                None => backoff.clamp(INTERVAL, TIMEOUT),
            };
    }
}
