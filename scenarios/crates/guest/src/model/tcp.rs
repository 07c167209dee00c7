//! One end of a TCP connection, over a network that loses, duplicates and reorders segments.
//!
//! It follows RFC 9293 as far as applications can tell, with go-back-N retransmission and slow
//! start. There is no TIME-WAIT state and no Nagle algorithm.

mod closing;
pub(super) mod info;
mod transfer;

use std::collections::{BTreeMap, VecDeque};

use self::info::Counters;
use super::abi::{ECONNREFUSED, ECONNRESET, EHOSTUNREACH, ETIMEDOUT, Edges, Errno, MILLISECOND, Nanos, SECOND};
use super::options::Options;
use super::packet::{ConnectionId, Flag, Segment};
use super::pipe::copy;

const MSS: u64 = 1448;
const INITIAL_WINDOW: u64 = 10 * MSS;
const ACK_DELAY: Nanos = 40 * MILLISECOND;
const MIN_RTO: Nanos = 200 * MILLISECOND;
/// Linux backs off to 120 s. A connection would then stall for longer than a run lasts.
const MAX_RTO: Nanos = SECOND;
/// Linux sends this many ARP requests, a second apart like the SYNs here: `mcast_solicit`, arp(7).
const ARP_REQUESTS: u32 = 3;
/// How long the proxy of a published port takes to notice that nothing listens behind it.
const PROXY_DELAY: Nanos = MILLISECOND;

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) enum State {
    #[default]
    SynSent,
    SynReceived,
    Established,
    Closed,
}

#[derive(Clone, Debug, Default)]
struct Sender {
    /// The bytes from `acked` on.
    buffer: VecDeque<u8>,
    acked: u64,
    next: u64,
    /// The highest value that `next` has had.
    highest: u64,
    window_end: u64,
    congestion_window: u64,
    /// The position of the FIN, once the application has finished writing.
    fin: Option<u64>,
    retransmit_at: Option<Nanos>,
    retries: u32,
    stalled_since: Nanos,
    round_trip: Nanos,
    /// The end of the segment whose round trip is being measured, and when it was sent.
    timed: Option<(u64, Nanos)>,
    /// The position of the last urgent byte.
    mark: Option<u64>,
    /// Whether the last write had `MSG_MORE`.
    more: bool,
}

impl Sender {
    fn is_window_closed(&self) -> bool {
        self.window_end <= self.acked
    }

    fn unsent(&self) -> usize {
        (self.acked + self.buffer.len() as u64).saturating_sub(self.highest) as usize
    }
}

fn segment_size(options: &Options) -> u64 {
    options.segment_size.map_or(MSS, |size| MSS.min(size as u64))
}

#[derive(Clone, Debug, Default)]
struct Receiver {
    buffer: VecDeque<u8>,
    /// The position after the last byte that has arrived in order.
    next: u64,
    out_of_order: BTreeMap<u64, Vec<u8>>,
    fin: Option<u64>,
    shut_down: bool,
    advertised: u64,
    acked: u64,
    ack_at: Option<Nanos>,
    /// The position of the last urgent byte.
    mark: Option<u64>,
    mark_read: bool,
}

impl Receiver {
    fn is_complete(&self) -> bool {
        self.fin == Some(self.next)
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct Connection {
    id: ConnectionId,
    pub(super) state: State,
    pub(super) was_established: bool,
    pub(super) error: Option<Errno>,
    pub(super) edges: Edges,
    sender: Sender,
    receiver: Receiver,
    last_heard: Nanos,
    keepalive_probes: u32,
    /// Whether the application has closed its socket.
    is_orphan: bool,
    /// When an orphan stops waiting for its peer's FIN.
    expires_at: Option<Nanos>,
    must_reset: bool,
    /// When the proxy closes a connection that it cannot forward.
    proxy_closes_at: Option<Nanos>,
    counters: Counters,
}

impl Connection {
    pub(super) fn new(id: ConnectionId, state: State) -> Connection {
        let sender = Sender { congestion_window: INITIAL_WINDOW, ..Sender::default() };
        Connection { id, state, sender, ..Connection::default() }
    }

    /// Returns whether a segment between its ports belongs to it.
    pub(super) fn owns(&self, segment: &Segment) -> bool {
        let opens = segment.flag == Flag::Syn || (segment.flag, self.state) == (Flag::SynAck, State::SynSent);
        self.state != State::Closed
            && (segment.connection == self.id || (opens && segment.connection.client == self.id.client))
    }

    pub(super) fn is_connecting(&self) -> bool {
        matches!(self.state, State::SynSent | State::SynReceived)
    }

    pub(super) fn shutdown(&mut self, read: bool, write: bool) {
        self.receiver.shut_down |= read;
        if write {
            self.sender.fin = Some(self.sender.fin.unwrap_or(self.sender.acked + self.sender.buffer.len() as u64));
        }
        self.edges.wake_all();
    }

    fn fail(&mut self, error: Errno) {
        (self.state, self.error) = (State::Closed, Some(error));
        self.edges.wake_all();
    }

    /// Notes that no host has the address of a SYN. Returns whether the connection has failed.
    pub(super) fn on_missing_host(&mut self) -> bool {
        let gives_up = self.state == State::SynSent && self.sender.retries >= ARP_REQUESTS;
        if gives_up {
            self.fail(EHOSTUNREACH);
        }
        gives_up
    }

    /// Completes the handshake with a proxy whose own connection is refused.
    pub(super) fn accept_by_proxy(&mut self, now: Nanos) {
        self.establish(self.id, now);
        (self.last_heard, self.proxy_closes_at) = (now, Some(now + PROXY_DELAY));
    }

    /// The proxy has not read anything, so a request turns its close into a reset.
    fn close_by_proxy(&mut self, now: Nanos) {
        self.proxy_closes_at = None;
        if self.sender.buffer.is_empty() {
            self.sender.window_end = INITIAL_WINDOW;
            self.on_data(Segment { flag: Flag::Fin, ..Segment::default() }, now);
            self.receiver.ack_at = None;
        } else {
            self.fail(ECONNRESET);
        }
    }

    fn establish(&mut self, id: ConnectionId, now: Nanos) {
        (self.state, self.was_established, self.id) = (State::Established, true, id);
        (self.sender.retransmit_at, self.sender.retries) = (None, 0);
        (self.counters.last_sent, self.counters.last_received) = (now, now);
        self.edges.wake_all();
    }

    pub(super) fn on_segment(&mut self, segment: Segment, now: Nanos, options: &Options) {
        (self.last_heard, self.keepalive_probes) = (now, 0);
        self.counters.segments_in += 1;
        match (self.state, segment.flag) {
            (State::SynSent, Flag::Reset) => return self.fail(ECONNREFUSED),
            (_, Flag::Reset) => return self.on_reset(&segment),
            (_, Flag::Syn) => return,
            (State::SynSent | State::SynReceived, _) => self.establish(segment.connection, now),
            _ => {}
        }
        self.on_ack(&segment, now, options);
        if matches!(segment.flag, Flag::SynAck | Flag::Probe) {
            self.receiver.ack_at = Some(now);
        } else if segment.flag == Flag::Fin || !segment.data.is_empty() {
            self.counters.last_received = now;
            self.receiver.set_mark(segment.mark, options);
            self.on_data(segment, now);
        }
    }

    fn on_ack(&mut self, segment: &Segment, now: Nanos, options: &Options) {
        let was_writable = self.is_writable(options);
        let sender = &mut self.sender;
        // A peer that answers window probes is alive, but an orphan waits only for an open window.
        if sender.is_window_closed() && (!self.is_orphan || segment.window_end > sender.acked) {
            sender.stalled_since = now;
        }
        sender.window_end = sender.window_end.max(segment.window_end);
        let Some(newly_acked @ 1..) = segment.ack.checked_sub(sender.acked) else { return };
        sender.buffer.drain(..sender.buffer.len().min(newly_acked as usize));
        (sender.acked, sender.next) = (segment.ack, sender.next.max(segment.ack));
        sender.congestion_window += newly_acked;
        (sender.retransmit_at, sender.retries) = (None, 0);
        if let Some((_, sent)) = sender.timed.take_if(|(end, _)| *end <= segment.ack) {
            sender.round_trip = (3 * sender.round_trip + (now - sent)) / 4;
        }
        self.edges.write += u64::from(!was_writable && self.is_writable(options));
    }

    fn on_data(&mut self, segment: Segment, now: Nanos) {
        let receiver = &mut self.receiver;
        let (end, before) = (segment.seq + segment.data.len() as u64, (receiver.next, receiver.is_complete()));
        self.must_reset |= self.is_orphan && end > receiver.next;
        let in_order = segment.seq == receiver.next && receiver.out_of_order.is_empty();
        if segment.flag == Flag::Fin {
            receiver.fin = Some(end);
        }
        let slot = receiver.out_of_order.entry(segment.seq).or_default();
        if segment.data.len() > slot.len() {
            *slot = segment.data;
        }
        while let Some(first) = receiver.out_of_order.first_entry().filter(|first| *first.key() <= receiver.next) {
            let (seq, data) = first.remove_entry();
            let new = data.get((receiver.next - seq) as usize..).unwrap_or_default();
            receiver.buffer.extend(new);
            receiver.next += new.len() as u64;
        }
        let may_delay = in_order && receiver.fin.is_none() && receiver.next < receiver.acked + 2 * MSS;
        receiver.ack_at = Some(if may_delay { receiver.ack_at.unwrap_or(now + ACK_DELAY) } else { now });
        self.edges.read += u64::from(receiver.next != before.0);
        if receiver.is_complete() != before.1 {
            self.edges.wake_all();
        }
    }

    /// Returns when [`transmit`](Connection::transmit) has something to do without further input.
    pub(super) fn deadline(&self, options: &Options) -> Option<Nanos> {
        let timers = [self.sender.retransmit_at, self.receiver.ack_at, self.keepalive_at(options), self.expires_at];
        self.proxy_closes_at.or(timers.into_iter().flatten().min()).filter(|_| self.state != State::Closed)
    }

    fn keepalive_at(&self, options: &Options) -> Option<Nanos> {
        let idle = options.keepalive && self.state == State::Established && self.sender.retransmit_at.is_none();
        let probing = options.keepalive_interval * u64::from(self.keepalive_probes);
        (idle && !self.is_orphan).then(|| self.last_heard + options.keepalive_idle + probing)
    }

    /// Handles expired timers, and sends what is due.
    pub(super) fn transmit(&mut self, now: Nanos, options: &Options, send: &mut dyn FnMut(Segment)) {
        let is_due = |timer: Option<Nanos>| timer.is_some_and(|at| at <= now);
        if self.state != State::Closed && is_due(self.proxy_closes_at) {
            self.close_by_proxy(now);
        }
        if self.state == State::Closed || self.proxy_closes_at.is_some() {
            return;
        }
        self.start_fin_timer(now, options);
        if self.must_reset {
            self.state = State::Closed;
            return send(self.segment(Flag::Reset, options));
        }
        if is_due(self.expires_at) {
            return self.state = State::Closed;
        }
        let timed_out = is_due(self.sender.retransmit_at);
        if timed_out && !self.on_timeout(now, options) {
            return self.fail(ETIMEDOUT);
        }
        if self.is_connecting() {
            if self.sender.retransmit_at.is_none() {
                send(self.segment(if self.state == State::SynSent { Flag::Syn } else { Flag::SynAck }, options));
                self.start_timer(now);
            }
            return;
        }
        // The retransmission timer also limits how long a cork holds data back.
        let corked = (options.cork || self.sender.more) && !timed_out;
        let sent = self.send_data(now, corked, options, send);
        if is_due(self.keepalive_at(options)) {
            if self.keepalive_probes >= options.keepalive_count {
                return self.fail(ETIMEDOUT);
            }
            self.keepalive_probes += 1;
            send(self.segment(Flag::Probe, options));
        }
        let window_opened = self.window_end(options) >= self.receiver.advertised + options.receive_buffer as u64 / 2;
        if timed_out && !sent {
            send(self.segment(Flag::Probe, options));
        } else if is_due(self.receiver.ack_at) || window_opened {
            send(self.segment(Flag::Ack, options));
        }
        if self.is_fin_acked() {
            if self.receiver.is_complete() {
                self.state = State::Closed;
            }
        } else if self.sender.fin.is_some() || !self.sender.buffer.is_empty() {
            self.start_timer(now);
        }
    }

    /// Prepares a retransmission. Returns `false` if it is time to give up.
    fn on_timeout(&mut self, now: Nanos, options: &Options) -> bool {
        let default = if self.is_connecting() { options.connect_timeout } else { self.stall_timeout() };
        let sender = &mut self.sender;
        (sender.next, sender.congestion_window, sender.timed) = (sender.acked, 2 * MSS, None);
        (sender.retransmit_at, sender.retries) = (None, sender.retries + 1);
        now - sender.stalled_since < options.user_timeout.unwrap_or(default)
    }

    fn retransmission_timeout(&self) -> Nanos {
        let base = if self.is_connecting() { SECOND } else { MIN_RTO.max(2 * self.sender.round_trip + ACK_DELAY) };
        (base << self.sender.retries.min(8)).min(MAX_RTO.max(base))
    }

    fn start_timer(&mut self, now: Nanos) {
        let (timeout, sender) = (self.retransmission_timeout(), &mut self.sender);
        if sender.retransmit_at.is_none() {
            sender.retransmit_at = Some(now + timeout);
            if sender.retries == 0 {
                sender.stalled_since = now;
            }
        }
    }

    /// Sends as much as the windows allow. Returns whether that was anything.
    fn send_data(&mut self, now: Nanos, corked: bool, options: &Options, send: &mut dyn FnMut(Segment)) -> bool {
        let (start, size) = (self.sender.next, segment_size(options));
        loop {
            let sender = &self.sender;
            let limit = sender.acked + sender.congestion_window.min(sender.buffer.len() as u64);
            let len = limit.min(sender.window_end).saturating_sub(sender.next).min(size);
            let fin = sender.fin == Some(sender.next + len);
            if !fin && (len == 0 || (corked && len < size && sender.next == sender.highest)) {
                return sender.next > start;
            }
            let data = copy(&sender.buffer, (sender.next - sender.acked) as usize, len as usize);
            send(Segment { data, ..self.segment(if fin { Flag::Fin } else { Flag::Ack }, options) });
            let was_writable = self.is_writable(options);
            let Connection { sender, counters, .. } = self;
            (counters.last_sent, counters.bytes_sent) = (now, counters.bytes_sent + len);
            counters.retransmitted += u64::from(sender.next < sender.highest);
            sender.next += len + u64::from(fin);
            if sender.next > sender.highest {
                sender.highest = sender.next;
                sender.timed.get_or_insert((sender.next, now)); // Karn: retransmissions are not timed.
            }
            self.edges.write += u64::from(!was_writable && self.is_writable(options));
        }
    }

    fn window_end(&self, options: &Options) -> u64 {
        let consumed = self.receiver.next - self.receiver.buffer.len() as u64;
        self.receiver.advertised.max(consumed + options.receive_buffer as u64)
    }

    /// Returns a segment without data. It acknowledges everything that has arrived.
    fn segment(&mut self, flag: Flag, options: &Options) -> Segment {
        let (window_end, receiver) = (self.window_end(options), &mut self.receiver);
        (receiver.advertised, receiver.acked, receiver.ack_at) = (window_end, receiver.next, None);
        let ack = receiver.next + u64::from(receiver.is_complete());
        let mark = self.sender.mark.filter(|&mark| mark >= self.sender.next);
        self.counters.segments_out += 1;
        Segment { flag, connection: self.id, seq: self.sender.next, ack, window_end, mark, data: Vec::new() }
    }
}
