//! Makes bytes from the network short, printable and free of credentials.

use shaketable_sim::base::text::truncate;

use super::secrets;

/// Maximum length of the text of a message, in characters.
pub(super) const MAX_TEXT: usize = 160;

/// The number of bytes that a preview examines.
pub(super) const SAMPLE: usize = 512;

/// What a label shows instead of a credential.
pub(super) const MASK: &str = "***";

/// Minimum length of a text within binary data.
const MIN_STRING: usize = 3;

/// One line of at most `longest` characters. Other characters than ASCII, letters and digits
/// become dots, so that none controls a terminal or the direction of text.
pub(super) fn text(bytes: &[u8], longest: usize) -> String {
    let sample = whole_text(&bytes[..bytes.len().min(SAMPLE)]);
    truncate(&format!("{sample}{}", if bytes.len() > SAMPLE { "…" } else { "" }), longest)
}

/// The same without a limit.
pub(super) fn whole_text(bytes: &[u8]) -> String {
    let bytes = masked(bytes);
    let shown = |letter: char| if letter.is_ascii_graphic() || letter.is_alphanumeric() { letter } else { '.' };
    let decoded = String::from_utf8_lossy(&bytes);
    let words: Vec<String> = decoded.split_ascii_whitespace().map(|word| word.chars().map(shown).collect()).collect();
    words.join(" ")
}

/// The beginning of a payload if it is text, and otherwise the strings in it.
pub(super) fn payload(bytes: &[u8], longest: usize) -> String {
    if is_text(bytes) { text(bytes, longest) } else { strings(bytes, longest) }
}

/// The strings within binary data, each in quotes.
pub(super) fn strings(bytes: &[u8], longest: usize) -> String {
    let sample = masked(&bytes[..bytes.len().min(SAMPLE)]);
    let is_word = |run: &&[u8]| {
        run.len() >= MIN_STRING && 2 * run.iter().filter(|byte| byte.is_ascii_alphanumeric()).count() > run.len()
    };
    let runs = sample.split(|byte| *byte != b' ' && !byte.is_ascii_graphic()).filter(is_word);
    truncate(&runs.map(|run| format!("\"{}\"", run.trim_ascii().escape_ascii())).collect::<Vec<_>>().join(" "), longest)
}

pub(super) fn is_text(bytes: &[u8]) -> bool {
    let sample = &bytes[..bytes.len().min(SAMPLE)];
    // The sample may end within a character.
    let is_utf8 = str::from_utf8(sample).map_or_else(|error| error.error_len().is_none() && sample.len() > 8, |_| true);
    is_utf8 && sample.iter().all(|byte| !byte.is_ascii_control() || byte.is_ascii_whitespace())
}

/// Whether three quarters of the bytes are printable, as in a key with binary separators.
pub(super) fn is_mostly_text(bytes: &[u8]) -> bool {
    is_text(bytes) || 4 * bytes.iter().filter(|byte| byte.is_ascii_graphic()).count() >= 3 * bytes.len()
}

/// Appends to the text of a message, within its limit.
pub(super) fn joined(head: &str, separator: &str, tail: &str) -> String {
    truncate(&[head, if head.is_empty() || tail.is_empty() { "" } else { separator }, tail].concat(), MAX_TEXT)
}

fn masked(bytes: &[u8]) -> Vec<u8> {
    let mut sample = bytes.to_vec();
    for range in secrets::find(&sample).into_iter().rev() {
        sample.splice(range, MASK.bytes());
    }
    sample
}
