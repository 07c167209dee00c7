//! Writes results to stdout and everything else to stderr, with the terminal's colours and width.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::env;
use std::io::{self, ErrorKind, IsTerminal, Write};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};

use clap::ValueEnum;
use shaketable_text::Style;

use crate::output::streams;

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum, Debug)]
pub enum When {
    /// Use colours on a terminal, unless NO_COLOR is set
    Auto,
    /// Always use colours
    Always,
    /// Never use colours
    Never,
}

/// Minimum and maximum width of a diagram, in columns.
pub const NARROWEST: u16 = 20;
pub const WIDEST: u16 = 1_000;

/// Whether the command has chosen colours for some output.
static HAS_COLOURS: AtomicBool = AtomicBool::new(false);

/// Returns whether to write colours to stdout.
pub fn stdout_style(when: When) -> Style {
    style(when, streams::stdout_is_terminal())
}

/// Returns whether to write colours to stderr.
pub fn stderr_style(when: When) -> Style {
    style(when, io::stderr().is_terminal())
}

fn style(when: When, terminal: bool) -> Style {
    let set = |name: &str| env::var_os(name).is_some_and(|value| !value.is_empty());
    let dumb = || env::var_os("TERM").is_some_and(|term| term == "dumb");
    let style = match when {
        When::Always => Style::Color,
        When::Auto if terminal && !set("NO_COLOR") && !dumb() => Style::Color,
        When::Auto | When::Never => Style::Plain,
    };
    HAS_COLOURS.fetch_or(style == Style::Color, Ordering::Relaxed);
    style
}

/// Spells out each control character, unless it is a tab, ends a line or selects a colour. Messages
/// quote file names and other input, which must not send commands to the terminal. JSON and TOML
/// read the same text from that spelling.
fn without_commands(text: &str, has_colours: bool) -> Cow<'_, str> {
    let is_colour = |code: &str| code.trim_start_matches(|it: char| it.is_ascii_digit() || it == ';').starts_with('m');
    let is_harmless = |control: char, after: &str| match control {
        '\t' | '\n' => true,
        '\r' => after.starts_with('\n'),
        _ => control == '\x1b' && has_colours && after.strip_prefix('[').is_some_and(is_colour),
    };
    let (mut shown, mut copied) = (String::new(), 0);
    for (start, control) in text.char_indices().filter(|(_, letter)| letter.is_control()) {
        let end = start + control.len_utf8();
        if !is_harmless(control, &text[end..]) {
            shown += &format!("{}\\u{:04x}", &text[copied..start], u32::from(control));
            copied = end;
        }
    }
    if copied == 0 { text.into() } else { (shown + &text[copied..]).into() }
}

/// Returns the width of stdout, if it has one. As POSIX has it, `COLUMNS` overrides the terminal if
/// it is a number above 0.
pub fn width() -> Option<usize> {
    let told =
        env::var("COLUMNS").ok().and_then(|text| text.trim().parse().ok()).filter(|columns: &usize| *columns > 0);
    let terminal = || streams::stdout_columns().map(usize::from);
    told.or_else(terminal).map(|columns| columns.clamp(NARROWEST.into(), WIDEST.into()))
}

/// Returns the width of diagrams on stdout: `asked`, or that of stdout, or 80 columns.
pub fn columns(asked: Option<u16>) -> usize {
    asked.map(usize::from).or_else(width).unwrap_or(80)
}

/// Writes to stdout. A closed pipe is no error: `head`, for example, stops reading early.
///
/// # Errors
/// If stdout cannot be written to.
pub fn print(text: &str) -> io::Result<()> {
    let (mut out, text) = (streams::stdout(), without_commands(text, HAS_COLOURS.load(Ordering::Relaxed)));
    unless_closed(out.write_all(text.as_bytes()).and_then(|()| out.flush()))
}

/// Writes to stderr, if that is possible.
pub fn tell(text: &str) {
    let text = without_commands(text, HAS_COLOURS.load(Ordering::Relaxed));
    // There is nowhere left to report an error.
    let _ = streams::stderr().write_all(text.as_bytes());
}

/// Ignores the error of a closed pipe.
pub fn unless_closed(result: io::Result<()>) -> io::Result<()> {
    match result {
        Err(error) if error.kind() == ErrorKind::BrokenPipe => Ok(()),
        other => other,
    }
}

/// Prints the notes about a file once, although a command may load it several times.
pub fn tell_once(notes: String) {
    static PRINTED: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());
    if !notes.is_empty() && PRINTED.lock().unwrap_or_else(PoisonError::into_inner).insert(notes.clone()) {
        tell(&notes);
    }
}
