//! The charts of a comparison in a terminal, side by side.

use shaketable_sim::base::sort::CompactSort;

use super::chart::Chart;
use super::columns::{cut, padded};
use super::{Style, Tint, width, wrapped};
use crate::invocation::line_width;

const WIDTH: usize = 110;

/// The size of a panel: all its columns, and the rows above its x axis.
const PANEL: usize = 36;
const ROWS: usize = 11;

/// The marks of the curves. More could not be told apart.
pub(super) const MARKS: [char; 6] = ['●', '○', '■', '□', '▲', '△'];

/// The columns of the default table that are plotted first, after those with a bound.
const PRIORITY: [&str; 6] = ["ops/s", "p99", "failover", "outage", "p50", "succeeded"];

/// Plots up to six selected columns, or three of the default table that change.
pub(super) fn plots(mut charts: Vec<Chart>, is_selected: bool, has_legend: bool, style: Style) -> String {
    charts.retain(|chart| chart.lines.len() <= MARKS.len());
    if !is_selected {
        let rank = |chart: &Chart| PRIORITY.iter().position(|head| *head == chart.head);
        charts.retain(|chart| rank(chart).is_some() && (chart.limit.is_some() || !chart.is_flat()));
        charts.compact_sort_by_key(|chart| (chart.limit.is_none(), rank(chart)));
    }
    charts.truncate(if is_selected { 6 } else { 3 });
    let Some(first) = charts.first() else { return String::new() };
    let mut text = String::new();
    for row in charts.chunks((line_width(WIDTH) / PANEL).max(1)) {
        let panels = Vec::from_iter(row.iter().map(panel));
        for line in (0..panels[0].len()).filter(|line| panels.iter().any(|panel| !panel[*line].is_empty())) {
            text += String::from_iter(panels.iter().map(|panel| padded(&panel[line], PANEL))).trim_end();
            text += "\n";
        }
        text += "\n";
    }
    let names = first.lines.iter().zip(MARKS).filter(|((name, _), _)| !name.is_empty());
    let mut legend = Vec::from_iter(names.map(|((name, _), mark)| format!("{mark} {name}")));
    let mut marks = charts.iter().flat_map(|chart| &chart.lines).flat_map(|(_, marks)| marks);
    legend.extend(marks.any(|mark| mark.spread.is_some()).then(|| "│ the middle 80% of the seeds".to_owned()));
    legend.extend(charts.iter().any(|chart| chart.limit.is_some()).then(|| "┄ the bound".to_owned()));
    legend.extend((first.lines.len() > 1).then(|| "+ several marks".to_owned()));
    if legend.is_empty() || !has_legend {
        text.pop();
        return text;
    }
    let items = legend.into_iter().map(|item| item + "  ");
    let lines = wrapped(items, 0, line_width(WIDTH));
    text + &String::from_iter(lines.lines().map(|line| style.paint(Tint::Faint, line.trim_end()) + "\n"))
}

/// Returns the lines of one chart.
fn panel(chart: &Chart) -> Vec<String> {
    // Ticks that are evenly spaced on the scale are evenly spaced on the rows too.
    let intervals = if chart.y.is_logarithmic { 1 } else { chart.y.ticks.len().saturating_sub(1).max(1) };
    let height = (ROWS - 1) / intervals * intervals;
    let row = |value| chart.y.place(value, height as u64) as usize;
    let mut labels = vec![String::new(); ROWS];
    chart.y.ticks.iter().for_each(|&tick| labels[row(tick)] = chart.y_label(tick));
    let margin = labels.iter().map(|label| width(label)).max().unwrap_or(0).min(PANEL / 3);
    let length = PANEL - margin - 9;
    let column = |value| 1 + chart.x.place(value, length as u64) as usize;

    let mut cells = vec![vec![' '; length + 2]; ROWS];
    chart.limit.into_iter().for_each(|limit| cells[row(limit)].fill('┄'));
    for mark in chart.lines.iter().flat_map(|(_, marks)| marks) {
        let rows = mark.spread.into_iter().flat_map(|(low, high)| row(low)..=row(high));
        rows.for_each(|row| cells[row][column(mark.x)] = '│');
    }
    for ((_, marks), sign) in chart.lines.iter().zip(MARKS) {
        for mark in marks {
            let cell = &mut cells[row(mark.y)][column(mark.x)];
            *cell = if *cell != sign && (MARKS.contains(cell) || *cell == '+') { '+' } else { sign };
        }
    }

    let scale = |is_logarithmic| if is_logarithmic { " (log)" } else { "" };
    let mut lines = vec![cut(&format!("{}{}", chart.head, scale(chart.y.is_logarithmic)), PANEL - 2)];
    for (label, cells) in labels.iter().zip(&cells).take(height + 1).rev() {
        let axis = if label.is_empty() { '│' } else { '┤' };
        lines.push(format!("{:>margin$} {axis}{}", cut(label, margin), String::from_iter(cells)));
    }
    lines.splice(1..1, vec![String::new(); ROWS - 1 - height]);
    let (mut axis, mut values) = (vec!['─'; length + 2], String::new());
    for (place, label) in chart.x_labels(length as u64, 1) {
        axis[1 + place as usize] = '┬';
        let start = (margin + 3 + place as usize).saturating_sub(label.len() / 2);
        values = padded(&values, start.max(values.len() + 1)) + &label;
    }
    lines.push(format!("{:margin$} └{}", "", String::from_iter(axis)));
    lines.push(cut(&values, PANEL - 1));
    let key = cut(&format!("{}{}", chart.key, scale(chart.x.is_logarithmic)), PANEL - margin - 3);
    lines.push(format!("{:margin$}  {key:^inner$}", "", inner = length + 2));
    lines
}
