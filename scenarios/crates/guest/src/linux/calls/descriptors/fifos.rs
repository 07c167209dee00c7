//! Opens FIFOs. The placeholder is the real FIFO, which is opened without blocking and stays empty.

use std::fs;
use std::os::fd::AsRawFd;
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::rc::{Rc, Weak};

use nix::libc;
use syscalls::Sysno;

use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, Fd, OnSignal, Outcome, Pointer, Reply, fail};
use crate::linux::tracing::identity::Identity;
use crate::model::abi::{EACCES, ENXIO};
use crate::model::file::{File, Kind};
use crate::model::pipe::{Fifo, FifoEnd};
use crate::model::scheduler::Until;

impl Kernel {
    /// Opens the FIFO at a path. `handle` is the supervisor's `O_PATH` descriptor for it.
    pub(in crate::linux) fn open_fifo(
        &mut self,
        call: &mut Call,
        (directory, path): (Fd, Pointer),
        flags: i32,
        handle: &fs::File,
    ) -> Reply {
        let metadata = handle.metadata()?;
        if !self.root.devices.contains(&metadata.dev()) {
            return fail(EACCES); // A read-only mount does not protect the host's FIFOs.
        }
        let (mode, nonblocking) = (flags & libc::O_ACCMODE, flags & libc::O_NONBLOCK != 0);
        let (reads, writes) = (mode != libc::O_WRONLY, mode != libc::O_RDONLY);
        // The host's kernel refuses a nonblocking writer unless there is a reader.
        let own_path = format!("/proc/self/fd/{}", handle.as_raw_fd());
        let _reader = (!reads).then(|| fs::File::options().read(true).custom_flags(libc::O_NONBLOCK).open(own_path));
        let fd = self.execute(call, Sysno::openat, &[directory as u64, path, (flags | libc::O_NONBLOCK) as u64])?;

        let (fifos, inode) = (&mut self.descriptors.fifos, (metadata.dev(), metadata.id()));
        fifos.retain(|_, fifo| fifo.strong_count() > 0);
        let fifo = fifos.get(&inode).and_then(Weak::upgrade).unwrap_or_else(Fifo::new);
        fifos.insert(inode, Rc::downgrade(&fifo));
        if nonblocking && !reads && !fifo.has_reader() {
            return self.execute(call, Sysno::close, &[fd as u64]).and(fail(ENXIO));
        }
        self.scheduler.notify();
        self.await_peer(call, fd as Fd, File::new(Kind::Device(Box::new(fifo.open(reads, writes))), nonblocking))
    }

    /// Completes an `open` once the other side of the FIFO has been opened.
    pub(super) fn await_peer(&mut self, call: &mut Call, fd: Fd, file: Rc<File>) -> Reply {
        if file.nonblocking.get() || file.device().is_some_and(FifoEnd::has_met_peer) {
            return self.install(call, fd.into(), file);
        } else if self.has_signal(call.tid, Some(call))? {
            self.execute(call, Sysno::close, &[fd as u64])?; // The signal is about to end the call.
        } else {
            call.held.push((fd, file));
        }
        Ok(Outcome::Block(Until::Notified, OnSignal::Restart))
    }
}
