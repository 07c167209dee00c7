//! Named pipes. Any number of open file descriptions share one buffer.

use std::cell::Cell;
use std::rc::Rc;

use super::{CAPACITY, Reader, Writer, pipe};
use crate::model::abi::{EBADF, Edges, Events, HUP, Result, when};
use crate::model::device::Device;
use crate::model::duplicate::{Copier, Duplicate, duplicate};

/// The descriptions that read a FIFO, or those that write it.
#[derive(Clone, Debug, Default)]
struct Side {
    opened: Cell<u64>,
    closed: Cell<u64>,
}

impl Side {
    fn is_open(&self) -> bool {
        self.opened.get() > self.closed.get()
    }
}

/// A FIFO that is open. Its data is discarded with its last description.
#[derive(Debug)]
pub(crate) struct Fifo {
    reader: Reader,
    writer: Writer,
    readers: Side,
    writers: Side,
}

duplicate!(Fifo: deep [reader, writer] clone [readers, writers]);

impl Fifo {
    pub(crate) fn new() -> Rc<Fifo> {
        let (reader, writer) = pipe(CAPACITY, false);
        Rc::new(Fifo { reader, writer, readers: Side::default(), writers: Side::default() })
    }

    pub(crate) fn has_reader(&self) -> bool {
        self.readers.is_open()
    }

    pub(crate) fn open(self: Rc<Fifo>, reads: bool, writes: bool) -> FifoEnd {
        let former_peers = self.peers(reads).closed.get();
        let end = FifoEnd { fifo: self, reads, writes, former_peers };
        end.count(|side| &side.opened);
        end
    }

    fn peers(&self, reads: bool) -> &Side {
        if reads { &self.writers } else { &self.readers }
    }
}

/// An open file description of a FIFO.
#[derive(Debug)]
pub(crate) struct FifoEnd {
    fifo: Rc<Fifo>,
    reads: bool,
    writes: bool,
    /// Number of descriptions of the other side that were closed before this one was opened.
    former_peers: u64,
}

duplicate!(FifoEnd: deep [fifo] clone [reads, writes, former_peers]);

impl FifoEnd {
    /// Increments a counter of each side that it belongs to.
    fn count(&self, counter: fn(&Side) -> &Cell<u64>) {
        let Fifo { reader, readers, writers, .. } = &*self.fifo;
        for (counter, applies) in [(counter(readers), self.reads), (counter(writers), self.writes)] {
            counter.set(counter.get() + u64::from(applies));
        }
        let mut buffer = reader.0.borrow_mut();
        (buffer.reader_closed, buffer.writer_closed) = (!readers.is_open(), !writers.is_open());
        if buffer.reader_closed != buffer.writer_closed {
            buffer.edges.wake_all();
        }
    }

    /// Returns whether the other side has been open at any time since this end was opened.
    pub(crate) fn has_met_peer(&self) -> bool {
        self.fifo.peers(self.reads).opened.get() > self.former_peers
    }

    pub(super) fn reader(&self) -> Option<&Reader> {
        self.reads.then_some(&self.fifo.reader)
    }

    pub(super) fn writer(&self) -> Option<&Writer> {
        self.writes.then_some(&self.fifo.writer)
    }
}

impl Device for FifoEnd {
    fn copy(&self, copier: &mut Copier) -> Option<Box<dyn Device>> {
        Some(Box::new(self.duplicate(copier)))
    }

    fn read(&self, max: usize) -> Result<Vec<u8>> {
        Ok(self.reader().ok_or(EBADF)?.read(max, false)?.bytes)
    }

    fn write(&self, bytes: &[u8]) -> Result<usize> {
        let writer = self.writer().ok_or(EBADF)?;
        if bytes.is_empty() { Ok(0) } else { writer.write(bytes) }
    }

    fn is_stream(&self) -> bool {
        true
    }

    fn poll(&self) -> Events {
        let events = self.reader().map_or(0, Reader::poll) | self.writer().map_or(0, Writer::poll);
        events & !when(!self.has_met_peer(), HUP)
    }

    fn edges(&self) -> Edges {
        self.fifo.reader.0.borrow().edges
    }
}

impl Drop for FifoEnd {
    fn drop(&mut self) {
        self.count(|side| &side.closed);
    }
}
