//! The routing netlink socket, which lists interfaces, addresses and routes.

use std::collections::VecDeque;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use super::abi::{
    EAGAIN, EINVAL, ENETUNREACH, ENOBUFS, ENODEV, ENOENT, EOPNOTSUPP, EPERM, Edges, Events, IN, OUT, Result, when,
};
use super::network::interface::{Interface, LOOPBACK, ipv6_of, machine_of};
use super::options::Options;
use super::socket::DATAGRAM_OVERHEAD;
use super::socket::message::{Address, Incoming};

const SOCK_DIAG: i32 = 4;
const HEADER_LEN: usize = 16;
const ERROR: u16 = 2;
const DONE: u16 = 3;
const GET_LINK: u16 = 18;
const GET_ADDRESS: u16 = 22;
const GET_ROUTE: u16 = 26;
const MULTIPART: u16 = 2;
const ACKNOWLEDGE: u16 = 4;
const CAPPED: u16 = 0x100;
const DUMP: u16 = 0x300;
const AF_INET: u8 = 2;
const AF_INET6: u8 = 10;
const SCOPE_LINK: u8 = 253;
const SCOPE_HOST: u8 = 254;

#[derive(Clone, Debug)]
pub(crate) struct Netlink {
    interfaces: [Interface; 2],
    pub(crate) port: u32,
    pub(crate) kind: i32,
    pub(crate) protocol: i32,
    pub(super) options: Options,
    responses: VecDeque<Vec<u8>>,
    pub(super) edges: Edges,
}

fn attribute(kind: u16, value: &[u8]) -> Vec<u8> {
    let mut bytes = [&(value.len() as u16 + 4).to_le_bytes(), &kind.to_le_bytes(), value].concat();
    bytes.resize(bytes.len().next_multiple_of(4), 0);
    bytes
}

fn find_attribute(mut attributes: &[u8], wanted: u16) -> Option<&[u8]> {
    loop {
        let &[low, high, kind @ ..] = attributes.first_chunk::<4>()?;
        let len = usize::from(u16::from_le_bytes([low, high]));
        let value = attributes.get(4..len)?;
        if kind == wanted.to_le_bytes() {
            return Some(value);
        }
        attributes = attributes.get(len.next_multiple_of(4)..)?;
    }
}

fn family_and_octets(ip: IpAddr) -> (u8, Vec<u8>) {
    match ip {
        IpAddr::V4(ip) => (AF_INET, ip.octets().to_vec()),
        IpAddr::V6(ip) => (AF_INET6, ip.octets().to_vec()),
    }
}

fn link(interface: &Interface) -> Vec<u8> {
    let Interface { index, hardware, flags, name, mac, mtu, .. } = *interface;
    let (state, broadcast) = if index == LOOPBACK { (0, 0) } else { (6, 0xff) };
    [
        [u32::from(hardware) << 16, index, flags, 0].map(u32::to_le_bytes).concat(),
        attribute(3, format!("{name}\0").as_bytes()), // IFLA_IFNAME
        attribute(13, &1000_u32.to_le_bytes()),       // IFLA_TXQLEN
        attribute(16, &[state]),                      // IFLA_OPERSTATE
        attribute(4, &mtu.to_le_bytes()),             // IFLA_MTU
        attribute(1, &mac),                           // IFLA_ADDRESS
        attribute(2, &[broadcast; 6]),                // IFLA_BROADCAST
    ]
    .concat()
}

fn address(interface: &Interface, ip: IpAddr, prefix: u8) -> Vec<u8> {
    let ((family, octets), permanent) = (family_and_octets(ip), 0x80);
    let scope = if ip.is_loopback() { SCOPE_HOST } else { 0 };
    let mut body = [[family, prefix, permanent, scope], interface.index.to_le_bytes()].concat();
    body.extend(attribute(1, &octets)); // IFA_ADDRESS
    if ip.is_ipv4() {
        body.extend(attribute(2, &octets)); // IFA_LOCAL
        if !ip.is_loopback() {
            body.extend(attribute(4, &interface.broadcast().octets())); // IFA_BROADCAST
        }
        body.extend(attribute(3, format!("{}\0", interface.name).as_bytes())); // IFA_LABEL
    }
    body
}

fn route(interface: &Interface, to: IpAddr, prefix: u8) -> Vec<u8> {
    let ((family, octets), main_table) = (family_and_octets(to), 254);
    let is_remote = matches!(to, IpAddr::V4(to) if to & interface.netmask() != interface.ipv4 & interface.netmask());
    let gateway = interface.gateway.filter(|_| is_remote);
    let origin = if gateway.is_some() { 3 } else { 2 }; // RTPROT_BOOT or RTPROT_KERNEL
    let scope = if to.is_ipv4() && gateway.is_none() { SCOPE_LINK } else { 0 };
    let source = if to.is_ipv4() { Some(interface.ipv4.into()) } else { interface.ipv6.map(IpAddr::V6) };
    let kind = if interface.index == LOOPBACK { 2 } else { 1 }; // RTN_LOCAL or RTN_UNICAST
    let mut body = vec![family, prefix, 0, 0, main_table, origin, scope, kind, 0, 0, 0, 0];
    if prefix > 0 {
        body.extend(attribute(1, &octets)); // RTA_DST
    }
    if let Some(gateway) = gateway {
        body.extend(attribute(5, &gateway.octets())); // RTA_GATEWAY
    }
    if let Some(source) = source.filter(|_| prefix > 0 || gateway.is_none()) {
        body.extend(attribute(7, &family_and_octets(source).1)); // RTA_PREFSRC
    }
    body.extend(attribute(4, &interface.index.to_le_bytes())); // RTA_OIF
    body
}

impl Netlink {
    pub(crate) fn new(interfaces: [Interface; 2], kind: i32, protocol: i32, port: u32) -> Netlink {
        Netlink {
            interfaces,
            port,
            kind,
            protocol,
            options: Options::new(),
            responses: VecDeque::new(),
            edges: Edges::default(),
        }
    }

    /// All lists but those of links, addresses and routes are empty.
    fn list(&self, kind: u16, family: Option<u8>) -> Vec<Vec<u8>> {
        let all @ [_, ethernet] = &self.interfaces;
        let mut list = match kind {
            GET_LINK => return all.iter().map(link).collect(),
            GET_ADDRESS => {
                let ipv4 = all.iter().map(|one| address(one, one.ipv4.into(), one.ipv4_prefix));
                ipv4.chain(all.iter().filter_map(|one| Some(address(one, one.ipv6?.into(), one.ipv6_prefix)))).collect()
            }
            GET_ROUTE => {
                let ipv4 = [(Ipv4Addr::UNSPECIFIED, 0), (ethernet.ipv4 & ethernet.netmask(), ethernet.ipv4_prefix)];
                let ipv6 =
                    ethernet.ipv6.map(|ip| route(ethernet, ethernet.ipv6_network(ip).into(), ethernet.ipv6_prefix));
                ipv4.into_iter().map(|(to, prefix)| route(ethernet, to.into(), prefix)).chain(ipv6).collect()
            }
            _ => Vec::new(),
        };
        list.retain(|body| !matches!(family, Some(family @ (AF_INET | AF_INET6)) if family != body[0]));
        list
    }

    /// Looks up one link by index or name, or the route to one address.
    fn get(&self, kind: u16, request: &[u8]) -> Result<Vec<u8>> {
        let all @ [loopback, ethernet] = &self.interfaces;
        match kind {
            GET_LINK => {
                let (fixed, attributes) = request.split_at_checked(16).ok_or(EINVAL)?;
                let name = find_attribute(attributes, 3).unwrap_or_default();
                let is_meant = |one: &&Interface| fixed[4..8] == one.index.to_le_bytes() || one.has_name(name);
                all.iter().find(is_meant).map(link).ok_or(ENODEV)
            }
            GET_ROUTE => {
                let octets = request.get(12..).and_then(|attributes| find_attribute(attributes, 1)).ok_or(EINVAL)?;
                let (to, prefix): (IpAddr, _) = match octets.first_chunk::<16>() {
                    Some(&octets) => (Ipv6Addr::from(octets).into(), 128),
                    None => ((*octets.first_chunk::<4>().ok_or(EINVAL)?).into(), 32),
                };
                let network = ethernet.ipv6.map(|ip| ethernet.ipv6_network(ip));
                let is_on_link = matches!(to, IpAddr::V6(ip) if Some(ethernet.ipv6_network(ip)) == network);
                match machine_of(to) {
                    _ if to.is_loopback() => Ok(route(loopback, to, prefix)),
                    _ if to.is_ipv6() && network.is_none() => Err(ENETUNREACH),
                    machine if machine == Some(ethernet.ipv4) || ethernet.ipv6.is_some_and(|own| to == own) => {
                        Ok(route(&Interface { index: LOOPBACK, ..*ethernet }, to, prefix))
                    }
                    None if !is_on_link || network == Some(ipv6_of(Ipv4Addr::UNSPECIFIED)) => Err(ENETUNREACH),
                    _ => Ok(route(ethernet, to, prefix)),
                }
            }
            _ => Err(EOPNOTSUPP),
        }
    }

    fn respond(&self, header: &[u8; HEADER_LEN], request: &[u8]) -> [Vec<u8>; 2] {
        let [kind, flags] = [4, 6].map(|offset| u16::from_le_bytes([header[offset], header[offset + 1]]));
        let message = |kind: u16, flags: u16, body: &[u8]| {
            let len = ((body.len() + HEADER_LEN) as u32).to_le_bytes();
            [&len[..], &kind.to_le_bytes(), &flags.to_le_bytes(), &header[8..12], &self.port.to_le_bytes(), body]
                .concat()
        };
        let status = |errno: i32| message(ERROR, CAPPED, &[&(-errno).to_le_bytes()[..], header].concat());
        let acknowledgment = if flags & ACKNOWLEDGE != 0 { status(0) } else { Vec::new() };
        // From 16 on, each object has four types: new, delete, get and set. A response is a "new".
        match kind {
            ..16 => [Vec::new(), acknowledgment],
            // As in a kernel without the diagnostic modules. Programs then read `/proc/net`.
            _ if self.protocol == SOCK_DIAG => [Vec::new(), status(ENOENT.0)],
            _ if kind % 4 != 2 => [Vec::new(), status(EPERM.0)],
            _ if flags & DUMP != 0 => {
                let list = self.list(kind, request.first().copied());
                [
                    list.iter().flat_map(|body| message(kind - 2, MULTIPART, body)).collect(),
                    message(DONE, MULTIPART, &[0; 4]),
                ]
            }
            _ => match self.get(kind, request) {
                Ok(body) => [message(kind - 2, 0, &body), acknowledgment],
                Err(errno) => [Vec::new(), status(errno.0)],
            },
        }
    }

    /// Responds to each request, up to the first malformed one.
    pub(super) fn write(&mut self, bytes: &[u8]) -> Result<usize> {
        let mut rest = bytes;
        while let Some(header @ &[a, b, c, d, ..]) = rest.first_chunk::<HEADER_LEN>() {
            let len = u32::from_le_bytes([a, b, c, d]) as usize;
            let Some(request) = rest.get(HEADER_LEN..len) else { break };
            if self.responses.len() > self.options.receive_buffer / DATAGRAM_OVERHEAD {
                return Err(ENOBUFS);
            }
            self.responses.extend(self.respond(header, request).into_iter().filter(|response| !response.is_empty()));
            self.edges.read += 1;
            rest = rest.get(len.next_multiple_of(4)..).unwrap_or_default();
        }
        Ok(bytes.len())
    }

    pub(super) fn read(&mut self, max: usize, peek: bool) -> Result<Incoming> {
        let next = if peek { self.responses.front().cloned() } else { self.responses.pop_front() };
        Ok(Incoming { from: Some(Address::Netlink(0)), ..next.ok_or(EAGAIN)?.into() }.truncate(max))
    }

    pub(super) fn poll(&self) -> Events {
        OUT | when(!self.responses.is_empty(), IN)
    }
}
