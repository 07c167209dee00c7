//! Reads the shards and hunt states that earlier releases have stored.

mod coverage;
pub(crate) mod hunt;
mod notice;
mod results;
pub(crate) mod shard;
