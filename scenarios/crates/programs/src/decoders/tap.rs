//! Finds the packets in the lines of a trace, and rewrites each line as it is shown.
//!
//! Each message gains the field `says` with its label. Its `data` lose their credentials, and its
//! `dots` are removed, so no view or export of a recording has the exact bytes.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde_json::Value;
use shaketable_sim::base::digest::digest_of;
use shaketable_sim::trace::json;
use shaketable_text::recording::Place;
use shaketable_text::traffic::{Address, Decoder, Endpoints, Moment, Outcome, Traffic};

use super::connection::{Connection, Label};
use super::ledger::Ledger;
use super::packet::{Kind, Packet, dotted};
use super::{Side, preview};

/// The number of recent packets, and of events with undelivered ones, that are remembered.
const RECENT: usize = 50_000;

/// A line is of no interest without one of these.
const MARKERS: [&str; 5] = ["\"packet\":", "\"kind\":\"dropped\"", "\"kind\":\"held\"", "\"down\":", SEVERED];

/// The beginning of the note with which a fault resets a connection without any packet.
const SEVERED: &str = "log: (the connection from ";

/// The ports that Linux gives to clients.
const EPHEMERAL: std::ops::RangeInclusive<u16> = 32_768..=60_999;

/// A packet that was sent.
#[derive(Clone)]
struct Sent {
    connection: usize,
    sender: Side,
    label: Label,
}

#[derive(Default)]
pub(super) struct Tap {
    connections: Vec<Connection>,
    /// The latest connection by client, server, and whether it is UDP.
    current: BTreeMap<(Address, Address, bool), usize>,
    ledger: Ledger,
    /// Packets by the digest of their content: the latest ones, and those before them.
    sent: [BTreeMap<u64, Sent>; 2],
    /// The receivers and digests of the undelivered packets of each event.
    in_flight: BTreeMap<Place, Vec<(String, u64)>>,
    /// Its lists of events grow with the run, unless `forgets_events` is set.
    traffic: Traffic,
    forgets_events: bool,
}

impl Decoder for Tap {
    fn line(&mut self, text: &str, now: Moment, cause: Option<Place>) -> Option<String> {
        self.traffic.end = now.at;
        if !MARKERS.iter().any(|marker| text.contains(marker)) {
            return None;
        }
        let mut line = json::parse(text);
        let word = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        // A node that was paused within an event sends the rest of its packets when it resumes.
        let node = word(line.get("node").unwrap_or(&line["resumed"][0]));
        let (kind, from) = (word(&line["kind"]), word(&line["from"]));
        let arrival = self.recognize(&from, &node, &mut line, now, cause);
        let mut first_sent = None;
        for effect in line.get_mut("effects").and_then(Value::as_array_mut).into_iter().flatten() {
            if let Some(note) = effect.as_str().and_then(|note| note.strip_prefix(SEVERED)) {
                self.sever(note, &node, now);
            }
            let caption = self.send(&node, effect, now).filter(|_| effect["routine"] != true);
            first_sent = first_sent.or(caption.map(|caption| format!("sends {caption}").into()));
        }
        if let Some((packet, Sent { connection, sender, label })) = &arrival {
            self.connections[*connection].deliver(*sender, packet, label, &mut self.ledger, now);
        }
        line["down"].as_array().into_iter().flatten().for_each(|node| self.crash(&word(node), now));
        let caption = match kind.as_str() {
            "dropped" | "held" => self.intercepted(&mut line, now, cause),
            _ => arrival.map(|(_, sent)| sent.label.caption).or(first_sent.filter(|_| kind == "timer")),
        };
        match self.forgets_events {
            true => self.traffic.packets.clear(),
            false => self.traffic.captions.extend(caption.map(|caption| (now.event, caption))),
        }
        Some(line.to_string())
    }

    fn traffic(&self) -> Traffic {
        Traffic {
            connections: self.connections.iter().map(|connection| connection.endpoints.clone()).collect(),
            exchanges: self.ledger.exchanges.values().cloned().collect(),
            omitted: self.ledger.omitted,
            ..self.traffic.clone()
        }
    }
}

impl Tap {
    pub(super) fn new(forgets_events: bool) -> Tap {
        Tap { forgets_events, ..Tap::default() }
    }

    /// Labels a packet that is sent. Returns its caption.
    fn send(&mut self, node: &str, effect: &mut Value, now: Moment) -> Option<Arc<str>> {
        let to = effect.get("send")?.as_str()?.to_owned();
        let packet = Packet::read(&effect["body"])?;
        let key = digest_of(&(node, &to, effect["body"]["packet"].as_str(), &packet.payload));
        let sent = self.decode(node, &to, &packet, now);
        let caption = show(effect, &sent.label, sent.label.is_retransmission.then_some("retransmission"));
        if self.sent[0].len() == RECENT {
            self.sent = [BTreeMap::new(), std::mem::take(&mut self.sent[0])];
        }
        if self.in_flight.len() == RECENT {
            self.in_flight.pop_first();
        }
        self.in_flight.entry(now.event).or_default().push((to, key));
        self.sent[0].insert(key, sent);
        Some(caption)
    }

    /// Labels a packet that arrives, as it was labelled when it was sent.
    fn recognize(
        &mut self,
        from: &str,
        to: &str,
        line: &mut Value,
        now: Moment,
        cause: Option<Place>,
    ) -> Option<(Packet, Sent)> {
        let packet = Packet::read(line.get("body")?)?;
        let key = digest_of(&(from, to, line["body"]["packet"].as_str(), &packet.payload));
        if let Some((cause, flights)) = cause.and_then(|cause| Some((cause, self.in_flight.get_mut(&cause)?))) {
            flights.retain(|(_, other)| *other != key);
            if flights.is_empty() {
                self.in_flight.remove(&cause);
            }
        }
        let mut sent = self.find(key).cloned().unwrap_or_else(|| self.decode(from, to, &packet, now));
        let is_duplicate = self.connections[sent.connection].is_duplicate(sent.sender, &packet);
        sent.label.caption = show(line, &sent.label, is_duplicate.then_some("received again"));
        self.touch(sent.connection, now);
        Some((packet, sent))
    }

    fn find(&self, key: u64) -> Option<&Sent> {
        self.sent.iter().find_map(|sent| sent.get(&key))
    }

    fn decode(&mut self, from: &str, to: &str, packet: &Packet, now: Moment) -> Sent {
        let from = Address { node: from.to_owned(), port: packet.from };
        let to = Address { node: to.to_owned(), port: packet.to };
        let (connection, sender) = self.connection(from, to, packet, now);
        self.touch(connection, now);
        Sent { connection, sender, label: self.connections[connection].send(sender, packet, &mut self.ledger, now) }
    }

    /// Returns the connection of a packet, and the side that sends it.
    fn connection(&mut self, from: Address, to: Address, packet: &Packet, now: Moment) -> (usize, Side) {
        let is_udp = packet.is_udp();
        let (forward, backward) = ((from.clone(), to.clone(), is_udp), (to, from, is_udp));
        let is_syn = packet.kind == Kind::Syn;
        match (self.current.get(&forward), self.current.get(&backward)) {
            // Any later SYN reuses the ports for a new connection.
            (Some(&index), _) if !is_syn || self.connections[index].is_opening => return (index, Side::Client),
            (_, Some(&index)) if !is_syn => return (index, Side::Server),
            _ => {}
        }
        // The trace lacks the handshakes of the start-up. Clients usually speak first.
        let is_reply = packet.kind == Kind::SynAck
            || !is_syn && EPHEMERAL.contains(&packet.to) && !EPHEMERAL.contains(&packet.from);
        let (key, stale, sender) =
            if is_reply { (backward, forward, Side::Server) } else { (forward, backward, Side::Client) };
        let (index, protocol) = (self.connections.len(), if is_udp { "UDP" } else { "TCP" });
        let endpoints = Endpoints { client: key.0.clone(), server: key.1.clone(), protocol, opened: now.at };
        self.connections.push(Connection::new(index, endpoints));
        self.current.remove(&stale);
        if let Some(previous) = self.current.insert(key, index) {
            self.connections[previous].lose(Side::Client, Outcome::ClientClosed, &mut self.ledger, now);
        }
        (index, sender)
    }

    fn touch(&mut self, connection: usize, now: Moment) {
        if self.traffic.packets.last() != Some(&(now.event, connection)) {
            self.traffic.packets.push((now.event, connection));
        }
    }

    /// Labels a packet that is dropped or held. The line only has the event that sent it, so the
    /// label names all packets of that event that it can be.
    fn intercepted(&mut self, line: &mut Value, now: Moment, cause: Option<Place>) -> Option<Arc<str>> {
        let flights = self.in_flight.get(&cause?)?;
        // Such a line has the machine of a client under the name of a node.
        let is_client = |name: &str| name.parse::<shaketable_sim::base::id::ClientId>().is_ok();
        let receivers = || flights.iter().map(|(to, _)| to);
        let to = receivers().find(|to| line["to"] == **to).or_else(|| receivers().find(|to| is_client(to)))?.clone();
        let keys = flights.iter().filter(|(other, _)| *other == to).take(3);
        let mut candidates: Vec<Sent> = keys.filter_map(|(_, key)| self.find(*key).cloned()).collect();
        candidates.dedup_by(|one, other| one.label.caption == other.label.caption);
        let caption = candidates.iter().fold(String::new(), |all, it| preview::joined(&all, " or ", &it.label.caption));
        candidates.iter().for_each(|sent| self.touch(sent.connection, now));
        (line["to"], line["says"]) = (to.into(), caption.as_str().into());
        Some(caption.into())
    }

    /// Reads the rest of a note such as `api:50716 to redis:6379 is reset)`, which each end logs.
    fn sever(&mut self, note: &str, node: &str, now: Moment) -> Option<()> {
        let address = |text: &str| {
            let (node, port) = text.rsplit_once(':')?;
            Some(Address { node: node.to_owned(), port: port.parse().ok()? })
        };
        let (ends, how) = note.split_once(" is ")?;
        let (client, server) = ends.split_once(" to ")?;
        let index = *self.current.get(&(address(client)?, address(server)?, false))?;
        self.touch(index, now);
        let connection = &mut self.connections[index];
        let side = if connection.endpoints.client.node == node { Side::Client } else { Side::Server };
        (how == "reset)").then(|| connection.lose(side, Outcome::Reset, &mut self.ledger, now))
    }

    fn crash(&mut self, node: &str, now: Moment) {
        for ((client, server, _), index) in &self.current {
            if client.node == node {
                self.connections[*index].lose(Side::Client, Outcome::ClientCrashed, &mut self.ledger, now);
            } else if server.node == node {
                self.connections[*index].lose(Side::Server, Outcome::ServerCrashed, &mut self.ledger, now);
            }
        }
    }
}

/// Rewrites a line or an effect whose `body` is a packet. Returns its caption with the remark.
fn show(message: &mut Value, label: &Label, remark: Option<&str>) -> Arc<str> {
    let caption = remark.map_or(label.caption.clone(), |remark| format!("{} ({remark})", label.caption).into());
    if let Some(body) = message["body"].as_object_mut() {
        body.shift_remove("dots");
        if let Some(masked) = &label.masked {
            body.insert("data".to_owned(), dotted(masked).into());
        }
    }
    if let Some(fields) = message.as_object_mut() {
        // The label precedes the effects, which may be long.
        let index = fields.keys().position(|key| key == "body").map_or(0, |body| body + 1);
        fields.shift_remove("says");
        fields.shift_insert(index.min(fields.len()), "says".to_owned(), (*caption).into());
    }
    caption
}
