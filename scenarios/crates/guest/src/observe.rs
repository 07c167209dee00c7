//! The optional outputs of a machine.

use std::path::PathBuf;

/// Selects the optional outputs of a machine. They do not change a run, unless it is held.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Observe {
    /// [`Output::Call`](crate::Output::Call).
    pub calls: bool,
    /// [`Output::HostFile`](crate::Output::HostFile).
    pub files: bool,
    /// [`Output::Failed`](crate::Output::Failed).
    pub failures: bool,
    /// The process of this crash stays stopped at its signal, for a debugger. That ends the run.
    pub held_crash: Option<CrashId>,
}

impl Observe {
    /// Returns whether the supervisor must see the result of calls that the host executes.
    pub fn needs_results(self) -> bool {
        self.calls || self.failures
    }
}

/// Selects the outputs that guide a search. Unlike [`Observe`], it is set after the start-up, so
/// that runs with and without them share its snapshot.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Tracking {
    /// [`Output::Site`](crate::Output::Site). Each ends its slice, which changes a run.
    pub sites: bool,
    /// [`Output::Entered`](crate::Output::Entered). It does not change a run.
    pub functions: bool,
    /// [`Output::BetweenReadings`](crate::Output::BetweenReadings). Each reading of a clock then
    /// takes as long as a system call, which changes a run.
    pub readings: bool,
}

/// The description of a system call. Its paths and buffers are neither shortened nor escaped yet,
/// so that secrets can be found in them.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct TracedCall(Vec<Piece>);

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Piece {
    Text(String),
    /// Only the first `shown` bytes are printed.
    Quoted {
        bytes: Vec<u8>,
        shown: usize,
    },
}

impl TracedCall {
    pub(crate) fn with(mut self, piece: Piece) -> TracedCall {
        self.0.push(piece);
        self
    }

    pub(crate) fn with_text(self, text: impl Into<String>) -> TracedCall {
        self.with(Piece::Text(text.into()))
    }

    /// Returns it as one line. `mask` may first overwrite bytes of each path and buffer.
    pub fn line(&self, mask: impl Fn(&mut [u8])) -> String {
        let text = |piece: Piece| match piece {
            Piece::Text(text) => text,
            Piece::Quoted { mut bytes, shown } => {
                mask(&mut bytes);
                bytes.truncate(shown);
                format!("\"{}\"", bytes.escape_ascii())
            }
        };
        self.0.iter().cloned().map(text).collect()
    }
}

/// Identifies a crash across the repetitions of its run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct CrashId {
    /// The id of the process, as guests see it.
    pub process: i32,
    /// The monotonic time of its machine, in nanoseconds.
    pub(crate) at: u64,
}

/// A thread at its fatal signal.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Crash {
    /// Its identity.
    pub id: CrashId,
    /// The names of the thread and its process.
    pub thread: String,
    /// The stack, starting with the innermost frame.
    pub frames: Vec<String>,
}

/// An access to a file of the host.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Access {
    /// What the process has learned.
    pub kind: AccessKind,
    /// The path that guests see.
    pub path: PathBuf,
}

/// What an [`Access`] reveals.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum AccessKind {
    /// The content of a file that is opened or executed. The path has no symbolic links.
    Content,
    /// The names in a directory.
    Listing,
    /// Whether a path exists, and where it leads.
    Status,
}

/// A system call whose failure may explain why a program does not start.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FailedCall {
    /// The name of the process.
    pub process: String,
    /// Why the call failed.
    pub cause: FailureCause,
    /// The path, or the call and its error.
    pub subject: String,
}

/// The cause of a [`FailedCall`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum FailureCause {
    /// The machine lacks a feature, or the process a privilege.
    Refused,
    /// The path is not writable or not accessible.
    Denied,
    /// The path does not exist.
    Missing,
}
