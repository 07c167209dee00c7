//! The requests of a kernel AIO context that are in flight.

use std::cell::RefCell;
use std::rc::Rc;

use crate::model::abi::{ERR, Events, HUP, Nanos};
use crate::model::duplicate::{Copier, Duplicate};
use crate::model::epoll::Pollable;
use crate::model::file::{File, Kind};

/// `S` is a sync in progress.
pub(crate) struct Context<S> {
    /// The number of slots in the ring. One always stays empty.
    pub(crate) slots: u32,
    /// The slot of the next event.
    pub(crate) tail: u32,
    pub(crate) requests: Vec<Request<S>>,
    /// An event counter that wakes the threads in `io_getevents`.
    wakeup: Rc<File>,
}

impl<S: Clone> Duplicate for Context<S> {
    fn duplicate(&self, copier: &mut Copier) -> Self {
        Context { requests: self.requests.duplicate(copier), wakeup: self.wakeup.duplicate(copier), ..*self }
    }
}

pub(crate) struct Request<S> {
    /// The address of its `iocb`.
    pub(crate) address: u64,
    /// The value that identifies it to the program.
    pub(crate) tag: u64,
    /// The `eventfd` that counts its completion.
    pub(crate) notifies: Option<Rc<File>>,
    pub(crate) state: State<S>,
}

impl<S: Clone> Duplicate for Request<S> {
    fn duplicate(&self, copier: &mut Copier) -> Self {
        let state = match &self.state {
            State::Done(result) => State::Done(*result),
            State::Syncing(sync, end) => State::Syncing(sync.clone(), *end),
            State::Polling(file, events) => State::Polling(file.duplicate(copier), *events),
        };
        Request { notifies: self.notifies.duplicate(copier), state, ..*self }
    }
}

pub(crate) enum State<S> {
    /// It has this result, which is negative for an error.
    Done(i64),
    /// It ends at this time.
    Syncing(S, Nanos),
    /// It waits for these events.
    Polling(Rc<File>, Events),
}

/// Returns the result of a poll request, which is 0 while it must wait.
pub(crate) fn ready_events(file: &File, wanted: Events) -> Events {
    file.poll() & (wanted | ERR | HUP)
}

/// Adds one to an `eventfd`, unless that is full.
pub(crate) fn notify(file: &File) {
    if let Kind::Event(counter) = &file.kind {
        let _ = counter.borrow_mut().write(1);
    }
}

impl<S> Context<S> {
    pub(crate) fn new(slots: u32) -> Context<S> {
        Context { slots, tail: 0, requests: Vec::new(), wakeup: File::new(Kind::Event(RefCell::default()), false) }
    }

    /// Returns the number of events in the ring, given the slot of the first.
    pub(crate) fn unread(&self, head: u32) -> u32 {
        (self.tail + self.slots - head % self.slots) % self.slots
    }

    pub(crate) fn is_full(&self, head: u32) -> bool {
        self.unread(head) + self.requests.len() as u32 + 1 >= self.slots
    }

    pub(crate) fn next_completion(&self) -> Option<Nanos> {
        let end = |request: &Request<S>| if let State::Syncing(_, end) = request.state { Some(end) } else { None };
        self.requests.iter().filter_map(end).min()
    }

    /// Removes a request that is complete, and returns it with the slot for its event.
    pub(crate) fn pop_complete(&mut self, now: Nanos) -> Option<(Request<S>, u32)> {
        let index = self.requests.iter().position(|request| match &request.state {
            State::Done(_) => true,
            State::Syncing(_, end) => *end <= now,
            State::Polling(file, wanted) => ready_events(file, *wanted) != 0,
        })?;
        let slot = self.tail;
        self.tail = (slot + 1) % self.slots;
        notify(&self.wakeup);
        Some((self.requests.remove(index), slot))
    }

    /// Returns a file that becomes readable at the next completion, or when the context ends.
    pub(crate) fn subscribe(&self) -> Rc<File> {
        if let Kind::Event(counter) = &self.wakeup.kind {
            let _ = counter.borrow_mut().read();
        }
        Rc::clone(&self.wakeup)
    }
}

impl<S> Drop for Context<S> {
    fn drop(&mut self) {
        notify(&self.wakeup);
    }
}
