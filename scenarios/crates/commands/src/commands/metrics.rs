//! `shaketable metrics`: writes a run as Prometheus would have seen it, or a test of alerts.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use clap::{Args, ValueEnum};
use jiff::Timestamp;
use shaketable_core::input;
use shaketable_core::input::selection::ComposeOptions;
use shaketable_core::output::atomic_file::{can_write, write_atomic};
use shaketable_core::output::destination::is_stream;
use shaketable_core::output::terminal::{print, stderr_style, tell};
use shaketable_core::scenario::tables::Tables;
use shaketable_core::trace::traced_run::{Keep, Source};
use shaketable_reports::export::metrics::{Expectation, Metrics, Names, parse_duration};
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::param::nearest;
use shaketable_text::recording::Recording;
use shaketable_text::{Exit, Side, Style, visible};

use crate::input::alert_rules::alert_names;
use crate::options::number::number;
use crate::options::{Look, Which};

#[derive(Args, Debug)]
pub struct MetricsArgs {
    /// Take the run from this trace, saved case or scenario; `-` reads a trace from stdin
    #[arg(value_name = "FILE")]
    #[arg(default_value_if("compose_files", clap::builder::ArgPredicate::IsPresent, "."))]
    #[arg(required = false, required_unless_present = "compose_files")]
    pub(crate) path: PathBuf,

    #[command(flatten)]
    pub(crate) which: Which,

    /// Choose the output format
    #[arg(long = "as", value_enum, default_value_t, value_name = "FORMAT")]
    pub(crate) format: Exposition,

    /// Write to this file instead of stdout
    #[arg(short, long, value_name = "FILE")]
    pub(crate) out: Option<PathBuf>,

    /// Scrape the metrics at this interval of simulated time [default: 15s, or less if the run is
    /// shorter than ten minutes]
    #[arg(long, value_parser = parse_duration, value_name = "TIME")]
    pub(crate) interval: Option<Span>,

    /// For `openmetrics`, let the run begin at this RFC 3339 date or Unix time [default:
    /// 2023-11-14T22:13:20Z]
    #[arg(long, value_parser = parse_date, value_name = "DATE")]
    pub(crate) begin: Option<u32>,

    /// For `prometheus`, scrape the metrics at this time, such as `12s` [default: the end of the
    /// run]
    #[arg(long, value_parser = parse_duration, value_name = "TIME")]
    pub(crate) at: Option<Span>,

    /// For `rule-test`, test the alerts in this file of Prometheus rules; repeat the option for
    /// each file
    #[arg(long, required_if_eq("format", "rule-test"), value_name = "FILE")]
    pub(crate) rules: Vec<PathBuf>,

    /// For `rule-test`, state the condition that an alert must detect, as in
    /// `NoLeader=no-leader/1m`; repeat the option for each alert
    ///
    /// The alert must fire once the condition TRUTH has held for WAIT, and must not fire otherwise.
    /// WINDOW is the rule's lookback window. The conditions are no-leader, leaderless-node,
    /// no-quorum, node-down, unserved, slow-sync and never.
    #[arg(long, required_if_eq("format", "rule-test"), value_name = "ALERT=TRUTH[/WAIT[/WINDOW]]")]
    pub(crate) expect: Vec<Expectation>,

    /// Also export the metrics under the names that a real system uses
    #[arg(long, value_enum, value_name = "SYSTEM")]
    pub(crate) names: Option<System>,

    /// Also export a metric under another name, as in `db_term=shaketable_node_epoch`; repeat the
    /// option for each name
    #[arg(long, value_parser = parse_pair, value_name = "NAME=METRIC")]
    pub(crate) alias: Vec<(String, String)>,

    /// Set a label on all series, as in `job=db`; repeat the option for each label
    #[arg(long, value_parser = parse_pair, value_name = "NAME=VALUE")]
    pub(crate) label: Vec<(String, String)>,

    #[command(flatten)]
    pub(crate) compose: ComposeOptions,
}

/// Output formats of `metrics`.
#[derive(Clone, Copy, PartialEq, Eq, Default, ValueEnum, Debug)]
pub(crate) enum Exposition {
    /// Write the whole run for `promtool tsdb create-blocks-from openmetrics`
    #[default]
    Openmetrics,
    /// Write a single scrape, as a `/metrics` endpoint serves it
    Prometheus,
    /// Write a test of your alert rules against this run, for `promtool test rules`
    RuleTest,
    /// Write the whole run as one JSON object
    Json,
}

/// Systems whose names of metrics are known.
#[derive(Clone, Copy, ValueEnum, Debug)]
pub(crate) enum System {
    Etcd,
}

fn parse_pair(text: &str) -> Result<(String, String), &'static str> {
    let (name, value) = text.split_once('=').ok_or("missing `=`")?;
    Ok((name.trim().to_owned(), value.trim().to_owned()))
}

fn parse_date(text: &str) -> Result<u32, &'static str> {
    let date = || text.trim().parse::<Timestamp>().ok()?.as_second().try_into().ok();
    number(text)
        .ok()
        .or_else(date)
        .ok_or("expected a time between 1970 and 2105, as a date such as `2024-05-01T12:00:00Z` or in Unix seconds")
}

/// When a run begins, in seconds since 1970. It is fixed, so the same run gives the same bytes.
const BEGIN: u32 = 1_700_000_000;

/// Writes the metrics of the run in `args`.
///
/// # Errors
/// If they cannot be printed.
pub(super) fn metrics(args: &MetricsArgs, look: &Look, tables: &Tables) -> io::Result<Exit> {
    let error = |why: String| format!("error: {why}\n");
    let out = args.out.as_deref().filter(|out| *out != Path::new("-"));
    let done = prepare(args, out, look).map_err(error).and_then(|(names, rules)| {
        let color = stderr_style(look.color) == Style::Color;
        let run = Source::open(&args.path, args.which.run(), Side::Own, tables, color)?.record(Keep::EVENTS, tables)?;
        let text = written(&run.recording, &names, &rules, args, look).map_err(error)?;
        match out {
            Some(out) => write_atomic(out, &text).map(|()| String::new()).map_err(|why| error(unwritable(out, &why))),
            None => Ok(text),
        }
    });
    match done {
        Ok(text) => print(&text).map(|()| Exit::Pass),
        Err(wrong) => {
            tell(&wrong);
            Ok(Exit::Usage)
        }
    }
}

fn unwritable(path: &Path, error: &io::Error) -> String {
    format!("cannot write {}: {error}", path.display())
}

/// Checks all that can be checked before the run. Returns the names, and the paths of the rules.
fn prepare(args: &MetricsArgs, out: Option<&Path>, look: &Look) -> Result<(Names, Vec<String>), String> {
    for (option, given, fits, formats) in [
        ("at", args.at.is_some(), args.format == Exposition::Prometheus, "prometheus"),
        ("begin", args.begin.is_some(), args.format == Exposition::Openmetrics, "openmetrics"),
        ("interval", args.interval.is_some(), args.format != Exposition::Prometheus, "openmetrics` or `--as rule-test"),
        ("rules", !args.rules.is_empty(), args.format == Exposition::RuleTest, "rule-test"),
        ("expect", !args.expect.is_empty(), args.format == Exposition::RuleTest, "rule-test"),
    ] {
        if given && !fits {
            return Err(format!("`--{option}` requires `--as {formats}`"));
        }
    }
    let mut names = match args.names {
        Some(System::Etcd) => Names::etcd(),
        None => Names::default(),
    };
    args.alias.iter().try_for_each(|(name, of)| names.alias(name, of))?;
    args.label.iter().try_for_each(|(name, value)| names.label(name, value))?;
    check_alerts(args, look)?;
    let as_given = || args.rules.iter().map(|path| path.display().to_string()).collect();
    let Some(out) = out else { return Ok((names, as_given())) };
    if is_stream(out) {
        can_write(out).map_err(|error| unwritable(out, &error))?;
        return Ok((names, as_given()));
    }
    let rules = can_write(out).and_then(|()| args.rules.iter().map(|path| seen_from(out, path)).collect());
    Ok((names, rules.map_err(|error| unwritable(out, &error))?))
}

/// Fails if the rules lack an expected alert. `promtool` would find it silent, and pass.
///
/// A file with a syntax error may be a template that is expanded later. It gets only a warning, as
/// long as it mentions the expected alerts that the other files lack.
fn check_alerts(args: &MetricsArgs, look: &Look) -> Result<(), String> {
    let (mut alerts, mut invalid) = (Vec::new(), Vec::new());
    for path in &args.rules {
        let text = fs::read(path)
            .and_then(|bytes| input::decode(&bytes))
            .map_err(|error| format!("cannot read {}: {error}", path.display()))?;
        match alert_names(&text) {
            Ok(names) => alerts.extend(names),
            Err(error) => invalid.push((text, format!("{}:{}", path.display(), visible(&error)))),
        }
    }
    let exists =
        |alert: &str| alerts.iter().any(|name| name == alert) || invalid.iter().any(|(text, _)| text.contains(alert));
    let Some(missing) = args.expect.iter().map(|expected| expected.alert()).find(|alert| !exists(alert)) else {
        for (_, error) in &invalid {
            warn(look, &format!("{error}; its alert names were not checked"));
        }
        return Ok(());
    };
    let help = match (invalid.first(), nearest(missing, alerts.iter().map(String::as_str))) {
        (Some((_, error)), _) => error.clone(),
        (None, Some(near)) => format!("did you mean `{}`?", visible(near)),
        (None, None) if alerts.is_empty() => "they contain no `alert: NAME` entry".to_owned(),
        (None, None) => format!("they define {}", visible(&alerts.join(", "))),
    };
    Err(format!("the rules have no alert `{missing}`: {help}"))
}

fn warn(look: &Look, warning: &str) {
    if !look.quiet {
        tell(&format!("warning: {warning}\n"));
    }
}

/// Returns a path as seen from the folder of the test, which is where `promtool` looks for it.
fn seen_from(test: &Path, path: &Path) -> io::Result<String> {
    if path.is_absolute() {
        return Ok(path.display().to_string());
    }
    let (folder, path) = (test.with_file_name(".").canonicalize()?, path.canonicalize()?);
    let shared = folder.iter().zip(&path).take_while(|(one, other)| one == other).count();
    let relative: PathBuf = folder.iter().skip(shared).map(|_| "..".as_ref()).chain(path.iter().skip(shared)).collect();
    Ok(relative.display().to_string())
}

fn written(
    recording: &Recording,
    names: &Names,
    rules: &[String],
    args: &MetricsArgs,
    look: &Look,
) -> Result<String, String> {
    let metrics = Metrics::of(recording, names)?;
    match &recording.outcome {
        Some(outcome) if outcome.verdict == "pass" => {}
        Some(outcome) => {
            warn(look, &format!("the run ends at {} with the verdict `{}`", metrics.end(), outcome.verdict))
        }
        None => warn(look, &format!("the trace is truncated at {}", metrics.end())),
    }
    let interval = args.interval.unwrap_or_else(|| metrics.interval());
    match args.format {
        Exposition::Openmetrics => metrics.openmetrics(interval, args.begin.unwrap_or(BEGIN)),
        Exposition::Prometheus => metrics.prometheus(args.at.map_or(metrics.end(), |at| Instant::ZERO + at)),
        Exposition::Json => metrics.json(interval).map(|json| format!("{json}\n")),
        Exposition::RuleTest => {
            let test = metrics.rule_test(interval, rules, &args.expect)?;
            test.warnings.iter().for_each(|warning| warn(look, warning));
            Ok(test.text)
        }
    }
}
