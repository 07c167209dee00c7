//! Sends a request over TCP or TLS, and decides when its response is complete.

use regex_lite::Regex;
use shaketable_guest::{Packet, TcpClient, TcpEnd};
use shaketable_sim::base::time::{Instant, Span};

use super::http::{Extent, Response};
#[cfg(target_os = "linux")]
use super::tls::Tls;
use super::{Failure, MAX_RESPONSE};
use crate::spec::operations::{Reply, Step, Transport};

/// A longer response is examined only at this interval, so that the work stays linear.
const SHORT_RESPONSE: usize = 8 << 10;
const EXAMINATION_INTERVAL: Span = Span::millis(10);

/// Programs run only on Linux, so no other platform needs the library.
#[cfg(not(target_os = "linux"))]
enum Tls {}

#[cfg(not(target_os = "linux"))]
impl Tls {
    fn new(_: &str) -> Result<Tls, String> {
        Err("programs run only on Linux".to_owned())
    }

    fn is_established(&self) -> bool {
        match *self {}
    }

    fn write(&mut self, _: &[u8]) {}

    fn take_records(&mut self) -> Vec<u8> {
        match *self {}
    }

    fn read(&mut self, _: &[u8], _: &mut Vec<u8>) -> Result<bool, String> {
        match *self {}
    }
}

enum Ending {
    Closed,
    Broken(String),
}

pub(super) struct Connection {
    pub(super) tcp: TcpClient,
    tls: Option<Box<Tls>>,
    /// The data that no response has taken yet.
    received: Vec<u8>,
    /// The end of the current response.
    end: Option<Regex>,
    ending: Option<Ending>,
    /// When the new data is examined.
    examine_at: Option<Instant>,
}

impl Connection {
    /// `tls_host` is the server's name, if the connection uses TLS.
    pub(super) fn new(tcp: TcpClient, tls_host: Option<&str>) -> Result<Connection, Failure> {
        let tls = tls_host.map(Tls::new).transpose().map_err(|why| Failure::Fatal(format!("TLS: {why}")))?;
        Ok(Connection { tcp, tls: tls.map(Box::new), received: Vec::new(), end: None, ending: None, examine_at: None })
    }

    pub(super) fn send(&mut self, request: &[u8], end: Option<Regex>, now: Instant) {
        self.end = end;
        match &mut self.tls {
            Some(tls) => tls.write(request),
            None => self.tcp.write(request),
        }
        self.examine_at = Some(now);
    }

    fn is_open(&self) -> bool {
        self.ending.is_none()
    }

    pub(super) fn transmit(&mut self, now: Instant, packets: &mut Vec<Packet>) {
        if let Some(tls) = self.tls.as_mut().filter(|_| self.ending.is_none()) {
            self.tcp.write(&tls.take_records());
        }
        self.tcp.transmit(now, packets);
    }

    pub(super) fn next_wakeup(&self) -> Option<Instant> {
        self.examine_at.into_iter().chain(self.tcp.deadline()).min()
    }

    /// Classifies a failure. The request leaves only once the connection is established.
    pub(super) fn failure(&self, why: &str) -> Failure {
        if !self.tcp.is_connected() {
            Failure::Unsent(format!("cannot connect: {why}"))
        } else if self.tls.as_ref().is_some_and(|tls| !tls.is_established()) {
            Failure::Unsent(format!("the TLS handshake failed: {why}"))
        } else if self.received.is_empty() {
            Failure::Unanswered(format!("no response: {why}"))
        } else {
            let start = String::from_utf8_lossy(&self.received[..self.received.len().min(200)]);
            Failure::Unanswered(format!("incomplete response: {why}, after {start:?}"))
        }
    }

    fn read(&mut self, now: Instant) {
        let before = self.received.len();
        let mut bytes = Vec::new();
        let end = self.tcp.read(&mut bytes);
        match self.tls.as_mut().map(|tls| tls.read(&bytes, &mut self.received)) {
            None => self.received.append(&mut bytes),
            Some(Ok(is_closed)) => self.ending = is_closed.then_some(Ending::Closed),
            Some(Err(why)) => self.ending = Some(Ending::Broken(why)),
        }
        let ending = end.map(|end| match end {
            TcpEnd::Closed => Ending::Closed,
            TcpEnd::Reset if self.tcp.is_connected() => Ending::Broken("connection reset".to_owned()),
            TcpEnd::Reset => Ending::Broken("connection refused".to_owned()),
        });
        self.ending = self.ending.take().or(ending);
        if self.received.len() > before {
            let delay = if self.received.len() > SHORT_RESPONSE { EXAMINATION_INTERVAL } else { Span::ZERO };
            self.examine_at.get_or_insert(now + delay);
        }
    }

    /// Returns the response to a step once it is complete, or cannot become so.
    ///
    /// A killed process closes its connections in the ordinary way. The end of the connection thus
    /// ends a response only if `is_undisturbed`: no fault has begun or ended since the request.
    pub(super) fn poll(&mut self, step: &Step, is_undisturbed: bool, now: Instant) -> Result<Option<Reply>, Failure> {
        if self.is_open() {
            self.read(now);
        }
        if self.received.len() > MAX_RESPONSE {
            return Err(Failure::too_large());
        } else if self.examine_at.take_if(|at| *at <= now).is_none() && self.is_open() {
            return Ok(None);
        }
        let is_all = is_undisturbed && matches!(self.ending, Some(Ending::Closed));
        let reply = match &step.transport {
            Transport::Http { method, .. } => self.http_reply(step, method, is_all)?,
            _ => self.take_text(is_all).map(|text| Reply { is_success: true, text, ..Reply::default() }),
        };
        match (reply, &self.ending) {
            (None, Some(Ending::Closed)) => Err(self.failure("connection closed")),
            (None, Some(Ending::Broken(why))) => Err(self.failure(why)),
            (reply, _) => Ok(reply),
        }
    }

    fn http_reply(&self, step: &Step, method: &str, is_all: bool) -> Result<Option<Reply>, Failure> {
        let Some(response) = Response::parse(&self.received, method)? else { return Ok(None) };
        if response.extent == Extent::Complete || (response.extent == Extent::Unframed && is_all) {
            return response.decode().map(Some);
        }
        if let Some(end) = &self.end {
            let mut reply = response.decode()?;
            let Some(length) = end.find(&reply.text).map(|found| found.end()) else { return Ok(None) };
            reply.text.truncate(length);
            return Ok(Some(reply));
        }
        // No body is missing from such a response if the step needs none.
        let is_enough = response.extent == Extent::Unframed && !self.is_open() && !step.reads_text();
        Ok(is_enough.then(|| response.head()))
    }

    /// Takes the response of a `tcp` step. Any further data belongs to the next step.
    fn take_text(&mut self, is_all: bool) -> Option<String> {
        let text = String::from_utf8_lossy(&self.received).into_owned();
        let length = match &self.end {
            Some(end) => end.find(&text)?.end(),
            None if text.contains('\n') => text.find('\n')? + 1,
            None => Some(text.len()).filter(|length| is_all && *length > 0)?,
        };
        let (response, rest) = text.split_at(length);
        self.received = rest.into();
        Some(response.to_owned())
    }
}
