//! Searches a text through its encodings: backslash escapes, percent-encoding, the character
//! references of HTML, and Base64.
//!
//! Each library encodes other characters, in its own case and alphabet, and programs nest the
//! encodings. So the encoded forms of a secret cannot be listed, but all of them can be decoded.

use std::ops::Range;

use shaketable_containers::compose::MIN_SECRET_BYTES;

/// A log may quote a JSON text that has another in one of its strings, and a URL in that.
const MAX_DEPTH: usize = 4;

/// Tools wrap Base64 at 60 to 76 digits, and a log has each line alone.
const MIN_WRAPPED_DIGITS: usize = 60;

/// Follows a text that a log or a summary has shortened.
pub(super) const ELLIPSIS: &str = "…";

/// Bytes to search.
#[derive(Clone, Copy, Default)]
pub(super) struct Text<'a> {
    pub(super) bytes: &'a [u8],
    /// Whether they may continue earlier bytes, as a packet does.
    pub(super) is_continued: bool,
    /// Whether further bytes may follow.
    pub(super) is_cut: bool,
    /// Whether they come from Base64, so that masking a part of a word hides nothing readable.
    pub(super) is_opaque: bool,
}

impl Text<'_> {
    /// Returns whether the original may have had more bytes at this position.
    pub(super) fn is_cut_at(&self, at: usize) -> bool {
        self.bytes[at..].starts_with(ELLIPSIS.as_bytes()) || (self.is_cut && at == self.bytes.len())
    }
}

type Find<'a> = &'a dyn Fn(Text<'_>) -> Vec<Range<usize>>;

/// Appends the meaning of the escape at the start of a text, if it has one, and returns its length.
type Unescape = fn(&[u8], &mut Vec<u8>) -> Option<usize>;

/// Returns the places that `find` reports in a text, as it is and after each sequence of decodings.
pub(super) fn search(text: Text<'_>, find: Find<'_>) -> Vec<Range<usize>> {
    search_to(MAX_DEPTH, text, find)
}

fn search_to(depth: usize, text: Text<'_>, find: Find<'_>) -> Vec<Range<usize>> {
    let mut found = find(text);
    if depth > 0 {
        let find = &|decoded: Text<'_>| search_to(depth - 1, decoded, find);
        found.extend(within_escapes(text, b'\\', backslash, find));
        found.extend(within_escapes(text, b'%', percent, find));
        found.extend(within_escapes(text, b'&', reference, find));
        found.extend(within_base64(text, find));
    }
    found
}

/// Searches a text without the escapes that begin with `sign`.
fn within_escapes(text: Text<'_>, sign: u8, unescape: Unescape, find: Find<'_>) -> Vec<Range<usize>> {
    let bytes = text.bytes;
    if !bytes.contains(&sign) {
        return Vec::new();
    }
    // `sources` has the position in `bytes` of each plain byte, and of their end.
    let (mut plain, mut sources, mut at) = (Vec::new(), Vec::new(), 0);
    while at < bytes.len() {
        let length = unescape(&bytes[at..], &mut plain).unwrap_or_else(|| {
            plain.push(bytes[at]);
            1
        });
        sources.resize(plain.len(), at);
        at += length;
    }
    sources.push(at);
    if plain.len() == bytes.len() {
        return Vec::new();
    }
    let found = find(Text { bytes: &plain, ..text });
    found.into_iter().map(|place| sources[place.start]..sources[place.end]).collect()
}

/// Searches each sequence of Base64 digits. Other letters may precede the encoded text, so its
/// bytes may begin at any even bit.
fn within_base64(text: Text<'_>, find: Find<'_>) -> Vec<Range<usize>> {
    let values: Vec<Option<u8>> = text.bytes.iter().copied().map(base64_digit).collect();
    let (mut found, mut start) = (Vec::new(), 0);
    for digits in values.split(Option::is_none) {
        let end = start + digits.len();
        let is_full_line = digits.len() >= MIN_WRAPPED_DIGITS;
        let ends_line = text.bytes.get(end).is_none_or(|next| b"=\r\n".contains(next));
        let is_continued = is_full_line || ends_line || (text.is_continued && start == 0);
        let is_cut = is_full_line || text.is_cut_at(end);
        for offset in (0..8).step_by(2).filter(|_| digits.len() >= MIN_SECRET_BYTES) {
            let bytes = &base64_bytes(digits, offset);
            for place in find(Text { bytes, is_continued, is_cut, is_opaque: true }) {
                // The bits before the first byte and after the last one may belong to the secret
                // too.
                let from = if place.start == 0 { start } else { start + (offset + 8 * place.start) / 6 };
                let to = if place.end == bytes.len() { end } else { start + (offset + 8 * place.end).div_ceil(6) };
                found.push(from..to);
            }
        }
        start = end + 1;
    }
    found
}

/// Returns the value of a digit in either alphabet of RFC 4648.
fn base64_digit(byte: u8) -> Option<u8> {
    match byte {
        b'A'..=b'Z' => Some(byte - b'A'),
        b'a'..=b'z' => Some(byte - b'a' + 26),
        b'0'..=b'9' => Some(byte - b'0' + 52),
        b'+' | b'-' => Some(62),
        b'/' | b'_' => Some(63),
        _ => None,
    }
}

/// Returns the whole bytes that follow the first `offset` bits.
fn base64_bytes(digits: &[Option<u8>], offset: usize) -> Vec<u8> {
    let digit = |index: usize| u16::from(digits[index].unwrap_or_default());
    let byte = |bit: usize| ((digit(bit / 6) << 6 | digit(bit / 6 + 1)) >> (4 - bit % 6)) as u8;
    (offset..=6 * digits.len() - 8).step_by(8).map(byte).collect()
}

fn hexadecimal(digits: &[u8]) -> Option<u32> {
    digits.iter().try_fold(0, |sum: u32, digit| Some(16 * sum + char::from(*digit).to_digit(16)?))
}

/// Returns the length of an escape that is cut off. It means nothing, so that the start of a secret
/// ends at the cut.
fn cut_escape(text: &[u8]) -> Option<usize> {
    let is_part = |byte: &&u8| byte.is_ascii_hexdigit() || b"\\uUx{".contains(*byte);
    let length = 1 + text[1..].iter().take(10).take_while(is_part).count();
    (length == text.len() || text[length..].starts_with(ELLIPSIS.as_bytes())).then_some(length)
}

/// Decodes `\uXXXX` or `%uXXXX`, or a surrogate pair of them, and returns the length too.
fn utf_16(text: &[u8]) -> Option<(char, usize)> {
    let unit = |at: usize| hexadecimal(text.get(at..at + 6)?.strip_prefix(&[text[0], b'u'])?);
    if let Some(letter) = char::from_u32(unit(0)?) {
        return Some((letter, 6));
    }
    Some((char::decode_utf16([unit(0)? as u16, unit(6)? as u16]).next()?.ok()?, 12))
}

fn percent(text: &[u8], plain: &mut Vec<u8>) -> Option<usize> {
    if let Some(code) = text.strip_prefix(b"%")?.get(..2).and_then(hexadecimal) {
        plain.push(code as u8);
        return Some(3);
    }
    let Some((letter, length)) = utf_16(text) else { return cut_escape(text) };
    plain.extend(letter.encode_utf8(&mut [0; 4]).bytes());
    Some(length)
}

fn reference(text: &[u8], plain: &mut Vec<u8>) -> Option<usize> {
    let rest = text.strip_prefix(b"&")?;
    let name = &rest[..rest.iter().take("#x10ffff;".len()).position(|byte| *byte == b';')?];
    let letter = match name {
        b"amp" => '&',
        b"lt" => '<',
        b"gt" => '>',
        b"quot" => '"',
        b"apos" => '\'',
        [b'#', b'x' | b'X', digits @ ..] => char::from_u32(hexadecimal(digits)?)?,
        [b'#', digits @ ..] => char::from_u32(str::from_utf8(digits).ok()?.parse().ok()?)?,
        _ => return None,
    };
    plain.extend(letter.encode_utf8(&mut [0; 4]).bytes());
    Some(name.len() + 2)
}

fn backslash(text: &[u8], plain: &mut Vec<u8>) -> Option<usize> {
    let rest = text.strip_prefix(b"\\")?;
    let number = |digits: Range<usize>| hexadecimal(text.get(digits)?);
    let letter = |code: Option<u32>, length: usize| Some((char::from_u32(code?)?, length));
    let decoded = match rest {
        [b'x', ..] if number(2..4).is_some() => {
            plain.push(number(2..4)? as u8);
            return Some(4);
        }
        [high @ b'0'..=b'3', middle @ b'0'..=b'7', low @ b'0'..=b'7', ..] => {
            plain.push((high - b'0') << 6 | (middle - b'0') << 3 | (low - b'0'));
            return Some(4);
        }
        [b'u', b'{', digits @ ..] => {
            let count = digits.iter().take(7).position(|byte| *byte == b'}');
            count.and_then(|count| letter(number(3..3 + count), 4 + count))
        }
        [b'u', ..] => utf_16(text),
        [b'U', ..] => letter(number(2..10), 10),
        [b'n', ..] => Some(('\n', 2)),
        [b'r', ..] => Some(('\r', 2)),
        [b't', ..] => Some(('\t', 2)),
        [b'b', ..] => Some(('\x08', 2)),
        [b'f', ..] => Some(('\x0c', 2)),
        [sign, ..] if sign.is_ascii_punctuation() || *sign == b' ' => Some((char::from(*sign), 2)),
        _ => None,
    };
    let Some((letter, length)) = decoded else { return cut_escape(text) };
    plain.extend(letter.encode_utf8(&mut [0; 4]).bytes());
    Some(length)
}
