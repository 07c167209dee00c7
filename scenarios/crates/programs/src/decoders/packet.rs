//! A packet as a trace has it: `{"packet":"tcp 40362>6379 ACK seq 1 ack 5 len 6","data":"PING.."}`.
//!
//! `data` has a dot for each byte that is not printable ASCII. `dots` has the bytes of all dots in
//! Base64. If it is absent, each pair of dots is CR LF, counting from the end of a run of dots.
//! That is exact for most text protocols, and the best guess for traces from before `dots`.
//!
//! A trace without payloads has their lengths in `omitted` instead.

use base64::Engine;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use serde_json::Value;

/// Positions from here on are not real, and sums of them could overflow.
const MAX_POSITION: u64 = 1 << 60;

/// No segment or datagram is longer.
const MAX_PAYLOAD: u64 = 1 << 16;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Kind {
    Syn,
    SynAck,
    Ack,
    Probe,
    Fin,
    Reset,
    Datagram,
    Unreachable,
}

pub(super) struct Packet {
    pub(super) kind: Kind,
    pub(super) from: u16,
    pub(super) to: u16,
    /// The position of the payload in its direction of the stream, from 0.
    pub(super) seq: u64,
    pub(super) payload: Vec<u8>,
}

impl Packet {
    /// Returns `None` for anything but TCP and UDP.
    pub(super) fn read(body: &Value) -> Option<Packet> {
        let words: Vec<&str> = body["packet"].as_str()?.split(' ').take(5).collect();
        let (kind, seq) = match words[..] {
            ["udp" | "udp6", _, "unreachable"] => (Kind::Unreachable, 0),
            ["udp" | "udp6", _, "len", _] => (Kind::Datagram, 0),
            ["tcp" | "tcp6", _, flag, "seq", seq] => {
                (flag_of(flag)?, seq.parse().ok().filter(|it| *it < MAX_POSITION)?)
            }
            _ => return None,
        };
        let (from, to) = words[1].split_once('>')?;
        let dots = body["dots"].as_str().and_then(|dots| STANDARD_NO_PAD.decode(dots).ok());
        let payload = match body["omitted"].as_u64() {
            // No decoder recognizes zeros, and the positions in the stream stay right.
            Some(length) => vec![0; length.min(MAX_PAYLOAD) as usize],
            None => restored(body["data"].as_str().unwrap_or_default(), dots.as_deref()),
        };
        Some(Packet { kind, from: from.parse().ok()?, to: to.parse().ok()?, seq, payload })
    }

    pub(super) fn is_udp(&self) -> bool {
        matches!(self.kind, Kind::Datagram | Kind::Unreachable)
    }
}

fn flag_of(word: &str) -> Option<Kind> {
    Some(match word {
        "SYN" => Kind::Syn,
        "SYNACK" => Kind::SynAck,
        "ACK" => Kind::Ack,
        "PROBE" => Kind::Probe,
        "FIN" => Kind::Fin,
        "RESET" => Kind::Reset,
        _ => return None,
    })
}

fn restored(data: &str, dots: Option<&[u8]>) -> Vec<u8> {
    let mut bytes = data.as_bytes().to_vec();
    match dots {
        Some(dots) => bytes.iter_mut().filter(|byte| **byte == b'.').zip(dots).for_each(|(byte, real)| *byte = *real),
        None => {
            for end in (2..=bytes.len()).rev() {
                if bytes[end - 2..end] == *b".." {
                    bytes[end - 2..end].copy_from_slice(b"\r\n");
                }
            }
        }
    }
    bytes
}

/// A payload with one character for each byte. Its size is part of every run's behaviour.
pub(crate) fn dotted(payload: &[u8]) -> String {
    payload.iter().map(|&byte| if byte == b' ' || byte.is_ascii_graphic() { char::from(byte) } else { '.' }).collect()
}

/// Sets the fields of a packet's body from which a reader restores this payload.
pub(crate) fn write_payload(body: &mut Value, payload: &[u8]) {
    let Some(fields) = body.as_object_mut().filter(|_| !payload.is_empty()) else { return };
    let data = dotted(payload);
    let dots: Vec<u8> = data.bytes().zip(payload).filter(|(shown, _)| *shown == b'.').map(|(_, real)| *real).collect();
    let is_exact = restored(&data, None) == payload;
    fields.insert("data".to_owned(), data.into());
    if !is_exact {
        fields.insert("dots".to_owned(), STANDARD_NO_PAD.encode(dots).into());
    }
}

/// Replaces the payload in a packet's body by its length.
pub(crate) fn omit_payload(body: &mut Value) {
    let Some(fields) = body.as_object_mut().filter(|fields| fields.contains_key("packet")) else { return };
    fields.shift_remove("dots");
    if let Some(Value::String(data)) = fields.shift_remove("data") {
        fields.insert("omitted".to_owned(), data.len().into());
    }
}
