//! The user's terminal, while it belongs to a command in the simulation.

use std::io::{self, IsTerminal};
use std::sync::mpsc::{self, Receiver, TryRecvError};
use std::thread;

use shaketable_core::output::streams::stdout_is_terminal;
use shaketable_guest::WindowSize;
use terminal_size::{Height, Width, terminal_size};

use super::read_input;

const DEFAULT_SIZE: WindowSize = WindowSize { rows: 24, columns: 80 };

/// Returns the size of the terminal, if both the input and the output are one.
pub(super) fn size() -> Option<WindowSize> {
    let size = || terminal_size().map_or(DEFAULT_SIZE, |(Width(columns), Height(rows))| WindowSize { rows, columns });
    (io::stdin().is_terminal() && stdout_is_terminal()).then(size)
}

/// Passes on every key, including control characters, until it is dropped.
pub(super) struct Terminal {
    keys: Receiver<Vec<u8>>,
    _mode: RawMode,
}

impl Terminal {
    pub(super) fn open() -> io::Result<Terminal> {
        let (mode, (sender, keys)) = (RawMode::enter()?, mpsc::channel());
        // A key must also reach a command that is not reading, such as Ctrl-C.
        thread::Builder::new().spawn(move || {
            let input = std::iter::repeat_with(read_input).take_while(|bytes| !bytes.is_empty());
            input.map(|bytes| sender.send(bytes)).find(Result::is_err)
        })?;
        Ok(Terminal { keys, _mode: mode })
    }

    /// Returns the keys that were pressed. If there are none, waits for one if `waits` is set.
    pub(super) fn read(&self, waits: bool) -> Result<Option<Vec<u8>>, &'static str> {
        let keys = if waits { self.keys.recv().map_err(TryRecvError::from) } else { self.keys.try_recv() };
        match keys {
            Ok(bytes) => Ok(Some(bytes)),
            Err(TryRecvError::Empty) => Ok(None),
            Err(TryRecvError::Disconnected) => Err("the terminal was closed"),
        }
    }
}

/// Holds the settings to restore.
#[cfg(target_os = "linux")]
struct RawMode(rustix::termios::Termios);

#[cfg(target_os = "linux")]
impl RawMode {
    fn enter() -> io::Result<RawMode> {
        let original = rustix::termios::tcgetattr(io::stdin())?;
        let mut raw = original.clone();
        raw.make_raw();
        rustix::termios::tcsetattr(io::stdin(), rustix::termios::OptionalActions::Drain, &raw)?;
        Ok(RawMode(original))
    }
}

#[cfg(target_os = "linux")]
impl Drop for RawMode {
    fn drop(&mut self) {
        // The terminal may be gone.
        let _ = rustix::termios::tcsetattr(io::stdin(), rustix::termios::OptionalActions::Drain, &self.0);
    }
}

/// Programs run only on Linux.
#[cfg(not(target_os = "linux"))]
struct RawMode;

#[cfg(not(target_os = "linux"))]
impl RawMode {
    fn enter() -> io::Result<RawMode> {
        Ok(RawMode)
    }
}
