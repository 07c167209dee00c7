//! Collects the records of the `log` and `tracing` crates while a thread traces a run.
//!
//! Both crates compare a record's level with a global maximum before they evaluate it. That maximum
//! is raised only while a trace is being written, so other runs pay for one comparison.

use std::cell::{Cell, RefCell};
use std::sync::{Mutex, OnceLock, PoisonError};

use log::{LevelFilter, Log, Metadata, Record};
use tracing_core::dispatcher::DefaultGuard;

use super::filter::FILTER;
use super::records::{self, COLLECTING};
use super::subscriber;

thread_local! {
    /// Whether collection starts with the next traced event. Untraced runs may precede it.
    pub(super) static WANTED: Cell<bool> = const { Cell::new(false) };
    static SUBSCRIBED: RefCell<Option<DefaultGuard>> = const { RefCell::new(None) };
}

/// The number of threads that collect records.
static THREADS: Mutex<usize> = Mutex::new(0);

/// The logger for the records outside traces, with its maximum level.
static FALLBACK: OnceLock<(Box<dyn Log>, LevelFilter)> = OnceLock::new();

/// Calls `run`. Its traced run has the log records of each event as notes.
pub(crate) fn with_logs<T>(run: impl FnOnce() -> T) -> T {
    struct Stop;
    impl Drop for Stop {
        fn drop(&mut self) {
            take_request();
        }
    }
    super::install_probe();
    WANTED.set(true);
    let _stop = Stop;
    run()
}

/// Ends this thread's collection. Returns whether one was requested, and has not started.
pub(super) fn take_request() -> bool {
    if COLLECTING.replace(false) {
        SUBSCRIBED.take();
        records::take();
        count_thread(-1);
    }
    WANTED.replace(false)
}

pub(super) fn before_event() {
    if WANTED.replace(false) {
        count_thread(1);
        SUBSCRIBED.set(Some(subscriber::subscribe()));
        COLLECTING.set(true);
    }
}

/// Passes the `log` records outside traces to this logger. Returns `false` if the process already
/// has a logger.
pub(crate) fn set_fallback(logger: Box<dyn Log>, level: LevelFilter) -> bool {
    let accepted = install_logger() && FALLBACK.set((logger, level)).is_ok();
    if accepted {
        log::set_max_level(level);
    }
    accepted
}

fn count_thread(change: isize) {
    let mut threads = THREADS.lock().unwrap_or_else(PoisonError::into_inner);
    *threads = threads.saturating_add_signed(change);
    let level = if *threads > 0 { FILTER.max() } else { LevelFilter::Off };
    if install_logger() {
        log::set_max_level(FALLBACK.get().map_or(level, |(_, own)| level.max(*own)));
    }
    subscriber::set_max_level(level);
}

/// Returns whether [`Logger`] is the logger of the process. The user may have installed another.
fn install_logger() -> bool {
    static INSTALLED: OnceLock<bool> = OnceLock::new();
    *INSTALLED.get_or_init(|| log::set_logger(&Logger).is_ok())
}

struct Logger;

fn fallback(metadata: &Metadata<'_>) -> Option<&'static dyn Log> {
    FALLBACK.get().filter(|(_, level)| metadata.level() <= *level).map(|(logger, _)| &**logger)
}

impl Log for Logger {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        if COLLECTING.get() {
            FILTER.shows(metadata.level(), metadata.target(), None)
        } else {
            fallback(metadata).is_some_and(|logger| logger.enabled(metadata))
        }
    }

    fn log(&self, record: &Record<'_>) {
        if !COLLECTING.get() {
            fallback(record.metadata()).into_iter().for_each(|logger| logger.log(record));
        } else if FILTER.shows(record.level(), record.target(), record.file()) {
            records::add(record.level(), record.target(), record.args());
        }
    }

    fn flush(&self) {
        FALLBACK.get().into_iter().for_each(|(logger, _)| logger.flush());
    }
}
