//! The causal slice of a violation for a terminal: the rows and steps that its page opens on.

use super::code::{clipped, code_lines};
use super::columns::wrap_words;
use super::spacetime::{arrow, put, stacked_heading};
use super::{Style, Tint, counted, visible, width};
use crate::cause::{self, Explanation, Lifeline, Mark, Request, Row, lanes};
use crate::recording::{LaneAt, Recording};

/// Width of a step's number and of the time, in columns.
const NUMBER: usize = 3;
const TIME: usize = 8;

/// Minimum and maximum width of a lane, in columns.
const LANE: (usize, usize) = (3, 6);

/// Lanes become narrower to leave the text this many columns. It never gets fewer than the second.
const TEXT: (usize, usize) = (60, 24);

/// Maximum number of lines of an event that is not decisive.
const CONTEXT_LINES: usize = 2;

/// Maximum number of lines of a step's changed fields, and of the sources of its effects.
const CODE_LINES: usize = 3;

/// Draws the causal slice of a run's violation within `columns` columns, and explains its decisive
/// events. Empty if there is no violation.
pub fn causal_slice(recording: &Recording, columns: usize, style: Style) -> String {
    let Some(Explanation { summary, figure, lanes, rows }) = cause::explain(recording) else {
        return String::new();
    };
    let lines = |row: &Row, room: usize| {
        let all = [&row.text].into_iter().chain(&row.effects).cloned().collect::<Vec<_>>().join("; ");
        match row.step {
            None => clipped(&all, room, CONTEXT_LINES),
            Some(_) => [wrap_words(&all, room), code_lines(recording, row, (room, CODE_LINES), style)].concat(),
        }
    };
    let mut text = figure.map(|figure| super::figure::figure(&figure, columns, true, style) + "\n").unwrap_or_default();
    let shown = Vec::from_iter(lanes.iter().copied().enumerate());
    text += &draw(recording, &shown, &Vec::from_iter(&rows), (columns, style), &lines);
    let values = match (&summary.expected, &summary.actual) {
        (Some(expected), Some(actual)) => format!(": expected {expected}, got {actual}"),
        _ => String::new(),
    };
    text += &format!(
        "\n{}\n",
        style.paint(Tint::Bad, &wrap_words(&format!("✗ {}{values}", summary.anomaly), columns).join("\n"))
    );
    let mut item = |head: &str, body: &str| {
        let lines = wrap_words(body, columns.saturating_sub(width(head)).max(TEXT.1));
        text += &format!("{head}{}\n", lines.join(&format!("\n{}", " ".repeat(width(head)))));
    };
    summary.remaining_faults.iter().for_each(|fault| item("     ", &format!("Still active: {fault}.")));
    summary.scope.iter().for_each(|scope| item("     ", scope));
    rows.iter().filter_map(|row| row.step.as_ref()).for_each(|(number, why)| item(&format!("{number:>3}. "), why));
    for (nth, Request { title, route, time, text, why, .. }) in summary.requests.iter().enumerate() {
        if nth == 0 {
            item("     ", "Suspect requests:");
        }
        item("     - ", &format!("{route} at {time}, {title}: {text}"));
        item("       ", why);
    }
    let kinds = lanes::kinds(recording);
    let kind = |lane: &LaneAt| Some(&kinds[lane.0 as usize]).filter(|kind| !matches!(kind.as_str(), "" | "client"));
    let kinds = lanes.iter().filter_map(|lane| Some(format!("{}: {}", recording.lane(*lane).name, kind(lane)?)));
    let notation = summary.notation.iter().map(|(example, meaning)| format!("{example}: {meaning}"));
    let total = counted(recording.simulated_events.unwrap_or(recording.events.len() as u64), "event");
    let notes: Vec<String> =
        [format!("{} of {total} shown", rows.len())].into_iter().chain(kinds).chain(notation).collect();
    item("     ", &notes.join(" · "));
    text
}

/// Draws rows on some lanes, each with its index among those of the explanation. `lines` returns
/// the text of a row, given the columns that are left for it.
fn draw(
    recording: &Recording,
    shown: &[(usize, LaneAt)],
    rows: &[&Row],
    (columns, style): (usize, Style),
    lines: &dyn Fn(&Row, usize) -> Vec<String>,
) -> String {
    let lanes = &Vec::from_iter(shown.iter().map(|(_, lane)| *lane));
    let time_width = rows.iter().map(|row| row.time.len() + 1).fold(TIME, usize::max);
    let margin = NUMBER + time_width + 1;
    let lane_width = (columns.saturating_sub(margin + 1 + TEXT.0) / lanes.len().max(1)).clamp(LANE.0, LANE.1);
    let diagram = Diagram { lanes: shown, lane_width };
    let room = columns.saturating_sub(margin + 1 + lanes.len() * lane_width).max(TEXT.1);
    let names: String =
        lanes.iter().map(|lane| format!("{:^lane_width$}", visible(&recording.lane(*lane).name))).collect();
    let positions: Vec<_> = lanes.iter().map(|&lane| (lane, margin + diagram.column(lane))).collect();
    let mut text = stacked_heading(recording, &positions, lane_width)
        .unwrap_or_else(|| format!("{}\n", format!("{:margin$}{names}", "").trim_end()));
    if lanes.is_empty() {
        text.clear();
    }
    for row in rows {
        let lines = lines(row, room);
        let number = row.step.as_ref().map_or(String::new(), |(number, _)| format!("{number}."));
        let (tint, number) = (if row.step.is_some() { Tint::None } else { Tint::Faint }, format!("{number:>NUMBER$}"));
        for (index, line) in lines.iter().enumerate() {
            let left = match index {
                0 => format!("{}{:>time_width$} {}", style.paint(Tint::Strong, &number), row.time, diagram.marked(row)),
                _ => format!("{:margin$}{}", "", diagram.lifelines(row).into_iter().collect::<String>()),
            };
            text += &format!("{left} {}\n", style.paint(tint, line));
        }
    }
    text
}

struct Diagram<'a> {
    lanes: &'a [(usize, LaneAt)],
    lane_width: usize,
}

impl Diagram<'_> {
    fn column(&self, lane: LaneAt) -> usize {
        self.lanes.partition_point(|(_, other)| *other < lane) * self.lane_width + (self.lane_width - 1) / 2
    }

    fn lifelines(&self, row: &Row) -> Vec<char> {
        let mut cells = vec![' '; self.lanes.len() * self.lane_width];
        for (index, lane) in self.lanes {
            let line = match row.lifelines[*index] {
                Lifeline::Up => '│',
                Lifeline::Leader => '┃',
                Lifeline::Paused => '┊',
                Lifeline::Down => ' ',
            };
            put(&mut cells, self.column(*lane), line);
        }
        cells
    }

    fn marked(&self, row: &Row) -> String {
        let mut cells = self.lifelines(row);
        let mark = match row.mark {
            Mark::Event if row.from.is_some() => '●',
            Mark::Event => '◆',
            Mark::Start => '▲',
            Mark::Dropped | Mark::Crash => '✗',
            Mark::Held => '◌',
            Mark::Fault => '▒',
            Mark::Recovery => '░',
        };
        for lane in row.on.iter().filter(|_| !self.lanes.is_empty()) {
            match row.from {
                Some(from) => arrow(&mut cells, self.column(from), self.column(*lane), mark),
                None => put(&mut cells, self.column(*lane), mark),
            }
        }
        cells.into_iter().collect()
    }
}
