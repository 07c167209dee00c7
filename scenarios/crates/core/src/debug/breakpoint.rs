//! Stops a traced run in the debugger before a given event.

use std::cell::Cell;
use std::path::Path;

use crate::output::shell::quoted;
use crate::output::terminal::tell;

thread_local! {
    /// The event to stop at, until it is reached.
    pub(super) static EVENT: Cell<Option<u64>> = const { Cell::new(None) };
}

/// Calls `run`, and stops its traced run before `event`. Also returns whether it got that far.
pub fn break_at<T>(event: u64, run: impl FnOnce() -> T) -> (T, bool) {
    super::install_probe();
    EVENT.set(Some(event));
    let result = run();
    (result, EVENT.take().is_none())
}

pub(super) fn before_event(event: u64) -> Option<fn()> {
    (EVENT.get() == Some(event)).then_some(stop)
}

#[inline(never)]
fn stop() {
    let event = EVENT.take().unwrap_or_default();
    trap(&format!(
        "stopping before event {event}\n  = help: set a breakpoint in your handler, such as \
         `break src/lib.rs:33`, and `continue`\n  = help: the stack frame `before_event` has all nodes in `nodes`\n"
    ));
}

/// Raises SIGTRAP. A debugger consumes the signal, so the handler runs only if there is none; the
/// process then exits.
#[cfg(unix)]
#[inline(always)]
fn trap(announcement: &str) {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicBool, Ordering};
    use std::{env, fs, process};

    use shaketable_text::Exit;
    use signal_hook::consts::SIGTRAP;
    use signal_hook::{flag, low_level};

    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    if !status.contains("\nTracerPid:\t0\n") {
        tell(announcement);
    }
    let delivered = Arc::new(AtomicBool::new(false));
    match flag::register(SIGTRAP, Arc::clone(&delivered)).and_then(|_| low_level::raise(SIGTRAP)) {
        Ok(()) if !delivered.load(Ordering::SeqCst) => return,
        Ok(()) => {
            let words = command_line(env::args_os().map(|word| word.to_string_lossy().into_owned()));
            tell(&format!(
                "error: `--break-at` needs a debugger, and none is attached\n   = help: rust-gdb -ex run --args \
                 {words}\n   = help: rust-lldb -o run -- {words}\n   = help: to see local variables, build without \
                 optimization and with debug information: `cargo build --profile debugging` in a crate from `new`\n"
            ));
        }
        Err(error) => tell(&format!("error: cannot raise SIGTRAP: {error}\n")),
    }
    process::exit(Exit::Usage.code().into());
}

/// Joins the words of a command for a shell.
pub(super) fn command_line(words: impl IntoIterator<Item = String>) -> String {
    let word = |word: String| {
        let is_option = word.starts_with('-') && word.chars().all(|c| c.is_ascii_alphanumeric() || "-=".contains(c));
        if is_option { word } else { quoted(Path::new(&word)) }
    };
    Vec::from_iter(words.into_iter().map(word)).join(" ")
}

/// Waits for the user, because safe code cannot trap into a debugger here.
#[cfg(not(unix))]
fn trap(announcement: &str) {
    tell(&format!("{announcement}attach a debugger to process {}, then press Enter\n", std::process::id()));
    let _ = std::io::stdin().read_line(&mut String::new());
}
