//! Converts the data that earlier releases have stored. No other module of this crate knows it.

pub mod results;
pub(crate) mod split;
pub mod trace;
pub(crate) mod triage;
pub mod violation;
