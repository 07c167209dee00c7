//! Tracks which objects have changed, so that the idle ones cost nothing.
//!
//! An owner keeps the keys of its objects in [`Changes`]. When it finds nothing to do for one, it
//! removes the key and watches the object, whose next change adds the key again. A key without a
//! change is harmless, so a copy for a snapshot starts with all keys and no watchers.

use std::cell::{Ref, RefCell, RefMut};
use std::collections::BTreeSet;
use std::rc::{Rc, Weak};

type Keys = RefCell<BTreeSet<u64>>;

/// The keys of the objects that an owner must look at.
#[derive(Debug, Default)]
pub(crate) struct Changes(Rc<Keys>);

impl Changes {
    pub(crate) fn of(keys: impl Iterator<Item = u64>) -> Changes {
        let changes = Changes::default();
        keys.for_each(|key| changes.insert(key));
        changes
    }

    pub(crate) fn insert(&self, key: u64) {
        self.0.borrow_mut().insert(key);
    }

    pub(crate) fn remove(&self, key: u64) {
        self.0.borrow_mut().remove(&key);
    }

    pub(crate) fn contains(&self, key: u64) -> bool {
        self.0.borrow().contains(&key)
    }

    /// Returns the keys from `start` on, in ascending order. They may change in the meantime.
    pub(crate) fn since(&self, start: u64) -> impl Iterator<Item = u64> + use<> {
        let (keys, mut next) = (Rc::clone(&self.0), start);
        std::iter::from_fn(move || {
            let key = *keys.borrow().range(next..).next()?;
            next = key + 1;
            Some(key)
        })
    }
}

/// The owners that wait for the next change of one object.
#[derive(Debug, Default)]
pub(crate) struct Watchers(RefCell<Vec<(Weak<Keys>, u64)>>);

impl Watchers {
    pub(crate) fn add(&self, changes: &Changes, key: u64) {
        let is_same = |keys: &Weak<Keys>, known: u64| known == key && keys.as_ptr() == Rc::as_ptr(&changes.0);
        let mut watchers = self.0.borrow_mut();
        watchers.retain(|(keys, known)| keys.strong_count() > 0 && !is_same(keys, *known));
        watchers.push((Rc::downgrade(&changes.0), key));
    }

    pub(crate) fn notify(&self) {
        for (keys, key) in self.0.borrow_mut().drain(..) {
            if let Some(keys) = keys.upgrade() {
                keys.borrow_mut().insert(key);
            }
        }
    }
}

/// A cell whose every mutable borrow counts as a change.
#[derive(Debug, Default)]
pub(crate) struct Watched<T> {
    value: RefCell<T>,
    pub(crate) watchers: Watchers,
}

impl<T> Watched<T> {
    pub(crate) fn new(value: T) -> Watched<T> {
        Watched { value: RefCell::new(value), watchers: Watchers::default() }
    }

    pub(crate) fn borrow(&self) -> Ref<'_, T> {
        self.value.borrow()
    }

    pub(crate) fn borrow_mut(&self) -> RefMut<'_, T> {
        self.watchers.notify();
        self.value.borrow_mut()
    }

    pub(crate) fn replace(&self, value: T) -> T {
        std::mem::replace(&mut self.borrow_mut(), value)
    }
}
