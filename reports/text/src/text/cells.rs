//! The cells and labelled lines that the tables of a sweep share.

use std::iter::repeat_with;

use super::columns::cut;
use super::{Cell, Style, Tint, grouped, visible, width, wrapped};
use crate::invocation::line_width;
use crate::results::properties::is_missed;
use crate::results::seed_counts::SeedOutcome;
use crate::results::summary::{Outcome, Sought, Tested};

/// The width of the text, and of its labels with their padding.
const WIDTH: usize = 100;
const INDENT: usize = 13;

/// Maximum number of scenarios that get a line each.
pub const FEW: usize = 12;

/// The most columns of a signature in a table.
const MAX_SIGNATURE: usize = 32;

pub fn plain(text: String) -> Cell {
    Cell { text, tint: Tint::None }
}

pub fn faint(text: String) -> Cell {
    Cell { text, tint: Tint::Faint }
}

/// Returns the result of a scenario on one line.
pub fn result(scenario: &Tested) -> Cell {
    let lines = result_lines(scenario, false);
    Cell { text: Vec::from_iter(lines.iter().map(|line| line.text.as_str())).join(", "), tint: lines[0].tint }
}

/// Returns the result of a scenario, and then a line for each other outcome of its seeds. Excused
/// violations are named, and so are the others if the row is compared with more.
pub(crate) fn result_lines(scenario: &Tested, is_compared: bool) -> Vec<Cell> {
    let own = match scenario.outcome {
        Outcome::Passed => Some(SeedOutcome::Passed),
        Outcome::Violated => Some(SeedOutcome::Violated),
        Outcome::Inconclusive => Some(SeedOutcome::Inconclusive),
        Outcome::AssumptionExceeded => Some(SeedOutcome::AssumptionExceeded),
        Outcome::Nondeterministic => Some(SeedOutcome::Nondeterministic),
        _ => None,
    };
    let (mut first, mut rest, all) = (result_word(scenario), Vec::new(), scenario.seeds.ran);
    let doubtful = |text| Cell { text, tint: Tint::Doubtful };
    let broke = |(signature, seeds): (String, u64), of: u64| {
        let name = cut(&visible(signature.strip_prefix("invariant/").unwrap_or(&signature)), MAX_SIGNATURE);
        faint(if seeds == of { format!("broke {name}") } else { format!("broke {name} in {}", grouped(seeds)) })
    };
    for (outcome, seeds) in scenario.seed_counts().into_iter().filter(|(_, seeds)| *seeds > 0) {
        let is_said =
            outcome == SeedOutcome::NothingTested && scenario.outcome == Outcome::NothingTested && seeds == all;
        if Some(outcome) == own && (seeds < all || (outcome == SeedOutcome::Violated && all > 1)) {
            first.text += &format!(" in {} of {}", grouped(seeds), grouped(all));
        } else if Some(outcome) != own && outcome != SeedOutcome::Passed && !is_said {
            rest.push(doubtful(format!("{} in {}", outcome.name().replace('-', " "), grouped(seeds))));
        }
        if outcome == SeedOutcome::AssumptionExceeded {
            rest.extend(scenario.excused_violations().into_iter().map(|one| broke(one, seeds)));
        } else if outcome == SeedOutcome::Violated && is_compared && !scenario.misses_only_bounds() {
            rest.extend(scenario.violations.iter().map(|found| broke((found.signature.clone(), found.seeds), seeds)));
        }
    }
    [first].into_iter().chain(rest).collect()
}

/// Appends the lines of a result to a row of a table, and to empty rows below it.
pub(crate) fn with_result(rows: Vec<Vec<Cell>>, result: Vec<Cell>) -> Vec<Vec<Cell>> {
    let (columns, count) = (rows[0].len(), rows.len().max(result.len()));
    let blank = || plain(String::new());
    let rows = rows.into_iter().chain(repeat_with(|| Vec::from_iter(repeat_with(blank).take(columns))));
    let joined = rows.zip(result.into_iter().chain(repeat_with(blank))).take(count);
    joined.map(|(row, last)| row.into_iter().chain([last]).collect()).collect()
}

pub(super) fn seeds(scenario: &Tested) -> String {
    match (scenario.seeds.ran, scenario.seeds_wanted()) {
        (ran, wanted) if ran == wanted => grouped(ran),
        (ran, wanted) => format!("{} of {}", grouped(ran), grouped(wanted)),
    }
}

/// Returns the width of a table whose rows all have the same number of cells.
pub(super) fn total_width(rows: &[Vec<Cell>]) -> usize {
    let widest = |column: usize| rows.iter().map(|row| width(&row[column].text) + 3).max().unwrap_or(0);
    (0..rows[0].len()).map(widest).sum::<usize>() - 3
}

pub(super) fn result_word(scenario: &Tested) -> Cell {
    let text = match (scenario.outcome, &scenario.sought) {
        (Outcome::Passed, _) => "pass".to_owned(),
        (Outcome::Caught, Some(Sought { caught: Some(seed), .. })) => format!("caught at seed {seed}"),
        (Outcome::NothingTested, _) if scenario.unmet.iter().any(|goal| is_missed(&scenario.coverage, &goal.name)) => {
            "properties missed".to_owned()
        }
        (Outcome::Violated, _) if scenario.misses_only_bounds() => "missed a bound".to_owned(),
        (Outcome::Missed, _) => "not caught".to_owned(),
        (Outcome::ReferenceViolated, _) => "reference failed".to_owned(),
        (other, _) => other.name().replace('-', " "),
    };
    Cell { text, tint: tint(scenario.outcome) }
}

/// Colour of an outcome.
pub(crate) fn tint(outcome: Outcome) -> Tint {
    match outcome {
        Outcome::Passed | Outcome::Caught => Tint::Good,
        Outcome::Inconclusive | Outcome::NothingTested | Outcome::AssumptionExceeded | Outcome::Unfinished => {
            Tint::Doubtful
        }
        Outcome::Violated | Outcome::Missed | Outcome::ReferenceViolated | Outcome::Nondeterministic => Tint::Bad,
    }
}

pub(super) fn labelled(tint: Tint, label: &str, text: &str, style: Style) -> String {
    let text = wrapped(text.split(' ').map(str::to_owned), INDENT, line_width(WIDTH));
    format!("{}{}{text}\n", style.paint(tint, label), " ".repeat(INDENT - label.len()))
}

impl Tested {
    /// Returns its result in the words of `run`.
    pub fn result_text(&self) -> String {
        result(self).text
    }
}
