//! `shaketable trace`: shows a run event by event, completely or in part.

mod filters;

use std::io;
use std::path::PathBuf;

use clap::{Args, ValueEnum};
use shaketable_reports::export::{self, Limit};
use shaketable_reports::recording::{Filter, Place, Recording, Stream};
use shaketable_reports::traffic::{Selection, requests_json, requests_text};
use shaketable_reports::{Exit, Length, Side, Style, causal_slice, describe_event, grouped, spacetime, visible};
use shaketable_sim::base::time::Span;

use crate::cli::number::{number, number_in};
use crate::cli::{Look, Which};
use crate::execution::run_once::Subject;
use crate::input::selection::ComposeOptions;
use crate::output::atomic_file::{AtomicFile, write_atomic};
use crate::output::destination::is_stream;
use crate::output::terminal::{NARROWEST, WIDEST, columns, print, stderr_style, stdout_style, tell};
use crate::scenario::tables::Tables;
use crate::trace::traced_run::{Keep, Source, TracedRun};
use filters::{by_name_and_time, filter, ordered, selection};

#[derive(Args, Debug)]
pub(crate) struct Trace {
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
    let color = stderr_style(look.color) == Style::Color;
    let mut source = Source::open(&args.path, args.which.run(), Side::Own, tables, color);
    if let Some(warning) = source.as_mut().ok().and_then(Source::rehearse).filter(|_| !look.quiet) {
        tell(&warning);
    }
    let needs_later_events = args.filter.operation.is_some()
        || args.filter.cause.is_some()
        || args.requests
        || !args.filter.connections.is_empty();
    if let (Ok(source), Shape::Text | Shape::Json, false) = (&source, args.format, needs_later_events) {
        return match stream(source, args) {
            Ok(()) => Ok(Exit::Pass),
            Err(wrong) => {
                tell(&wrong);
                Ok(Exit::Usage)
            }
        };
    }
    let keep = if args.format == Shape::Page || args.requests { Keep::AsTraced } else { Keep::All };
    let found = source
        .and_then(|source| source.record(keep, tables))
        .and_then(|run| Ok((filter(&run.recording, args)?, selection(&run.recording.traffic, args)?, run)));
    let (filter, selection, run) = match found {
        Ok(found) => found,
        Err(wrong) => {
            tell(&wrong);
            return Ok(Exit::Usage);
        }
    };
    // Files have no colours.
    let style = if args.out.is_some() { Style::Plain } else { stdout_style(look.color) };
    let text = match (args.requests, args.format) {
        (true, Shape::Json) => requests_json(&run.recording.traffic, &selection),
        (true, _) => requests_text(&run.recording.traffic, &selection, style),
        (false, _) => {
            let (places, warning) = within_limit(&run, select(&run, &filter, &selection, args), args);
            if let Some(warning) = warning.filter(|_| !look.quiet) {
                tell(&warning);
            }
            shown(&run, &places, args, style)
        }
    };
    match &args.out {
        None => print(&text)?,
        Some(path) => {
            if let Err(error) = write_atomic(path, &text) {
                tell(&format!("error: cannot write {}: {error}\n", path.display()));
                return Ok(Exit::Usage);
            }
        }
    }
    Ok(Exit::Pass)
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
    let unwritable = |error: io::Error| match &args.out {
        Some(path) => format!("error: cannot write {}: {error}\n", path.display()),
        None => format!("error: cannot write: {error}\n"),
    };
    ordered(args)?;
    // A runaway run restarts the command. That must happen before anything is printed.
    if let Source::Run(scenario, side, seed) = source
        && args.out.as_deref().is_none_or(is_stream)
        && scenario.runtime.is_guarded()
    {
        Subject { scenario, side: *side }.run(*seed, None);
    }
    let mut file = args.out.as_deref().map(AtomicFile::create).transpose().map_err(unwritable)?;
    let mut write = |text: &str| file.as_mut().map_or_else(|| print(text), |file| file.write(text));
    let (mut stream, mut text, mut written) = (Stream::new(args.format == Shape::Text), String::new(), Ok(()));
    let (mut names, mut selection, mut unknown) = (0, Filter::default(), None);
    source.lines(&mut |json| {
        let Some(event) = stream.text(json)?.filter(|_| written.is_ok()) else { return Ok(()) };
        let recording = event.recording;
        let known = recording.lanes.len() + recording.kinds.words().len() + recording.labels.words().len();
        if std::mem::replace(&mut names, known) != known {
            (selection, unknown) = by_name_and_time(recording, args);
        }
        match args.format {
            _ if recording.select(&selection).is_empty() => {}
            Shape::Json => {
                event.write_json(&mut text);
                text.push('\n');
            }
            _ => text += &line(recording, event.place, event.cause, length(args)),
        }
        // A filter with an unknown name is an error without output, unless the name appears later.
        if text.len() >= CHUNK && unknown.is_none() {
            written = write(&text);
            text.clear();
        }
        Ok(())
    })?;
    let names = stream.finish().map_err(|error| format!("error: {}: {error}\n", args.path.display()))?;
    filter(&names, args)?;
    written.and_then(|()| write(&text)).and_then(|()| file.map_or(Ok(()), AtomicFile::commit)).map_err(unwritable)
}

fn length(args: &Trace) -> Length {
    if args.full { Length::FULL } else { Length::BRIEF }
}

/// Cuts a whole run to what the reader of the format can take. Events that filters have chosen all
/// stay. Returns a warning in both cases if they are too many.
fn within_limit(run: &TracedRun, places: Vec<Place>, args: &Trace) -> (Vec<Place>, Option<String>) {
    let recording = &run.recording;
    let limit = match args.format {
        Shape::Mermaid => Limit::Mermaid,
        Shape::Shiviz => Limit::Shiviz,
        Shape::Dot => Limit::Graphviz,
        _ => return (places, None),
    };
    if limit.allows(recording, &places) {
        return (places, None);
    }
    let (reason, all) = (limit.reason(), grouped(places.len() as u64));
    let help = "   = help: select events with `--from`, `--to`, `--node` or `--cause`";
    if !args.filter.is_everything() {
        return (places, Some(format!("warning: {reason}: the {all} selected events are too many\n{help}\n")));
    }
    let places = limit.fit(recording, &places);
    let (count, last) = (grouped(places.len() as u64), places.last().map(|place| recording.event(*place).at));
    let kept = format!("wrote {count} of {all} events, up to {}", last.unwrap_or_default());
    (places, Some(format!("warning: {reason}: {kept}\n{help}; `--from 0s` writes all events\n")))
}

fn shown(run: &TracedRun, places: &[Place], args: &Trace, style: Style) -> String {
    let recording = &run.recording;
    let cause = |place: Place| recording.event(place).cause.map(|cause| recording.event(cause).number);
    match args.format {
        Shape::Page => run.page(),
        Shape::Lanes if args.filter.is_everything() && recording.violation().is_some() => {
            causal_slice(recording, columns(args.width), style)
        }
        Shape::Lanes => spacetime(recording, places, columns(args.width), style),
        Shape::Json => places.iter().map(|place| format!("{}\n", recording.line(recording.event(*place)))).collect(),
        Shape::Perfetto => format!("{}\n", export::perfetto(recording, places)),
        Shape::Shiviz => export::shiviz(recording, places),
        Shape::Mermaid => export::mermaid(recording, places),
        Shape::Dot => export::dot(recording, places),
        Shape::Csv => export::csv(recording, places),
        Shape::Text => places.iter().map(|place| line(recording, *place, cause(*place), length(args))).collect(),
    }
}

/// Describes an event: its time and number, what happened, and the effects.
fn line(recording: &Recording, place: Place, cause: Option<u64>, length: Length) -> String {
    let event = recording.event(place);
    let mut words = describe_event(&recording.line(event), length).into_iter().map(|word| visible(&word));
    let happened = words.next().unwrap_or_default();
    let cause = cause.map(|cause| format!("  (caused by #{cause})")).unwrap_or_default();
    let mut text = format!("{:>14}  #{:<7} {happened}{cause}\n", event.at.to_string(), event.number);
    let changes = recording.changes_of(place);
    if !changes.is_empty() {
        let told: Vec<String> = changes.iter().map(|change| visible(&recording.told(change))).collect();
        text += &format!("{:>26}{}: {}\n", "", recording.lane(event.lane).name, told.join(", "));
    }
    words.for_each(|word| text += &format!("{:>26}{word}\n", ""));
    text
}
