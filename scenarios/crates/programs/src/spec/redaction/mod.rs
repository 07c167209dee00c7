//! Masks the values of the user's variables in the output of programs, because results quote it.
//!
//! This happens outside the run, so it changes neither a digest nor the match of a log pattern.
//! Only the names by which faults select tests and requests are masked during it. A secret is
//! therefore also found in the form that [`printable`](super::text::printable) has given it.

mod decoding;
mod patterns;

use std::ops::Range;

use serde_json::Value;
use shaketable_containers::compose::MIN_SECRET_BYTES;
use shaketable_core::runtime::cause::Cause;
use shaketable_sim::check::{Indecision, Verdict};
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::{Coverage, Run, Symptom};

use decoding::{ELLIPSIS, Text};
use patterns::Pattern;

const MASK: &str = "***";

/// The fields of events and effects that may contain the output of a program.
const FIELDS: [&str; 5] = ["body", "op", "ret", "details", "halted"];

/// The texts to mask, by their first byte. Empty if there are none.
#[derive(Debug)]
pub(crate) struct Redaction(Vec<Vec<Pattern>>);

impl Redaction {
    /// `stated` has the texts of the scenario. They are no secrets, and faults and checks compare
    /// them with the output.
    pub(crate) fn new(secrets: &[String], stated: &str) -> Redaction {
        let mut all = Vec::new();
        for pattern in patterns::of(secrets, stated) {
            all.resize_with(256, Vec::new);
            all[usize::from(pattern.bytes()[0])].push(pattern);
        }
        Redaction(all)
    }

    /// Returns the places of the secrets that are not encoded, and of their pieces at a cut.
    fn find(&self, text: Text<'_>) -> Vec<Range<usize>> {
        let mut found = Vec::new();
        for (start, byte) in text.bytes.iter().enumerate() {
            for pattern in &self.0[usize::from(*byte)] {
                found.extend(pattern.end(text, start).map(|end| start..end));
            }
        }
        if text.is_continued {
            // The text may begin with the digits of a percent escape.
            for start in 0..=text.bytes.iter().take(2).take_while(|byte| byte.is_ascii_hexdigit()).count() {
                let lengths = self.0.iter().flatten().filter_map(|pattern| pattern.continuation(&text.bytes[start..]));
                found.extend(lengths.max().map(|length| 0..start + length));
            }
        }
        let is_middle = text.is_continued && text.is_cut && text.is_opaque && text.bytes.len() >= MIN_SECRET_BYTES;
        if is_middle && self.0.iter().flatten().any(|pattern| pattern.contains(text.bytes)) {
            found.push(0..text.bytes.len());
        }
        found
    }

    /// Returns the places of the secrets in any encoding, in order and without overlaps.
    fn places(&self, text: Text<'_>) -> Vec<Range<usize>> {
        let mut places = if self.0.is_empty() { Vec::new() } else { decoding::search(text, &|text| self.find(text)) };
        // A shorter piece at a cut may match by accident.
        places.retain(|place| place.len() >= MIN_SECRET_BYTES);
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
        let (mut masked, mut copied) = (String::new(), 0);
        for Range { start, end } in self.places(Text { bytes: text.as_bytes(), ..Text::default() }) {
            // A pattern in Latin-1 may match a part of a character.
            let (start, end) = (text.floor_char_boundary(start), text.ceil_char_boundary(end));
            masked.extend([&text[copied.min(start)..start], MASK]);
            copied = text.len() - text[end..].strip_prefix(ELLIPSIS).unwrap_or(&text[end..]).len();
        }
        masked + &text[copied..]
    }

    pub(crate) fn mask(&self, text: &mut String) {
        if !self.0.is_empty() {
            *text = self.masked(text);
        }
    }

    /// Overwrites the secrets in a packet or a buffer, including those that continue in another
    /// one. Its length stays, so that it can still be decoded.
    pub(crate) fn mask_payload(&self, payload: &mut [u8]) {
        for place in self.places(Text { bytes: payload, is_continued: true, is_cut: true, is_opaque: false }) {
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

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Masks a line of a trace.
    pub(crate) fn mask_event(&self, event: &mut Value) {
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
    pub(crate) fn mask_results(&self, run: &mut Run<AnyService>) {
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
mod tests;
