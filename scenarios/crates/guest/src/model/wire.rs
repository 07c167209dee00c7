//! Encodes packets as IPv4, for capture files.

use std::net::SocketAddrV4;

use shaketable_sim::base::digest::digest_of;

use super::packet::{Body, Flag, Packet, Segment};

const ICMP: u8 = 1;
const TCP: u8 = 6;
const UDP: u8 = 17;

/// IPv6 allows 20 bytes more.
const MAX_DATAGRAM: usize = 65_507;

/// Windows are announced in units of 4 bytes, so that a whole receive buffer fits.
const WINDOW_SCALE: u8 = 2;

/// The Internet checksum (RFC 1071).
pub(super) fn checksum(bytes: &[u8]) -> [u8; 2] {
    let word = |pair: &[u8]| u32::from(pair[0]) << 8 | u32::from(pair.get(1).copied().unwrap_or(0));
    let sum = bytes.chunks(2).map(word).fold(0, |sum, word| (sum + word) % 0x1_0000 + (sum + word) / 0x1_0000);
    (!(sum as u16)).to_be_bytes()
}

fn ip(from: SocketAddrV4, to: SocketAddrV4, protocol: u8, mut payload: Vec<u8>) -> Vec<u8> {
    let (addresses, len) = ([from.ip().octets(), to.ip().octets()].concat(), payload.len() as u16);
    let pseudo_header = [&addresses[..], &[0, protocol], &len.to_be_bytes()].concat();
    let (offset, covered) = match protocol {
        ICMP => (2, &[][..]),
        TCP => (16, &pseudo_header[..]),
        _ => (6, &pseudo_header[..]),
    };
    let sum = checksum(&[covered, &payload].concat());
    payload[offset..offset + 2].copy_from_slice(&sum);
    let mut header =
        [&[0x45, 0], &(len + 20).to_be_bytes()[..], &[0, 0, 0x40, 0, 64, protocol, 0, 0], &addresses].concat();
    let sum = checksum(&header);
    header[10..12].copy_from_slice(&sum);
    [header, payload].concat()
}

fn udp(from: SocketAddrV4, to: SocketAddrV4, data: &[u8]) -> Vec<u8> {
    let header = [from.port(), to.port(), data.len() as u16 + 8, 0].map(u16::to_be_bytes).concat();
    ip(from, to, UDP, [&header, data].concat())
}

fn icmp(from: SocketAddrV4, to: SocketAddrV4, data: &[u8]) -> Vec<u8> {
    let mut message = data.to_vec();
    message.resize(data.len().clamp(8, MAX_DATAGRAM + 8), 0);
    // The echo request and reply of ICMPv6 become those of ICMP.
    message[0] = match message[0] {
        128 => 8,
        129 => 0,
        other => other,
    };
    message[2..4].fill(0);
    ip(from, to, ICMP, message)
}

fn tcp(from: SocketAddrV4, to: SocketAddrV4, segment: &Segment) -> Vec<u8> {
    // The model counts from the first byte of data, and TCP from the SYN before it.
    let number = |sender: SocketAddrV4, position: u64| {
        (digest_of(&(segment.connection.client, sender.ip().to_bits(), sender.port())).wrapping_add(position)) as u32
    };
    let is_syn = matches!(segment.flag, Flag::Syn | Flag::SynAck);
    let seq = number(from, segment.seq).wrapping_sub(u32::from(is_syn || segment.flag == Flag::Probe));
    let ack = if segment.flag == Flag::Syn { 0 } else { number(to, segment.ack) };
    let flags = match segment.flag {
        Flag::Syn => 0x02,
        Flag::SynAck => 0x12,
        Flag::Ack | Flag::Probe => 0x10,
        Flag::Fin => 0x11,
        Flag::Reset => 0x14,
    };
    let (options, scale) = if is_syn { (&[1, 3, 3, WINDOW_SCALE][..], 0) } else { (&[][..], WINDOW_SCALE) };
    let window = (segment.window_end.saturating_sub(segment.ack) >> scale).min(0xffff) as u16;
    let ports = [from.port(), to.port()].map(u16::to_be_bytes).concat();
    let rest = [(5 + options.len() as u16 / 4) << 12 | flags, window, 0, 0].map(u16::to_be_bytes).concat();
    ip(from, to, TCP, [&ports, &seq.to_be_bytes()[..], &ack.to_be_bytes(), &rest, options, &segment.data].concat())
}

impl Packet {
    /// Returns the packet as it would be on a wire, starting with its IPv4 header. IPv6 and
    /// multicast appear as IPv4 between the two machines.
    pub fn to_ipv4(&self) -> Vec<u8> {
        let (from, to) = (self.from, self.to);
        match &self.body {
            Body::Tcp(segment) => tcp(from, to, segment),
            Body::Udp(_, data) => udp(from, to, &data[..data.len().min(MAX_DATAGRAM)]),
            Body::Icmp(_, data) => icmp(from, to, data),
            Body::PortUnreachable => ip(from, to, ICMP, [vec![3, 3, 0, 0, 0, 0, 0, 0], udp(to, from, &[])].concat()),
        }
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_checksum_is_that_of_the_example_in_rfc_1071() {
        assert_eq!(super::checksum(&[0x00, 0x01, 0xf2, 0x03, 0xf4, 0xf5, 0xf6, 0xf7]), (!0xddf2_u16).to_be_bytes());
    }
}
