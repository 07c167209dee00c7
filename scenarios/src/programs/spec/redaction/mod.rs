//! Masks the values of the user's variables in the output of programs, because results quote it.
//!
//! This happens outside the run, so it changes neither a digest nor the match of a log pattern.
//! Only the names by which faults select tests and requests are masked during it.

mod escapes;
mod patterns;

use std::collections::BTreeMap;
use std::ops::Range;

use serde_json::Value;
use shaketable_containers::compose::MIN_SECRET_BYTES;
use shaketable_sim::check::{Indecision, Verdict};
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::{Coverage, Run, Symptom};

use crate::runtime::cause::Cause;
use patterns::Pattern;

const MASK: &str = "***";

/// The fields of events and effects that may contain the output of a program.
const FIELDS: [&str; 5] = ["body", "op", "ret", "details", "halted"];

/// The texts to mask, by their first byte.
#[derive(Debug)]
pub(crate) struct Redaction(BTreeMap<u8, Vec<Pattern>>);

impl Redaction {
    /// `stated` has the texts of the scenario. They are no secrets, and faults and checks compare
    /// them with the output.
    pub(crate) fn new(secrets: &[String], stated: &str) -> Redaction {
        let mut all = BTreeMap::<u8, Vec<Pattern>>::new();
        for pattern in patterns::of(secrets, stated) {
            all.entry(pattern.bytes()[0]).or_default().push(pattern);
        }
        Redaction(all)
    }

    /// Returns the places of the secrets that are not escaped. The start of a secret counts too if
    /// `is_cut` accepts the bytes after it.
    fn find(&self, text: &[u8], is_cut: fn(&[u8]) -> bool) -> Vec<Range<usize>> {
        let place = |(start, byte): (usize, &u8)| {
            Some(start..self.0.get(byte)?.iter().filter_map(|pattern| pattern.end(text, start, is_cut)).max()?)
        };
        // A table is much faster than the map, and few bytes begin a secret.
        let mut is_first = [false; 256];
        self.0.keys().for_each(|byte| is_first[usize::from(*byte)] = true);
        text.iter().enumerate().filter(|(_, byte)| is_first[usize::from(**byte)]).filter_map(place).collect()
    }

    /// Returns the places that `find` reports at any level of escapes, in order and without
    /// overlaps.
    fn places(&self, text: &[u8], find: &dyn Fn(&[u8]) -> Vec<Range<usize>>) -> Vec<Range<usize>> {
        let mut places = if self.0.is_empty() { Vec::new() } else { escapes::search(text, find) };
        places.sort_by_key(|place| place.start);
        places.dedup_by(|next, last| {
            let overlaps = next.start < last.end;
            if overlaps {
                last.end = last.end.max(next.end);
            }
            overlaps
        });
        places
    }

    /// Returns a text without secrets. Logs and the summaries of requests shorten long values.
    pub(crate) fn masked(&self, text: &str) -> String {
        let find = |text: &[u8]| self.find(text, |rest| rest.starts_with("…".as_bytes()));
        let (mut masked, mut copied) = (String::new(), 0);
        for Range { start, end } in self.places(text.as_bytes(), &find) {
            masked.extend([&text[copied.min(start)..start], MASK]);
            copied = text.len() - text[end..].strip_prefix('…').unwrap_or(&text[end..]).len();
        }
        masked + &text[copied..]
    }

    pub(in crate::programs) fn mask(&self, text: &mut String) {
        if !self.0.is_empty() {
            *text = self.masked(text);
        }
    }

    /// Overwrites the secrets in a packet or a buffer, including those that continue in another
    /// one. Its length stays, so that it can still be decoded.
    pub(crate) fn mask_payload(&self, payload: &mut [u8]) {
        let find = |payload: &[u8]| {
            let continued = self.0.values().flatten().filter_map(|pattern| {
                let bytes = pattern.bytes();
                let lengths = MIN_SECRET_BYTES..bytes.len().min(payload.len() + 1);
                lengths.rev().find(|length| payload.starts_with(&bytes[bytes.len() - length..]))
            });
            let mut found = self.find(payload, <[u8]>::is_empty);
            found.extend(continued.max().map(|length| 0..length));
            found
        };
        for place in self.places(payload, &find) {
            payload[place].fill(b'*');
        }
    }

    /// Masks the strings of a value. A replacement in its JSON text could break it.
    pub(crate) fn mask_json(&self, value: &mut Value) {
        match value {
            Value::String(text) => self.mask(text),
            Value::Array(items) => items.iter_mut().for_each(|item| self.mask_json(item)),
            // The payload of a packet is masked already, and must keep its length.
            Value::Object(fields) if !fields.contains_key("packet") => {
                fields.values_mut().for_each(|field| self.mask_json(field));
            }
            _ => {}
        }
    }

    pub(in crate::programs) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Masks a line of a trace.
    pub(in crate::programs) fn mask_event(&self, event: &mut Value) {
        if self.0.is_empty() {
            return;
        }
        let mask = |value: &mut Value| match value {
            Value::String(note) => self.mask(note),
            Value::Object(fields) => {
                let outputs = fields.iter_mut().filter(|(key, _)| FIELDS.contains(&key.as_str()));
                outputs.for_each(|(_, field)| self.mask_json(field));
            }
            _ => {}
        };
        event.get_mut("effects").and_then(Value::as_array_mut).into_iter().flatten().for_each(mask);
        mask(event);
    }

    /// Masks the texts of a run's result.
    pub(in crate::programs) fn mask_results(&self, run: &mut Run<AnyService>) {
        let diagnosis = &mut run.diagnosis;
        let mut texts = match &mut run.verdict {
            Verdict::Violation(violation) => Vec::from_iter(&mut violation.story),
            Verdict::Inconclusive(Indecision { why, .. }) | Verdict::AssumptionExceeded(why) => vec![why],
            Verdict::Pass => Vec::new(),
        };
        let mut cause = Cause::of(diagnosis).cloned();
        texts.extend(cause.iter_mut().flat_map(Cause::texts_mut));
        texts.extend(diagnosis.symptom.iter_mut().flat_map(texts_of));
        for exit in &mut diagnosis.clean_exits {
            texts.extend(texts_of(&mut exit.symptom).into_iter().chain([&mut exit.story]));
        }
        texts.extend(diagnosis.remarks.iter_mut().flat_map(|remark| [&mut remark.reason, &mut remark.remedy]));
        texts.into_iter().for_each(|text| self.mask(text));
        cause.into_iter().for_each(|cause| cause.report(diagnosis));
        self.mask_remarks(&mut run.coverage);
    }

    fn mask_remarks(&self, coverage: &mut Coverage) {
        for (remark, count) in std::mem::take(&mut coverage.evidence.remarks).iter() {
            let mut remark = remark.clone();
            self.mask(&mut remark.reason);
            self.mask(&mut remark.remedy);
            *coverage.evidence.remarks.of(remark) += count;
        }
    }
}

fn texts_of(symptom: &mut Symptom) -> Vec<&mut String> {
    match symptom {
        Symptom::Exit { log } => log.iter_mut().collect(),
        Symptom::Unready { summary } => vec![summary],
        Symptom::Command { summary, output } => output.iter_mut().chain([summary]).collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn redaction(secret: &str) -> Redaction {
        Redaction::new(&[secret.to_owned()], "postgres:15\ncache-1\nPOST /invoices")
    }

    #[test]
    fn a_value_is_masked_in_its_usual_forms() {
        for (secret, text, expected) in [
            ("k7f3a9c1e5", "SET k7f3a9c… k7… xk7f3a9c1e5x", "SET *** k7… x***x"),
            ("swordfish", "is swordfish, no swordfishes, test_swordfish", "is ***, no swordfishes, test_swordfish"),
            ("12345678", "pin=12345678 at 9123456780", "pin=*** at 9123456780"),
            ("postgres://app:s%40lt@db/app", "postgres://app:s%40lt@db/app app", "*** app"),
            ("postgres://app:salty%40dog@db/app", "postgres has salty@dog", "postgres has ***"),
            ("amqp://me:swordfish@broker", "amqp broker swordfish", "amqp broker ***"),
            ("host=db password=swordfish", "wrong password swordfish", "wrong password ***"),
            ("https://hooks.example.org/services/T0/xYzAbCd", "POST /services/T0/xYzAbCd", "POST /services/T0/***"),
            ("a b/\"c\"é", r#"?p=a%20b%2F%22c%22%C3%A9 "a b/\"c\"é""#, r#"?p=*** "***""#),
            ("swordfish", "c3dvcmRmaXNo OnN3b3JkZmlzaA== YTpzd29yZGZpc2g=", "*** On***A== YTp***g="),
            ("-----BEGIN-----\nfirst line\nsecond line", "key: second line", "key: ***"),
            ("ééééé1", "ééééè…", "ééééè…"),
        ] {
            assert_eq!(redaction(secret).masked(text), expected, "{secret}");
        }
    }

    #[test]
    fn a_value_is_masked_however_it_is_escaped() {
        for (secret, escaped) in [
            ("pässword", r"p\u00e4ssword"),
            ("pässword", r"p\u00E4ssword"),
            ("pässword", r"p\\u00e4ssword"),
            ("pässword", r"p\xc3\xa4ssword"),
            ("pässword", r"p\u{e4}ssword"),
            ("🔑sesame", r"\ud83d\udd11sesame"),
            ("🔑sesame", r"\U0001f511sesame"),
            ("a<b>&c/d", r"a\u003cb\u003e\u0026c\/d"),
            (r#"it's\t"x""#, r#"it\'s\\t\"x\""#),
            ("sesame-ä-seed", r"sesame-\u00…"),
        ] {
            assert_eq!(redaction(secret).masked(&format!(r"é\n {escaped} \u00e4\")), r"é\n *** \u00e4\", "{escaped}");
        }
        let mut payload = br#"{"key":"p\u00e4ssword"}"#.to_vec();
        redaction("pässword").mask_payload(&mut payload);
        assert_eq!(payload, br#"{"key":"*************"}"#);
    }

    #[test]
    fn ordinary_values_stay_readable() {
        let addresses =
            ["127.0.0.1", "localhost", "0.0.0.0:8080", "http://cache-1:8080/", "redis://db:6379/0", "fd00::1"];
        for value in ["8080", "debug", "postgres", "invoices", "FAILED"].iter().chain(&addresses) {
            assert_eq!(redaction(value).masked(value), *value);
        }
    }

    #[test]
    fn a_secret_is_masked_in_both_of_its_packets() {
        let (mut first, mut second) = (*b"AUTH k7f3a9c", *b"1e5d2b8\r\n");
        for payload in [&mut first[..], &mut second] {
            redaction("k7f3a9c1e5d2b8").mask_payload(payload);
        }
        assert_eq!((&first, &second), (b"AUTH *******", b"*******\r\n"));
    }
}
