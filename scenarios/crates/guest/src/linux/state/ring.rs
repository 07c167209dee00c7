//! `io_uring` instances.
//!
//! - `memory` has the queues that the guest maps.
//! - `request` describes a submitted operation, and `requests` orders and completes them.

pub(in crate::linux) mod memory;
pub(in crate::linux) mod request;
pub(in crate::linux) mod requests;

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::ops::Range;
use std::rc::{Rc, Weak};

use self::memory::{Completion, RingMemory};
use self::requests::Requests;
use crate::model::abi::{Edges, Events, IN, Nanos, OUT, when};
use crate::model::device::Device;
use crate::model::disk::aio::notify;
use crate::model::duplicate::{Copier, Duplicate, duplicate};
use crate::model::file::File;
use crate::model::scheduler::Tid;

#[derive(Debug)]
pub(in crate::linux) struct Ring {
    /// A snapshot restores its file in place, so all copies share it.
    pub(in crate::linux) memory: Rc<RingMemory>,
    /// The flags of `io_uring_setup`.
    pub(in crate::linux) flags: u32,
    pub(in crate::linux) creator: Tid,
    pub(in crate::linux) requests: RefCell<Requests>,
    /// The registered buffers. An unused one is empty.
    pub(in crate::linux) buffers: RefCell<Option<Vec<Range<u64>>>>,
    pub(in crate::linux) eventfd: RefCell<Option<Rc<File>>>,
    /// The completions for which the queue has had no room.
    overflow: RefCell<VecDeque<Completion>>,
    posted: Cell<u64>,
}

duplicate!(Ring: deep [requests, eventfd] clone [memory, flags, creator, buffers, overflow, posted]);

impl Ring {
    pub(in crate::linux) fn new(memory: RingMemory, flags: u32, creator: Tid) -> Ring {
        let (buffers, eventfd, overflow, posted) = Default::default();
        let requests = RefCell::new(Requests::new());
        Ring { memory: Rc::new(memory), flags, creator, requests, buffers, eventfd, overflow, posted }
    }

    /// Posts the new completions after those that have overflowed. Returns whether there were any.
    pub(in crate::linux) fn publish(&self) -> bool {
        let new = std::mem::take(&mut self.requests.borrow_mut().completions);
        let (has_new, mut overflow) = (!new.is_empty(), self.overflow.borrow_mut());
        overflow.extend(new);
        if overflow.is_empty() {
            return false;
        }
        while overflow.front().is_some_and(|&completion| self.memory.post(completion)) {
            overflow.pop_front();
        }
        self.memory.set_overflow(!overflow.is_empty());
        self.posted.update(|count| count + 1);
        if let Some(eventfd) = self.eventfd.borrow().as_ref().filter(|_| has_new && self.memory.wants_eventfd()) {
            notify(eventfd);
        }
        has_new
    }
}

impl Device for Ring {
    fn copy(&self, copier: &mut Copier) -> Option<Box<dyn Device>> {
        Some(Box::new(self.duplicate(copier)))
    }

    fn poll(&self) -> Events {
        let has_completions = self.memory.completions() > 0 || !self.overflow.borrow().is_empty();
        when(has_completions, IN) | when(self.memory.submissions() < self.memory.entries, OUT)
    }

    fn edges(&self) -> Edges {
        Edges { read: self.posted.get(), write: self.posted.get() }
    }
}

/// The rings of a machine, oldest first.
#[derive(Default)]
pub(in crate::linux) struct Rings(Vec<Weak<File>>);

duplicate!(Rings: deep [0]);

impl Rings {
    pub(in crate::linux) fn add(&mut self, ring: &Rc<File>) {
        self.0.retain(|known| known.strong_count() > 0);
        self.0.push(Rc::downgrade(ring));
    }

    pub(in crate::linux) fn files(&self) -> Vec<Rc<File>> {
        self.0.iter().filter_map(Weak::upgrade).collect()
    }

    /// Returns when some request can make progress.
    pub(in crate::linux) fn next_wakeup(&self) -> Option<Nanos> {
        self.files().iter().filter_map(|file| file.device::<Ring>()?.requests.borrow().next_wakeup()).min()
    }

    /// Cancels the requests of a thread that ends.
    pub(in crate::linux) fn forget_thread(&self, tid: Tid) {
        for file in self.files() {
            file.device::<Ring>().iter().for_each(|ring| ring.requests.borrow_mut().abandon(tid));
        }
    }
}
