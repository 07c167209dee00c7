//! When nodes compact their storage unless the scenario says otherwise.
//!
//! A restart reads the whole journal. Without compaction, a run with regular crashes would
//! therefore take quadratic time. Compaction starts only after a minute, so that short runs test
//! a protocol without snapshots. `long-runs = "unbounded"` in `[limits]` disables it.

use std::hash::{Hash, Hasher};

use shaketable_sim::node::{Ctx, Node};

/// The minimum number of entries or records between two automatic compactions.
const MIN_INTERVAL: u64 = 1_000;

/// The number of bytes that automatic snapshots may copy per entry of the log.
const BYTES_PER_ENTRY: usize = 512;

/// The maximum number of chunks of an automatic snapshot. A larger state would otherwise take ever
/// longer to copy, and be outdated on arrival.
const MAX_CHUNKS: usize = 16;

/// Returns whether a log of `new` entries should be merged into a state of `size` parts. The
/// interval grows with the state, so the cost per entry is constant (Ongaro's thesis §5.1.2).
pub fn is_due<N: Node>(new: u64, size: impl FnOnce() -> usize, ctx: &Ctx<'_, N>) -> bool {
    new >= MIN_INTERVAL && ctx.is_long_run() && new >= size() as u64
}

/// Returns the chunk size for an automatic snapshot of `size` parts.
pub fn chunk_size(configured: usize, size: usize) -> usize {
    configured.max(size.div_ceil(MAX_CHUNKS))
}

/// The size of a node's snapshot, which is measured once per snapshot.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct SnapshotSize {
    /// The position in the log of the snapshot that was measured.
    last: u64,
    parts: usize,
}

impl SnapshotSize {
    /// Returns the size in parts of the snapshot that ends at `last`. A large piece, such as all
    /// lists of the `lists` workload, counts as several parts.
    #[inline(never)]
    pub(crate) fn of<P: Hash>(&mut self, last: u64, pieces: &[P]) -> usize {
        if self.last != last {
            let mut bytes = ByteCounter(0);
            pieces.hash(&mut bytes);
            *self = SnapshotSize { last, parts: pieces.len().max(bytes.0 / BYTES_PER_ENTRY) };
        }
        self.parts
    }
}

/// Counts the bytes that a value hashes. Sizes count as eight bytes on every platform.
struct ByteCounter(usize);

impl Hasher for ByteCounter {
    fn write(&mut self, bytes: &[u8]) {
        self.0 += bytes.len();
    }

    fn write_usize(&mut self, _: usize) {
        self.0 += 8;
    }

    fn finish(&self) -> u64 {
        self.0 as u64
    }
}

/// The value of `snapshot-every`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct SnapshotEvery(pub(crate) Option<u64>);

impl SnapshotEvery {
    /// Returns whether a snapshot is due, `applied` entries after one of `size` parts.
    #[inline]
    pub(crate) fn is_due<N: Node>(self, applied: u64, size: impl FnOnce() -> usize, ctx: &Ctx<'_, N>) -> bool {
        self.0.map_or_else(|| is_due(applied, size, ctx), |every| applied >= every)
    }

    /// Returns the number of pieces per message for a snapshot of `size` pieces.
    pub(crate) fn chunk_size(self, configured: usize, size: usize) -> usize {
        if self.0.is_some() { configured } else { chunk_size(configured, size) }
    }
}
