//! When nodes compact their storage unless the scenario says otherwise.
//!
//! A restart reads the whole journal. Without compaction, a run with regular crashes would
//! therefore take quadratic time. Compaction starts only after a minute, so that short runs test
//! a protocol without snapshots. `long-runs = "unbounded"` in `[limits]` disables it.

use shaketable_sim::node::{Ctx, Node};

/// The minimum number of entries or records between two automatic compactions.
const MIN_INTERVAL: u64 = 1_000;

/// The maximum number of chunks of an automatic snapshot. A larger state would otherwise take ever
/// longer to copy, and be outdated on arrival.
const MAX_CHUNKS: usize = 16;

/// Returns whether a log of `new` entries should be merged into a state of `size` parts. The
/// interval grows with the state, so the cost per entry is constant (Ongaro's thesis §5.1.2).
pub(crate) fn is_due<N: Node>(new: u64, size: impl FnOnce() -> usize, ctx: &Ctx<'_, N>) -> bool {
    new >= MIN_INTERVAL && ctx.is_long_run() && new >= size() as u64
}

/// Returns the chunk size for an automatic snapshot of `size` parts.
pub(crate) fn chunk_size(configured: usize, size: usize) -> usize {
    configured.max(size.div_ceil(MAX_CHUNKS))
}

/// The value of `snapshot-every`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct SnapshotEvery(pub(crate) Option<u64>);

impl SnapshotEvery {
    /// Returns whether a snapshot is due, `applied` entries after one of `size` pieces.
    #[inline]
    pub(crate) fn is_due<N: Node>(self, applied: u64, size: impl FnOnce() -> usize, ctx: &Ctx<'_, N>) -> bool {
        self.0.map_or_else(|| is_due(applied, size, ctx), |every| applied >= every)
    }

    /// Returns the number of pieces per message for a snapshot of `size` pieces.
    pub(crate) fn chunk_size(self, configured: usize, size: usize) -> usize {
        if self.0.is_some() { configured } else { chunk_size(configured, size) }
    }
}
