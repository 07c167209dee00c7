//! Makes the text of programs and scenarios safe to print.

use shaketable_sim::base::text::first_bytes;

/// Longer lines are cut.
const LONGEST_LINE: usize = 1000;

pub(crate) fn without_colours(line: &str) -> String {
    // Lines are many, and few have colours.
    if line.contains('\x1b') { anstream::adapter::strip_str(line).to_string() } else { line.to_owned() }
}

/// Removes colours, and replaces other control characters, so that a line is safe to print.
pub(crate) fn printable(line: &str) -> String {
    first_bytes(&without_colours(line), LONGEST_LINE).replace(char::is_control, " ")
}

/// Removes the digits of a log line, so that its times and counters do not distinguish it.
pub(crate) fn without_digits(line: &str) -> String {
    line.replace(|letter: char| letter.is_ascii_digit(), "")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn colours_and_control_characters_are_not_printed() {
        assert_eq!(printable("\x1b[1;31merror\x1b[0m\tin\x1b]0;x\x07"), "error in");
        assert_eq!(printable(&"é".repeat(5000)).chars().count(), 501);
    }
}
