//! Text layout: columns and line breaks.

use shaketable_text::columns::{padded, width, wrap};
use shaketable_text::line_width;

/// Maximum line length, in characters, unless the terminal is narrower.
const WIDTH: usize = 100;

/// The width that a column of names leaves to the text beside it, if the terminal allows.
const NARROWEST_TEXT: usize = 48;

/// Placeholder for a space at which no line may be broken.
const NO_BREAK: char = '\u{a0}';

/// A text under construction, made of paragraphs and of rows with two columns.
#[derive(Default)]
pub(super) struct Page(String);

impl Page {
    /// Adds a line.
    pub(super) fn line(&mut self, text: &str) {
        self.0 += &text.replace(NO_BREAK, " ");
        self.0 += "\n";
    }

    /// Adds an empty line, unless the page is empty.
    pub(super) fn gap(&mut self) {
        if !self.0.is_empty() {
            self.0 += "\n";
        }
    }

    /// Adds a paragraph, every line of which is indented.
    pub(super) fn paragraph(&mut self, indent: usize, text: &str) {
        for line in wrap(text, line_width(WIDTH).saturating_sub(indent)) {
            self.line(&format!("{:indent$}{line}", ""));
        }
    }

    /// Adds a name with a paragraph beside it, which begins `column` characters after the indent. A
    /// name that is too long gets a line of its own above the paragraph.
    pub(super) fn row(&mut self, indent: usize, column: usize, name: &str, text: &str) {
        let mut lines = wrap(text, line_width(WIDTH).saturating_sub(indent + column)).into_iter();
        let first = if width(name) + 2 <= column { lines.next().unwrap_or_default() } else { String::new() };
        self.line(format!("{:indent$}{}{first}", "", padded(name, column)).trim_end());
        lines.for_each(|line| self.line(&format!("{:1$}{line}", "", indent + column)));
    }

    /// Returns the text of the page.
    pub(super) fn text(self) -> String {
        self.0
    }
}

/// Returns the width of a column for these names. Very long names do not count.
pub(super) fn column<'a>(names: impl IntoIterator<Item = &'a str>) -> usize {
    let longest = names.into_iter().map(width).max().unwrap_or(0);
    (longest.min(30) + 2).min(line_width(WIDTH).saturating_sub(NARROWEST_TEXT).max(4))
}

/// Returns the text with its spaces protected from line breaks.
pub(super) fn unbroken(text: &str) -> String {
    text.replace(' ', &NO_BREAK.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_texts_hang_in_their_column_and_long_names_stand_above() {
        let mut page = Page::default();
        page.row(2, 8, "short", &"word ".repeat(25));
        page.row(2, 8, "rather-long", "text");
        let text = page.text();
        let lines: Vec<&str> = text.lines().collect();
        assert_eq!(lines[0], format!("  short   {}", "word ".repeat(18).trim_end()));
        assert_eq!(lines[1], format!("          {}", "word ".repeat(7).trim_end()));
        assert_eq!(lines[2..], ["  rather-long", "          text"]);
    }
}
