//! Transfers between two descriptors. The supervisor copies the data, and consumes only as much of
//! the input as the output has accepted.

use std::fs::{self, Metadata};
use std::os::unix::fs::{FileExt, FileTypeExt, MetadataExt};
use std::rc::Rc;

use nix::libc;
use syscalls::Sysno;

use super::CHUNK;
use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, Failure, Fd, OK, Pointer, Reply, count, descriptor_path, fail};
use crate::linux::tracing::identity::Identity;
use crate::linux::tracing::memory::Data;
use crate::linux::tracing::status::position_and_flags;
use crate::model::abi::{EAGAIN, EBADF, EINVAL, EISDIR, EOVERFLOW, ESPIPE, EXDEV, Events, IN, OUT};
use crate::model::file::{File, Kind};
use crate::model::pipe::Pipe;

const SPLICE_FLAGS: u32 = libc::SPLICE_F_MOVE | libc::SPLICE_F_NONBLOCK | libc::SPLICE_F_MORE | libc::SPLICE_F_GIFT;

/// The most bytes that Linux transfers in one call.
const MAX_TRANSFER: u64 = 0x7fff_f000;

/// A descriptor, and the address of the offset that replaces its position, or 0.
type Place = (Fd, Pointer);

/// A file that is not simulated.
struct Real {
    place: Place,
    offset: u64,
    appends: bool,
    metadata: Metadata,
}

impl Real {
    /// Returns whether it is a regular file, or a memory device such as `/dev/zero`.
    fn is_copyable(&self) -> bool {
        let is_memory = self.metadata.file_type().is_char_device() && libc::major(self.metadata.rdev()) == 1;
        (self.metadata.is_file() || is_memory) && self.offset as i64 >= 0
    }
}

/// The input or the output of a transfer.
enum End {
    Simulated(Fd, Rc<File>),
    Real(Box<Real>),
}

impl End {
    fn file(&self) -> Option<&Rc<File>> {
        if let End::Simulated(_, file) = self { Some(file) } else { None }
    }

    fn pipe(&self) -> Option<Pipe<'_>> {
        Pipe::of(self.file()?)
    }

    fn is_socket(&self) -> bool {
        self.file().is_some_and(|file| file.is_socket())
    }

    fn is_regular(&self) -> bool {
        matches!(self, End::Real(real) if real.metadata.is_file())
    }
}

struct Transfer {
    input: End,
    output: End,
    len: u64,
    /// Whether it must not wait for a pipe.
    nonblocking: bool,
    consumes: bool,
}

impl Kernel {
    /// Checks that a descriptor is open for a direction, `IN` or `OUT`.
    fn transfer_end(&self, call: &mut Call, (fd, pointer): Place, direction: Events) -> Result<End, Failure> {
        if let Some(file) = self.file(call, fd) {
            self.hold(call, fd);
            let allows = |pipe: Pipe| if direction == IN { pipe.reader.is_some() } else { pipe.is_writable };
            return match Pipe::of(&file).map(allows) {
                Some(false) => Err(EBADF.into()),
                Some(true) if pointer != 0 => Err(ESPIPE.into()),
                None if pointer != 0 => Err(EINVAL.into()),
                _ => Ok(End::Simulated(fd, file)),
            };
        }
        let metadata = fs::metadata(descriptor_path(call, fd)).map_err(|_| EBADF)?;
        let (position, flags) = position_and_flags(call.memory.0, fd)?;
        let excluded = if direction == IN { libc::O_WRONLY } else { libc::O_RDONLY };
        if flags & libc::O_PATH != 0 || flags & libc::O_ACCMODE == excluded {
            return Err(EBADF.into());
        }
        let [offset] = if pointer == 0 { [position] } else { call.memory.read_words(pointer)? };
        Ok(End::Real(Box::new(Real { place: (fd, pointer), offset, appends: flags & libc::O_APPEND != 0, metadata })))
    }

    fn plan_transfer(&self, call: &mut Call, input: Place, output: Place, len: u64) -> Result<Transfer, Failure> {
        let (input, output) = (self.transfer_end(call, input, IN)?, self.transfer_end(call, output, OUT)?);
        Ok(Transfer { input, output, len, nonblocking: false, consumes: true })
    }

    pub(in crate::linux::calls) fn sendfile(&mut self, call: &mut Call, output: Fd, input: Place, len: u64) -> Reply {
        if call.sync.is_some() {
            return self.finish_sync(call);
        } else if input.1 != 0 && self.file(call, input.0).is_some() {
            return fail(ESPIPE);
        }
        let transfer = self.plan_transfer(call, input, (output, 0), len)?;
        if transfer.input.pipe().is_some() || (transfer.input.is_socket() && transfer.output.pipe().is_none()) {
            return fail(EINVAL);
        }
        self.run_transfer(call, transfer)
    }

    pub(in crate::linux::calls) fn splice(
        &mut self,
        call: &mut Call,
        input: Place,
        output: Place,
        len: u64,
        flags: u32,
    ) -> Reply {
        if call.sync.is_some() {
            return self.finish_sync(call);
        } else if len == 0 {
            return OK;
        } else if flags & !SPLICE_FLAGS != 0 {
            return fail(EINVAL);
        }
        let mut transfer = self.plan_transfer(call, input, output, len)?;
        transfer.nonblocking = flags & libc::SPLICE_F_NONBLOCK != 0;
        transfer.consumes = call.number != Sysno::tee;
        let ends = [&transfer.input, &transfer.output];
        match ends.map(End::pipe) {
            [Some(input), Some(output)] if !input.is(output) => {
                transfer.nonblocking |= ends.into_iter().filter_map(End::file).any(|file| file.nonblocking.get());
            }
            [Some(_), None] | [None, Some(_)] if transfer.consumes => {}
            _ => return fail(EINVAL),
        }
        self.run_transfer(call, transfer)
    }

    pub(in crate::linux::calls) fn vmsplice(&mut self, call: &mut Call, fd: Fd, data: Data, flags: u32) -> Reply {
        if flags & !SPLICE_FLAGS != 0 {
            return fail(EINVAL);
        }
        let file = self.file(call, fd).ok_or(EBADF)?;
        let flags = if flags & libc::SPLICE_F_NONBLOCK != 0 { libc::MSG_DONTWAIT } else { 0 };
        if !Pipe::of(&file).ok_or(EBADF)?.is_writable {
            return self.read_simulated(call, &file, data, flags);
        }
        match self.write_simulated(call, fd, &file, data, libc::MSG_DONTWAIT) {
            Err(Failure::Errno(EAGAIN)) => self.wait_for(call, &file, OUT, flags),
            reply => reply,
        }
    }

    pub(in crate::linux::calls) fn copy_file_range(
        &mut self,
        call: &mut Call,
        input: Place,
        output: Place,
        len: u64,
        flags: u32,
    ) -> Reply {
        if call.sync.is_some() {
            return self.finish_sync(call);
        } else if flags != 0 || [input, output].iter().any(|(fd, _)| self.file(call, *fd).is_some()) {
            return fail(EINVAL);
        }
        let transfer = self.plan_transfer(call, input, output, len)?;
        let (End::Real(from), End::Real(to)) = (&transfer.input, &transfer.output) else { return fail(EINVAL) };
        let available = len.min(from.metadata.len().saturating_sub(from.offset));
        if from.metadata.is_dir() {
            fail(EISDIR)
        } else if !from.metadata.is_file() || !to.metadata.is_file() {
            fail(EINVAL)
        } else if to.appends {
            fail(EBADF)
        } else if from.metadata.dev() != to.metadata.dev() {
            fail(EXDEV)
        } else if from.offset.max(to.offset).checked_add(len).is_none() {
            fail(EOVERFLOW)
        } else if from.metadata.id() == to.metadata.id() && from.offset.abs_diff(to.offset) < available {
            fail(EINVAL)
        } else {
            self.run_transfer(call, Transfer { len: available, ..transfer })
        }
    }

    fn run_transfer(&mut self, call: &mut Call, mut transfer: Transfer) -> Reply {
        let accepts = match &transfer.output {
            End::Simulated(_, file) => file.is_stream() || file.is_socket(),
            End::Real(real) => real.is_copyable() && !real.appends,
        };
        if !accepts || (transfer.len as i64) < 0 {
            return fail(EINVAL);
        }
        match (self.copy_chunks(call, &mut transfer), &transfer.output) {
            (Ok(_) | Err(Failure::Errno(_)), End::Real(real)) if call.progress > 0 => {
                let written = std::mem::take(&mut call.progress);
                self.end_file_write(call, real.place.0, written)
            }
            (Err(Failure::Errno(_)), _) if call.progress > 0 => count(call.progress),
            (reply, _) => reply,
        }
    }

    fn copy_chunks(&mut self, call: &mut Call, transfer: &mut Transfer) -> Reply {
        let Transfer { input, output, len, nonblocking, consumes } = transfer;
        let flags = |end: &End| if *nonblocking && end.pipe().is_some() { libc::MSG_DONTWAIT } else { 0 };
        let len = MAX_TRANSFER.min(*len) as usize;
        while call.progress < len {
            let max = (len - call.progress).min(output.pipe().map_or(CHUNK, Pipe::write_size));
            let bytes = match (self.peek_input(call, input, max), input.file()) {
                (Err(Failure::Errno(EAGAIN)), Some(file)) if call.progress == 0 => {
                    return self.wait_for(call, file, IN, flags(input));
                }
                (bytes, _) => bytes?,
            };
            if bytes.is_empty() {
                break;
            }
            let written = match (self.write_output(call, output, &bytes), output.file()) {
                (Err(Failure::Errno(EAGAIN)), Some(file)) => return self.wait_for(call, file, OUT, flags(output)),
                (written, _) => written?,
            };
            if *consumes {
                self.consume_input(call, input, written)?;
            }
            call.progress += written;
            match output.file() {
                _ if output.pipe().is_some() || written == 0 => break,
                Some(file) if written < bytes.len() => return self.wait_for(call, file, OUT, 0),
                _ if !input.is_regular() => break,
                _ => {}
            }
        }
        count(call.progress)
    }

    fn peek_input(&mut self, call: &Call, input: &End, max: usize) -> Result<Vec<u8>, Failure> {
        match (input, input.pipe().and_then(|pipe| pipe.reader)) {
            (_, Some(reader)) => Ok(reader.read(max, true)?.bytes),
            (End::Simulated(_, file), _) if file.is_socket() => Ok(file.read(max, true)?.bytes),
            (End::Simulated(_, file), _) if matches!(file.kind, Kind::Random) => Ok(self.entropy(call.process, max)),
            (End::Real(real), _) if real.is_copyable() => {
                let left = if input.is_regular() { real.metadata.len().saturating_sub(real.offset) } else { u64::MAX };
                let mut bytes = vec![0; max.min(left as usize)];
                let source = fs::File::open(descriptor_path(call, real.place.0));
                let len = source.and_then(|source| source.read_at(&mut bytes, real.offset)).map_err(|_| EINVAL)?;
                bytes.truncate(len);
                Ok(bytes)
            }
            _ => Err(EINVAL.into()),
        }
    }

    fn consume_input(&mut self, call: &Call, input: &mut End, len: usize) -> Result<(), Failure> {
        match input {
            End::Simulated(_, file) if matches!(file.kind, Kind::Random) => Ok(()),
            End::Simulated(_, file) => Ok(file.read(len, false).map(drop)?),
            End::Real(real) => {
                real.offset += len as u64;
                match real.place {
                    (fd, 0) => {
                        self.execute(call, Sysno::lseek, &[fd as u64, real.offset, libc::SEEK_SET as u64]).map(drop)
                    }
                    (_, pointer) => Ok(call.memory.write(pointer, &real.offset.to_le_bytes())?),
                }
            }
        }
    }

    fn write_output(&mut self, call: &Call, output: &mut End, bytes: &[u8]) -> Result<usize, Failure> {
        match output {
            End::Simulated(fd, file) => self.write_once(call, *fd, file, bytes),
            End::Real(real) => {
                let (fd, pointer) = real.place;
                let written = self.write_file_bytes(call, fd, bytes, (pointer != 0).then_some(real.offset))?;
                real.offset += written as u64;
                call.memory.write_optional(pointer, &real.offset.to_le_bytes())?;
                Ok(written)
            }
        }
    }
}
