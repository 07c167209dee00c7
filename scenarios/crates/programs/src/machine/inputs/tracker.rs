//! Collects the inputs of all runs of a program.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use shaketable_core::runtime::identity::SystemIdentity;
use shaketable_core::runtime::provenance::FileHash;

use super::{Input, MISSING, hashes, identify_copies};
use crate::spec::program::Program;

/// The index of the host's libraries changes with every package. The libraries that it selects
/// are inputs themselves.
const LIBRARY_INDEX: &str = "ld.so.cache";

thread_local! {
    /// The tracker of this thread's run.
    static CURRENT: RefCell<Option<Arc<Tracker>>> = const { RefCell::new(None) };
}

pub(crate) struct Tracker {
    program: Arc<Program>,
    seen: Mutex<Seen>,
}

/// Each input keeps its first value, because it may be edited while a search runs.
#[derive(Default)]
struct Seen {
    stamps: BTreeMap<Input, Option<String>>,
    /// The stamps of the bind mounts that machines copy; `None` before the first run.
    copies: Option<Vec<FileHash>>,
    /// `None` unless a command needs it, because hashing takes long.
    identity: Option<SystemIdentity>,
}

impl Tracker {
    pub(crate) fn new(program: Arc<Program>) -> Arc<Tracker> {
        Arc::new(Tracker { program, seen: Mutex::default() })
    }

    fn seen(&self) -> MutexGuard<'_, Seen> {
        self.seen.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Makes further runs add the hashes of their inputs to the identity.
    pub(crate) fn start_identity(&self) {
        self.seen().identity.get_or_insert_with(|| self.program.present_identity(&SystemIdentity::default()));
    }

    pub(crate) fn identity(&self) -> SystemIdentity {
        self.seen().identity.clone().unwrap_or_default()
    }

    /// Calls `run`, and collects the inputs of its machines.
    pub(crate) fn track<T>(self: &Arc<Tracker>, run: impl FnOnce() -> T) -> T {
        struct Restore(Option<Arc<Tracker>>);
        impl Drop for Restore {
            fn drop(&mut self) {
                CURRENT.set(self.0.take());
            }
        }
        self.seen().copies.get_or_insert_with(|| self.stamp_copies());
        let _restore = Restore(CURRENT.replace(Some(Arc::clone(self))));
        run()
    }

    /// Returns whether an input has changed since a run first read it.
    pub(crate) fn has_changes(&self) -> bool {
        let seen = self.seen();
        seen.stamps.iter().any(|(input, stamp)| input.stamp(&self.program) != *stamp)
            || seen.copies.as_ref().is_some_and(|copies| *copies != self.stamp_copies())
    }

    fn stamp_copies(&self) -> Vec<FileHash> {
        identify_copies(&self.program, hashes::stamp)
    }

    fn add(&self, input: &Input) {
        let Seen { stamps, identity, .. } = &mut *self.seen();
        let unhashed = identity.as_mut().filter(|_| !input.path.ends_with(LIBRARY_INDEX));
        let mut unhashed = unhashed.filter(|identity| !identity.0.contains_key(&input.to_string()));
        if stamps.contains_key(input) && unhashed.is_none() {
            return;
        }
        // The hash function selects its instructions with `cpuid`.
        shaketable_guest::unrestricted(&mut || {
            stamps.entry(input.clone()).or_insert_with(|| input.stamp(&self.program));
            if let Some(identity) = &mut unhashed {
                let hash = input.hash(&self.program).unwrap_or_else(|| MISSING.to_owned());
                identity.0.insert(input.to_string(), hash);
            }
        });
    }
}

/// Returns whether new machines must report their inputs.
pub(in crate::machine) fn are_tracked() -> bool {
    CURRENT.with_borrow(Option::is_some)
}

/// Adds an input to the tracker of this thread's run, if it has one.
pub(super) fn add(input: &Input) {
    CURRENT.with_borrow(|tracker| tracker.iter().for_each(|tracker| tracker.add(input)));
}
