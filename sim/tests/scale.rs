//! The size of tests that sample seeds, histories or scenarios. The tests of every crate include
//! this file.
//!
//! Samples are small by default, and full with `SHAKETABLE_TEST_SCALE=full`. `make samples`
//! selects the tests for that by the end of their names.
#![allow(dead_code, clippy::disallowed_methods)] // Each crate uses a part, and it reads the environment.

use std::env::{self, VarError};
use std::ops::Div;
use std::thread;

const VARIABLE: &str = "SHAKETABLE_TEST_SCALE";
const SUFFIX: &str = "_sampled";

/// Returns the value for the selected scale.
///
/// # Panics
/// If the name of the calling test lacks the suffix, because its full sample would never run.
pub(crate) fn scaled<T>(small: T, full: T) -> T {
    let thread = thread::current();
    let test = thread.name().expect("the scale is read on the test's own thread");
    assert!(test.ends_with(SUFFIX), "the name of the test `{test}` must end with `{SUFFIX}`");
    match env::var(VARIABLE).as_deref() {
        Err(VarError::NotPresent) | Ok("" | "small") => small,
        Ok("full") => full,
        other => panic!("{VARIABLE} must be `small` or `full`, but is {other:?}"),
    }
}

/// Returns a number of samples, or a bound on their results. The small scale has a tenth.
pub(crate) fn sample<T: From<u8> + Div<Output = T>>(full: T) -> T {
    full / T::from(scaled(10, 1))
}
