//! The files that Shaketable writes for people and for other tools: values in, text out. This crate
//! reads no file, argument or clock, and prints nothing.
//!
//! - [`documents`] are full reports, as HTML pages or as Markdown.
//! - [`page`] embeds a run in the viewer.
//! - [`export`] writes a run for other tools.
//! - [`junit`] writes results for CI systems.
//!
//! The results themselves and their text for a terminal are in `shaketable-text`, which is all that
//! a user's tests compile. This crate is internal to Shaketable and has no stable API.

pub mod documents;
pub mod export;
pub mod junit;
pub mod page;
#[cfg(test)]
#[path = "../../sim/tests/scale.rs"]
mod scale;
