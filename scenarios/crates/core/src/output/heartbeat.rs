//! Shows that a command is still working, whichever step it is in.
//!
//! A thread prints the elapsed time and the latest status whenever nothing else has been written
//! for a while. On a terminal, that is one line which the next output erases.

use std::env;
use std::io::{self, IsTerminal, Write};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use shaketable_text::columns::cut;
use shaketable_text::visible;
use terminal_size::{Width, terminal_size_of};

const TICK: Duration = Duration::from_millis(500);

/// The silence after which a log gets a line. It leaves a margin below ten seconds.
const LOG_SILENCE: Duration = Duration::from_secs(8);

const ERASE_LINE: &str = "\r\x1b[2K";

/// `None` while no command has a heartbeat.
static DISPLAY: Mutex<Option<Display>> = Mutex::new(None);

fn display() -> MutexGuard<'static, Option<Display>> {
    DISPLAY.lock().unwrap_or_else(PoisonError::into_inner)
}

#[derive(Default)]
struct Display {
    status: String,
    deadline: Option<Instant>,
    /// Whether anything was written since the last tick. Writers cannot note the time themselves,
    /// because the supervisor of a machine must not read the clock.
    has_output: bool,
    silent_since: Duration,
    /// Whether the status is on the terminal's current line.
    is_drawn: bool,
}

impl Display {
    /// Returns the text that is due after this time. `columns` is `None` for a log.
    fn tick(&mut self, elapsed: Duration, columns: Option<usize>) -> Option<String> {
        if std::mem::take(&mut self.has_output) {
            self.silent_since = elapsed;
        }
        if elapsed < self.silent_since + if columns.is_some() { TICK } else { LOG_SILENCE } {
            return None;
        }
        let left = self.deadline.map(|deadline| match deadline.checked_duration_since(Instant::now()) {
            Some(left) => format!(", {} left", clock(left)),
            None => ", finishing".to_owned(),
        });
        let line = format!("[{}{}] {}", clock(elapsed), left.unwrap_or_default(), visible(&self.status));
        (self.silent_since, self.is_drawn) = (elapsed, columns.is_some());
        Some(match columns {
            // A line that wraps could not be erased. The margin is for the echo of an interrupt.
            Some(columns) => format!("{ERASE_LINE}{}", cut(&line, columns.saturating_sub(3))),
            None => line + "\n",
        })
    }

    fn erase(&mut self) {
        if std::mem::take(&mut self.is_drawn) {
            write(ERASE_LINE);
        }
    }
}

fn clock(time: Duration) -> String {
    match time.as_secs() {
        seconds @ ..3_600 => format!("{}:{:02}", seconds / 60, seconds % 60),
        seconds => format!("{}:{:02}:{:02}", seconds / 3_600, seconds / 60 % 60, seconds % 60),
    }
}

fn write(text: &str) {
    // There is nowhere left to report an error.
    let _ = io::stderr().write_all(text.as_bytes());
}

/// Keeps the heartbeat going until it is dropped.
pub struct Heartbeat {
    _sender: mpsc::Sender<()>,
}

impl Heartbeat {
    /// Returns `None` if the host has no thread to spare.
    pub fn start(status: &str, may_redraw: bool) -> Option<Heartbeat> {
        let can_erase = io::stderr().is_terminal() && env::var_os("TERM").is_none_or(|term| term != "dumb");
        let (redraws, began) = (can_erase && may_redraw, Instant::now());
        let (sender, receiver) = mpsc::channel();
        let beat = move || {
            while receiver.recv_timeout(TICK) == Err(RecvTimeoutError::Timeout) {
                let columns = || terminal_size_of(io::stderr()).map_or(80, |(Width(columns), _)| columns.into());
                if let Some(display) = display().as_mut()
                    && let Some(text) = display.tick(began.elapsed(), redraws.then(columns))
                {
                    write(&text);
                }
            }
        };
        std::thread::Builder::new().stack_size(128 << 10).spawn(beat).ok()?;
        *display() = Some(Display { status: status.to_owned(), ..Display::default() });
        Some(Heartbeat { _sender: sender })
    }
}

impl Drop for Heartbeat {
    fn drop(&mut self) {
        display().take().iter_mut().for_each(Display::erase);
    }
}

/// Names the work in progress.
pub fn set_status(status: &str) {
    display().iter_mut().for_each(|display| status.clone_into(&mut display.status));
}

/// Adds the remaining time to each line.
pub fn set_deadline(deadline: Option<Instant>) {
    display().iter_mut().for_each(|display| display.deadline = deadline);
}

/// Makes room for other output, which must follow at once.
pub(super) fn before_output() {
    if let Some(display) = display().as_mut() {
        display.erase();
        display.has_output = true;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_log_gets_a_line_only_after_a_silence() {
        let mut display = Display { status: "starting".to_owned(), ..Display::default() };
        let lines = (1..=30).filter_map(|second| {
            display.has_output = second == 12;
            display.tick(Duration::from_secs(second), None)
        });
        assert_eq!(String::from_iter(lines), "[0:08] starting\n[0:20] starting\n[0:28] starting\n");
    }

    #[test]
    fn a_terminal_gets_one_line_that_fits() {
        let mut display = Display { status: "a\nlong status".to_owned(), ..Display::default() };
        assert_eq!(display.tick(Duration::from_secs(3_725), Some(20)).unwrap(), "\r\x1b[2K[1:02:05] a\\nlon…");
    }
}
