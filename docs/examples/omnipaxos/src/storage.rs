//! The storage of `omnipaxos`, on the host's disk. `omnipaxos` counts entries from 0, and the host
//! from 1.

use std::cell::Cell;

use omnipaxos::ballot_leader_election::Ballot;
use omnipaxos::storage::{Entry, Snapshot, StopSign, Storage, StorageOp, StorageResult};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use shaketable::replicated_log::Replica;

use crate::node::PaxosNode;

thread_local! {
    /// The scenario's parameter, because `Snapshot::use_snapshots` has no argument. A run stays on
    /// one thread.
    pub(crate) static USE_SNAPSHOTS: Cell<bool> = const { Cell::new(false) };
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Command(pub(crate) String);

impl Entry for Command {
    type Snapshot = Commands;
}

/// A snapshot that keeps every command, so that the host checks each of them.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Commands(pub(crate) Vec<Command>);

impl Snapshot<Command> for Commands {
    fn create(entries: &[Command]) -> Self {
        Commands(entries.to_vec())
    }

    fn merge(&mut self, delta: Self) {
        self.0.extend(delta.0);
    }

    fn use_snapshots() -> bool {
        USE_SNAPSHOTS.get()
    }
}

pub(crate) struct Disk {
    pub(crate) log: Replica<PaxosNode>,
    pub(crate) atomic: bool,
}

impl Disk {
    fn put(&self, name: &'static str, value: &impl Serialize) -> StorageResult<()> {
        self.log.put(name, serde_json::to_vec(value)?);
        Ok(())
    }

    fn get<T: DeserializeOwned + Default>(&self, name: &str) -> StorageResult<T> {
        let bytes = self.log.get(name);
        Ok(if bytes.is_empty() { T::default() } else { serde_json::from_slice(&bytes)? })
    }

    fn write(&mut self, op: StorageOp<Command>) -> StorageResult<()> {
        match op {
            StorageOp::AppendEntry(entry) => self.append_entry(entry),
            StorageOp::AppendEntries(entries) => self.append_entries(entries),
            StorageOp::AppendOnPrefix(from, entries) => self.append_on_prefix(from, entries),
            StorageOp::SetPromise(ballot) => self.set_promise(ballot),
            StorageOp::SetDecidedIndex(index) => self.set_decided_idx(index),
            StorageOp::SetAcceptedRound(ballot) => self.set_accepted_round(ballot),
            StorageOp::SetCompactedIdx(index) => self.set_compacted_idx(index),
            StorageOp::Trim(index) => self.trim(index),
            StorageOp::SetStopsign(sign) => self.set_stopsign(sign),
            StorageOp::SetSnapshot(snapshot) => self.set_snapshot(snapshot),
        }
    }
}

impl Storage<Command> for Disk {
    fn write_atomically(&mut self, ops: Vec<StorageOp<Command>>) -> StorageResult<()> {
        let (log, atomic) = (self.log.clone(), self.atomic);
        let write = || ops.into_iter().try_for_each(|op| self.write(op));
        if atomic { log.atomically(write) } else { write() }
    }

    fn append_entry(&mut self, entry: Command) -> StorageResult<()> {
        self.log.append(self.log.last_index() + 1, 0, entry.0.into_bytes());
        Ok(())
    }

    fn append_entries(&mut self, entries: Vec<Command>) -> StorageResult<()> {
        entries.into_iter().try_for_each(|entry| self.append_entry(entry))
    }

    fn append_on_prefix(&mut self, from: usize, entries: Vec<Command>) -> StorageResult<()> {
        self.log.truncate(from as u64 + 1);
        self.append_entries(entries)
    }

    fn get_entries(&self, from: usize, to: usize) -> StorageResult<Vec<Command>> {
        let entries = self.log.entries(from as u64 + 1, to as u64 + 1);
        if entries.len() < to.saturating_sub(from) {
            return Ok(Vec::new()); // The trait demands the whole range or nothing.
        }
        entries.into_iter().map(|entry| Ok(Command(String::from_utf8(entry)?))).collect()
    }

    fn get_suffix(&self, from: usize) -> StorageResult<Vec<Command>> {
        self.get_entries(from, self.log.last_index() as usize)
    }

    fn get_log_len(&self) -> StorageResult<usize> {
        Ok((self.log.last_index() + 1 - self.log.first_index()) as usize)
    }

    fn trim(&mut self, index: usize) -> StorageResult<()> {
        self.log.discard(index as u64, 0);
        Ok(())
    }

    fn set_promise(&mut self, ballot: Ballot) -> StorageResult<()> {
        self.put("promise", &ballot)
    }

    fn get_promise(&self) -> StorageResult<Option<Ballot>> {
        self.get("promise")
    }

    fn set_accepted_round(&mut self, ballot: Ballot) -> StorageResult<()> {
        self.put("accepted round", &ballot)
    }

    fn get_accepted_round(&self) -> StorageResult<Option<Ballot>> {
        self.get("accepted round")
    }

    fn set_decided_idx(&mut self, index: usize) -> StorageResult<()> {
        self.put("decided", &index)
    }

    fn get_decided_idx(&self) -> StorageResult<usize> {
        self.get("decided")
    }

    fn set_compacted_idx(&mut self, index: usize) -> StorageResult<()> {
        self.put("compacted", &index)
    }

    fn get_compacted_idx(&self) -> StorageResult<usize> {
        self.get("compacted")
    }

    fn set_stopsign(&mut self, sign: Option<StopSign>) -> StorageResult<()> {
        self.put("stop sign", &sign)
    }

    fn get_stopsign(&self) -> StorageResult<Option<StopSign>> {
        self.get("stop sign")
    }

    fn set_snapshot(&mut self, snapshot: Option<Commands>) -> StorageResult<()> {
        self.put("snapshot", &snapshot)
    }

    fn get_snapshot(&self) -> StorageResult<Option<Commands>> {
        self.get("snapshot")
    }
}
