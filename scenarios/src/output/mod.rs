//! Where output goes: the terminal, the progress bar, report files, and files written atomically.
//!
//! The text itself is written in `reports/src/text`.

pub(crate) mod atomic_file;
pub(crate) mod destination;
pub(crate) mod heartbeat;
pub(crate) mod junit;
pub(crate) mod own_files;
mod permissions;
pub(crate) mod progress;
pub(crate) mod report_file;
pub(crate) mod shell;
pub(crate) mod streams;
pub(crate) mod terminal;
