//! What disks do without a sign: a sync that returns and makes nothing durable, files of which each
//! keeps a part of its own after a power failure, and a write that lands in the wrong place.

use std::collections::VecDeque;
use std::mem;

use super::{CrashLoss, Damage, Disk, FileOf, Write};
use crate::base::time::Ppm;

impl Disk {
    /// Lets the sync in progress return as if it were complete, although it has made nothing
    /// durable. Returns the number of effects that waited for it.
    pub(crate) fn ignore_sync(&mut self) -> usize {
        let reach = self.syncing.take().expect("a sync is under way");
        if self.wanted <= reach {
            self.wanted = 0;
        }
        self.promised = reach;
        self.release(reach)
    }

    /// Loses power. Each file keeps the oldest part of its own unsynced records: `share` of the
    /// first file's, and another share of each other's. A replacement of the whole journal is lost
    /// with all that follows it, unless everything before it was kept.
    pub(super) fn lose_by_file(&mut self, share: Ppm, file: FileOf<'_>) -> CrashLoss {
        let promised = self.promised_writes();
        let mut files: Vec<(&'static str, usize)> = Vec::new();
        for write in &self.volatile {
            let Write::Append(record) = write else { continue };
            match files.iter_mut().find(|(name, _)| *name == file(record)) {
                Some((_, writes)) => *writes += 1,
                None => files.push((file(record), 1)),
            }
        }
        for (place, (_, left)) in files.iter_mut().enumerate() {
            *left = (share_of_file(share, place).of(*left as u64 + 1) as usize).min(*left);
        }
        let (mut kept, mut lost) = (VecDeque::new(), VecDeque::new());
        let (mut over, mut promised_lost) = (false, 0);
        for (place, write) in mem::take(&mut self.volatile).into_iter().enumerate() {
            let left = match &write {
                Write::Append(record) => files.iter_mut().find(|(name, _)| *name == file(record)),
                Write::Replace(_) | Write::Hole => None,
            };
            let stays = match left {
                Some((_, left)) => !over && mem::replace(left, left.saturating_sub(1)) > 0,
                None => lost.is_empty() && matches!(write, Write::Replace(_)),
            };
            over |= !stays && !matches!(write, Write::Append(_));
            promised_lost += usize::from(!stays && place < promised);
            if stays { kept.push_back(write) } else { lost.push_back(write) }
        }
        self.volatile = kept;
        self.settle(self.volatile.len());
        CrashLoss { unsynced: lost, durable: 0, torn: false, promised: promised_lost }
    }

    /// Returns the number of writes that are not durable although a sync has covered them: the
    /// oldest ones.
    pub(super) fn promised_writes(&self) -> usize {
        let durable = self.written - self.volatile.len() as u64;
        (self.promised.saturating_sub(durable) as usize).min(self.volatile.len())
    }

    /// Overwrites a durable record by a copy of the newest one, whose write has landed in the wrong
    /// place. Returns whether that has changed anything.
    pub(crate) fn misdirect(&mut self, fault: usize, place: Ppm) -> bool {
        let Some(newest) = self.durable.len().checked_sub(1).filter(|&newest| newest > 0) else { return false };
        let index = (place.of(newest as u64) as usize).min(newest - 1);
        self.damage.push(Damage { fault, index, misdirected: true });
        self.durable[index] = self.durable[newest].clone();
        true
    }
}

/// Returns the share of its unsynced records that a file keeps. The shares of several files have
/// nothing in common, and follow from that of the first: they go by the golden ratio.
fn share_of_file(first: Ppm, place: usize) -> Ppm {
    Ppm::new(((u64::from(first.parts()) + place as u64 * 618_034) % 1_000_000) as u32)
}
