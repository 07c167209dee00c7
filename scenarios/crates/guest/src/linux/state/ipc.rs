//! The System V objects of a machine.

use std::collections::BTreeMap;

use crate::model::scheduler::Tid;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::linux) enum Family {
    Memory,
    Semaphores,
    Messages,
}

impl Family {
    /// Returns the setting of the host's kernel that chooses the next id.
    pub(in crate::linux) fn counter(self) -> &'static str {
        ["shm_next_id", "sem_next_id", "msg_next_id"][self as usize]
    }

    /// Returns the size of its status structure, and the offset of each [`Stamp`] in it.
    pub(in crate::linux) fn layout(self) -> (usize, [usize; 3]) {
        match self {
            Family::Memory => (112, [56, 64, 72]),
            Family::Semaphores => (104, [48, 56, 64]),
            Family::Messages => (120, [48, 56, 64]),
        }
    }

    /// Returns its commands `*_STAT` and `*_STAT_ANY`, which take an index and return the id.
    pub(in crate::linux) fn listing_commands(self) -> [i32; 2] {
        match self {
            Family::Memory => [13, 15],
            Family::Semaphores => [18, 20],
            Family::Messages => [11, 13],
        }
    }
}

#[derive(Clone, Copy)]
pub(in crate::linux) enum Stamp {
    /// `shmat`, `semop` or `msgsnd`.
    Used,
    /// `shmdt` or `msgrcv`.
    Released,
    Changed,
}

#[derive(Clone)]
pub(in crate::linux) struct Object {
    /// The user and group of its owner and of its creator.
    pub(in crate::linux) ids: [u32; 4],
    pub(in crate::linux) stamps: [u64; 3],
    pub(in crate::linux) semaphores: u64,
    /// The process that has created a segment, and the last that has attached or detached it. The
    /// host's kernel would name the processes of a restore.
    pub(in crate::linux) processes: [Tid; 2],
}

/// An element of the argument of `semop`.
#[derive(Clone, Copy)]
pub(in crate::linux) struct Operation {
    pub(in crate::linux) index: u16,
    pub(in crate::linux) change: i16,
    pub(in crate::linux) flags: i16,
}

#[derive(Clone, Default)]
pub(in crate::linux) struct Ipc {
    pub(in crate::linux) objects: BTreeMap<(Family, i32), Object>,
    /// The host's ids of the segments that a restore could not give their own.
    pub(in crate::linux) moved: BTreeMap<i32, i32>,
    /// The next id of each family.
    pub(in crate::linux) next_ids: [i32; 3],
    /// The set and the operation at which each thread has last blocked.
    pub(in crate::linux) waits: BTreeMap<Tid, (i32, Operation)>,
}

impl Ipc {
    pub(in crate::linux) fn ids(&self) -> impl Iterator<Item = (Family, i32)> {
        self.objects.keys().copied()
    }

    pub(in crate::linux) fn host_segment(&self, id: i32) -> i32 {
        self.moved.get(&id).copied().unwrap_or(id)
    }

    pub(in crate::linux) fn guest_segment(&self, id: i32) -> i32 {
        self.moved.iter().find(|(_, host)| **host == id).map_or(id, |(guest, _)| *guest)
    }

    pub(in crate::linux) fn has_had_segments(&self) -> bool {
        self.next_ids[Family::Memory as usize] > 0
    }

    pub(in crate::linux) fn forget_thread(&mut self, tid: Tid) {
        self.waits.remove(&tid);
    }
}
