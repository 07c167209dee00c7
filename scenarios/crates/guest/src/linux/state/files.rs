//! The metadata, descriptors and listings of real files.

use std::cell::{Cell, OnceCell, RefCell};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fs::Metadata;
use std::path::Path;
use std::rc::{Rc, Weak};

use nix::libc;
use nix::unistd::Pid;

use super::call::Fd;
use crate::Access;
use crate::linux::sandbox::root::Root;
use crate::linux::tracing::identity::Identity;
use crate::model::abi::when;
use crate::model::duplicate::duplicate;
use crate::model::file::File;
use crate::model::inotify::{EXCL_UNLINK, Inotify};
use crate::model::metadata::{Inodes, Key, Timestamp};
use crate::model::scheduler::Tid;

/// The number of deleted files whose metadata is kept, because a power loss may bring them back.
pub(in crate::linux) const KEPT_DELETED: usize = 1 << 14;

/// The file metadata that the supervisor keeps.
#[derive(Default)]
pub(in crate::linux) struct Files {
    /// The inode numbers that guests see.
    pub(in crate::linux) numbers: BTreeMap<Key, u64>,
    /// The last number on each of the machine's devices, and under `None` on all others.
    last_numbers: BTreeMap<Option<u64>, u64>,
    /// The machine's devices. This and `started` are set at the first system call.
    pub(in crate::linux) devices: Vec<u64>,
    /// The time of the writable files that no guest has created.
    pub(in crate::linux) started: Option<Timestamp>,
    pub(in crate::linux) inodes: Inodes,
    /// The changed files of the image, with a descriptor for each name.
    pub(in crate::linux) pinned: BTreeMap<Key, Vec<Rc<std::fs::File>>>,
    /// The files without a name, oldest first.
    pub(in crate::linux) deleted: VecDeque<Key>,
    /// The deleted files whose watches end when they are closed.
    pub(in crate::linux) lingering: BTreeSet<Key>,
    /// Whether each of the host's files belongs to the scenario.
    pub(in crate::linux) in_scenario: BTreeMap<Key, bool>,
    /// The descriptors of real files, from their first use.
    pub(in crate::linux) descriptors: BTreeMap<(Tid, Fd), Rc<OpenFile>>,
    pub(in crate::linux) inotify: Vec<Weak<File>>,
    /// The union of the masks of all watches since there was last no inotify instance.
    pub(in crate::linux) watched_events: u32,
    pub(in crate::linux) last_cookie: u32,
    pub(in crate::linux) listings: Listings,
    /// The accesses to the host's files that have been reported.
    pub(in crate::linux) accesses: BTreeSet<Access>,
}

duplicate! {
    Files: deep [descriptors, inotify] clone [numbers, last_numbers, devices, started, inodes, pinned, deleted,
        lingering, in_scenario, watched_events, last_cookie, listings, accesses]
}

pub(in crate::linux) fn key(file: &Metadata) -> Key {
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

    fn descriptors_of(&self, process: Tid) -> Vec<(Fd, Rc<OpenFile>)> {
        let descriptors = self.descriptors.range((process, 0)..=(process, Fd::MAX));
        descriptors.map(|(&(_, fd), file)| (fd, Rc::clone(file))).collect()
    }

    pub(in crate::linux) fn fork(&mut self, parent: Tid, child: Tid) {
        self.descriptors.extend(self.descriptors_of(parent).into_iter().map(|(fd, file)| ((child, fd), file)));
    }

    pub(in crate::linux) fn exit(&mut self, process: Tid) {
        self.close_unless(process, |_| false);
    }

    /// Drops the descriptors that the host's kernel has closed.
    pub(in crate::linux) fn forget_closed(&mut self, process: Tid, host: Pid) {
        self.close_unless(process, |fd| Path::new(&format!("/proc/{host}/fd/{fd}")).is_symlink());
    }

    fn close_unless(&mut self, process: Tid, is_open: impl Fn(Fd) -> bool) {
        let fds: Vec<Fd> = self.descriptors_of(process).into_iter().map(|(fd, _)| fd).collect();
        fds.into_iter().filter(|&fd| !is_open(fd)).for_each(|fd| self.close(process, fd));
    }

    pub(in crate::linux) fn close(&mut self, process: Tid, fd: Fd) {
        let Some(file) = self.descriptors.remove(&(process, fd)).and_then(Rc::into_inner) else { return };
        if file.is_writable || file.is_readable {
            self.report(&file, if file.is_writable { libc::IN_CLOSE_WRITE } else { libc::IN_CLOSE_NOWRITE });
        }
        if self.lingering.contains(&file.key) && self.descriptors.values().all(|other| other.key != file.key) {
            self.lingering.remove(&file.key);
            self.notify(file.key, libc::IN_DELETE_SELF, 0, b"");
        }
    }

    pub(in crate::linux) fn report(&self, file: &OpenFile, event: u32) {
        let mask = event | when(file.is_directory, libc::IN_ISDIR) | when(file.is_unlinked.get(), EXCL_UNLINK);
        let place = file.place.get().and_then(Option::as_ref).map(RefCell::borrow);
        self.notify_both(file.key, place.as_deref(), mask);
    }

    /// Updates the descriptions that were opened through an entry, after its rename or deletion.
    pub(in crate::linux) fn move_descriptors(&self, file: Key, from: &Place, to: Option<&Place>) {
        for open in self.descriptors.values().filter(|open| open.key == file) {
            match (open.place.get().and_then(Option::as_ref).filter(|place| *place.borrow() == *from), to) {
                (Some(place), Some(to)) => *place.borrow_mut() = to.clone(),
                (Some(_), None) => open.is_unlinked.set(true),
                (None, _) => {}
            }
        }
    }

    /// Returns whether a watch may want one of these events. If not, no name needs to be looked up.
    pub(in crate::linux) fn wants(&self, events: u32) -> bool {
        self.watched_events & events != 0 && self.instances().next().is_some()
    }

    fn instances(&self) -> impl Iterator<Item = Rc<File>> {
        self.inotify.iter().filter_map(Weak::upgrade)
    }

    pub(in crate::linux) fn is_watched(&self, file: Key) -> bool {
        self.instances().any(|instance| instance.device::<Inotify>().is_some_and(|inotify| inotify.watches(file)))
    }

    pub(in crate::linux) fn notify(&self, file: Key, mask: u32, cookie: u32, name: &[u8]) {
        for instance in self.instances() {
            instance.device::<Inotify>().into_iter().for_each(|inotify| inotify.notify(file, mask, cookie, name));
        }
    }

    /// Reports an event to the watches of a file's directory, and then to its own.
    pub(in crate::linux) fn notify_both(&self, file: Key, place: Option<&Place>, mask: u32) {
        if let Some(place) = place {
            self.notify(place.directory, mask, 0, &place.name);
        }
        self.notify(file, mask, 0, b"");
    }
}

/// An open file description.
pub(in crate::linux) struct OpenFile {
    pub(in crate::linux) key: Key,
    pub(in crate::linux) is_directory: bool,
    pub(in crate::linux) is_readable: bool,
    pub(in crate::linux) is_writable: bool,
    pub(in crate::linux) keeps_times: bool,
    pub(in crate::linux) no_atime: Cell<bool>,
    pub(in crate::linux) is_unlinked: Cell<bool>,
    /// It is looked up for the first event, and then follows renames.
    pub(in crate::linux) place: OnceCell<Option<RefCell<Place>>>,
}

duplicate! {
    OpenFile: deep [] clone [key, is_directory, is_readable, is_writable, keeps_times, no_atime, is_unlinked, place]
}

/// The names in a directory, sorted by their positions.
pub(in crate::linux) type Listing = Rc<[(u32, Vec<u8>)]>;

#[derive(Clone, Default)]
pub(in crate::linux) struct Listings {
    /// The salt of the hash on the machine's file systems. Like ext4's, it survives a reboot.
    pub(in crate::linux) salt: Option<u64>,
    pub(in crate::linux) recent: VecDeque<(Key, Listing)>,
}

/// The directory entry through which a file was opened.
#[derive(Clone, PartialEq, Eq)]
pub(in crate::linux) struct Place {
    pub(in crate::linux) directory: Key,
    pub(in crate::linux) name: Vec<u8>,
}
