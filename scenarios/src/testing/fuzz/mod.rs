//! The runner of fuzz targets, and the targets for the parsers of other crates and for short texts.

#[cfg(feature = "programs")]
mod compose;
#[cfg(all(feature = "programs", unix))]
mod images;
mod runner;
#[cfg(feature = "programs")]
mod traffic;
mod words;

pub(crate) use runner::{Fuzz, files};
