//! Makes the text of programs and scenarios safe to print.

/// Longer lines are cut.
const LONGEST_LINE: usize = 1000;

pub(in crate::programs) fn without_colours(line: &str) -> String {
    let mut parts = line.split("\x1b[");
    let first = parts.next().unwrap_or_default();
    parts.fold(first.to_owned(), |text, part| {
        text + part.split_once(|letter: char| letter.is_ascii_alphabetic()).map_or("", |(_, rest)| rest)
    })
}

/// Removes colours, and replaces other control characters, so that a line is safe to print.
pub(crate) fn printable(line: &str) -> String {
    let line = without_colours(line);
    let (start, rest) = line.split_at(line.floor_char_boundary(LONGEST_LINE));
    start.replace(char::is_control, " ") + if rest.is_empty() { "" } else { "…" }
}

/// Removes the digits of a log line, so that its times and counters do not distinguish it.
pub(in crate::programs) fn without_digits(line: &str) -> String {
    line.replace(|letter: char| letter.is_ascii_digit(), "")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn colours_and_control_characters_are_not_printed() {
        assert_eq!(printable("\x1b[1;31merror\x1b[0m\tin\x1b]0;x\x07"), "error in ]0;x ");
        assert_eq!(printable(&"é".repeat(5000)).chars().count(), 501);
    }
}
