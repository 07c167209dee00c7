//! Recommends the release build when a command of an unoptimized binary turns out to be long.

use std::io::{self, IsTerminal, Write};
use std::time::Duration;
use std::{iter, thread};

use shaketable_core::guard::{os, state};
use shaketable_core::output::streams;

/// The CPU time of a long command. Time spent waiting for input or for simulated programs does not
/// count, because optimization would not shorten it.
const LONG: Duration = Duration::from_secs(15);

const NOTE: &str = "note: this binary is unoptimized, and a release build is about ten times faster\n   \
    = help: install one with `cargo install --locked --path scenarios`\n";

/// Prints the note once, if the command becomes long.
pub(crate) fn note_if_long() {
    // The previous worker may have printed it.
    if state::is_isolating() {
        return;
    }
    let watch = || {
        let readings = iter::repeat_with(|| {
            thread::sleep(Duration::from_secs(1));
            os::cpu_time().unwrap_or_else(|| state::STARTED.elapsed())
        });
        if let Some(note) = note_after(readings, io::stderr().is_terminal()) {
            // `tell` would spell out the code that erases the line.
            let _ = streams::stderr().write_all(note.as_bytes());
        }
    };
    // The note is only advice, so a command that cannot start the thread goes on without it.
    let _ = thread::Builder::new().stack_size(64 << 10).spawn(watch);
}

/// Consumes readings of the CPU time until the command is long.
fn note_after(mut readings: impl Iterator<Item = Duration>, is_terminal: bool) -> Option<String> {
    // A progress bar may occupy the current line. It is drawn again below the note.
    let erase_line = if is_terminal { "\r\x1b[2K" } else { "" };
    readings.any(|time| time >= LONG).then(|| format!("{erase_line}{NOTE}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_long_command_gets_the_note() {
        let readings = |last| (0..=last).map(Duration::from_secs);
        assert_eq!(note_after(readings(14), false), None);
        assert_eq!(note_after(readings(u64::MAX), false).as_deref(), Some(NOTE));
    }
}
