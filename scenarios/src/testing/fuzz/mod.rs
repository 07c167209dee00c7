//! The runner of fuzz targets, and the targets for short texts and for traffic.

mod runner;
#[cfg(feature = "programs")]
mod traffic;
mod words;

pub(crate) use runner::{Fuzz, files};
