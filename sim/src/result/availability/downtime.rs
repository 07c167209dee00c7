//! The time in which the cluster would not serve, whichever clients ask it.
//!
//! - The declarations of the nodes show when keys have no leader or no quorum. Unless they declare
//!   the voters of each key, that is refuted if more writes succeed than operations stall.
//! - A leader that commits and answers nothing until it is lost has not ended the downtime.
//! - The requests show any other *stall*: every running node has received a read, or a write, and
//!   none has sent a result. A lost message or a dead node only delays a client.

use std::collections::BTreeMap;
use std::ops::Range;

use super::MIN_STALL;
use crate::base::id::{ClientId, Key, NodeId};
use crate::base::sort::CompactSort;
use crate::base::sorted::Map;
use crate::base::time::{Instant, Span};

/// An operation waits for about this many messages or syncs in a row.
const STEPS: u64 = 4;

/// A shorter timeout describes the clients, and so does not make a wait a stall.
const USUAL_TIMEOUT: Span = Span::millis(500);

/// The keys that a cluster cannot serve.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Unavailable {
    All,
    /// They are in ascending order. There may be none.
    Keys(Vec<Key>),
}

impl Unavailable {
    pub(crate) const NONE: Unavailable = Unavailable::Keys(Vec::new());

    fn lists(&self, key: Key) -> bool {
        matches!(self, Unavailable::Keys(keys) if keys.binary_search(&key).is_ok())
    }
}

/// The requests of one class since its last result.
#[derive(Clone, Debug, Default)]
struct Stall {
    /// The first and the last of them.
    requests: Option<(Instant, Instant)>,
    /// The running nodes that have received one.
    asked: Vec<NodeId>,
    /// Since when those are all running nodes.
    is_complete_since: Option<Instant>,
}

/// The times that delimit a stall.
#[derive(Clone, Copy, Debug)]
struct Patience {
    /// How long a client waits for an attempt.
    timeout: Span,
    /// The wait that slow links and disks explain. It is latency.
    explained: Span,
}

#[derive(Clone, Copy, Debug)]
enum Extent {
    All,
    /// This many keys that the declarations name.
    Declared(usize),
    One(Key),
}

#[derive(Clone, Debug)]
struct Period {
    time: Range<Instant>,
    extent: Extent,
    /// For a stall, how long it has lasted after every running node had a request.
    evidence: Option<Span>,
}

/// What the nodes declare, and how the clients have fared since.
#[derive(Clone, Debug)]
struct Declaration {
    unavailable: Unavailable,
    since: Instant,
    /// When its downtime began. That is earlier if requests were already waiting in vain.
    start: Instant,
    /// The writes that were invoked and have succeeded although they should not.
    served: usize,
    /// The operations that were given up.
    failed: usize,
    /// The clients whose present operation has timed out.
    overdue: Vec<ClientId>,
}

#[derive(Clone, Debug)]
pub(crate) struct Downtime {
    patience: Patience,
    /// The nodes that are neither down, paused nor stalled, in ascending order.
    running: Vec<NodeId>,
    declared: Declaration,
    /// Whether that follows from the voters of each key alone, so that no write can refute it.
    is_certain: bool,
    /// The first and the last request since the last result or commit.
    unserved: Option<(Instant, Instant)>,
    /// The writes and the reads of all keys.
    stalls: [Stall; 2],
    /// Those of each key for which a client has had to repeat a request.
    of_keys: Map<(Key, bool), Stall>,
    periods: Vec<Period>,
}

impl Stall {
    #[inline]
    fn add(&mut self, node: NodeId, running: usize, now: Instant) {
        self.requests = Some((self.requests.map_or(now, |(first, _)| first), now));
        if self.is_complete_since.is_none() && !self.asked.contains(&node) {
            self.asked.push(node);
            self.is_complete_since = (self.asked.len() >= running).then_some(now);
        }
    }

    fn update(&mut self, running: &[NodeId], now: Instant) {
        self.asked.retain(|node| running.contains(node));
        if !self.asked.is_empty() && self.asked.len() >= running.len() {
            self.is_complete_since.get_or_insert(now);
        }
    }

    /// Ends it, and returns its period if that may count. Nothing is known about the time after the
    /// timeout of the last request.
    #[inline]
    fn end(&mut self, extent: Extent, patience: Patience, now: Instant) -> Option<Period> {
        let (first, last) = self.requests.take()?;
        self.asked.clear();
        let evidence = now.since(self.is_complete_since.take()? + patience.explained);
        (evidence > MIN_STALL).then(|| Period {
            time: first..now.min(last + patience.timeout),
            extent,
            evidence: Some(evidence),
        })
    }
}

impl Declaration {
    fn new(unavailable: Unavailable, since: Instant) -> Declaration {
        Declaration { unavailable, since, start: since, served: 0, failed: 0, overdue: Vec::new() }
    }

    fn includes(&self, key: Key) -> bool {
        self.unavailable == Unavailable::All || self.unavailable.lists(key)
    }

    /// A single success proves little, because some writes need no quorum.
    fn is_refuted(&self) -> bool {
        self.served > self.failed + self.overdue.len()
    }
}

impl Downtime {
    pub(super) fn new(timeout: Span) -> Downtime {
        Downtime {
            patience: Patience { timeout, explained: Span::ZERO },
            running: Vec::new(),
            declared: Declaration::new(Unavailable::NONE, Instant::ZERO),
            is_certain: false,
            unserved: None,
            stalls: Default::default(),
            of_keys: Map::new(),
            periods: Vec::new(),
        }
    }

    /// Takes the running nodes, and the keys that they declare to be unavailable.
    pub(crate) fn update(&mut self, running: &[NodeId], unavailable: Unavailable, is_certain: bool, now: Instant) {
        running.clone_into(&mut self.running);
        self.is_certain = is_certain;
        self.stalls.iter_mut().chain(self.of_keys.values_mut()).for_each(|stall| stall.update(running, now));
        if unavailable != self.declared.unavailable {
            self.end_declared(unavailable, now);
        }
    }

    /// Takes the delay that faults now add to a message or a sync.
    pub(crate) fn set_slowdown(&mut self, delay: Span) {
        self.patience.explained = delay.times(STEPS);
    }

    fn end_declared(&mut self, next: Unavailable, now: Instant) {
        self.unserved.take_if(|(_, last)| now.since(*last) > self.patience.timeout);
        let unserved = self.unserved.filter(|_| next == Unavailable::All);
        let next = Declaration { start: unserved.map_or(now, |(first, _)| first), ..Declaration::new(next, now) };
        let ended = std::mem::replace(&mut self.declared, next);
        let extent = match &ended.unavailable {
            _ if ended.is_refuted() => return,
            Unavailable::All => {
                // Clients may need a timeout to notice that the cluster is back.
                self.end_stalls(now);
                Extent::All
            }
            Unavailable::Keys(keys) if keys.is_empty() => return,
            Unavailable::Keys(keys) => Extent::Declared(keys.len()),
        };
        self.periods.push(Period { time: ended.start..now, extent, evidence: None });
    }

    /// The cluster has committed an entry, or has answered a client that no longer waits.
    #[inline]
    pub(crate) fn on_progress(&mut self) {
        self.unserved = None;
    }

    /// An attempt of a client has timed out. That proves nothing if a slowdown explains it.
    pub(super) fn on_timeout(&mut self, client: ClientId, key: Key) {
        let is_explained = self.patience.explained >= self.patience.timeout;
        if !is_explained && self.declared.includes(key) && !self.declared.overdue.contains(&client) {
            self.declared.overdue.push(client);
        }
    }

    /// The operation of a client has ended.
    #[inline]
    pub(super) fn on_outcome(&mut self, client: ClientId, key: Key, has_failed: bool) {
        self.declared.overdue.retain(|other| *other != client);
        self.declared.failed += usize::from(has_failed && self.declared.includes(key));
    }

    pub(super) fn end_stalls(&mut self, now: Instant) {
        for stall in &mut self.stalls {
            self.periods.extend(stall.end(Extent::All, self.patience, now));
        }
        for ((key, _), stall) in self.of_keys.iter_mut() {
            self.periods.extend(stall.end(Extent::One(*key), self.patience, now));
        }
        self.of_keys.clear();
    }

    /// A request has reached a node. One that is stalled could have been avoided.
    #[inline]
    pub(super) fn on_request(&mut self, is_read: bool, key: Key, node: NodeId, is_retry: bool, now: Instant) {
        if self.declared.unavailable.lists(key) && !self.declared.is_refuted() {
            return;
        }
        self.unserved = Some((self.unserved.map_or(now, |(first, _)| first), now));
        if self.running.binary_search(&node).is_err() {
            return;
        }
        self.stalls[usize::from(is_read)].add(node, self.running.len(), now);
        if is_retry || self.of_keys.contains_key(&(key, is_read)) {
            self.of_keys.get_or_default((key, is_read)).add(node, self.running.len(), now);
        }
    }

    /// A node has sent the result of an operation that was invoked at this time.
    #[inline]
    pub(super) fn on_result(&mut self, is_read: bool, key: Key, invoked: Instant, now: Instant) {
        if let Some(period) = self.stalls[usize::from(is_read)].end(Extent::All, self.patience, now) {
            self.periods.push(period);
        }
        if let Some(mut stall) = self.of_keys.remove(&(key, is_read)) {
            self.periods.extend(stall.end(Extent::One(key), self.patience, now));
        }
        self.unserved = None;
        let declared = &mut self.declared;
        if !is_read && !self.is_certain && invoked > declared.since && declared.includes(key) {
            declared.served += 1;
        }
    }

    /// Returns whether the nodes declare that some keys are unavailable.
    pub(super) fn is_declared(&self) -> bool {
        self.declared.unavailable != Unavailable::NONE && !self.declared.is_refuted()
    }

    /// Ends the interval. A stall may still gain the evidence that it needs.
    pub(super) fn close(&mut self, end: Instant) {
        self.end_declared(Unavailable::NONE, end);
    }

    pub(super) fn finish(&mut self, end: Instant) {
        self.end_stalls(end);
    }

    /// Returns the downtime within an interval, weighted by the share of these `keys`. A stall
    /// counts if its evidence exceeds the `threshold`, or the timeout if it affects all keys.
    pub(super) fn total(&self, interval: Range<Instant>, keys: usize, threshold: Span) -> Span {
        let mut changes = Vec::new();
        let timeout = self.patience.timeout.max(USUAL_TIMEOUT);
        let counts = |period: &&Period| {
            let needed = if let Extent::All = period.extent { threshold.min(timeout) } else { threshold };
            period.evidence.is_none_or(|time| time > needed)
        };
        for period in self.periods.iter().filter(counts) {
            let clamp = |at: Instant| at.clamp(interval.start, interval.end);
            changes.extend([(clamp(period.time.start), 1, period.extent), (clamp(period.time.end), -1, period.extent)]);
        }
        changes.compact_sort_by_key(|(at, ..)| *at);
        let keys = keys.max(1) as i64;
        let (mut listed, mut single) = (0_i64, BTreeMap::<Key, i64>::new());
        let (mut sum, mut previous) = (0_u128, interval.start);
        for (at, sign, extent) in changes {
            let down = (listed + single.len() as i64).clamp(0, keys);
            sum += u128::from(at.since(previous).as_nanos()) * down as u128;
            previous = at;
            match extent {
                Extent::All => listed += sign * keys,
                Extent::Declared(count) => listed += sign * count as i64,
                Extent::One(key) => {
                    *single.entry(key).or_default() += sign;
                    single.retain(|_, count| *count != 0);
                }
            }
        }
        Span::nanos((sum / keys as u128) as u64)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the downtime of two nodes with four keys, in units of 100 ms. Each word takes one:
    /// `w1` is a write that reaches n1 and `r1` its retry, `ok` its result, `other` that of another
    /// key, `down` the loss of the leader, `k1` that of one key's quorum, and `up` the end of both.
    /// `late` is the timeout of another client, `commit` a new entry, and `stall` stops n2.
    fn downtime(timeline: &str) -> u64 {
        let (mut downtime, nodes, key) = (Downtime::new(Span::millis(500)), [0, 1].map(NodeId::at), Key::at(0));
        let (mut now, mut invoked) = (Instant::ZERO, Instant::ZERO);
        downtime.update(&nodes, Unavailable::NONE, false, now);
        for word in timeline.split(' ') {
            match word {
                "w1" | "w2" | "r1" | "r2" => {
                    let is_retry = word.starts_with('r');
                    invoked = if is_retry { invoked } else { now };
                    downtime.on_request(false, key, nodes[usize::from(word.ends_with('2'))], is_retry, now);
                }
                "ok" => downtime.on_result(false, key, invoked, now),
                "other" => downtime.on_result(false, Key::at(1), Instant::ZERO, now),
                "down" => downtime.update(&nodes, Unavailable::All, false, now),
                "k1" => downtime.update(&nodes, Unavailable::Keys(vec![key]), true, now),
                "up" => downtime.update(&nodes, Unavailable::NONE, false, now),
                "stall" => downtime.update(&nodes[..1], Unavailable::NONE, false, now),
                "late" => downtime.on_timeout(ClientId::at(1), key),
                "commit" => downtime.on_progress(),
                _ => {}
            }
            now += Span::millis(100);
        }
        downtime.close(now);
        downtime.finish(now);
        downtime.total(Instant::ZERO..now, 4, MIN_STALL).as_nanos() / Span::millis(100).as_nanos()
    }

    #[test]
    fn only_the_cluster_causes_downtime() {
        for (what, timeline, expected) in [
            ("a lost leader without clients", "down . . up .", 3),
            ("a client that notices its return late", "down w1 r2 up . . . r1 ok", 3),
            ("a node that the client could have avoided", "w1 . . . . r1 . . ok", 0),
            ("the wait at a running node, but not that at a stalled one", "stall w2 . . . . r1 ok", 1),
            ("a stall at all nodes", "w1 r2 . . ok", 4),
            ("a stall after which the client pauses", "w1 r2 . . . . . . . . . ok", 6),
            ("a quarter of the keys", "k1 w1 r2 . . . . . up", 2),
            ("an undeclared stall of one key", "r1 other r2 other r1 other r2 other ok", 2),
            ("a refuted declaration", "down . w1 ok . . up", 0),
            ("a write that needs no quorum", "k1 . w1 ok . . . . up", 2),
            ("a result from before the loss", "w1 down ok . up", 4),
            ("a result of a later write from before the loss", "w2 w1 down ok . up", 5),
            ("one success beside a stalled client", "down late w1 ok . . up", 6),
            ("a leader that achieves nothing", "down w1 up . down . up", 6),
            ("a leader that commits", "down w1 up commit down . up", 4),
        ] {
            assert_eq!(downtime(timeline), expected, "{what}");
        }
    }
}
