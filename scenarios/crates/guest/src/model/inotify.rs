//! inotify instances. The host's are not used, because their limits and cookies are shared with
//! other processes, and because they would report the supervisor's own accesses.

use std::cell::RefCell;
use std::collections::{BTreeMap, VecDeque};

use super::abi::{EAGAIN, EBADF, EEXIST, EINVAL, ENOSPC, Edges, Events, IN, Result, when};
use super::device::Device;
use super::duplicate::{Copier, Duplicate, duplicate};
use super::metadata::Key;

const ALL_EVENTS: u32 = 0xfff;
const DELETE_SELF: u32 = 0x400;
const OVERFLOW: u32 = 0x4000;
const IGNORED: u32 = 0x8000;
pub(crate) const EXCL_UNLINK: u32 = 0x400_0000;
pub(crate) const MASK_CREATE: u32 = 0x1000_0000;
pub(crate) const MASK_ADD: u32 = 0x2000_0000;
const ONESHOT: u32 = 0x8000_0000;
pub(crate) const VALID_BITS: u32 = 0xf700_efff;

pub(crate) const MAX_INSTANCES: usize = 128;
const MAX_WATCHES: usize = 65_536;
const MAX_EVENTS: usize = 16_384;

/// The size of `inotify_event`, and the alignment of its name.
const HEADER: usize = 16;

#[derive(Debug, Default)]
pub(crate) struct Inotify(RefCell<State>);

duplicate!(Inotify: deep [] clone [0]);

#[derive(Clone, Debug, Default)]
struct State {
    watches: BTreeMap<Key, Watch>,
    last_id: i32,
    queue: VecDeque<Event>,
    has_overflowed: bool,
    edges: Edges,
}

#[derive(Clone, Copy, Debug)]
struct Watch {
    id: i32,
    mask: u32,
}

#[derive(Clone, Debug)]
struct Event {
    id: i32,
    mask: u32,
    cookie: u32,
    name: Vec<u8>,
}

impl Event {
    fn size(&self) -> usize {
        HEADER + if self.name.is_empty() { 0 } else { (self.name.len() + 1).next_multiple_of(HEADER) }
    }
}

impl State {
    fn push(&mut self, id: i32, mask: u32, cookie: u32, name: &[u8]) {
        let event = if self.queue.len() >= MAX_EVENTS {
            if std::mem::replace(&mut self.has_overflowed, true) {
                return;
            }
            Event { id: -1, mask: OVERFLOW, cookie: 0, name: Vec::new() }
        } else if self.queue.back().is_some_and(|last| (last.id, last.mask, &last.name[..]) == (id, mask, name)) {
            return;
        } else {
            Event { id, mask, cookie, name: name.to_vec() }
        };
        self.queue.push_back(event);
        self.edges.read += 1;
    }

    fn remove(&mut self, file: Key) {
        if let Some(watch) = self.watches.remove(&file) {
            self.push(watch.id, IGNORED, 0, b"");
        }
    }
}

impl Inotify {
    pub(crate) fn add_watch(&self, file: Key, mask: u32) -> Result<i32> {
        let state = &mut *self.0.borrow_mut();
        let watch = match state.watches.get(&file) {
            Some(_) if mask & MASK_CREATE != 0 => return Err(EEXIST),
            Some(old) => Watch { id: old.id, mask: mask | when(mask & MASK_ADD != 0, old.mask) },
            None if state.watches.len() >= MAX_WATCHES => return Err(ENOSPC),
            None => {
                state.last_id = state.last_id.checked_add(1).ok_or(ENOSPC)?;
                Watch { id: state.last_id, mask }
            }
        };
        state.watches.insert(file, watch);
        Ok(watch.id)
    }

    pub(crate) fn remove_watch(&self, id: i32) -> Result<()> {
        let mut state = self.0.borrow_mut();
        let (&file, _) = state.watches.iter().find(|(_, watch)| watch.id == id).ok_or(EINVAL)?;
        state.remove(file);
        Ok(())
    }

    pub(crate) fn watches(&self, file: Key) -> bool {
        self.0.borrow().watches.contains_key(&file)
    }

    /// Reports an event on a file, or on its entry `name`. [`EXCL_UNLINK`] in the mask marks the
    /// use of a deleted file.
    pub(crate) fn notify(&self, file: Key, mask: u32, cookie: u32, name: &[u8]) {
        let mut state = self.0.borrow_mut();
        let Some(&watch) = state.watches.get(&file) else { return };
        let is_wanted = watch.mask & mask & ALL_EVENTS != 0 && watch.mask & mask & EXCL_UNLINK == 0;
        if is_wanted {
            state.push(watch.id, mask & !EXCL_UNLINK, cookie, name);
        }
        if mask == DELETE_SELF || (is_wanted && watch.mask & ONESHOT != 0) {
            state.remove(file);
        }
    }
}

impl Device for Inotify {
    fn copy(&self, copier: &mut Copier) -> Option<Box<dyn Device>> {
        Some(Box::new(self.duplicate(copier)))
    }

    fn read(&self, max: usize) -> Result<Vec<u8>> {
        let (state, mut bytes) = (&mut *self.0.borrow_mut(), Vec::new());
        state.queue.front().ok_or(EAGAIN)?;
        while let Some(event) = state.queue.front().filter(|event| bytes.len() + event.size() <= max) {
            let end = bytes.len() + event.size();
            let header = [event.id as u32, event.mask, event.cookie, (event.size() - HEADER) as u32];
            bytes.extend(header.into_iter().flat_map(u32::to_le_bytes));
            bytes.extend(&event.name);
            bytes.resize(end, 0);
            state.has_overflowed &= event.mask != OVERFLOW;
            state.queue.pop_front();
        }
        if bytes.is_empty() { Err(EINVAL) } else { Ok(bytes) }
    }

    fn write(&self, _bytes: &[u8]) -> Result<usize> {
        Err(EBADF)
    }

    fn available(&self) -> Option<usize> {
        Some(self.0.borrow().queue.iter().map(Event::size).sum())
    }

    fn poll(&self) -> Events {
        when(!self.0.borrow().queue.is_empty(), IN)
    }

    fn edges(&self) -> Edges {
        self.0.borrow().edges
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_queue_ends_with_one_overflow_event() {
        let inotify = Inotify::default();
        inotify.add_watch((1, 1), ALL_EVENTS).unwrap();
        for _ in 0..2 {
            (0..MAX_EVENTS + 10).for_each(|index| inotify.notify((1, 1), 1 << (index % 2), 0, b""));
            let bytes = inotify.read(usize::MAX).unwrap();
            assert_eq!(bytes[MAX_EVENTS * HEADER..], [u32::MAX, OVERFLOW, 0, 0].map(u32::to_le_bytes).concat());
        }
    }
}
