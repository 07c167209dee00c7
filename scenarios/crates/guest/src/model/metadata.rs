//! The metadata of a file that the host cannot store: simulated times, owners and attributes.

use std::collections::BTreeMap;

use super::abi::{ENOSPC, Nanos, Result, SECOND};

/// The host's device and inode number of a file. Guests never see it, or its order.
pub(crate) type Key = (u64, u64);

/// The time of read-only files, except for installed ones: caches are validated against theirs.
pub(crate) const FIXED_TIME: Timestamp = Timestamp { seconds: 1_700_000_000, nanos: 0 };

const DAY: i64 = 24 * 60 * 60;

/// ext4 stores the attributes of a file in one block, less its header and terminator.
const ATTRIBUTE_SPACE: usize = 4096 - 36;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Timestamp {
    pub(crate) seconds: i64,
    pub(crate) nanos: u64,
}

impl Timestamp {
    /// Clamps a time to the range of ext4, from 1901 to 2446.
    pub(crate) fn new(seconds: i64, nanos: u64) -> Timestamp {
        let (min, max) = (-(1 << 31), (1 << 34) - (1 << 31) - 1);
        Timestamp { seconds: seconds.clamp(min, max), nanos: if min < seconds && seconds < max { nanos } else { 0 } }
    }

    pub(crate) fn since_epoch(time: Nanos) -> Timestamp {
        Timestamp::new((time / SECOND) as i64, time % SECOND)
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Times {
    pub(crate) accessed: Timestamp,
    pub(crate) modified: Timestamp,
    pub(crate) changed: Timestamp,
    pub(crate) created: Timestamp,
}

impl Times {
    pub(crate) fn all(time: Timestamp) -> Times {
        Times { accessed: time, modified: time, changed: time, created: time }
    }

    /// Records a read, by the rules of `relatime`.
    pub(crate) fn access(&mut self, now: Timestamp) {
        if self.accessed <= self.modified.max(self.changed) || now.seconds - self.accessed.seconds >= DAY {
            self.accessed = now;
        }
    }

    pub(crate) fn modify(&mut self, now: Timestamp) {
        (self.modified, self.changed) = (now, now);
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Owner {
    pub(crate) user: u32,
    pub(crate) group: u32,
}

/// Returns a mode with the permissions that give the owner full access.
pub(crate) fn accessible_mode(mode: u32, is_directory: bool) -> u32 {
    mode | if is_directory { 0o700 } else { 0o600 }
}

/// Returns the permissions that guests see for a file of the scenario. A checkout preserves only
/// whether a file is executable. Servers check that their keys are private, so that is kept too.
pub fn checkout_mode(mode: u32) -> u32 {
    let mask = if mode & 0o077 == 0 { 0o700 } else { 0o777 };
    mask & if mode & 0o100 == 0 { 0o644 } else { 0o755 }
}

/// The metadata of a file in an image.
pub(crate) struct ImageFile {
    pub(crate) owner: Owner,
    /// As [`Inode::mode`].
    pub(crate) mode: Option<u32>,
    pub(crate) modified: Timestamp,
    /// The number of its names in this image. The host also counts those in other images.
    pub(crate) links: u64,
}

impl ImageFile {
    pub(crate) fn inode(&self) -> Inode {
        Inode { mode: self.mode, ..Inode::new(self.modified, self.owner) }
    }
}

/// The metadata of a machine's files.
#[derive(Clone, Default)]
pub(crate) struct Inodes {
    own: BTreeMap<Key, Inode>,
    /// That of the shared volumes, which a machine holds only during a system call.
    pub(crate) shared: BTreeMap<Key, Inode>,
    shared_device: Option<u64>,
}

impl Inodes {
    pub(crate) fn new(own: BTreeMap<Key, Inode>, shared_device: Option<u64>) -> Inodes {
        Inodes { own, shared: BTreeMap::new(), shared_device }
    }

    pub(crate) fn is_shared(&self, device: u64) -> bool {
        self.shared_device == Some(device)
    }

    pub(crate) fn of_device(&mut self, device: u64) -> &mut BTreeMap<Key, Inode> {
        if self.is_shared(device) { &mut self.shared } else { &mut self.own }
    }

    pub(crate) fn get(&self, file: &Key) -> Option<&Inode> {
        self.own.get(file).or_else(|| self.shared.get(file))
    }

    pub(crate) fn contains_key(&self, file: &Key) -> bool {
        self.get(file).is_some()
    }

    pub(crate) fn insert(&mut self, file: Key, inode: Inode) {
        self.of_device(file.0).insert(file, inode);
    }

    pub(crate) fn remove(&mut self, file: &Key) -> Option<Inode> {
        self.of_device(file.0).remove(file)
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Inode {
    pub(crate) times: Times,
    pub(crate) owner: Owner,
    /// Whether the owner comes from an image or a guest. Otherwise every user acts as the owner.
    pub(crate) has_known_owner: bool,
    /// The permissions that guests see, if the real file has others.
    pub(crate) mode: Option<u32>,
    pub(crate) attributes: BTreeMap<Vec<u8>, Vec<u8>>,
    /// An estimate of the bytes that `fallocate` has reserved. They are holes in the real file.
    pub(crate) reserved: u64,
}

impl Inode {
    pub(crate) fn new(created: Timestamp, owner: Owner) -> Inode {
        Inode {
            times: Times::all(created),
            owner,
            has_known_owner: true,
            mode: None,
            attributes: BTreeMap::new(),
            reserved: 0,
        }
    }

    /// Sets an extended attribute if it fits, and returns its previous value.
    pub(crate) fn set_attribute(&mut self, name: &[u8], value: Vec<u8>) -> Result<Option<Vec<u8>>> {
        // An entry has 16 bytes, and does not store the prefix `user.`.
        let size = |name: &[u8], value: &[u8]| (11 + name.len()).next_multiple_of(4) + value.len().next_multiple_of(4);
        let others = self.attributes.iter().filter(|(other, _)| *other != name);
        if others.map(|(name, value)| size(name, value)).sum::<usize>() + size(name, &value) > ATTRIBUTE_SPACE {
            return Err(ENOSPC);
        }
        Ok(self.attributes.insert(name.to_vec(), value))
    }

    /// Records a reservation. The total is exact if each one starts at 0 or follows the last.
    pub(crate) fn reserve(&mut self, offset: u64, len: u64) {
        self.reserved = self.reserved.max(self.reserved.min(offset).saturating_add(len));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_read_updates_the_access_time_after_a_change_or_a_day() {
        let at = |seconds| Timestamp::new(seconds, 0);
        let mut times = Times::all(at(0));
        for (now, expected) in [(1, 1), (2, 1), (DAY, 1), (DAY + 1, DAY + 1)] {
            times.access(at(now));
            assert_eq!(times.accessed, at(expected));
        }
        times.modify(at(DAY + 2));
        times.access(at(DAY + 3));
        assert_eq!(times.accessed, at(DAY + 3));
    }

    #[test]
    fn the_attributes_of_a_file_share_one_block() {
        let mut inode = Inode::new(Timestamp::new(0, 0), Owner { user: 0, group: 0 });
        assert_eq!(inode.set_attribute(b"user.a", vec![1; 3000]), Ok(None));
        assert_eq!(inode.set_attribute(b"user.b", vec![2; 3000]), Err(ENOSPC));
        assert_eq!(inode.set_attribute(b"user.a", vec![3; 4000]), Ok(Some(vec![1; 3000])));
    }
}
