//! Keeps the writes of a run as sites, and the requests that faults have hit.

use std::collections::{BTreeMap, BTreeSet};

use shaketable_reports::traffic::live::Decoded;
use shaketable_sim::id::NodeId;

use super::kinds::Class;
use crate::runtime::requests::RequestShape;

/// Bounds the memory of a run whose kinds of requests contain values.
const MAX_WRITES: usize = 20_000;

/// The most occurrences of one shape in one test that are kept.
const MAX_OCCURRENCES: usize = 64;

/// The most requests after a hit that are examined for its resend.
const MAX_FOLLOWERS: usize = 8;

/// The machines of a caller and of a server.
pub(in crate::programs) type Route = (NodeId, NodeId);

/// The serial number of a connection, and the id of a request on it.
pub(in crate::programs) type RequestKey = (u64, u64);

#[derive(Clone)]
pub(in crate::programs) struct Exchange {
    key: RequestKey,
    pub(in crate::programs) request: String,
    pub(in crate::programs) response: Option<Decoded>,
}

/// A request that a fault has selected.
#[derive(Clone)]
pub(in crate::programs) struct Hit {
    /// The index of the injected fault.
    pub(in crate::programs) fault: usize,
    pub(in crate::programs) route: Route,
    pub(in crate::programs) kind: String,
    pub(in crate::programs) after_test: Option<String>,
    pub(in crate::programs) exchange: Exchange,
    /// The next requests of its kind, which include any resend.
    pub(in crate::programs) followers: Vec<Exchange>,
}

/// The successful writes of one shape in one test, or in a whole run without a suite.
#[derive(Clone)]
pub(in crate::programs) struct Writes {
    pub(in crate::programs) shape: RequestShape,
    pub(in crate::programs) after_test: Option<String>,
    /// Their numbers among the requests of their kind.
    pub(in crate::programs) numbers: Vec<u64>,
}

#[derive(Clone, Default)]
pub(in crate::programs) struct RequestLog {
    /// In the order of their first requests.
    pub(in crate::programs) writes: Vec<Writes>,
    pub(in crate::programs) hits: Vec<Hit>,
    /// The machines that have sent data to a server, with its protocol if that was ever decoded.
    pub(in crate::programs) routes: BTreeMap<Route, BTreeSet<&'static str>>,
    /// Whether new writes are no sites, because faults have ended.
    pub(in crate::programs) is_closed: bool,
    after_test: Option<String>,
    /// The number of requests of each kind in the current test.
    counts: BTreeMap<(Route, String), u64>,
    /// The indexes of the current test's entries in `writes`.
    current: BTreeMap<RequestShape, usize>,
    /// The writes without a response, each with the index of its entry and its number.
    unanswered: BTreeMap<RequestKey, (usize, u64)>,
}

/// A client that has reconnected sends a script instead of its hash.
fn is_related(one: &str, other: &str) -> bool {
    one == other || [one, other].iter().all(|kind| kind.starts_with("EVAL"))
}

impl RequestLog {
    /// Returns the test that the suite has last reported.
    pub(in crate::programs) fn after_test(&self) -> Option<&str> {
        self.after_test.as_deref()
    }

    pub(in crate::programs) fn on_test_boundary(&mut self, after_test: &str) {
        self.after_test = Some(after_test.to_owned());
        self.counts.clear();
        self.current.clear();
    }

    pub(in crate::programs) fn on_data(&mut self, route: Route, protocol: Option<&'static str>) {
        self.routes.entry(route).or_default().extend(protocol);
    }

    pub(in crate::programs) fn on_request(&mut self, route: Route, key: RequestKey, text: &str, class: &Class) {
        let current_hits = self.hits.iter_mut().rev().take_while(|hit| hit.after_test == self.after_test);
        for hit in current_hits.filter(|hit| hit.route == route && is_related(&hit.kind, &class.kind)) {
            // The rest of a pipeline precedes the reset, and so is no reaction to it.
            if hit.followers.len() < MAX_FOLLOWERS && hit.exchange.key.0 != key.0 {
                hit.followers.push(Exchange { key, request: text.to_owned(), response: None });
            }
        }
        if self.is_closed || self.writes.len().max(self.counts.len()).max(self.unanswered.len()) >= MAX_WRITES {
            return;
        }
        let count = self.counts.entry((route, class.kind.clone())).or_default();
        *count += 1;
        if !class.is_write {
            return;
        }
        let Class { kind, detail, .. } = class.clone();
        let shape = RequestShape { caller: route.0.index(), server: route.1.index(), kind, detail };
        let index = *self.current.entry(shape.clone()).or_insert(self.writes.len());
        if index == self.writes.len() {
            self.writes.push(Writes { shape, after_test: self.after_test.clone(), numbers: Vec::new() });
        }
        if self.writes[index].numbers.len() < MAX_OCCURRENCES {
            self.unanswered.insert(key, (index, *count));
        }
    }

    pub(in crate::programs) fn on_response(&mut self, key: RequestKey, response: &Decoded) {
        // A write that has failed had no effect, so losing its response equals refusing it.
        if let Some((index, number)) = self.unanswered.remove(&key).filter(|_| !response.is_error) {
            self.writes[index].numbers.push(number);
        }
        let current_hits = self.hits.iter_mut().rev().take_while(|hit| hit.after_test == self.after_test);
        let exchanges = current_hits.flat_map(|hit| hit.followers.iter_mut().chain([&mut hit.exchange]));
        for exchange in exchanges.filter(|exchange| exchange.key == key) {
            exchange.response = Some(response.clone());
        }
    }

    pub(in crate::programs) fn on_hit(&mut self, fault: usize, route: Route, key: RequestKey, text: &str, kind: &str) {
        let exchange = Exchange { key, request: text.to_owned(), response: None };
        let (kind, after_test) = (kind.to_owned(), self.after_test.clone());
        self.hits.push(Hit { fault, route, kind, after_test, exchange, followers: Vec::new() });
    }
}
