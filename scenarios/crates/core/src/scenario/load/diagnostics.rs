//! Shows the mistakes of a file, each at its position. The loader and `sim/src/param` find them.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::Range;
use std::path::{Path, PathBuf};

use annotate_snippets::{AnnotationKind, Level, Renderer, Snippet};
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::text::first_chars;
use shaketable_sim::param::ParamError;
use shaketable_text::{also_in_lines, counted};

/// All mistakes in one scenario file, in the order of the file.
#[derive(Debug)]
pub struct Diagnostics {
    /// The scenario and the files that it includes, each with the index of its first line.
    files: Vec<(PathBuf, usize)>,
    /// Their texts, separated by newlines.
    text: String,
    /// Where each line begins.
    lines: Vec<usize>,
    /// Invariant: not empty, sorted by position, without duplicates.
    errors: Vec<ParamError>,
}

/// Maximum number of characters of a message that quotes the user's text.
const LONGEST_MESSAGE: usize = 400;

/// Maximum number of different mistakes that are shown.
pub(super) const MOST_SHOWN: usize = 50;

impl Diagnostics {
    /// Creates the diagnostics of a file.
    ///
    /// # Panics
    /// If there are no errors.
    pub fn new(path: &Path, text: &str, mut errors: Vec<ParamError>) -> Diagnostics {
        assert!(!errors.is_empty(), "a file with nothing wrong has no diagnostics");
        let key = |error: &ParamError| (error.at.start, error.at.end, error.message.clone());
        errors.compact_sort_by_key(key);
        errors.dedup_by_key(|error| key(error));
        let lines = [0].into_iter().chain(text.match_indices('\n').map(|(end, _)| end + 1)).collect();
        Diagnostics { files: vec![(path.to_owned(), 0)], text: text.to_owned(), lines, errors }
    }

    /// Adds the files that positions beyond the scenario's text refer to.
    pub fn including(mut self, files: Vec<(PathBuf, String)>) -> Diagnostics {
        for (path, text) in files {
            let start = self.text.len();
            self.files.push((path, self.lines.len()));
            self.text.extend(["\n", &text]);
            self.lines.extend(self.text[start..].match_indices('\n').map(|(end, _)| start + end + 1));
        }
        self
    }

    fn file(&self, error: &ParamError) -> &(PathBuf, usize) {
        &self.files[self.files.partition_point(|&(_, line)| self.lines[line] <= error.at.start) - 1]
    }

    /// Returns the mistakes, in the order of the file.
    #[cfg(test)]
    pub(crate) fn errors(&self) -> &[ParamError] {
        &self.errors
    }

    /// Returns the text for people, with colours for a terminal. A mistake that is made in several
    /// places is shown at the first.
    pub fn render(&self, coloured: bool) -> String {
        let renderer = if coloured { Renderer::styled() } else { Renderer::plain() };
        let mut causes: BTreeMap<_, (usize, Vec<u64>)> = BTreeMap::new();
        for (place, error) in self.errors.iter().enumerate() {
            let cause = (&error.message, error.help.as_deref(), self.file(error).1);
            let (_, lines) = causes.entry(cause).or_insert((place, Vec::new()));
            lines.push(self.line(error) as u64);
            lines.dedup();
        }
        let mut causes: Vec<(usize, Vec<u64>)> = causes.into_values().collect();
        causes.compact_sort();
        let show = |(first, lines): &(usize, Vec<u64>)| self.render_one(&renderer, &self.errors[*first], &lines[1..]);
        let mut shown: Vec<String> = causes.iter().take(MOST_SHOWN).map(show).collect();
        if let Some((_, lines)) = causes.get(MOST_SHOWN) {
            let more = counted((causes.len() - MOST_SHOWN) as u64, "more error");
            shown.push(format!("error: {more}, starting at line {}", lines[0]));
        }
        shown.join("\n\n") + "\n"
    }

    /// Returns the line of a mistake, from 1.
    fn line(&self, error: &ParamError) -> usize {
        self.lines.partition_point(|&begin| begin <= error.at.start) - self.file(error).1
    }

    /// Returns the line and column of a mistake, both from 1. The column counts characters.
    #[cfg(test)]
    pub(crate) fn position(&self, error: &ParamError) -> (usize, usize) {
        let line = self.line(error);
        (line, self.text[self.lines[line - 1]..self.clamp(&error.at).start].chars().count() + 1)
    }

    fn render_one(&self, renderer: &Renderer, error: &ParamError, again: &[u64]) -> String {
        let at = self.clamp(&error.at);
        // Pass on only the affected lines, so that a huge file costs no more than a small one.
        let start = self.text[..at.start].rfind('\n').map_or(0, |newline| newline + 1);
        let end = self.text[at.end..].find('\n').map_or(self.text.len(), |newline| at.end + newline);
        let path = replace_c1_controls(&self.file(error).0.to_string_lossy());
        let [before, itself, after] =
            [&self.text[start..at.start], &self.text[at.clone()], &self.text[at.end..end]].map(replace_c1_controls);
        let marked = before.len()..before.len() + itself.len();
        let source = [before, itself, after].concat();
        let snippet = Snippet::source(&source)
            .line_start(self.line(error))
            .path(&path)
            .annotation(AnnotationKind::Primary.span(marked));
        let message = truncate(&error.message);
        let mut group = Level::ERROR.primary_title(&message).element(snippet);
        // The renderer replaces control characters in titles, but not in help texts.
        let without_controls =
            |text: &str| truncate(text).replace(|letter: char| letter.is_control() && letter != '\n', "\u{fffd}");
        let help = error.help.as_deref().map(without_controls);
        if let Some(help) = &help {
            group = group.element(Level::HELP.message(help));
        }
        if !again.is_empty() {
            group = group.element(Level::NOTE.message(also_in_lines(again)));
        }
        renderer.render(&[group])
    }

    /// Returns the range clamped to the text and widened to whole characters.
    fn clamp(&self, at: &Range<usize>) -> Range<usize> {
        let start = self.text.floor_char_boundary(at.start);
        start..self.text.ceil_char_boundary(at.end.min(self.text.len())).max(start)
    }
}

impl fmt::Display for Diagnostics {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.render(false))
    }
}

impl std::error::Error for Diagnostics {}

/// Replaces the control characters U+0080 to U+009F, which some terminals obey: U+009B, for
/// example, means the same as an escape with a bracket. The renderer replaces all others.
fn replace_c1_controls(text: &str) -> String {
    text.replace(|letter| matches!(letter, '\u{80}'..='\u{9f}'), "\u{fffd}")
}

fn truncate(text: &str) -> String {
    first_chars(&replace_c1_controls(text), LONGEST_MESSAGE)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_cause_is_told_once_and_many_up_to_a_bound() {
        let told = |message: fn(usize) -> String| {
            let errors = (0..16_000).map(|line| ParamError::new(2 * line..2 * line + 1, message(line)));
            Diagnostics::new(Path::new("x.toml"), &"x\n".repeat(16_000), errors.collect()).render(false)
        };
        let same = told(|_| "wrong".to_owned());
        assert!(same.matches("error").count() == 1 && same.contains("lines 2, 3, 4, 5, 6 and 15,994 more"), "{same}");
        assert!(told(|line| line.to_string()).ends_with("error: 15,950 more errors, starting at line 51\n"));
    }

    #[test]
    fn a_terminal_is_told_nothing_that_it_would_obey() {
        let text = "\u{9b}31m\u{8d} \u{1b}[31m x";
        let at = text.find('x').expect("it is there");
        let error = ParamError::new(at..at + 1, format!("unknown {text}")).help(text);
        let shown = Diagnostics::new(Path::new("x.toml"), text, vec![error]).render(false);
        assert!(!shown.contains(|letter: char| letter.is_control() && letter != '\n'), "{}", shown.escape_debug());
        let (source, marked) = (shown.lines().nth(3).expect("a line"), shown.lines().nth(4).expect("a line"));
        assert_eq!(source.chars().position(|letter| letter == 'x'), marked.chars().position(|letter| letter == '^'));
    }
}
