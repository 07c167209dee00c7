//! A run with its trace: read from a trace file, or run again.

use std::io::{BufRead, Read};
use std::path::Path;

use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::Value;
use shaketable_reports::page::{MAX_DETAILS, Property, Shown, page};
use shaketable_reports::recording::{Reader, Recording, Unreadable};
use shaketable_reports::{Check, CheckResult, Side, Stage, Verdicts, command, stored};
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::check::CHECKS;
use shaketable_sim::plan::guarantee::LEVELS;
use shaketable_sim::result::evidence::EvidenceCounts;
use shaketable_sim::trace::json;

use super::trace_writer::{footer, header, trace};
use crate::debug::inspection::Inspections;
use crate::execution::reproduce::{from_seed, shrinking};
use crate::execution::run_once::Subject;
use crate::execution::runner::{Executed, Runner};
use crate::guard::journal;
use crate::input::{self, Text, UNDECODED};
use crate::output::shell::quoted;
use crate::runtime::Cancelled;
use crate::scenario::files::read;
use crate::scenario::tables::Tables;
use crate::scenario::{Scenario, Strategy};

/// Maximum length of a line in a trace, in bytes.
const LONGEST: u64 = 16 << 20;

/// The report of a run with more events than this offers to shrink it.
const LONG_RUN: usize = 1_000;

/// A run with its trace, and what else is known of it.
pub(crate) struct TracedRun {
    /// Recorded events.
    pub(crate) recording: Recording,
    /// Command that reproduces the run.
    pub(crate) reproduce: String,
    /// Checked properties.
    pub(crate) properties: Vec<Property>,
}

impl TracedRun {
    /// Returns the page of the run.
    pub(crate) fn page(&self) -> String {
        page(&self.shown("this run"), None)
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

/// The details of events that a recording keeps.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Keep {
    All,
    /// Those that a page and a causal slice use. They take a bounded amount of memory.
    AsTraced,
    /// The same, and the durable data after each sync, which a trace file lacks.
    ForPage,
}

/// Receives the lines of a trace as compact JSON.
pub(crate) type Lines<'a> = &'a mut dyn FnMut(&str) -> Result<(), Unreadable>;

/// Where a trace comes from.
pub(crate) enum Source<'a> {
    File(&'a Path),
    Run(Box<Scenario>, Side, Seed),
}

impl Source<'_> {
    /// Opens the trace at `path`, or a seed of the scenario or saved case there. `side` chooses the
    /// protocol with its planted bug or the reference.
    ///
    /// # Errors
    /// If there is a mistake in the file or in the arguments. The message is for people.
    pub(crate) fn open<'a>(
        path: &'a Path,
        (seed, strategy): (Option<u64>, Strategy),
        side: Side,
        tables: &Tables,
        color: bool,
    ) -> Result<Source<'a>, String> {
        if is_trace(path) {
            if let Some(seed) = seed {
                return Err(format!(
                    "error: {} is a trace of a single seed, so seed {seed} cannot be selected\n",
                    path.display()
                ));
            }
            return Ok(Source::File(path));
        }
        let scenario = read(path, tables, color).and_then(|scenario| scenario.by(strategy))?;
        let recorded_seed = scenario.recorded.as_ref().map(|recorded| recorded.seed);
        let Some(seed) = seed.or(recorded_seed) else {
            let path = scenario.path.display();
            return Err(format!("error: {path} is not a saved case: pass `--seed N`\n"));
        };
        Ok(Source::Run(Box::new(scenario), side, Seed(seed)))
    }

    /// Passes on the trace line by line.
    ///
    /// # Errors
    /// If a file cannot be read, or has a mistake.
    pub(crate) fn lines(&self, lines: Lines<'_>) -> Result<(), String> {
        match self {
            Source::File(path) => file_lines(path, lines),
            Source::Run(scenario, side, seed) => {
                run_lines(Subject { scenario, side: *side }, *seed, lines);
                Ok(())
            }
        }
    }

    /// Records the run.
    ///
    /// # Errors
    /// If a file cannot be read, or has a mistake.
    pub(crate) fn record(&self, keep: Keep, tables: &Tables) -> Result<TracedRun, String> {
        match self {
            Source::File(path) => read_trace(path, keep, tables),
            Source::Run(scenario, side, seed) => {
                Ok(record_with(Subject { scenario, side: *side }, *seed, keep, tables))
            }
        }
    }
}

/// Records the run of [`Source::open`] with all details.
///
/// # Errors
/// If there is a mistake in the file or in the arguments. The message is for people.
pub(crate) fn recorded(
    path: &Path,
    (seed, strategy): (Option<u64>, Strategy),
    side: Side,
    tables: &Tables,
    color: bool,
) -> Result<TracedRun, String> {
    Source::open(path, (seed, strategy), side, tables, color)?.record(Keep::All, tables)
}

/// Runs a seed and records it with all details.
pub(crate) fn record(subject: Subject<'_>, seed: Seed, tables: &Tables) -> TracedRun {
    record_with(subject, seed, Keep::All, tables)
}

fn record_with(subject: Subject<'_>, seed: Seed, keep: Keep, tables: &Tables) -> TracedRun {
    let mut run = record_lines(subject, seed, keep, tables, &|lines| run_lines(subject, seed, lines));
    if !subject.scenario.protocol.hosted {
        super::inspected::inspect(&mut run.recording, subject, seed, keep == Keep::ForPage);
    }
    run
}

/// Returns the inspections that the trace file of a failure needs, to explain as much as its run.
pub(crate) fn inspections(subject: Subject<'_>, seed: Seed, tables: &Tables) -> Inspections {
    let mut run = record_lines(subject, seed, Keep::AsTraced, tables, &|lines| run_lines(subject, seed, lines));
    super::inspected::inspect(&mut run.recording, subject, seed, false)
}

/// Records a run for its page. The trace of a failure of programs is usually in the cache.
pub(crate) fn record_for_page(
    runner: Runner<'_>,
    subject: Subject<'_>,
    seed: Seed,
    tables: &Tables,
) -> Result<TracedRun, Cancelled> {
    record_cached(runner, subject, seed, Keep::ForPage, tables)
}

/// Records a run, or reads its trace from the cache.
pub(crate) fn record_cached(
    runner: Runner<'_>,
    subject: Subject<'_>,
    seed: Seed,
    keep: Keep,
    tables: &Tables,
) -> Result<TracedRun, Cancelled> {
    match runner.trace(subject, seed)? {
        Some(Executed { outcome, trace: Some(events), .. }) => {
            let (header, footer) = (header(subject, seed), footer(subject, &outcome));
            Ok(record_lines(subject, seed, keep, tables, &|lines| {
                let mut all = [header.as_str(), &events, &footer].into_iter().flat_map(str::lines);
                all.try_for_each(lines).expect("a trace is readable");
            }))
        }
        Some(_) if runner.is_over() => Err(Cancelled),
        _ => Ok(record_with(subject, seed, keep, tables)),
    }
}

fn record_lines(
    subject: Subject<'_>,
    seed: Seed,
    keep: Keep,
    tables: &Tables,
    source: &dyn Fn(Lines<'_>),
) -> TracedRun {
    let (mut recording, reported) = read_lines(Path::new(""), keep, &mut |lines| {
        source(lines);
        Ok(())
    })
    .expect("a run has a header");
    let properties = [reported, properties(&recording, Some(subject.scenario.checks()), tables)].concat();
    let Subject { scenario, side } = subject;
    let kept = scenario.recorded.as_ref().is_some_and(|recorded| recorded.seed == seed.0);
    let reproduce = match side {
        Side::Own if kept => command(&format!("replay {}", quoted(&scenario.path))),
        _ => from_seed(&scenario.path, scenario.strategy, side, seed.0),
    };
    recording.bug = bug_doc(&recording, tables);
    let is_shrunk = scenario.recorded.as_ref().is_some_and(|recorded| recorded.shrunk_from.is_some());
    let may_shrink = side == Side::Own && !is_shrunk && !scenario.protocol.hosted && recording.events.len() > LONG_RUN;
    recording.shrink = may_shrink.then(|| shrinking(&scenario.path, scenario.strategy, seed.0));
    TracedRun { recording, reproduce, properties }
}

fn run_lines(subject: Subject<'_>, seed: Seed, lines: Lines<'_>) {
    // A panic within the run would count as one of the protocol.
    let mut result = Ok(());
    trace(subject, seed, &mut |line| {
        if result.is_ok() {
            result = lines(line);
        }
    });
    result.expect("what is traced can be read");
}

/// Reads the trace that `source` produces. The violation is known only at its end, so the trace is
/// produced again if details near the violation were dropped.
fn read_lines(
    path: &Path,
    keep: Keep,
    source: &mut dyn FnMut(Lines<'_>) -> Result<(), String>,
) -> Result<(Recording, Vec<Property>), String> {
    let mut pass = |mut reader: Reader| {
        let mut footer = Value::Null;
        source(&mut |line| {
            if line.starts_with(r#"{"verdict":"#) {
                footer = json::parse(line);
            }
            reader.text(line)
        })?;
        let recording = reader.finish().map_err(|error| format!("error: {}: {error}\n", path.display()))?;
        let reported = reported_properties(&footer, &recording);
        Ok((recording, reported))
    };
    let first = pass(if keep == Keep::All { Reader::new() } else { Reader::with_last_details(MAX_DETAILS) })?;
    let Some(second) = Reader::for_violation(&first.0, MAX_DETAILS) else { return Ok(first) };
    drop(first);
    pass(second)
}

/// Returns whether a file is a trace, and not a scenario, by its first character.
pub(crate) fn is_trace(path: &Path) -> bool {
    input::open(path).and_then(Text::new).is_ok_and(|text| text.head().trim_start().starts_with('{'))
}

fn file_lines(path: &Path, lines: Lines<'_>) -> Result<(), String> {
    // Isolating runs would not make a large trace fit into memory.
    journal::forbid_restart();
    let unreadable = |error| format!("error: cannot read {}: {error}\n", path.display());
    let mut input = input::open(path).and_then(Text::new).map_err(unreadable)?;
    let mut text = Vec::new();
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
        let read = if json::is_compact(text.trim_ascii()) && serde_json::from_str::<IgnoredAny>(text).is_ok() {
            lines(text.trim_ascii())
        } else {
            let line: Value = serde_json::from_str(text)
                .map_err(|error| wrong(format!("invalid JSON: {error}"), "a trace has one JSON object per line"))?;
            lines(&line.to_string())
        };
        read.map_err(|error| wrong(error.given, &error.allowed))?;
    }
    Ok(())
}

fn read_trace(path: &Path, keep: Keep, tables: &Tables) -> Result<TracedRun, String> {
    let mut header = None;
    let (mut recording, reported) = read_lines(path, keep, &mut |lines| {
        file_lines(path, &mut |line| {
            header.get_or_insert_with(|| json::parse(line));
            lines(line)
        })
    })?;
    let strategy = header.as_ref().and_then(|header| Strategy::deserialize(&header["strategy"]).ok());
    let checks = header.and_then(|header| Vec::<Check>::deserialize(header.get("checks")?).ok());
    let properties = [reported, properties(&recording, checks, tables)].concat();
    // A trace may be an excerpt, or come from another version. Its run may not be reproducible
    // exactly, but the seed is known.
    let about = &recording.about;
    let reproduce = from_seed(Path::new(&about.scenario), strategy.unwrap_or_default(), Side::Own, about.seed);
    recording.bug = bug_doc(&recording, tables);
    Ok(TracedRun { recording, reproduce, properties })
}

/// Returns the description of the run's planted bug.
fn bug_doc(recording: &Recording, tables: &Tables) -> Option<String> {
    let (protocol, bug) = recording.about.protocol.split_once('/')?;
    let protocol = tables.protocols.iter().find(|known| known.name == protocol)?;
    Some(protocol.bugs.iter().find(|known| known.name == bug)?.doc.to_owned())
}

/// Returns the properties of a run, each with its result.
fn properties(recording: &Recording, checks: Option<Vec<Check>>, tables: &Tables) -> Vec<Property> {
    let name = recording.about.protocol.split('/').next().unwrap_or_default();
    let protocol = tables.protocols.iter().find(|protocol| protocol.name == name);
    let invariants = protocol.map_or(&[][..], |protocol| &protocol.properties);
    let mut checks = checks.unwrap_or_else(|| {
        let after_heal = protocol.map_or(&[][..], |protocol| protocol.after_heal);
        stored::trace::implied_checks(&recording.about.unchecked, invariants.iter().map(|known| known.name), after_heal)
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
    let mut counts =
        EvidenceCounts { recovery_unobserved: recording.is_recovery_unobserved.into(), ..EvidenceCounts::default() };
    // A page shows the invariants moment by moment, and these have held until the violation.
    *counts.completed.of(Stage::Event) = violation.is_some().into();
    for signature in &recording.also_broken {
        *counts.open.of((signature.clone(), format!("the run has broken {signature}, which is not its verdict"))) = 1;
    }
    let runs = Verdicts {
        runs: 1,
        passed: (verdict == Some("pass")).into(),
        violations: violation.iter().map(|violation| &*violation.signature).collect(),
        excused: verdict == Some("assumption-exceeded"),
        counts: &counts,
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
                CheckResult::NotChecked(why) => format!("Not tested: {why}. The property: {doc}"),
                _ => doc.to_owned(),
            },
            checked: !matches!(result, CheckResult::NotChecked(_)),
            broken: violation.filter(|_| result == CheckResult::Violated).map(|violation| violation.at),
        }
    };
    checks.iter().map(property).collect()
}

/// Returns the properties that programs have reported, starting with that of the verdict.
fn reported_properties(footer: &Value, recording: &Recording) -> Vec<Property> {
    let property = |row: &Value| {
        let notes: Vec<&str> = ["kind", "location", "why"].iter().filter_map(|key| row[key].as_str()).collect();
        Property {
            name: row["name"].as_str().unwrap_or_default().to_owned(),
            doc: notes.join("; "),
            checked: row["why"].is_null(),
            broken: recording.violation().filter(|_| row["result"] == "violated").map(|found| found.at),
        }
    };
    let mut properties: Vec<Property> = footer["checks"].as_array().into_iter().flatten().map(property).collect();
    properties
        .compact_sort_by_key(|property| recording.violation().is_none_or(|found| found.signature != property.name));
    properties
}
