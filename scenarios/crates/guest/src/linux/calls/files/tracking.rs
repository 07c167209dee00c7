//! Follows the descriptors of real files, to update times and to report inotify events.
//!
//! A descriptor is looked up once, so that further reads and writes need no call to the host.

use std::cell::{Cell, OnceCell, RefCell};
use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::rc::Rc;

use nix::libc::{self, IN_ACCESS, IN_CLOSE, IN_MODIFY};
use syscalls::Sysno;

use super::lookup::{Handle, host_link};
use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, Failure, Fd, Outcome, Reply};
use crate::linux::state::files::{OpenFile, key};
use crate::model::metadata::Key;
use crate::model::scheduler::Tid;

type Handler = fn(&mut Kernel, &mut Call) -> Reply;

impl Kernel {
    /// Runs the handler of a call, and records its effect on the files of its descriptors.
    pub(in crate::linux::calls) fn track_files(&mut self, call: &mut Call, handler: Handler) -> Reply {
        self.swap_shared_inodes();
        let reply = self.track_call(call, handler);
        self.swap_shared_inodes();
        reply
    }

    fn track_call(&mut self, call: &mut Call, handler: Handler) -> Reply {
        use Sysno::*;
        if self.files.started.is_none() {
            (self.files.started, self.files.devices) = (Some(self.file_time()), self.root.devices.clone());
        }
        let [first, second, third, ..] = call.args.map(|argument| argument as i32);
        match call.number {
            read | readv | pread64 | preadv | preadv2 if call.args[2] > 0 => {
                self.track_transfer(call, handler, &[(first, IN_ACCESS)])
            }
            write | writev | pwrite64 | pwritev | pwritev2 if call.args[2] > 0 => {
                self.track_transfer(call, handler, &[(first, IN_MODIFY)])
            }
            sendfile => self.track_transfer(call, handler, &[(second, IN_ACCESS), (first, IN_MODIFY)]),
            splice | copy_file_range => self.track_transfer(call, handler, &[(first, IN_ACCESS), (third, IN_MODIFY)]),
            dup | dup2 | dup3 => self.track_duplicate(call, handler, first),
            fcntl if matches!(second, libc::F_DUPFD | libc::F_DUPFD_CLOEXEC) => {
                self.track_duplicate(call, handler, first)
            }
            close => {
                if self.files.wants(IN_CLOSE) {
                    self.tracked_file(call, first);
                }
                self.files.close(call.process, first);
                handler(self, call)
            }
            _ => handler(self, call),
        }
    }

    fn track_transfer(&mut self, call: &mut Call, handler: Handler, uses: &[(Fd, u32)]) -> Reply {
        let mut outcome = handler(self, call)?;
        for &(fd, event) in uses {
            let Some(file) = self.tracked_file(call, fd) else { continue };
            // Only an event justifies the stop that it takes to learn the result.
            if self.files.wants(event) {
                outcome = self.complete_on_host(call, outcome)?;
            }
            match outcome {
                Outcome::Pass | Outcome::Return(1..) => self.record_use(&file, event),
                // Its data is visible while it waits for the disk.
                Outcome::Block(..) if call.sync.is_some() && !call.retried => self.update_times(&file, event),
                Outcome::Return(0) if event == IN_ACCESS => self.update_times(&file, event),
                _ => {}
            }
        }
        Ok(outcome)
    }

    fn track_duplicate(&mut self, call: &mut Call, handler: Handler, original: Fd) -> Reply {
        let outcome = handler(self, call)?;
        let outcome = self.complete_on_host(call, outcome)?;
        if let Outcome::Return(copy @ 0..) = outcome {
            let file = self.tracked_file(call, original);
            self.files.close(call.process, copy as Fd);
            self.files.descriptors.extend(file.map(|file| ((call.process, copy as Fd), file)));
        }
        Ok(outcome)
    }

    /// Executes a call now if its handler has left it to the host, so that its result is known.
    pub(super) fn complete_on_host(&mut self, call: &Call, outcome: Outcome) -> Result<Outcome, Failure> {
        if matches!(outcome, Outcome::Pass) { self.forward(call).map(Outcome::Return) } else { Ok(outcome) }
    }

    /// Returns the description of a descriptor, unless that is simulated or closed.
    fn tracked_file(&mut self, call: &Call, fd: Fd) -> Option<Rc<OpenFile>> {
        let file = match self.files.descriptors.get(&(call.process, fd)) {
            Some(file) => Rc::clone(file),
            None if fd < 0 || self.file(call, fd).is_some() => return None,
            None => self.start_tracking(call.process, fd, &host_link(call, fd))?,
        };
        if self.files.wants(libc::IN_ALL_EVENTS) {
            file.place.get_or_init(|| {
                let handle = Handle::of(call, fd).ok()?;
                file.is_unlinked.set(handle.metadata.nlink() == 0);
                self.place_of(&handle).map(RefCell::new)
            });
        }
        Some(file)
    }

    fn start_tracking(&mut self, process: Tid, fd: Fd, link: &Path) -> Option<Rc<OpenFile>> {
        // The permissions of the link show the access mode.
        let (metadata, access) = (fs::metadata(link).ok()?, fs::symlink_metadata(link).ok()?.mode());
        let file = OpenFile {
            key: key(&metadata),
            is_directory: metadata.is_dir(),
            is_readable: access & libc::S_IRUSR != 0,
            is_writable: access & libc::S_IWUSR != 0,
            keeps_times: self.keeps_times(&metadata),
            no_atime: Cell::new(false),
            is_unlinked: Cell::new(false),
            place: OnceCell::new(),
        };
        Some(Rc::clone(self.files.descriptors.entry((process, fd)).or_insert_with(|| Rc::new(file))))
    }

    /// Looks up all descriptors of the machine, and returns their files.
    pub(super) fn open_inodes(&mut self) -> BTreeSet<Key> {
        for (pid, host) in self.processes.iter().map(|(pid, process)| (*pid, process.host)).collect::<Vec<_>>() {
            for entry in fs::read_dir(format!("/proc/{host}/fd")).into_iter().flatten().flatten() {
                let fd = entry.file_name().to_string_lossy().parse().ok();
                if let Some(fd) = fd.filter(|fd| !self.processes[&pid].files.contains_key(fd)) {
                    self.start_tracking(pid, fd, &entry.path());
                }
            }
        }
        self.files.descriptors.values().map(|file| file.key).collect()
    }

    fn update_times(&mut self, file: &OpenFile, event: u32) {
        let now = self.file_time();
        match event {
            _ if !file.keeps_times => {}
            IN_MODIFY if file.is_writable => self.file_inode(file.key).times.modify(now),
            IN_ACCESS if file.is_readable && !file.no_atime.get() => self.file_inode(file.key).times.access(now),
            _ => {}
        }
    }

    fn record_use(&mut self, file: &OpenFile, event: u32) {
        self.update_times(file, event);
        self.files.report(file, event);
    }

    /// Records an inotify event on a descriptor, with its effect on times. Returns the file.
    pub(super) fn note_use(&mut self, call: &Call, fd: Fd, event: u32) -> Option<Key> {
        let file = self.tracked_file(call, fd)?;
        self.record_use(&file, event);
        Some(file.key)
    }

    /// Records a write that [`Kernel::track_files`] cannot see in the arguments of a call.
    pub(in crate::linux::calls) fn note_write(&mut self, call: &Call, fd: Fd) {
        self.note_use(call, fd, IN_MODIFY);
    }

    pub(super) fn note_open(&mut self, call: &Call, fd: Fd, flags: i32) {
        if let Some(file) = self.tracked_file(call, fd) {
            file.no_atime.set(flags & libc::O_NOATIME != 0);
            self.files.report(&file, libc::IN_OPEN);
        }
    }
}
