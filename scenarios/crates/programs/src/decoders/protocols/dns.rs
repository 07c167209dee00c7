//! DNS (RFC 1035), in datagrams or in a stream. The id of a query pairs it with its response.

use std::net::{Ipv4Addr, Ipv6Addr};

use simple_dns::rdata::RData;
use simple_dns::{Packet, PacketFlag, QTYPE, RCODE};

use super::{Message, Output, Role, Step, number};
use crate::decoders::preview::{self, MAX_TEXT};

/// Maximum number of records in a label.
const RECORDS: usize = 4;

/// Decodes a standard query with one question, or its response.
pub(in crate::decoders) fn message(bytes: &[u8]) -> Option<Message> {
    let [_, _, 0..8 | 0x80..0x88, _, 0, 1, ..] = bytes else { return None };
    let packet = Packet::parse(bytes).ok()?;
    let question = packet.questions.first()?;
    let (role, text) = match packet.rcode() {
        _ if !packet.has_flags(PacketFlag::RESPONSE) => match question.qtype {
            QTYPE::TYPE(kind) => (Role::Request, format!("DNS {kind:?} {}", question.qname)),
            other => (Role::Request, format!("DNS {other:?} {}", question.qname)),
        },
        RCODE::NoError if packet.answers.is_empty() => (Role::Response, "no records".to_owned()),
        RCODE::NoError => {
            let records = packet.answers.iter().take(RECORDS).map(|answer| record(&answer.rdata));
            (Role::Response, records.collect::<Vec<_>>().join(", "))
        }
        RCODE::NameError => (Role::Response, "NXDOMAIN".to_owned()),
        RCODE::ServerFailure => (Role::Response, "SERVFAIL".to_owned()),
        other => (Role::Response, format!("{other:?}")),
    };
    let is_error = role == Role::Response && packet.rcode() != RCODE::NoError;
    Some(Message { is_error, ..Message::new(role, packet.id().into(), preview::text(text.as_bytes(), MAX_TEXT)) })
}

fn record(data: &RData<'_>) -> String {
    match data {
        RData::A(record) => Ipv4Addr::from(record.address).to_string(),
        RData::AAAA(record) => Ipv6Addr::from(record.address).to_string(),
        RData::CNAME(name) => name.0.to_string(),
        RData::PTR(name) => name.0.to_string(),
        RData::SRV(service) => format!("{}:{}", service.target, service.port),
        other => format!("{:?} record", other.type_code()),
    }
}

/// In a stream, each message follows its length.
fn framed(input: &[u8]) -> Option<&[u8]> {
    input.get(2..2 + number(input.get(..2)?) as usize)
}

pub(super) fn detect(input: &[u8]) -> bool {
    framed(input).and_then(message).is_some_and(|message| message.role == Role::Request)
}

pub(super) fn step(input: &[u8], out: &mut Output) -> Step {
    let Some(bytes) = framed(input) else { return Step::NeedsMore };
    let Some(message) = message(bytes) else { return Step::Invalid };
    out.messages.push(message);
    Step::Took(2 + bytes.len() as u64)
}
