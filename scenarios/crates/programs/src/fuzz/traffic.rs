//! Fuzz target of the decoders of traffic. An input is a conversation, which becomes a trace.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};
use shaketable_text::recording::Reader;
use shaketable_text::traffic::{Selection, requests_json};
use shaketable_text::{Style, causal_slice};

use crate::decoders::write_payload;
use crate::testing::fuzz::{Fuzz, files};

/// It separates the packets. The first byte of each says what happens to it.
const SEPARATOR: u8 = 0xf7;

const FROM_SERVER: u8 = 1;
const IS_LOST: u8 = 2;

/// The text of a message has 160 characters. The label of a dropped packet has no more.
const MAX_TEXT: usize = 160;

fn conversation(packets: &[(u8, &[u8])]) -> Vec<u8> {
    packets.iter().map(|(control, payload)| [&[*control], *payload].concat()).collect::<Vec<_>>().join(&SEPARATOR)
}

fn seeds() -> Vec<Vec<u8>> {
    let recorded = files("src/decoders/tests/recorded", ".txt").into_iter().map(|file| {
        let packet =
            |line: &[u8]| [vec![u8::from(line[0] == b'<')], STANDARD.decode(line[2..].trim_ascii()).unwrap()].concat();
        file.split_inclusive(|byte| *byte == b'\n').map(packet).collect::<Vec<_>>().join(&SEPARATOR)
    });
    let query = b"\0\x01\x01\0\0\x01\0\0\0\0\0\0\x02db\0\0\x01\0\x01";
    let answer =
        b"\0\x01\x81\x80\0\x01\0\x01\0\0\0\0\x02db\0\0\x01\0\x01\xc0\x0c\0\x01\0\x01\0\0\0\x09\0\x04\x0a\0\0\x02";
    let written = [
        conversation(&[
            (
                0,
                b"PUT /a?token=x HTTP/1.1\r\nCookie: a\r\nContent-Length: 2\r\n\r\n{}GET http://a:b@c HTTP/1.0\r\n\r\n",
            ),
            (1, b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nhi\r\n0\r\n\r\nHTTP/1.0 500 No\r\n\r\n"),
            (0x11, b"rest"),
        ]),
        conversation(&[
            (0, b"*2\r\n$9\r\nSUBSCRIBE\r\n$1\r\na\r\n"),
            (1, b">3\r\n$9\r\nsubscribe\r\n$1\r\na\r\n:1\r\n"),
        ]),
        conversation(&[(0x1c, query), (0x1d, answer), (0x18, b""), (0, b"\x16\x03\x01\0\x01x")]),
    ];
    recorded.chain(written).collect()
}

/// The lines of the events of a conversation, without times.
fn events(input: &[u8]) -> Vec<Value> {
    let (mut events, mut positions) = (Vec::new(), [0_usize; 2]);
    for (control, payload) in input.split(|byte| *byte == SEPARATOR).filter_map(|packet| packet.split_first()) {
        let sender = usize::from(control & FROM_SERVER);
        let (from, to, ports) = [("api", "db", "40000>7000"), ("db", "api", "7000>40000")][sender];
        let (flag, seq) = match control >> 2 & 7 {
            2 => ("ACK", positions[sender].saturating_sub(5)),
            3 => ("ACK", positions[sender] + 5),
            4 => ("FIN", positions[sender]),
            5 => ("RESET", positions[sender]),
            6 => (["SYN", "SYNACK"][sender], 0),
            7 => ("udp", positions[sender]),
            _ => ("ACK", positions[sender]),
        };
        positions[sender] = seq + payload.len();
        let mut body = match flag {
            "udp" => json!({ "packet": format!("udp {ports} len {}", payload.len()) }),
            _ => json!({ "packet": format!("tcp {ports} {flag} seq {seq} ack 0 len {}", payload.len()) }),
        };
        write_payload(&mut body, payload);
        events
            .push(json!({ "kind": "timer", "node": from, "effects": [{ "send": to, "msg": "other", "body": body }] }));
        events.push(match control & IS_LOST {
            0 => json!({ "cause": events.len(), "kind": "message", "node": to, "from": from, "body": body }),
            _ => json!({ "cause": events.len(), "kind": "dropped", "from": from, "to": to, "msg": "other" }),
        });
    }
    events
}

#[test]
fn conversations_sampled() {
    let words = &[
        "\r\n",
        "*1\r\n",
        "$-1\r\n",
        "%9999999999\r\n",
        "AUTH",
        "password=",
        "://",
        "\x1b[2J",
        "\0\0\0\x04",
        "\u{202e}",
    ];
    Fuzz { name: "traffic", seeds: seeds(), words, inputs: 1_500 }.run(|input| {
        crate::decoders::register();
        let mut reader = Reader::new();
        reader.line(&json!({ "trace": 1, "protocol": "program" })).expect("a header");
        for (id, mut event) in (1_u64..).zip(events(input)) {
            (event["t"], event["id"]) = ((id * 300_000_000).into(), id.into());
            reader.line(&event).expect("an event");
        }
        reader.line(&json!({ "verdict": { "violation": { "check": "log", "property": "x" } } })).expect("a footer");
        let recording = reader.finish().expect("a header");
        let is_harmless = |text: &str| !text.contains(|letter: char| letter.is_control() || letter == '\u{202e}');
        for event in &recording.events {
            let line = recording.line(event);
            let says = line["says"].as_str().unwrap_or_default();
            assert!(is_harmless(says) && says.chars().count() <= 2 * MAX_TEXT, "{says:?}");
            assert!(line["body"]["dots"].is_null(), "{line}");
        }
        let listing = requests_json(&recording.traffic, &Selection::default());
        assert!(listing.lines().count() <= input.len());
        for request in listing.lines().map(|line| line.parse::<Value>().expect("JSON")) {
            for text in ["request", "response"].into_iter().filter_map(|part| request[part]["text"].as_str()) {
                assert!(is_harmless(text) && text.chars().count() <= MAX_TEXT, "{text:?}");
            }
        }
        assert!(causal_slice(&recording, 100, Style::Plain).lines().all(is_harmless));
    });
}
