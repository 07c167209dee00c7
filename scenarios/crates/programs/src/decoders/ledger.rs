//! Pairs the messages of each connection, and records their delivery.

use std::collections::{BTreeMap, VecDeque};

use shaketable_text::traffic::{Exchange, Moment, Outcome, Part};

use super::Side;
use super::protocols::{Message, Role};

/// Maximum number of exchanges. Beyond it, the earliest are dropped.
const MAX_EXCHANGES: usize = 100_000;

/// The exchanges of all connections.
#[derive(Default)]
pub(super) struct Ledger {
    pub(super) exchanges: BTreeMap<u64, Exchange>,
    pub(super) omitted: usize,
    next: u64,
}

/// The unfinished exchanges of one connection, as keys of the ledger.
#[derive(Default)]
pub(super) struct Account {
    /// By the decoder's id.
    open: BTreeMap<u64, u64>,
    /// For each sender, the undelivered messages: the end, the decoder's id and the key.
    in_flight: [VecDeque<(u64, u64, u64)>; 2],
}

impl Account {
    /// Stops waiting for the delivery of the messages so far.
    pub(super) fn forget_flights(&mut self) {
        self.in_flight = Default::default();
    }
}

impl Ledger {
    fn add(&mut self, connection: usize) -> u64 {
        if self.exchanges.len() == MAX_EXCHANGES {
            self.exchanges.pop_first();
            self.omitted += 1;
        }
        self.next += 1;
        let exchange = Exchange { connection, request: None, response: None, is_error: false, ending: None };
        self.exchanges.insert(self.next, exchange);
        self.next
    }

    /// Records a message, or a longer version of one that is not complete.
    pub(super) fn sent(&mut self, account: &mut Account, connection: usize, message: &Message, now: Moment) {
        let known = account.open.get(&message.id).copied();
        let (key, sender) = match (message.role, known) {
            (Role::Request, _) => (known.unwrap_or_else(|| self.add(connection)), Side::Client),
            (Role::Response, Some(key)) => (key, Side::Server),
            (Role::Push, _) => (self.add(connection), Side::Server),
            (Role::Cancel, Some(key)) => return self.end_one(key, Outcome::Cancelled, now),
            _ => return,
        };
        let Some(exchange) = self.exchanges.get_mut(&key) else { return };
        let part = if sender == Side::Client { &mut exchange.request } else { &mut exchange.response };
        if sender == Side::Server && part.as_ref().is_some_and(|part| part.is_complete) {
            return;
        }
        let Message { is_complete, end, .. } = *message;
        let (sent, head) = part.as_ref().map_or((now, None), |part| (part.sent, part.head));
        *part = Some(Part { text: message.text.clone(), sent, delivered: None, head, is_complete, end });
        exchange.is_error |= message.is_error;
        if sender == Side::Client {
            account.open.insert(message.id, key);
        }
        account.in_flight[sender as usize].push_back((end, message.id, key));
    }

    /// Records that all bytes of a sender before `position` have arrived.
    pub(super) fn delivered(&mut self, account: &mut Account, sender: Side, position: u64, now: Moment) {
        while let Some((.., id, key)) = account.in_flight[sender as usize].pop_front_if(|(end, ..)| *end <= position) {
            self.arrive(account, sender, (id, key), position, now);
        }
    }

    /// Records that the datagram with this id has arrived. Datagrams have no order.
    pub(super) fn delivered_datagram(&mut self, account: &mut Account, sender: Side, id: u64, now: Moment) {
        account.forget_flights();
        if let Some(key) = account.open.get(&id).copied() {
            self.arrive(account, sender, (id, key), u64::MAX, now);
        }
    }

    fn arrive(&mut self, account: &mut Account, sender: Side, (id, key): (u64, u64), position: u64, now: Moment) {
        let Some(exchange) = self.exchanges.get_mut(&key) else { return };
        let part = if sender == Side::Client { &mut exchange.request } else { &mut exchange.response };
        if let Some(part) = part {
            part.head.get_or_insert(now);
            part.delivered = part.delivered.or((part.end <= position).then_some(now));
        }
        if exchange.answered().is_some() && account.open.get(&id) == Some(&key) {
            account.open.remove(&id);
        }
    }

    /// Records that the unfinished exchanges of a connection are cut short. If the server is the
    /// reason, the responses that it has sent in full can still arrive.
    pub(super) fn end(&mut self, account: &mut Account, outcome: Outcome, now: Moment) {
        for key in account.open.values() {
            let response = self.exchanges.get(key).and_then(|exchange| exchange.response.as_ref());
            if outcome != Outcome::ServerClosed || !response.is_some_and(|response| response.is_complete) {
                self.end_one(*key, outcome, now);
            }
        }
        // The next decoder has its own ids.
        if outcome == Outcome::Unknown {
            account.open.clear();
        }
    }

    fn end_one(&mut self, key: u64, outcome: Outcome, now: Moment) {
        if let Some(exchange) = self.exchanges.get_mut(&key) {
            exchange.ending.get_or_insert((outcome, now));
        }
    }

    /// Removes an exchange that turned out to be of no interest.
    pub(super) fn discard(&mut self, account: &mut Account, id: u64) {
        if let Some(key) = account.open.remove(&id) {
            self.exchanges.remove(&key);
        }
    }
}
