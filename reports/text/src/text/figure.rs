//! The figure of a violation for a terminal: frames side by side, a sentence for each, a legend.

use super::columns::wrap_words;
use super::{Style, Tint, counted, visible, width};
use crate::cause::figure::{Figure, FigureCell, Frame, SNAPSHOT};

/// The figure never needs more columns, and is easier to paste if it has no more.
const MAX_WIDTH: usize = 80;

/// The columns between two frames.
const GAP: usize = 3;

const COMMITTED: &str = "✓";
const UNSYNCED: &str = "*";

/// A text that knows its width before it is painted.
#[derive(Clone, Default)]
struct Line {
    text: String,
    width: usize,
}

impl Line {
    fn push(&mut self, text: &str, tint: Tint, style: Style) {
        self.text += &style.paint(tint, text);
        self.width += width(text);
    }

    fn pad_to(&mut self, columns: usize) {
        self.text += &" ".repeat(columns.saturating_sub(self.width));
        self.width = self.width.max(columns);
    }
}

/// Returns the figure with only as many frames as fit side by side.
pub(super) fn in_one_band(mut figure: Figure, columns: usize) -> Figure {
    let count = |figure: &Figure| bands(figure, columns, false, Style::Plain).len();
    while count(&figure) > 1 && figure.remove_a_frame() {}
    figure
}

pub(super) fn figure(figure: &Figure, columns: usize, has_captions: bool, style: Style) -> String {
    let columns = columns.min(MAX_WIDTH);
    let mut text = bands(figure, columns, has_captions, style).join("\n") + if has_captions { "\n" } else { "" };
    for (index, frame) in figure.frames.iter().enumerate().filter(|_| has_captions) {
        let lines = wrap_words(&frame.sentence, columns.saturating_sub(4));
        text += &format!("{} {}\n", style.paint(Tint::Strong, &letter(index)), lines.join("\n    "));
    }
    text + &String::from_iter(legend(figure, columns).iter().map(|line| style.paint(Tint::Faint, line) + "\n"))
}

/// Draws the frames, as many side by side as fit.
fn bands(figure: &Figure, columns: usize, has_letters: bool, style: Style) -> Vec<String> {
    let columns = columns.min(MAX_WIDTH);
    let labels =
        Vec::from_iter(["", &figure.axis].into_iter().chain(figure.nodes.iter().map(String::as_str)).map(visible));
    let margin = labels.iter().map(|label| width(label)).max().unwrap_or(0) + 2;
    let titled = |(index, frame): (usize, &Frame)| {
        let name = if has_letters { letter(index) } else { "at".to_owned() };
        block(figure, &format!("{name} {}", frame.time), frame, style)
    };
    let blocks = Vec::from_iter(figure.frames.iter().enumerate().map(titled));
    let block_width = |block: &[Line]| block.iter().map(|line| line.width).max().unwrap_or(0);
    let (mut bands, mut rest) = (Vec::new(), &blocks[..]);
    while !rest.is_empty() {
        let fits = |count: &usize| {
            rest[..*count].iter().map(|it| block_width(it) + GAP).sum::<usize>() + margin <= columns + GAP
        };
        let (most, mut text) = ((1..=rest.len()).take_while(fits).last().unwrap_or(1), String::new());
        // Two bands of two frames are easier to compare than three frames and one.
        let (band, later) = rest.split_at(rest.len().div_ceil(rest.len().div_ceil(most)));
        for (row, label) in labels.iter().enumerate() {
            let (mut line, mut next) = (Line::default(), margin);
            line.push(label, if row < 2 { Tint::Faint } else { Tint::None }, style);
            for block in band {
                line.pad_to(next);
                line = Line { text: line.text + &block[row].text, width: line.width + block[row].width };
                next += block_width(block) + GAP;
            }
            text += &format!("{}\n", line.text.trim_end());
        }
        bands.push(text);
        rest = later;
    }
    bands
}

fn letter(index: usize) -> String {
    format!("({})", char::from(b'a' + index as u8))
}

fn cell_text(cell: &Option<FigureCell>) -> String {
    let Some(cell) = cell else { return String::new() };
    let marks = [(cell.is_committed, COMMITTED), (cell.is_unsynced, UNSYNCED)];
    visible(&cell.text) + &String::from_iter(marks.into_iter().filter(|(applies, _)| *applies).map(|(_, mark)| mark))
}

/// Returns the title, the headings and the rows of a frame.
fn block(figure: &Figure, title: &str, frame: &Frame, style: Style) -> Vec<Line> {
    let mut lines = vec![Line::default(); 2 + frame.rows.len()];
    lines[0].push(title, Tint::Strong, style);
    let mut add_column = |texts: Vec<(String, Tint)>| {
        let start = lines[1..].iter().map(|line| line.width + usize::from(line.width > 0)).max().unwrap_or(0);
        for (line, (text, tint)) in lines[1..].iter_mut().zip(texts).filter(|(_, (text, _))| !text.is_empty()) {
            line.pad_to(start);
            line.push(&text, tint, style);
        }
    };
    for (column, heading) in figure.columns.iter().enumerate() {
        let head = (visible(&heading.text), if heading.is_subject { Tint::Bad } else { Tint::Faint });
        let cells = frame.rows.iter().map(|row| {
            let is_changed = row.cells[column].as_ref().is_some_and(|cell| cell.is_changed);
            (cell_text(&row.cells[column]), if is_changed { Tint::Strong } else { Tint::None })
        });
        add_column([head].into_iter().chain(cells).collect());
    }
    let states = frame.rows.iter().map(|row| {
        let epoch = figure.epoch_name.as_ref().map_or("", |_| &row.epoch);
        let state = visible(format!("{epoch} {}", row.status).trim());
        (
            if state.is_empty() { state } else { format!(" {state}") },
            if row.status.is_empty() { Tint::Faint } else { Tint::None },
        )
    });
    let head = figure.epoch_name.as_ref().map(|name| format!(" {}", visible(name))).unwrap_or_default();
    add_column([(head, Tint::Faint)].into_iter().chain(states).collect());
    lines
}

fn legend(figure: &Figure, columns: usize) -> Vec<String> {
    let rows = || figure.frames.iter().flat_map(|frame| &frame.rows);
    let has = |test: fn(&FigureCell) -> bool| rows().flat_map(|row| row.cells.iter().flatten()).any(test);
    let unsynced = if figure.is_inspected { "unsynced" } else { "perhaps unsynced" };
    let marks = [
        (has(|cell| cell.is_committed), format!("{COMMITTED} committed")),
        (has(|cell| cell.is_unsynced), format!("{UNSYNCED} {unsynced}")),
        (has(|cell| cell.text == SNAPSHOT), format!("{SNAPSHOT} in a snapshot")),
        (figure.omitted_nodes > 0, format!("{} omitted", counted(figure.omitted_nodes as u64, "node"))),
    ];
    let entries = figure.legend.iter().map(|(symbol, meaning)| format!("{symbol} = {meaning}"));
    let mut lines: Vec<String> = Vec::new();
    for entry in entries.chain(marks.into_iter().filter(|(applies, _)| *applies).map(|(_, text)| text)) {
        let parts = wrap_words(&entry, columns.saturating_sub(6));
        match (lines.last_mut(), &parts[..]) {
            (Some(line), [part]) if width(line) + 3 + width(part) <= columns => *line += &format!(" · {part}"),
            _ => lines.extend(parts.iter().enumerate().map(|(nth, part)| " ".repeat(4 + 2 * nth.min(1)) + part)),
        }
    }
    lines
}
