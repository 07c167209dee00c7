//! The summary of a violation: the anomaly's name, the values, the faults and the notation.

use super::decisive::{before_violation, reads};
use super::{Failure, Lead, Request, Row, brief, faults, requests, rounded};
use crate::recording::{Band, Fate, Operation, Part};

pub struct Summary {
    /// The usual name of what went wrong: `Stale read`.
    pub anomaly: String,
    /// The results that the culprit could have returned, if the trace has them.
    pub expected: Option<String>,
    /// The result that it returned.
    pub actual: Option<String>,
    /// The step to look at first.
    pub(crate) lead: Option<Lead>,
    /// The faults that are still active when a check of liveness fails, each with its time.
    pub remaining_faults: Vec<String>,
    /// For a lack of progress, the events that the counts of its steps include.
    pub scope: Option<String>,
    /// The operations involved.
    pub operations: Vec<Operation>,
    /// The faults of the slice, each with its time.
    pub faults: Vec<String>,
    /// The number of other faults before the violation.
    pub other_faults: usize,
    /// Whether the violation is known to need each fault.
    pub has_minimal_faults: bool,
    /// The requests of programs that most likely explain the violation, the best first.
    pub requests: Vec<Request>,
    /// Examples of the notation that the rows use, each with its meaning.
    pub notation: Vec<(&'static str, &'static str)>,
}

/// The notation of the built-in protocols: their names, a character of it, an example, its meaning.
const NOTATION: [(&[&str], char, &str, &str); 6] = [
    (
        &["raft", "shards", "registry", "queue", "transactions", "files", "partitioned-log", "mapreduce"],
        '@',
        "7@2",
        "log index 7, term 2",
    ),
    (&["paxos", "synod"], '.', "2.n1", "the ballot of proposer n1 in round 2"),
    (&["zab"], '.', "1.2", "the zxid of transaction 2 in epoch 1"),
    (&["ring"], '@', "2@c1#1", "a version tag with counter 2, written by c1#1"),
    (&["dynamo"], '@', "2@n1", "a version with counter or timestamp 2 of coordinator n1"),
    (&["files"], '/', "k1/1@3", "chunk 1 of directory k1, version stamp 3"),
];

/// Adya's names of isolation anomalies, with the common ones.
const ISOLATION: [(&str, &str); 7] = [
    ("G0", "Write cycle"),
    ("G1a", "Aborted read"),
    ("G1b", "Intermediate read"),
    ("G1c", "Circular information flow"),
    ("G-single-realtime", "Stale read"),
    ("G-single", "Read skew"),
    ("G2-item", "Write skew"),
];

pub(super) fn summarize(failure: &Failure<'_>, rows: &[Row]) -> Summary {
    let culprit = failure.operations.iter().copied().find(|operation| operation.part == Some(Part::Culprit));
    let before = || before_violation(failure);
    let label = |band: &Band| faults::label(&band.kind, &band.what);
    let remaining = faults::remaining(failure);
    let has_row = |band: &&Band| rows.iter().any(|row| [band.event, failure.impact(band)].contains(&row.event));
    // Any fault may have caused an overload or a missed bound, although no single step shows that.
    let concerns_all = failure.violation.flood.is_some() || failure.violation.bound.is_some();
    let ended = before().filter(|band| (concerns_all || has_row(band)) && !remaining.contains(band));
    let first = remaining.iter().map(|band| format!("{} at {}, still active", label(band), rounded(band.from)));
    let faults = Vec::from_iter(first.chain(ended.map(|band| format!("{} at {}", label(band), rounded(band.from)))));
    Summary {
        lead: brief::lead(failure, rows),
        scope: failure.stall.as_ref().map(|stall| stall.scope(failure)),
        remaining_faults: remaining.iter().map(|it| format!("{} since {}", label(it), rounded(it.from))).collect(),
        anomaly: anomaly(failure, culprit, &failure.recording.expected),
        expected: (!failure.recording.expected.is_empty()).then(|| super::alternatives(&failure.recording.expected)),
        actual: culprit.and_then(|culprit| culprit.answer.clone()),
        operations: failure.operations.iter().map(|operation| (*operation).clone()).collect(),
        other_faults: before().count() - faults.len(),
        faults,
        has_minimal_faults: failure.recording.has_minimal_faults,
        requests: requests::summarize(failure),
        notation: notation(failure, rows),
    }
}

fn anomaly(failure: &Failure<'_>, culprit: Option<&Operation>, expected: &[String]) -> String {
    let signature = &failure.violation.signature;
    let (check, property) = signature.split_once('/').unwrap_or((signature, ""));
    match (check, culprit) {
        ("linearizability", Some(culprit)) => of_history(failure, culprit, expected).to_owned(),
        ("linearizability", None) => "Non-linearizable history".to_owned(),
        ("isolation", _) => match ISOLATION.iter().find(|(name, _)| property.starts_with(name)) {
            Some((_, common)) => format!("{common} ({property})"),
            None => format!("Isolation anomaly: {property}"),
        },
        ("consistency", _) if property == "consistent" => "Inconsistent history".to_owned(),
        ("consistency", _) => format!("Consistency violated: {property}"),
        ("invariant", _) if property == "acknowledged-writes-kept" => "Lost write".to_owned(),
        ("invariant", _) => format!("Invariant violated: {property}"),
        ("liveness", _) => format!("Liveness failure: {property}"),
        ("assertion", _) => format!("Assertion failed: {property}"),
        ("log", _) => format!("Forbidden log line: {property}"),
        ("command", _) => format!("Test command failed: {property}"),
        ("race", _) => "Race of two requests".to_owned(),
        ("history", _) => format!("Invalid history: {property}"),
        ("lease", _) => "Overlapping leases".to_owned(),
        ("panic", _) => "Panic".to_owned(),
        ("runaway", _) => format!("Runaway code: {property}"),
        _ => signature.clone(),
    }
}

/// Names a violation of linearizability by the culprit's result. A name is given only if the
/// operations are known ones.
fn of_history(failure: &Failure<'_>, culprit: &Operation, expected: &[String]) -> &'static str {
    let recording = failure.recording;
    let word = |operation: &'_ Operation, at: usize| operation.asked.split(' ').nth(at).map(str::to_owned);
    let actual = culprit.answer.as_deref().unwrap_or_default();
    let same_key = |other: &&Operation| other.id != culprit.id && word(other, 1) == word(culprit, 1);
    let others = || recording.operations.iter().filter(same_key).filter(|other| other.from < failure.shown);
    let numbers = || expected.iter().map(|value| value.parse::<i128>().ok().zip(actual.parse::<i128>().ok()));
    let all = |holds: fn(i128, i128) -> bool| {
        !expected.is_empty() && numbers().all(|pair| pair.is_some_and(|(expected, actual)| holds(expected, actual)))
    };
    let counts = word(culprit, 0).as_deref() == Some("add") || others().any(|other| other.asked.starts_with("add "));
    match word(culprit, 0).as_deref() {
        _ if counts && all(|expected, actual| actual > expected) => "Update applied more than once",
        Some("add") if all(|expected, actual| actual < expected) => "Lost update",
        Some("dequeue") if actual == "empty" => "Lost message",
        Some("dequeue") if others().any(|other| other.asked == culprit.asked && other.answer == culprit.answer) => {
            "Duplicate delivery"
        }
        Some("dequeue") => "Out-of-order delivery",
        _ if reads(culprit) => {
            let wrote = |other: &&Operation| !reads(other) && other.asked.rsplit(' ').next() == Some(actual);
            let write = others().rfind(wrote);
            let last = failure.operations.iter().rfind(|other| !reads(other) && other.fate == Fate::Ok);
            // A write is lost, and not only unseen, if a fault has since destroyed data on disk.
            let destroyed = last.is_some_and(|last| {
                let since = recording.down.iter().filter(|down| down.event > last.from && down.event < failure.shown);
                since.into_iter().any(|down| recording.event(down.event).detail.contains("\"loses\":"))
            });
            let old = |write: &Operation| write.to.is_some_and(|end| end < culprit.from);
            match write {
                Some(write) if write.fate == Fate::Failed => "Read of a failed write",
                Some(write) if !old(write) => "Non-linearizable read",
                None if actual != "none" && !(counts && all(|expected, actual| actual < expected)) => {
                    "Non-linearizable read"
                }
                _ if destroyed => "Stale read after data loss (lost write)",
                _ => "Stale read",
            }
        }
        _ => "Non-linearizable result",
    }
}

fn notation(failure: &Failure<'_>, rows: &[Row]) -> Vec<(&'static str, &'static str)> {
    let recording = failure.recording;
    let texts =
        || rows.iter().flat_map(|row| row.effects.iter().chain([&row.text])).chain(failure.violation.story.first());
    let follows_digit = |mark: char| {
        let within =
            |text: &String| text.split(mark).rev().skip(1).any(|part| part.ends_with(|c: char| c.is_ascii_digit()));
        texts().any(within)
    };
    let protocol = recording.about.protocol.split('/').next().unwrap_or_default();
    let mut notation = Vec::new();
    if follows_digit('#') {
        notation.push(("c1#2", "operation 2 of client c1"));
    }
    let used = NOTATION.iter().filter(|(protocols, mark, ..)| protocols.contains(&protocol) && follows_digit(*mark));
    notation.extend(used.map(|(_, _, example, meaning)| (*example, *meaning)));
    if recording.fields.find("leaders").is_some() {
        notation.push(("Vote/g2", "a message of Raft group 2 (the raw trace counts groups from 0)"));
    }
    if rows.iter().flat_map(|row| &row.effects).any(|effect| effect.starts_with('[')) {
        notation.push(("[name]", "a coverage point that the node's code reports"));
    }
    notation
}
