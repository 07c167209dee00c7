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

/// These are credentials only as whole names.
const WORDS: [&str; 3] = ["pass", "pw", "otp"];

/// These are credentials only in the query of a URL.
const PARAMETERS: [&str; 5] = ["key", "sig", "code", "auth", "session"];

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
            [b'>' | b' ', ..] if opens_element(text, name.start) => element(text, name),
            [b'"', b'\r', b'\n', ..] if text[..name.start].ends_with(b"name=\"") => form_part(text, name),
            [0, ..] | [b' ', b'A', ..] if text[name.clone()].ends_with(b"PLAIN") => Some(sasl_plain(text, name.end)),
            [4 | 5, ..] if text[name.clone()] == *b"MQTT" => mqtt_connect(text, name),
            [b'=' | b':' | b'"' | b'\'' | b'\\' | b']' | b'%', ..] | [b' ', b'\'' | b'=', ..] => value(text, name),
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

/// Returns a name without case and punctuation.
fn normalized(name: &[u8]) -> String {
    let letters = name[name.len().saturating_sub(MAX_NAME)..].iter().filter(|byte| byte.is_ascii_alphanumeric());
    letters.map(|letter| char::from(letter.to_ascii_lowercase())).collect()
}

fn is_credential(name: &[u8]) -> bool {
    let word = normalized(name);
    PARTS.iter().any(|part| word.contains(part))
        || NAMES.iter().any(|ending| word.ends_with(ending))
        || WORDS.contains(&word.as_str())
}

/// Returns whether a statement has the name of a credential.
pub(super) fn mentions_credential(statement: &[u8]) -> bool {
    statement.split(|byte| !byte.is_ascii_alphanumeric() && *byte != b'_').any(is_credential)
}

/// Returns whether the name at `start` is that of an XML start tag, with or without a prefix.
fn opens_element(text: &[u8], start: usize) -> bool {
    let mut before = text[..start].iter().rev().take(MAX_NAME);
    before.find(|byte| !byte.is_ascii_alphanumeric() && **byte != b':') == Some(&b'<')
}

/// The content of an XML element.
fn element(text: &[u8], name: Range<usize>) -> Option<Range<usize>> {
    if !is_credential(&text[name.clone()]) {
        return None;
    }
    let start = (until(text, name.end, &|byte| byte == b'>') + 1).min(text.len());
    Some(start..until(text, start, &|byte| byte == b'<'))
}

/// The first line of a part of `multipart/form-data`.
fn form_part(text: &[u8], name: Range<usize>) -> Option<Range<usize>> {
    if !is_credential(&text[name.clone()]) {
        return None;
    }
    let start = name.end + 4 + text[name.end..].windows(4).position(|bytes| bytes == b"\r\n\r\n")?;
    Some(start..until(text, start, &|byte| byte == b'\r'))
}

/// The response of the SASL mechanism PLAIN. AMQP gives its length first, and SMTP a line.
fn sasl_plain(text: &[u8], at: usize) -> Range<usize> {
    match text[at..] {
        [0, 0, high, low, ..] => at + 4..text.len().min(at + 4 + usize::from(u16::from_be_bytes([high, low]))),
        [b' ', ..] => at + 1..until(text, at + 1, &|byte| !byte.is_ascii_graphic()),
        _ => at..at,
    }
}

/// The payload of an MQTT `CONNECT` that has a password.
fn mqtt_connect(text: &[u8], name: Range<usize>) -> Option<Range<usize>> {
    const HAS_PASSWORD: u8 = 0x40;
    let length = match text[..name.start] {
        [.., 0x10, length, 0, 4] => usize::from(length),
        [.., 0x10, low, high, 0, 4] => usize::from(low & 0x7f) | usize::from(high) << 7,
        _ => return None,
    };
    // The version, the flags and the keep-alive interval follow the protocol's name.
    let (start, end) = (name.end + 4, text.len().min(name.start - 2 + length));
    (text.get(name.end + 1)? & HAS_PASSWORD != 0 && start < end).then_some(start..end)
}

/// The value after a name, if that is the name of a credential: in a header, a query, a form,
/// JSON or SQL.
fn value(text: &[u8], name: Range<usize>) -> Option<Range<usize>> {
    let before = name.start.checked_sub(1).map(|at| text[at]);
    let word = normalized(&text[name.clone()]);
    let is_parameter = matches!(before, Some(b'?' | b'&')) && PARAMETERS.contains(&word.as_str());
    if !is_parameter && !is_credential(&text[name.clone()]) {
        return None;
    }
    let skip = |from: usize, bytes: &[u8]| until(text, from, &|byte| !bytes.contains(&byte));
    // A nested field of a form ends with a bracket, as in `user[password]`.
    let is_encoded = text[name.end..].get(..3).is_some_and(|bytes| bytes.eq_ignore_ascii_case(b"%5D"));
    let after_name = if is_encoded { name.end + 3 } else { skip(name.end, b"\\\"']") };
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
