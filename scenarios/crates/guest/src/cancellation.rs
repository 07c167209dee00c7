//! Ends the machines of a run early, at the request of another thread.

use std::cell::RefCell;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::Error;

thread_local! {
    static FLAG: RefCell<Option<Arc<AtomicBool>>> = const { RefCell::new(None) };
}

/// Restores the flag of an enclosing scope when it is dropped.
pub struct Scope(Option<Arc<AtomicBool>>);

impl Scope {
    /// Makes the machines of the calling thread fail as soon as `flag` is set. Their results are
    /// meaningless from then on.
    pub fn enter(flag: Arc<AtomicBool>) -> Scope {
        Scope(FLAG.replace(Some(flag)))
    }
}

impl Drop for Scope {
    fn drop(&mut self) {
        FLAG.set(self.0.take());
    }
}

/// Returns whether the run of the calling thread has been cancelled.
pub fn is_requested() -> bool {
    FLAG.with_borrow(|flag| flag.as_ref().is_some_and(|flag| flag.load(Ordering::Relaxed)))
}

pub(crate) fn check() -> Result<(), Error> {
    if is_requested() { Err(Error("the run was cancelled".to_owned())) } else { Ok(()) }
}
