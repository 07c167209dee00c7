//! Opens the placeholders for the standard streams of a new program.

use std::fs::File;

use nix::errno::Errno;
use nix::libc;
use syscalls::Sysno;

use crate::linux::tracing::memory::i32_at;
use crate::linux::tracing::sys;
use crate::linux::x86_64::tracee::Tracee;
use crate::model::device::terminal::TERMIOS_SIZE;
use crate::{Error, WindowSize};

/// The memory that the injected calls need for their data.
pub(super) const BUFFER_SIZE: usize = 64;

#[derive(Clone, Copy)]
pub(in crate::linux) enum Stdio {
    Pipes,
    /// Pipes for the output, and `/dev/null` for the input.
    NullInput,
    /// A new controlling terminal.
    Terminal(WindowSize),
}

/// The host kernel's side of a terminal.
pub(in crate::linux) struct HostTerminal {
    pub(in crate::linux) master: File,
    /// The device number of the slave.
    pub(in crate::linux) device: i32,
    pub(in crate::linux) termios: Vec<u8>,
}

/// A session leader without descriptors, and the address of its buffer.
struct Child<'a>(&'a mut Tracee, u64);

impl Stdio {
    /// Opens descriptors 0 to 2 in a session leader that has none.
    pub(super) fn open(self, tracee: &mut Tracee, buffer: u64) -> Result<Option<HostTerminal>, Error> {
        if let Stdio::Terminal(size) = self {
            return Child(tracee, buffer).open_terminal(size).map(Some);
        }
        tracee.inject(Sysno::pipe, &[buffer])?;
        tracee.inject(Sysno::dup, &[1])?;
        if let Stdio::NullInput = self {
            tracee.inject(Sysno::close, &[0])?;
            Child(tracee, buffer).open(b"/dev/null\0", libc::O_RDWR)?;
        }
        Ok(None)
    }
}

impl Child<'_> {
    fn put(&self, bytes: &[u8]) -> Result<u64, Error> {
        self.0.memory().write(self.1, bytes).or(Err(Errno::EFAULT))?;
        Ok(self.1)
    }

    fn open(&mut self, path: &[u8], flags: i32) -> Result<u64, Error> {
        let path = self.put(path)?;
        self.0.inject(Sysno::open, &[path, flags as u64])
    }

    /// Makes a request on descriptor 0.
    fn ioctl(&mut self, request: libc::Ioctl, argument: u64) -> Result<u64, Error> {
        self.0.inject(Sysno::ioctl, &[0, u64::from(request as u32), argument])
    }

    fn query(&mut self, request: libc::Ioctl, len: usize) -> Result<Vec<u8>, Error> {
        self.ioctl(request, self.1)?;
        Ok(self.0.memory().read(self.1, len).or(Err(Errno::EFAULT))?)
    }

    fn open_terminal(&mut self, size: WindowSize) -> Result<HostTerminal, Error> {
        let flags = libc::O_RDWR | libc::O_NOCTTY;
        self.open(b"/dev/ptmx\0", flags)?;
        let master = sys::copy_descriptor(self.0.tid, 0)?.into();
        let unlocked = self.put(&0_i32.to_le_bytes())?;
        self.ioctl(libc::TIOCSPTLCK, unlocked)?;
        let size = self.put(&[size.rows, size.columns, 0, 0].map(u16::to_le_bytes).concat())?;
        self.ioctl(libc::TIOCSWINSZ, size)?;

        let slave = self.ioctl(libc::TIOCGPTPEER, flags as u64)?;
        self.0.inject(Sysno::dup2, &[slave, 0])?;
        self.0.inject(Sysno::dup2, &[slave, 2])?;
        self.ioctl(libc::TIOCSCTTY, 0)?;
        let device = i32_at(&self.query(libc::TIOCGDEV, 4)?, 0);
        Ok(HostTerminal { master, device, termios: self.query(libc::TCGETS, TERMIOS_SIZE)? })
    }
}
