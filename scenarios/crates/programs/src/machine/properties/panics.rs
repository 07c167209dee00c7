//! Recognizes the log line of a panic or an uncaught exception that ends only a thread or a task.
//!
//! It is only advice, because many servers end the task of a broken connection that way.

use std::sync::LazyLock;

use regex_lite::Regex;
use shaketable_sim::node::hosted::HostedEvent;
use shaketable_sim::result::remark::{Remark, RemarkClass, RemarkKind};

use crate::machine::io::Action;
use crate::spec::text::{printable, without_colours};

/// Rust also reports a failed test with these words.
pub(in crate::machine) const RUST_PANIC: &str = "panicked at ";

/// The log pattern of each runtime, and its description.
const FORMS: [(&str, &str); 4] = [
    (RUST_PANIC, "a panic of a thread or task"),                   // Rust
    ("panic serving ", "a panic of an HTTP handler"),              // Go
    ("Exception in thread ", "an uncaught exception of a thread"), // Java and Python
    ("Task exception was never retrieved", "an uncaught exception of a task"), // asyncio
];

/// Before version 1.73, Rust printed the message before the location.
static LOCATION: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"panicked at (?:'.*', )?(\S+\.rs:\d+)").expect("the pattern is valid"));

/// Returns the advice for a line of output, if it reports a panic. `source` names the program.
pub(in crate::machine) fn panic_advice(source: &str, line: &str) -> Option<Action> {
    let (words, what) = FORMS.iter().find(|(words, _)| line.contains(words))?;
    // Unlike the message, the location is the same in all runs, so that a report lists it once.
    let location = LOCATION.captures(&without_colours(line)).map(|found| format!(" at {}", &found[1]));
    let reason = printable(&format!("{source} logged {what}{}", location.unwrap_or_default()));
    let remedy = format!("for a node or service, `log.never.panic = \"{}\"` makes it a violation", words.trim_end());
    let remark = Remark::new(RemarkClass::Advice, RemarkKind::TaskPanic, &reason, &remedy);
    Some(Action::Program(HostedEvent::Remark(Box::new(remark))))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_advice_omits_what_varies_between_runs() {
        let rust = Some("n1 logged a panic of a thread or task at src/a.rs:7");
        for (line, expected) in [
            ("thread 'tokio-runtime-worker' (12) panicked at src/a.rs:7:5:", rust),
            ("thread 'main' panicked at 'lost 3', src/a.rs:7:5", rust),
            ("12:00:01 http: panic serving 10.0.0.2:4711: nil map", Some("n1 logged a panic of an HTTP handler")),
            ("Exception in thread Thread-3 (poll):", Some("n1 logged an uncaught exception of a thread")),
            ("ERROR:asyncio:Task exception was never retrieved", Some("n1 logged an uncaught exception of a task")),
            ("installed the panic handler", None),
        ] {
            let reason = match panic_advice("n1", line) {
                Some(Action::Program(HostedEvent::Remark(remark))) => Some(remark.reason),
                _ => None,
            };
            assert_eq!(reason.as_deref(), expected, "{line}");
        }
    }
}
