//! Text measured in terminal columns: width, padding, cutting and wrapping.
//!
//! A CJK character takes two columns and a combining mark takes none, so neither `str::len` nor the
//! padding of `format!` aligns user-supplied names.

use textwrap::core::Fragment;
use textwrap::wrap_algorithms::wrap_first_fit;
use unicode_width::UnicodeWidthStr;

/// Returns the number of columns that `text` takes. It must not contain colour codes.
pub fn width(text: &str) -> usize {
    text.width()
}

/// Appends spaces to `text` until it takes at least `columns`.
pub fn padded(text: &str, columns: usize) -> String {
    format!("{text}{}", " ".repeat(columns.saturating_sub(width(text))))
}

/// Shortens `text` to at most `columns` by replacing its end with `…`.
pub fn cut(text: &str, columns: usize) -> String {
    if width(text) <= columns {
        return text.to_owned();
    }
    format!("{}…", head(text, columns.saturating_sub(1)))
}

/// Shortens `text` to at most `columns` by replacing its middle with `…`. The end keeps a third.
pub fn cut_middle(text: &str, columns: usize) -> String {
    if width(text) <= columns {
        return text.to_owned();
    }
    let end = columns / 3;
    format!("{}…{}", head(text, (columns - end).saturating_sub(1)), tail(text, end))
}

/// The longest prefix that fits in `columns`.
fn head(text: &str, columns: usize) -> &str {
    let prefixes = text.char_indices().map(|(at, letter)| &text[..at + letter.len_utf8()]);
    prefixes.take_while(|prefix| width(prefix) <= columns).last().unwrap_or_default()
}

/// The longest suffix that fits in `columns`.
fn tail(text: &str, columns: usize) -> &str {
    let suffixes = text.char_indices().rev().map(|(at, _)| &text[at..]);
    suffixes.take_while(|suffix| width(suffix) <= columns).last().unwrap_or_default()
}

/// Breaks `text` at spaces and newlines into lines of at most `columns`. A longer word gets a line
/// to itself. A text without words has no lines.
pub fn wrap(text: &str, columns: usize) -> Vec<String> {
    let words: Vec<&str> = text.split([' ', '\n']).filter(|word| !word.is_empty()).collect();
    if words.is_empty() { Vec::new() } else { lines(&words, columns) }
}

/// Joins `words` into lines of at most `limit` columns, for text that starts at column `indent`.
/// All lines but the first are indented. A word is never broken, even if it contains spaces.
pub(crate) fn wrapped(words: impl Iterator<Item = String>, indent: usize, limit: usize) -> String {
    let words: Vec<String> = words.skip_while(String::is_empty).collect();
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    lines(&words, limit.saturating_sub(indent)).join(&format!("\n{:indent$}", ""))
}

fn lines(words: &[&str], columns: usize) -> Vec<String> {
    let words: Vec<Word<'_>> = words.iter().copied().map(Word).collect();
    let join = |line: &[Word<'_>]| line.iter().map(|word| word.0).collect::<Vec<_>>().join(" ");
    let lines = wrap_first_fit(&words, &[columns as f64]).into_iter().map(join);
    lines.map(|line| line.trim_start_matches(' ').to_owned()).collect()
}

/// An unbreakable piece of text, followed by one space.
#[derive(Debug)]
struct Word<'a>(&'a str);

impl Fragment for Word<'_> {
    fn width(&self) -> f64 {
        width(self.0) as f64
    }

    fn whitespace_width(&self) -> f64 {
        1.0
    }

    fn penalty_width(&self) -> f64 {
        0.0
    }
}

/// Breaks a text into lines of at most `room` columns. A word that is longer is broken too.
pub(super) fn wrap_words(text: &str, room: usize) -> Vec<String> {
    let letters = Vec::from_iter(super::visible(text).chars());
    let pieces = letters.split(|letter| letter.is_whitespace()).flat_map(|word| word.chunks(room.max(1)));
    let pieces = Vec::from_iter(pieces.map(String::from_iter));
    lines(&Vec::from_iter(pieces.iter().map(String::as_str)), room)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::text::{Cell, Style, Tint, table};

    #[test]
    fn cjk_names_keep_columns_aligned() {
        let row = |cells: [&str; 3]| Vec::from(cells.map(|text| Cell { text: text.to_owned(), tint: Tint::None }));
        let rows = [row(["客户端", "1", "ok"]), row(["client", "二", "ok"]), row(["e\u{301}", "10", "ok"])];
        assert_eq!(table(&rows, Style::Plain), "客户端    1   ok\nclient   二   ok\ne\u{301}        10   ok\n");
        assert_eq!(padded("節点", 6), "節点  ");
        assert_eq!(padded("節点", 3), "節点");
    }

    #[test]
    fn cutting_never_exceeds_the_limit() {
        assert_eq!(cut("abcdef", 6), "abcdef");
        assert_eq!(cut("abcdefg", 6), "abcde…");
        assert_eq!(cut("一二三四", 6), "一二…");
        assert_eq!(cut("e\u{301}e\u{301}xy", 3), "e\u{301}e\u{301}…");
        assert_eq!(cut_middle("abcdefghij", 6), "abc…ij");
        assert_eq!(cut_middle("一二三四五六", 9), "一二…六");
        for columns in 1..16 {
            assert!(width(&cut("a一b二c三d四", columns)) <= columns);
            assert!(width(&cut_middle("a一b二c三d四", columns)) <= columns);
        }
    }

    #[test]
    fn words_wrap_before_the_limit() {
        let words = || ["alpha", "beta", "gamma ray"].into_iter().map(str::to_owned);
        assert_eq!(wrapped(words(), 2, 80), "alpha beta gamma ray");
        assert_eq!(wrapped(words(), 2, 12), "alpha beta\n  gamma ray");
        assert_eq!(wrap("一二 三四\n五 unbreakable-word", 9), ["一二 三四", "五", "unbreakable-word"]);
        assert!(wrap(" ", 9).is_empty());
        assert_eq!(wrap_words("a  b unbreakable c", 5), ["a b", "unbre", "akabl", "e c"]);
        assert_eq!(wrap_words("", 5), [""]);
    }
}
