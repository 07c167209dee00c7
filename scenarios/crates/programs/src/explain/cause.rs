//! Distinguishes unrelated failures with one signature: crashes by their logs, tests by their
//! messages, and missed recoveries by their services.

use shaketable_core::runtime::cause::{Cause, Detail};
use shaketable_sim::result::Symptom;

use crate::machine::diagnosis::message;
use crate::machine::log::excerpt;

const MAX_LENGTH: usize = 160;

pub(crate) fn from_symptom(symptom: &Symptom) -> Cause {
    let lines = match symptom {
        Symptom::Exit { log } => excerpt(log).into_iter().map(template).collect(),
        Symptom::Unready { .. } => Vec::new(),
        Symptom::Command { summary, output } => {
            output.iter().map(|line| template(&message::masked(line, &[]))).chain([summary.clone()]).collect()
        }
    };
    Cause { needed_fault: None, detail: of(symptom).map(Detail::Message), lines }
}

/// Returns the line that best explains a failure, without the parts that vary between runs.
fn of(symptom: &Symptom) -> Option<String> {
    match symptom {
        Symptom::Exit { log } => {
            message::masked_last_words(log).map(|line| template(&line)).filter(|cause| !cause.is_empty())
        }
        Symptom::Unready { summary } => Some(template(summary)),
        Symptom::Command { summary, output } => {
            let message = message::of_test(&lines(output)).map(|message| template(&message));
            // A message may have only values, as in `40 !== 30`.
            message.filter(|message| !message.is_empty()).or_else(|| Some(summary.clone()))
        }
    }
}

fn lines(texts: &[String]) -> Vec<&str> {
    texts.iter().map(String::as_str).collect()
}

/// Replaces each run of words with digits, such as a time, an address or an id, by `*`.
pub(super) fn template(line: &str) -> String {
    let (mut text, mut wildcard) = (String::new(), None);
    for piece in line.split_inclusive(|letter: char| !letter.is_alphanumeric()) {
        let separator = piece.trim_start_matches(char::is_alphanumeric);
        if piece.contains(|letter: char| letter.is_ascii_digit()) {
            text.truncate(*wildcard.get_or_insert(text.len()));
            text.extend(["*", separator]);
        } else {
            wildcard = wildcard.filter(|_| separator == piece);
            text += piece;
        }
    }
    text.trim_start_matches(['*', ' ']).chars().take(MAX_LENGTH).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_replaced() {
        let line = "2025-01-01T00:00:07.5Z panic: página 0x1f of n2 (10.0.0.2:80) is free";
        assert_eq!(template(line), "panic: página * of *) is free");
    }

    #[test]
    fn a_message_of_only_values_makes_no_new_cause() {
        let summary = "the command `a` exited with code 1".to_owned();
        let symptom = Symptom::Command { summary: summary.clone(), output: vec!["40 !== 30".to_owned()] };
        assert_eq!(of(&symptom), Some(summary));
    }

    #[test]
    fn different_crashes_have_different_causes() {
        let cause = |log: &str| {
            let symptom = Symptom::Exit { log: log.lines().map(str::to_owned).collect() };
            of(&symptom).unwrap_or_default()
        };
        assert_eq!(cause("serving\nserver: the snapshot is damaged\n"), "server: the snapshot is damaged");
        assert_eq!(cause("thread 'main' panicked at a.rs:1:2:\nthe log has a gap\nnote: run"), "the log has a gap");
    }

    #[test]
    fn a_long_exception_is_the_cause() {
        let log = format!("Error: no settings\n{}\nNode.js v20", "    at load (a.js)\n".repeat(20));
        let symptom = Symptom::Exit { log: log.lines().map(str::to_owned).collect() };
        assert_eq!(of(&symptom).unwrap(), "Error: no settings");
    }

    #[test]
    fn a_crash_report_counts_more_than_an_error() {
        assert_eq!(message::of_exit(&["error: a", "PANIC: b", "runtime/panic.go", "error: c"]), Some("PANIC: b"));
        assert_eq!(message::of_exit(&["error: a", "failed: b", "bye"]), Some("failed: b"));
        assert_eq!(message::of_exit(&["serving"]), None);
    }
}
