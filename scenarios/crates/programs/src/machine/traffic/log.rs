//! Keeps the writes of a run as sites, and the requests that faults have hit.

use std::collections::{BTreeMap, BTreeSet};

use shaketable_core::runtime::requests::{RequestShape, RequestSite};
use shaketable_sim::base::digest::digest_of;
use shaketable_sim::base::id::NodeId;

use super::Effect;
use super::conversation::EXCHANGE_ID;
use super::kinds::Class;
use super::write_counts::{Sent, WriteCounts};
use crate::decoders::live::Decoded;

/// Bounds the memory of a run whose kinds of requests contain values.
const MAX_WRITES: usize = 20_000;

/// The most requests after a hit that are examined for its resend.
const MAX_FOLLOWERS: usize = 8;

/// The most requests of one pipeline that are examined for their resends.
const MAX_PIPELINE: usize = 64;

/// The machines of a caller and of a server.
pub(crate) type Route = (NodeId, NodeId);

/// The serial number of a connection, and the id of a request on it.
pub(crate) type RequestKey = (u64, u64);

#[derive(Clone)]
pub(crate) struct Exchange {
    key: RequestKey,
    pub(crate) request: String,
    /// Equal for a request and its resend.
    pub(crate) content: u64,
    pub(crate) response: Option<Decoded>,
    /// As its response has corrected it.
    pub(crate) class: Class,
}

impl Exchange {
    fn new(key: RequestKey, text: &str, class: &Class) -> Exchange {
        Exchange { key, request: text.to_owned(), content: class.content, response: None, class: class.clone() }
    }
}

/// A request that a fault has selected.
#[derive(Clone)]
pub(crate) struct Hit {
    /// The index of the injected fault.
    pub(crate) fault: usize,
    pub(crate) route: Route,
    pub(crate) kind: String,
    pub(crate) after_test: Option<String>,
    pub(crate) exchange: Exchange,
    /// See [`RequestLog::contexts`].
    pub(crate) context: u64,
    /// The next requests of its kind, which include any resend.
    pub(crate) followers: Vec<Exchange>,
    /// How often its test has repeated it on another connection.
    repeats: usize,
    /// In a suite: the requests of its connection since that was last idle, each with its resend.
    pipeline: Vec<(Exchange, Option<Exchange>)>,
    /// The requests of its test up to itself.
    earlier: Sent,
}

impl Hit {
    /// Returns each write that was resent together with this one, which is among them, and its
    /// resend. It is empty unless there are several.
    pub(crate) fn resent_together(&self) -> Vec<(&Exchange, &Exchange)> {
        let writes = self.pipeline.iter().filter(|(first, _)| first.class.effect != Effect::None);
        let resent = Vec::from_iter(writes.filter_map(|(first, again)| Some((first, again.as_ref()?))));
        let has_own = resent.iter().any(|(first, _)| first.key == self.exchange.key);
        if has_own && resent.len() > 1 { resent } else { Vec::new() }
    }

    /// Returns whether it recurs more often than in `calm`, which has the requests without faults.
    /// A test may repeat a request in any case. `nth` is its number among those of its kind.
    pub(crate) fn is_resent(&self, nth: u64, calm: &RequestLog) -> bool {
        let writes = calm.writes.iter().map(|(site, _)| site).zip(&calm.contents).filter(|(site, _)| {
            let route = (self.route.0.index(), self.route.1.index());
            (site.shape.caller, site.shape.server) == route && site.after_test == self.after_test
        });
        let later = writes.skip_while(|(site, _)| site.shape.kind != self.kind || site.nth != nth).skip(1);
        self.repeats > later.filter(|(site, content)| self.is_repeated_by(&site.shape.kind, **content)).count()
    }

    fn is_repeated_by(&self, kind: &str, content: u64) -> bool {
        // A client that has reconnected may send a script instead of its hash.
        is_related(&self.kind, kind) && (content == self.exchange.content || kind != self.kind)
    }

    fn on_request(&mut self, exchange: &Exchange) {
        // The rest of a pipeline precedes the reset, and so is no reaction to it.
        if exchange.key.0 == self.exchange.key.0 {
            self.pipeline.extend((self.pipeline.len() < 2 * MAX_PIPELINE).then(|| (exchange.clone(), None)));
            return;
        }
        self.repeats += usize::from(self.is_repeated_by(&exchange.class.kind, exchange.content));
        if self.followers.len() < MAX_FOLLOWERS && is_related(&self.kind, &exchange.class.kind) {
            self.followers.push(exchange.clone());
        }
        let mut members = self.pipeline.iter_mut();
        if let Some((_, again)) = members.find(|(first, again)| again.is_none() && first.content == exchange.content) {
            *again = Some(exchange.clone());
        }
    }

    fn exchanges(&mut self) -> impl Iterator<Item = &mut Exchange> {
        let pipeline = self.pipeline.iter_mut().flat_map(|(first, again)| again.iter_mut().chain([first]));
        self.followers.iter_mut().chain([&mut self.exchange]).chain(pipeline)
    }
}

#[derive(Clone, Default)]
pub(crate) struct RequestLog {
    /// In the order of their responses. Without a suite, only the first of each shape is kept.
    pub(crate) writes: Vec<(RequestSite, Effect)>,
    /// The digest of the content of each write.
    pub(crate) contents: Vec<u64>,
    /// The number of writes beyond [`MAX_WRITES`].
    pub(crate) omitted: u64,
    /// The number of writes before the first rollback that has discarded one.
    pub(crate) first_rollback: Option<usize>,
    /// Whether an open transaction has had a write. Closing its connection discards it too.
    pub(crate) has_open_write: bool,
    /// For each write of a suite, a digest of the requests of its kind in its test, up to itself.
    pub(crate) contexts: BTreeSet<u64>,
    pub(crate) hits: Vec<Hit>,
    /// The machines that have sent data to a server, with its protocol if that was ever decoded.
    pub(crate) routes: BTreeMap<Route, BTreeSet<&'static str>>,
    /// Whether new writes are no sites, because faults have ended.
    pub(crate) is_closed: bool,
    after_test: Option<String>,
    /// The number of requests of each kind in the current test, and their digest.
    counts: BTreeMap<(Route, String), (u64, u64)>,
    /// The latest requests of each busy connection in the current test, by its serial number.
    pipelines: BTreeMap<u64, Vec<Exchange>>,
    /// The shapes in `writes`, if there is no suite.
    shapes: BTreeSet<RequestShape>,
    /// The requests without a response, each with its test, its number and its context.
    unanswered: BTreeMap<RequestKey, (Option<String>, u64, u64)>,
    write_counts: WriteCounts,
}

/// A client that has reconnected sends a script instead of its hash.
fn is_related(one: &str, other: &str) -> bool {
    one == other || [one, other].iter().all(|kind| kind.starts_with("EVAL"))
}

impl RequestLog {
    /// Returns the test that the suite has last reported.
    pub(crate) fn after_test(&self) -> Option<&str> {
        self.after_test.as_deref()
    }

    pub(crate) fn on_test_boundary(&mut self, after_test: &str) {
        self.after_test = Some(after_test.to_owned());
        self.counts.clear();
        self.pipelines.clear();
        self.write_counts.on_test_boundary(after_test);
    }

    /// Returns how many more writes than in `calm` the test of a hit has sent in this run. Only the
    /// kinds count that it had sent at the hit, which may be from another run.
    pub(crate) fn extra_writes(&self, hit: &Hit, calm: &RequestLog, nodes: usize) -> u64 {
        self.write_counts.count(&hit.earlier, nodes).saturating_sub(calm.write_counts.count(&hit.earlier, nodes))
    }

    /// Notes that a response is not lost.
    pub(crate) fn on_kept_response(&mut self, route: Route, response: &Decoded, class: &Class) {
        self.write_counts.on_response(route.0, class, response.is_error);
    }

    pub(crate) fn on_data(&mut self, route: Route, protocol: Option<&'static str>) {
        self.routes.entry(route).or_default().extend(protocol);
    }

    pub(crate) fn on_request(&mut self, route: Route, key: RequestKey, text: &str, class: &Class) {
        self.write_counts.on_request(route.0, class);
        let current_hits = self.hits.iter_mut().rev().take_while(|hit| hit.after_test == self.after_test);
        current_hits.filter(|hit| hit.route == route).for_each(|hit| hit.on_request(&Exchange::new(key, text, class)));
        if self.after_test.is_some() && self.pipelines.len() < MAX_WRITES {
            let pipeline = self.pipelines.entry(key.0).or_default();
            pipeline.push(Exchange::new(key, text, class));
            pipeline.drain(..pipeline.len().saturating_sub(MAX_PIPELINE));
        }
        if self.is_closed || self.writes.len().max(self.counts.len()).max(self.unanswered.len()) >= MAX_WRITES {
            return;
        }
        let (count, context) = self.counts.entry((route, class.kind.clone())).or_default();
        *count += 1;
        let opens_connection = key.1 == EXCHANGE_ID;
        *context = digest_of(&(*context, &self.after_test, route, &class.kind, &class.detail, opens_connection));
        self.unanswered.insert(key, (self.after_test.clone(), *count, *context));
    }

    fn note_effect(&mut self, route: Route, key: RequestKey, class: &Class) {
        let Some((after_test, nth, context)) = self.unanswered.remove(&key) else {
            self.omitted +=
                u64::from(class.effect != Effect::None && self.writes.len().max(self.counts.len()) >= MAX_WRITES);
            return;
        };
        self.has_open_write |= class.is_open_write;
        if class.is_rollback {
            self.first_rollback.get_or_insert(self.writes.len());
        }
        // Other workloads repeat their requests, and their faults need not select one.
        if class.effect >= if after_test.is_some() { Effect::Doubtful } else { Effect::Write } {
            let Class { kind, detail, .. } = class.clone();
            let shape = RequestShape { caller: route.0.index(), server: route.1.index(), kind, detail };
            if after_test.is_some() || self.shapes.insert(shape.clone()) {
                self.contexts.insert(context);
                self.contents.push(class.content);
                self.writes
                    .push((RequestSite { shape, after_test, nth, is_migration: false, failure: None }, class.effect));
            }
        }
    }

    pub(crate) fn on_response(&mut self, route: Route, key: RequestKey, response: &Decoded, class: &Class) {
        self.note_effect(route, key, class);
        let current_hits = self.hits.iter_mut().rev().take_while(|hit| hit.after_test == self.after_test);
        let exchanges =
            current_hits.flat_map(Hit::exchanges).chain(self.pipelines.get_mut(&key.0).into_iter().flatten());
        for exchange in exchanges.filter(|exchange| exchange.key == key) {
            (exchange.response, exchange.class) = (Some(response.clone()), class.clone());
        }
        if self.pipelines.get(&key.0).and_then(|pipeline| pipeline.last()).is_some_and(|last| last.key == key) {
            self.pipelines.remove(&key.0);
        }
    }

    pub(crate) fn on_hit(&mut self, fault: usize, route: Route, key: RequestKey, text: &str, class: &Class) {
        let exchange = Exchange::new(key, text, class);
        let pipeline = self.pipelines.get(&key.0).into_iter().flatten().map(|first| (first.clone(), None)).collect();
        let (kind, after_test) = (class.kind.clone(), self.after_test.clone());
        let context = self.unanswered.get(&key).map_or(0, |(.., context)| *context);
        self.hits.push(Hit {
            fault,
            route,
            kind,
            after_test,
            exchange,
            context,
            followers: Vec::new(),
            repeats: 0,
            pipeline,
            earlier: self.write_counts.sent().clone(),
        });
    }
}
