//! Pipes: bounded buffers with one end for reading and one for writing.

mod fifo;
mod view;

use std::cell::RefCell;
use std::collections::VecDeque;
use std::rc::Rc;

pub(crate) use self::fifo::{Fifo, FifoEnd};
pub(crate) use self::view::Pipe;
use super::abi::{EAGAIN, EPIPE, ERR, Edges, Events, HUP, IN, OUT, Result, when};
use super::duplicate::duplicate;

/// Writes up to this size are atomic.
const PIPE_BUF: usize = 4096;

/// The capacity of an ordinary pipe.
pub(crate) const CAPACITY: usize = 65_536;

#[derive(Debug, Default)]
struct Buffer {
    bytes: VecDeque<u8>,
    /// The lengths of the messages, if boundaries are kept.
    messages: Option<VecDeque<usize>>,
    capacity: usize,
    /// The result of the last `F_SETPIPE_SZ`.
    size: Option<usize>,
    reader_closed: bool,
    writer_closed: bool,
    edges: Edges,
}

duplicate!(Buffer: deep [] clone [bytes, messages, capacity, size, reader_closed, writer_closed, edges]);

impl Buffer {
    fn room(&self) -> usize {
        // A packet takes a whole page.
        self.capacity.saturating_sub(self.messages.as_ref().map_or(self.bytes.len(), |all| all.len() * PIPE_BUF))
    }

    fn has_data(&self) -> bool {
        self.messages.as_ref().map_or(!self.bytes.is_empty(), |messages| !messages.is_empty())
    }
}

/// Data that was read.
#[derive(PartialEq, Eq, Debug, Default)]
pub(crate) struct Received {
    pub(crate) bytes: Vec<u8>,
}

impl From<Vec<u8>> for Received {
    fn from(bytes: Vec<u8>) -> Received {
        Received { bytes }
    }
}

#[derive(Debug)]
pub(crate) struct Reader(Rc<RefCell<Buffer>>);

duplicate!(Reader: deep [0]);

#[derive(Debug)]
pub(crate) struct Writer(Rc<RefCell<Buffer>>);

duplicate!(Writer: deep [0]);

pub(crate) fn pipe(capacity: usize, keeps_boundaries: bool) -> (Reader, Writer) {
    let messages = keeps_boundaries.then(VecDeque::new);
    let buffer = Rc::new(RefCell::new(Buffer { capacity, messages, ..Buffer::default() }));
    (Reader(Rc::clone(&buffer)), Writer(buffer))
}

/// Copies a range out of a buffer.
pub(super) fn copy(buffer: &VecDeque<u8>, start: usize, len: usize) -> Vec<u8> {
    let (front, back) = buffer.as_slices();
    let (end, split) = (start + len, front.len());
    [&front[start.min(split)..end.min(split)], &back[start.saturating_sub(split)..end.saturating_sub(split)]].concat()
}

impl Reader {
    pub(crate) fn read(&self, max: usize, peek: bool) -> Result<Received> {
        let buffer = &mut *self.0.borrow_mut();
        if !buffer.has_data() {
            let done = buffer.writer_closed || buffer.reader_closed || max == 0;
            return if done { Ok(Received::default()) } else { Err(EAGAIN) };
        }
        let whole = buffer.messages.as_ref().map_or(max.min(buffer.bytes.len()), |messages| messages[0]);
        let bytes = copy(&buffer.bytes, 0, whole.min(max));
        if !peek {
            buffer.edges.write += u64::from(buffer.room() < PIPE_BUF);
            buffer.bytes.drain(..whole);
            buffer.messages.as_mut().and_then(VecDeque::pop_front);
        }
        Ok(Received { bytes })
    }

    pub(crate) fn is_fed_by(&self, writer: &Writer) -> bool {
        Rc::ptr_eq(&self.0, &writer.0)
    }

    pub(super) fn available(&self) -> usize {
        self.0.borrow().bytes.len()
    }

    pub(super) fn poll(&self) -> Events {
        let buffer = self.0.borrow();
        when(buffer.has_data(), IN) | when(buffer.writer_closed || buffer.reader_closed, HUP)
    }

    pub(super) fn edges(&self) -> Edges {
        Edges { write: 0, ..self.0.borrow().edges }
    }

    fn close(&self) {
        let mut buffer = self.0.borrow_mut();
        buffer.reader_closed = true;
        buffer.edges.wake_all();
    }
}

impl Writer {
    pub(crate) fn write(&self, bytes: &[u8]) -> Result<usize> {
        let buffer = &mut *self.0.borrow_mut();
        if buffer.reader_closed || buffer.writer_closed {
            return Err(EPIPE);
        } else if buffer.room() < bytes.len().min(PIPE_BUF) {
            return Err(EAGAIN);
        }
        let len = bytes.len().min(if buffer.messages.is_some() { PIPE_BUF } else { buffer.room() });
        buffer.bytes.extend(&bytes[..len]);
        buffer.messages.iter_mut().for_each(|messages| messages.push_back(len));
        buffer.edges.read += 1;
        Ok(len)
    }

    pub(super) fn poll(&self) -> Events {
        let buffer = self.0.borrow();
        when(buffer.room() >= PIPE_BUF, OUT) | when(buffer.reader_closed || buffer.writer_closed, ERR)
    }

    pub(super) fn edges(&self) -> Edges {
        Edges { read: 0, ..self.0.borrow().edges }
    }

    fn close(&self) {
        let mut buffer = self.0.borrow_mut();
        buffer.writer_closed = true;
        buffer.edges.wake_all();
    }
}

impl Drop for Reader {
    fn drop(&mut self) {
        self.close();
    }
}

impl Drop for Writer {
    fn drop(&mut self) {
        self.close();
    }
}
