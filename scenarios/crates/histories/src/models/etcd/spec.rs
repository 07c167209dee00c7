//! The sequential specification of etcd's key-value store: one object with a global revision.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::ops::Bound;

use serde::Serialize;
use shaketable_sim::base::id::Key;
use shaketable_sim::spec::Spec;

/// The revision of an empty store.
const FIRST_REVISION: u64 = 1;

#[derive(Clone, Debug)]
pub(crate) struct Etcd;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
pub(crate) struct Op {
    pub(super) request: Request,
    /// Whether results include the versions of keys. Older reports lack them.
    pub(super) has_versions: bool,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
pub(super) enum Request {
    /// A read at this revision, or at the current one if it is 0.
    Range(Range, u64),
    Txn {
        conditions: Vec<Condition>,
        success: Vec<Step>,
        failure: Vec<Step>,
    },
    Grant(i64),
    Revoke(i64),
}

/// The keys from `start` up to, but excluding, `end`. An empty `end` selects only `start`, and
/// `"\0"` sets no bound. A `limit` of 0 is none.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
pub(super) struct Range {
    pub(super) start: String,
    pub(super) end: String,
    pub(super) limit: u64,
}

/// A comparison with a key's revision or version, both of which are 0 if it does not exist.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
pub(super) enum Condition {
    Revision(String, u64),
    Version(String, u64),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
pub(super) enum Step {
    Range(Range),
    Put { key: String, value: u32, lease: Option<i64> },
    Delete(String),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
pub(crate) struct Ret {
    /// The revision of the store after the request.
    pub(super) revision: u64,
    /// Whether the conditions of a transaction held. For a read, whether its revision exists.
    pub(super) succeeded: bool,
    /// For each step, the number of matching or deleted keys, and the entries that it read.
    pub(super) results: Vec<(u64, Vec<(String, Entry)>)>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default, Serialize)]
pub(super) struct Entry {
    pub(super) value: u32,
    /// The revision of the last put.
    pub(super) revision: u64,
    /// The number of puts since the key was created.
    pub(super) version: u64,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize)]
pub(crate) struct Store {
    /// Number of requests that have changed a key.
    changes: u64,
    /// Each key's entry and lease.
    entries: BTreeMap<String, (Entry, Option<i64>)>,
    leases: BTreeSet<i64>,
}

impl Store {
    fn revision(&self) -> u64 {
        FIRST_REVISION + self.changes
    }

    fn entry(&self, key: &str) -> Entry {
        self.entries.get(key).map(|(entry, _)| *entry).unwrap_or_default()
    }

    fn range(&self, Range { start, end, limit }: &Range, has_versions: bool) -> (u64, Vec<(String, Entry)>) {
        let from = self.entries.range::<String, _>((Bound::Included(start), Bound::Unbounded));
        let matching =
            from.take_while(|(key, _)| if end.is_empty() { *key == start } else { *key < end || end == "\0" });
        let returned = matching.clone().take(if *limit == 0 { usize::MAX } else { *limit as usize });
        let visible = |entry: Entry| Entry { version: if has_versions { entry.version } else { 0 }, ..entry };
        (matching.count() as u64, returned.map(|(key, (entry, _))| (key.clone(), visible(*entry))).collect())
    }

    /// Applies the steps of a transaction. They share one revision.
    fn execute(&mut self, steps: &[Step], has_versions: bool) -> Vec<(u64, Vec<(String, Entry)>)> {
        let (revision, mut has_changed) = (self.revision() + 1, false);
        let mut results = Vec::new();
        for step in steps {
            results.push(match step {
                Step::Range(range) => self.range(range, has_versions),
                Step::Put { key, value, lease } => {
                    if lease.is_none_or(|lease| self.leases.contains(&lease)) {
                        let entry = Entry { value: *value, revision, version: self.entry(key).version + 1 };
                        self.entries.insert(key.clone(), (entry, *lease));
                        has_changed = true;
                    }
                    (0, Vec::new())
                }
                Step::Delete(key) => {
                    let existed = self.entries.remove(key).is_some();
                    has_changed |= existed;
                    (existed.into(), Vec::new())
                }
            });
        }
        self.changes += u64::from(has_changed);
        results
    }
}

impl Spec for Etcd {
    type Op = Op;
    type Ret = Ret;
    type State = Store;

    fn key(_: &Op) -> Key {
        Key::at(0)
    }

    fn apply(store: &mut Store, op: &Op) -> Ret {
        let (mut succeeded, mut results) = (true, Vec::new());
        match &op.request {
            Request::Range(..) => return Etcd::apply_read(store, op),
            Request::Txn { conditions, success, failure } => {
                succeeded = conditions.iter().all(|condition| match condition {
                    Condition::Revision(key, revision) => store.entry(key).revision == *revision,
                    Condition::Version(key, version) => store.entry(key).version == *version,
                });
                results = store.execute(if succeeded { success } else { failure }, op.has_versions);
            }
            // A client that got no response records the lease 0, and cannot use it.
            Request::Grant(lease) => store.leases.extend((*lease != 0).then_some(*lease)),
            Request::Revoke(lease) => {
                let before = store.entries.len();
                store.leases.remove(lease);
                store.entries.retain(|_, (_, attached)| *attached != Some(*lease));
                store.changes += u64::from(store.entries.len() < before);
            }
        }
        Ret { revision: store.revision(), succeeded, results }
    }

    fn is_read(op: &Op) -> bool {
        matches!(op.request, Request::Range(..))
    }

    fn apply_read(store: &Store, op: &Op) -> Ret {
        let Request::Range(range, at) = &op.request else { return Etcd::apply(&mut store.clone(), op) };
        let revision = store.revision();
        let results = is_current(*at, revision).then(|| store.range(range, op.has_versions));
        Ret { revision, succeeded: *at <= revision, results: results.into_iter().collect() }
    }

    fn too_late(store: &Store, _: &Op, ret: &Ret) -> bool {
        store.revision() > ret.revision
    }
}

/// Returns whether a read at a revision sees the current state. The store keeps no other.
pub(super) fn is_current(at: u64, revision: u64) -> bool {
    at == 0 || at == revision
}

impl fmt::Display for Op {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}", self.request)
    }
}

impl fmt::Display for Ret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "revision {}{}", self.revision, if self.succeeded { "" } else { " failed" })
    }
}
