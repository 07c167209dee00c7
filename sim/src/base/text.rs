//! Shortens texts and lists for messages, and writes bytes as digits.

use std::borrow::Borrow;

/// Shortens a text to at most `longest` characters, of which the last is then `…`.
pub fn truncate(text: &str, longest: usize) -> String {
    let fits = text.len() <= longest || text.chars().nth(longest).is_none();
    if fits { text.to_owned() } else { first_chars(text, longest.saturating_sub(1)) }
}

/// Keeps the first `count` characters, and adds `…` if there are more.
pub fn first_chars(text: &str, count: usize) -> String {
    first_bytes(text, text.char_indices().nth(count).map_or(text.len(), |(end, _)| end))
}

/// Keeps the characters within the first `count` bytes, and adds `…` if there are more.
pub fn first_bytes(text: &str, count: usize) -> String {
    let (start, rest) = text.split_at(text.floor_char_boundary(count));
    [start, if rest.is_empty() { "" } else { "…" }].concat()
}

/// Counts the items that are not shown, if there are any: `and 2 more`, after `prefix`.
pub fn and_more(prefix: &str, count: usize, shown: usize) -> Option<String> {
    (count > shown).then(|| format!("{prefix}and {} more", count - shown))
}

/// Joins the first `shown` items, and counts the others: `a, b and 2 more`.
pub fn first_items<S: Borrow<str>>(items: &[S], shown: usize, separator: &str) -> String {
    items[..items.len().min(shown)].join(separator) + &and_more(" ", items.len(), shown).unwrap_or_default()
}

/// Writes each byte as two hexadecimal digits.
pub fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

/// Reads a number with at most three decimals, and returns it in thousandths.
pub(crate) fn thousandths(text: &str) -> Option<u64> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    (fraction.len() <= 3 && !whole.is_empty())
        .then(|| format!("{}{fraction:0<3}", whole.replace('_', "")).parse().ok())?
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_longer_text_is_cut_and_never_within_a_character() {
        assert_eq!([truncate("äöü", 3), truncate("äöüß", 3), truncate("ä", 0)], ["äöü", "äö…", "…"]);
        assert_eq!([first_chars("äöü", 3), first_chars("äöüß", 3)], ["äöü", "äöü…"]);
        assert_eq!([first_bytes("äö", 4), first_bytes("äö", 3)], ["äö", "ä…"]);
    }

    #[test]
    fn only_omitted_items_are_counted() {
        assert_eq!(first_items(&["a", "b"], 2, ", "), "a, b");
        assert_eq!(first_items(&["a", "b", "c", "d"], 2, ", "), "a, b and 2 more");
    }

    #[test]
    fn small_bytes_keep_their_leading_zero() {
        assert_eq!(hex(&[0x0a, 0xff]), "0aff");
    }
}
