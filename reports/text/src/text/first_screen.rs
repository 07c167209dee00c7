//! The table that `run` prints by default: the main figures of each scenario.

use super::cells::{faint, plain, result_lines, seeds, with_result};
use super::service::{ABSENT, HEADS, cells};
use super::{Style, table};
use crate::results::checks::Checklist;
use crate::results::summary::Tested;

/// Each is shown if some scenario has it.
const FIGURES: [&str; 5] = ["succeeded", "ops/s", "p99", "failover", "outage"];

/// Returns the table, unless no scenario has figures. The verdict has the result of a single one.
pub(crate) fn results(scenarios: &[Tested], checklist: &Checklist, style: Style) -> Option<String> {
    let of = |tested| checklist.configuration(tested).map(|row| cells(&row.figures)).unwrap_or_default();
    let figures = Vec::from_iter(scenarios.iter().map(of));
    let is_shown =
        |column: &usize| FIGURES.contains(&HEADS[*column]) && figures.iter().any(|row| row[*column].value.is_some());
    let columns = Vec::from_iter((0..HEADS.len()).filter(is_shown));
    let has_results = scenarios.len() > 1;
    let heads = ["scenario", "seeds"].into_iter().chain(columns.iter().map(|&column| HEADS[column]));
    let heads = heads.chain([if has_results { "result" } else { "" }]);
    let mut rows = vec![Vec::from_iter(heads.map(|head| faint(head.to_owned())))];
    for (tested, figures) in scenarios.iter().zip(&figures) {
        let value = |&column: &usize| figures[column].text().unwrap_or_else(|| ABSENT.to_owned());
        let row = [tested.name.clone(), seeds(tested)].into_iter().chain(columns.iter().map(value));
        let result = if has_results { result_lines(tested, false) } else { Vec::new() };
        rows.extend(with_result(vec![row.map(plain).collect()], result));
    }
    (!columns.is_empty()).then(|| table(&rows, style))
}
