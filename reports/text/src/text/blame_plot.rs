//! The probability of a failure over time, plotted in block characters.

use std::iter;

use shaketable_sim::base::time::{Instant, Span};

use crate::cause::rounded;
use crate::invocation::line_width;
use crate::results::blame::{Blamed, Onset, Point};
use crate::text::width;

/// Width of the time axis, in columns: 70, unless the terminal has no room for that and the labels.
fn columns() -> u64 {
    const LABELS: usize = 8;
    line_width(LABELS + 70).saturating_sub(LABELS).max(1) as u64
}

/// Height of the plot, in rows.
const ROWS: u64 = 4;

/// Fillings of a cell, from empty to full.
const PARTS: [char; 9] = [' ', '▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'];

/// If the change takes less than this fraction of the run (a tenth), that part is plotted again on
/// its own.
const SMALL: u64 = 10;

/// Plots the probability of a failure over the run.
///
/// - Marks below the plot show where the failure became likely (`L`) and certain (`C`), or both
///   (`*`).
/// - Between two measured events, the plot shows the value of the earlier one.
/// - If the change takes only a small part of the run, a second plot shows that part.
pub(crate) fn plot(blamed: &Blamed) -> String {
    let whole = Window { from: Instant::ZERO, to: blamed.seen_at };
    let mut text = drawn(blamed, whole);
    if let Some(close) = turning(blamed).filter(|close| close.length() < whole.length() / SMALL) {
        text += "\n";
        text += &drawn(blamed, close);
    }
    text
}

fn drawn(blamed: &Blamed, window: Window) -> String {
    let heights: Vec<u64> = (0..columns()).map(|column| height(&blamed.points, window.end(column))).collect();
    let mut text = String::new();
    for row in (0..ROWS).rev() {
        let label = match row {
            _ if row == ROWS - 1 => "100%",
            _ if row == ROWS / 2 - 1 => "50%",
            _ => "",
        };
        let cell = |height: &u64| PARTS[height.saturating_sub(row * 8).min(8) as usize];
        let cells: String = heights.iter().map(cell).collect();
        text += format!("  {label:>4} │{cells}").trim_end();
        text += "\n";
    }
    text += &format!("    0% └{}\n", "─".repeat(columns() as usize));
    let marks = marks(blamed, window);
    if !marks.trim().is_empty() {
        text += format!("        {marks}").trim_end();
        text += "\n";
    }
    let (from, to) = (rounded(window.from), rounded(window.to));
    let gap = (columns() as usize).saturating_sub(width(&from) + width(&to));
    text += &format!("        {from}{}{to}\n", " ".repeat(gap));
    text
}

/// The part of a run that a plot shows.
#[derive(Clone, Copy)]
struct Window {
    from: Instant,
    to: Instant,
}

impl Window {
    /// Length in nanoseconds. Never zero.
    fn length(self) -> u64 {
        self.to.since(self.from).as_nanos().max(1)
    }

    /// The column of a time. `None` if the time lies outside.
    fn column(self, at: Instant) -> Option<usize> {
        let since = u128::from(at.since(self.from).as_nanos()) * u128::from(columns()) / u128::from(self.length());
        (self.from <= at && at <= self.to).then_some(since.min(u128::from(columns()) - 1) as usize)
    }

    /// The end of a column.
    fn end(self, column: u64) -> Instant {
        let since = (u128::from(self.length()) * u128::from(column + 1)).div_ceil(u128::from(columns()));
        self.from + Span::nanos(since as u64)
    }
}

/// The part of the run from before the failure became likely until after it became certain, with a
/// margin on both sides.
fn turning(blamed: &Blamed) -> Option<Window> {
    let (Onset::At(likely), Onset::At(certain)) = (&blamed.likely, &blamed.certain) else { return None };
    let length = certain.after.at.since(likely.before.at);
    let room = Span::nanos((length.as_nanos() / 3).max(1_000_000));
    let from = likely.before.at.since(Instant::ZERO).as_nanos().saturating_sub(room.as_nanos());
    Some(Window { from: Instant::nanos(from), to: (certain.after.at + room).min(blamed.seen_at) })
}

/// The probability at a time, in eighths of a row. Rounded up, so that only zero is invisible.
fn height(points: &[Point], at: Instant) -> u64 {
    let point = points.iter().rev().find(|point| point.at <= at);
    point.map_or(0, |point| (point.failing * ROWS * 8).div_ceil(point.of))
}

fn marks(blamed: &Blamed, window: Window) -> String {
    let mut marks: Vec<char> = iter::repeat_n(' ', columns() as usize).collect();
    for (letter, onset) in [('L', &blamed.likely), ('C', &blamed.certain)] {
        if let Onset::At(turn) = onset
            && let Some(place) = window.column(turn.after.at)
        {
            marks[place] = if marks[place] == ' ' { letter } else { '*' };
        }
    }
    marks.into_iter().collect()
}
