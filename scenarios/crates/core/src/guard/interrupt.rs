//! Interrupts (Ctrl-C): the first ends a command with its results, the second ends it at once.

use std::ffi::c_int;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, LazyLock, Once};
use std::time::Duration;
use std::{io, process, thread};

use shaketable_text::Exit;
use signal_hook::consts::{SIGINT, SIGTERM};
use signal_hook::flag::register;
use signal_hook::low_level::emulate_default_handler;

use super::{state, watchdog};
use crate::output::terminal::tell;

/// The signals that are interrupts.
const SIGNALS: &[c_int] = &[
    SIGINT,
    SIGTERM,
    #[cfg(unix)]
    signal_hook::consts::SIGHUP,
];

/// Time within which several signals are one interrupt: `timeout` sends one to the process, and one
/// to its group.
const ONE_INTERRUPT: Duration = Duration::from_millis(200);

/// Time between two looks whether there was an interrupt.
pub const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Set by the first interrupt.
static STOP: AtomicBool = AtomicBool::new(false);

/// Starts the thread that answers interrupts.
static WATCHER: Once = Once::new();

/// Set by SIGINT.
static BY_KEYBOARD: LazyLock<Arc<AtomicBool>> = LazyLock::new(Arc::default);

/// Handles interrupts from now on. The first one sets the returned flag.
pub fn handle() -> &'static AtomicBool {
    handle_with_message("stopping after the current runs; interrupt again to stop immediately")
}

/// Returns the flag of [`handle`], without starting to handle interrupts.
pub(crate) fn flag() -> &'static AtomicBool {
    &STOP
}

/// Like [`handle`], for a command that cancels its runs in progress.
pub fn handle_by_cancelling() -> &'static AtomicBool {
    handle_with_message("stopping; interrupt again to stop without a summary")
}

/// Like [`handle`], with another message for the first interrupt.
pub fn handle_with_message(answer: &'static str) -> &'static AtomicBool {
    STOP.fetch_or(state::was_interrupted(), Ordering::Relaxed);
    WATCHER.call_once(|| {
        if let Err(error) = watch(answer) {
            tell(&format!("warning: an interrupt will discard completed results: {error}\n"));
        }
    });
    &STOP
}

fn watch(answer: &'static str) -> io::Result<()> {
    let signalled = Arc::new(AtomicBool::new(false));
    register(SIGINT, Arc::clone(&BY_KEYBOARD))?;
    for &signal in SIGNALS {
        register(signal, Arc::clone(&signalled))?;
    }
    let watcher = move || {
        let wait = || {
            while !signalled.load(Ordering::Relaxed) {
                thread::sleep(POLL_INTERVAL);
            }
        };
        wait();
        STOP.store(true, Ordering::Relaxed);
        let runs: String = watchdog::runs_in_progress().iter().map(|run| format!("  in progress: {run}\n")).collect();
        tell(&format!("\n{answer}\n{runs}"));
        thread::sleep(ONE_INTERRUPT);
        signalled.store(false, Ordering::Relaxed);
        wait();
        pass_on();
        process::exit(Exit::Interrupted.code().into());
    };
    thread::Builder::new().spawn(watcher).map(drop)
}

/// Ends the process by SIGINT, if it has got one. A shell goes on with its loop or script after a
/// command that exits by itself, whatever its code.
pub fn pass_on() {
    if cfg!(unix) && BY_KEYBOARD.load(Ordering::Relaxed) {
        // If this fails, the exit code tells of the interrupt.
        let _ = emulate_default_handler(SIGINT);
    }
}
