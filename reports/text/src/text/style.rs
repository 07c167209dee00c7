//! Formatting of text: colours, numbers, time spans and tables.

use std::fmt::Write;

use shaketable_sim::base::time::Span;

use super::columns::width;
use crate::invocation::line_width;

/// Whether text has colours.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Style {
    /// Text without colours.
    Plain,
    /// Text with the colours of a terminal.
    Color,
}

/// The meaning of a colour.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Tint {
    /// No colour.
    None,
    /// As expected.
    Good,
    /// Not as expected.
    Bad,
    /// Undecided.
    Doubtful,
    /// Less important.
    Faint,
    /// Most important.
    Strong,
}

impl Style {
    /// Colours `text` according to `tint`.
    pub fn paint(self, tint: Tint, text: &str) -> String {
        let code = match tint {
            Tint::Good => "32",
            Tint::Bad => "1;31",
            Tint::Doubtful => "33",
            Tint::Faint => "2",
            Tint::Strong => "1",
            Tint::None => return text.to_owned(),
        };
        match self {
            Style::Color if !text.is_empty() => format!("\x1b[{code}m{text}\x1b[0m"),
            _ => text.to_owned(),
        }
    }
}

/// A number with thousands separators: `1,234,567`.
pub fn grouped(number: u64) -> String {
    let digits = number.to_string();
    let mut text = String::with_capacity(digits.len() * 4 / 3);
    for (place, digit) in digits.chars().enumerate() {
        if place > 0 && (digits.len() - place).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

/// A time span in its two largest units: `3d 4h`, `1h 40min`, `8min 20s`, `12.3s`, `250ms`. Spans
/// of a minute or more are rounded to seconds first. What is smaller than the last unit shown is
/// cut off.
pub fn long_span(span: Span) -> String {
    const UNITS: [(u64, &str); 4] = [(86_400, "d"), (3_600, "h"), (60, "min"), (1, "s")];
    // A run ends with its last event, a moment before its time limit. Without rounding, many such
    // runs would add up to a minute less.
    let seconds = (span + Span::millis(500)).as_nanos() / 1_000_000_000;
    for pair in UNITS.windows(2) {
        let ((large, large_name), (small, small_name)) = (pair[0], pair[1]);
        if seconds >= large {
            let (whole, rest) = (seconds / large, seconds % large / small);
            return if rest == 0 {
                format!("{whole}{large_name}")
            } else {
                format!("{whole}{large_name} {rest}{small_name}")
            };
        }
    }
    let step = if span >= Span::secs(1) { 100_000_000 } else { 1_000_000 };
    Span::nanos(span.as_nanos() / step * step).to_string()
}

/// Parts per million as a percentage, rounded down: with one decimal from 10 % up, with two below.
pub fn percent(ppm: u64) -> String {
    if ppm >= 100_000 {
        format!("{}.{} %", ppm / 10_000, ppm % 10_000 / 1_000)
    } else {
        format!("{}.{:02} %", ppm / 10_000, ppm % 10_000 / 100)
    }
}

/// A number with its noun: `1 seed`, `2 seeds`.
pub fn counted(number: u64, noun: &str) -> String {
    format!("{} {noun}{}", grouped(number), if number == 1 { "" } else { "s" })
}

/// Says in which other lines a mistake was made: `the same in lines 7, 9`.
pub fn also_in_lines(lines: &[u64]) -> String {
    let first: Vec<String> = lines.iter().take(5).map(u64::to_string).collect();
    let more = match lines.len() - first.len() {
        0 => String::new(),
        more => format!(" and {} more", grouped(more as u64)),
    };
    format!("also in line{} {}{more}", if lines.len() == 1 { "" } else { "s" }, first.join(", "))
}

/// A cell of a table.
pub struct Cell {
    pub text: String,
    pub tint: Tint,
}

/// Formats a table. The first and the last column are left-aligned, all others right-aligned. If
/// the terminal is too narrow, first cells have lines of their own.
pub fn table(rows: &[Vec<Cell>], style: Style) -> String {
    let columns = rows.iter().map(Vec::len).max().unwrap_or(0);
    let mut widths: Vec<usize> = (0..columns)
        .map(|column| rows.iter().filter_map(|row| row.get(column)).map(|cell| width(&cell.text)).max().unwrap_or(0))
        .collect();
    let needed = widths.iter().map(|width| width + 3).sum::<usize>().saturating_sub(3);
    let is_stacked = line_width(needed) < needed;
    let between = if is_stacked { "  " } else { "   " };
    if is_stacked {
        widths[0] = 0;
    }
    let mut text = String::new();
    for row in rows {
        for (column, cell) in row.iter().enumerate() {
            let gap = " ".repeat(widths[column].saturating_sub(width(&cell.text)));
            let painted = style.paint(cell.tint, &cell.text);
            match column {
                0 if is_stacked && !cell.text.is_empty() => writeln!(text, "{painted}"),
                0 => write!(text, "{painted}{gap}"),
                _ if column + 1 == columns => write!(text, "{between}{painted}"),
                _ => write!(text, "{between}{gap}{painted}"),
            }
            .expect("a string takes any text");
        }
        text.truncate(text.trim_end().len());
        text.push('\n');
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_third_digit_has_a_comma() {
        for (number, text) in [
            (0, "0"),
            (999, "999"),
            (1_000, "1,000"),
            (12_345, "12,345"),
            (1_234_567, "1,234,567"),
            (100_000, "100,000"),
        ] {
            assert_eq!(grouped(number), text);
        }
        assert_eq!(counted(1, "seed"), "1 seed");
        assert_eq!(counted(1_000, "seed"), "1,000 seeds");
    }

    #[test]
    fn long_spans_have_two_units() {
        for (span, text) in [
            (Span::ZERO, "0s"),
            (Span::micros(250_999), "250ms"),
            (Span::millis(12_345), "12.3s"),
            (Span::secs(60), "1min"),
            (Span::millis(999), "999ms"),
            (Span::millis(59_499), "59.4s"),
            (Span::millis(59_500), "1min"),
            (Span::millis(499_900), "8min 20s"),
            (Span::secs(6_000), "1h 40min"),
            (Span::secs(3_601), "1h"),
            (Span::secs(4 * 86_400 + 3_700), "4d 1h"),
        ] {
            assert_eq!(long_span(span), text);
        }
    }

    #[test]
    fn columns_line_up_whatever_their_colour() {
        let cell = |text: &str, tint| Cell { text: text.to_owned(), tint };
        let rows = [
            vec![cell("a", Tint::None), cell("1,000", Tint::Good), cell("fine", Tint::Good)],
            vec![cell("long", Tint::None), cell("7", Tint::Bad), cell("", Tint::None)],
        ];
        assert_eq!(table(&rows, Style::Plain), "a      1,000   fine\nlong       7\n");
        assert_eq!(
            table(&rows, Style::Color),
            "a      \x1b[32m1,000\x1b[0m   \x1b[32mfine\x1b[0m\nlong       \x1b[1;31m7\x1b[0m\n"
        );
    }
}
