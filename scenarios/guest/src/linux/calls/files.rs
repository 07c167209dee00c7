//! File metadata. Files are real, but the supervisor keeps whatever would vary between runs or
//! hosts: inode numbers, times, owners, extended attributes and the order of directories.

mod accesses;
mod attributes;
mod copy_up;
mod entries;
mod inotify;
mod listing;
mod lookup;
mod open;
mod permissions;
mod privileges;
mod setattr;
mod stat;
mod tracking;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fs::Metadata;
use std::os::unix::fs::MetadataExt;
use std::rc::{Rc, Weak};

use crate::Access;
use crate::linux::call::{Call, Fd};
use crate::linux::identity::Identity;
use crate::linux::kernel::Kernel;
use crate::linux::root::Root;
use crate::model::clock::Clock;
use crate::model::duplicate::duplicate;
use crate::model::file::File;
use crate::model::metadata::{ImageFile, Inode, Inodes, Key, Owner, Timestamp};
use crate::model::scheduler::Tid;

pub(super) use self::listing::Layout;
pub(super) use self::lookup::Target;
pub(super) use self::setattr::TimeFormat;

/// The number of deleted files whose metadata is kept, because a power loss may bring them back.
const KEPT_DELETED: usize = 1 << 14;

/// The file metadata that the supervisor keeps.
#[derive(Default)]
pub(in crate::linux) struct Files {
    /// The inode numbers that guests see.
    numbers: BTreeMap<Key, u64>,
    /// The last number on each of the machine's devices, and under `None` on all others.
    last_numbers: BTreeMap<Option<u64>, u64>,
    /// The machine's devices. This and `started` are set at the first system call.
    devices: Vec<u64>,
    /// The time of the writable files that no guest has created.
    started: Option<Timestamp>,
    inodes: Inodes,
    /// The changed files of the image, with a descriptor for each name.
    pinned: BTreeMap<Key, Vec<Rc<std::fs::File>>>,
    /// The files without a name, oldest first.
    deleted: VecDeque<Key>,
    /// The deleted files whose watches end when they are closed.
    lingering: BTreeSet<Key>,
    /// Whether each of the host's files belongs to the scenario.
    in_scenario: BTreeMap<Key, bool>,
    /// The descriptors of real files, from their first use.
    descriptors: BTreeMap<(Tid, Fd), Rc<tracking::OpenFile>>,
    inotify: Vec<Weak<File>>,
    /// The union of the masks of all watches since there was last no inotify instance.
    watched_events: u32,
    last_cookie: u32,
    listings: listing::Listings,
    /// The accesses to the host's files that have been reported.
    accesses: BTreeSet<Access>,
}

duplicate! {
    Files: deep [descriptors, inotify] clone [numbers, last_numbers, devices, started, inodes, pinned, deleted,
        lingering, in_scenario, watched_events, last_cookie, listings, accesses]
}

fn key(file: &Metadata) -> Key {
    file.key()
}

impl Files {
    /// Takes over the metadata of the volumes' initial files.
    pub(in crate::linux) fn new(root: &mut Root) -> Files {
        let shared = root.shared.as_ref().map(|shared| shared.borrow().root.device);
        Files { inodes: Inodes::new(std::mem::take(&mut root.disk.inodes), shared), ..Files::default() }
    }

    /// Returns the inode number that guests see.
    pub(in crate::linux) fn inode_number(&mut self, file: Key) -> u64 {
        *self.numbers.entry(file).or_insert_with(|| {
            let last = self.last_numbers.entry(self.devices.contains(&file.0).then_some(file.0)).or_insert(1);
            *last += 1;
            *last
        })
    }

    /// Moves the metadata of files that have been recreated from their old inodes to the new ones.
    pub(in crate::linux) fn restore(&mut self, device: u64, inodes: &[(u64, u64)]) {
        for &(old, new) in inodes {
            let (number, inode) = (self.numbers.remove(&(device, old)), self.inodes.remove(&(device, old)));
            self.numbers.extend(number.map(|number| ((device, new), number)));
            self.inodes.of_device(device).extend(inode.map(|inode| ((device, new), inode)));
        }
    }
}

impl Kernel {
    fn file_time(&self) -> Timestamp {
        Timestamp::since_epoch(self.time.read(Clock::Wall))
    }

    /// Returns the owner of the files that no guest has created.
    fn default_owner(&self) -> Owner {
        Owner { user: self.config.user, group: self.config.container.group.unwrap_or(self.config.user) }
    }

    /// Returns the ids with which a thread accesses files.
    fn caller(&self, call: &Call) -> Owner {
        let credentials = self.credentials(call.tid);
        Owner { user: credentials.user.file_system, group: credentials.group.file_system }
    }

    fn is_in_group(&self, call: &Call, group: u32) -> bool {
        self.caller(call).group == group || self.credentials(call.tid).groups.contains(&group)
    }

    fn is_writable_device(&self, device: u64) -> bool {
        self.is_overlay(device)
            || (self.root.devices[1..].contains(&device) && self.root.pseudo_file_system(device).is_none())
    }

    /// Returns whether reads and writes change the times of a file. A `memfd` has no links.
    fn keeps_times(&self, file: &Metadata) -> bool {
        let is_memfd = file.is_file() && file.nlink() == 0 && !self.root.devices.contains(&file.dev());
        is_memfd || self.is_writable_device(file.dev())
    }

    fn file_inode(&mut self, file: Key) -> &mut Inode {
        let (time, owner) = (self.files.started.unwrap_or_else(|| self.file_time()), self.default_owner());
        let original = self.image_file(file).map(ImageFile::inode);
        let provided = || Inode { has_known_owner: false, ..Inode::new(time, owner) };
        self.files.inodes.of_device(file.0).entry(file).or_insert_with(|| original.unwrap_or_else(provided))
    }

    /// Gives each new file the metadata of the old one that it stands for, outside a system call.
    pub(in crate::linux) fn copy_metadata(&mut self, files: &[(Key, Key)]) {
        self.swap_shared_inodes();
        for &(old, new) in files {
            let inode = self.file_inode(old).clone();
            self.files.inodes.insert(new, inode);
            let number = self.files.inode_number(old);
            self.files.numbers.insert(new, number);
        }
        self.swap_shared_inodes();
    }

    /// Returns whether a file is part of a layer, or has been created or used by a guest.
    pub(super) fn has_metadata(&self, file: Key) -> bool {
        self.files.inodes.contains_key(&file) || self.is_from_layer(file)
    }

    /// Takes the metadata of the shared volumes, or gives it back.
    fn swap_shared_inodes(&mut self) {
        if let Some(shared) = &self.root.shared {
            std::mem::swap(&mut self.files.inodes.shared, &mut shared.borrow_mut().inodes);
        }
    }

    /// Notes that a file has no name, and drops the metadata of the oldest such files.
    fn retire(&mut self, file: Key) {
        self.files.pinned.remove(&file);
        self.files.deleted.push_back(file);
        if self.files.deleted.len() < 2 * KEPT_DELETED {
            return;
        }
        let (open, files) = (self.open_inodes(), &mut self.files);
        let (kept, closed): (Vec<_>, _) = files.deleted.drain(..KEPT_DELETED).partition(|file| open.contains(file));
        files.deleted.extend(kept);
        for file in closed {
            files.inodes.remove(&file);
            files.numbers.remove(&file);
        }
    }
}
