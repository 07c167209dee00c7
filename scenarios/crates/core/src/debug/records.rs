//! The log records of the event that this thread is tracing.

use std::cell::{Cell, RefCell};
use std::fmt::Display;

use log::Level;
use shaketable_sim::base::text::first_bytes;

/// Maximum number of records of one event, and of bytes in a record.
const RECORDS: usize = 100;
const BYTES: usize = 1000;

thread_local! {
    /// Whether this thread collects records.
    pub(super) static COLLECTING: Cell<bool> = const { Cell::new(false) };
    static PENDING: RefCell<Vec<String>> = const { RefCell::new(Vec::new()) };
    static OMITTED: Cell<u64> = const { Cell::new(0) };
}

/// Adds a record, as one line without control characters: `INFO mystore::log: compacted`.
pub(super) fn add(level: Level, target: &str, text: &dyn Display) {
    if PENDING.with_borrow(Vec::len) == RECORDS {
        return OMITTED.set(OMITTED.get() + 1);
    }
    // Formatting runs the user's code, which may log too.
    let line = format!("{level} {target}: {text}");
    let line = first_bytes(&line, BYTES).replace(char::is_control, " ");
    PENDING.with_borrow_mut(|pending| pending.push(line));
}

/// Removes and returns the records so far.
pub(super) fn take() -> Vec<String> {
    let mut records = PENDING.take();
    let omitted = OMITTED.take();
    records.extend((omitted > 0).then(|| format!("WARN shaketable: {omitted} more records are omitted")));
    records
}
