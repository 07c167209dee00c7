//! The result of `blame` for a terminal.

use super::blame_plot::plot;
use super::mark::Mark;
use super::report_block::Block;
use super::screen::Screen;
use crate::Exit;
use crate::cause::{faults, rounded};
use crate::results::blame::{Blamed, Onset, Point, Turn};
use crate::text::{Style, counted, grouped};

/// Maximum number of further changes shown.
const TURNS_MAX: usize = 4;

/// Maximum number of active faults shown; the latest ones are.
const FAULTS_MAX: usize = 5;

/// The result of `blame` for a terminal: the probability as a plot, then the events that changed
/// it.
pub fn blamed_text(blamed: &Blamed, style: Style) -> String {
    let mut block = Block::new(style);
    let mut screen = Screen::new(style);
    if blamed.points.is_empty() {
        return screen.with_verdict(blamed.exit(), &format!("{}: {}", blamed.signature, blamed.why_nothing()));
    }
    screen.data(format!("the probability of {} in seed {}\n{}", blamed.signature, blamed.seed, plot(blamed)));
    let (points, futures) = (counted(blamed.points.len() as u64, "event"), grouped(blamed.futures()));
    block.line("sampled", &format!("{futures} continuations from {points}, each until {}", rounded(blamed.until)));
    if blamed.certain != Onset::Beginning {
        likely(&mut block, blamed);
    }
    certain(&mut block, blamed);
    let named = [blamed.likely, blamed.certain];
    let others = blamed.turns.iter().filter(|turn| !named.contains(&Onset::At(**turn)));
    others.take(TURNS_MAX).for_each(|turn| turned(&mut block, "changed", turn, blamed));
    screen.findings([block]);
    let answer = answer(blamed);
    match blamed.exit() {
        Exit::Pass => screen.with_verdict(Mark::Blamed, &answer),
        Exit::Stopped => screen.with_verdict(Exit::Stopped, &format!("{answer}; raise the time limit with `--for`")),
        exit => screen.with_verdict(exit, &answer),
    }
}

/// Says when the failure became likely, and when certain.
fn answer(blamed: &Blamed) -> String {
    if blamed.knows_too_little() {
        return format!("only {} sampled", counted(blamed.points.len() as u64, "event"));
    }
    let since = |onset: &Onset| match onset {
        Onset::Beginning => "from the start".to_owned(),
        Onset::At(Turn { after, .. }) => format!("from event {} at {}", grouped(after.event), rounded(after.at)),
        Onset::Never => format!("only at {}", rounded(blamed.seen_at)),
    };
    match [&blamed.likely, &blamed.certain].map(since) {
        [likely, certain] if likely == certain => format!("the failure is certain {certain}"),
        [likely, certain] => format!("the failure is likely {likely}, and certain {certain}"),
    }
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
                let place = |point: &Point| format!("event {} (at {})", grouped(point.event), rounded(point.at));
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
        1 => format!("at {}, event {}", rounded(after.at), grouped(after.event)),
        _ => format!(
            "by {}, at event {} or one of the {} before it",
            rounded(after.at),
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
        &told.faults.iter().skip(more).map(|fault| format!("fault: {}", faults::brief(fault))).collect::<Vec<_>>(),
    );
}

#[cfg(test)]
mod tests;
