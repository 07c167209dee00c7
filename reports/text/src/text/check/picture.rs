//! Drawings of operations that contradict each other.

use shaketable_sim::base::sort::CompactSort;

use super::{Extent, omitted, on, paragraph, short};
use crate::results::check::{Act, Contradiction, Exclusion, Origin};
use crate::text::lanes::{Bar, Lanes, Part, lanes};
use crate::text::{Style, Tint, counted};

/// Maximum number of operations or answers that a sentence names.
const MOST_NAMED: usize = 6;

/// Maximum number of operations in a drawing on a screen.
const MOST_DRAWN: usize = 8;

/// Draws the contradiction and explains it below.
pub(super) fn contradiction(found: &Contradiction, level: &str, extent: Extent, width: usize, style: Style) -> String {
    let culprit = &found.culprit;
    let story = found.story.iter().map(|act| bar(act, Part::Story));
    let context = found.context.iter().map(|act| bar(act, Part::Context));
    let bars: Vec<Bar> = story.chain(context).chain([bar(culprit, Part::Culprit)]).collect();
    let (mut text, lettered) = drawn(bars, extent, width, style);
    let place = format!("by process {}{} ({})", culprit.process, on(&found.key), culprit.lines());
    text += &paragraph(&format!("{} {place} {}", culprit.shown(), instead(found, level, extent)), width);
    let story: Vec<String> = found.story.iter().map(|act| format!("{} ({})", act.shown(), act.lines())).collect();
    let others = match (found.late, found.of_values) {
        (_, true) => "regardless of operations on other values",
        (true, false) => "regardless of the earlier history and of the outcomes of all other operations",
        (false, false) => "regardless of the outcomes of all other operations",
    };
    let excluded = match story.len() {
        0 => format!("this holds {others}"),
        1..=MOST_NAMED if !lettered => format!("it conflicts with {}, {others}", story.join(", ")),
        count if count >= extent.limit(MOST_DRAWN) => {
            format!("it conflicts with {}, {others}", counted(count as u64, "other operation"))
        }
        count => format!("it conflicts with the {} drawn in full, {others}", counted(count as u64, "other operation")),
    };
    text += &paragraph(&excluded, width);
    if let Some(origin) = &found.origin {
        text += &paragraph(&origin.sentence(&found.key), width);
    }
    text
}

impl Origin {
    fn sentence(&self, key: &Option<String>) -> String {
        match self {
            Origin::Nobody { value } => format!("no operation wrote {}{}", short(value), on(key)),
            Origin::Later { value, line } => {
                format!("the operation that wrote {} was invoked later, in line {line}", short(value))
            }
            Origin::Missing { value, line } => format!("{} is missing, although line {line} added it", short(value)),
            Origin::Failed { value, line } => {
                format!("the operation that wrote {}, in line {line}, failed", short(value))
            }
        }
    }
}

/// Draws the operations and says below what is wrong with them.
pub(super) fn exclusion(found: &Exclusion, extent: Extent, width: usize, style: Style) -> String {
    let story = found.story.iter().map(|act| bar(act, Part::Story));
    let bars: Vec<Bar> = story.chain(found.culprit.iter().map(|act| bar(act, Part::Culprit))).collect();
    let mut text = if bars.is_empty() { String::new() } else { drawn(bars, extent, width, style).0 };
    let alone = found.culprit.as_ref().filter(|_| found.story.is_empty() && found.pattern.is_none());
    let place = alone.map_or(String::new(), |act| format!("{}: ", act.lines()));
    text += &paragraph(&format!("{place}{}", found.sentence()), width);
    text
}

/// Returns the drawing, and whether it has letters in place of labels.
fn drawn(mut bars: Vec<Bar>, extent: Extent, width: usize, style: Style) -> (String, bool) {
    bars.compact_sort_by_key(|bar| bar.from);
    let excess = bars.len().saturating_sub(extent.limit(MOST_DRAWN));
    let earliest = bars.extract_if(.., |bar| bar.part != Part::Culprit).take(excess).count();
    let Lanes { picture, legend } = lanes(&bars, width, style);
    let omitted = omitted(earliest, "earlier operation", 2, width);
    let mut text = format!("  {}\n{picture}{omitted}\n", style.paint(Tint::Faint, "process"));
    let lettered = !legend.is_empty();
    if lettered {
        text += &legend;
        text.push('\n');
    }
    (text, lettered)
}

fn bar(act: &Act, part: Part) -> Bar {
    Bar {
        lane: act.process.clone(),
        label: act.shown(),
        note: format!("by {}, {}", act.process, act.lines()),
        from: act.from.order,
        to: act.to.map(|to| to.order),
        part,
    }
}

/// The answers that were possible instead of the culprit's.
fn instead(found: &Contradiction, level: &str, extent: Extent) -> String {
    let wrong = if level == "linearizable" { "is not linearizable" } else { "is impossible" };
    let answers: Vec<String> =
        found.instead.iter().take(extent.limit(MOST_NAMED)).map(|answer| short(answer)).collect();
    let Some((last, others)) = answers.split_last() else {
        return wrong.to_owned();
    };
    let list = if others.is_empty() { last.clone() } else { format!("{} or {last}", others.join(", ")) };
    let example = if found.no_other && answers.len() == found.instead.len() { "" } else { "e.g. " };
    format!("{wrong}: expected {example}{list}")
}
