//! The beginning and the end of the measured interval.

use std::ops::Range;

use super::{Fate, Outage, Waits};
use crate::base::id::ClientId;
use crate::base::time::{Instant, Span};

impl Waits {
    /// Returns whether neither a success nor a fault has ended the start-up.
    pub(crate) fn is_starting(&self) -> bool {
        self.startup.end.is_none()
    }

    /// Returns the end of the start-up, or zero until then.
    #[inline]
    pub(super) fn started(&self) -> Instant {
        self.startup.end.unwrap_or_default()
    }

    /// Returns the time under load, as far as it is known.
    pub(crate) fn load_interval(&self) -> Range<Instant> {
        let end = self.closed.map_or(self.settings.end, |closed| closed.min(self.settings.end));
        self.started().max(self.settings.start).min(end)..end
    }

    pub(crate) fn has_requests(&self) -> bool {
        self.startup.first_request.is_some()
    }

    pub(crate) fn omit_messages(&mut self, count: u64) {
        self.omitted_messages = count;
    }

    pub(crate) fn set_startup_limit(&mut self, limit: Instant) {
        self.startup.limit = Some(limit);
    }

    /// Ends a start-up that has outlasted its limit, as of that time.
    #[inline]
    pub(crate) fn limit_startup(&mut self, now: Instant) {
        if let Some(limit) = self.startup.limit.take_if(|limit| *limit < now) {
            self.end_startup(limit);
        }
    }

    /// A fault disturbs the cluster.
    pub(crate) fn disturb(&mut self, now: Instant) {
        self.startup.first_disturbance.get_or_insert(now);
        self.limit_startup(now);
        self.end_startup(now);
    }

    /// Discards the time that clients have waited so far, if the system is still starting.
    #[cold]
    pub(super) fn end_startup(&mut self, now: Instant) {
        if self.is_starting() {
            self.startup.end = Some(now);
            self.dropped.clear();
            self.outages.restart(now);
            self.downtime.end_stalls(now);
            for client in &mut self.clients {
                client.waiter.restart(now);
                client.earlier.clear();
            }
        }
    }

    pub(crate) fn is_closed(&self) -> bool {
        self.closed.is_some()
    }

    /// Ends the interval, in which this many messages were sent.
    pub(crate) fn close(&mut self, end: Instant, messages: u64) {
        self.limit_startup(end);
        (self.closed, self.messages) = (Some(end), messages - self.omitted_messages);
        self.failovers.close();
        self.has_closed_in_downtime = self.downtime.is_declared();
        self.downtime.close(end);
    }

    /// Returns whether a request that the run has left unanswered has failed. A downtime that the
    /// run has not outlasted would have made even the most patient client fail.
    pub(super) fn is_overdue(&self, since: Instant, end: Instant) -> bool {
        self.has_closed_in_downtime || end.since(since) > self.settings.timeout
    }

    /// Ends the waits that have outlasted the run. A request in flight has failed if it is overdue.
    pub(crate) fn finish(&mut self, end: Instant) {
        self.outages.finish(self.settings.end, end);
        self.failovers.measure(end);
        self.downtime.finish(end);
        for client in (0..self.clients.len()).map(ClientId::at) {
            let current = self.clients[client.index()].current;
            let is_overdue = current.is_some_and(|it| it.is_measured && self.is_overdue(it.since, end));
            self.clients[client.index()].failed += u64::from(is_overdue);
            self.end_waits(client, if is_overdue { Fate::Failed } else { Fate::InFlight }, end);
        }
        self.end_dropped(end);
        self.end_queue(end);
        // The start-up and the end cut waits short, which must not pass for fast responses.
        let fastest = self.fastest.unwrap_or(Span::ZERO);
        self.ended.iter_mut().for_each(|wait| wait.length = fastest.max(wait.length));
    }

    /// Returns the longest outage. Among simultaneous ones, that of all operations comes first.
    pub fn longest_outage(&self) -> Option<Outage> {
        self.outages.longest()
    }
}
