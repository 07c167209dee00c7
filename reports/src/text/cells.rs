//! The cells and labelled lines that the tables of a sweep share.

use super::{Cell, Style, Tint, wrapped};
use crate::program::line_width;
use crate::results::properties::is_missed;
use crate::results::summary::{Outcome, Sought, Tested};

/// The width of the text, and of its labels with their padding.
const WIDTH: usize = 110;
const INDENT: usize = 13;

pub(crate) fn plain(text: String) -> Cell {
    Cell { text, tint: Tint::None }
}

pub(crate) fn faint(text: String) -> Cell {
    Cell { text, tint: Tint::Faint }
}

pub(crate) fn result(scenario: &Tested) -> Cell {
    let text = match (scenario.outcome, &scenario.sought) {
        (Outcome::Passed, _) => "pass".to_owned(),
        (Outcome::Caught, Some(Sought { caught: Some(seed), .. })) => format!("caught at seed {seed}"),
        (Outcome::NothingTested, _) if scenario.unmet.iter().any(|goal| is_missed(&scenario.coverage, &goal.name)) => {
            "properties missed".to_owned()
        }
        (Outcome::GotAway, _) => "not caught".to_owned(),
        (Outcome::RightViolated, _) => "reference failed".to_owned(),
        (other, _) => other.name().replace('-', " "),
    };
    Cell { text, tint: tint(scenario.outcome) }
}

/// Colour of an outcome.
pub(crate) fn tint(outcome: Outcome) -> Tint {
    match outcome {
        Outcome::Passed | Outcome::Caught => Tint::Good,
        Outcome::Inconclusive | Outcome::NothingTested | Outcome::Unfinished => Tint::Doubtful,
        Outcome::Violated | Outcome::GotAway | Outcome::RightViolated | Outcome::Nondeterministic => Tint::Bad,
    }
}

pub(super) fn labelled(tint: Tint, label: &str, text: &str, style: Style) -> String {
    let text = wrapped(text.split(' ').map(str::to_owned), INDENT, line_width(WIDTH));
    format!("{}{}{text}\n", style.paint(tint, label), " ".repeat(INDENT - label.len()))
}
