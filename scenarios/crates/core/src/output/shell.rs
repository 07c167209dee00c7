//! Quotes paths and words in commands.

use std::path::Path;

/// Returns a path quoted for a shell.
pub fn quoted(path: &Path) -> String {
    let text = path.display().to_string();
    // A command would take such a name for an option.
    if text.starts_with('-') { in_quotes(&format!("./{text}")) } else { quoted_word(&text) }
}

/// Returns a word quoted for a shell, unless it is plain.
pub fn quoted_word(word: &str) -> String {
    let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "/._-+,:@%=".contains(letter);
    if !word.is_empty() && word.chars().all(is_plain) { word.to_owned() } else { in_quotes(word) }
}

fn in_quotes(text: &str) -> String {
    format!("'{}'", text.replace('\'', r"'\''"))
}
