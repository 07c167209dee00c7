//! One direction of a TCP connection: its sent and delivered bytes, and its credentials.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::sync::Arc;

use super::secrets;

/// The number of recent segments and credentials that are kept for retransmissions.
const RECENT: usize = 256;

/// The bytes that are searched again with the next segment, so that a name and its value may be in
/// different ones. An unfinished value stays until it has the second length.
const CONTEXT: (usize, usize) = (96, 16 << 10);

#[derive(Default)]
pub(super) struct Stream {
    /// The position after the last byte that was sent. `None` before the first payload.
    pub(super) sent: Option<u64>,
    /// The position up to which all bytes have arrived.
    pub(super) delivered: u64,
    /// The ranges that have arrived beyond a gap.
    early: BTreeMap<u64, u64>,
    /// The labels of recent segments, by their first position.
    captions: VecDeque<(u64, Arc<str>)>,
    secrets: VecDeque<Range<u64>>,
    /// Bytes before this position may be credentials whose ranges were dropped.
    forgotten: u64,
    context: Vec<u8>,
}

impl Stream {
    /// Continues at a position, because the trace lacks the bytes before it.
    pub(super) fn skip_to(&mut self, position: u64) {
        self.context.clear();
        self.forgotten = self.forgotten.max(position);
        self.deliver(self.sent.unwrap_or(0)..position);
    }

    pub(super) fn deliver(&mut self, range: Range<u64>) {
        let end = self.early.entry(range.start).or_default();
        *end = range.end.max(*end);
        while let Some(first) = self.early.first_entry().filter(|first| *first.key() <= self.delivered) {
            self.delivered = self.delivered.max(first.remove());
        }
    }

    /// Takes in bytes that are sent for the first time, and searches them for credentials.
    pub(super) fn append(&mut self, position: u64, bytes: &[u8]) {
        while self.secrets.len() > RECENT
            && let Some(oldest) = self.secrets.pop_front()
        {
            self.forgotten = self.forgotten.max(oldest.end);
        }
        self.sent = Some(position + bytes.len() as u64);
        let base = position.saturating_sub(self.context.len() as u64);
        self.context.extend_from_slice(bytes);
        let (found, length) = (secrets::find(&self.context), self.context.len());
        let open = found.last().filter(|last| last.end == length && last.len() < CONTEXT.1);
        self.context.drain(..open.map_or(length, |last| last.start).saturating_sub(CONTEXT.0));
        self.conceal(found.into_iter().map(|range| base + range.start as u64..base + range.end as u64).collect());
    }

    pub(super) fn conceal(&mut self, ranges: Vec<Range<u64>>) {
        for range in ranges {
            match self.secrets.back_mut() {
                Some(last) if last.start == range.start => last.end = last.end.max(range.end),
                _ => self.secrets.push_back(range),
            }
        }
    }

    /// Overwrites the credentials in the bytes at a position. Returns whether there were any.
    pub(super) fn mask(&self, position: u64, bytes: &mut [u8]) -> bool {
        let (length, mut has_changed) = (bytes.len() as u64, false);
        let index = |at: u64| at.saturating_sub(position).min(length) as usize;
        for range in self.secrets.iter().chain([&(0..self.forgotten)]) {
            let secret = bytes.get_mut(index(range.start)..index(range.end)).unwrap_or_default();
            has_changed |= !secret.is_empty();
            secret.fill(b'*');
        }
        has_changed
    }

    pub(super) fn label(&mut self, position: u64, caption: Arc<str>) {
        if self.captions.len() == RECENT {
            self.captions.pop_front();
        }
        self.captions.push_back((position, caption));
    }

    /// The label of the segment that first had the byte at a position.
    pub(super) fn caption_at(&self, position: u64) -> Option<&str> {
        self.captions.iter().rfind(|(start, _)| *start <= position).map(|(_, caption)| &**caption)
    }
}
