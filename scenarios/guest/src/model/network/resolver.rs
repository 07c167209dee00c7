//! Passes queries to the built-in name server, and those for unknown names on to the forwarder.

use std::net::SocketAddr;

use shaketable_sim::digest::digest_of;

use super::{NAME_SERVER, Network, dns, interface_of};
use crate::model::packet::{Body, Packet};
use crate::model::socket::message::Header;

fn datagram(from: SocketAddr, to: SocketAddr, data: Vec<u8>) -> Packet {
    let header = Header { to: to.ip(), interface: interface_of(to.ip()), hops: 64, class: 0 };
    Packet::new(from, to, Body::Udp(header, data))
}

impl Network {
    fn forwarder(&self) -> Option<SocketAddr> {
        Some(SocketAddr::new(self.options.forwarder?.into(), dns::PORT))
    }

    pub(super) fn resolve(&mut self, client: SocketAddr, query: Vec<u8>) {
        // With a fixed step, a client that makes two lookups for each request would stay with one
        // of two replicas. The query's random id separates the seeds that share a start-up.
        let rotation = if self.options.rotates_answers { digest_of(&(self.next_number(), &query)) >> 32 } else { 0 };
        let Some(response) = dns::respond(&query, &self.hosts, rotation as usize) else { return };
        match self.forwarder().filter(|_| dns::is_name_error(&response)) {
            Some(server) => {
                self.forwarded.insert(client.port(), client);
                self.outgoing.push_back(datagram(SocketAddr::new(self.address.into(), client.port()), server, query));
            }
            None => self.answer_query(client, response),
        }
    }

    /// Returns the client that waits for a datagram, if that is a response of the forwarder.
    pub(super) fn forwarded_client(&self, from: SocketAddr, to: SocketAddr) -> Option<SocketAddr> {
        let client = self.forwarded.get(&to.port()).filter(|_| self.forwarder() == Some(from))?;
        self.receiver(true, SocketAddr::new(NAME_SERVER.into(), dns::PORT), *client).map(|_| *client)
    }

    pub(super) fn answer_query(&mut self, client: SocketAddr, response: Vec<u8>) {
        self.outgoing.push_back(datagram(SocketAddr::new(NAME_SERVER.into(), dns::PORT), client, response));
    }
}
