//! `fcntl` and `ioctl`. Only the listed commands reach the host's kernel.

use std::rc::Rc;

use nix::libc;
use syscalls::Sysno;

use super::sigio::supports_async;
use super::terminals::describe_terminal;
use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, Fd, OK, Outcome, Pointer, Reply, count, fail};
use crate::model::abi::{EBADF, EINVAL, ENOTTY};
use crate::model::file::{File, Kind};
use crate::model::pipe::Pipe;

const F_SETSIG: i32 = 10;
const F_GETSIG: i32 = 11;
const F_SETOWN_EX: i32 = 15;
pub(super) const F_GETOWN_EX: i32 = 16;
const DN_MULTISHOT: u32 = 1 << 31;

const FIGETBSZ: libc::Ioctl = 2;
const FIOSETOWN: libc::Ioctl = 0x8901;
const SIOCSPGRP: libc::Ioctl = 0x8902;
const FIOGETOWN: libc::Ioctl = 0x8903;
const SIOCGPGRP: libc::Ioctl = 0x8904;
const RNDGETENTCNT: libc::Ioctl = 0x8004_5200_u32 as libc::Ioctl;

/// The size of the entropy pool in bits. It is always full.
const ENTROPY: usize = 256;
const BLOCK_SIZE: usize = 4096;

fn store(call: &Call, address: Pointer, value: usize) -> Reply {
    call.memory.write(address, &(value as i32).to_le_bytes())?;
    OK
}

impl Kernel {
    pub(in crate::linux::calls) fn fcntl(&mut self, call: &mut Call, fd: Fd, command: i32, argument: u64) -> Reply {
        match (command, self.file(call, fd)) {
            (libc::F_DUPFD | libc::F_DUPFD_CLOEXEC, _) => self.duplicate(call, fd),
            (libc::F_GETLK..=libc::F_SETLKW | libc::F_OFD_GETLK..=libc::F_OFD_SETLKW, _) => {
                self.lock_range(call, fd, command, argument)
            }
            (libc::F_GETFL | libc::F_SETFL, None) => self.file_status_flags(call, fd, command, argument as i32),
            (libc::F_GETFL, Some(file)) => {
                let nonblocking = if file.nonblocking.get() { libc::O_NONBLOCK } else { 0 };
                let signals = if self.is_async(&file) { libc::O_ASYNC } else { 0 };
                count((self.forward(call)? as i32 & !libc::O_NONBLOCK | nonblocking | signals) as usize)
            }
            (libc::F_SETFL, Some(file)) => self.set_status_flags(call, fd, &file, argument as i32),
            (libc::F_GETPIPE_SZ | libc::F_SETPIPE_SZ, file) => {
                let pipe = file.as_deref().and_then(Pipe::of).ok_or(EBADF)?;
                count(if command == libc::F_GETPIPE_SZ { pipe.size() } else { pipe.resize(argument as u32)? })
            }
            // Without events, it only removes a watch.
            (libc::F_NOTIFY, _) if argument as u32 & !DN_MULTISHOT == 0 => self.check_open(call, fd).and(OK),
            (libc::F_SETOWN | F_SETOWN_EX, Some(file)) => self.set_owner(call, fd, &file),
            (F_SETSIG, Some(file)) => self.set_io_signal(call, &file, argument as i32),
            (libc::F_GETOWN | F_GETOWN_EX | F_GETSIG, Some(file)) => {
                call.free = true;
                if command == F_GETOWN_EX {
                    call.memory.write(argument, &self.owner_of(&file).map(i32::to_le_bytes).concat())?;
                    return OK;
                }
                let value = if command == F_GETSIG { file.signal.get() } else { self.signed_owner(&file) };
                Ok(Outcome::Return(value.into()))
            }
            (
                libc::F_GETFD
                | libc::F_SETFD
                | libc::F_GETOWN
                | libc::F_SETOWN
                | F_GETOWN_EX
                | F_SETOWN_EX
                | F_GETSIG
                | F_SETSIG
                | libc::F_GETLEASE
                | libc::F_GET_SEALS
                | libc::F_ADD_SEALS,
                _,
            ) => {
                call.free = true;
                Ok(Outcome::Pass)
            }
            _ => self.check_open(call, fd).and(fail(EINVAL)),
        }
    }

    fn set_status_flags(&mut self, call: &Call, fd: Fd, file: &Rc<File>, flags: i32) -> Reply {
        if Pipe::of(file).is_some_and(|pipe| pipe.is_writable && pipe.has_packets() != (flags & libc::O_DIRECT != 0)) {
            return fail(EINVAL);
        }
        let of_placeholder = flags & !libc::O_ASYNC | libc::O_NONBLOCK;
        self.execute(call, Sysno::fcntl, &[fd as u64, libc::F_SETFL as u64, of_placeholder as u64])?;
        file.nonblocking.set(flags & libc::O_NONBLOCK != 0);
        self.set_async(file, flags & libc::O_ASYNC != 0).and(OK)
    }

    pub(in crate::linux::calls) fn ioctl(&mut self, call: &mut Call, fd: Fd, request: u32, argument: Pointer) -> Reply {
        call.free = true;
        match (request as libc::Ioctl, self.file(call, fd)) {
            (libc::FIOCLEX | libc::FIONCLEX, _) | (libc::FIONBIO | libc::FIONREAD | libc::FIOASYNC, None) => {
                Ok(Outcome::Pass)
            }
            (FIGETBSZ, _) => self.check_open(call, fd).and_then(|()| store(call, argument, BLOCK_SIZE)),
            (_, None) => self.check_open(call, fd).and(fail(ENOTTY)),
            (libc::FIONBIO, Some(file)) => {
                file.nonblocking.set(call.memory.read_i32(argument)? != 0);
                OK
            }
            (libc::FIONREAD, Some(file)) => {
                call.free = false;
                let unread = Pipe::of(&file).map(Pipe::unread).or_else(|| file.available());
                unread.map_or(Ok(Outcome::Pass), |unread| store(call, argument, unread))
            }
            (libc::FIOASYNC, Some(file)) => match call.memory.read_i32(argument)? != 0 {
                true if !supports_async(&file) => fail(ENOTTY),
                enabled => self.set_async(&file, enabled).and(OK),
            },
            (FIOSETOWN | SIOCSPGRP, Some(file)) if file.is_socket() => self.set_owner(call, fd, &file),
            (FIOGETOWN | SIOCGPGRP, Some(file)) if file.is_socket() => {
                store(call, argument, self.signed_owner(&file) as usize)
            }
            (RNDGETENTCNT, Some(file)) if matches!(file.kind, Kind::Random) => store(call, argument, ENTROPY),
            (_, Some(file)) if file.is_socket() => self.socket_ioctl(call, &file, request, argument),
            (request, Some(file)) if self.looks_like_terminal(call, &file) => {
                describe_terminal(call, request, argument)
            }
            (_, Some(file)) => {
                let end = file.device().ok_or(ENOTTY)?;
                call.free = false;
                self.terminal_ioctl(call, fd, end, request, argument)
            }
        }
    }
}
