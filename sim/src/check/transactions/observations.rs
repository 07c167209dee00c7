//! The versions that each transaction read, without the type of its operations.

use super::graph::{Edge, Kind, Link};
use super::history::Op;
use super::prepare::Prepared;

/// A read of a version. Version 0 is the initial one.
#[derive(Clone, Copy)]
pub(super) struct Read {
    pub(super) key: u32,
    pub(super) version: u32,
}

/// The write that created a version.
#[derive(Clone, Copy, Default)]
struct Source {
    writer: u32,
    /// The index in the table of all writes.
    write: u32,
}

/// The reads and versions of a history that is read committed.
pub(super) struct Observations {
    /// For each transaction: its reads in order, except those of its own writes to registers.
    pub(super) reads: Vec<Vec<Read>>,
    /// For each key: the source of each version from 1 on.
    versions: Vec<Vec<Source>>,
    /// For each transaction: the last one of its process that had completed before.
    pub(super) previous: Vec<Option<u32>>,
    /// Whether a version contains all earlier ones.
    pub(super) of_lists: bool,
}

impl Observations {
    pub(super) fn new<O: Op>(prepared: &Prepared<'_, O>) -> Observations {
        let mut versions = vec![Vec::new(); prepared.keys()];
        for (key, sources) in (0..).zip(&mut versions) {
            for index in prepared.writes_to(key) {
                let write = prepared.write_at(index);
                let Some(place) = (write.version as usize).checked_sub(1) else { continue };
                sources.resize(sources.len().max(place + 1), Source::default());
                sources[place] = Source { writer: write.transaction, write: index as u32 };
            }
        }
        let mut reads = vec![Vec::new(); prepared.history.len()];
        for reader in prepared.committed() {
            for op in &prepared.history[reader as usize].ops {
                let (key, Some(value)) = (prepared.key(op.key()), op.newest()) else { continue };
                let write = value.and_then(|value| prepared.write(key, value));
                if O::IS_LIST || write.is_none_or(|write| write.transaction != reader) {
                    reads[reader as usize].push(Read { key, version: write.map_or(0, |write| write.version) });
                }
            }
        }
        let mut previous = vec![None; prepared.history.len()];
        prepared.sessions(|session| {
            let mut last = None;
            for event in session {
                match event.completes {
                    true => last = Some(event.transaction),
                    false => previous[event.transaction as usize] = last,
                }
            }
        });
        Observations { reads, versions, previous, of_lists: O::IS_LIST }
    }

    /// Returns for each key its versions from 1 on, each with its writer.
    pub(super) fn keys(&self) -> impl Iterator<Item = impl Iterator<Item = (u32, u32)>> {
        self.versions.iter().map(|sources| (1..).zip(sources.iter().map(|source| source.writer)))
    }

    /// Returns the writer of a version, unless it is the initial one.
    pub(super) fn writer(&self, key: u32, version: u32) -> Option<u32> {
        Some(self.versions[key as usize][(version as usize).checked_sub(1)?].writer)
    }

    /// Returns the dependencies of a read on the writes that it observed, the latest first.
    pub(super) fn sources(&self, reader: u32, Read { key, version }: Read) -> impl Iterator<Item = Link> {
        let observed = self.versions[key as usize][..version as usize].iter().rev();
        observed.take(if self.of_lists { usize::MAX } else { 1 }).map(move |source| Link {
            from: source.writer,
            to: reader,
            edge: Edge::data(Kind::Wr, key, source.write, version),
        })
    }
}
