//! Saved cases, which are failing runs as scenario files: format, storage, replay and regressions.

pub(crate) mod case_format;
mod evidence;
pub(crate) mod matching;
pub(crate) mod measure;
mod patterns;
pub(crate) mod regress;
pub(crate) mod replay;
mod requests;
mod search;
mod timing;
pub(crate) mod unshrunk;
mod variations;
