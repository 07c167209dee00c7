//! Completes the packets in a trace, so that its readers can decode them.
//!
//! The JSON of a packet also gives its size to bandwidth limits, so it has only one character for
//! each byte, and must not change. While a run is traced, this module keeps the exact payloads of
//! the present event, and adds them to its line afterwards. It also adds the packets that a fault
//! discards before the simulator sees them.

use std::cell::RefCell;
use std::sync::atomic::{AtomicBool, Ordering};

use serde_json::{Value, json};
use shaketable_guest::Packet;

use crate::decoders::{dotted, omit_payload, write_payload};
use crate::spec::redaction::Redaction;

/// The packets since the last line of the trace.
#[derive(Default)]
pub(crate) struct Capture {
    /// The header and the payload of each packet with data, without repetitions.
    written: Vec<(String, Vec<u8>)>,
    /// The receiver and the port's name of each discarded packet.
    discarded: Vec<(String, &'static str, Packet)>,
}

thread_local! {
    /// `None` unless this thread's run is traced.
    static CAPTURE: RefCell<Option<Capture>> = const { RefCell::new(None) };
}

/// Whether outputs omit payloads. No run depends on it.
static ARE_OMITTED: AtomicBool = AtomicBool::new(false);

/// Keeps payloads out of all further traces and reports.
pub(crate) fn omit() {
    ARE_OMITTED.store(true, Ordering::Relaxed);
}

pub(crate) fn are_omitted() -> bool {
    ARE_OMITTED.load(Ordering::Relaxed)
}

/// Calls `run`, which traces a run and calls [`take`] after each line.
pub(crate) fn capture<T>(run: impl FnOnce() -> T) -> T {
    struct Restore(Option<Capture>);
    impl Drop for Restore {
        fn drop(&mut self) {
            CAPTURE.set(self.0.take());
        }
    }
    let _restore = Restore(CAPTURE.replace(Some(Capture::default())));
    run()
}

fn with_capture(change: impl FnOnce(&mut Capture)) {
    CAPTURE.with_borrow_mut(|capture| capture.as_mut().map(change));
}

/// Notes a packet that is written as JSON, for the trace or for its size.
pub(super) fn note_written(header: &str, payload: &[u8]) {
    with_capture(|Capture { written, .. }| {
        if !written.iter().any(|known| known.0 == header && known.1 == payload) {
            written.push((header.to_owned(), payload.to_vec()));
        }
    });
}

pub(super) fn note_discarded(to: impl FnOnce() -> String, kind: &'static str, packet: &Packet) {
    with_capture(|capture| capture.discarded.push((to(), kind, packet.clone())));
}

/// Returns the packets of the line that has just ended.
pub(crate) fn take() -> Capture {
    CAPTURE.with_borrow_mut(|it| it.as_mut().map(std::mem::take)).unwrap_or_default()
}

impl Capture {
    /// Returns whether [`complete`](Self::complete) may change their line.
    pub(crate) fn changes(&self, line: &str) -> bool {
        !self.written.is_empty() || !self.discarded.is_empty() || (are_omitted() && line.contains("\"packet\":"))
    }

    /// Completes the packets of their line, and masks the scenario's secrets or omits the payloads.
    pub(crate) fn complete(self, event: &mut Value, redaction: &Redaction) {
        let Capture { mut written, discarded } = self;
        let write = |body: &mut Value, mut payload: Vec<u8>| {
            redaction.mask_payload(&mut payload);
            write_payload(body, &payload);
        };
        let mut restore = |message: &mut Value| {
            let Some(body) = message.get_mut("body") else { return };
            let is_same =
                |(header, payload): &(String, Vec<u8>)| body["packet"] == **header && body["data"] == dotted(payload);
            // Datagrams that differ only in their dots, such as two DNS queries, are in order.
            if let Some(index) = written.iter().position(is_same) {
                let found = written.remove(index);
                write(body, found.1.clone());
                written.push(found);
            }
        };
        restore(event);
        let mut effects =
            event.get_mut("effects").and_then(Value::as_array_mut).map(std::mem::take).unwrap_or_default();
        effects.iter_mut().for_each(restore);
        for (to, kind, packet) in discarded {
            let mut send = json!({ "send": to, "msg": kind, "body": { "packet": packet.to_string() } });
            if packet.is_acknowledgment() {
                send["routine"] = true.into();
            }
            write(&mut send["body"], packet.payload().to_vec());
            effects.extend([send, "…lost".into()]);
        }
        if are_omitted() {
            let messages = effects.iter_mut().chain([&mut *event]);
            messages.filter_map(|message| message.get_mut("body")).for_each(omit_payload);
        }
        if !effects.is_empty() {
            event["effects"] = effects.into();
        }
    }
}
