//! Keeps what protocols print apart from the results of a command.
//!
//! While a command runs, file descriptor 1 leads to stderr, and results go to a duplicate of the
//! original. Only Unix allows this in safe code; elsewhere the streams stay as they are.

use std::fs::File;
use std::io::{self, IsTerminal, Write};
use std::process::Stdio;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

use terminal_size::{Width, terminal_size_of};

use super::heartbeat;

/// The streams that the process started with, once they are redirected.
struct Original {
    stdout: File,
    stderr: File,
}

static ORIGINAL: OnceLock<Original> = OnceLock::new();

/// Returns the stream for results.
pub fn stdout() -> Box<dyn Write> {
    heartbeat::before_output();
    ORIGINAL.get().map_or_else(|| Box::new(io::stdout().lock()) as _, |original| Box::new(&original.stdout) as _)
}

/// Returns the stream for results, for a child process.
pub fn child_stdout() -> io::Result<Stdio> {
    ORIGINAL.get().map_or(Ok(Stdio::inherit()), |original| original.stdout.try_clone().map(Stdio::from))
}

/// Returns the stream for diagnostics.
pub fn stderr() -> Box<dyn Write> {
    heartbeat::before_output();
    ORIGINAL.get().map_or_else(|| Box::new(io::stderr().lock()) as _, |original| Box::new(&original.stderr) as _)
}

pub fn stdout_is_terminal() -> bool {
    ORIGINAL.get().map_or_else(|| io::stdout().is_terminal(), |original| original.stdout.is_terminal())
}

/// Returns the width of stdout, if it is a terminal.
pub(crate) fn stdout_columns() -> Option<u16> {
    let size =
        ORIGINAL.get().map_or_else(|| terminal_size_of(io::stdout()), |original| terminal_size_of(&original.stdout));
    size.map(|(Width(columns), _)| columns)
}

/// Sends the output of `println!` to stderr until it is dropped.
pub struct Diverted(());

impl Diverted {
    pub fn new() -> Diverted {
        #[cfg(unix)]
        if let (Ok(stdout), Ok(stderr)) = (duplicate(io::stdout()), duplicate(io::stderr())) {
            let original = ORIGINAL.get_or_init(|| Original { stdout, stderr });
            redirect(&original.stderr, &original.stderr);
        }
        Diverted(())
    }
}

impl Drop for Diverted {
    fn drop(&mut self) {
        if let Some(original) = ORIGINAL.get() {
            redirect(&original.stdout, &original.stderr);
        }
        REPEATS_ONE_RUN.store(false, Ordering::Relaxed);
        HAS_RUN.store(false, Ordering::Relaxed);
    }
}

static REPEATS_ONE_RUN: AtomicBool = AtomicBool::new(false);
static HAS_RUN: AtomicBool = AtomicBool::new(false);

/// Discards what runs print, except for the next one. For commands that repeat a run on one thread.
pub fn mute_repetitions() {
    REPEATS_ONE_RUN.store(true, Ordering::Relaxed);
}

/// Discards what a repeated run prints, until it is dropped.
pub(crate) struct Muted(&'static Original);

impl Muted {
    /// Call this before each run. Returns `None` if its output is wanted.
    pub(crate) fn if_repeated() -> Option<Muted> {
        let repeated = REPEATS_ONE_RUN.load(Ordering::Relaxed) && HAS_RUN.swap(true, Ordering::Relaxed);
        repeated.then(Muted::if_shown_once)?
    }

    /// Mutes a run unless the command shows the output of all its runs.
    pub(crate) fn if_shown_once() -> Option<Muted> {
        let original = ORIGINAL.get().filter(|_| REPEATS_ONE_RUN.load(Ordering::Relaxed))?;
        let null = File::options().write(true).open("/dev/null").ok()?;
        redirect(&null, &null);
        Some(Muted(original))
    }
}

impl Drop for Muted {
    fn drop(&mut self) {
        redirect(&self.0.stderr, &self.0.stderr);
    }
}

/// Calls `run` with a path that leads to the stream for results, for libraries that otherwise write
/// to file descriptor 1. The path is `None` if there is no such path.
pub(crate) fn with_stdout_path<T>(run: impl FnOnce(Option<String>) -> T) -> T {
    // Opening the stream itself by name would truncate it if it is a file.
    #[cfg(unix)]
    if let Ok((mut reader, writer)) = io::pipe() {
        let _diverted = Diverted::new();
        return std::thread::scope(|scope| {
            scope.spawn(move || io::copy(&mut reader, &mut stdout()).ok());
            let writer = writer;
            run(Some(format!("/dev/fd/{}", std::os::fd::AsRawFd::as_raw_fd(&writer))))
        });
    }
    run(None)
}

#[cfg(unix)]
fn duplicate(stream: impl std::os::fd::AsFd) -> io::Result<File> {
    stream.as_fd().try_clone_to_owned().map(File::from)
}

/// Points file descriptors 1 and 2 at these files. If that fails, output stays where it went.
#[cfg_attr(not(unix), allow(unused_variables))]
fn redirect(stdout: &File, stderr: &File) {
    let _ = io::stdout().flush();
    #[cfg(unix)]
    let _ = (nix::unistd::dup2_stdout(stdout), nix::unistd::dup2_stderr(stderr));
}
