//! The application's side of a connection: reads, writes, urgent data and readiness.

use super::{Connection, Receiver, State};
use crate::model::abi::{EAGAIN, EINVAL, EPIPE, ERR, Events, HUP, IN, OUT, RDHUP, Result, when};
use crate::model::options::Options;
use crate::model::pipe::copy;
use crate::model::socket::PRI;
use crate::model::socket::message::Outgoing;

impl Receiver {
    /// Returns the number of unread bytes before the urgent byte, unless a read has passed that.
    fn before_mark(&self) -> Option<usize> {
        Some(self.mark?.checked_sub(self.next - self.buffer.len() as u64)? as usize)
    }

    /// Returns 1 if the buffer starts with an urgent byte that is not part of the stream.
    fn skipped(&self, options: &Options) -> usize {
        usize::from(self.before_mark() == Some(0) && !options.urgent_inline && !self.buffer.is_empty())
    }

    fn urgent_byte(&self) -> Result<u8> {
        self.buffer.get(self.before_mark().filter(|_| !self.mark_read).ok_or(EINVAL)?).copied().ok_or(EAGAIN)
    }

    /// Notes the urgent pointer of a segment. A later one replaces an earlier one.
    pub(super) fn set_mark(&mut self, mark: Option<u64>, options: &Options) {
        if mark > self.mark {
            self.buffer.drain(..self.skipped(options));
            (self.mark, self.mark_read) = (mark, false);
        }
    }
}

impl Connection {
    pub(in crate::model) fn available(&self, options: &Options) -> usize {
        let limit = self.receiver.before_mark().filter(|_| !options.urgent_inline);
        self.receiver.buffer.len().min(limit.unwrap_or(usize::MAX))
    }

    pub(in crate::model) fn is_at_mark(&self) -> bool {
        self.receiver.before_mark() == Some(0)
    }

    pub(in crate::model) fn read(&mut self, max: usize, peek: bool, options: &Options) -> Result<Vec<u8>> {
        let receiver = &mut self.receiver;
        let skipped = receiver.skipped(options);
        if receiver.buffer.len() == skipped && max > 0 && !receiver.is_complete() {
            self.error.take().map_or(Ok(()), Err)?;
            if self.state != State::Closed && !receiver.shut_down {
                return Err(EAGAIN);
            }
        }
        let max = receiver.before_mark().filter(|&len| len > 0).map_or(max, |len| len.min(max));
        let bytes = copy(&receiver.buffer, skipped, max.min(receiver.buffer.len() - skipped));
        if !peek {
            receiver.buffer.drain(..skipped + bytes.len());
        }
        Ok(bytes)
    }

    pub(in crate::model) fn read_urgent(&mut self, peek: bool) -> Result<u8> {
        self.receiver.urgent_byte().inspect(|_| self.receiver.mark_read = !peek)
    }

    pub(in crate::model) fn write(&mut self, bytes: &[u8], outgoing: &Outgoing, options: &Options) -> Result<usize> {
        self.error.take().map_or(Ok(()), Err)?;
        if self.state == State::Closed || self.sender.fin.is_some() {
            return Err(EPIPE);
        }
        let len = bytes.len().min(options.send_buffer.saturating_sub(self.sender.buffer.len()));
        if self.is_connecting() || ((len == 0 || self.has_enough_unsent(options)) && !bytes.is_empty()) {
            return Err(EAGAIN);
        }
        let sender = &mut self.sender;
        sender.buffer.extend(&bytes[..len]);
        sender.more = outgoing.more;
        if outgoing.urgent && len > 0 {
            sender.mark = Some(sender.acked + sender.buffer.len() as u64 - 1);
        }
        Ok(len)
    }

    fn has_enough_unsent(&self, options: &Options) -> bool {
        options.unsent_low_water.is_some_and(|limit| self.sender.unsent() >= limit)
    }

    pub(super) fn is_writable(&self, options: &Options) -> bool {
        self.sender.buffer.len() <= options.send_buffer / 3 * 2 && !self.has_enough_unsent(options)
    }

    pub(in crate::model) fn poll(&self, options: &Options) -> Events {
        let (closed, receiver) = (self.state == State::Closed, &self.receiver);
        let read_ended = closed || receiver.shut_down || receiver.is_complete();
        let write_ended = closed || self.sender.fin.is_some();
        when(receiver.buffer.len() >= options.low_water() + receiver.skipped(options), IN)
            | when(receiver.urgent_byte().is_ok(), PRI)
            | when(read_ended, IN | RDHUP)
            | when(write_ended || (!self.is_connecting() && self.is_writable(options)), OUT)
            | when(read_ended && write_ended, HUP)
            | when(self.error.is_some(), ERR)
    }
}
