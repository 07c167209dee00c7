//! The memory that a ring shares with guests: a header, the completions, the indices of the
//! submissions, and on the next page the submissions. It is a sealed `memfd`.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::sync::atomic::Ordering::Relaxed;

use nix::fcntl::{FcntlArg, SealFlag, fcntl};

use crate::linux::tracing::sys::{PAGE, SharedPage};

/// The offsets in the header.
const SQ_HEAD: u32 = 0;
const SQ_TAIL: u32 = 4;
const CQ_HEAD: u32 = 8;
const CQ_TAIL: u32 = 12;
const SQ_MASK: u32 = 16;
const CQ_MASK: u32 = 20;
const SQ_ENTRIES: u32 = 24;
const CQ_ENTRIES: u32 = 28;
const SQ_DROPPED: u32 = 32;
const SQ_FLAGS: u32 = 36;
const CQ_FLAGS: u32 = 40;
const CQ_OVERFLOW: u32 = 44;
const COMPLETIONS: u32 = 64;

const COMPLETION_SIZE: u32 = 16;
pub(in crate::linux) const SUBMISSION_SIZE: usize = 64;

/// `IORING_SQ_CQ_OVERFLOW` and `IORING_CQ_EVENTFD_DISABLED`.
const HAS_OVERFLOW: u32 = 2;
const EVENTFD_DISABLED: u32 = 1;

/// The offsets by which `mmap` selects the completion queue and the submissions.
const MAP_COMPLETIONS: u64 = 0x800_0000;
const MAP_SUBMISSIONS: u64 = 0x1000_0000;

#[derive(Clone, Copy, Debug)]
pub(in crate::linux) struct Completion {
    pub(in crate::linux) user_data: u64,
    pub(in crate::linux) result: i32,
    pub(in crate::linux) flags: u32,
}

#[derive(Debug)]
pub(in crate::linux) struct RingMemory {
    file: File,
    header: SharedPage,
    /// The sizes of the submission and the completion queue.
    pub(in crate::linux) entries: u32,
    pub(in crate::linux) capacity: u32,
}

impl RingMemory {
    /// Lays out an empty file.
    pub(in crate::linux) fn new(file: File, entries: u32, capacity: u32) -> io::Result<RingMemory> {
        file.set_len(PAGE as u64)?;
        let memory = RingMemory { header: SharedPage::map(&file, 0)?, file, entries, capacity };
        let size = memory.submissions_offset() + u64::from(entries) * SUBMISSION_SIZE as u64;
        memory.file.set_len(size.next_multiple_of(PAGE as u64))?;
        // A guest that truncated the file would make the supervisor's mapping fault.
        fcntl(
            &memory.file,
            FcntlArg::F_ADD_SEALS(SealFlag::F_SEAL_SHRINK | SealFlag::F_SEAL_GROW | SealFlag::F_SEAL_SEAL),
        )?;
        for (offset, value) in
            [(SQ_MASK, entries - 1), (CQ_MASK, capacity - 1), (SQ_ENTRIES, entries), (CQ_ENTRIES, capacity)]
        {
            memory.set(offset, value);
        }
        Ok(memory)
    }

    fn array_offset(&self) -> u32 {
        COMPLETIONS + self.capacity * COMPLETION_SIZE
    }

    fn submissions_offset(&self) -> u64 {
        u64::from(self.array_offset() + 4 * self.entries).next_multiple_of(PAGE as u64)
    }

    /// Returns `io_sqring_offsets` and `io_cqring_offsets`, without their reserved fields.
    pub(in crate::linux) fn offsets(&self) -> [[u32; 7]; 2] {
        [
            [SQ_HEAD, SQ_TAIL, SQ_MASK, SQ_ENTRIES, SQ_FLAGS, SQ_DROPPED, self.array_offset()],
            [CQ_HEAD, CQ_TAIL, CQ_MASK, CQ_ENTRIES, CQ_OVERFLOW, COMPLETIONS, CQ_FLAGS],
        ]
    }

    /// Translates the offset of an `mmap` of the ring to that in the file.
    pub(in crate::linux) fn file_offset(&self, offset: u64) -> Option<u64> {
        match offset {
            0 | MAP_COMPLETIONS => Some(0),
            MAP_SUBMISSIONS => Some(self.submissions_offset()),
            _ => None,
        }
    }

    fn get(&self, offset: u32) -> u32 {
        (self.header.words()[offset as usize / 8].load(Relaxed) >> (offset % 8 * 8)) as u32
    }

    /// No guest runs at the same time, so the other half of the word is safe.
    fn set(&self, offset: u32, value: u32) {
        let (word, shift) = (&self.header.words()[offset as usize / 8], offset % 8 * 8);
        word.store(word.load(Relaxed) & !(u64::from(u32::MAX) << shift) | u64::from(value) << shift, Relaxed);
    }

    fn increment(&self, offset: u32) {
        self.set(offset, self.get(offset).wrapping_add(1));
    }

    pub(in crate::linux) fn submissions(&self) -> u32 {
        self.get(SQ_TAIL).wrapping_sub(self.get(SQ_HEAD)).min(self.entries)
    }

    pub(in crate::linux) fn completions(&self) -> u32 {
        self.get(CQ_TAIL).wrapping_sub(self.get(CQ_HEAD))
    }

    /// Takes the next submission. Returns `None` if its index is invalid.
    pub(in crate::linux) fn take_submission(&self) -> io::Result<Option<[u8; SUBMISSION_SIZE]>> {
        let (mut index, mut entry) = ([0; 4], [0; SUBMISSION_SIZE]);
        self.file.read_exact_at(&mut index, (self.array_offset() + self.get(SQ_HEAD) % self.entries * 4).into())?;
        self.increment(SQ_HEAD);
        let index = u32::from_le_bytes(index);
        if index >= self.entries {
            self.increment(SQ_DROPPED);
            return Ok(None);
        }
        self.file.read_exact_at(&mut entry, self.submissions_offset() + u64::from(index) * SUBMISSION_SIZE as u64)?;
        Ok(Some(entry))
    }

    /// Returns `false` if the queue is full.
    pub(super) fn post(&self, Completion { user_data, result, flags }: Completion) -> bool {
        let entry = [&user_data.to_le_bytes()[..], &result.to_le_bytes(), &flags.to_le_bytes()].concat();
        let offset = COMPLETIONS + self.get(CQ_TAIL) % self.capacity * COMPLETION_SIZE;
        let is_posted = self.completions() < self.capacity && self.file.write_all_at(&entry, offset.into()).is_ok();
        if is_posted {
            self.increment(CQ_TAIL);
        }
        is_posted
    }

    pub(super) fn set_overflow(&self, has_overflow: bool) {
        self.set(SQ_FLAGS, if has_overflow { HAS_OVERFLOW } else { 0 });
    }

    pub(super) fn wants_eventfd(&self) -> bool {
        self.get(CQ_FLAGS) & EVENTFD_DISABLED == 0
    }
}
