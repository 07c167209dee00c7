//! Reports what a test has to omit on this host. The tests of several crates include this file.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)] // It writes to the summary of CI.

use std::env;
use std::fs::OpenOptions;
use std::io::{self, Write};

/// Names the omitted subject on stderr, and in the summary of `.ci/run`.
pub(crate) fn not_tested(subject_and_reason: &str) {
    let line = format!("{subject_and_reason}\n");
    // The harness would capture the output of `eprintln!`, and discard it.
    io::stderr().write_all(format!("not tested: {line}").as_bytes()).expect("stderr is open");
    if let Some(path) = env::var_os("NOT_TESTED") {
        let summary = OpenOptions::new().append(true).open(path);
        summary.and_then(|mut file| file.write_all(line.as_bytes())).expect("CI has created the file");
    }
}
