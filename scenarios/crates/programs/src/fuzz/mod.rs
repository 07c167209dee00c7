//! The fuzz targets for the parsers of other crates.
//!
//! A parser must not panic on any input. Depending on the format, errors must have a position, the
//! result's size must be linear, printing and parsing must round-trip, and no file outside the
//! cache may change. A target recomputes any digest that protects a file. An input also fails if it
//! takes more than ten seconds or 2 GB of memory.

mod compose;
#[cfg(unix)]
mod images;
mod traffic;
