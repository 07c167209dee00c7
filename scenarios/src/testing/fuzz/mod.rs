//! The runner of fuzz targets, and the targets for short texts.

mod runner;
mod words;

pub(crate) use runner::{Fuzz, files};
