//! `shaketable trace`: shows a run event by event, completely or in part.

mod filters;
mod output;
mod recorded;

use std::io;
use std::mem::ManuallyDrop;
use std::path::PathBuf;

use clap::{Args, ValueEnum};
use shaketable_core::input::selection::ComposeOptions;
use shaketable_core::output::terminal::{NARROWEST, WIDEST, columns, stderr_style, stdout_style, tell};
use shaketable_core::scenario::tables::Tables;
use shaketable_core::trace::traced_run::{Source, TracedRun};
use shaketable_reports::export::{self, Limit};
use shaketable_reports::page::page;
use shaketable_sim::base::time::Span;
use shaketable_sim::plan::Outline;
use shaketable_sim::trace::Scope;
use shaketable_sim::trace::json::Writer;
use shaketable_text::recording::{Filter, Place, Recording, Stream};
use shaketable_text::traffic::{Selection, requests_json, requests_text};
use shaketable_text::{Exit, Length, Side, Style, causal_slice, grouped, spacetime};

use crate::options::number::{number, number_in};
use crate::options::{Look, Which};
use filters::{by_name_and_time, filter, ordered, selection};
use output::Output;
use recorded::{Part, record};

#[derive(Args, Debug)]
pub struct Trace {
    /// Take the run from this saved case or scenario, or from this trace of `shaketable replay`
    ///
    /// With `-`, a trace is read from stdin. A trace may be compressed with gzip.
    #[arg(value_name = "FILE")]
    #[arg(default_value_if("compose_files", clap::builder::ArgPredicate::IsPresent, "."))]
    #[arg(required = false, required_unless_present = "compose_files")]
    pub(crate) path: PathBuf,

    #[command(flatten)]
    pub(crate) which: Which,

    /// Choose the output format
    #[arg(long = "as", value_enum, default_value_t, value_name = "FORMAT")]
    pub(crate) format: Shape,

    /// Write to this file instead of stdout
    #[arg(short, long, value_name = "FILE")]
    pub(crate) out: Option<PathBuf>,

    /// Draw diagrams at most this many columns wide [default: the width of the terminal, or 80]
    #[arg(long, value_parser = number_in::<u16>(NARROWEST..=WIDEST), value_name = "N")]
    pub(crate) width: Option<u16>,

    /// In the format `text`, print messages, records and effects in full
    #[arg(long)]
    pub(crate) full: bool,

    /// List the requests of programs with their responses instead of events, in the format `text`
    /// or `json`
    #[arg(long, conflicts_with_all = ["kinds", "labels", "operation", "cause", "full"], help_heading = "Programs")]
    pub(crate) requests: bool,

    #[command(flatten)]
    pub(crate) filter: Wanted,

    #[command(flatten)]
    pub(crate) compose: ComposeOptions,
}

/// Filters: which events to show.
#[derive(Args, Debug)]
#[command(next_help_heading = "Filters")]
pub(crate) struct Wanted {
    /// Show only events on these nodes and clients, such as `n1,c2`; faults belong to `world`
    #[arg(long = "node", value_delimiter = ',', value_name = "NAME")]
    pub(crate) lanes: Vec<String>,

    /// Show only these event types, such as `message,timer`
    #[arg(long = "kind", value_delimiter = ',', value_name = "KIND")]
    pub(crate) kinds: Vec<String>,

    /// Show only events about this message, timer, operation, fault or key, such as `Vote` or `k7`
    #[arg(long = "about", value_delimiter = ',', value_name = "NAME")]
    pub(crate) labels: Vec<String>,

    /// Show only events at or after this time, such as `1.5s`
    #[arg(long, value_name = "TIME")]
    pub(crate) from: Option<Span>,

    /// Show only events at or before this time, such as `2s`
    #[arg(long, value_name = "TIME")]
    pub(crate) to: Option<Span>,

    /// Show only events that belong to this operation, such as `c1#7`, from its invocation to its
    /// return
    #[arg(long, value_name = "ID")]
    pub(crate) operation: Option<String>,

    /// Show only the causes and effects of this event, such as `1234`; `violation` selects the
    /// event at which the violation was detected
    #[arg(long, value_name = "EVENT")]
    pub(crate) cause: Option<String>,

    /// With `--cause`, follow this many causal steps in each direction [default: enough for about
    /// forty events]
    #[arg(long, value_parser = number::<u32>, value_name = "N", requires = "cause")]
    pub(crate) hops: Option<u32>,

    /// Show only the packets or requests of the connections with this host or port at one end, such
    /// as `redis:6379`, `50711` or `api`
    #[arg(long = "connection", value_delimiter = ',', value_name = "END", help_heading = "Programs")]
    pub(crate) connections: Vec<String>,

    /// With `--requests`, show only the requests without a response
    #[arg(long, requires = "requests", help_heading = "Programs")]
    pub(crate) unanswered: bool,

    /// Include periodic background traffic, such as heartbeats
    #[arg(long)]
    pub(crate) routine: bool,
}

/// Output formats of `trace`.
#[derive(Clone, Copy, PartialEq, Eq, Default, ValueEnum, Debug)]
pub(crate) enum Shape {
    /// Print one line for each event
    #[default]
    Text,
    /// Draw a space-time diagram in the terminal, with a column for each node and client
    Lanes,
    /// Write one JSON object per line for each event
    Json,
    /// Write a self-contained HTML page of the whole run, regardless of the filters
    Page,
    /// Write JSON for ui.perfetto.dev and chrome://tracing, which draw the messages as arrows
    Perfetto,
    /// Write a log with vector clocks for ShiViz
    Shiviz,
    /// Write a sequence diagram for Markdown
    Mermaid,
    /// Write a graph for Graphviz
    Dot,
    /// Write a table with a row for each client operation and its result
    Csv,
}

impl Shape {
    /// Returns whether this is a diagram, which only few events fit into.
    pub(crate) fn is_picture(self) -> bool {
        matches!(self, Shape::Lanes | Shape::Mermaid | Shape::Dot)
    }

    /// Returns the limit of the program that reads this format.
    fn limit(self) -> Option<Limit> {
        match self {
            Shape::Mermaid => Some(Limit::Mermaid),
            Shape::Shiviz => Some(Limit::Shiviz),
            Shape::Dot => Some(Limit::Graphviz),
            _ => None,
        }
    }
}

impl Wanted {
    /// Returns whether no filter is set.
    pub(crate) fn is_everything(&self) -> bool {
        let Wanted {
            lanes,
            kinds,
            labels,
            from,
            to,
            operation,
            cause,
            connections,
            hops: _,
            unanswered: _,
            routine: _,
        } = self;
        lanes.is_empty()
            && connections.is_empty()
            && kinds.is_empty()
            && labels.is_empty()
            && from.or(*to).is_none()
            && operation.is_none()
            && cause.is_none()
    }
}

/// The amount of streamed text that is written at once, in bytes.
const CHUNK: usize = 64 << 10;

/// Shows the run in `args`.
///
/// # Errors
/// If it cannot be printed.
pub(super) fn trace(args: &Trace, look: &Look, tables: &Tables) -> io::Result<Exit> {
    if args.requests && !matches!(args.format, Shape::Text | Shape::Json) {
        tell("error: `--requests` writes only text or JSON\n   = help: pass `--format text` or `--format json`\n");
        return Ok(Exit::Usage);
    }
    Ok(show(args, look, tables).map_or_else(
        |wrong| {
            tell(&wrong);
            Exit::Usage
        },
        |()| Exit::Pass,
    ))
}

/// # Errors
/// If the trace or a filter is wrong, or the output cannot be written. The message is for people.
fn show(args: &Trace, look: &Look, tables: &Tables) -> Result<(), String> {
    let warn = |warning: &str| {
        if !look.quiet {
            tell(warning);
        }
    };
    let color = stderr_style(look.color) == Style::Color;
    let mut source = Source::open(&args.path, args.which.run(), Side::Own, tables, color)?;
    if let (Source::Run(scenario, ..), Shape::Csv, true) = (&mut source, args.format, args.filter.is_everything()) {
        scenario.plan.outline = (!scenario.protocol.hosted).then_some(Outline::WithOperations);
    }
    let rehearsal = source.rehearse().inspect_err(|warning| warn(warning)).ok().flatten();
    let needs_later_events = args.filter.operation.is_some()
        || args.filter.cause.is_some()
        || args.requests
        || !args.filter.connections.is_empty();
    if matches!(args.format, Shape::Text | Shape::Json) && !needs_later_events {
        drop(rehearsal);
        return stream(&source, args);
    }
    let (run, part) = record(&source, rehearsal, args, tables)?;
    // The process is about to end, and freeing a long recording takes as long as its simulation.
    let run = ManuallyDrop::new(run);
    let (filter, selection) = (filter(&run.recording, args)?, selection(&run.recording.traffic, args)?);
    // Files have no colours.
    let style = if args.out.is_some() { Style::Plain } else { stdout_style(look.color) };
    let mut out = Output::create(args.out.as_deref())?;
    match (args.requests, args.format) {
        (true, Shape::Json) => out.write(&requests_json(&run.recording.traffic, &selection)),
        (true, _) => out.write(&requests_text(&run.recording.traffic, &selection, style)),
        (false, _) => {
            let (places, warning) = within_limit(&run, part, select(&run, &filter, &selection, args), args);
            warning.as_deref().into_iter().for_each(warn);
            write(&run, &places, args, style, &mut out);
        }
    }
    out.commit()
}

/// Returns the events to show.
fn select(run: &TracedRun, filter: &Filter, selection: &Selection, args: &Trace) -> Vec<Place> {
    // A diagram of all events would be unreadable.
    let is_slice = args.format.is_picture() && args.filter.is_everything();
    let telling = if is_slice { run.recording.telling() } else { Vec::new() };
    let mut places = if telling.is_empty() { run.recording.select(filter) } else { telling };
    if !selection.connections.is_empty() {
        let events = run.recording.traffic.events_of(&selection.connections);
        places.retain(|place| events.binary_search(place).is_ok());
    }
    places
}

/// Writes each selected event as soon as it is read, without recording the run.
///
/// # Errors
/// If the trace or a filter is wrong, or the output cannot be written. The message is for people.
fn stream(source: &Source<'_>, args: &Trace) -> Result<(), String> {
    ordered(args)?;
    let mut out = Output::create(args.out.as_deref())?;
    let (mut stream, mut text) = (Stream::new(args.format == Shape::Text), Writer::default());
    let (mut names, mut selection, mut unknown) = (0, Filter::default(), None);
    source.lines(Scope::Events, &mut |line| {
        let Some(event) = stream.read(line)?.filter(|_| !out.has_failed()) else { return Ok(()) };
        let recording = event.recording;
        let known = recording.lanes.len() + recording.kinds.words().len() + recording.labels.words().len();
        if std::mem::replace(&mut names, known) != known {
            (selection, unknown) = by_name_and_time(recording, args);
        }
        if selection.accepts(recording.event(event.place)) {
            write_event(recording, event.place, event.cause, args, &mut text);
        }
        // A filter with an unknown name is an error without output, unless the name appears later.
        if text.position() >= CHUNK && unknown.is_none() {
            out.write(text.as_str());
            text.clear();
        }
        Ok(())
    })?;
    let names = stream.finish().map_err(|error| format!("error: {}: {error}\n", args.path.display()))?;
    filter(&names, args)?;
    out.write(text.as_str());
    out.commit()
}

/// Appends an event as text or as JSON. `cause` is the number of its cause.
fn write_event(recording: &Recording, place: Place, cause: Option<u64>, args: &Trace, text: &mut Writer) {
    if args.format == Shape::Json {
        recording.write_line(recording.event(place), cause, text);
        text.char('\n');
    } else {
        recording.write_listing(place, cause, if args.full { Length::FULL } else { Length::BRIEF }, text);
    }
}

/// Cuts a whole run to what the reader of the format can take. Events that filters have chosen all
/// stay. Returns a warning in both cases if they are too many.
fn within_limit(run: &TracedRun, part: Part, places: Vec<Place>, args: &Trace) -> (Vec<Place>, Option<String>) {
    let recording = &run.recording;
    let Some(limit) = args.format.limit().filter(|limit| !limit.allows(recording, &places)) else {
        return (places, None);
    };
    let (reason, all) = (limit.reason(), grouped(places.len() as u64));
    let help = "   = help: select events with `--from`, `--to`, `--node` or `--cause`";
    if !args.filter.is_everything() {
        return (places, Some(format!("warning: {reason}: the {all} selected events are too many\n{help}\n")));
    }
    let places = limit.fit(recording, &places);
    let (count, last) = (grouped(places.len() as u64), places.last().map(|place| recording.event(*place).at));
    let all = if part == Part::Beginning { format!("at least {all}") } else { all };
    let kept = format!("wrote {count} of {all} events, up to {}", last.unwrap_or_default());
    (places, Some(format!("warning: {reason}: {kept}\n{help}; `--from 0s` writes all events\n")))
}

fn write(run: &TracedRun, places: &[Place], args: &Trace, style: Style, out: &mut Output<'_>) {
    let recording = &run.recording;
    match args.format {
        Shape::Page => out.write(&page(&run.alone(), None)),
        Shape::Lanes if args.filter.is_everything() && recording.violation().is_some() => {
            out.write(&causal_slice(recording, columns(args.width), style));
        }
        Shape::Lanes => out.write(&spacetime(recording, places, columns(args.width), style)),
        Shape::Perfetto => export::perfetto(recording, places, &mut |part| out.write(part)),
        Shape::Shiviz => out.write(&export::shiviz(recording, places)),
        Shape::Mermaid => out.write(&export::mermaid(recording, places)),
        Shape::Dot => out.write(&export::dot(recording, places)),
        Shape::Csv => out.write(&export::csv(recording, places)),
        Shape::Text | Shape::Json => {
            let mut text = Writer::default();
            for &place in places {
                write_event(recording, place, recording.cause_number(recording.event(place)), args, &mut text);
            }
            out.write(text.as_str());
        }
    }
}
