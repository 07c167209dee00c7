//! Passes queries to the built-in name server, and those for unknown names on to the forwarder.

use std::collections::{BTreeSet, VecDeque};
use std::mem;
use std::net::{Ipv4Addr, SocketAddr};

use shaketable_sim::base::digest::digest_of;
use shaketable_sim::faults::hosted::applications::DnsError;

use super::{NAME_SERVER, Network, dns, interface_of};
use crate::model::packet::{Body, Packet};
use crate::model::socket::message::Header;
use crate::network::Addressing;

/// The resolvers of older queries have most likely given up.
const MAX_UNANSWERED: usize = 256;

/// The state of the fault `fail-dns`.
#[derive(Clone, Debug, Default)]
pub(super) struct Outage {
    error: Option<DnsError>,
    /// These are answered when the fault ends, because a resolver's timeout of 5 s could use up the
    /// time for recovery.
    unanswered: VecDeque<(SocketAddr, Vec<u8>)>,
    /// The machines whose lookups have failed, until that is reported.
    failed: BTreeSet<Ipv4Addr>,
}

fn datagram(from: SocketAddr, to: SocketAddr, data: Vec<u8>) -> Packet {
    let header = Header { to: to.ip(), interface: interface_of(to.ip()), hops: 64, class: 0 };
    Packet::new(from, to, Body::Udp(header, data))
}

impl Network {
    pub(crate) fn set_addressing(&mut self, addressing: &Addressing) {
        self.address = addressing.address;
        self.hosts.clone_from(&addressing.hosts);
        self.stopped.clone_from(&addressing.stopped);
        self.unpublished.clone_from(&addressing.unpublished);
        self.dns_outage.error = addressing.dns_error;
        for (client, query) in mem::take(&mut self.dns_outage.unanswered) {
            self.resolve(client, query);
        }
    }

    /// Forgets the queries of processes that have ended.
    pub(super) fn forget_queries(&mut self) {
        self.forwarded.clear();
        self.dns_outage.unanswered.clear();
    }

    pub(crate) fn take_failed_lookups(&mut self) -> BTreeSet<Ipv4Addr> {
        mem::take(&mut self.dns_outage.failed)
    }

    fn fail_query(&mut self, client: SocketAddr, query: Vec<u8>, error: DnsError) {
        let code = match error {
            DnsError::ServerFailure => dns::SERVER_FAILURE,
            DnsError::NoSuchName => dns::NAME_ERROR,
            DnsError::Timeout => {
                let unanswered = &mut self.dns_outage.unanswered;
                if unanswered.len() == MAX_UNANSWERED {
                    unanswered.pop_front();
                }
                return unanswered.push_back((client, query));
            }
        };
        if let Some(response) = dns::fail(&query, code) {
            self.answer_query(client, response);
        }
    }

    fn forwarder(&self) -> Option<SocketAddr> {
        Some(SocketAddr::new(self.options.forwarder?.into(), dns::PORT))
    }

    pub(super) fn resolve(&mut self, client: SocketAddr, query: Vec<u8>) {
        if let Some(error) = self.dns_outage.error {
            let mut others = dns::addresses(&query, &self.hosts);
            others.retain(|address| *address != self.address);
            if !others.is_empty() {
                self.dns_outage.failed.extend(others);
                return self.fail_query(client, query, error);
            }
        }
        // With a fixed step, a client that makes two lookups for each request would stay with one
        // of two replicas. The query's random id separates the seeds that share a start-up.
        let rotation = if self.options.rotates_answers { digest_of(&(self.next_number(), &query)) >> 32 } else { 0 };
        let running: Vec<_> = self.hosts.iter().filter(|(_, host)| !self.stopped.contains(host)).cloned().collect();
        let Some(response) = dns::respond(&query, &running, &self.options, rotation as usize) else { return };
        if dns::is_name_error(&response) {
            self.dns_outage.failed.extend(dns::addresses(&query, &self.hosts));
        }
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
