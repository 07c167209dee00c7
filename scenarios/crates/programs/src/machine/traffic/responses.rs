//! Records which kinds of requests get successful responses, and which get errors.
//!
//! The run without faults shows the kinds that succeed regularly. After the heal, the same record
//! tells a recovery from a client that gets only errors or keep-alives.

use std::collections::BTreeMap;

use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::time::{Instant, Span};

use super::conversation::Messages;
use super::kinds::EXCHANGE;
use super::log::Route;

/// The kind of all other data from a server than decoded responses and keep-alives, such as
/// published messages. It cannot be told from an error.
pub(crate) const DATA: &str = "data";

/// The size of a `PING` in HTTP/2. The keep-alives of AMQP, MQTT, NATS and WebSocket are shorter.
const MAX_KEEP_ALIVE: usize = 17;

/// The header, the nonce and the tag of a record of TLS 1.2 with AES-GCM.
const TLS_OVERHEAD: usize = 29;

/// Bounds the memory of a route whose kinds contain values.
const MAX_KINDS: usize = 1_000;

/// The times of recurring events.
#[derive(Clone, Copy)]
pub(crate) struct Series {
    pub(crate) first: Instant,
    pub(crate) last: Instant,
    pub(crate) longest_gap: Span,
}

impl Series {
    pub(crate) fn extend(series: &mut Option<Series>, now: Instant) {
        let Series { first, last, longest_gap } =
            series.unwrap_or(Series { first: now, last: now, longest_gap: Span::ZERO });
        *series = Some(Series { first, last: now, longest_gap: longest_gap.max(now.since(last)) });
    }
}

/// The responses to one kind of request. The times are on the server's clock.
#[derive(Default)]
pub(crate) struct Results {
    pub(crate) successes: Option<Series>,
    pub(crate) last_error: Option<(Instant, String)>,
}

#[derive(Default)]
pub(crate) struct Responses(BTreeMap<Route, BTreeMap<String, Results>>);

impl Responses {
    /// Records the messages in a segment from a server.
    pub(crate) fn record(&mut self, route: Route, protocol: Option<&str>, sent: &Messages, now: Instant) {
        let kinds = self.0.entry(route).or_default();
        let responses = sent.responses.iter().chain(&sent.early_errors);
        let decoded = responses.filter(|(_, class)| !["", EXCHANGE].contains(&class.kind.as_str()));
        let results = decoded.map(|(response, class)| (&*class.kind, response.is_error.then_some(&response.text)));
        for (kind, error) in results.chain(is_data(protocol, sent).then_some((DATA, None))) {
            if !kinds.contains_key(kind) && kinds.len() < MAX_KINDS {
                kinds.insert(kind.to_owned(), Results::default());
            }
            match (kinds.get_mut(kind), error) {
                (Some(results), Some(error)) => results.last_error = Some((now, error.clone())),
                (Some(results), None) => Series::extend(&mut results.successes, now),
                (None, _) => {}
            }
        }
    }

    pub(crate) fn on_route(&self, route: Route) -> impl Iterator<Item = (&str, &Results)> {
        self.0.get(&route).into_iter().flatten().map(|(kind, results)| (kind.as_str(), results))
    }

    /// Returns the results of one kind for each client of a server.
    pub(crate) fn of_kind(&self, server: NodeId, kind: &str) -> impl Iterator<Item = (NodeId, &Results)> {
        let routes = self.0.iter().filter(move |((_, responder), _)| *responder == server);
        routes.filter_map(move |((client, _), kinds)| Some((*client, kinds.get(kind)?)))
    }
}

fn is_data(protocol: Option<&str>, sent: &Messages) -> bool {
    match protocol {
        None => sent.length > MAX_KEEP_ALIVE,
        Some("TLS") => sent.length > MAX_KEEP_ALIVE + TLS_OVERHEAD,
        // The response of a stream never ends.
        Some("HTTP/2" | "gRPC") => !sent.answers.is_empty() && sent.responses.is_empty(),
        Some(_) => sent.answers.is_empty() && sent.length > MAX_KEEP_ALIVE,
    }
}
