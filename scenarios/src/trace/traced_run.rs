//! A run with its trace: read from a trace file, or run again.

use std::io::{BufRead, Read};
use std::path::Path;

use serde::Deserialize;
use serde_json::Value;
use shaketable_reports::page::{Property, Shown, annotated_page};
use shaketable_reports::recording::{Reader, Recording};
use shaketable_reports::{Annotations, Check, CheckResult, Side, Stage, Verdicts, command};
use shaketable_sim::plan::guarantee::LEVELS;
use shaketable_sim::rng::Seed;
use shaketable_sim::sort::CompactSort;

use crate::cli::Which;
use crate::guard::journal;
use crate::input::{self, Text, UNDECODED, pasted};
use crate::registry::CHECKS;
use crate::scenario::files::read;
use crate::scenario::tables::Tables;
use crate::sweep::reproduce::{from_seed, quoted};
use crate::sweep::run_once::Subject;
use crate::trace::trace_writer::trace;

/// Maximum length of a line in a trace, in bytes.
const LONGEST: u64 = 16 << 20;

/// A run with its trace, and what else is known of it.
pub(crate) struct TracedRun {
    /// Recorded events.
    pub(crate) recording: Recording,
    /// Command that reproduces the run.
    pub(crate) reproduce: String,
    /// Checked properties.
    pub(crate) properties: Vec<Property>,
    /// Further facts for the explanation of a violation.
    pub(crate) annotations: Annotations,
}

impl TracedRun {
    /// Returns the page of the run.
    pub(crate) fn page(&self) -> String {
        annotated_page(&self.shown("this run"), &self.annotations)
    }

    /// Returns the run for a page, under this name.
    pub(crate) fn shown(&self, name: &str) -> Shown<'_> {
        Shown {
            recording: &self.recording,
            name: name.to_owned(),
            reproduce: self.reproduce.clone(),
            properties: self.properties.clone(),
        }
    }
}

/// Reads the trace at `path`, or runs a seed of the scenario or saved case there. `side` chooses
/// the protocol with its planted bug or the reference.
///
/// # Errors
/// If there is a mistake in the file or in the arguments. The message is for people.
pub(crate) fn recorded(
    path: &Path,
    which: Which,
    side: Side,
    tables: &Tables,
    color: bool,
) -> Result<TracedRun, String> {
    if is_trace(path) {
        if let Some(seed) = which.seed {
            return Err(format!(
                "error: {} is a trace of a single seed, so seed {seed} cannot be selected\n",
                path.display()
            ));
        }
        return read_trace(path, tables);
    }
    let scenario = read(path, tables, color).and_then(|scenario| scenario.by(which.strategy))?;
    let recorded_seed = scenario.recorded.as_ref().map(|recorded| recorded.seed);
    let Some(seed) = which.seed.or(recorded_seed) else {
        let path = scenario.path.display();
        return Err(format!("error: {path} is not a saved case: pass `--seed N`\n"));
    };
    Ok(record(Subject { scenario: &scenario, side }, Seed(seed), tables))
}

/// Runs a seed and records it.
pub(crate) fn record(subject: Subject<'_>, seed: Seed, tables: &Tables) -> TracedRun {
    let mut reader = Reader::new();
    let mut lines = Ok(());
    trace(subject, seed, &mut |line| {
        if lines.is_ok() {
            lines = reader.line(&shaketable_sim::trace::json::parse(line));
        }
    });
    let annotations = reader.annotations();
    let recording = lines.and_then(|()| reader.finish()).expect("what is traced can be read");
    let properties = properties(&recording, Some(subject.scenario.checks()), tables);
    let Subject { scenario, side } = subject;
    let kept = scenario.recorded.as_ref().is_some_and(|recorded| recorded.seed == seed.0);
    let reproduce = match side {
        Side::Own if kept => command(&format!("replay {}", quoted(&scenario.path))),
        _ => from_seed(&scenario.path, scenario.strategy, side, seed.0),
    };
    TracedRun { annotations: with_bug(annotations, &recording, tables), recording, reproduce, properties }
}

/// Returns whether a file is a trace, and not a scenario, by its first character.
pub(crate) fn is_trace(path: &Path) -> bool {
    input::open(path).and_then(Text::new).is_ok_and(|text| text.head().trim_start().starts_with('{'))
}

fn read_trace(path: &Path, tables: &Tables) -> Result<TracedRun, String> {
    // Isolating runs would not make a large trace fit into memory.
    journal::forbid_restart();
    let unreadable = |error| format!("error: cannot read {}: {error}\n", path.display());
    let mut input = input::open(path).and_then(Text::new).map_err(unreadable)?;
    let mut reader = Reader::new();
    let (mut text, mut checks) = (Vec::new(), None);
    for number in 1_u64.. {
        text.clear();
        let read = input.by_ref().take(LONGEST).read_until(b'\n', &mut text).map_err(unreadable)?;
        if read == 0 {
            break;
        }
        let wrong = |given: String, allowed: &str| {
            format!("error: {given}\n  --> {}:{number}\n   = help: {allowed}\n", path.display())
        };
        if read as u64 == LONGEST {
            return Err(wrong(format!("line is longer than {LONGEST} bytes"), "a trace has one event per line"));
        }
        if text.trim_ascii().is_empty() {
            continue;
        }
        let text = str::from_utf8(&text).map_err(|_| wrong("invalid UTF-8".to_owned(), UNDECODED))?;
        let line: Value = pasted::json(text)
            .map_err(|error| wrong(format!("invalid JSON: {error}"), "a trace has one JSON object per line"))?;
        reader.line(&line).map_err(|error| wrong(error.given, &error.allowed))?;
        if checks.is_none() && line.get("trace").is_some() {
            checks = line.get("checks").and_then(|checks| Vec::<Check>::deserialize(checks).ok());
        }
    }
    let annotations = reader.annotations();
    let recording = reader.finish().map_err(|error| format!("error: {}: {error}\n", path.display()))?;
    let properties = properties(&recording, checks, tables);
    // A trace may be an excerpt, or come from another version. Its run may not be reproducible
    // exactly, but the seed is known.
    let about = &recording.about;
    let reproduce = command(&format!("replay {} --seed {}", quoted(Path::new(&about.scenario)), about.seed));
    Ok(TracedRun { annotations: with_bug(annotations, &recording, tables), recording, reproduce, properties })
}

/// Adds the description of the run's planted bug.
fn with_bug(mut annotations: Annotations, recording: &Recording, tables: &Tables) -> Annotations {
    annotations.bug = recording.about.protocol.split_once('/').and_then(|(protocol, bug)| {
        let protocol = tables.protocols.iter().find(|known| known.name == protocol)?;
        Some(protocol.bugs.iter().find(|known| known.name == bug)?.doc.to_owned())
    });
    annotations
}

/// Returns the properties of a run, each with its result. Older traces have no `checks`.
fn properties(recording: &Recording, checks: Option<Vec<Check>>, tables: &Tables) -> Vec<Property> {
    let name = recording.about.protocol.split('/').next().unwrap_or_default();
    let protocol = tables.protocols.iter().find(|protocol| protocol.name == name);
    let invariants = protocol.map_or(&[][..], |protocol| &protocol.properties);
    let mut checks = checks.unwrap_or_else(|| {
        let after_heal = protocol.map_or(&[][..], |protocol| protocol.after_heal);
        checks_of_old_trace(&recording.about.unchecked, invariants.iter().map(|known| known.name), after_heal)
    });
    let (verdict, violation) = (recording.outcome.as_ref().map(|outcome| &*outcome.verdict), recording.violation());
    // The operations of a custom workload decide which check its history gets.
    if violation.is_some_and(|violation| violation.signature.starts_with("isolation/")) {
        checks
            .iter_mut()
            .filter(|check| check.stage == Stage::History)
            .for_each(|check| check.name = "isolation".into());
    }
    checks.compact_sort_by_key(|check| check.name.starts_with("invariant/"));
    let runs = Verdicts {
        passed: verdict == Some("pass"),
        violations: violation.iter().map(|violation| &*violation.signature).collect(),
        excused: verdict == Some("assumption-exceeded"),
        served: recording.operations.iter().any(|operation| operation.to.is_some()),
    };
    let property = |check: &Check| {
        let (name, result) = (check.short_name(), check.result(&runs));
        let docs = invariants.iter().map(|known| (known.name, known.doc)).chain(CHECKS.iter().copied());
        let subject = name.strip_prefix("consistency/").unwrap_or(name);
        let doc = docs.chain(LEVELS.iter().copied()).find(|(known, _)| *known == subject).map_or("", |(_, doc)| doc);
        Property {
            name: if name == "panic" { "no-panic" } else { name }.to_owned(),
            doc: match &result {
                CheckResult::NotChecked(why) => format!("Not checked: {why}. The property: {doc}"),
                _ => doc.to_owned(),
            },
            checked: !matches!(result, CheckResult::NotChecked(_)),
            broken: violation.filter(|_| result == CheckResult::Violated).map(|violation| violation.at),
        }
    };
    checks.iter().map(property).collect()
}

/// Reconstructs the checks from a header that only lists the unchecked properties.
fn checks_of_old_trace<'a>(
    unchecked: &[String],
    invariants: impl Iterator<Item = &'a str>,
    after_heal: &[&str],
) -> Vec<Check> {
    let lists = |name: &str| unchecked.iter().any(|listed| listed == name);
    let check = |name: String, stage, listed: bool| {
        let skipped = listed || (stage == Stage::Heal && lists("liveness"));
        Check { name, stage, skipped: skipped.then(|| "the scenario does not check it".to_owned()) }
    };
    let invariant = |name: &str| {
        check(
            format!("invariant/{name}"),
            if after_heal.contains(&name) { Stage::Heal } else { Stage::Event },
            lists(name),
        )
    };
    let others = [
        check("linearizability".to_owned(), Stage::History, lists("linearizability") || lists("isolation")),
        check("liveness".to_owned(), Stage::Heal, false),
        check("panic".to_owned(), Stage::Event, false),
    ];
    invariants.map(invariant).chain(others).collect()
}
