//! Passes descriptors between processes: `SCM_RIGHTS`.
//!
//! While a descriptor is in flight, the supervisor holds its real file or its placeholder. To
//! deliver it, the supervisor sends that to the placeholder of the receiving socket, and the guest
//! receives it there. The host's kernel thereby numbers it and applies the limit on open files.

use std::os::fd::{AsRawFd, OwnedFd};
use std::rc::{Rc, Weak};

use nix::libc;
use nix::sys::socket::{self, ControlMessage, MsgFlags, UnixAddr};
use syscalls::Sysno;

use super::control::HEADER_LEN;
use crate::Error;
use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, Failure, Fd};
use crate::linux::state::sockets::{Bundle, InFlight};
use crate::linux::tracing::memory::{i32_at, to_bytes};
use crate::linux::tracing::sys;
use crate::linux::x86_64::vdso::SCRATCH_ADDRESS;
use crate::model::abi::{EBADF, EINVAL, ETOOMANYREFS};
use crate::model::socket::message::Rights;

const MAX_PER_MESSAGE: usize = 253;

/// The limit for a machine. Each descriptor in flight takes one of the supervisor's.
const MAX_IN_FLIGHT: usize = 512;

/// Makes a placeholder send descriptors to itself. Its name is in the machine's network namespace.
fn send_to_itself(placeholder: &OwnedFd, fds: &[Fd]) -> nix::Result<usize> {
    let placeholder = placeholder.as_raw_fd();
    socket::bind(placeholder, &UnixAddr::new_unnamed())?; // A second autobind has no effect.
    let name: UnixAddr = socket::getsockname(placeholder)?;
    socket::sendmsg(placeholder, &[], &[ControlMessage::ScmRights(fds)], MsgFlags::MSG_DONTWAIT, Some(&name))
}

fn cannot_pass(errno: nix::Error) -> Failure {
    Error(format!("the host cannot pass a descriptor between processes: {}", errno.desc())).into()
}

impl Kernel {
    pub(super) fn take_rights(&mut self, call: &Call, fds: &[Fd]) -> Result<Rights, Failure> {
        let InFlight(bundles) = &mut self.sockets.in_flight;
        bundles.retain(|bundle| bundle.strong_count() > 0);
        let in_flight: usize = bundles.iter().filter_map(Weak::upgrade).map(|bundle| bundle.borrow().len()).sum();
        if fds.len() > MAX_PER_MESSAGE {
            return Err(EINVAL.into());
        } else if in_flight + fds.len() > MAX_IN_FLIGHT {
            return Err(ETOOMANYREFS.into());
        }
        let take = |&fd| Ok((self.passed_descriptor(call, fd)?, self.processes[&call.process].files.get(&fd).cloned()));
        let bundle = Rc::new(Bundle::new(fds.iter().map(take).collect::<Result<_, Failure>>()?));
        self.sockets.in_flight.0.push(Rc::downgrade(&bundle));
        Ok(bundle)
    }

    fn passed_descriptor(&self, call: &Call, fd: Fd) -> Result<OwnedFd, Failure> {
        let process = &self.processes[&call.process];
        if process.leader_exited {
            return Err(Failure::Unsupported(" with descriptors after the first thread has exited"));
        }
        let failure = |errno| if errno == nix::Error::EBADF { EBADF.into() } else { cannot_pass(errno) };
        sys::copy_descriptor(process.host, fd).map_err(failure)
    }

    /// Installs up to `max` descriptors. Returns their encoded numbers, and whether those are all.
    pub(super) fn deliver_rights(
        &mut self,
        call: &Call,
        rights: &Rights,
        max: usize,
        flags: i32,
    ) -> Result<(Vec<u8>, bool), Failure> {
        // A simulated file depends on the clock, the disk and the IP stack of its machine.
        if !self.sockets.in_flight.0.iter().any(|own| std::ptr::addr_eq(own.as_ptr(), Rc::as_ptr(rights))) {
            return Err(Failure::Unsupported(" with descriptors from another machine"));
        }
        let bundle = rights.downcast_ref::<Bundle>().ok_or(EINVAL)?.borrow();
        // Any socket's placeholder will do. The call's own descriptor may have been closed.
        let carrier = self.processes[&call.process].files.iter().find(|(_, file)| file.is_socket());
        let Some((&carrier, _)) = carrier.filter(|_| max > 0) else { return Ok((Vec::new(), false)) };
        let fds: Vec<Fd> = bundle.iter().take(max).map(|(fd, _)| fd.as_raw_fd()).collect();
        send_to_itself(&self.passed_descriptor(call, carrier)?, &fds).map_err(cannot_pass)?;

        let control = SCRATCH_ADDRESS + size_of::<libc::msghdr>() as u64;
        // A `msghdr`, and the length of an empty control message.
        let header = [0, 0, 0, 0, control, (HEADER_LEN + 4 * fds.len()) as u64, 0, HEADER_LEN as u64];
        call.memory.write(SCRATCH_ADDRESS, &to_bytes(&header))?;
        let flags = libc::MSG_DONTWAIT | flags & libc::MSG_CMSG_CLOEXEC;
        self.execute(call, Sysno::recvmsg, &[carrier as u64, SCRATCH_ADDRESS, flags as u64])?;
        let [len] = call.memory.read_words(control)?;
        let numbers = call.memory.read(control + HEADER_LEN as u64, len as usize - HEADER_LEN)?;
        for (number, (_, file)) in numbers.chunks(4).zip(bundle.iter()) {
            if let Some(file) = file {
                self.install(call, i32_at(number, 0).into(), file.inherited())?;
            }
        }
        let is_complete = numbers.len() == 4 * bundle.len();
        Ok((numbers, is_complete))
    }
}
