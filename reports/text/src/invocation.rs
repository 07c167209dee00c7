//! How users call the program. Commands in reports must work when they are copied, and lines must
//! fit their terminal.

use std::sync::OnceLock;

static CALLED: OnceLock<String> = OnceLock::new();

/// Sets how commands begin, such as `cargo run --`. Must be called before anything is printed. The
/// default is `shaketable`.
pub fn set_command_prefix(command: String) {
    // A second call comes from the same process, so it would set the same text.
    let _ = CALLED.set(command);
}

/// A command that users can copy: `shaketable replay a.toml`.
pub fn command(words: &str) -> String {
    format!("{} {words}", CALLED.get().map_or("shaketable", String::as_str))
}

static COLUMNS: OnceLock<usize> = OnceLock::new();

/// Sets the width of the terminal. Must be called before anything is printed. By default there is
/// no limit. Commands, and what has no spaces, are never broken.
pub fn limit_width(columns: usize) {
    // A second call comes from the same process, so it would set the same number.
    let _ = COLUMNS.set(columns);
}

/// The width for lines of text: `preferred`, unless the terminal is narrower.
pub fn line_width(preferred: usize) -> usize {
    COLUMNS.get().map_or(preferred, |&columns| columns.min(preferred))
}

/// Returns the name of a scenario without its `--set` options, whose values may contain slashes.
pub fn without_settings(name: &str) -> &str {
    name.split_once(" --set ").map_or(name, |(file, _)| file)
}
