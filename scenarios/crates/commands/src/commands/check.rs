//! `shaketable check`: checks recorded histories of any system.

use std::io;
use std::panic;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::thread;

use clap::builder::{PossibleValuesParser, TypedValueParser};
use clap::{Args, ValueEnum};
use shaketable_core::guard::interrupt::{self, POLL_INTERVAL};
use shaketable_core::guard::{self, journal};
use shaketable_core::input::forbid_restart_if_piped;
use shaketable_core::output::terminal::{NARROWEST, WIDEST, columns, print, stderr_style, stdout_style, tell};
use shaketable_histories::calls::Keyed;
use shaketable_histories::models::{Model, all, named};
use shaketable_histories::rename::Rename;
use shaketable_histories::typed::parse_value;
use shaketable_histories::value::Value;
use shaketable_histories::{CheckOptions, HistoryOptions, check_file, source};
use shaketable_reports::documents::Document;
use shaketable_reports::junit::outcomes_junit;
use shaketable_sim::check::linearizable::Budget;
use shaketable_sim::check::transactions::Assumptions;
use shaketable_text::Style;
use shaketable_text::{Checked, Exit, Wrong, checked, checked_json, checked_verdict, command, wrong};

use crate::input::history_files;
use crate::options::number::number_in;
use crate::options::{Format, Look};
use crate::output::junit::Junit;
use crate::output::report_file::Report;

#[derive(Args, Debug)]
#[command(after_long_help = about())]
pub struct Check {
    /// Check the histories in these files or directories; `-` reads one from stdin
    ///
    /// Files may be compressed with gzip. Directories are searched recursively for *.ndjson,
    /// *.jsonl, *.json, *.edn, *.log, *.txt, *.csv, *.tsv and *.jepsen. The directory of a Jepsen
    /// test, or of a report of etcd's robustness tests, counts as one history.
    #[arg(required = true, value_name = "PATH")]
    pub(crate) paths: Vec<PathBuf>,

    /// Check the operations against this model of a data type, such as `cas-register`
    ///
    /// The default is the model that the history names. If it names none, the default is the model
    /// that has all of its operations.
    #[arg(long, value_parser = model_parser(), value_name = "MODEL")]
    pub(crate) model: Option<&'static Model>,

    /// Read the histories in this format [default: detected from the start of each file]
    #[arg(long, value_enum, value_name = "FORMAT")]
    pub(crate) input: Option<source::Format>,

    /// Choose whether to read the values as key-value pairs if the events have no `key`
    #[arg(long, value_enum, default_value_t, value_name = "WHEN")]
    pub(crate) keyed: Keyed,

    /// Rename operations to those of the model, such as `set=write` or `0=get,1=put`
    #[arg(long, value_parser = Rename::parse, value_delimiter = ',', value_name = "OLD=NEW")]
    pub(crate) rename: Vec<Rename>,

    /// In Jepsen logs, treat a `cas` that failed without a reason as having found another value
    ///
    /// Without this option, a failed operation had no effect, and says nothing about the value.
    #[arg(long)]
    pub(crate) strict_cas: bool,

    /// Let every register and map entry start with this value, such as `0` [default: nil]
    ///
    /// Counters always start at 0, and collections always start empty.
    #[arg(long, value_parser = parse_value, allow_hyphen_values = true, value_name = "VALUE")]
    pub(crate) initial: Option<Value>,

    /// Let this consistency level decide the exit code [default: `linearizable`, or
    /// `strict-serializable` for transactions]
    #[arg(long, value_parser = level_parser(), value_name = "LEVEL")]
    pub(crate) level: Option<&'static str>,

    /// For the model `rw-register`, assume this consistency of each key, which reveals more
    /// anomalies
    ///
    /// Without an assumption, the checker infers the order of a key's versions from the values
    /// alone. If the assumption is false, the result is meaningless.
    #[arg(long, value_enum, value_name = "WHAT")]
    pub(crate) assume: Vec<Assume>,

    /// Visit at most this many states in the search of each history
    ///
    /// If the limit is exceeded, the result is inconclusive.
    #[arg(long, default_value_t = 50_000_000, value_parser = number_in::<u64>(1..=u64::MAX), value_name = "N")]
    pub(crate) budget_states: u64,

    /// Use at most this much memory for the search of each history, such as `64MB` or `2GiB`
    ///
    /// If the limit is exceeded, the result is inconclusive. The history itself needs additional
    /// memory.
    #[arg(long, default_value = "1GB", value_parser = parse_size, value_name = "SIZE")]
    pub(crate) budget_bytes: u64,

    /// Draw diagrams at most this many columns wide [default: the width of the terminal, or 80]
    #[arg(long, value_parser = number_in::<u16>(NARROWEST..=WIDEST), value_name = "N")]
    pub(crate) width: Option<u16>,

    /// Choose the output format
    #[arg(long, value_enum, default_value_t = Format::Human, env = "SHAKETABLE_FORMAT")]
    pub(crate) format: Format,

    #[command(flatten)]
    pub(crate) report: Report,

    #[command(flatten)]
    pub(crate) junit: Junit,
}

/// Assumptions about the keys of `rw-register`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
pub(crate) enum Assume {
    /// Each individual key is linearizable
    LinearizableKeys,
    /// Each individual key is sequentially consistent
    SequentialKeys,
}

impl Check {
    /// Returns the assumptions that are made.
    pub(crate) fn assumptions(&self) -> Assumptions {
        Assumptions {
            linearizable_keys: self.assume.contains(&Assume::LinearizableKeys),
            sequential_keys: self.assume.contains(&Assume::SequentialKeys),
        }
    }
}

const FORMATS: &str = "\
Formats:
  ndjson  JSON objects, one per line or in an array, or a trace from `shaketable replay`:
          {\"type\":\"invoke\",\"process\":0,\"f\":\"write\",\"value\":3}
  edn     EDN maps, as written by Jepsen and Knossos
  log     Lines of a Jepsen log
  csv     Tables with a header row, as written by `shaketable trace --as csv`
A `test.jepsen` file is recognised regardless of `--input`.

An operation starts with `invoke`. It completes with `ok` if it took effect and returned the given result, or with \
`fail` if it had no effect. After `info`, or without a completion, its outcome is unknown.";

/// Returns the formats and the models, which follow the options in the long help.
fn about() -> String {
    let widest = all().map(|model| model.name.len()).max().unwrap_or(0);
    let lines: Vec<String> = all().map(|model| format!("  {:widest$}  {}", model.name, model.doc)).collect();
    format!("{FORMATS}\n\nModels (`{}` lists a model's operations):\n{}", command("explain NAME"), lines.join("\n"))
}

fn model_parser() -> impl TypedValueParser<Value = &'static Model> {
    PossibleValuesParser::new(all().map(|model| model.name)).try_map(|name| named(&name))
}

fn level_parser() -> impl TypedValueParser<Value = &'static str> {
    let mut levels: Vec<&'static str> = Vec::new();
    for level in all().flat_map(|model| model.levels) {
        if !levels.contains(level) {
            levels.push(level);
        }
    }
    let known = levels.clone();
    PossibleValuesParser::new(levels).map(move |name| *known.iter().find(|level| **level == name).unwrap_or(&""))
}

/// Parses a number of bytes, such as `500000` or `64MB`.
pub fn parse_size(text: &str) -> Result<u64, String> {
    const UNITS: [(&str, u64); 7] = [
        ("kib", 1 << 10),
        ("mib", 1 << 20),
        ("gib", 1 << 30),
        ("kb", 1_000),
        ("mb", 1_000_000),
        ("gb", 1_000_000_000),
        ("b", 1),
    ];
    let text = text.trim().to_lowercase();
    let wrong = || "expected a size such as `500000`, `64MB` or `2GiB`".to_owned();
    let unit = UNITS.iter().find_map(|(name, bytes)| text.strip_suffix(name).map(|number| (number, *bytes)));
    let (number, bytes) = unit.unwrap_or((&text, 1));
    let number: u64 = number.trim_end().replace('_', "").parse().map_err(|_| wrong())?;
    number.checked_mul(bytes).filter(|&size| size >= 1_000).ok_or_else(wrong)
}

/// What the thread that checks has found of one history.
enum Found {
    SoFar(Checked),
    All(Checked),
}

/// Checks the histories in `args`, and prints each result as soon as it is known.
///
/// # Errors
/// If the report cannot be printed.
pub(super) fn check(args: &Check, look: &Look) -> io::Result<Exit> {
    if !args.report.can_be_written() {
        return Ok(Exit::Usage);
    }
    let (paths, wrong_paths, notes) = history_files::histories(&args.paths);
    tell(&wrong_paths);
    tell(&notes);
    let of = paths.len();
    let how = HistoryOptions {
        format: args.input,
        model: args.model,
        keyed: args.keyed,
        renames: args.rename.clone(),
        strict_cas: args.strict_cas,
        initial: args.initial.clone(),
        options: CheckOptions {
            budget: Budget { states: args.budget_states, bytes: args.budget_bytes },
            level: args.level,
            assume: args.assumptions(),
            so_far: &|_| {},
        },
    };
    let stop = interrupt::handle_with_message("stopping");
    let (sender, results) = channel();
    // A check cannot be stopped. After an interrupt, its thread goes on until the process ends.
    let worker = thread::Builder::new().spawn(move || {
        for (index, path) in paths.iter().enumerate().take_while(|_| !stop.load(Ordering::Relaxed)) {
            let so_far = |known| drop(sender.send(Found::SoFar(known)));
            let check = || {
                forbid_restart_if_piped(path);
                check_file(path, &how, &so_far)
            };
            if sender.send(Found::All(check_guarded(index, path, &check))).is_err() {
                return;
            }
        }
    });
    let worker = worker.unwrap_or_else(|error| guard::cannot_start_thread(&error));
    let (mut all, mut partly) = (Vec::new(), false);
    while !partly && let Some(found) = next(&results, stop) {
        partly = matches!(found, Found::SoFar(_));
        let (Found::SoFar(one) | Found::All(one)) = found;
        let key = format!("printed history {}", all.len());
        if journal::recall(&key).is_none() {
            tell(&wrong(&one, stderr_style(look.color)));
            if args.format == Format::Human {
                print(&checked(&one, columns(args.width), stdout_style(look.color)))?;
            }
            journal::keep_now(&key, "");
        }
        all.push(one);
    }
    let whole = all.len() - usize::from(partly);
    let interrupted = stop.load(Ordering::Relaxed) && whole < of;
    if !interrupted && let Err(broken) = worker.join() {
        panic::resume_unwind(broken);
    }
    let written = args.report.write(|| Document::of_check(&all));
    if interrupted {
        let rest = if partly { ", and one was partly checked" } else { "" };
        tell(&format!("interrupted: {whole} of {of} histories were checked{rest}\n"));
    }
    let exit_of = |(index, one): (usize, &Checked)| if ended_worker(index) { Exit::Inconclusive } else { one.exit() };
    let exits = || all.iter().take(whole).enumerate().map(exit_of);
    let exit = args.junit.write(exits().fold(Exit::Pass, Exit::or), &|| {
        let report = |one| wrong(one, Style::Plain) + &checked(one, columns(args.width), Style::Plain);
        let mut tests =
            Vec::from_iter(all.iter().zip(exits()).map(|(one, exit)| (one.name.clone(), exit, report(one))));
        tests.extend(
            interrupted.then(|| ("remaining histories".to_owned(), Exit::Interrupted, "interrupted".to_owned())),
        );
        tests.extend((!wrong_paths.is_empty()).then(|| ("arguments".to_owned(), Exit::Usage, wrong_paths.clone())));
        outcomes_junit("check", &tests)
    });
    let exit = match written && wrong_paths.is_empty() {
        _ if interrupted => Exit::Interrupted,
        true => exit,
        false => exit.or(Exit::Usage),
    };
    print(&match args.format {
        // The error about the arguments is the whole answer.
        Format::Human if of == 0 => String::new(),
        Format::Human => checked_verdict(&all, exit, stdout_style(look.color)),
        Format::Json => format!("{:#}\n", checked_json(&all, interrupted)),
    })?;
    Ok(exit)
}

/// Returns whether an earlier process ended while it checked the history at this index.
fn ended_worker(index: usize) -> bool {
    journal::recall(&format!("history {index}")) == Some("started")
}

/// Checks a history, unless an earlier process ran out of memory with it.
fn check_guarded(index: usize, path: &Path, check: &dyn Fn() -> Checked) -> Checked {
    if ended_worker(index) {
        let given = "inconclusive: the check ran out of memory".to_owned();
        let allowed = "allow more memory, lower `--budget-bytes`, or split the history".to_owned();
        return Checked { name: path.display().to_string(), judged: Err(vec![Wrong { line: 0, given, allowed }]) };
    }
    let key = format!("history {index}");
    journal::keep_now(&key, "started");
    let checked = check();
    journal::keep_now(&key, "finished");
    checked
}

/// Returns the next result, or after an interrupt what is known of it. `None` if there is nothing.
fn next(results: &Receiver<Found>, stop: &AtomicBool) -> Option<Found> {
    let mut known = None;
    loop {
        match results.recv_timeout(POLL_INTERVAL) {
            Ok(all @ Found::All(_)) => return Some(all),
            Ok(so_far) => known = Some(so_far),
            Err(RecvTimeoutError::Timeout) if !stop.load(Ordering::Relaxed) => {}
            Err(_) => return known,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn after_an_interrupt_the_last_that_is_known_counts() {
        let named = |name: &str| Checked { name: name.to_owned(), judged: Err(Vec::new()) };
        let (sender, results) = channel();
        for found in
            [Found::SoFar(named("a")), Found::All(named("b")), Found::SoFar(named("c")), Found::SoFar(named("d"))]
        {
            sender.send(found).unwrap();
        }
        let stop = AtomicBool::new(true);
        assert!(matches!(next(&results, &stop), Some(Found::All(one)) if one.name == "b"));
        assert!(matches!(next(&results, &stop), Some(Found::SoFar(one)) if one.name == "d"));
    }

    #[test]
    fn sizes_have_units() {
        let sizes = [
            ("1000", 1_000),
            ("64MB", 64_000_000),
            ("2GiB", 2 << 30),
            ("5 kB", 5_000),
            (" 64KB ", 64_000),
            ("1_000_000B", 1_000_000),
        ];
        for (text, bytes) in sizes {
            assert_eq!(parse_size(text), Ok(bytes), "{text}");
        }
        for text in ["", "GB", "1TB", "-1", "999", "1.5GB", "99999999999999GB"] {
            assert!(parse_size(text).is_err(), "{text} was read as a size");
        }
    }
}
