//! The rule of recovery, as a pure state machine: after the heal, nothing waits longer than the
//! bound.

#[cfg(test)]
mod tests;

use std::fmt;

use crate::base::id::{ClientId, NodeId};
use crate::base::time::{Instant, Span};
use crate::result::wait::Waiter;

/// A workload has no more operations of a class if this many in a row belong to the other.
const MAX_DETOURS: u8 = 32;

/// Something that can wait.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Party {
    /// All reads, or all writes, until one of them succeeds.
    Class { is_read: bool },
    /// A client, until one of its operations succeeds.
    Client(ClientId),
    /// A lagging node, until it applies more entries.
    Node(NodeId),
    /// A membership change, until it completes a step.
    Change,
}

impl fmt::Display for Party {
    /// Writes what ends the wait.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Party::Class { is_read } => write!(f, "a {} to succeed", if *is_read { "read" } else { "write" }),
            Party::Client(client) => write!(f, "an operation of {client} to succeed"),
            Party::Node(node) => write!(f, "{node} to recover"),
            Party::Change => f.write_str("a membership change"),
        }
    }
}

/// The waits since the heal.
#[derive(Clone)]
pub(in crate::judge) struct Rule {
    bound: Span,
    /// How long an unanswered attempt counts, if the clients wait for longer than that.
    attempt_limit: Option<Span>,
    /// Writes, reads, each client, each node and the change.
    entries: Vec<Entry>,
    /// For each client: whether its last request was a read, or `None` if it is exempt.
    reads: Vec<Option<bool>>,
    /// For each class, the client that repeats a request.
    askers: [ClientId; 2],
    is_unobserved: bool,
}

#[derive(Clone, Copy)]
struct Entry {
    party: Party,
    waiter: Waiter,
    /// The pauses that were excluded from the open wait.
    skipped: Span,
    /// The time until which the latest attempt counts.
    asked_until: Instant,
    /// Whether the run must continue until the open wait has ended.
    is_owed: bool,
    /// Whether a request has failed in the open wait.
    has_failed: bool,
    /// Whether the client has yielded to others since its last success.
    has_yielded: bool,
    /// The operations of the other class that were sent for this wait since its last request.
    detours: u8,
}

impl Entry {
    /// Excludes the time in which no attempt was recent enough to count.
    #[inline]
    fn skip_silence(&mut self, now: Instant) {
        if now > self.asked_until {
            self.skipped = self.skipped + self.waiter.skip_since(self.asked_until, now);
            self.asked_until = now;
        }
    }

    /// Returns when the open wait reaches the bound, unless that needs a further attempt.
    #[inline]
    fn deadline(&self, bound: Span) -> Option<Instant> {
        self.waiter.deadline(bound).filter(|deadline| *deadline <= self.asked_until)
    }
}

impl Rule {
    /// Starts at the heal. All nodes and the change wait until they are [released](Rule::release).
    pub(in crate::judge) fn new(now: Instant, bound: Span, timeout: Span, clients: usize, nodes: usize) -> Rule {
        let entry = |party| {
            let mut waiter = Waiter::new(timeout);
            if matches!(party, Party::Node(_) | Party::Change) {
                waiter.request(now);
            }
            let (skipped, asked_until) = (Span::ZERO, Instant::MAX);
            Entry {
                party,
                waiter,
                skipped,
                asked_until,
                is_owed: false,
                has_failed: false,
                has_yielded: false,
                detours: 0,
            }
        };
        let classes = [false, true].map(|is_read| Party::Class { is_read });
        let parties = classes.into_iter().chain((0..clients).map(|index| Party::Client(ClientId::at(index))));
        let entries = parties.chain(NodeId::all(nodes).map(Party::Node)).chain([Party::Change]).map(entry).collect();
        let (reads, askers) = (vec![Some(false); clients], [ClientId::at(0); 2]);
        Rule { bound, attempt_limit: None, entries, reads, askers, is_unobserved: false }
    }

    /// Counts an unanswered attempt only for this time. The rest of the wait is the client's
    /// choice, because another attempt might have succeeded.
    pub(in crate::judge) fn limit_attempts(&mut self, limit: Span) {
        self.attempt_limit = Some(limit);
        let is_served = |entry: &&mut Entry| matches!(entry.party, Party::Class { .. } | Party::Client(_));
        self.entries.iter_mut().filter(is_served).for_each(|entry| entry.asked_until = Instant::ZERO);
    }

    #[inline]
    fn entry(&mut self, party: Party) -> &mut Entry {
        let index = match party {
            Party::Class { is_read } => usize::from(is_read),
            Party::Client(client) => 2 + client.index(),
            Party::Node(node) => 2 + self.reads.len() + node.index(),
            Party::Change => self.entries.len() - 1,
        };
        &mut self.entries[index]
    }

    /// Updates a client and the class of its request. Returns the earlier of their deadlines.
    #[inline]
    fn update(&mut self, client: ClientId, mut step: impl FnMut(&mut Entry)) -> Instant {
        let (Some(is_read), bound) = (self.reads[client.index()], self.bound) else { return Instant::MAX };
        let mut deadline = |party| {
            let entry = self.entry(party);
            step(entry);
            entry.deadline(bound).unwrap_or(Instant::MAX)
        };
        deadline(Party::Client(client)).min(deadline(Party::Class { is_read }))
    }

    /// Records a request. Returns the deadline that it sets.
    #[inline]
    pub(in crate::judge) fn request(&mut self, client: ClientId, is_read: bool, now: Instant) -> Instant {
        self.reads[client.index()].iter_mut().for_each(|class| *class = is_read);
        self.retry(client, now);
        self.update(client, |entry| {
            entry.waiter.request(now);
            entry.detours = 0;
        })
    }

    /// Records a further attempt at a request. Returns the deadline that it sets.
    #[inline]
    pub(in crate::judge) fn retry(&mut self, client: ClientId, now: Instant) -> Instant {
        let Some(limit) = self.attempt_limit else { return Instant::MAX };
        self.update(client, |entry| {
            entry.skip_silence(now);
            entry.asked_until = now + limit;
        })
    }

    /// Excludes the pause before a request that has reached no healthy node, and so proves nothing.
    pub(in crate::judge) fn skip_pause(&mut self, client: ClientId, now: Instant) {
        self.update(client, |entry| entry.skipped = entry.skipped + entry.waiter.skip_pause(now));
    }

    /// Records that a client has given up. Returns the deadline that it sets.
    pub(in crate::judge) fn fail(&mut self, client: ClientId, now: Instant) -> Instant {
        if let Some(is_read) = self.reads[client.index()] {
            self.askers[usize::from(is_read)] = client;
        }
        self.update(client, |entry| {
            entry.skip_silence(now);
            entry.waiter.fail(now);
            entry.has_failed = true;
        })
    }

    #[inline]
    pub(in crate::judge) fn succeed(&mut self, client: ClientId, now: Instant) {
        let (bound, mut is_late) = (self.bound, false);
        self.update(client, |entry| {
            is_late |= now.since(entry.waiter.since().unwrap_or(now)) + entry.skipped > bound;
            entry.waiter.succeed(now);
            (entry.skipped, entry.is_owed) = (Span::ZERO, false);
            (entry.has_failed, entry.has_yielded) = (false, false);
        });
        self.is_unobserved |= is_late;
    }

    /// Restarts the wait of a client that yields to others during an overload. Its class must still
    /// be served.
    pub(in crate::judge) fn throttle(&mut self, client: ClientId, now: Instant) {
        let entry = self.entry(Party::Client(client));
        entry.waiter.restart(now);
        (entry.skipped, entry.is_owed, entry.has_yielded) = (Span::ZERO, false, true);
    }

    /// Lets the run continue until a client that has yielded succeeds.
    pub(in crate::judge) fn owe_success(&mut self, client: ClientId, now: Instant) {
        let is_exempt = self.reads[client.index()].is_none();
        let entry = self.entry(Party::Client(client));
        if std::mem::take(&mut entry.has_yielded) && !is_exempt {
            if entry.waiter.since().is_none() {
                entry.waiter.begin(now);
            }
            entry.is_owed = true;
        }
    }

    /// Gives a node or the change a new bound, because it has made progress.
    pub(in crate::judge) fn advance(&mut self, party: Party, now: Instant) {
        self.entry(party).waiter.restart(now);
    }

    /// Ends the wait of a node or the change.
    pub(in crate::judge) fn release(&mut self, party: Party) {
        self.entry(party).waiter = Waiter::new(Span::ZERO);
    }

    /// Ignores a client from now on. The classes start over, because it may have begun their waits.
    pub(in crate::judge) fn exempt(&mut self, client: ClientId, now: Instant) {
        let waiter = self.entry(Party::Client(client)).waiter;
        if waiter.since().is_some() && waiter.idle_since().is_none() {
            self.update(client, |entry| entry.waiter.withdraw());
        }
        if self.reads[client.index()].take().is_some() {
            self.release(Party::Client(client));
            for (entry, asker) in self.entries.iter_mut().zip(self.askers) {
                match entry.waiter.idle_since() {
                    Some(_) if self.reads[asker.index()].is_some() => entry.waiter.begin(now),
                    _ => entry.waiter.restart(now),
                }
            }
        }
    }

    /// Records that a client has asked no healthy node within the bound. If only its patience has
    /// prevented that, the recovery has not been observed.
    pub(in crate::judge) fn note_missed_nodes(&mut self) {
        self.is_unobserved |= self.attempt_limit.is_some();
    }

    /// Opens a wait for a class, so that a client sends such a request: this one, unless it is
    /// exempt.
    pub(in crate::judge) fn demand(&mut self, is_read: bool, client: ClientId, now: Instant) {
        let class = usize::from(is_read);
        let asker = self.reads[client.index()].map(|_| client.index()).or(self.reads.iter().position(Option::is_some));
        if let (None, Some(asker)) = (self.entries[class].waiter.since(), asker) {
            self.entries[class].waiter.begin(now);
            self.askers[class] = ClientId::at(asker);
        }
    }

    /// Marks the open waits of the nodes and the change as owed, and possibly those of the clients.
    pub(in crate::judge) fn owe_open_waits(&mut self, of_clients: bool) {
        for entry in &mut self.entries {
            let is_included = of_clients || matches!(entry.party, Party::Node(_) | Party::Change);
            entry.is_owed = is_included && entry.waiter.since().is_some();
        }
    }

    /// Stopped clients resume, and their pause proves no outage.
    pub(in crate::judge) fn skip_pauses(&mut self, now: Instant) {
        for entry in self.entries.iter_mut().filter(|entry| entry.waiter.idle_since().is_some()) {
            entry.skipped = entry.skipped + entry.waiter.skip_pause(now);
        }
    }

    /// Returns whether the run must continue.
    pub(in crate::judge) fn has_owed_waits(&self) -> bool {
        self.entries.iter().any(|entry| entry.is_owed && entry.waiter.since().is_some())
    }

    /// Returns the wait for which an idle client must repeat a request, and whether that is a read.
    pub(in crate::judge) fn repetition(&self, client: ClientId) -> Option<(Party, bool)> {
        let own = (2 + client.index(), self.reads[client.index()]?);
        let classes = [(1, true), (0, false)].into_iter().filter(|&(class, _)| self.askers[class] == client);
        let (index, is_read) = classes.chain([own]).find(|&(at, _)| self.entries[at].waiter.idle_since().is_some())?;
        Some((self.entries[index].party, is_read))
    }

    /// Opens a wait for a client that has given up a request of this class, so that it asks again.
    pub(in crate::judge) fn demand_of(&mut self, client: ClientId, is_read: bool, now: Instant) {
        if self.reads[client.index()].is_some() && self.entry(Party::Client(client)).waiter.since().is_none() {
            self.reads[client.index()] = Some(is_read);
            self.entry(Party::Client(client)).waiter.begin(now);
        }
    }

    /// Returns whether a client may send an operation of the other class for a wait, because its
    /// workload has to pass through that. If the wait is owed, so is that operation.
    pub(in crate::judge) fn allow_detour(&mut self, party: Party, client: ClientId) -> bool {
        let is_owed = self.entry(party).is_owed;
        self.entry(Party::Client(client)).is_owed |= is_owed;
        let entry = self.entry(party);
        entry.detours = entry.detours.saturating_add(1);
        entry.detours <= MAX_DETOURS
    }

    /// Drops a wait whose request cannot be repeated.
    pub(in crate::judge) fn abandon(&mut self, party: Party, now: Instant) {
        self.entry(party).waiter.restart(now);
        self.is_unobserved |= self.entry(party).has_failed;
    }

    /// Returns the open waits.
    pub(in crate::judge) fn waits(&self) -> impl Iterator<Item = (Party, &Waiter)> {
        self.entries.iter().filter(|entry| entry.waiter.since().is_some()).map(|entry| (entry.party, &entry.waiter))
    }

    /// Returns the parties that have waited at least this long, each with its first request.
    pub(in crate::judge) fn waiting_for(&self, length: Span, now: Instant) -> Vec<(Party, Instant)> {
        let long = self.entries.iter().filter(|entry| entry.waiter.length(now) >= length);
        long.filter_map(|entry| Some((entry.party, entry.waiter.since()? - entry.skipped))).collect()
    }

    /// Returns the next deadline. The rule is violated if that instant passes.
    pub(in crate::judge) fn deadline(&self) -> Option<(Instant, Party)> {
        let deadlines = self.entries.iter().filter_map(|entry| Some((entry.deadline(self.bound)?, entry.party)));
        deadlines.min_by_key(|(at, _)| *at)
    }

    /// Returns whether a wait may have exceeded the bound while no request was in flight.
    pub(in crate::judge) fn is_unobserved(&self) -> bool {
        self.is_unobserved
    }
}
