//! `shaketable trace`: shows a run event by event, completely or in part.

use std::io;
use std::path::PathBuf;

use clap::{Args, ValueEnum};
use shaketable_reports::export::{self, Limit};
use shaketable_reports::recording::{Filter, LaneAt, Name, Place, Recording, Slice, Stream, Table};
use shaketable_reports::{Exit, Length, Side, Style, causal_slice, describe_event, grouped, spacetime, visible};
use shaketable_sim::id::Key;
use shaketable_sim::param::nearest;
use shaketable_sim::time::{Instant, Span};

use crate::cli::number::{number, number_in};
use crate::cli::{Look, Which};
use crate::execution::run_once::Subject;
use crate::input::selection::ComposeOptions;
use crate::output::atomic_file::{AtomicFile, write_atomic};
use crate::output::destination::is_stream;
use crate::output::terminal::{NARROWEST, WIDEST, columns, print, stderr_style, stdout_style, tell};
use crate::scenario::tables::Tables;
use crate::trace::traced_run::{Keep, Source, TracedRun};

#[derive(Args, Debug)]
pub(crate) struct Trace {
    /// Trace from `shaketable replay`, saved case or scenario
    ///
    /// Use `-` to read a trace from stdin. Traces may be gzip-compressed.
    #[arg(value_name = "FILE")]
    #[arg(default_value_if("compose_files", clap::builder::ArgPredicate::IsPresent, "."))]
    #[arg(required = false, required_unless_present = "compose_files")]
    pub(crate) path: PathBuf,

    #[command(flatten)]
    pub(crate) which: Which,

    /// Output format
    #[arg(long = "as", visible_alias = "format", value_enum, default_value_t, value_name = "FORMAT")]
    pub(crate) format: Shape,

    /// Write to this file instead of stdout
    #[arg(short, long, value_name = "FILE")]
    pub(crate) out: Option<PathBuf>,

    /// Maximum diagram width, in columns [default: the terminal width, or 80]
    #[arg(long, value_parser = number_in::<u16>(NARROWEST..=WIDEST), value_name = "N")]
    pub(crate) width: Option<u16>,

    /// Print messages, records and effects in full (text output only)
    #[arg(long)]
    pub(crate) full: bool,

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

    /// Include periodic background traffic, such as heartbeats
    #[arg(long)]
    pub(crate) routine: bool,
}

/// Output formats of `trace`.
#[derive(Clone, Copy, PartialEq, Eq, Default, ValueEnum, Debug)]
pub(crate) enum Shape {
    /// One line per event
    #[default]
    Text,
    /// Space-time diagram for the terminal, with one column per node and client
    Lanes,
    /// Trace events, one JSON object per line
    Json,
    /// Self-contained HTML page of the whole run; ignores filters
    Page,
    /// JSON with flows, for ui.perfetto.dev and chrome://tracing
    Perfetto,
    /// Log with vector clocks, for ShiViz
    Shiviz,
    /// Sequence diagram for Markdown
    Mermaid,
    /// Graph for Graphviz
    Dot,
    /// Client operations and their results as CSV, one per line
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
        let Wanted { lanes, kinds, labels, from, to, operation, cause, hops: _, routine: _ } = self;
        lanes.is_empty()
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
    let color = stderr_style(look.color) == Style::Color;
    let mut source = Source::open(&args.path, args.which.run(), Side::Own, tables, color);
    if let Some(warning) = source.as_mut().ok().and_then(Source::rehearse).filter(|_| !look.quiet) {
        tell(&warning);
    }
    let needs_later_events = args.filter.operation.is_some() || args.filter.cause.is_some();
    if let (Ok(source), Shape::Text | Shape::Json, false) = (&source, args.format, needs_later_events) {
        return match stream(source, args) {
            Ok(()) => Ok(Exit::Pass),
            Err(wrong) => {
                tell(&wrong);
                Ok(Exit::Usage)
            }
        };
    }
    let keep = if args.format == Shape::Page { Keep::ForPage } else { Keep::All };
    let found = source
        .and_then(|source| source.record(keep, tables))
        .and_then(|run| filter(&run.recording, args).map(|filter| (run, filter)));
    let (run, filter) = match found {
        Ok(found) => found,
        Err(wrong) => {
            tell(&wrong);
            return Ok(Exit::Usage);
        }
    };
    // Files have no colours.
    let style = if args.out.is_some() { Style::Plain } else { stdout_style(look.color) };
    // A diagram of all events would be unreadable.
    let telling =
        if args.format.is_picture() && args.filter.is_everything() { run.recording.telling() } else { Vec::new() };
    let places = if telling.is_empty() { run.recording.select(&filter) } else { telling };
    let (places, warning) = within_limit(&run.recording, places, args);
    if let Some(warning) = warning.filter(|_| !look.quiet) {
        tell(&warning);
    }
    let text = shown(&run, &places, args, style);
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
        && scenario.protocol.policy.guarded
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
fn within_limit(recording: &Recording, places: Vec<Place>, args: &Trace) -> (Vec<Place>, Option<String>) {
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
            causal_slice(recording, &run.annotations, columns(args.width), style)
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

/// Converts the command line's filters into those of the recording.
///
/// # Errors
/// If the recording does not have something that they name. The message is for people.
fn filter(recording: &Recording, args: &Trace) -> Result<Filter, String> {
    ordered(args)?;
    let wanted = &args.filter;
    let (filter, unknown) = by_name_and_time(recording, args);
    unknown.map_or(Ok(()), Err)?;
    let operation = wanted.operation.as_ref().map(|id| {
        let known = recording.operations.iter().any(|operation| operation.id == *id);
        let ids = || recording.operations.iter().map(|operation| operation.id.as_str()).collect::<Vec<_>>();
        if known { Ok(id.clone()) } else { Err(no("operation", id, &ids())) }
    });
    let slice = wanted.cause.as_ref().map(|event| cause(recording, event)).map(|of| {
        let of = of?;
        let around = Slice::around(of);
        Ok::<_, String>(Slice { hops: wanted.hops.unwrap_or(around.hops), ..around })
    });
    Ok(Filter { operation: operation.transpose()?, slice: slice.transpose()?, ..filter })
}

/// Checks that the time range is not empty.
fn ordered(args: &Trace) -> Result<(), String> {
    match (args.filter.from, args.filter.to) {
        (Some(from), Some(to)) if from > to => Err(format!(
            "error: the time range from {from} to {to} is empty\n   = help: `--from` must not be later than `--to`\n"
        )),
        _ => Ok(()),
    }
}

/// Converts the filters that look at one event at a time. A name that the recording lacks matches
/// nothing; the error for the first of them is returned too.
fn by_name_and_time(recording: &Recording, args: &Trace) -> (Filter, Option<String>) {
    let (wanted, mut unknown) = (&args.filter, None);
    let mut find = |what: &str, word: &str, known: &[&str]| {
        let index = known.iter().position(|other| *other == word);
        if index.is_none() && unknown.is_none() {
            unknown = Some(no(what, word, known));
        }
        index.map_or(u32::MAX, |index| index as u32)
    };
    let lanes: Vec<&str> = recording.lanes.iter().map(|lane| lane.name.as_str()).collect();
    let (kinds, labels) = (words(&recording.kinds), words(&recording.labels));
    let key = |word: &String| word.parse::<Key>().ok().filter(|_| recording.labels.find(word).is_none());
    let instant = |span: Option<Span>| span.map(|span| Instant::ZERO + span);
    let filter = Filter {
        lanes: wanted.lanes.iter().map(|name| LaneAt(find("node or client", name, &lanes))).collect(),
        kinds: wanted.kinds.iter().map(|kind| Name(find("event type", kind, &kinds))).collect(),
        labels: wanted
            .labels
            .iter()
            .filter(|word| key(word).is_none())
            .map(|word| Name(find("name", word, &labels)))
            .collect(),
        keys: wanted.labels.iter().filter_map(key).map(|key| key.to_string()).collect(),
        from: instant(wanted.from),
        to: instant(wanted.to),
        routine: wanted.routine,
        ..Filter::default()
    };
    (filter, unknown)
}

fn words(table: &Table) -> Vec<&str> {
    table.words().iter().map(String::as_str).collect()
}

/// Returns the event with this number, or the one that shows the violation.
fn cause(recording: &Recording, event: &str) -> Result<Place, String> {
    if event == "violation" {
        let shown = recording.violation().and_then(|violation| violation.event);
        return shown.ok_or_else(|| "error: this run has no violation: specify an event by its number\n".to_owned());
    }
    let number: Option<u64> = event.trim_start_matches('#').parse().ok();
    let place = number.and_then(|number| recording.events.iter().position(|event| event.number == number));
    place.map(|place| Place(place as u32)).ok_or_else(|| {
        let last = recording.events.last().map_or(0, |event| event.number);
        format!(
            "error: there is no event `{event}` in this run\n   = help: events are numbered up to {last}, but not \
             all are recorded\n"
        )
    })
}

/// Creates the error for an unknown name. It suggests the nearest one, or lists them.
fn no(what: &str, given: &str, allowed: &[&str]) -> String {
    let help = match nearest(given, allowed.iter().copied()) {
        Some(near) => format!("did you mean `{near}`?"),
        None => format!("available: {}", allowed.iter().take(40).copied().collect::<Vec<_>>().join(", ")),
    };
    format!("error: there is no {what} `{given}` in this run\n   = help: {help}\n")
}
