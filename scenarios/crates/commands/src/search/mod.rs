//! Searches: hunt for failures, shrink them, and find their causes.

pub(crate) mod blame;
pub mod hunt;
pub(crate) mod nearest;
pub(crate) mod necessary;
pub(crate) mod shrink;
