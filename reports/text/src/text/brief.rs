//! The result of a sweep over many scenarios for a terminal: one line for each folder, and details
//! only where something is wrong.

use shaketable_sim::base::sorted::Map;

use crate::invocation::without_settings;
use crate::results::checks::Checklist;
use crate::results::summary::{Outcome, Tested, totals};
use crate::text::cells::labelled;
use crate::text::screen::Screen;
use crate::text::summary::{heads, lines, numbers, plain, sum};
use crate::text::{Cell, Style, Tint, counted, grouped, table};

impl Checklist {
    /// Adds the table with a line for each folder, and what the scenarios have not tested.
    pub(super) fn add_folders(&self, screen: &mut Screen, scenarios: &[Tested]) {
        let style = screen.style();
        screen.data(overview(scenarios, style));
        let with_gaps = scenarios.iter().filter(|tested| !self.gaps(tested).is_empty()).count() as u64;
        let text = format!("some properties in {}; `--details` lists them", counted(with_gaps, "scenario"));
        let unchecked =
            if with_gaps > 0 { labelled(Tint::Doubtful, "not tested", &text, style) } else { String::new() };
        screen.data(super::evidence::of_sweep(scenarios, false, style) + &unchecked);
    }
}

/// The table: a line for each folder in which something ran, and below it the scenarios that need
/// attention.
fn overview(scenarios: &[Tested], style: Style) -> String {
    let mut folders: Map<&str, Vec<&Tested>> = Map::new();
    for scenario in scenarios.iter().filter(|scenario| scenario.seeds.ran > 0) {
        folders.get_or_default(split(&scenario.name).0).push(scenario);
    }
    let mut rows = vec![heads(scenarios)];
    for (folder, within) in folders.iter() {
        let (simulated, coverage) = totals(within.iter().copied());
        let ran = within.iter().map(|scenario| scenario.seeds.ran).sum();
        let mut row = vec![plain(format!("{folder} ({})", within.len())), plain(grouped(ran))];
        row.extend(numbers(simulated, &coverage).map(plain));
        row.push(together(within));
        rows.push(row);
        let wrong = within.iter().filter(|scenario| !is_quiet(scenario.outcome) || scenario.has_other_outcomes());
        rows.extend(wrong.flat_map(|scenario| lines(format!("  {}", split(&scenario.name).1), scenario)));
    }
    rows.push(sum(scenarios));
    table(&rows, style)
}

/// The folder of a scenario, and its file name.
fn split(name: &str) -> (&str, &str) {
    without_settings(name).rfind('/').map_or((".", name), |slash| (&name[..slash], &name[slash + 1..]))
}

fn is_quiet(outcome: Outcome) -> bool {
    outcome.is_good() || outcome == Outcome::Unfinished
}

/// The result of all scenarios in a folder.
fn together(within: &[&Tested]) -> Cell {
    let all = |outcome| within.iter().all(|scenario| scenario.outcome == outcome && !scenario.has_other_outcomes());
    let wrong = within.iter().filter(|scenario| !is_quiet(scenario.outcome)).count();
    let open = within.iter().filter(|scenario| scenario.outcome == Outcome::Unfinished).count();
    let (tint, text) = match (wrong, open) {
        (0, 0) if all(Outcome::Passed) => (Tint::Good, "pass".to_owned()),
        (0, 0) if all(Outcome::Caught) => (Tint::Good, "caught".to_owned()),
        (0, 0) => (Tint::Good, "as expected".to_owned()),
        (0, open) => (Tint::Doubtful, format!("{open} unfinished")),
        (wrong, _) => (Tint::Bad, format!("{wrong} not as expected")),
    };
    Cell { text, tint }
}
