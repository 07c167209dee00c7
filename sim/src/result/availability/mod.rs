//! The service that the clients of a run received.
//!
//! The measured interval begins when the start-up ends. Each request that arrives in it is followed
//! to its end, even if that is after the interval.

mod arrivals;
mod demand;
mod downtime;
mod failover;
mod figures;
mod interval;
mod outage;
mod sample;
#[cfg(test)]
mod tests;

use std::collections::VecDeque;

use super::wait::{Waiter, patience};
use crate::base::id::{ClientId, Key, NodeId};
use crate::base::time::{Instant, Span};
use crate::plan::Plan;
use demand::Fate;
use demand::Stall;
pub use demand::Wait;
pub(crate) use downtime::{Downtime, Unavailable};
use failover::Failovers;
use outage::{Affected, Outages};
pub use outage::{Outage, brief};
pub use sample::{Availability, RunSample, Successes};

/// No shorter wait is a stall, however fast the others are.
const MIN_STALL: Span = Span::millis(50);

/// The waits of a run's clients.
#[derive(Clone, Debug)]
pub struct Waits {
    settings: Settings,
    startup: Startup,
    clients: Vec<ClientWait>,
    /// The dropped arrivals that the next request stands in for.
    dropped: Vec<Instant>,
    /// The arrivals that wait for an idle client.
    queue: VecDeque<Instant>,
    /// The waits that have ended.
    ended: Vec<Wait>,
    counts: Counts,
    /// The shortest time from a request to its own success, including the start-up.
    fastest: Option<Span>,
    /// The time of the last success.
    served: Instant,
    /// That of the last failure.
    failed: Instant,
    /// The end of the measured interval, once the run has reached it.
    closed: Option<Instant>,
    /// Whether the cluster was unavailable then.
    has_closed_in_downtime: bool,
    outages: Outages,
    pub(crate) failovers: Failovers,
    pub(crate) downtime: Downtime,
    pub(crate) has_healed_permanent_fault: bool,
    /// The number of messages that were sent until the end of the interval.
    pub messages: u64,
    /// Those of a preload.
    omitted_messages: u64,
}

/// What the waits must know about a plan.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Settings {
    clients: usize,
    keys: usize,
    /// When the load begins.
    start: Instant,
    /// No later request is measured.
    pub(crate) end: Instant,
    timeout: Span,
    give_up: Span,
    /// The time that distances alone can add to a wait.
    travel: Span,
    /// Whether a client sends its next request only after a response.
    pub(crate) is_closed_loop: bool,
    /// Whether only a success shows that the nodes have started.
    pub(crate) is_hosted: bool,
}

#[derive(Clone, Copy, Debug, Default)]
struct Startup {
    /// Its end, once a success or a fault has ended it.
    end: Option<Instant>,
    /// The time from which waits count even if the system is still starting.
    limit: Option<Instant>,
    /// When the first request was sent, and when the first one succeeded.
    first_request: Option<Instant>,
    first_success: Option<Instant>,
    first_disturbance: Option<Instant>,
}

/// The measured requests, apart from those that the clients count.
#[derive(Clone, Copy, Debug, Default)]
struct Counts {
    /// The writes and the reads.
    classes: [Successes; 2],
    /// The arrivals that found no idle client, and were dropped.
    dropped: u64,
    /// Those that queued for one instead.
    queued: u64,
    /// The queued ones that were overdue when the run ended.
    abandoned: u64,
}

#[derive(Clone, Copy, Debug)]
struct Request {
    class: Affected,
    key: Key,
    /// When it arrived.
    since: Instant,
    is_measured: bool,
    /// Whether it has queued for longer than `give-up`.
    is_expired: bool,
}

#[derive(Clone, Debug)]
struct ClientWait {
    waiter: Waiter,
    /// The request in flight.
    current: Option<Request>,
    /// The measured requests that have failed or were dropped, and wait for the next success.
    earlier: Vec<(Instant, Fate)>,
    stalls: Vec<Stall>,
    /// Whether the previous attempt got no response.
    has_timed_out: bool,
    succeeded: u64,
    /// The requests that were given up, or were overdue at the end.
    failed: u64,
    /// The successes within the interval, of any requests.
    throughput: u64,
}

impl Settings {
    pub(crate) fn new(plan: &Plan) -> Settings {
        let (clients, end) = (&plan.clients, Instant::ZERO + plan.duration);
        Settings {
            clients: clients.count,
            keys: clients.keys(),
            start: clients.start,
            end: clients.until().map_or(end, |until| until.min(end)),
            timeout: patience(clients),
            give_up: clients.give_up,
            travel: plan.travel_time(),
            is_closed_loop: false,
            is_hosted: false,
        }
    }
}

impl Waits {
    pub(crate) fn new(settings: Settings) -> Waits {
        let client = ClientWait {
            waiter: Waiter::new(settings.timeout),
            current: None,
            earlier: Vec::new(),
            stalls: Vec::new(),
            has_timed_out: false,
            succeeded: 0,
            failed: 0,
            throughput: 0,
        };
        Waits {
            settings,
            startup: Startup::default(),
            clients: vec![client; settings.clients],
            dropped: Vec::new(),
            queue: VecDeque::new(),
            ended: Vec::new(),
            counts: Counts::default(),
            fastest: None,
            served: Instant::ZERO,
            failed: Instant::ZERO,
            closed: None,
            has_closed_in_downtime: false,
            outages: Outages::new(settings.timeout),
            failovers: Failovers::default(),
            downtime: Downtime::new(settings.timeout),
            has_healed_permanent_fault: false,
            messages: 0,
            omitted_messages: 0,
        }
    }

    /// Returns whether a request that arrives now is measured.
    #[inline]
    pub(crate) fn measures(&self, now: Instant) -> bool {
        now <= self.settings.end && self.closed.is_none()
    }

    /// Takes a request. `queued` is the arrival that has waited for this client, if there is one.
    #[inline]
    pub(crate) fn request(
        &mut self,
        client: ClientId,
        (is_read, key): (bool, Key),
        queued: Option<Instant>,
        now: Instant,
    ) {
        self.limit_startup(now);
        self.startup.first_request.get_or_insert(now);
        let class = if is_read { Affected::Reads } else { Affected::Writes };
        let is_measured = queued.is_some() || self.measures(now);
        self.counts.classes[usize::from(is_read)].invoked += u64::from(is_measured);
        let since = queued.unwrap_or(now);
        let is_expired = now.since(since) > self.settings.give_up;
        let state = &mut self.clients[client.index()];
        state.current = Some(Request { class, key, since, is_measured, is_expired });
        state.waiter.request(now);
        if !self.dropped.is_empty() {
            state.earlier.extend(self.dropped.drain(..).map(|at| (at, Fate::Dropped)));
        }
        self.outages.request(class, now);
    }

    pub(crate) fn retry(&mut self, client: ClientId, has_timed_out: bool) {
        let state = &mut self.clients[client.index()];
        state.has_timed_out = has_timed_out;
        if let Some(request) = state.current.filter(|_| has_timed_out) {
            self.downtime.on_timeout(client, request.key);
        }
    }

    pub(crate) fn is_reading(&self, client: ClientId) -> bool {
        self.clients[client.index()].current.is_some_and(|request| request.class == Affected::Reads)
    }

    /// An attempt at a client's present request has reached a running node.
    #[inline]
    pub(crate) fn deliver(&mut self, client: ClientId, node: NodeId, is_retry: bool, now: Instant) {
        if let Some(request) = self.clients[client.index()].current {
            self.downtime.on_request(request.class == Affected::Reads, request.key, node, is_retry, now);
        }
    }

    /// A node has sent a result. `client` is the one that still waits for it, if any.
    #[inline]
    pub(crate) fn respond(&mut self, client: Option<ClientId>, now: Instant) {
        match client.and_then(|client| self.clients[client.index()].current) {
            Some(Request { class, key, since, .. }) => {
                self.downtime.on_result(class == Affected::Reads, key, since, now)
            }
            // The cluster serves, but it is no longer known what.
            None => {
                self.downtime.end_stalls(now);
                self.downtime.on_progress();
            }
        }
    }

    pub(crate) fn fail(&mut self, client: ClientId, now: Instant) {
        self.limit_startup(now);
        let started = self.started();
        let state = &mut self.clients[client.index()];
        let request = state.current.take().expect("a request is in flight");
        if request.is_measured {
            state.earlier.push((request.since.max(started), Fate::Failed));
            state.failed += 1;
        }
        state.has_timed_out = now.since(request.since) >= self.settings.timeout;
        state.waiter.fail(now);
        self.failed = now;
        self.outages.fail(request.class, now);
        self.downtime.on_outcome(client, request.key, true);
    }

    #[inline]
    pub(crate) fn succeed(&mut self, client: ClientId, now: Instant) {
        if self.startup.first_success.is_none() {
            self.startup.first_success = Some(now);
            self.limit_startup(now);
            self.end_startup(now);
        }
        let is_within = self.measures(now);
        let state = &mut self.clients[client.index()];
        let request = state.current.expect("a request is in flight");
        if request.is_expired {
            state.failed += 1;
        } else if request.is_measured {
            let latency = now.since(request.since);
            self.fastest = Some(self.fastest.map_or(latency, |fastest| fastest.min(latency)));
            state.succeeded += 1;
            self.counts.classes[usize::from(request.class == Affected::Reads)].succeeded += 1;
        }
        state.throughput += u64::from(is_within);
        let has_timed_out = std::mem::take(&mut state.has_timed_out);
        self.end_waits(client, Fate::Served, now);
        self.clients[client.index()].waiter.succeed(now);
        self.served = now;
        self.downtime.on_outcome(client, request.key, false);
        self.outages.succeed(request.class, has_timed_out, self.settings.end, now);
    }

    /// Ends the waits of a client, whose request in flight has this fate.
    #[inline]
    fn end_waits(&mut self, client: ClientId, fate: Fate, now: Instant) {
        let started = self.started();
        let state = &mut self.clients[client.index()];
        let (length, current) = (state.waiter.length(now), state.current.take().filter(|request| request.is_measured));
        let is_unfinished = fate != Fate::Served && (!state.earlier.is_empty() || fate == Fate::Failed);
        let wait = |since, length, fate| Wait { since, length, fate, is_unfinished, client: Some(client), count: 1 };
        let sent = state.earlier.len() as u64 + u64::from(current.is_some());
        if let Some(since) = state.waiter.since().filter(|_| sent > 0) {
            if length > MIN_STALL {
                state.stalls.push(Stall { since, length, sent, is_unfinished });
            }
            self.ended.extend(state.earlier.drain(..).map(|(at, fate)| wait(at, (since + length).since(at), fate)));
        }
        if let Some(since) = current.map(|request| request.since.max(started)) {
            self.ended.push(wait(since, now.since(since), fate));
        }
    }

    /// Excludes the time in which the clients were stopped from the open waits.
    pub(crate) fn resume(&mut self, now: Instant) {
        self.outages.skip_pause(now);
        for client in &mut self.clients {
            let pause = client.waiter.skip_pause(now);
            client.earlier.iter_mut().for_each(|(at, _)| *at += pause);
        }
        // Nothing is known about the time since the clients stopped.
        self.end_dropped(self.failed.max(self.served));
    }

    /// Returns whether a measured request is queued or in flight.
    pub(crate) fn has_pending_requests(&self) -> bool {
        self.has_queue() || self.clients.iter().any(|client| client.current.is_some_and(|it| it.is_measured))
    }

    /// Returns whether one has succeeded of each class that the clients have sent.
    pub(crate) fn has_served_each_class(&self) -> bool {
        self.fastest.is_some() && self.counts.classes.iter().all(|class| class.invoked == 0 || class.succeeded > 0)
    }

    /// Returns the clients that have had no success since one has failed.
    pub(crate) fn unserved_clients(&self) -> impl Iterator<Item = ClientId> {
        (0..self.clients.len()).filter(|&index| !self.clients[index].earlier.is_empty()).map(ClientId::at)
    }
}
