//! The operations that pipes and FIFOs have in common.

use std::cell::RefCell;

use super::fifo::FifoEnd;
use super::{Buffer, CAPACITY, PIPE_BUF, Reader};
use crate::model::abi::{EBUSY, EINVAL, EPERM, Result};
use crate::model::file::{File, Kind};

/// The default of `fs.pipe-max-size`.
const MAX_CAPACITY: usize = 1 << 20;

/// An open pipe or FIFO.
#[derive(Clone, Copy)]
pub(crate) struct Pipe<'a> {
    buffer: &'a RefCell<Buffer>,
    pub(crate) reader: Option<&'a Reader>,
    pub(crate) is_writable: bool,
}

impl Pipe<'_> {
    pub(crate) fn of(file: &File) -> Option<Pipe<'_>> {
        let (reader, writer) = match &file.kind {
            Kind::PipeReader(reader) => (Some(reader), None),
            Kind::PipeWriter(writer) => (None, Some(writer)),
            _ => file.device::<FifoEnd>().map(|end| (end.reader(), end.writer()))?,
        };
        let buffer = reader.map(|reader| &reader.0).or(writer.map(|writer| &writer.0))?;
        Some(Pipe { buffer, reader, is_writable: writer.is_some() })
    }

    pub(crate) fn is(self, other: Pipe) -> bool {
        std::ptr::eq(self.buffer, other.buffer)
    }

    pub(crate) fn unread(self) -> usize {
        self.buffer.borrow().bytes.len()
    }

    pub(crate) fn has_packets(self) -> bool {
        self.buffer.borrow().messages.is_some()
    }

    /// Returns how many bytes are worth offering to the next write.
    pub(crate) fn write_size(self) -> usize {
        if self.has_packets() { PIPE_BUF } else { self.buffer.borrow().room().clamp(PIPE_BUF, MAX_CAPACITY) }
    }

    /// Returns the result of `F_GETPIPE_SZ`.
    pub(crate) fn size(self) -> usize {
        self.buffer.borrow().size.unwrap_or(CAPACITY)
    }

    /// Sets the capacity to the next power of two, and returns that.
    pub(crate) fn resize(self, size: u32) -> Result<usize> {
        let size = (size.checked_next_power_of_two().ok_or(EINVAL)? as usize).max(PIPE_BUF);
        let mut buffer = self.buffer.borrow_mut();
        if size > MAX_CAPACITY {
            return Err(EPERM);
        } else if size < buffer.capacity - buffer.room() {
            return Err(EBUSY);
        } else if buffer.capacity <= MAX_CAPACITY {
            buffer.capacity = size; // The standard streams stay unbounded.
        }
        buffer.size = Some(size);
        buffer.edges.write += 1;
        Ok(size)
    }
}
