//! Where output goes: the terminal, and files that are written atomically.
//!
//! The text itself is written in `reports/text`.

pub mod atomic_file;
pub mod destination;
pub mod heartbeat;
pub mod own_files;
mod permissions;
pub mod shell;
pub mod streams;
pub mod terminal;
