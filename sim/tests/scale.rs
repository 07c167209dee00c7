//! The size of tests that sample seeds, histories or scenarios. The tests of every crate include this file.
//!
//! Samples are small by default, and full with `SHAKETABLE_TEST_SCALE=full`. `.ci/samples` runs the
//! full ones. It finds them in the source, so call [`scaled`] in the body of the `#[test]` function.
#![allow(clippy::disallowed_methods)] // It reads the environment.

use std::env::{self, VarError};

const VARIABLE: &str = "SHAKETABLE_TEST_SCALE";

/// Returns the value for the selected scale.
pub(crate) fn scaled<T>(small: T, full: T) -> T {
    match env::var(VARIABLE).as_deref() {
        Err(VarError::NotPresent) | Ok("" | "small") => small,
        Ok("full") => full,
        other => panic!("{VARIABLE} must be `small` or `full`, but is {other:?}"),
    }
}
