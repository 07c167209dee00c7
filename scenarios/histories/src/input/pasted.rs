//! Text that was pasted from a page or a document, with no-break spaces and curly quotes.

/// Returns whether a character beyond ASCII is a space, or shows as nothing.
pub(crate) fn is_blank(letter: char) -> bool {
    !letter.is_ascii() && (letter.is_whitespace() || matches!(letter, '\u{200b}' | '\u{2060}' | '\u{feff}'))
}

/// Returns the straight quote that a curly one stands for.
pub(crate) fn straight_quote(letter: char) -> Option<char> {
    match letter {
        '\u{2018}'..='\u{201b}' => Some('\''),
        '\u{201c}'..='\u{201f}' => Some('"'),
        _ => None,
    }
}

/// Returns JSON or TOML with plain spaces between its tokens and straight quotes around its
/// strings, or `None` if that changes nothing. The contents of strings and comments stay.
pub fn straightened(text: &str) -> Option<String> {
    if text.is_ascii() {
        return None;
    }
    let mut plain = String::with_capacity(text.len());
    // What ends the present string or comment, and whether it began with a curly quote.
    let mut within: Option<(char, bool)> = None;
    let mut letters = text.chars();
    while let Some(letter) = letters.next() {
        let straight = straight_quote(letter).unwrap_or(letter);
        match within {
            Some(('"', _)) if letter == '\\' => plain.extend([letter].into_iter().chain(letters.next())),
            Some((end, curly)) if letter == end || curly && straight == end => {
                plain.push(end);
                within = None;
            }
            Some(_) => plain.push(letter),
            None => {
                plain.push(if is_blank(letter) { ' ' } else { straight });
                within = match straight {
                    '"' | '\'' => Some((straight, straight != letter)),
                    '#' => Some(('\n', false)),
                    _ => None,
                };
            }
        }
    }
    (plain != text).then_some(plain)
}

/// Parses JSON, pasted or not.
///
/// # Errors
/// If it is none.
pub fn json<T: serde::de::DeserializeOwned>(text: &str) -> serde_json::Result<T> {
    serde_json::from_str(text).or_else(|error| serde_json::from_str(&straightened(text).ok_or(error)?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_is_between_strings_is_changed() {
        let pasted = "a\u{a0}= „x\u{a0}y“ # it’s “so”\nb = ‘z’";
        assert_eq!(straightened(pasted).unwrap(), "a = \"x\u{a0}y\" # it’s “so”\nb = 'z'");
        assert_eq!(straightened("{\"a\":\"\\\" “quoted”\u{a0}\"}"), None);
    }
}
