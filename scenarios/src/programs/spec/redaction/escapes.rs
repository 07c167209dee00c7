//! Searches a text through its backslash escapes.
//!
//! Each library for JSON or string literals escapes other characters, so the escaped forms of a
//! secret cannot be listed.

use std::ops::Range;

/// A log may quote a JSON text that has another in one of its strings.
const MAX_DEPTH: usize = 3;

/// Returns the places that `find` reports in a text, as it is and without each level of escapes.
pub(super) fn search(text: &[u8], find: &dyn Fn(&[u8]) -> Vec<Range<usize>>) -> Vec<Range<usize>> {
    search_to(MAX_DEPTH, text, find)
}

fn search_to(depth: usize, text: &[u8], find: &dyn Fn(&[u8]) -> Vec<Range<usize>>) -> Vec<Range<usize>> {
    let mut found = find(text);
    if depth == 0 || !text.contains(&b'\\') {
        return found;
    }
    // `sources` has the position in `text` of each plain byte, and of their end.
    let (mut plain, mut sources, mut at) = (Vec::new(), Vec::new(), 0);
    while at < text.len() {
        let length = unescape(&text[at..], &mut plain).unwrap_or_else(|| {
            plain.push(text[at]);
            1
        });
        sources.resize(plain.len(), at);
        at += length;
    }
    sources.push(at);
    if plain.len() < text.len() {
        let inner = search_to(depth - 1, &plain, find);
        found.extend(inner.into_iter().map(|place| sources[place.start]..sources[place.end]));
    }
    found
}

/// Appends the meaning of the escape at the start of a text, if it has one, and returns its length.
fn unescape(text: &[u8], plain: &mut Vec<u8>) -> Option<usize> {
    let rest = text.strip_prefix(b"\\")?;
    let number = |digits: Range<usize>| {
        text.get(digits)?.iter().try_fold(0, |sum: u32, digit| Some(16 * sum + char::from(*digit).to_digit(16)?))
    };
    let letter = |code: Option<u32>, length: usize| Some((char::from_u32(code?)?, length));
    let pair = || {
        let units = [number(2..6)? as u16, number(8..12).filter(|_| text[6..].starts_with(b"\\u"))? as u16];
        Some((char::decode_utf16(units).next()?.ok()?, 12))
    };
    let decoded = match rest {
        [b'x', ..] if number(2..4).is_some() => {
            plain.push(number(2..4)? as u8);
            return Some(4);
        }
        [b'u', b'{', digits @ ..] => {
            let count = digits.iter().take(7).position(|byte| *byte == b'}');
            count.and_then(|count| letter(number(3..3 + count), 4 + count))
        }
        [b'u', ..] => letter(number(2..6), 6).or_else(pair),
        [b'U', ..] => letter(number(2..10), 10),
        [b'n', ..] => Some(('\n', 2)),
        [b'r', ..] => Some(('\r', 2)),
        [b't', ..] => Some(('\t', 2)),
        [b'b', ..] => Some(('\x08', 2)),
        [b'f', ..] => Some(('\x0c', 2)),
        [sign, ..] if sign.is_ascii_punctuation() => Some((char::from(*sign), 2)),
        _ => None,
    };
    let Some((letter, length)) = decoded else {
        // An escape that is cut off means nothing, so the start of a secret ends at the cut.
        let is_part = |byte: &&u8| byte.is_ascii_hexdigit() || b"\\uUx{".contains(*byte);
        let length = text.iter().take(11).take_while(is_part).count();
        return (length == text.len() || text[length..].starts_with("…".as_bytes())).then_some(length);
    };
    plain.extend(letter.encode_utf8(&mut [0; 4]).bytes());
    Some(length)
}
