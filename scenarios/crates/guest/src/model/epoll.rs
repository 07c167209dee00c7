//! `epoll` instances, with level-triggered, edge-triggered and one-shot interests.

pub(crate) mod exclusive;

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::{Rc, Weak};

use super::abi::{EEXIST, EINVAL, ENOENT, ERR, Edges, Events, HUP, IN, OUT, RDHUP, Result};
use super::duplicate::{Copier, Duplicate};
use super::socket::PRI;
use super::watch::Changes;

pub(crate) const EXCLUSIVE: Events = 1 << 28;
const WAKEUP: Events = 1 << 29;
const ONE_SHOT: Events = 1 << 30;
pub(crate) const EDGE_TRIGGERED: Events = 1 << 31;

/// The flags that may accompany `EXCLUSIVE`. 0x5 is `EPOLLIN | EPOLLOUT`.
const WITH_EXCLUSIVE: Events = 0x5 | ERR | HUP | WAKEUP | EDGE_TRIGGERED | EXCLUSIVE;

/// Something whose readiness can be watched.
pub(crate) trait Pollable {
    fn poll(&self) -> Events;
    fn edges(&self) -> Edges;

    /// Removes a key from the changes until its next change. A file that cannot tell leaves it.
    fn watch(&self, changes: &Changes, key: u64);
}

#[derive(Debug)]
struct Interest<T> {
    fd: i32,
    /// An interest ends when the last descriptor of its file is closed.
    file: Weak<T>,
    events: Events,
    data: u64,
    disabled: bool,
    /// The file's edges when it was last reported.
    reported: Option<Edges>,
    /// For an exclusive interest, whether an event has reached it since it was last idle.
    reached: Option<Rc<Cell<bool>>>,
}

impl<T: Duplicate + 'static> Duplicate for Interest<T> {
    fn duplicate(&self, copier: &mut Copier) -> Self {
        Interest { file: self.file.duplicate(copier), reached: self.reached.duplicate(copier), ..*self }
    }
}

impl<T: Pollable> Interest<T> {
    fn ready(&self) -> Option<(Events, Edges)> {
        let is_armed = !self.disabled && self.reached.as_deref().is_none_or(Cell::get);
        let file = self.file.upgrade().filter(|_| is_armed)?;
        let edges = file.edges();
        let woken = |seen: Edges| {
            (self.events & OUT != 0 && edges.write != seen.write)
                || (self.events & (IN | RDHUP | PRI) != 0 && edges.read != seen.read)
        };
        if self.events & EDGE_TRIGGERED != 0 && !self.reported.is_none_or(woken) {
            return None;
        }
        Some((file.poll() & (self.events | ERR | HUP), edges)).filter(|(events, _)| *events != 0)
    }
}

#[derive(Debug)]
pub(crate) struct Epoll<T> {
    /// The keys ascend in the order of insertion.
    interests: BTreeMap<u64, Interest<T>>,
    by_descriptor: BTreeSet<(i32, u64)>,
    next_key: u64,
    /// The key at which a search begins. The lower keys come last.
    start: u64,
    /// The interests that may be ready.
    changes: Changes,
    /// The number of interests above which an addition looks for closed files.
    sweep_above: usize,
}

impl<T: Duplicate + 'static> Duplicate for Epoll<T> {
    fn duplicate(&self, copier: &mut Copier) -> Self {
        Epoll {
            interests: self.interests.duplicate(copier),
            by_descriptor: self.by_descriptor.clone(),
            changes: Changes::of(self.interests.keys().copied()),
            ..*self
        }
    }
}

impl<T: Pollable> Epoll<T> {
    pub(crate) fn new() -> Epoll<T> {
        let (interests, by_descriptor, changes) = Default::default();
        Epoll { interests, by_descriptor, next_key: 0, start: 0, changes, sweep_above: 0 }
    }

    fn find(&self, fd: i32, file: &Rc<T>) -> Option<u64> {
        let mut keys = self.by_descriptor.range((fd, 0)..=(fd, u64::MAX)).map(|&(_, key)| key);
        keys.find(|key| self.interests[key].file.as_ptr() == Rc::as_ptr(file))
    }

    fn push(&mut self, interest: Interest<T>) {
        self.by_descriptor.insert((interest.fd, self.next_key));
        self.interests.insert(self.next_key, interest);
        self.changes.insert(self.next_key);
        self.next_key += 1;
    }

    fn extract(&mut self, key: u64) -> Option<Interest<T>> {
        self.changes.remove(key);
        let interest = self.interests.remove(&key)?;
        self.by_descriptor.remove(&(interest.fd, key));
        Some(interest)
    }

    /// Forgets closed files, and makes the end of the keys the end of a search.
    fn tidy(&mut self) {
        if self.interests.len() > self.sweep_above {
            for key in self.changes.since(0) {
                if self.interests.get(&key).is_none_or(|interest| interest.file.strong_count() == 0) {
                    self.extract(key);
                }
            }
            // A sweep for each addition would take quadratic time.
            self.sweep_above = 2 * self.interests.len();
        }
        while let Some(&key) = self.interests.keys().next().filter(|&&key| key < self.start) {
            self.extract(key).into_iter().for_each(|interest| self.push(interest));
        }
    }

    pub(crate) fn add(&mut self, fd: i32, file: &Rc<T>, events: Events, data: u64) -> Result<()> {
        if events & EXCLUSIVE != 0 && events & !WITH_EXCLUSIVE != 0 {
            return Err(EINVAL);
        } else if self.find(fd, file).is_some() {
            return Err(EEXIST);
        }
        self.tidy();
        let file = Rc::downgrade(file);
        self.push(Interest { fd, file, events, data, disabled: false, reported: None, reached: None });
        Ok(())
    }

    /// Makes an interest report only the events that set this flag.
    pub(crate) fn restrict(&mut self, fd: i32, file: &Rc<T>, reached: Rc<Cell<bool>>) {
        if let Some(interest) = self.find(fd, file).and_then(|key| self.interests.get_mut(&key)) {
            interest.reached = Some(reached);
        }
    }

    pub(crate) fn modify(&mut self, fd: i32, file: &Rc<T>, events: Events, data: u64) -> Result<()> {
        if (events | self.find(fd, file).map_or(0, |key| self.interests[&key].events)) & EXCLUSIVE != 0 {
            return Err(EINVAL);
        }
        self.remove(fd, file)?;
        self.add(fd, file, events, data)
    }

    pub(crate) fn remove(&mut self, fd: i32, file: &Rc<T>) -> Result<()> {
        self.extract(self.find(fd, file).ok_or(ENOENT)?);
        Ok(())
    }

    pub(crate) fn files(&self) -> impl Iterator<Item = Rc<T>> {
        self.interests.values().filter_map(|interest| interest.file.upgrade())
    }

    /// Returns the events of an interest. One that has none is skipped until its file changes.
    fn check(&self, key: u64) -> Option<(Events, Edges)> {
        let Some(interest) = self.interests.get(&key) else {
            self.changes.remove(key);
            return None;
        };
        let ready = interest.ready();
        // An exclusive interest also becomes ready without a change of its file.
        if let Some(file) = interest.file.upgrade().filter(|_| ready.is_none() && interest.reached.is_none()) {
            file.watch(&self.changes, key);
        }
        ready
    }

    pub(crate) fn is_ready(&self) -> bool {
        self.changes.since(0).any(|key| self.check(key).is_some())
    }

    /// Returns up to `max` events with their data. The next call starts after the last of them.
    pub(crate) fn take(&mut self, max: usize) -> Vec<(Events, u64)> {
        let (mut taken, start) = (Vec::new(), self.start);
        for key in self.changes.since(start).chain(self.changes.since(0).take_while(|&key| key < start)) {
            let ready = self.check(key);
            let Some(interest) = self.interests.get_mut(&key).filter(|one| one.file.strong_count() > 0) else {
                self.extract(key);
                continue;
            };
            if let Some(reached) = &interest.reached {
                reached.set(ready.is_some() && interest.events & EDGE_TRIGGERED == 0);
            }
            let Some((events, edges)) = ready else { continue };
            (interest.reported, interest.disabled) = (Some(edges), interest.events & ONE_SHOT != 0);
            taken.push((events, interest.data));
            if taken.len() == max {
                self.start = key + 1;
                break;
            }
        }
        taken
    }
}
