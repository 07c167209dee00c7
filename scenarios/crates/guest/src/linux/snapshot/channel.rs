//! Passes descriptors from the supervisor to the forks of a frozen process.

use std::fs::File;
use std::os::fd::{AsRawFd, OwnedFd};

use nix::libc;
use nix::sys::socket::{ControlMessage, MsgFlags, sendmsg};
use syscalls::Sysno;

use crate::Error;
use crate::linux::tracing::memory::to_bytes;
use crate::linux::tracing::sys;
use crate::linux::x86_64::remote::Remote;

/// Gives a process the reopened description with this index, and returns its descriptor.
pub(super) type Receive<'a> = &'a dyn Fn(usize) -> Result<u64, Error>;

pub(super) struct Channel {
    sender: OwnedFd,
    receiver: u64,
}

impl Channel {
    /// The receiving descriptor is at least `lowest`.
    pub(super) fn new(frozen: Remote, lowest: u64) -> Result<Channel, Error> {
        frozen.call(Sysno::socketpair, &[libc::AF_UNIX as u64, libc::SOCK_DGRAM as u64, 0, frozen.scratch()])?;
        let [pair] = frozen.get()?;
        let ends = [pair & u64::from(u32::MAX), pair >> 32];
        let sender = sys::copy_descriptor(frozen.tid, ends[0] as i32)?;
        let receiver = frozen.call(Sysno::fcntl, &[ends[1], libc::F_DUPFD as u64, lowest])?;
        ends.into_iter().try_for_each(|end| frozen.call(Sysno::close, &[end]).map(drop))?;
        Ok(Channel { sender, receiver })
    }

    /// Returns the new descriptor, which is the lowest free one.
    pub(super) fn pass(&self, file: &File, to: Remote) -> Result<u64, Error> {
        let fds = [file.as_raw_fd()];
        sendmsg::<()>(self.sender.as_raw_fd(), &[], &[ControlMessage::ScmRights(&fds)], MsgFlags::MSG_DONTWAIT, None)?;
        // A `msghdr` of seven words, followed by room for one control message.
        let header = to.put(&to_bytes(&[0, 0, 0, 0, to.scratch() + 56, 24, 0, 0, 0, u64::MAX]))?;
        to.call(Sysno::recvmsg, &[self.receiver, header, libc::MSG_DONTWAIT as u64])?;
        let [.., fd] = to.get::<10>()?;
        Ok(fd & u64::from(u32::MAX))
    }

    pub(super) fn close(&self, process: Remote) -> Result<(), Error> {
        process.call(Sysno::close, &[self.receiver]).map(drop)
    }
}
