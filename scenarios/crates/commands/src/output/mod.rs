//! The progress bar, and the options that name report files.

pub mod junit;
pub mod progress;
pub mod report_file;
pub(crate) mod unoptimized;
