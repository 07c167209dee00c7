//! Full reports, for commands with `--report`.
//!
//! Each file puts together one [`Document`]. The folder `format` writes it.

mod check;
mod ci;
mod coverage;
mod evidence;
pub(crate) mod format;
mod hunt;
mod properties;
mod service;
mod sweep;
#[cfg(test)]
mod tests;
mod timeline;
mod triage;

pub use format::{Document, Pace};
