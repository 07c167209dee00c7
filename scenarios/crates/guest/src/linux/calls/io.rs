//! Reads and writes.

mod splice;

use std::rc::Rc;

use nix::libc;
use syscalls::Sysno;

use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, Failure, Fd, OnSignal, Outcome, Reply, count, fail};
use crate::linux::tracing::memory::Data;
use crate::model::abi::{self, EAGAIN, EINVAL, EOPNOTSUPP, EPIPE, Events, IN, OUT};
use crate::model::device::terminal::{ANY_INPUT, TerminalEnd};
use crate::model::file::{File, Kind};
use crate::model::pipe::Pipe;
use crate::model::scheduler::Until;

/// The most bytes that the supervisor copies at a time.
const CHUNK: usize = 1 << 20;

/// The flags of `preadv2` and `pwritev2` in Linux 6.1.
const RWF_FLAGS: i32 = libc::RWF_HIPRI | libc::RWF_DSYNC | libc::RWF_SYNC | libc::RWF_NOWAIT | libc::RWF_APPEND;

/// Checks the arguments of `preadv2` or `pwritev2`. Returns the offset, unless the call uses the
/// file's position, and the equivalent `MSG_` flags.
fn offset_and_flags(offset: i64, flags: i32) -> abi::Result<(Option<u64>, i32)> {
    if offset < -1 {
        return Err(EINVAL);
    } else if flags & !RWF_FLAGS != 0 {
        return Err(EOPNOTSUPP);
    }
    Ok((u64::try_from(offset).ok(), if flags & libc::RWF_NOWAIT != 0 { libc::MSG_DONTWAIT } else { 0 }))
}

impl Kernel {
    /// Reads at an offset, or else at the file's position. `flags` are those of `recv`.
    pub(super) fn read(&mut self, call: &mut Call, fd: Fd, data: Data, offset: Option<u64>, flags: i32) -> Reply {
        // Of the simulated files, only the random devices accept an offset.
        let serves = |file: &Rc<File>| (offset.is_none() && !file.is_regular()) || matches!(file.kind, Kind::Random);
        if let Some(file) = self.file(call, fd).filter(serves) {
            return self.read_simulated(call, &file, data, flags);
        }
        call.free = true;
        self.refresh_proc(call, fd)?;
        self.check_direct_read(call, fd, data, offset)?;
        Ok(Outcome::Pass)
    }

    pub(super) fn preadv2(&mut self, call: &mut Call, fd: Fd, data: Data, offset: i64, flags: i32) -> Reply {
        let (offset, flags) = offset_and_flags(offset, flags)?;
        match self.read(call, fd, data, offset, flags)? {
            // The flags are dropped, because `RWF_NOWAIT` would reveal the host's page cache.
            Outcome::Pass => self.execute(call, Sysno::preadv2, &call.args[..5]).map(Outcome::Return),
            outcome => Ok(outcome),
        }
    }

    /// Returns the simulated file that a write goes to.
    fn written_file(&self, call: &Call, fd: Fd) -> Option<Rc<File>> {
        self.file(call, fd).filter(|file| call.sync.is_none() && !matches!(file.kind, Kind::Random))
    }

    pub(super) fn write(&mut self, call: &mut Call, fd: Fd, data: Data) -> Reply {
        match self.written_file(call, fd) {
            Some(file) => self.write_simulated(call, fd, &file, data, 0),
            None => self.write_file_call(call, fd, data, None),
        }
    }

    pub(super) fn pwrite(&mut self, call: &mut Call, fd: Fd, data: Data, offset: u64) -> Reply {
        match self.written_file(call, fd).filter(|file| file.is_regular()) {
            Some(file) => self.write_simulated(call, fd, &file, data, 0),
            None => self.write_file_call(call, fd, data, Some(offset)),
        }
    }

    pub(super) fn pwritev2(&mut self, call: &mut Call, fd: Fd, data: Data, offset: i64, flags: i32) -> Reply {
        let (offset, send_flags) = offset_and_flags(offset, flags)?;
        match self.written_file(call, fd).filter(|file| offset.is_none() || file.is_regular()) {
            Some(file) => self.write_simulated(call, fd, &file, data, send_flags),
            None if flags & libc::RWF_NOWAIT != 0 => self.check_open(call, fd).and(fail(EOPNOTSUPP)),
            None => self.write_file_with(call, fd, data, offset, flags),
        }
    }

    /// Blocks a call until its file has these events, unless it must not wait. The call keeps the
    /// file of the descriptor in its first argument.
    pub(super) fn wait_for(&self, call: &mut Call, file: &Rc<File>, events: Events, flags: i32) -> Reply {
        self.start_timeout(call, if events == IN { &file.receive_timeout } else { &file.send_timeout }.get());
        let gave_up = if call.progress > 0 { count(call.progress) } else { fail(EAGAIN) };
        if file.nonblocking.get() || flags & libc::MSG_DONTWAIT != 0 {
            return gave_up;
        }
        self.hold(call, call.args[0] as Fd);
        self.block(call, Until::Ready(vec![(Rc::clone(file), events)]), OnSignal::Restart, gave_up)
    }

    fn read_simulated(&mut self, call: &mut Call, file: &Rc<File>, data: Data, flags: i32) -> Reply {
        if file.is_socket() {
            return self.read_socket(call, file, data, flags);
        } else if matches!(file.kind, Kind::Signal(_)) {
            return self.read_signals(call, file);
        } else if let Some(end) = file.device::<TerminalEnd>() {
            return self.read_terminal(call, file, end, data, flags);
        }
        let (buffers, pipe) = (call.memory.buffers(data)?, Pipe::of(file).and_then(|pipe| pipe.reader));
        let result = match pipe {
            Some(pipe) => pipe.read(buffers.len(), true).map(|received| received.bytes),
            None if matches!(file.kind, Kind::Random) => Ok(self.entropy(call.process, buffers.len().min(32 * CHUNK))),
            None => file.read(buffers.len(), false).map(|received| received.bytes),
        };
        let bytes = match result {
            Err(EAGAIN) => return self.wait_for(call, file, IN, flags),
            result => result?,
        };
        call.memory.scatter(&buffers, &bytes)?;
        if let Some(pipe) = pipe.filter(|_| !bytes.is_empty()) {
            pipe.read(bytes.len(), false)?; // Only now, so that a bad address loses no data.
        }
        count(bytes.len())
    }

    /// Collects input until there are `VMIN` bytes, or `VTIME` has passed.
    fn read_terminal(&self, call: &mut Call, file: &Rc<File>, end: &TerminalEnd, data: Data, flags: i32) -> Reply {
        let (mut buffers, (minimum, timeout)) = (call.memory.buffers(data)?, end.read_conditions());
        buffers.skip(call.progress);
        let starts_timer = match file.read(buffers.len(), false).map(|received| received.bytes) {
            Err(EAGAIN) => minimum == 0 && !call.retried,
            result => {
                let bytes = result?;
                call.memory.scatter(&buffers, &bytes)?;
                call.progress += bytes.len();
                if bytes.is_empty() || bytes.len() == buffers.len() || call.progress >= minimum {
                    return count(call.progress);
                }
                timeout > 0
            }
        };
        if starts_timer {
            call.deadline = Some(self.time.after(timeout));
        }
        if file.nonblocking.get() || flags & libc::MSG_DONTWAIT != 0 {
            return if call.progress > 0 || self.has_expired(call) { count(call.progress) } else { fail(EAGAIN) };
        }
        self.hold(call, call.args[0] as Fd);
        self.block(call, Until::Ready(vec![(Rc::clone(file), ANY_INPUT)]), OnSignal::Restart, count(call.progress))
    }

    /// Writes what fits, and waits to write the rest.
    fn write_simulated(&mut self, call: &mut Call, fd: Fd, file: &Rc<File>, data: Data, flags: i32) -> Reply {
        if file.is_socket() {
            return self.write_socket(call, file, data, flags);
        }
        let mut buffers = call.memory.buffers(data)?;
        buffers.skip(call.progress);
        let start = call.progress;
        loop {
            let len = buffers.len().min(Pipe::of(file).map_or(CHUNK, Pipe::write_size));
            let bytes = call.memory.gather(&buffers, len).map_err(Failure::from);
            let written = match bytes.and_then(|bytes| self.write_once(call, fd, file, &bytes)) {
                Err(Failure::Errno(EAGAIN)) => break,
                Err(Failure::Errno(_)) if call.progress > 0 => return count(call.progress),
                written => written?,
            };
            call.progress += written;
            buffers.skip(written);
            if buffers.len() == 0 || !file.is_stream() {
                return count(call.progress);
            } else if written < len || (call.progress - start >= CHUNK && !file.is_regular()) {
                break; // A standard stream is unbounded, and must be drained in between.
            }
        }
        self.wait_for(call, file, OUT, flags)
    }

    /// Writes to a simulated file without waiting, and sends the signals that this causes.
    fn write_once(&mut self, call: &Call, fd: Fd, file: &File, bytes: &[u8]) -> Result<usize, Failure> {
        let written = file.write_data(bytes, &mut self.network);
        if written == Err(EPIPE) && file.is_stream() && !(call.progress > 0 && file.is_socket()) {
            self.raise(call.process, Some(call.tid), libc::SIGPIPE)?;
        }
        self.send_terminal_signals(call, fd, file)?;
        Ok(written?)
    }
}
