//! Probes the published ports of one machine, as a user on the host would.
//!
//! The packets go straight to the machine, so network faults and Compose networks do not apply.

mod http;

use std::fmt;
use std::net::{Ipv4Addr, SocketAddrV4};

use shaketable_guest::{Packet, Probe};
use shaketable_sim::time::{Instant, Span};

use crate::programs::spec::probe_target::Target;
use http::Response;

const TIMEOUT: Span = Span::secs(5);

/// The least time between the probes of a port that works.
const INTERVAL: Span = Span::secs(1);

/// The least time until a failed probe is repeated. It grows to an eighth of the outage.
const RETRY: Span = Span::millis(100);

/// The successes that end an HTTP failure. A single one might come from the only intact worker.
const CONFIRMATIONS: u32 = 5;

/// The redirects, and the requests without an HTTP response, that an exploration tries.
const EXPLORATORY_REQUESTS: u32 = 3;

/// The probes themselves may cause this status.
const TOO_MANY_REQUESTS: u16 = 429;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Failure {
    Untried,
    Refused,
    NoResponse,
    Closed,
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
            Failure::OtherProtocol => f.write_str("the response is not HTTP"),
            Failure::Status(status) => write!(f, "HTTP status {status}"),
        }
    }
}

struct Port {
    target: Target,
    /// The last probe. It reads the rest of its response until the next one starts.
    probe: Option<Probe>,
    /// Whether that probe has yet to give a result.
    is_pending: bool,
    /// When it times out, or else when the next one starts.
    due: Instant,
    failure: Option<Failure>,
    /// When the port began to fail or to work.
    since: Instant,
    successes: u32,
    /// What remains of [`EXPLORATORY_REQUESTS`], in an exploration.
    redirects: Option<u32>,
    unanswered: u32,
}

impl Port {
    /// Returns the result of the pending probe, with any redirect.
    fn result(&self, now: Instant) -> Option<Result<Option<String>, Failure>> {
        let probe = self.probe.as_ref().filter(|_| self.is_pending)?;
        Some(match http::parse(self.target.port, probe.response()) {
            _ if probe.is_connected() && self.target.path.is_none() => Ok(None),
            Response::Status(status @ 500.., _) => Err(Failure::Status(status)),
            Response::Status(status @ 400.., _) if status != TOO_MANY_REQUESTS && !self.target.allows_rejection => {
                Err(Failure::Status(status))
            }
            Response::Status(_, redirect) => Ok(redirect),
            Response::OtherProtocol => Err(Failure::OtherProtocol),
            Response::Incomplete if probe.has_ended() && probe.is_connected() => Err(Failure::Closed),
            Response::Incomplete if probe.has_ended() => Err(Failure::Refused),
            Response::Incomplete if now >= self.due => Err(Failure::NoResponse),
            Response::Incomplete => return None,
        })
    }

    fn conclude(&mut self, result: Result<Option<String>, Failure>, now: Instant) {
        let was_failing = self.failure.is_some();
        match (result, &mut self.redirects) {
            // The page behind a redirect is more likely to need the service's dependencies.
            (Ok(Some(path)), Some(left @ 1..)) => {
                *left -= 1;
                self.target.path = Some(path);
            }
            (Err(Failure::Status(400..500)), Some(_)) => self.target.allows_rejection = true,
            (Ok(_), _) => {
                self.successes += 1;
                let is_confirmed = self.target.path.is_none() || self.successes >= CONFIRMATIONS;
                self.failure = self.failure.filter(|_| !is_confirmed);
            }
            (Err(failure), _) => {
                self.successes = 0;
                self.failure = Some(failure);
                self.unanswered += u32::from(!matches!(failure, Failure::Refused | Failure::Status(_)));
            }
        }
        if was_failing != self.failure.is_some() {
            self.since = now;
        }
        let backoff = Span::nanos(now.since(self.since).as_nanos() / 8);
        self.is_pending = false;
        self.due = now
            + match self.failure {
                Some(_) if self.successes > 0 => Span::millis(20),
                Some(_) => backoff.clamp(RETRY, TIMEOUT),
                None => backoff.clamp(INTERVAL, TIMEOUT),
            };
    }
}

pub(in crate::programs) struct Probes {
    pub(in crate::programs) address: Ipv4Addr,
    ports: Vec<Port>,
    /// Whether the probes find out what works, instead of demanding it.
    is_exploring: bool,
    started: u32,
    resets: Vec<Packet>,
}

impl Probes {
    pub(in crate::programs) fn new(
        address: Ipv4Addr,
        targets: Vec<Target>,
        is_exploring: bool,
        now: Instant,
    ) -> Probes {
        let port = |target| Port {
            target,
            probe: None,
            is_pending: false,
            due: now,
            failure: Some(Failure::Untried),
            since: now,
            successes: 0,
            redirects: is_exploring.then_some(EXPLORATORY_REQUESTS),
            unanswered: 0,
        };
        Probes { address, ports: targets.into_iter().map(port).collect(), is_exploring, started: 0, resets: Vec::new() }
    }

    /// Discards the results so far.
    pub(in crate::programs) fn reset(&mut self, now: Instant) {
        for port in &mut self.ports {
            port.failure = Some(Failure::Untried);
            port.is_pending = false;
            port.successes = 0;
            port.since = now;
            port.due = now;
        }
    }

    /// Describes a port that should work and does not.
    pub(in crate::programs) fn problem(&self) -> Option<String> {
        let describe = |port: &Port| {
            Some(format!("{} works without faults, but not now: {}", port.target.describe(), port.failure?))
        };
        self.ports.iter().filter(|_| !self.is_exploring).find_map(describe)
    }

    /// Returns the targets that work, each with the time since which it has.
    pub(in crate::programs) fn working(&self) -> impl Iterator<Item = (&Target, Instant)> {
        self.ports.iter().filter(|port| port.failure.is_none()).map(|port| (&port.target, port.since))
    }

    /// Returns the HTTP targets whose requests reach the program.
    pub(in crate::programs) fn requests(&self) -> impl Iterator<Item = &Target> {
        let open = self.ports.iter().filter(|port| port.failure != Some(Failure::Refused));
        open.map(|port| &port.target).filter(|target| target.path.is_some())
    }

    pub(in crate::programs) fn receive(&mut self, packet: &Packet, now: Instant) {
        let mut probes = self.ports.iter_mut().filter_map(|port| port.probe.as_mut());
        if !probes.any(|probe| probe.receive(packet, now)) {
            self.resets.extend(Probe::reject(packet));
        }
    }

    /// Ends and starts probes, and passes each change to `log`. Returns the packets to deliver.
    pub(super) fn advance(&mut self, now: Instant, log: &mut dyn FnMut(String)) -> Vec<Packet> {
        let mut packets = std::mem::take(&mut self.resets);
        for port in &mut self.ports {
            let before = port.failure;
            if let Some(result) = port.result(now) {
                port.conclude(result, now);
            }
            if port.failure != before {
                let state = port.failure.map_or("ok".to_owned(), |failure| failure.to_string());
                log(format!("(probe of {}: {state})", port.target.describe()));
            }
            if !port.is_pending && port.due <= now {
                if let Some(old) = &mut port.probe {
                    old.close(now);
                    old.transmit(now, &mut packets);
                }
                let Target { port: number, path, .. } = &port.target;
                let request = path.as_ref().map(|path| http::request(*number, path)).unwrap_or_default();
                self.started += 1;
                port.probe = Some(Probe::new(SocketAddrV4::new(self.address, *number), self.started, request.into()));
                port.is_pending = true;
                port.due = now + TIMEOUT;
            }
            port.probe.iter_mut().for_each(|probe| probe.transmit(now, &mut packets));
        }
        if self.is_exploring {
            // An open connection could block a server that handles one at a time.
            let is_hopeless = |port: &mut Port| port.target.path.is_some() && port.unanswered >= EXPLORATORY_REQUESTS;
            for mut probe in self.ports.extract_if(.., is_hopeless).filter_map(|port| port.probe) {
                probe.close(now);
                probe.transmit(now, &mut packets);
            }
        }
        packets
    }

    pub(super) fn next_wakeup(&self) -> Option<Instant> {
        let timers = self.ports.iter().filter_map(|port| port.probe.as_ref()?.deadline());
        self.ports.iter().map(|port| port.due).chain(timers).min()
    }
}
