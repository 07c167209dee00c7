//! Tracks the TCP connections between machines from the segments that they send.

use std::collections::BTreeMap;

use shaketable_guest::{Flow, SegmentKind};
use shaketable_sim::base::id::NodeId;
use shaketable_sim::faults::hosted::applications::ApplicationFault;

use crate::machine::traffic::Conversation;

#[derive(Clone, Copy)]
pub(crate) struct Connection {
    /// The direction from the server to the client.
    pub(crate) flow: Flow,
    pub(crate) client: NodeId,
    pub(crate) server: NodeId,
}

impl Connection {
    fn peer_of(&self, node: NodeId) -> Option<NodeId> {
        if node == self.client { Some(self.server) } else { (node == self.server).then_some(self.client) }
    }
}

#[derive(Default)]
struct Progress {
    /// Orders the connections by age. Ports would change with every removed fault.
    serial: u64,
    is_established: bool,
    client_has_closed: bool,
    server_has_closed: bool,
    /// The end of the server's data. Anything before it is a retransmission.
    sent: u64,
    /// How much the server had received when it last sent new data.
    answered: u64,
    conversation: Conversation,
}

/// An open connection that a segment belongs to.
pub(super) struct Found<'a> {
    pub(super) connection: Connection,
    pub(super) serial: u64,
    pub(super) is_from_server: bool,
    pub(super) conversation: &'a mut Conversation,
}

#[derive(Default)]
pub(super) struct Connections {
    open: BTreeMap<Flow, (Connection, Progress)>,
    accepted: u64,
}

impl Connections {
    /// Notes a segment. Returns its connection if it starts a response, which is the server's first
    /// data after data from the client.
    pub(super) fn observe(&mut self, from: NodeId, to: NodeId, flow: Flow, kind: SegmentKind) -> Option<Connection> {
        if kind == SegmentKind::Accept {
            self.accepted += 1;
            let progress = Progress { serial: self.accepted, ..Progress::default() };
            self.open.entry(flow).or_insert((Connection { flow, client: to, server: from }, progress));
        }
        let is_from_server = self.open.contains_key(&flow);
        let key = if is_from_server { flow } else { flow.reversed() };
        let (connection, progress) = self.open.get_mut(&key)?;
        let mut response = None;
        match kind {
            SegmentKind::Transfer { sent, received, is_last } if is_from_server => {
                if sent > progress.sent && !progress.server_has_closed {
                    response = (received > progress.answered).then_some(*connection);
                    progress.sent = sent;
                    progress.answered = received;
                }
                progress.server_has_closed |= is_last;
            }
            SegmentKind::Transfer { is_last, .. } => {
                progress.is_established = true;
                progress.client_has_closed |= is_last;
            }
            SegmentKind::Open | SegmentKind::Accept | SegmentKind::Reset => {}
        }
        if kind == SegmentKind::Reset || (progress.client_has_closed && progress.server_has_closed) {
            self.open.remove(&key);
        }
        response
    }

    pub(super) fn find(&mut self, flow: Flow) -> Option<Found<'_>> {
        let is_from_server = self.open.contains_key(&flow);
        let (connection, progress) = self.open.get_mut(&if is_from_server { flow } else { flow.reversed() })?;
        let Progress { serial, conversation, .. } = progress;
        Some(Found { connection: *connection, serial: *serial, is_from_server, conversation })
    }

    /// Returns the established connections of a node that a fault selects.
    pub(super) fn select(&self, node: NodeId, fault: &ApplicationFault) -> Vec<Connection> {
        let mut by_age = BTreeMap::new();
        for (connection, progress) in self.open.values() {
            let is_eligible = connection.peer_of(node).is_some_and(|peer| fault.peers.contains(&peer));
            if is_eligible && progress.is_established && !progress.server_has_closed {
                by_age.insert(progress.serial, *connection);
            }
        }
        let all: Vec<Connection> = by_age.into_values().collect();
        match fault.seed.and_then(|seed| seed.checked_rem(all.len() as u64)) {
            Some(index) => vec![all[index as usize]],
            None => all,
        }
    }

    pub(super) fn remove(&mut self, connection: Connection) {
        self.open.remove(&connection.flow);
    }

    /// Forgets the connections of a machine, and returns them.
    pub(super) fn remove_all(&mut self, machine: NodeId) -> Vec<Connection> {
        let own = self.open.extract_if(.., |_, (connection, _)| connection.peer_of(machine).is_some());
        own.map(|(_, (connection, _))| connection).collect()
    }
}
