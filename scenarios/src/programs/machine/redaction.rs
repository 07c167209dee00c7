//! Masks the secrets that programs print, because results quote their logs. This happens outside
//! the run, so it changes neither a digest nor the match of a log pattern. Only the names by which
//! faults select the tests and requests of a suite are masked during it.

use std::borrow::Cow;
use std::cmp::Reverse;

use serde_json::Value;
use shaketable_sim::protocol::internal::Symptom;
use shaketable_sim::run::Verdict;
use shaketable_sim::sort::CompactSort;
use shaketable_sim::trace::json;

use crate::programs::spec::program::Program;

/// A shorter text would match by accident.
const MIN_LENGTH: usize = 6;

/// The texts to mask, longest first, because one may contain another.
#[derive(Debug)]
pub(in crate::programs) struct Redaction(Vec<String>);

/// Masks a text from which a saved case may take the name of a test or of a request.
pub(in crate::programs) fn mask_name(program: &Program, text: &mut String) {
    if let Some(secrets) = program.tests.as_ref().and_then(|tests| tests.secrets.get()) {
        Redaction::new(secrets).mask(text);
    }
}

impl Redaction {
    pub(in crate::programs) fn new(secrets: &[String]) -> Redaction {
        // A log has a private key as separate lines.
        let lines = secrets.iter().flat_map(|secret| secret.lines()).map(str::trim);
        let mut texts: Vec<String> = lines.filter(|line| line.len() >= MIN_LENGTH).map(str::to_owned).collect();
        texts.compact_sort_by_key(|text| Reverse(text.len()));
        Redaction(texts)
    }

    /// Returns whether the text had a secret.
    pub(in crate::programs) fn mask(&self, text: &mut String) -> bool {
        let before = text.len();
        for secret in &self.0 {
            *text = text.replace(secret, "***");
            // The summary of a request shortens long values.
            let ends = (MIN_LENGTH..secret.len()).rev().filter(|_| text.contains('…'));
            for start in Vec::from_iter(ends.filter_map(|end| secret.get(..end))) {
                *text = text.replace(&format!("{start}…"), "***");
            }
        }
        text.len() < before
    }

    /// Overwrites the secrets in a packet. Its length stays, so that it can still be decoded.
    pub(super) fn mask_payload(&self, payload: &mut [u8]) {
        for secret in self.0.iter().map(String::as_bytes) {
            for start in 0..payload.len() {
                if payload[start..].starts_with(secret) {
                    payload[start..start + secret.len()].fill(b'*');
                }
            }
        }
    }

    pub(in crate::programs) fn mask_verdict(&self, verdict: &mut Verdict) {
        let texts = match verdict {
            Verdict::Violation(violation) => &mut violation.story[..],
            Verdict::Inconclusive(why) | Verdict::AssumptionExceeded(why) => std::slice::from_mut(why),
            Verdict::Pass => return,
        };
        for text in texts {
            self.mask(text);
        }
    }

    pub(in crate::programs) fn mask_symptom(&self, symptom: &mut Symptom) {
        let (summary, lines) = match symptom {
            Symptom::Exit { log } => (None, &mut log[..]),
            Symptom::Unready { summary } => (Some(summary), &mut [][..]),
            Symptom::Command { summary, output } => (Some(summary), &mut output[..]),
        };
        for text in summary.into_iter().chain(lines) {
            self.mask(text);
        }
    }

    /// Masks the effects in a line of a trace. A replacement in the JSON text could break it.
    pub(in crate::programs) fn mask_event<'a>(&self, line: &'a str) -> Cow<'a, str> {
        let may_occur = |secret: &String| secret.split(['"', '\\', '\t']).all(|part| line.contains(part));
        if !self.0.iter().any(may_occur) {
            return line.into();
        }
        let mut event = json::parse(line);
        let mut has_changed = false;
        for effect in event.get_mut("effects").and_then(Value::as_array_mut).into_iter().flatten() {
            if let Value::String(text) = effect {
                has_changed |= self.mask(text);
            }
        }
        if has_changed { event.to_string().into() } else { line.into() }
    }
}

#[test]
fn a_shortened_secret_is_masked() {
    let mut text = "SET k7f3a9c… k7…".to_owned();
    Redaction::new(&["k7f3a9c1e5".to_owned()]).mask(&mut text);
    assert_eq!(text, "SET *** k7…");
}
