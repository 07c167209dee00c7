//! Shards: parts of a sweep that run on different machines and are merged afterwards.
//!
//! - The seeds of a shard follow from the sweep, its number and the number of shards. No
//!   coordinator is needed.
//! - Each shard writes its results into one file ([`sheet`]). All files together give ([`merge()`])
//!   the same results as one run of the whole sweep.

mod executable;
mod merge;
mod sheet;

pub(crate) use executable::Executable;
pub(crate) use merge::{Refusal, merge, merge_systems, none_missing};
pub(crate) use sheet::{Flaw, Probe, Sheet, probes};

#[cfg(test)]
mod fuzz;
#[cfg(test)]
mod tests;
