//! The space that a full disk has left.
//!
//! Linux allocates blocks. It writes the bytes that fit, and fails the next call; see `write(2)`.

use std::fs::Metadata;
use std::ops::Range;

use shaketable_sim::faults::DiskTrouble;

use crate::linux::kernel::Kernel;
use crate::linux::state::call::Failure;
use crate::model::abi::ENOSPC;

const BLOCK: u64 = 4096;

/// Returns the blocks before which a full disk can end a write, after at least one byte.
pub(super) fn possible_ends(file: &Metadata, write: &Range<u64>) -> Range<u64> {
    file.len().max(write.start + 1).div_ceil(BLOCK)..write.end.div_ceil(BLOCK)
}

impl Kernel {
    /// Fails with `ENOSPC` while the disk is full.
    pub(in crate::linux::calls) fn allocate(&mut self) -> Result<(), Failure> {
        if !self.data.faults.contains(&DiskTrouble::Full) {
            return Ok(());
        }
        self.run_out_of_space();
        Err(ENOSPC.into())
    }

    fn run_out_of_space(&mut self) {
        self.data.counts.refused += 1;
        (self.data.has_failed, self.data.is_exhausted) = (true, true);
    }

    /// Returns how many bytes of a write fit. The first write of a fault takes the last free
    /// blocks. A direct write fails as a whole.
    pub(super) fn fitting_bytes(
        &mut self,
        file: &Metadata,
        write: Range<u64>,
        is_direct: bool,
    ) -> Result<usize, Failure> {
        let (whole, ends) = ((write.end - write.start) as usize, possible_ends(file, &write));
        // Holes count as allocated, because `fallocate` leaves them.
        if write.end <= file.len() || !self.data.faults.contains(&DiskTrouble::Full) {
            return Ok(whole);
        }
        let allocated = file.len().next_multiple_of(BLOCK);
        let end = match ends.is_empty() {
            _ if is_direct => None,
            // It stands for the record that begins a block, which a short run may never write.
            true => None,
            false if self.data.is_exhausted => Some(allocated).filter(|end| *end > write.start),
            false => Some(self.rng.between(ends.start, ends.end - 1) * BLOCK),
        };
        self.run_out_of_space();
        Ok((end.ok_or(ENOSPC)? - write.start) as usize)
    }
}
