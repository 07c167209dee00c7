//! Finds credentials in the text of any protocol, by the names that precede them.
//!
//! A text may end anywhere, because a packet is masked before the next one is known. A value that
//! is cut off counts up to the end.

use std::ops::Range;

/// These mark a credential anywhere in a name, as in `password_confirmation`.
const PARTS: [&str; 5] = ["password", "passwd", "passphrase", "secret", "credential"];

/// Endings of the names of credentials, without case and punctuation.
const NAMES: [&str; 11] = [
    "authorization",
    "cookie",
    "pwd",
    "token",
    "apikey",
    "accesskey",
    "privatekey",
    "authkey",
    "signature",
    "sessionid",
    "jwt",
];

/// These are credentials only in the query of a URL.
const PARAMETERS: [&str; 6] = ["key", "sig", "code", "auth", "pass", "session"];

/// The longest name that is compared, in bytes. Of a longer one, only the end matters.
const MAX_NAME: usize = 32;

/// Returns the values of credentials, in order and without overlaps.
pub(super) fn find(text: &[u8]) -> Vec<Range<usize>> {
    let is_in_name = |byte: &u8| byte.is_ascii_alphanumeric() || b"-_".contains(byte);
    let (mut found, mut at) = (Vec::new(), 0);
    while at < text.len() {
        let name = at..until(text, at, &|byte| !is_in_name(&byte));
        at = name.end.max(at + 1);
        let secret = match &text[name.end..] {
            _ if name.is_empty() => None,
            [b':', b'/', b'/', ..] => userinfo(text, name.end + 3),
            [b'=' | b':' | b'"' | b'\'' | b'\\', ..] | [b' ', b'\'' | b'=', ..] => value(text, name),
            _ => None,
        };
        if let Some(secret) = secret.filter(|secret| !secret.is_empty()) {
            at = secret.end;
            found.push(secret);
        }
    }
    found
}

fn until(text: &[u8], from: usize, ends: &dyn Fn(u8) -> bool) -> usize {
    text[from..].iter().position(|byte| ends(*byte)).map_or(text.len(), |length| from + length)
}

/// The part of a URL before `@`.
fn userinfo(text: &[u8], start: usize) -> Option<Range<usize>> {
    let end = until(text, start, &|byte| !byte.is_ascii_graphic() || b"/?#\"".contains(&byte));
    let authority = &text[start..end];
    if let Some(length) = authority.iter().rposition(|byte| *byte == b'@') {
        return Some(start..start + length);
    }
    let colon = authority.iter().position(|byte| *byte == b':')?;
    let is_port = authority[colon + 1..].iter().all(u8::is_ascii_digit);
    (end == text.len() && !is_port).then_some(start..end)
}

/// The value after a name, if that is the name of a credential: in a header, a query, a form,
/// JSON or SQL.
fn value(text: &[u8], name: Range<usize>) -> Option<Range<usize>> {
    let before = name.start.checked_sub(1).map(|at| text[at]);
    let letters = &text[name.start.max(name.end.saturating_sub(MAX_NAME))..name.end];
    let word: String =
        letters.iter().filter(|byte| byte.is_ascii_alphanumeric()).map(|it| it.to_ascii_lowercase() as char).collect();
    let is_parameter = matches!(before, Some(b'?' | b'&')) && PARAMETERS.contains(&word.as_str());
    let is_credential = PARTS.iter().any(|part| word.contains(part)) || NAMES.iter().any(|name| word.ends_with(name));
    if !is_parameter && !is_credential {
        return None;
    }
    let skip = |from: usize, bytes: &[u8]| until(text, from, &|byte| !bytes.contains(&byte));
    let after_name = skip(name.end, b"\\\"'");
    let sign = skip(after_name, b" ");
    let start = match text.get(sign)? {
        b':' if after_name == name.end => {
            // A key such as `token:7` is no header.
            let is_header = text.get(sign + 1) == Some(&b' ') || NAMES[..2].iter().any(|known| word.ends_with(known));
            let start = skip(sign + 1, b" ");
            return is_header.then(|| start..until(text, start, &|byte| b"\r\n".contains(&byte)));
        }
        b':' | b'=' => skip(sign + 1, b" "),
        b'\'' if after_name == name.end => sign,
        _ => return None,
    };
    Some(match text[start..] {
        // JSON within a JSON string.
        [b'\\', b'"', ..] => start + 2..until(text, start + 2, &|byte| byte == b'"'),
        [quote @ (b'"' | b'\''), ..] => start + 1..closing(text, start + 1, quote),
        [b'{' | b'[', ..] => start + 1..closing_bracket(text, start + 1),
        _ => start..until(text, start, &|byte| !byte.is_ascii_graphic() || b"&;,\"'}".contains(&byte)),
    })
}

/// The position of the quote that ends a string. JSON escapes a quote, and SQL doubles it.
fn closing(text: &[u8], mut at: usize, quote: u8) -> usize {
    loop {
        match text.get(at..).unwrap_or_default() {
            [] => return text.len(),
            [b'\\', ..] if quote == b'"' => at += 2,
            [b'\'', b'\'', ..] if quote == b'\'' => at += 2,
            [byte, ..] if *byte == quote => return at,
            _ => at += 1,
        }
    }
}

/// The position of the bracket that ends a JSON object or array.
fn closing_bracket(text: &[u8], mut at: usize) -> usize {
    let mut depth = 0_usize;
    while let Some(byte) = text.get(at) {
        match byte {
            b'"' => at = closing(text, at + 1, b'"'),
            b'{' | b'[' => depth += 1,
            b'}' | b']' if depth == 0 => return at,
            b'}' | b']' => depth -= 1,
            _ => {}
        }
        at += 1;
    }
    text.len()
}
