//! The inotify calls, and the delivery of events.

use std::os::unix::fs::MetadataExt;
use std::rc::Rc;

use nix::libc;
use syscalls::Sysno;

use super::lookup::{Handle, Target};
use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, Failure, Fd, OK, Outcome, Pointer, Reply, fail};
use crate::model::abi::{EACCES, EINVAL, EMFILE, ENOTDIR, when};
use crate::model::file::{File, Kind};
use crate::model::inotify::{Inotify, MASK_ADD, MASK_CREATE, MAX_INSTANCES, VALID_BITS};

impl Kernel {
    pub(super) fn notify_watches(&self, file: &Handle, event: u32) {
        if self.files.wants(event) {
            let mask = event | when(file.metadata.is_dir(), libc::IN_ISDIR);
            self.files.notify_both(file.key(), self.place_of(file).as_ref(), mask);
        }
    }

    pub(in crate::linux::calls) fn inotify_init(&mut self, call: &Call, flags: i32) -> Reply {
        self.files.inotify.retain(|instance| instance.strong_count() > 0);
        if flags & !(libc::IN_CLOEXEC | libc::IN_NONBLOCK) != 0 {
            return fail(EINVAL);
        } else if self.files.inotify.len() >= MAX_INSTANCES {
            return fail(EMFILE);
        } else if self.files.inotify.is_empty() {
            self.files.watched_events = 0;
        }
        // A real instance as the placeholder would count towards the host's limit.
        let fd = self.execute(call, Sysno::eventfd2, &[0, flags as u64])?;
        let file = File::new(Kind::Device(Box::<Inotify>::default()), flags & libc::IN_NONBLOCK != 0);
        self.files.inotify.push(Rc::downgrade(&file));
        self.install(call, fd, file)
    }

    fn inotify_file(&self, call: &Call, fd: Fd) -> Result<Rc<File>, Failure> {
        self.check_open(call, fd)?;
        Ok(self.file(call, fd).ok_or(EINVAL)?)
    }

    pub(in crate::linux::calls) fn add_watch(&mut self, call: &Call, fd: Fd, path: Pointer, mask: u32) -> Reply {
        if mask == 0 || mask & !VALID_BITS != 0 || (mask & MASK_ADD != 0 && mask & MASK_CREATE != 0) {
            return fail(EINVAL);
        }
        let instance = self.inotify_file(call, fd)?;
        let inotify = instance.device::<Inotify>().ok_or(EINVAL)?;
        let target = if mask & libc::IN_DONT_FOLLOW == 0 { Target::path(path) } else { Target::link(path) };
        let file = self.find_target(call, target)?;
        if mask & libc::IN_ONLYDIR != 0 && !file.metadata.is_dir() {
            return fail(ENOTDIR);
        } else if file.metadata.mode() & libc::S_IRUSR == 0 && self.caller(call).user != 0 {
            return fail(EACCES);
        }
        let id = inotify.add_watch(file.key(), mask)?;
        self.files.watched_events |= mask;
        Ok(Outcome::Return(id.into()))
    }

    pub(in crate::linux::calls) fn remove_watch(&mut self, call: &Call, fd: Fd, id: i32) -> Reply {
        self.inotify_file(call, fd)?.device::<Inotify>().ok_or(EINVAL)?.remove_watch(id)?;
        OK
    }
}
