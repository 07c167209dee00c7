//! File metadata. Files are real, but the supervisor keeps whatever would vary between runs or
//! hosts: inode numbers, times, owners, extended attributes and the order of directories.

mod accesses;
mod attributes;
mod copy_up;
mod entries;
mod host_status;
mod inotify;
mod listing;
mod lookup;
mod old_overlays;
mod open;
mod permissions;
mod privileges;
mod setattr;
mod stat;
mod tracking;

use std::fs::Metadata;
use std::os::unix::fs::MetadataExt;

pub(super) use self::listing::Layout;
pub(super) use self::lookup::Target;
pub(super) use self::setattr::TimeFormat;
use crate::linux::kernel::Kernel;
use crate::linux::state::call::Call;
use crate::linux::state::files::KEPT_DELETED;
use crate::model::clock::Clock;
use crate::model::metadata::{ImageFile, Inode, Key, Owner, Timestamp};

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
        let provided = || match self.sandbox.is_etc_mount(&self.config, file) {
            true => Inode::new(time, Owner { user: 0, group: 0 }),
            false => Inode { has_known_owner: false, ..Inode::new(time, owner) },
        };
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
