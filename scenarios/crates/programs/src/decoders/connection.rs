//! A TCP connection or a flow of datagrams: turns its packets into messages and labels.
//!
//! Bytes are decoded when they are first sent, because a sender never leaves a gap. Loss,
//! duplicates and reordering therefore only decide when a message counts as delivered.

use std::sync::Arc;

use shaketable_text::traffic::{CONNECT, Endpoints, Moment, Outcome};

use super::ledger::{Account, Ledger};
use super::packet::{Kind, Packet};
use super::protocols::{Decoder, Message, Role, dns};
use super::stream::Stream;
use super::{Side, preview};

/// The id of the handshake. Those of decoders are smaller.
const HANDSHAKE: u64 = u64::MAX;

/// Maximum length of the preview of other traffic, in characters.
const PREVIEW: usize = 48;

pub(super) struct Connection {
    index: usize,
    pub(super) endpoints: Endpoints,
    /// By sender.
    streams: [Stream; 2],
    /// For each side, whether it has lost the connection, and ignores what arrives.
    is_gone: [bool; 2],
    /// Whether the client still waits for the end of the handshake.
    pub(super) is_opening: bool,
    decoder: Decoder,
    account: Account,
}

/// A packet as it is shown.
#[derive(Clone)]
pub(super) struct Label {
    pub(super) caption: Arc<str>,
    /// The payload, if it has credentials, without them.
    pub(super) masked: Option<Arc<[u8]>>,
    /// The id of a DNS message.
    pub(super) datagram: Option<u64>,
    /// Whether all of its bytes have been sent before.
    pub(super) is_retransmission: bool,
}

impl Label {
    fn new(caption: &str) -> Label {
        Label { caption: caption.into(), masked: None, datagram: None, is_retransmission: false }
    }
}

impl Connection {
    pub(super) fn new(index: usize, endpoints: Endpoints) -> Connection {
        let (streams, decoder, account) = Default::default();
        Connection { index, endpoints, streams, is_gone: [false; 2], is_opening: false, decoder, account }
    }

    pub(super) fn send(&mut self, sender: Side, packet: &Packet, ledger: &mut Ledger, now: Moment) -> Label {
        let mut label = match packet.kind {
            Kind::Datagram => self.datagram(sender, packet, ledger, now),
            _ if packet.payload.is_empty() => Label::new(name(packet.kind)),
            _ => self.segment(sender, packet, ledger, now),
        };
        match packet.kind {
            Kind::Syn => {
                self.is_opening = true;
                let request = Message { end: u64::MAX, ..Message::new(Role::Request, HANDSHAKE, CONNECT.to_owned()) };
                ledger.sent(&mut self.account, self.index, &request, now);
                self.account.forget_flights();
                label.caption = format!("connect to port {} (SYN)", packet.to).into();
            }
            Kind::Fin => {
                let position = self.streams[sender as usize].sent.unwrap_or(0);
                if let Some(response) = self.decoder.close(sender, position) {
                    ledger.sent(&mut self.account, self.index, &response, now);
                    ledger.delivered(&mut self.account, sender, self.streams[sender as usize].delivered, now);
                    if packet.payload.is_empty() {
                        label.caption = format!("{} (end)", response.text).into();
                    }
                }
                let outcome = if sender == Side::Client { Outcome::ClientClosed } else { Outcome::ServerClosed };
                ledger.end(&mut self.account, outcome, now);
            }
            Kind::Reset => self.lose(sender, self.reset_by(sender), ledger, now),
            Kind::Unreachable => ledger.end(&mut self.account, Outcome::Refused, now),
            _ => {}
        }
        label
    }

    fn reset_by(&self, sender: Side) -> Outcome {
        match sender {
            Side::Server if self.is_opening => Outcome::Refused,
            Side::Server => Outcome::Reset,
            Side::Client => Outcome::ClientClosed,
        }
    }

    /// Records that one side no longer has the connection.
    pub(super) fn lose(&mut self, side: Side, outcome: Outcome, ledger: &mut Ledger, now: Moment) {
        if !std::mem::replace(&mut self.is_gone[side as usize], true) || outcome == Outcome::Reset {
            ledger.end(&mut self.account, outcome, now);
        }
        self.is_opening &= outcome == Outcome::ServerCrashed;
    }

    /// Whether the payload of a segment has arrived before.
    pub(super) fn is_duplicate(&self, sender: Side, packet: &Packet) -> bool {
        let end = packet.seq + packet.payload.len() as u64;
        !packet.is_udp() && !packet.payload.is_empty() && end <= self.streams[sender as usize].delivered
    }

    /// Records the arrival of a packet. The packets that it causes must have been recorded, because
    /// a reset among them shows that the receiver had closed its socket.
    pub(super) fn deliver(&mut self, sender: Side, packet: &Packet, label: &Label, ledger: &mut Ledger, now: Moment) {
        let receiver = sender.other();
        match (packet.kind, label.datagram) {
            (_, Some(id)) => ledger.delivered_datagram(&mut self.account, sender, id, now),
            (Kind::SynAck, _) if self.is_opening => {
                // The server may have restarted between two attempts.
                (self.is_opening, self.is_gone[sender as usize]) = (false, false);
                ledger.discard(&mut self.account, HANDSHAKE);
            }
            (Kind::Reset, _) => self.lose(receiver, Outcome::Reset, ledger, now),
            _ if self.is_gone[receiver as usize] || packet.payload.is_empty() || packet.is_udp() => {}
            _ => {
                let stream = &mut self.streams[sender as usize];
                stream.deliver(packet.seq..packet.seq + packet.payload.len() as u64);
                ledger.delivered(&mut self.account, sender, stream.delivered, now);
            }
        }
    }

    fn segment(&mut self, sender: Side, packet: &Packet, ledger: &mut Ledger, now: Moment) -> Label {
        let stream = &mut self.streams[sender as usize];
        if packet.seq > stream.sent.unwrap_or(0) {
            if stream.sent.is_some() {
                self.decoder = Decoder::default();
                ledger.end(&mut self.account, Outcome::Unknown, now);
            }
            stream.skip_to(packet.seq);
        }
        let position = stream.sent.unwrap_or(0).max(packet.seq);
        let fresh = packet.payload.get((position - packet.seq) as usize..).unwrap_or_default();
        let mut decoded = None;
        if !fresh.is_empty() {
            stream.append(position, fresh);
            let output = self.decoder.feed(sender, position, fresh);
            stream.conceal(output.secrets);
            output.messages.iter().for_each(|message| ledger.sent(&mut self.account, self.index, message, now));
            if output.has_failed {
                ledger.end(&mut self.account, Outcome::Unknown, now);
            }
            self.endpoints.protocol = self.decoder.name().unwrap_or(self.endpoints.protocol);
            decoded = caption(&output.messages).or_else(|| self.decoder.continuation(sender, position));
        }
        let mut shown = packet.payload.clone();
        let is_masked = stream.mask(packet.seq, &mut shown);
        let first = || stream.caption_at(packet.seq).filter(|_| fresh.is_empty()).map(str::to_owned);
        let label = Label::new(&decoded.or_else(first).unwrap_or_else(|| other("TCP", &shown)));
        if !fresh.is_empty() {
            stream.label(position, label.caption.clone());
        }
        Label { masked: is_masked.then(|| shown.into()), is_retransmission: fresh.is_empty(), ..label }
    }

    fn datagram(&mut self, sender: Side, packet: &Packet, ledger: &mut Ledger, now: Moment) -> Label {
        let message = dns::message(&packet.payload).filter(|it| (it.role == Role::Request) == (sender == Side::Client));
        if let Some(message) = message {
            self.endpoints.protocol = "DNS";
            ledger.sent(&mut self.account, self.index, &message, now);
            return Label { datagram: Some(message.id), ..Label::new(&message.text) };
        }
        let (mut stream, mut shown) = (Stream::default(), packet.payload.clone());
        stream.append(0, &shown);
        let is_masked = stream.mask(0, &mut shown);
        let label = Label::new(&other("UDP", &shown));
        Label { masked: is_masked.then(|| shown.into()), ..label }
    }
}

/// The label of a packet without a payload.
fn name(kind: Kind) -> &'static str {
    match kind {
        Kind::Syn => CONNECT,
        Kind::SynAck => "accept (SYN-ACK)",
        Kind::Ack | Kind::Datagram => "ACK",
        Kind::Probe => "keep-alive or window probe",
        Kind::Fin => "close (FIN)",
        Kind::Reset => "reset (RST)",
        Kind::Unreachable => "port unreachable",
    }
}

/// The first request or response of a packet, or else its first other message.
fn caption(messages: &[Message]) -> Option<String> {
    let mut main = messages.iter().filter(|message| message.role != Role::Control);
    let first = main.next().or(messages.first())?;
    Some(match main.count() {
        0 => first.text.clone(),
        more => format!("{} (+{more} more)", first.text),
    })
}

/// The label of a packet that no decoder describes.
fn other(transport: &str, payload: &[u8]) -> String {
    preview::joined(&format!("{transport}, {} B", payload.len()), ": ", &preview::payload(payload, PREVIEW))
}
