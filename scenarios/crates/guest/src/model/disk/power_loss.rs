//! Decides which unsynced changes survive a power loss.

use std::collections::{BTreeMap, BTreeSet};

use shaketable_sim::base::rng::Stream;
use shaketable_sim::base::time::Ppm;
use shaketable_sim::faults::DiskAfterCrash;
use shaketable_sim::node::hosted::PowerLoss;

use super::content::pieces;
use super::{Change, Disk, Edit, Inode, PAGE, Record, Sequence, Target, Update};
use crate::FileSystem;

/// The unit that a disk writes atomically.
pub(crate) const SECTOR: u64 = 512;

/// An operation that has not survived.
struct Lost {
    sequence: Sequence,
    /// The path of a write, or the description of another operation.
    subject: String,
    /// The offset and the length of a write.
    write: Option<(u64, u64)>,
    torn: bool,
    promised: bool,
}

impl Record {
    /// Returns its position if the last commit before a power loss may end with it. A commit
    /// between an append and the writeback of its data is rare, unless an operation asks for one.
    fn commit_point(&self) -> Option<Sequence> {
        (!matches!(self.update, Some((_, Update::Size(_) | Update::Ordered(_))))).then_some(self.sequence)
    }
}

impl Disk {
    /// Marks the operations so far as those of the start-up.
    pub(crate) fn end_startup(&mut self) {
        self.startup_end = self.startup_end.or(Some(self.sequence()));
    }

    /// Loses power. Afterwards the cached content of each file is what the disk holds.
    pub(crate) fn lose_power(&mut self, keep: DiskAfterCrash, rng: &mut Stream) -> PowerLoss {
        let (share, unit) = match keep {
            DiskAfterCrash::Share(share, torn) => (share, torn.then_some(SECTOR)),
            DiskAfterCrash::Files(share) => (share, Some(PAGE)),
            DiskAfterCrash::Nothing => (Ppm::ZERO, None),
        };
        let is_ext4 = self.file_system == FileSystem::Ext4;
        let records = match unit {
            None => self.keep_oldest(share),
            Some(_) if is_ext4 => {
                let ends: Vec<Sequence> = self.journal.iter().filter_map(Record::commit_point).collect();
                let last = (share.of(ends.len() as u64 + 1) as usize).min(ends.len()).checked_sub(1);
                let until = last.map_or(0, |last| ends[last]);
                self.commit_while(|record| record.sequence <= until);
                self.journal.drain(..).collect()
            }
            Some(_) => self.keep_any_records(rng),
        };
        records.iter().rev().for_each(|record| self.revert(record));
        let horizon = records.iter().find_map(Record::commit_point).filter(|_| is_ext4).unwrap_or(Sequence::MAX);
        self.truncated.clear();
        let named = records.into_iter().filter(|record| !record.description.is_empty());
        let mut lost: Vec<Lost> = named
            .map(|Record { sequence, description: subject, .. }| Lost {
                sequence,
                subject,
                write: None,
                torn: false,
                promised: sequence <= self.promised,
            })
            .collect();
        for inode in self.inodes.values_mut() {
            let survivals = match unit {
                Some(unit) if !inode.pending.is_empty() => inode.scatter(unit, is_ext4, horizon, rng),
                _ => vec![Survival::None; inode.pending.len()],
            };
            inode.settle(&survivals, &mut lost);
        }
        lost.sort_by_key(|lost| lost.sequence);
        // Between two other operations, the writes to a file are listed together.
        for writes in lost.chunk_by_mut(|one, other| one.write.is_some() && other.write.is_some()) {
            writes.sort_by(|one, other| one.subject.cmp(&other.subject));
        }
        PowerLoss {
            model: self.file_system.name(),
            count: lost.len(),
            torn: lost.iter().any(|lost| lost.torn),
            promised: lost.iter().filter(|lost| lost.promised).count(),
            // The writes that a failed sync has dropped have no sequence number.
            from_startup: lost
                .iter()
                .filter(|lost| (1..=self.startup_end.unwrap_or(0)).contains(&lost.sequence))
                .count(),
            operations: lost.chunk_by(Lost::is_like).map(describe).collect(),
            unreached: None,
        }
    }

    /// Undoes a change to a mode or an extended attribute.
    fn revert(&mut self, record: &Record) {
        match &record.update {
            Some((id, Update::Mode(old))) => self.inode(*id).into_iter().for_each(|inode| inode.mode = *old),
            Some((id, Update::Attribute(name, old))) => self.lost_attributes.push((*id, name.clone(), old.clone())),
            _ => {}
        }
    }

    /// Keeps the oldest operations of the whole disk. Returns the other records.
    fn keep_oldest(&mut self, share: Ppm) -> Vec<Record> {
        let changes = self.inodes.values().flat_map(|inode| &inode.pending).map(|change| change.sequence);
        let all: BTreeSet<Sequence> = changes.chain(self.journal.iter().map(|record| record.sequence)).collect();
        let until = all.iter().take(share.of(all.len() as u64) as usize).next_back();
        self.sync(&Target::ALL, until.copied().unwrap_or(0));
        self.journal.drain(..).collect()
    }

    /// Keeps any operations, along with those that they depend on. Returns the others.
    fn keep_any_records(&mut self, rng: &mut Stream) -> Vec<Record> {
        let mut lost = Vec::new();
        while let Some(record) = self.journal.pop_front() {
            if rng.below(2) == 0 && !lost.iter().any(|earlier| record.depends_on(earlier)) {
                // Unlike `commit`, this keeps the inodes that lost records refer to.
                for (entry, target) in record.entries {
                    self.entries.remove(&entry);
                    self.entries.extend(target.map(|id| (entry, id)));
                }
            } else {
                lost.push(record);
            }
        }
        lost
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Survival {
    None,
    Part,
    All,
}

impl Inode {
    /// Writes back an earlier version of the size, and one of each `unit` of bytes. The journal
    /// is lost from `horizon` on, so later writes can change neither the size nor the blocks.
    fn scatter(&mut self, unit: u64, is_ext4: bool, horizon: Sequence, rng: &mut Stream) -> Vec<Survival> {
        // On ext4, a pending resize is in a transaction that is lost, and so is all after it.
        let resize = self.pending.iter().position(|change| is_ext4 && change.edit.range().is_none());
        let changes: Vec<&Change> = self.pending.iter().take(resize.unwrap_or(usize::MAX)).collect();
        let journaled = changes.partition_point(|change| change.sequence < horizon);
        let (old_len, mut cut) = (self.durable.len(), rng.between(0, journaled as u64) as usize);
        let mut len = changes[..cut].iter().fold(old_len, |len, change| match change.edit {
            Edit::Grow(new) | Edit::Shrink(new) => new,
            Edit::Punch(_) => len,
            Edit::Write { offset, ref data } => len.max(offset + data.len() as u64),
        });
        // The size grows as the pages of an append are written.
        if let Some(next) = changes[..journaled].get(cut).and_then(|change| change.edit.range()) {
            let ends: Vec<u64> =
                pieces(next.clone(), if is_ext4 { PAGE } else { unit }).map(|piece| piece.end).collect();
            if let Some(&end) = rng.pick(&ends).filter(|&&end| len < end && end < next.end) {
                (len, cut) = (end, cut + 1);
            }
        }
        let (mut versions, mut survivals) = (BTreeMap::new(), vec![Survival::None; self.pending.len()]);
        for (index, change) in changes.iter().enumerate() {
            let Edit::Write { offset, data } = &change.edit else {
                if index < cut {
                    change.edit.apply(&mut self.durable);
                    survivals[index] = Survival::All;
                }
                continue;
            };
            let mut written = 0;
            for piece in pieces(*offset..offset + data.len() as u64, unit) {
                let version = *versions.entry(piece.start / unit).or_insert_with(|| {
                    let drawn = if rng.below(2) == 0 { cut } else { rng.between(0, changes.len() as u64) as usize };
                    // `data=ordered` writes appended data before the size that covers it.
                    let is_appended = (piece.start / unit + 1) * unit > old_len;
                    if is_ext4 && is_appended { drawn.max(cut) } else { drawn }
                });
                if index < version && (index < journaled || self.durable.has_page(piece.start / PAGE)) {
                    self.durable
                        .write(piece.start, &data[(piece.start - offset) as usize..(piece.end - offset) as usize]);
                    written += piece.end.min(len).saturating_sub(piece.start) as usize;
                }
            }
            survivals[index] = match written {
                0 => Survival::None,
                _ if written < data.len() => Survival::Part,
                _ => Survival::All,
            };
        }
        self.durable.resize(len);
        survivals
    }

    /// Drops the cache, and lists what is lost with it.
    fn settle(&mut self, survivals: &[Survival], lost: &mut Vec<Lost>) {
        if !std::mem::take(&mut self.dropped).is_empty() {
            let subject = format!("the writes to {} that a failed sync had dropped", self.path);
            lost.push(Lost { sequence: 0, subject, write: None, torn: false, promised: false });
        }
        let incomplete = self.pending.drain(..).zip(survivals).filter(|(_, survival)| **survival != Survival::All);
        lost.extend(incomplete.map(|(Change { sequence, edit, .. }, survival)| Lost {
            sequence,
            subject: match edit {
                Edit::Punch(ref hole) => format!("punch a hole in {} at offset {}", self.path, hole.start),
                Edit::Grow(len) | Edit::Shrink(len) => format!("truncate {} to {len} bytes", self.path),
                Edit::Write { .. } => self.path.clone(),
            },
            write: edit.range().map(|range| (range.start, range.end - range.start)),
            torn: *survival == Survival::Part,
            promised: sequence <= self.promised,
        }));
        self.fresh.clear();
        self.cached = self.durable.clone();
    }
}

impl Lost {
    fn is_like(&self, other: &Lost) -> bool {
        let is_whole_write = |lost: &Lost| lost.write.is_some() && !lost.torn;
        is_whole_write(self) && is_whole_write(other) && self.subject == other.subject
    }
}

/// Describes one operation, or several writes to one file.
fn describe(run: &[Lost]) -> String {
    let Lost { subject, write, torn, .. } = &run[0];
    let bytes: u64 = run.iter().filter_map(|lost| Some(lost.write?.1)).sum();
    match write {
        None => subject.clone(),
        Some((offset, _)) if run.len() > 1 => {
            format!("{} writes to {subject}: {bytes} bytes, the first at offset {offset}", run.len())
        }
        Some((offset, _)) => {
            format!("{}write to {subject}: {bytes} bytes at offset {offset}", if *torn { "part of a " } else { "" })
        }
    }
}
