//! A run with its trace: read from a trace file, or run again.

use std::io::{BufRead, Read};
use std::path::Path;

use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::Value;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::Run;
use shaketable_sim::trace::{Field, Line, Scope, json};
use shaketable_text::recording::shown::{MAX_DETAILS, Property, Shown};
use shaketable_text::recording::{Reader, Recording, Unreadable};
use shaketable_text::{Check, Side, command};

use super::inspected::inspect;
use super::properties::{properties, reported_properties};
use super::trace_writer::{TraceFile, footer, header, trace};
use crate::debug::inspection::with_scope;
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

/// The most details that wait in memory until the violation is known, in bytes. A run with more is
/// traced again if its explanation needs early events.
const MAX_RESERVE: usize = 40 << 20;

/// The report of a run with more events or more faults than this offers to shrink it.
const LONG_RUN: usize = 1_000;
const FEW_FAULTS: usize = 5;

/// A run with its trace, and what else is known of it.
pub struct TracedRun {
    /// Recorded events.
    pub recording: Recording,
    /// Command that reproduces the run.
    pub reproduce: String,
    /// Checked properties.
    pub properties: Vec<Property>,
}

impl TracedRun {
    /// Returns the run for a page that has no other.
    pub fn alone(&self) -> Shown<'_> {
        self.shown("this run")
    }

    /// Returns the run for a page, under this name.
    pub fn shown(&self, name: &str) -> Shown<'_> {
        Shown {
            recording: &self.recording,
            name: name.to_owned(),
            reproduce: self.reproduce.clone(),
            properties: self.properties.clone(),
        }
    }
}

/// How much of a run a recording keeps.
#[derive(Clone, Copy)]
pub struct Keep {
    scope: Scope,
    /// Whether all events keep their details, and not only those that a page and a causal slice
    /// use. These take a bounded amount of memory.
    has_all_details: bool,
    /// Whether it has the durable data after each sync, which a trace file lacks.
    has_disks: bool,
}

impl Keep {
    pub const ALL: Keep = Keep { scope: Scope::All, has_all_details: true, has_disks: false };
    /// All events with their details, but nothing that only an explanation or a page needs.
    pub const EVENTS: Keep = Keep { scope: Scope::Events, ..Keep::ALL };
    pub const AS_TRACED: Keep = Keep { has_all_details: false, ..Keep::ALL };
    pub const FOR_PAGE: Keep = Keep { has_disks: true, ..Keep::AS_TRACED };

    /// Returns what a page needs of this, for a run that is known to have no violation.
    pub fn without_violation(self) -> Keep {
        Keep { scope: self.scope.min(Scope::Data), ..self }
    }

    fn reader(self) -> Reader {
        match self.scope {
            _ if self.has_all_details => Reader::new(),
            Scope::All => Reader::with_last_details(MAX_DETAILS).with_reserve(MAX_RESERVE),
            _ => Reader::with_last_details(MAX_DETAILS),
        }
    }
}

/// Receives the lines of a trace.
pub(crate) type Lines<'a> = &'a mut dyn FnMut(&Line) -> Result<(), Unreadable>;

/// Where a trace comes from.
pub enum Source<'a> {
    File(&'a Path),
    Run(Box<Scenario>, Side, Seed),
}

impl Source<'_> {
    /// Opens the trace at `path`, or a seed of the scenario or saved case there. `side` chooses the
    /// protocol with its planted bug or the reference.
    ///
    /// # Errors
    /// If there is a mistake in the file or in the arguments. The message is for people.
    pub fn open<'a>(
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

    /// Passes on the trace line by line. A run records no more than `scope`.
    ///
    /// # Errors
    /// If a file cannot be read, or has a mistake.
    pub fn lines(&self, scope: Scope, lines: Lines<'_>) -> Result<(), String> {
        match self {
            Source::File(path) => file_lines(path, lines),
            Source::Run(scenario, side, seed) => {
                run_lines(Subject { scenario, side: *side }, *seed, scope, lines);
                Ok(())
            }
        }
    }

    /// Records the run.
    ///
    /// # Errors
    /// If a file cannot be read, or has a mistake.
    pub fn record(&self, keep: Keep, tables: &Tables) -> Result<TracedRun, String> {
        match self {
            Source::File(path) => read_trace(path, keep, tables),
            Source::Run(scenario, side, seed) => Ok(record(Subject { scenario, side: *side }, *seed, keep, tables)),
        }
    }
}

/// Runs a seed and records it.
pub fn record(subject: Subject<'_>, seed: Seed, keep: Keep, tables: &Tables) -> TracedRun {
    record_run(subject, seed, keep, tables, None)
}

fn record_run(
    subject: Subject<'_>,
    seed: Seed,
    keep: Keep,
    tables: &Tables,
    mut file: Option<&mut TraceFile>,
) -> TracedRun {
    let is_inspected = !subject.scenario.protocol.hosted && keep.scope > Scope::Events;
    // The file of a failure explains as much as its run.
    if let Some(file) = file.as_mut().filter(|_| is_inspected) {
        file.hold();
    }
    let scope = if file.is_some() { Scope::All } else { keep.scope };
    let source = |lines: Lines<'_>| run_lines(subject, seed, scope, lines);
    let mut run = record_lines(subject, seed, keep, tables, &source, file.as_deref_mut());
    if is_inspected {
        let lines = inspect(&run.recording, subject, seed, keep.has_disks);
        match file {
            Some(file) if keep.has_disks => file.release(&inspect(&run.recording, subject, seed, false), subject, seed),
            Some(file) => file.release(&lines, subject, seed),
            None => {}
        }
        lines.into_iter().for_each(|line| run.recording.add_inspected(&line));
    }
    run
}

/// Returns the recording of a run's outline, if its plan has asked for one. It has the verdict only
/// on request, because the footer is costly.
pub fn outline(subject: Subject<'_>, run: &Run<AnyService>, wants_verdict: bool) -> Option<Recording> {
    let (outline, mut reader, mut line) = (run.diagnosis.outline.as_ref()?, Reader::new(), Line::default());
    reader.read(&header(subject, run.seed)).ok()?;
    for text in outline.lines() {
        line.read(text);
        reader.read(&line).ok()?;
    }
    if wants_verdict {
        reader.read(&footer(subject, run)).ok()?;
    }
    reader.finish().ok()
}

/// Records a run for its page. The trace of a failure of programs is usually in the cache.
pub fn record_for_page(
    runner: Runner<'_>,
    subject: Subject<'_>,
    seed: Seed,
    tables: &Tables,
) -> Result<TracedRun, Cancelled> {
    let keep = if tables.page.is_some() { Keep::FOR_PAGE } else { Keep::AS_TRACED };
    record_cached(runner, subject, seed, keep, tables, None)
}

/// Records a run, or reads its trace from the cache. Writes that trace to a file if there is one.
pub fn record_cached(
    runner: Runner<'_>,
    subject: Subject<'_>,
    seed: Seed,
    keep: Keep,
    tables: &Tables,
    file: Option<&mut TraceFile>,
) -> Result<TracedRun, Cancelled> {
    match runner.trace(subject, seed)? {
        Some(Executed { outcome, trace: Some(events), .. }) => {
            let (header, footer) = (header(subject, seed), footer(subject, &outcome));
            let source = |lines: Lines<'_>| {
                let mut pass_on = |line: &Line| lines(line).expect("a trace is readable");
                pass_on(&header);
                events.lines().filter_map(Line::parse).for_each(|line| pass_on(&line));
                pass_on(&footer);
            };
            Ok(record_lines(subject, seed, keep, tables, &source, file))
        }
        Some(_) if runner.is_over() => Err(Cancelled),
        _ => Ok(record_run(subject, seed, keep, tables, file)),
    }
}

/// Records the lines of `source`, and writes them to a file if there is one.
fn record_lines(
    subject: Subject<'_>,
    seed: Seed,
    keep: Keep,
    tables: &Tables,
    source: &dyn Fn(Lines<'_>),
    mut file: Option<&mut TraceFile>,
) -> TracedRun {
    let (mut recording, reported) = read_lines(Path::new(""), keep, &mut |lines| {
        match file.take() {
            Some(file) => source(&mut |line| {
                file.line(line);
                lines(line)
            }),
            None => source(lines),
        }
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
    let is_long = recording.events.len() > LONG_RUN || scenario.plan.faults.len() > FEW_FAULTS;
    let may_shrink = side == Side::Own && !is_shrunk && !scenario.protocol.hosted && is_long;
    recording.shrink = may_shrink.then(|| shrinking(&scenario.path, scenario.strategy, seed.0));
    TracedRun { recording, reproduce, properties }
}

fn run_lines(subject: Subject<'_>, seed: Seed, scope: Scope, lines: Lines<'_>) {
    // A panic within the run would count as one of the protocol.
    let mut result = Ok(());
    let mut pass_on = |line: &Line| {
        if result.is_ok() {
            result = lines(line);
        }
    };
    with_scope(if subject.scenario.protocol.hosted { Scope::All } else { scope }, || {
        trace(subject, seed, &mut pass_on)
    });
    result.expect("what is traced can be read");
}

/// Reads the trace that `source` produces. The violation is known only at its end, so the trace is
/// produced again if details that explain the violation were dropped and are not in reserve.
fn read_lines(
    path: &Path,
    keep: Keep,
    source: &mut dyn FnMut(Lines<'_>) -> Result<(), String>,
) -> Result<(Recording, Vec<Property>), String> {
    let mut pass = |mut reader: Reader| {
        let mut footer = Value::Null;
        source(&mut |line| {
            if line.has(Field::Verdict) {
                footer = json::parse(&line.to_json());
            }
            reader.read(line)
        })?;
        let recording = reader.finish().map_err(|error| format!("error: {}: {error}\n", path.display()))?;
        let reported = reported_properties(&footer, &recording);
        Ok((recording, reported))
    };
    let mut first = pass(keep.reader())?;
    let Some(second) = first.0.focus_on_violation(MAX_DETAILS) else { return Ok(first) };
    drop(first);
    pass(second)
}

/// Returns whether a file is a trace, and not a scenario, by its first character.
pub fn is_trace(path: &Path) -> bool {
    input::open(path).and_then(Text::new).is_ok_and(|text| text.head().trim_start().starts_with('{'))
}

fn file_lines(path: &Path, lines: Lines<'_>) -> Result<(), String> {
    // Isolating runs would not make a large trace fit into memory.
    journal::forbid_restart();
    let unreadable = |error| format!("error: cannot read {}: {error}\n", path.display());
    let mut input = input::open(path).and_then(Text::new).map_err(unreadable)?;
    let (mut text, mut line) = (Vec::new(), Line::default());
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
        let is_object = if json::is_compact(text.trim_ascii()) && serde_json::from_str::<IgnoredAny>(text).is_ok() {
            line.read(text.trim_ascii())
        } else {
            let value: Value = serde_json::from_str(text)
                .map_err(|error| wrong(format!("invalid JSON: {error}"), "a trace has one JSON object per line"))?;
            line.read(&value.to_string())
        };
        let read = if is_object { lines(&line) } else { Err(Unreadable::not_an_object()) };
        read.map_err(|error| wrong(error.given, &error.allowed))?;
    }
    Ok(())
}

fn read_trace(path: &Path, keep: Keep, tables: &Tables) -> Result<TracedRun, String> {
    let mut header = None;
    let (mut recording, reported) = read_lines(path, keep, &mut |lines| {
        file_lines(path, &mut |line| {
            header.get_or_insert_with(|| json::parse(&line.to_json()));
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

#[cfg(test)]
mod tests {
    use std::sync::atomic::Ordering;

    use super::*;
    use crate::execution::runner::{Outputs, unlimited};
    use crate::testing::counting::counted;
    use crate::testing::fakes::Folder;

    #[test]
    fn the_trace_file_of_a_costly_run_comes_from_its_repetition() {
        let (folder, (runtime, scenario)) = (Folder::new("trace-cached"), counted("trace file"));
        let (path, subject, seed) = (folder.write("trace.ndjson", "old"), Subject::own(&scenario), Seed(3));
        subject.twice(seed, Outputs::TRACE);
        let (mut file, tables) = (TraceFile::create(&path).unwrap(), crate::testing::shipped());
        unlimited(record_cached(Runner::UNLIMITED, subject, seed, Keep::FOR_PAGE, &tables, Some(&mut file)));
        file.finish().unwrap();
        assert_eq!(runtime.executions.load(Ordering::Relaxed), 2);
        let mut expected = String::new();
        trace(subject, seed, &mut |line| expected += &(line.to_json() + "\n"));
        assert_eq!(std::fs::read_to_string(path).unwrap(), expected);
    }
}
