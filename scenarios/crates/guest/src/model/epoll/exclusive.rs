//! `EPOLLEXCLUSIVE`. An event visits the exclusive interests in its file, oldest first, and stops
//! at the first whose instance has a waiting thread.

use std::cell::Cell;
use std::rc::{Rc, Weak};

use super::Pollable;
use crate::model::abi::{ERR, Edges, Events, HUP, IN, OUT, RDHUP};
use crate::model::duplicate::duplicate;
use crate::model::file::File;

struct Entry {
    epoll: Weak<File>,
    file: Weak<File>,
    events: Events,
    /// The interest's flag that an event has reached it.
    reached: Weak<Cell<bool>>,
    /// The state of the file at the last distribution.
    seen: (Edges, Events),
}

duplicate!(Entry: deep [epoll, file, reached] clone [events, seen]);

/// The exclusive interests of a machine.
#[derive(Default)]
pub(crate) struct Exclusive(Vec<Entry>);

duplicate!(Exclusive: deep [0]);

impl Exclusive {
    /// Returns the flag for a new interest. Dropping it ends the registration.
    pub(crate) fn register(&mut self, epoll: &Rc<File>, file: &Rc<File>, events: Events) -> Rc<Cell<bool>> {
        let seen = (file.edges(), file.poll());
        let flag = Rc::new(Cell::new(seen.1 & (events | ERR | HUP) != 0));
        let [epoll, file] = [epoll, file].map(Rc::downgrade);
        self.0.push(Entry { epoll, file, events, reached: Rc::downgrade(&flag), seen });
        flag
    }

    /// Distributes the events since the last call.
    pub(crate) fn distribute(&mut self, has_waiter: &dyn Fn(&Rc<File>) -> bool) {
        // The file and the events of each wakeup so far.
        let mut wakeups: Vec<(*const File, Events)> = Vec::new();
        self.0.retain_mut(|Entry { epoll, file, events, reached, seen }| {
            let Some(((epoll, file), reached)) = epoll.upgrade().zip(file.upgrade()).zip(reached.upgrade()) else {
                return false;
            };
            let (edges, ready) = (file.edges(), file.poll());
            let (old, was_ready) = std::mem::replace(seen, (edges, ready));
            let new = ready & !was_ready;
            if new & (ERR | HUP | RDHUP) != 0 {
                reached.set(true); // A change of state wakes everyone.
            }
            for (kind, count) in [(IN, edges.read.abs_diff(old.read)), (OUT, edges.write.abs_diff(old.write))] {
                let wakeup = (Rc::as_ptr(&file), kind);
                let taken = wakeups.iter().filter(|&&other| other == wakeup).count() as u64;
                if ready & *events & kind != 0 && taken < count.max((new & kind != 0).into()) {
                    reached.set(true);
                    wakeups.extend(has_waiter(&epoll).then_some(wakeup));
                }
            }
            true
        });
    }
}
