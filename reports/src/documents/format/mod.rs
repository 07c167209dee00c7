//! The parts of a document, and the formats in which it is written: HTML and Markdown.
//!
//! Both formats say the same, because both are written from one [`Document`]. Only bars, plots
//! and timelines are on the page alone, next to the numbers that they show.

mod chart;
mod escape;
mod html;
mod markdown;
mod plot;
mod timeline;

use shaketable_sim::base::time::Span;
use shaketable_text::text::chart::Chart;
use shaketable_text::text::{Tint, counted, grouped, long_span};

pub(crate) use plot::{Axis, Plot, Series, Unit};
pub(crate) use shaketable_text::text::report_block::Details;
pub(crate) use shaketable_text::text::scale::logarithm;
pub(crate) use timeline::{Interval, Kind, Timeline};

/// Maximum number of failures shown with all details. There is a command that shows the others.
const DETAILS_MAX: usize = 20;

/// Maximum size of these details, in bytes. GitHub shows no summary of more than a megabyte.
const DETAILS_BYTES: usize = 800_000;

/// A table of more than `MANY` rows shows only the first `SHOWN` of them at once.
const SHOWN: usize = 15;
const MANY: usize = 30;

/// A full report for people, as a page or as Markdown.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Document {
    pub(crate) title: String,
    pub(crate) verdict: (Tint, String),
    /// The most important facts, as pairs of name and text.
    pub(crate) facts: Vec<(String, String)>,
    pub(crate) sections: Vec<Section>,
    /// An HTML comment that ends the document in both formats. It may be empty.
    pub(crate) comment: String,
}

/// How fast the runs were. That depends on the machine and its load.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Pace {
    /// Duration, in real time.
    pub elapsed: Span,
    /// Number of threads.
    pub threads: u64,
}

/// A part of a document with its own heading.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Section {
    pub(crate) title: &'static str,
    pub(crate) parts: Vec<Part>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Part {
    /// A paragraph.
    Text(String),
    Table(Table),
    Plot(Plot),
    /// The charts of a comparison, which only pages show.
    Charts(Vec<Chart>),
    Details(Details),
    Timeline(Timeline),
}

/// A table with a heading for each column.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Table {
    pub(crate) heads: Vec<Head>,
    /// The rows. Invariant: each has one cell for each heading.
    pub(crate) rows: Vec<Vec<Cell>>,
}

/// The heading of a column.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Head {
    pub(crate) text: String,
    /// Whether the column has numbers, which are right-aligned.
    pub(crate) number: bool,
}

/// A cell of a table.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Cell {
    pub(crate) text: String,
    pub(crate) tint: Tint,
    /// Whether the text is a name or a command, which is set as code.
    pub(crate) code: bool,
    pub(crate) bar: Option<Bar>,
    /// The path of a page to link to.
    pub(crate) link: Option<String>,
    /// A second, less prominent line. It may be empty.
    pub(crate) note: String,
}

/// A bar below the text of a cell. Positions are in thousandths of the cell's width.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Bar {
    pub(crate) from: u64,
    pub(crate) to: u64,
    /// Position of a reference line.
    pub(crate) mark: Option<u64>,
}

impl Cell {
    pub(crate) fn new(text: impl Into<String>) -> Cell {
        Cell { text: text.into(), tint: Tint::None, code: false, bar: None, link: None, note: String::new() }
    }

    pub(crate) fn code(text: impl Into<String>) -> Cell {
        Cell { code: true, ..Cell::new(text) }
    }

    pub(crate) fn number(number: u64) -> Cell {
        Cell::new(grouped(number))
    }

    pub(crate) fn tinted(self, tint: Tint) -> Cell {
        Cell { tint, ..self }
    }

    pub(crate) fn with_note(self, note: &str) -> Cell {
        Cell { note: note.to_owned(), ..self }
    }

    /// Adds a bar for a share of a whole.
    pub(crate) fn share(self, part: u64, whole: u64) -> Cell {
        let to = u128::from(part) * 1_000 / u128::from(whole.max(1));
        Cell { bar: Some(Bar { from: 0, to: to.min(1_000) as u64, mark: None }), ..self }
    }
}

impl Table {
    pub(crate) fn without_empty_columns(mut self) -> Table {
        for column in (0..self.heads.len()).rev() {
            if self.rows.iter().all(|row| row[column].text.is_empty()) {
                self.heads.remove(column);
                self.rows.iter_mut().for_each(|row| drop(row.remove(column)));
            }
        }
        self
    }

    /// The rows that are shown at once, and the folded ones.
    fn folded(&self) -> (&[Vec<Cell>], &[Vec<Cell>]) {
        self.rows.split_at(if self.rows.len() > MANY { SHOWN } else { self.rows.len() })
    }

    /// Makes a table with these headings. A `#` at the beginning marks a column of numbers.
    pub(crate) fn new<const COLUMNS: usize>(heads: [&'static str; COLUMNS]) -> Table {
        let head = |text: &'static str| match text.strip_prefix('#') {
            Some(text) => Head { text: text.to_owned(), number: true },
            None => Head { text: text.to_owned(), number: false },
        };
        Table { heads: heads.map(head).into(), rows: Vec::new() }
    }
}

impl Section {
    /// Makes a section without its empty parts. `None` if nothing is left.
    pub(crate) fn of(title: &'static str, parts: Vec<Part>) -> Option<Section> {
        let says = |part: &Part| match part {
            Part::Table(table) => !table.rows.is_empty(),
            Part::Charts(charts) => !charts.is_empty(),
            Part::Plot(plot) => !plot.series.is_empty(),
            Part::Text(text) => !text.is_empty(),
            Part::Details(_) | Part::Timeline(_) => true,
        };
        let parts: Vec<Part> = parts.into_iter().filter(says).collect();
        (!parts.is_empty()).then_some(Section { title, parts })
    }
}

/// The details that fit into the limits, and a note that counts the others.
pub(crate) fn details_that_fit(all: Vec<Details>) -> Vec<Part> {
    let mut left = all.len();
    let mut room = DETAILS_BYTES;
    let mut parts = Vec::new();
    for details in all.into_iter().take(DETAILS_MAX) {
        let Some(rest) = room.checked_sub(details.text.len()) else { break };
        room = rest;
        left -= 1;
        parts.push(Part::Details(details));
    }
    if left > 0 {
        parts.push(Part::Text(format!("{left} more not shown.")));
    }
    parts
}

impl Pace {
    /// Duration and rates: runs, events, and simulated seconds for each real second.
    pub(crate) fn facts(self, runs: u64, events: u64, simulated: Span) -> Vec<(String, String)> {
        let nanos = u128::from(self.elapsed.as_nanos()).max(1);
        let rate = |count: u128| match count * 1_000_000_000_000 / nanos {
            thousandths @ 1..1_000 => format!("0.{thousandths:03}"),
            thousandths => grouped(u64::try_from(thousandths / 1_000).unwrap_or(u64::MAX)),
        };
        let seconds = u128::from(simulated.as_nanos()) / 1_000_000_000;
        let took = format!("{} on {}", long_span(self.elapsed), counted(self.threads, "thread"));
        [
            ("elapsed", took),
            ("runs per second", rate(runs.into())),
            ("events per second", rate(events.into())),
            ("simulated seconds per second", rate(seconds)),
        ]
        .map(|(name, text)| (name.to_owned(), text))
        .into()
    }
}

/// Replaces control characters, which would move the cursor of a terminal.
fn printable(text: &str) -> String {
    text.chars().map(|letter| if letter.is_control() && letter != '\n' { ' ' } else { letter }).collect()
}

#[cfg(test)]
mod tests;
