//! Turns the simulator's trace of programs into the one that users see.
//!
//! Each line gets its exact payloads and the names of the services, and loses its secrets. Its
//! reader may use the clock, but allowing that costs about as much as an event. The lines are
//! therefore passed on in batches.

use std::borrow::Cow;

use shaketable_sim::node::hosted::NodeNames;
use shaketable_sim::trace::{Line, LineSink, json};

use crate::explain::trace_names;
use crate::machine::{observer, payloads};
use crate::spec::redaction::Redaction;

/// The length of the lines that make a batch.
const BATCH_BYTES: usize = 32 << 10;

struct Pending {
    line: String,
    packets: payloads::Capture,
    seen: observer::Seen,
}

/// Calls `run` with a sink whose lines reach `sink` by the time that this returns.
pub(super) fn relay<T>(
    names: NodeNames,
    redaction: &Redaction,
    sink: LineSink<'_>,
    run: impl FnOnce(LineSink<'_>) -> T,
) -> T {
    let mut pass_on = |batch: &mut Vec<Pending>| {
        shaketable_guest::unrestricted(&mut || {
            for Pending { line, packets, seen } in batch.drain(..) {
                observer::present(seen);
                sink(&Line::parse(&shown(&line, packets, names, redaction)).expect("an event is an object"));
            }
        });
    };
    let (mut batch, mut bytes) = (Vec::new(), 0);
    let result = payloads::capture(|| {
        run(&mut |line| {
            let line = &line.to_json();
            batch.push(Pending { line: line.to_owned(), packets: payloads::take(), seen: observer::end_event() });
            bytes += line.len();
            if observer::stops_at(line) || bytes >= BATCH_BYTES {
                pass_on(&mut batch);
                bytes = 0;
            }
        })
    });
    pass_on(&mut batch);
    result
}

fn shown<'a>(line: &'a str, packets: payloads::Capture, names: NodeNames, redaction: &Redaction) -> Cow<'a, str> {
    let has_packets = packets.changes(line);
    if !has_packets && names.0.is_empty() && redaction.is_empty() {
        return line.into();
    }
    let mut event = json::parse(line);
    if has_packets {
        packets.complete(&mut event, redaction);
    }
    redaction.mask_event(&mut event);
    trace_names::apply(names, &mut event);
    serde_json::to_string(&event).expect("a value can be written").into()
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;
    use crate::testing::numbers::machine_numbers;

    #[test]
    fn a_rewritten_line_keeps_its_numbers() {
        let redaction = Redaction::new(&["swordfish".to_owned()], "");
        for token in machine_numbers(500) {
            let mut writer = json::Writer::default();
            writer.raw("{\"body\":").value(&token.parse::<Value>().unwrap()).char('}');
            let line = shown(writer.as_str(), payloads::Capture::default(), NodeNames::default(), &redaction);
            let written = json::get(&line, "body").unwrap();
            assert_eq!((written.parse::<f64>(), written.parse::<i128>().ok()), (token.parse(), token.parse().ok()));
        }
    }
}
