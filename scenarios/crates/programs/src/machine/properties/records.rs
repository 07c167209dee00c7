//! Reads the JSON lines of the Antithesis SDKs (protocol version 1.1.0).

use std::sync::LazyLock;

use regex_lite::{Captures, Regex};
use serde::Deserialize;
use serde_json::Value;
use shaketable_guest::OUTPUT;
use shaketable_sim::base::text::first_bytes;
use shaketable_sim::check::CheckKind;
use shaketable_sim::result::properties::{PropertyEvent, PropertyKind, PropertyState};
use shaketable_text::visible;

use super::guidance;
use crate::machine::io::Action;
use crate::spec::text::printable;

/// The file in which every line must be a record.
const SDK_FILE: &str = "sdk.jsonl";

const ASSERT: &str = "antithesis_assert";

/// Without cgo, the Go SDK fails this assertion at every start. It is about the build.
const CGO_ASSERTION: &str = "Go application under test compiled with CGO enabled";

/// The number of bytes of `details` that a violation shows.
const MAX_DETAILS: usize = 4000;

/// The fields that affect a run. All others are skipped, so they may be any JSON.
#[derive(Deserialize)]
#[serde(expecting = "an object")]
struct Record {
    antithesis_assert: Option<Assertion>,
    antithesis_setup: Option<Setup>,
}

#[derive(Deserialize)]
#[serde(untagged, expecting = "expected an object with a `status`")]
enum Setup {
    Object {
        status: String,
    },
    /// The form of the JavaScript SDK.
    Status(String),
}

#[derive(Deserialize)]
#[serde(expecting = "an object")]
struct Assertion {
    id: String,
    message: Option<String>,
    assert_type: AssertType,
    must_hit: bool,
    hit: bool,
    condition: bool,
    #[serde(default)]
    location: Value,
}

#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "lowercase")]
enum AssertType {
    Always,
    Sometimes,
    Reachability,
}

/// Returns whether this is the line that the Python SDK prints to stdout when it is imported.
pub(crate) fn is_sdk_banner(line: &str) -> bool {
    line.strip_prefix("Assertion output will be sent to: \"").is_some_and(|path| path.starts_with(OUTPUT))
}

/// Handles a line that a machine has written to a file in the output directory. Returns whether it
/// reports that the setup is complete.
pub(crate) fn read_record(machine: &str, file: &str, line: &str, actions: &mut Vec<Action>) -> bool {
    let log = || Action::Log(printable(&format!("[{file}] {line}")));
    if line.trim().is_empty() {
        return false;
    } else if !file.ends_with(".jsonl") {
        actions.push(log());
        return false;
    }
    match parse::<Record>(line) {
        Ok(Record { antithesis_assert, antithesis_setup }) => {
            match antithesis_assert {
                Some(assertion) if assertion.id == CGO_ASSERTION => {}
                Some(assertion) => assertion.report(machine, line, actions),
                None => {
                    actions.push(log());
                    actions.extend(parse(line).ok().as_ref().and_then(guidance::read).map(Action::Property));
                }
            }
            return antithesis_setup
                .is_some_and(|(Setup::Object { status } | Setup::Status(status))| status == "complete");
        }
        // The line might have been a failed assertion, so the run must not pass.
        Err(error) if file == SDK_FILE || line.contains(ASSERT) => actions.push(Action::Abort(format!(
            "{}\n  {}\nwrite each record as one JSON object on one line",
            printable(&format!("invalid record in {file}: {error}")),
            printable(line)
        ))),
        Err(_) => actions.push(log()),
    }
    false
}

/// Parses JSON. Python's `NaN` and `Infinity`, and C++'s `nan` and `inf`, are read as strings.
fn parse<T: for<'a> Deserialize<'a>>(line: &str) -> serde_json::Result<T> {
    static TOKEN: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(r#""(?:[^"\\]|\\.)*"|(NaN|-?(?:Infinity|nan|inf))"#).expect("a valid pattern"));
    let quote = |token: &Captures<'_>| match token.get(1) {
        Some(number) => format!("\"{}\"", number.as_str()),
        None => token[0].to_owned(),
    };
    serde_json::from_str(line).or_else(|_| serde_json::from_str(&TOKEN.replace_all(line, quote)))
}

/// Returns the details of an assertion, unless they are empty. If they are nested too deeply or are
/// not Unicode, returns the whole record.
fn details(line: &str) -> Option<String> {
    let text = parse::<Value>(line).map_or_else(|_| line.to_owned(), |record| record[ASSERT]["details"].to_string());
    (!matches!(&*text, "null" | "{}")).then(|| visible(&first_bytes(&text, MAX_DETAILS)))
}

impl Assertion {
    fn kind(&self) -> PropertyKind {
        match (self.assert_type, self.must_hit) {
            (AssertType::Always, true) => PropertyKind::Always,
            (AssertType::Always, false) => PropertyKind::AlwaysOrUnreachable,
            (AssertType::Sometimes, false) => PropertyKind::OptionalSometimes,
            (AssertType::Sometimes, true) => PropertyKind::Sometimes,
            (AssertType::Reachability, true) => PropertyKind::Reachable,
            (AssertType::Reachability, false) => PropertyKind::Unreachable,
        }
    }

    /// Returns `FILE:LINE in FUNCTION`, without the parts that are unknown.
    fn location(&self) -> String {
        let text = |key: &str| self.location[key].as_str().filter(|text| !text.is_empty());
        let file = text("file").map(|file| match self.location["begin_line"].as_u64() {
            Some(line @ 1..) => format!("{file}:{line}"),
            _ => file.to_owned(),
        });
        file.as_deref().into_iter().chain(text("function")).collect::<Vec<_>>().join(" in ")
    }

    fn report(&self, machine: &str, line: &str, actions: &mut Vec<Action>) {
        let (kind, location) = (self.kind(), self.location());
        let event =
            |state| Action::Property(PropertyEvent::new(CheckKind::Assertion, &self.id, kind, &location, state));
        if !self.hit {
            return actions.push(event(PropertyState::Declared));
        }
        let (outcome, holds) = match self.assert_type {
            AssertType::Reachability => ("was reached", self.must_hit),
            _ if self.condition => ("is true", true),
            _ => ("is false", false),
        };
        let message = printable(self.message.as_ref().unwrap_or(&self.id));
        let (summary, details) = (format!("the `{}` assertion \"{message}\" {outcome}", kind.name()), details(line));
        let suffix = details.as_ref().map(|details| format!(": {details}")).unwrap_or_default();
        actions.push(Action::Log(printable(&format!("({summary}{suffix})"))));
        actions.push(event(match (holds, kind) {
            (true, _) => PropertyState::Satisfied,
            (false, PropertyKind::Sometimes | PropertyKind::OptionalSometimes) => PropertyState::Declared,
            (false, _) => {
                let mut story = vec![format!("{summary} on {machine}")];
                story.extend((!location.is_empty()).then(|| format!("location: {}", printable(&location))));
                story.extend(details.map(|details| format!("details: {details}")));
                PropertyState::Violated(story.join("\n"))
            }
        }));
    }
}
