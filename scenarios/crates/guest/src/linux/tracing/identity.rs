//! The numbers by which the supervisor knows files.
//!
//! A file's id is its inode number on the host. A deleted inode cannot be linked again, so a
//! restore creates a new one, which takes over the id.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fs::Metadata;
use std::os::unix::fs::MetadataExt;

thread_local! {
    /// The ids of recreated files, by device and inode. A machine stays on its thread.
    static INHERITED: RefCell<BTreeMap<(u64, u64), u64>> = const { RefCell::new(BTreeMap::new()) };
}

pub(in crate::linux) fn file_id(device: u64, inode: u64) -> u64 {
    INHERITED.with_borrow(|ids| ids.get(&(device, inode)).copied().unwrap_or(inode))
}

pub(in crate::linux) trait Identity {
    fn id(&self) -> u64;

    /// Returns the device and the id.
    fn key(&self) -> (u64, u64);
}

impl Identity for Metadata {
    fn id(&self) -> u64 {
        file_id(self.dev(), self.ino())
    }

    fn key(&self) -> (u64, u64) {
        (self.dev(), self.id())
    }
}

pub(in crate::linux) fn assign(file: &Metadata, id: u64) {
    INHERITED.with_borrow_mut(|ids| ids.insert((file.dev(), file.ino()), id));
}

/// Forgets the files of devices whose numbers the host will reuse.
pub(in crate::linux) fn forget(devices: &[u64]) {
    // This fails only while the thread ends.
    let _ = INHERITED.try_with(|ids| ids.borrow_mut().retain(|(device, _), _| !devices.contains(device)));
}
