//! Evidence for dependencies, looked up when a cycle is reported.

use super::graph::{Edge, Kind, Link};
use super::history::{Key, ListOp, Op, RegisterOp, TransactionId, Value};
use super::keys::Ground;
use super::lists::List;
use super::observations::Observations;
use super::prepare::{Prepared, Version, Write};
use super::registers::Register;
use super::report::{Basis, Dependency, Seen, Step};

/// Facts about the keys of a history, for one kind of operations.
pub(super) trait Keys<O> {
    /// Returns what a transaction saw when it read from a write, given by its index in the table of
    /// writes; of a list, this many elements.
    fn read(&self, prepared: &Prepared<'_, O>, reader: u32, key: u32, write: usize, length: u32) -> Seen;
    /// Returns the content of a version.
    fn version(&self, key: u32, version: u32) -> Seen;
    /// Returns the value that created a version, which is not the initial one.
    fn made(&self, key: u32, version: u32) -> Value;
    /// Returns the versions of each key whose order is open.
    fn open(&self) -> Vec<(u32, Vec<Version>)>;
    /// Returns how it is known that one version comes before another.
    fn basis(&self, prepared: &Prepared<'_, O>, key: u32, from: u32, to: u32) -> Basis;
}

/// A history and its [`Keys`] without the type of operations, so that reporting is compiled once.
pub(super) trait Facts {
    /// See [`Keys::open`].
    fn open(&self) -> Vec<(u32, Vec<Version>)>;
    /// Returns a key's name and the values that created two of its versions.
    fn values(&self, key: u32, earlier: u32, later: u32) -> (Key, Value, Value);
    /// Returns a cycle with its evidence.
    fn explain(&self, cycle: &[Link]) -> Vec<Step>;
    /// Returns the reads and versions. The history must be read committed.
    fn observations(&self) -> Observations;
}

impl<O: Op, K: Keys<O>> Facts for (&Prepared<'_, O>, &K) {
    fn open(&self) -> Vec<(u32, Vec<Version>)> {
        self.1.open()
    }

    fn values(&self, key: u32, earlier: u32, later: u32) -> (Key, Value, Value) {
        let (prepared, keys) = self;
        (prepared.name(key), keys.made(key, earlier), keys.made(key, later))
    }

    fn explain(&self, cycle: &[Link]) -> Vec<Step> {
        explain(self.0, self.1, cycle)
    }

    fn observations(&self) -> Observations {
        Observations::new(self.0)
    }
}

fn explain<O: Op>(prepared: &Prepared<'_, O>, keys: &impl Keys<O>, cycle: &[Link]) -> Vec<Step> {
    let id = |transaction: u32| prepared.history[transaction as usize].id;
    let step = |link: &Link| Step { from: id(link.from), to: id(link.to), why: why(prepared, keys, link) };
    cycle.iter().map(step).collect()
}

fn why<O: Op>(prepared: &Prepared<'_, O>, keys: &impl Keys<O>, link: &Link) -> Dependency {
    let Edge { kind, key, from, to } = link.edge;
    match kind {
        Kind::Ww => Dependency::Ww {
            key: prepared.name(key),
            earlier: keys.made(key, from),
            later: keys.made(key, to),
            basis: keys.basis(prepared, key, from, to),
        },
        Kind::Wr => Dependency::Wr {
            key: prepared.name(key),
            value: prepared.write_at(from as usize).value,
            seen: keys.read(prepared, link.to, key, from as usize, to),
        },
        Kind::Rw => Dependency::Rw {
            key: prepared.name(key),
            seen: keys.version(key, from),
            later: keys.made(key, to),
            basis: keys.basis(prepared, key, from, to),
        },
        Kind::Process => Dependency::Process(prepared.history[link.from as usize].process),
        Kind::RealTime | Kind::Via => Dependency::RealTime,
    }
}

impl Keys<ListOp> for Vec<List<'_>> {
    fn open(&self) -> Vec<(u32, Vec<Version>)> {
        let version =
            |(writer, version): &(u32, u32)| Version { version: *version, writer: *writer, readers: Vec::new() };
        let keys = (0..).zip(self).map(|(key, list)| (key, list.unread().iter().map(version).collect::<Vec<_>>()));
        keys.filter(|(_, versions)| versions.len() > 1).collect()
    }

    fn read(&self, prepared: &Prepared<'_, ListOp>, reader: u32, key: u32, write: usize, length: u32) -> Seen {
        let Write { value, version, .. } = *prepared.write_at(write);
        let mut lists = prepared.history[reader as usize].ops.iter().filter_map(|op| match op {
            ListOp::Read { key: of, list: Some(list) } if prepared.key(*of) == key => Some(list),
            _ => None,
        });
        // The versions of a list without an order have no number, and only its last one counts.
        let place = if version == 0 { length } else { version } as usize - 1;
        let list = lists.find(|list| list.len() == length as usize && list.get(place) == Some(&value));
        list.map_or_else(|| Seen::end(&[value]), |list| Seen::near(list, place))
    }

    fn version(&self, key: u32, version: u32) -> Seen {
        Seen::end(&self[key as usize].longest[..version as usize])
    }

    fn made(&self, key: u32, version: u32) -> Value {
        self[key as usize].order[version as usize - 1].value
    }

    fn basis(&self, prepared: &Prepared<'_, ListOp>, key: u32, from: u32, to: u32) -> Basis {
        let List { longest, reader, .. } = self[key as usize];
        let by = prepared.history[reader as usize].id;
        if from as usize > longest.len() {
            return Basis::Case;
        }
        match to as usize {
            place if place <= longest.len() => Basis::Read(by, Seen::near(longest, place)),
            _ if longest.is_empty() => Basis::Unread(None),
            _ => Basis::Unread(Some((by, Seen::end(longest)))),
        }
    }
}

impl Keys<RegisterOp> for Vec<Register> {
    fn open(&self) -> Vec<(u32, Vec<Version>)> {
        let keys = (0..).zip(self).filter(|(_, register)| !register.is_ordered());
        keys.map(|(key, register)| (key, register.read_by())).collect()
    }

    fn read(&self, prepared: &Prepared<'_, RegisterOp>, _: u32, _: u32, write: usize, _: u32) -> Seen {
        Seen::Register(Some(prepared.write_at(write).value))
    }

    fn version(&self, key: u32, version: u32) -> Seen {
        Seen::Register(self[key as usize].value(version))
    }

    fn made(&self, key: u32, version: u32) -> Value {
        self[key as usize].versions[version as usize - 1].0
    }

    fn basis(&self, prepared: &Prepared<'_, RegisterOp>, key: u32, from: u32, to: u32) -> Basis {
        let id = |transaction: u32| -> TransactionId { prepared.history[transaction as usize].id };
        let orders = &self[key as usize].orders;
        match orders.binary_search_by_key(&(from, to), |order| (order.from, order.to)).map(|at| orders[at].ground) {
            Ok(Ground::Replaced(by)) => Basis::Replaced(id(by)),
            Ok(Ground::LinearizableKeys(first, second)) => Basis::LinearizableKeys(id(first), id(second)),
            Ok(Ground::SequentialKeys(first, second)) => Basis::SequentialKeys(id(first), id(second)),
            Err(_) if from == 0 => Basis::Initial,
            // All other orders that are known are in the table.
            Err(_) => Basis::Case,
        }
    }
}
