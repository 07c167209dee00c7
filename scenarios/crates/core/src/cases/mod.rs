//! Saved cases, which are failing runs as scenario files: format, storage, replay and regressions.

pub mod case_format;
mod evidence;
pub mod matching;
mod patterns;
pub mod regress;
pub mod replay;
mod requests;
mod search;
mod timing;
pub mod unshrunk;
pub mod variations;
