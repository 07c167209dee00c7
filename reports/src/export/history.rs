//! The operations of clients, as a table.

use csv::Writer;
use shaketable_text::recording::{Fate, Part, Place, Recording};

use super::view::View;

const COLUMNS: [&str; 9] =
    ["id", "client", "operation", "answer", "outcome", "invoked_ns", "returned_ns", "part", "order"];

/// Writes operations as comma-separated values ([RFC 4180](https://www.rfc-editor.org/rfc/rfc4180),
/// but with `\n` at the end of lines). An operation is included if its invocation or its return is
/// selected.
///
/// - `outcome` is `ok`, `failed` (it certainly had no effect) or `unknown`.
/// - Times are in nanoseconds since the beginning of the run. An operation with an unknown outcome
///   never returned, even if its client has stopped waiting.
/// - A cell that a spreadsheet would take for a formula begins with an apostrophe.
/// - `part` is `culprit` for the answer that cannot be explained, and `story` for the operations
///   that rule it out.
/// - `order` is the operation's position in an order that explains as many answers as possible.
pub fn csv(recording: &Recording, places: &[Place]) -> String {
    let view = View::new(recording, places);
    let mut table = Writer::from_writer(Vec::new());
    table.write_record(COLUMNS).expect("memory takes any row");
    let wanted = |place: Place| view.wants(place);
    for operation in &recording.operations {
        if !wanted(operation.from) && !operation.to.is_some_and(wanted) {
            continue;
        }
        let at = |place: Place| recording.event(place).at.as_nanos().to_string();
        let returned = operation.to.filter(|_| operation.fate != Fate::Unknown);
        let row = [
            text(&operation.id),
            text(&recording.lane(operation.lane).name),
            text(&operation.asked),
            operation.answer.as_deref().map(text).unwrap_or_default(),
            fate(operation.fate).to_owned(),
            at(operation.from),
            returned.map(at).unwrap_or_default(),
            operation.part.map(part).unwrap_or_default().to_owned(),
            operation.order.map(|order| order.to_string()).unwrap_or_default(),
        ];
        table.write_record(row).expect("memory takes any row");
    }
    let bytes = table.into_inner().expect("memory takes all of it");
    String::from_utf8(bytes).expect("text stays text")
}

/// Returns a cell that stays text in a spreadsheet: an apostrophe keeps it from being calculated.
/// Negative numbers need none.
fn text(cell: &str) -> String {
    // `-inf` is a number only to Rust, and a spreadsheet drops the sign of `+1`.
    let negative = cell.starts_with('-') && cell.parse().is_ok_and(f64::is_finite);
    match cell.starts_with(['=', '+', '-', '@', '\t', '\r']) && !negative {
        true => format!("'{cell}"),
        false => cell.to_owned(),
    }
}

/// Name of an operation's outcome.
pub(super) fn fate(fate: Fate) -> &'static str {
    match fate {
        Fate::Ok => "ok",
        Fate::Failed => "failed",
        Fate::Unknown => "unknown",
    }
}

/// Name of an operation's role in the violation.
pub(super) fn part(part: Part) -> &'static str {
    match part {
        Part::Culprit => "culprit",
        Part::Story => "story",
    }
}
