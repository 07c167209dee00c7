//! The name server of a machine (RFC 1035). It knows the cluster's names and `localhost`.

use std::collections::BTreeSet;
use std::net::Ipv4Addr;

use super::interface::ipv6_of;
use crate::network::NetworkOptions;

pub(super) const PORT: u16 = 53;

const HEADER_LEN: usize = 12;
/// The limit on a response without EDNS. Further addresses are omitted, because there is no TCP.
const MAX_RESPONSE: usize = 512;
const A: u16 = 1;
const PTR: u16 = 12;
const MX: u16 = 15;
const AAAA: u16 = 28;
const ANY: u16 = 255;
const INTERNET: u16 = 1;
const FORMAT_ERROR: u8 = 1;
pub(super) const SERVER_FAILURE: u8 = 2;
pub(super) const NAME_ERROR: u8 = 3;
const NOT_IMPLEMENTED: u8 = 4;
const TTL_SECONDS: u32 = 600;

fn encode(name: &str) -> Vec<u8> {
    name.split('.').chain([""]).flat_map(|label| [&[label.len() as u8], label.as_bytes()].concat()).collect()
}

/// Returns the name, type and class that follow the header.
fn question(body: &[u8]) -> Option<&[u8]> {
    let mut end = 0;
    loop {
        match *body.get(end).filter(|_| end < 255)? {
            0 => return body.get(..end + 5),
            len @ ..64 => end += 1 + usize::from(len),
            _ => return None,
        }
    }
}

/// Returns the type and data of each record of a name. An address has only its first name.
fn records(wanted: &[u8], hosts: &[(String, Ipv4Addr)], options: &NetworkOptions) -> Vec<(u16, Vec<u8>)> {
    let is = |name: &str| name.len() + 2 == wanted.len() && encode(name).eq_ignore_ascii_case(wanted);
    let hosts = hosts.iter().map(|(name, ip)| (name.as_str(), *ip));
    let is_reverse = wanted.to_ascii_lowercase().ends_with(&encode("arpa"));
    let is_address = |ip: Ipv4Addr| {
        let reversed = Ipv4Addr::from_bits(ip.to_bits().swap_bytes());
        let ipv6 = options.static_ipv6_of(ip).unwrap_or_else(|| ipv6_of(ip));
        let nibbles: String = format!("{:032x}", ipv6.to_bits()).chars().rev().flat_map(|one| [one, '.']).collect();
        is(&format!("{reversed}.in-addr.arpa")) || is(&format!("{nibbles}ip6.arpa"))
    };
    let mut all = Vec::new();
    for (name, ip) in hosts.chain([("localhost", Ipv4Addr::LOCALHOST)]) {
        if is_reverse && is_address(ip) {
            all.push((PTR, encode(name)));
        } else if is(name) {
            all.push((A, ip.octets().to_vec()));
            all.extend(options.static_ipv6_of(ip).map(|ipv6| (AAAA, ipv6.octets().to_vec())));
        }
    }
    let mut seen = BTreeSet::new();
    all.retain(|(kind, data)| seen.insert((*kind != PTR).then(|| data.clone())));
    all
}

/// Returns the addresses of the name in a query, whichever type of record it asks for.
pub(super) fn addresses(query: &[u8], hosts: &[(String, Ipv4Addr)]) -> Vec<Ipv4Addr> {
    let Some(question) = query.get(HEADER_LEN..).and_then(question) else { return Vec::new() };
    let wanted = &question[..question.len() - 4];
    hosts.iter().filter(|(name, _)| encode(name).eq_ignore_ascii_case(wanted)).map(|(_, ip)| *ip).collect()
}

/// Returns a response with an error code and no records.
pub(super) fn fail(query: &[u8], code: u8) -> Option<Vec<u8>> {
    let mut response = respond(query, &[], &NetworkOptions::default(), 0)?;
    response[3] = (response[3] & 0xf0) | code;
    Some(response)
}

pub(super) fn is_name_error(response: &[u8]) -> bool {
    response[3] & 0xf == NAME_ERROR
}

/// Returns the response to a datagram, if that is a query. `rotation` selects the first record.
pub(super) fn respond(
    query: &[u8],
    hosts: &[(String, Ipv4Addr)],
    options: &NetworkOptions,
    rotation: usize,
) -> Option<Vec<u8>> {
    let (header, body) = query.split_first_chunk::<HEADER_LEN>().filter(|(header, _)| header[2] & 0x80 == 0)?;
    let response = |code: u8, question: &[u8], answers: &[Vec<u8>]| {
        // An authoritative response, with the query's opcode and RD bit, and recursion available.
        let flags = [0x84 | (header[2] & 0x79), 0x80 | code];
        let counts = [0, u8::from(!question.is_empty()), 0, answers.len() as u8, 0, 0, 0, 0];
        Some([&header[..2], &flags, &counts, question, &answers.concat()].concat())
    };
    let Some(question) = question(body).filter(|_| header[4..6] == [0, 1]) else {
        return response(FORMAT_ERROR, &[], &[]);
    };
    let (name, &[high, low, class @ ..]) = question.split_last_chunk::<4>()?;
    if header[2] & 0x78 != 0 || class != INTERNET.to_be_bytes() {
        return response(NOT_IMPLEMENTED, question, &[]);
    }
    let answer = |(kind, data): &(u16, Vec<u8>)| {
        // The name is a pointer to that of the question.
        let start = [0xc000 | HEADER_LEN as u16, *kind, INTERNET].map(u16::to_be_bytes).concat();
        [&start[..], &TTL_SECONDS.to_be_bytes(), &(data.len() as u16).to_be_bytes(), data].concat()
    };
    let asked = u16::from_be_bytes([high, low]);
    // Docker passes all other types to the next server, even for the name of a container.
    let is_known_type = options.bridge.is_none() || [A, AAAA, MX, PTR].contains(&asked);
    let mut records = if is_known_type { records(name, hosts, options) } else { Vec::new() };
    let first = rotation.checked_rem(records.len()).unwrap_or(0);
    records.rotate_left(first);
    let wanted = records.iter().filter(|(kind, _)| [*kind, ANY].contains(&asked));
    let mut len = HEADER_LEN + question.len();
    let fits = |answer: &Vec<u8>| {
        len += answer.len();
        len <= MAX_RESPONSE
    };
    let answers: Vec<_> = wanted.map(answer).take_while(fits).collect();
    response(if records.is_empty() { NAME_ERROR } else { 0 }, question, &answers)
}

#[cfg(test)]
mod tests {
    use super::{FORMAT_ERROR, HEADER_LEN, NetworkOptions};

    fn respond(query: &[u8]) -> Option<Vec<u8>> {
        super::respond(query, &[], &NetworkOptions::default(), 0)
    }

    #[test]
    fn truncated_queries_get_an_error_and_responses_get_nothing() {
        let query = b"id\x01\0\0\x01\0\0\0\0\0\0\x09LocalHost\0\0\x01\0\x01";
        let response = respond(query).unwrap();
        assert!(response.ends_with(&[0, 4, 127, 0, 0, 1]));
        assert_eq!(respond(&response), None);
        for len in 0..query.len() {
            let code = respond(&query[..len]).map(|response| response[3] & 0xf);
            assert_eq!(code, (len >= HEADER_LEN).then_some(FORMAT_ERROR));
        }
    }
}
