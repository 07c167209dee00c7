//! The `tracing` subscriber of threads that trace a run. It is never the global one, so the user's
//! subscriber receives everything else.

use std::collections::BTreeMap;
use std::fmt::{self, Debug, Write};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{LazyLock, Mutex, MutexGuard, PoisonError};

use tracing_core::dispatcher::{self, DefaultGuard};
use tracing_core::field::{Field, Visit};
use tracing_core::span::{Attributes, Current, Id, Record};
use tracing_core::{Dispatch, Event, Interest, Level, LevelFilter, Metadata, Subscriber, callsite};

use super::filter::FILTER;
use super::records::{self, COLLECTING};

/// The levels of `tracing`, at the indexes that those of `log` have as numbers.
const LEVELS: [LevelFilter; 6] = [
    LevelFilter::OFF,
    LevelFilter::ERROR,
    LevelFilter::WARN,
    LevelFilter::INFO,
    LevelFilter::DEBUG,
    LevelFilter::TRACE,
];

/// The current maximum level, as an index into [`LEVELS`].
static MAX_LEVEL: AtomicUsize = AtomicUsize::new(0);

/// Makes a new subscriber the default of this thread.
pub(super) fn subscribe() -> DefaultGuard {
    dispatcher::set_default(&Dispatch::new(Collector::default()))
}

pub(super) fn set_max_level(level: log::LevelFilter) {
    // With a single subscriber, `tracing` asks only the calling thread whether a callsite matters,
    // and caches the answer for all threads. An untraced thread would disable it for good.
    static IDLE: LazyLock<[Dispatch; 2]> = LazyLock::new(|| [(); 2].map(|()| Dispatch::new(Collector::default())));
    LazyLock::force(&IDLE);
    MAX_LEVEL.store(level as usize, Ordering::SeqCst);
    callsite::rebuild_interest_cache();
}

fn log_level(level: Level) -> log::Level {
    log::Level::iter().find(|same| LEVELS[*same as usize] == level).unwrap_or(log::Level::Trace)
}

#[derive(Default)]
struct Collector(Mutex<Spans>);

#[derive(Default)]
struct Spans {
    open: BTreeMap<u64, Span>,
    entered: Vec<u64>,
    last_id: u64,
}

struct Span {
    metadata: &'static Metadata<'static>,
    /// The labels of the enclosing spans.
    outer: String,
    fields: String,
    handles: usize,
}

impl Spans {
    /// Returns the labels of a span and those around it: `serve{key=k1}: commit: `.
    fn labels(&self, parent: Option<&Id>, contextual: bool) -> String {
        let id = if contextual { self.entered.last().copied() } else { parent.map(Id::into_u64) };
        id.and_then(|id| self.open.get(&id)).map_or_else(String::new, |span| match span.fields.trim_start() {
            "" => format!("{}{}: ", span.outer, span.metadata.name()),
            fields => format!("{}{}{{{fields}}}: ", span.outer, span.metadata.name()),
        })
    }
}

impl Collector {
    fn spans(&self) -> MutexGuard<'_, Spans> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The fields of a record as text.
#[derive(Default)]
struct Fields {
    message: String,
    others: String,
    /// The target and file of a record that `tracing-log` has converted.
    target: Option<String>,
    file: Option<String>,
}

impl Visit for Fields {
    fn record_str(&mut self, field: &Field, value: &str) {
        match field.name() {
            "log.target" => self.target = Some(value.to_owned()),
            "log.file" => self.file = Some(value.to_owned()),
            "message" => self.message += value,
            _ => self.record_debug(field, &value),
        }
    }

    fn record_debug(&mut self, field: &Field, value: &dyn Debug) {
        // A formatter that fails leaves its text incomplete.
        let _: fmt::Result = match field.name() {
            "message" => write!(self.message, "{value:?}"),
            name if name.starts_with("log.") => Ok(()),
            name => write!(self.others, " {name}={value:?}"),
        };
    }
}

impl Subscriber for Collector {
    fn register_callsite(&self, _: &'static Metadata<'static>) -> Interest {
        Interest::sometimes()
    }

    fn max_level_hint(&self) -> Option<LevelFilter> {
        Some(LEVELS[MAX_LEVEL.load(Ordering::SeqCst)])
    }

    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        COLLECTING.get() && FILTER.shows(log_level(*metadata.level()), metadata.target(), metadata.file())
    }

    fn event(&self, event: &Event<'_>) {
        let (mut fields, metadata) = (Fields::default(), event.metadata());
        event.record(&mut fields);
        let (level, target) = (log_level(*metadata.level()), fields.target.as_deref().unwrap_or(metadata.target()));
        if COLLECTING.get() && FILTER.shows(level, target, fields.file.as_deref().or(metadata.file())) {
            let labels = self.spans().labels(event.parent(), event.is_contextual());
            let text = fields.message + &fields.others;
            records::add(level, target, &format_args!("{labels}{}", text.trim_start()));
        }
    }

    fn new_span(&self, attributes: &Attributes<'_>) -> Id {
        let mut fields = Fields::default();
        attributes.record(&mut fields);
        let mut spans = self.spans();
        let outer = spans.labels(attributes.parent(), attributes.is_contextual());
        spans.last_id += 1;
        let id = spans.last_id;
        spans.open.insert(id, Span { metadata: attributes.metadata(), outer, fields: fields.others, handles: 1 });
        Id::from_u64(id)
    }

    fn record(&self, id: &Id, values: &Record<'_>) {
        let mut fields = Fields::default();
        values.record(&mut fields);
        if let Some(span) = self.spans().open.get_mut(&id.into_u64()) {
            span.fields += &fields.others;
        }
    }

    fn record_follows_from(&self, _: &Id, _: &Id) {}

    fn enter(&self, id: &Id) {
        self.spans().entered.push(id.into_u64());
    }

    fn exit(&self, id: &Id) {
        let entered = &mut self.spans().entered;
        if let Some(index) = entered.iter().rposition(|other| *other == id.into_u64()) {
            entered.remove(index);
        }
    }

    fn current_span(&self) -> Current {
        let spans = self.spans();
        let current = spans.entered.last().and_then(|id| Some((*id, spans.open.get(id)?)));
        current.map_or_else(Current::none, |(id, span)| Current::new(Id::from_u64(id), span.metadata))
    }

    fn clone_span(&self, id: &Id) -> Id {
        if let Some(span) = self.spans().open.get_mut(&id.into_u64()) {
            span.handles += 1;
        }
        id.clone()
    }

    fn try_close(&self, id: Id) -> bool {
        let open = &mut self.spans().open;
        let Some(span) = open.get_mut(&id.into_u64()) else { return false };
        span.handles -= 1;
        span.handles == 0 && open.remove(&id.into_u64()).is_some()
    }
}
