//! The state of a node: the keys that it owns, and the hints that it keeps for other owners.

use std::collections::BTreeSet;

use shaketable_sim::base::id::{Key, NodeId};
use shaketable_sim::base::sorted::Map;
use shaketable_sim::machine::Stored;
use shaketable_sim::node::Recovered;
use shaketable_sim::spec::Data;

use super::config::Config;
use super::membership::Ring;
use super::rules::Rules;
use super::types::{Hint, Record};
use super::versions::{Object, Past};

/// The state of a node: a function of its journal.
///
/// Guarantee: no key is both owned and kept as a hint.
#[derive(Clone, Debug)]
pub struct Replica<V> {
    /// `None` until the ring has changed.
    ring: Option<Ring>,
    owned: Map<Key, Object<V>>,
    hints: Map<Key, Hint<V>>,
    /// The keys of which it once knew something and then nothing any more, not even which of their
    /// writes are its own.
    forgotten: BTreeSet<Key>,
    /// The highest counter of any write that it has ever kept: its Lamport clock.
    counter: u64,
    /// Number of records in its journal.
    records: usize,
    /// Every key that has changed, in order, for the invariants and the Merkle trees.
    changes: Vec<Key>,
}

impl<V: Data + PartialEq + Default> Replica<V> {
    /// Reads a journal. Returns the state, and whether a torn record was cut off the end.
    ///
    /// # Errors
    /// Fails if durable data is lost; the text says how this was detected.
    pub(super) fn recover(disk: &Recovered<Record<V>>) -> Result<(Replica<V>, bool), &'static str> {
        let (records, torn) = match disk.records.split_last() {
            Some((Stored::Damaged, rest)) => (rest, true),
            _ => (disk.records.as_slice(), false),
        };
        if records.is_empty() && !disk.first_boot && !torn {
            return Err("the journal is empty: the disk was lost, including versions and their counters");
        }
        let mut replica = Replica::blank();
        for record in records {
            match record {
                Stored::Intact(record) => replica.apply(record),
                Stored::Damaged => return Err("a durable record is corrupt: versions or counters are lost"),
            }
        }
        Ok((replica, torn))
    }

    fn blank() -> Replica<V> {
        Replica {
            ring: None,
            owned: Map::new(),
            hints: Map::new(),
            forgotten: BTreeSet::new(),
            counter: 0,
            records: 0,
            changes: Vec::new(),
        }
    }

    /// Returns the latest ring that it has written, or `None` if that is the first.
    pub(super) fn ring(&self) -> Option<&Ring> {
        self.ring.as_ref()
    }

    /// Returns all keys that it keeps as an owner.
    pub fn owned(&self) -> impl Iterator<Item = (Key, &Object<V>)> {
        self.owned.iter().map(|(&key, object)| (key, object))
    }

    /// Returns all keys that it keeps for other owners.
    pub fn hints(&self) -> impl Iterator<Item = (Key, &Hint<V>)> {
        self.hints.iter().map(|(&key, hint)| (key, hint))
    }

    /// Returns the hint for a key, if there is one.
    pub fn hint(&self, key: Key) -> Option<&Hint<V>> {
        self.hints.get(&key)
    }

    /// Returns everything that it knows of a key, as an owner or from a hint.
    pub fn object(&self, key: Key) -> Option<&Object<V>> {
        self.owned.get(&key).or_else(|| self.hints.get(&key).map(|hint| &hint.object))
    }

    /// Returns everything that it knows of a key as an owner.
    pub(super) fn owned_object(&self, key: Key) -> Option<&Object<V>> {
        self.owned.get(&key)
    }

    /// Returns whether it keeps a key as an owner.
    pub(super) fn owns(&self, key: Key) -> bool {
        self.owned.contains_key(&key)
    }

    /// Returns whether it keeps nothing.
    pub(super) fn is_empty(&self) -> bool {
        self.owned.is_empty() && self.hints.is_empty()
    }

    /// Returns whether it has ever forgotten what it knew of a key.
    pub(super) fn has_forgotten(&self, key: Key) -> bool {
        self.forgotten.contains(&key)
    }

    /// Returns whether it owns a key that is deleted, and knows of exactly these writes of it.
    pub(super) fn has_tombstone(&self, key: Key, past: &Past) -> bool {
        self.owned.get(&key).is_some_and(|object| object.is_deleted() && object.past() == past)
    }

    /// Returns the highest counter that it has kept.
    pub(super) fn counter(&self) -> u64 {
        self.counter
    }

    /// Returns the keys of all changes since the node booted, those replayed from the journal
    /// first.
    pub(super) fn changes(&self) -> &[Key] {
        &self.changes
    }

    /// Returns the record that adds these versions to a key which the node owns, or `None` if there
    /// is nothing new.
    pub(super) fn own(&self, key: Key, told: &Object<V>, config: &Config) -> Option<Record<V>> {
        let mut object = self.owned.get(&key).cloned().unwrap_or_default();
        object.merge(told, config.versions, config.rules).then_some(Record::Owned { key, object })
    }

    /// Returns the record that adds these versions to the hint for a key's owners, or `None` if
    /// there is nothing new.
    pub(super) fn stand_in(
        &self,
        key: Key,
        told: &Object<V>,
        owners: impl IntoIterator<Item = NodeId>,
        config: &Config,
    ) -> Option<Record<V>> {
        let known = self.hints.get(&key);
        let mut hint = known.cloned().unwrap_or_else(|| Hint { object: Object::default(), missing: BTreeSet::new() });
        hint.object.merge(told, config.versions, config.rules);
        hint.missing.extend(owners);
        (known != Some(&hint)).then_some(Record::Hinted { key, hint })
    }

    /// Returns the record to write when an owner has acknowledged the writes that a hint knew of,
    /// if there is one.
    pub(super) fn handed_over(&self, key: Key, owner: NodeId, past: &Past, rules: &dyn Rules) -> Option<Record<V>> {
        let mut hint = self.hints.get(&key).filter(|hint| rules.may_forget_hint(past, hint.object.past()))?.clone();
        let changed = hint.missing.remove(&owner);
        match hint.missing.is_empty() {
            true => Some(Record::HandedOver { key }),
            false => changed.then_some(Record::Hinted { key, hint }),
        }
    }

    /// Returns the records to write when the ring has changed, so that the node keeps each key as
    /// the present ring requires:
    /// - a key that it no longer owns becomes a hint for its owners;
    /// - a hint for a key that it now owns becomes an owned key;
    /// - a hint for nodes that no longer own the key is readdressed to the present owners.
    pub(super) fn settled(
        &self,
        me: NodeId,
        mut owners: impl FnMut(Key) -> BTreeSet<NodeId>,
        rules: &dyn Rules,
    ) -> Vec<Record<V>> {
        let resigned = |object: &Object<V>, owners: BTreeSet<NodeId>| Hint { object: object.clone(), missing: owners };
        let mut records = Vec::new();
        for (&key, object) in self.owned.iter() {
            let owners = owners(key);
            if !owners.contains(&me) {
                records.push(Record::Hinted { key, hint: resigned(object, owners) });
            }
        }
        for (&key, Hint { object, missing }) in self.hints.iter() {
            let owners = owners(key);
            if owners.contains(&me) {
                records.push(Record::Owned { key, object: object.clone() });
            } else if rules.must_readdress(missing, &owners) {
                records.push(Record::Hinted { key, hint: resigned(object, owners) });
            }
        }
        records
    }

    /// Returns the shortest journal with the same state, if the present one has more than `limit`
    /// times as many records as there are keys.
    pub(super) fn compacted(&mut self, limit: usize) -> Option<Vec<Record<V>>> {
        if self.records <= limit.saturating_mul(1 + self.owned.len() + self.hints.len()) {
            return None;
        }
        let forgotten = Record::Forgotten { keys: self.forgotten.clone(), counter: self.counter };
        let ring = self.ring.iter().map(|ring| Record::Ring { ring: ring.clone() });
        let owned = self.owned.iter().map(|(&key, object)| Record::Owned { key, object: object.clone() });
        let hints = self.hints.iter().map(|(&key, hint)| Record::Hinted { key, hint: hint.clone() });
        let header = [Record::Formatted, forgotten].into_iter();
        let records: Vec<Record<V>> = header.chain(ring).chain(owned).chain(hints).collect();
        self.records = records.len();
        Some(records)
    }

    /// Applies a record to the state.
    pub(super) fn apply(&mut self, record: &Record<V>) {
        self.records += 1;
        match record {
            Record::Formatted => {}
            Record::Ring { ring } => self.ring = Some(ring.clone()),
            Record::Forgotten { keys, counter } => {
                self.forgotten.extend(keys);
                self.counter = self.counter.max(*counter);
            }
            Record::Owned { key, object } => {
                self.counter = self.counter.max(object.past().highest());
                self.hints.remove(key);
                self.owned.insert(*key, object.clone());
            }
            Record::Hinted { key, hint } => {
                self.counter = self.counter.max(hint.object.past().highest());
                self.owned.remove(key);
                self.hints.insert(*key, hint.clone());
            }
            Record::HandedOver { key } | Record::Collected { key } => {
                self.owned.remove(key);
                self.hints.remove(key);
                self.forgotten.insert(*key);
            }
        }
        self.changes.extend(record.key());
    }
}

#[cfg(test)]
#[path = "replica_tests.rs"]
mod tests;
