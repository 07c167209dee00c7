//! Filters the requests of a run, and writes them for a terminal or as JSON.

use serde_json::json;
use shaketable_sim::base::time::Instant;

use super::exchange::rough;
use super::{Address, Endpoints, Exchange, Part, Traffic};
use crate::cause::rounded;
use crate::recording::Place;
use crate::text::{Style, Tint, counted, visible, width};

/// Which requests to list. One must meet all conditions; an empty list is no condition.
#[derive(Clone, Debug, Default)]
pub struct Selection {
    /// One of these is an end of its connection: `NODE`, `PORT` or `NODE:PORT`.
    pub connections: Vec<String>,
    /// One of these is its client or server.
    pub nodes: Vec<String>,
    /// It was sent at this time or later.
    pub from: Option<Instant>,
    /// It was sent at this time or earlier.
    pub to: Option<Instant>,
    /// It got no complete response.
    pub unanswered: bool,
}

impl Endpoints {
    fn matches(&self, ends: &[String]) -> bool {
        let names = |end: &Address| [end.to_string(), end.port.to_string(), end.node.clone()];
        ends.is_empty() || [&self.client, &self.server].into_iter().flat_map(names).any(|name| ends.contains(&name))
    }
}

impl Traffic {
    /// The events that send, deliver or drop a packet of the connections with one of these ends,
    /// in order.
    pub fn events_of(&self, ends: &[String]) -> Vec<Place> {
        let is_chosen: Vec<bool> = self.connections.iter().map(|connection| connection.matches(ends)).collect();
        self.packets.iter().filter(|(_, connection)| is_chosen[*connection]).map(|(event, _)| *event).collect()
    }

    /// The first of these ends that no connection has.
    pub fn unknown_end<'a>(&self, ends: &'a [String]) -> Option<&'a String> {
        ends.iter().find(|end| !self.connections.iter().any(|it| it.matches(std::slice::from_ref(end))))
    }

    /// The addresses that accept connections, without duplicates.
    pub fn servers(&self) -> Vec<String> {
        let mut servers = std::collections::BTreeSet::new();
        servers.extend(self.connections.iter().map(|connection| connection.server.to_string()));
        servers.into_iter().collect()
    }

    fn select(&self, selection: &Selection) -> Vec<&Exchange> {
        let is_chosen = |it: &Endpoints| it.matches(&selection.connections) && it.matches(&selection.nodes);
        let is_chosen: Vec<bool> = self.connections.iter().map(is_chosen).collect();
        let is_wanted = |exchange: &&Exchange| {
            is_chosen[exchange.connection]
                && selection.from.is_none_or(|from| exchange.start().at >= from)
                && selection.to.is_none_or(|to| exchange.start().at <= to)
                && (!selection.unanswered || exchange.outcome(self.end).is_unanswered())
        };
        self.exchanges.iter().filter(is_wanted).collect()
    }
}

/// One line for each request: its time, connection, outcome, latency, text and response.
pub fn requests_text(traffic: &Traffic, selection: &Selection, style: Style) -> String {
    let exchanges = traffic.select(selection);
    let route = |exchange: &Exchange| {
        let Endpoints { client, server, .. } = traffic.endpoints(exchange);
        visible(&format!("{client} → {server}"))
    };
    let routes = exchanges.iter().map(|exchange| width(&route(exchange))).max().unwrap_or(0);
    let outcomes = exchanges.iter().map(|exchange| exchange.outcome(traffic.end).name().len()).max().unwrap_or(0);
    let (mut text, mut unanswered) = (String::new(), 0);
    for exchange in &exchanges {
        let outcome = exchange.outcome(traffic.end);
        unanswered += usize::from(outcome.is_unanswered());
        let tint = if outcome.is_unanswered() || exchange.is_error { Tint::Bad } else { Tint::None };
        let outcome = style.paint(tint, &format!("{:outcomes$}", outcome.name()));
        let latency = exchange.latency().map(|latency| rough(latency).to_string()).unwrap_or_default();
        let request = exchange.request.as_ref().map(|part| format!(" {}", part.text)).unwrap_or_default();
        let response = exchange.response.as_ref().map(|part| format!(" ⇒ {}", part.text)).unwrap_or_default();
        let (time, route) = (rounded(exchange.start().at), route(exchange));
        text += &format!("{time:>9}  {route:routes$}  {outcome} {latency:>7} {request}{response}\n");
    }
    let requests = exchanges.iter().filter(|exchange| exchange.request.is_some()).count();
    text += &format!("{}, {unanswered} without a response", counted(requests as u64, "request"));
    if traffic.omitted > 0 {
        text += &format!("; the first {} of the run were omitted", counted(traffic.omitted as u64, "request"));
    }
    text + "\n"
}

/// One JSON object on a line for each request. Times are in nanoseconds.
pub fn requests_json(traffic: &Traffic, selection: &Selection) -> String {
    let part = |part: &Part| {
        let delivered = part.delivered.map(|moment| moment.at.as_nanos());
        json!({ "text": part.text, "sent": part.sent.at.as_nanos(), "delivered": delivered })
    };
    let line = |exchange: &&Exchange| {
        let Endpoints { client, server, protocol, .. } = traffic.endpoints(exchange);
        let object = json!({
            "t": exchange.start().at.as_nanos(),
            "client": client.to_string(),
            "server": server.to_string(),
            "protocol": protocol,
            "request": exchange.request.as_ref().map(part),
            "response": exchange.response.as_ref().map(part),
            "outcome": exchange.outcome(traffic.end).name(),
            "latency": exchange.latency().map(|latency| latency.as_nanos()),
        });
        format!("{object}\n")
    };
    traffic.select(selection).iter().map(line).collect()
}
