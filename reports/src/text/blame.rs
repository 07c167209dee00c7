//! The result of `blame` for a terminal.

use super::blame_plot::plot;
use super::report_block::Block;
use crate::cause::faults::without_defaults;
use crate::results::blame::{Blamed, Onset, Point, Turn};
use crate::text::{Style, Tint, counted, grouped};

/// Maximum number of further changes shown.
const TURNS_MAX: usize = 4;

/// Maximum number of active faults shown; the latest ones are.
const FAULTS_MAX: usize = 5;

/// The result of `blame` for a terminal: the probability as a plot, then the events that changed
/// it.
pub fn blamed_text(blamed: &Blamed, style: Style) -> String {
    let mut block = Block::new(style);
    block.title(Tint::Bad, "blame", &blamed.signature);
    block.line("case", &blamed.case);
    block.line("protocol", &format!("{}, seed {}", blamed.protocol, blamed.seed));
    block.line("detected", &blamed.seen_at.to_string());
    if blamed.points.is_empty() {
        block.line("measured", &format!("nothing: {}", blamed.why_nothing()));
        return block.text();
    }
    let (points, futures) = (blamed.points.len() as u64, blamed.futures());
    block.line(
        "sampled",
        &format!("{} continuations from {}, each until {}", grouped(futures), counted(points, "event"), blamed.until),
    );
    let mut text = block.text();
    text += "\n";
    text += &plot(blamed);
    text += "\n";
    let mut block = Block::new(style);
    likely(&mut block, blamed);
    certain(&mut block, blamed);
    let named = [blamed.likely, blamed.certain];
    let others = blamed.turns.iter().filter(|turn| !named.contains(&Onset::At(**turn)));
    others.take(TURNS_MAX).for_each(|turn| turned(&mut block, "changed", turn, blamed));
    if blamed.spent {
        block.line("note", "the time limit expired before the search finished; raise it with `--for`");
    }
    text + &block.text()
}

fn likely(block: &mut Block, blamed: &Blamed) {
    match &blamed.likely {
        Onset::Beginning => block.line("likely", &from_the_beginning(blamed)),
        Onset::Never => block.line("likely", not_before(blamed)),
        Onset::At(turn) => {
            turned(block, "likely", turn, blamed);
            let (before, after) = blamed.surely_likely();
            if (before, after) == (Some(&turn.before), Some(&turn.after)) {
                block.line(
                    "",
                    "the failure probability is below 50% before this event and above 50% after it (95% confidence)",
                );
            } else {
                let place = |point: &Point| format!("event {} (at {})", grouped(point.event), point.at);
                let from = before.map_or("the beginning".to_owned(), place);
                let to = after.map_or("the end".to_owned(), place);
                block.line("", &format!("between {from} and {to} (95% confidence)"));
            }
        }
    }
}

/// A search that was cut short early says nothing about the events between its few points.
fn not_before(blamed: &Blamed) -> &'static str {
    match blamed.knows_too_little() {
        true => {
            "unknown: too few events were sampled; raise the time limit with `--for`, or sample fewer continuations \
             with `--samples`"
        }
        false => "not before the violation itself",
    }
}

fn certain(block: &mut Block, blamed: &Blamed) {
    match &blamed.certain {
        Onset::Beginning => block.line("certain", &from_the_beginning(blamed)),
        Onset::Never => block.line("certain", not_before(blamed)),
        Onset::At(turn) => {
            if blamed.likely == blamed.certain {
                block.line("certain", "at the same event");
            } else {
                turned(block, "certain", turn, blamed);
            }
            let escaped = counted(turn.before.of - turn.before.failing, "continuation");
            let least = turn.after.interval().0 / 10;
            block.line(
                "",
                &format!(
                    "before, {escaped} did not fail; after, all {} failed: failure probability at least {least}%",
                    turn.after.of
                ),
            );
        }
    }
}

fn from_the_beginning(blamed: &Blamed) -> String {
    let first = blamed.points.first().map_or(String::new(), Point::text);
    format!("from the start, {first}: the cause is the scenario's plan, not a single event")
}

/// Adds a change of the probability, with the event that caused it if that is known.
fn turned(block: &mut Block, label: &str, turn: &Turn, blamed: &Blamed) {
    let Turn { before, after } = turn;
    let events = after.event - before.event;
    let place = match events {
        1 => format!("at {}, event {}", after.at, grouped(after.event)),
        _ => format!(
            "by {}, at event {} or one of the {} before it",
            after.at,
            grouped(after.event),
            grouped(events - 1)
        ),
    };
    block.line(label, &format!("{place}: {} → {}", before.text(), after.text()));
    // Any of several events may have caused the change.
    let Some(told) = blamed.event_text(after.event).filter(|_| events == 1) else { return };
    block.lines_below(&told.words);
    let more = told.faults.len().saturating_sub(FAULTS_MAX);
    if more > 0 {
        block.line("", &format!("fault: … {} earlier faults omitted", grouped(more as u64)));
    }
    block.lines_below(
        &told.faults.iter().skip(more).map(|fault| format!("fault: {}", without_defaults(fault))).collect::<Vec<_>>(),
    );
}

#[cfg(test)]
mod tests;
