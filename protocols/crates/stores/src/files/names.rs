//! What the group of the names replicates: for each directory its files, and who may write what.
//!
//! Every operation may come again: a node repeats a call until it is answered, and a client that
//! hears nothing asks another node.

use std::fmt;

use serde::Serialize;
use shaketable_protocols::shared::replicated::ByRules;
use shaketable_sim::base::id::{ClientId, Key, OpId, RequestId};
use shaketable_sim::base::sorted::Map;
use shaketable_sim::spec::Spec;
use shaketable_sim::spec::files::{self, Name};

use super::rules::{Known, Rules};
use super::types::{Chunk, Stamp, Version};

/// The replicated state machine. Each directory is an object of its own.
#[derive(Clone, Debug)]
pub struct Names;

/// An operation on a directory. All replicas must carry it out by the same rules, so it brings
/// them.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
pub struct Op {
    /// The directory.
    pub directory: Key,
    /// What is to be done.
    pub step: Step,
    #[serde(skip)]
    rules: ByRules<dyn Rules>,
}

/// What is done to a directory. `id` is the attempt at a client's operation for which it is done.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Step {
    /// Creates an empty file.
    Create(OpId, Name),
    /// Deletes a file, and ends what is being written to it.
    Delete(OpId, Name),
    /// Reserves versions for contents that are to be stored. Nobody else can write to the file
    /// until they are [settled](Step::Settle).
    Grant {
        /// The attempt.
        id: RequestId,
        /// The file.
        name: Name,
        /// What is to be written.
        extent: Extent,
    },
    /// Publishes these versions, or ends a grant without effect.
    Settle {
        /// The attempt.
        id: RequestId,
        /// The file.
        name: Name,
        /// The versions that the file has now.
        publish: Option<Vec<Version>>,
    },
    /// Reads the names of all files.
    List,
    /// Reads the versions of which a file consists.
    Find(Name),
}

/// The part of a file that is written.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Extent {
    /// All of it: it has so many pieces afterwards.
    Whole(usize),
    /// One piece, counted from 0.
    Piece(usize),
}

/// A result.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Ret {
    /// The operation is done, and its client gets this answer.
    Done(files::Ret),
    /// These versions are reserved.
    Granted(Vec<Version>),
    /// Somebody else writes to the file.
    Busy,
    /// The grant has ended without effect, or nobody waits for the answer any more.
    Over,
    /// The file consists of these versions. `None` if there is no file.
    Found(Option<Vec<Version>>),
}

/// A directory.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize)]
pub struct Directory {
    /// The files, each with the versions of its pieces.
    pub files: Map<Name, Vec<Version>>,
    /// Who writes to a file.
    pub grants: Map<Name, Grant>,
    /// Number of chunks that there have been.
    pub chunks: u32,
    /// The last stamp that was given out.
    pub granted: Stamp,
    /// By client: its last change here that is done, and its answer.
    pub answered: Map<ClientId, (u32, files::Ret)>,
}

/// Versions that are reserved for a writer.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
pub struct Grant {
    /// The attempt for which it writes.
    pub id: RequestId,
    /// What it writes.
    pub extent: Extent,
    /// The versions.
    pub versions: Vec<Version>,
}

impl Op {
    /// Returns an operation that is carried out by these rules.
    pub fn new(directory: Key, step: Step, rules: &'static dyn Rules) -> Op {
        Op { directory, step, rules: ByRules(rules) }
    }
}

impl Spec for Names {
    type Op = Op;
    type Ret = Ret;
    type State = Directory;

    fn key(op: &Op) -> Key {
        op.directory
    }

    fn apply(state: &mut Directory, op: &Op) -> Ret {
        let Op { directory, step, rules: ByRules(rules) } = op;
        match step {
            Step::Create(op, name) => state.create(*op, *name, *rules),
            Step::Delete(op, name) => state.delete(*op, *name),
            Step::Grant { id, name, extent } => state.grant(*directory, *id, *name, *extent, *rules),
            Step::Settle { id, name, publish } => state.settle(*id, *name, publish.as_deref()),
            Step::List | Step::Find(_) => Names::apply_read(state, op),
        }
    }

    fn apply_read(state: &Directory, op: &Op) -> Ret {
        match &op.step {
            Step::List => Ret::Done(files::Ret::Names(Box::new(state.files.keys().copied().collect()))),
            Step::Find(name) => Ret::Found(state.files.get(name).cloned()),
            _ => Names::apply(&mut state.clone(), op),
        }
    }

    fn is_read(op: &Op) -> bool {
        matches!(op.step, Step::List | Step::Find(_))
    }

    fn is_idempotent(_: &Op) -> bool {
        true
    }
}

impl Directory {
    /// Returns what is known of a chunk and a version of it. Only the first `files` are looked at.
    pub fn known(&self, version: Version, files: usize) -> Known {
        let mut published = self.files.values().take(files).flatten();
        let live = published.find(|live| live.chunk == version.chunk).map(|live| live.stamp);
        let open = self.grants.values().any(|grant| grant.versions.contains(&version));
        Known { granted: self.granted, open, live }
    }

    /// Returns the answer to an operation that was carried out before.
    fn answer(&self, op: OpId) -> Option<Ret> {
        let (last, ret) = self.answered.get(&op.client)?;
        match op.seq.cmp(last) {
            std::cmp::Ordering::Less => Some(Ret::Over),
            std::cmp::Ordering::Equal => Some(Ret::Done(ret.clone())),
            std::cmp::Ordering::Greater => None,
        }
    }

    fn done(&mut self, op: OpId, changed: bool) -> Ret {
        let ret = if changed { files::Ret::Done } else { files::Ret::Unchanged };
        self.answered.insert(op.client, (op.seq, ret.clone()));
        Ret::Done(ret)
    }

    fn create(&mut self, op: OpId, name: Name, rules: &dyn Rules) -> Ret {
        if let Some(ret) = self.answer(op).filter(|_| rules.remembers_creation()) {
            return ret;
        }
        let is_new = !self.files.contains_key(&name);
        self.files.get_or_default(name);
        self.done(op, is_new)
    }

    fn delete(&mut self, op: OpId, name: Name) -> Ret {
        if let Some(ret) = self.answer(op) {
            return ret;
        }
        self.grants.remove(&name);
        let existed = self.files.remove(&name).is_some();
        self.done(op, existed)
    }

    fn grant(&mut self, directory: Key, id: RequestId, name: Name, extent: Extent, rules: &dyn Rules) -> Ret {
        if let Some(ret) = self.answer(id.op) {
            return ret;
        }
        match self.grants.get(&name) {
            Some(grant) if grant.id == id => return Ret::Granted(grant.versions.clone()),
            Some(grant) if grant.id.op != id.op => return Ret::Busy,
            Some(grant) if grant.id.attempt > id.attempt => return Ret::Over,
            _ => {} // A later attempt ends an earlier one.
        }
        let chunk = |number| Chunk { directory, number };
        let replaced: Vec<(Chunk, Option<Stamp>)> = match extent {
            Extent::Whole(pieces) => {
                let first = self.chunks + 1;
                self.chunks += pieces as u32;
                (first..).take(pieces).map(|number| (chunk(number), None)).collect()
            }
            Extent::Piece(place) => match self.files.get(&name).and_then(|pieces| pieces.get(place)) {
                Some(live) => vec![(live.chunk, Some(live.stamp))],
                None => return self.done(id.op, false),
            },
        };
        let versions = replaced.into_iter().map(|(chunk, live)| {
            let stamp = rules.next_stamp(self.granted, live);
            self.granted = self.granted.max(stamp);
            Version { chunk, stamp }
        });
        let versions: Vec<Version> = versions.collect();
        self.grants.insert(name, Grant { id, extent, versions: versions.clone() });
        Ret::Granted(versions)
    }

    fn settle(&mut self, id: RequestId, name: Name, publish: Option<&[Version]>) -> Ret {
        if let Some(ret) = self.answer(id.op) {
            // The client has moved on, so nothing else would release a grant that it has abandoned.
            self.grants.retain(|_, grant| grant.id != id);
            return ret;
        }
        // A repeated call may have had other versions granted to the same attempt.
        let fits = |grant: &&Grant| {
            grant.id == id && publish.into_iter().flatten().all(|version| grant.versions.contains(version))
        };
        let Some(grant) = self.grants.get(&name).filter(fits) else { return Ret::Over };
        let extent = grant.extent;
        self.grants.remove(&name);
        match (publish, extent) {
            (None, _) => return Ret::Over,
            (Some(versions), Extent::Whole(_)) => drop(self.files.insert(name, versions.to_vec())),
            (Some(versions), Extent::Piece(place)) => {
                let piece = self.files.get_mut(&name).and_then(|pieces| pieces.get_mut(place));
                piece.into_iter().zip(versions).for_each(|(piece, version)| *piece = *version);
            }
        }
        self.done(id.op, true)
    }
}

impl fmt::Display for Op {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let directory = self.directory;
        match &self.step {
            Step::Create(_, name) => write!(f, "create {directory} f{name}"),
            Step::Delete(_, name) => write!(f, "delete {directory} f{name}"),
            Step::Grant { id, name, extent: Extent::Whole(_) } => write!(f, "grant {id}: all of {directory} f{name}"),
            Step::Grant { id, name, extent: Extent::Piece(place) } => {
                write!(f, "grant {id}: piece {} of {directory} f{name}", place.wrapping_add(1))
            }
            Step::Settle { id, publish: None, .. } => write!(f, "end {id}"),
            Step::Settle { id, name, publish: Some(versions) } => {
                write!(f, "publish {id}: {directory} f{name} {}", Versions(versions))
            }
            Step::List => write!(f, "list {directory}"),
            Step::Find(name) => write!(f, "find {directory} f{name}"),
        }
    }
}

impl fmt::Display for Ret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Ret::Done(ret) => ret.fmt(f),
            Ret::Granted(versions) => write!(f, "granted {}", Versions(versions)),
            Ret::Busy => f.write_str("busy"),
            Ret::Over => f.write_str("over"),
            Ret::Found(None) => f.write_str("none"),
            Ret::Found(Some(versions)) => Versions(versions).fmt(f),
        }
    }
}

/// Shows versions: `[k1/1@1 k1/2@2]`.
pub struct Versions<'a>(pub &'a [Version]);

impl fmt::Display for Versions<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let versions: Vec<String> = self.0.iter().map(Version::to_string).collect();
        write!(f, "[{}]", versions.join(" "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::files::rules::Paper;

    #[test]
    fn only_what_is_granted_now_can_be_published() {
        let id = |client| RequestId { op: OpId { client: ClientId::at(client), seq: 1 }, attempt: 1 };
        let grant = |client| Step::Grant { id: id(client), name: 1, extent: Extent::Whole(1) };
        let first = Version { chunk: Chunk { directory: Key::at(0), number: 1 }, stamp: 1 };
        let publish = || Step::Settle { id: id(0), name: 1, publish: Some(vec![first]) };
        let results = |steps: Vec<Step>| {
            let mut directory = Directory::default();
            let mut run = |step| Names::apply(&mut directory, &Op::new(Key::at(0), step, &Paper)).to_string();
            steps.into_iter().map(&mut run).collect::<Vec<_>>()
        };
        // The first grant comes again when the file was deleted, and grants something else.
        let again = vec![grant(0), Step::Delete(id(1).op, 1), grant(0), publish(), Step::List];
        assert_eq!(results(again), ["granted [k1/1@1]", "unchanged", "granted [k1/2@2]", "over", "[]"]);
        let once = vec![grant(0), grant(1), publish(), publish(), Step::List];
        assert_eq!(results(once), ["granted [k1/1@1]", "busy", "ok", "ok", "[f1]"]);
    }

    #[test]
    fn an_abandoned_grant_ends_after_a_later_operation_of_its_client() {
        let id = |client, seq| RequestId { op: OpId { client: ClientId::at(client), seq }, attempt: 1 };
        let grant = |client| Step::Grant { id: id(client, 1), name: 1, extent: Extent::Whole(1) };
        let end = Step::Settle { id: id(0, 1), name: 1, publish: None };
        let mut directory = Directory::default();
        let results = [grant(0), Step::Create(id(0, 2).op, 2), grant(1), end, grant(1)]
            .map(|step| Names::apply(&mut directory, &Op::new(Key::at(0), step, &Paper)).to_string());
        assert_eq!(results, ["granted [k1/1@1]", "ok", "busy", "over", "granted [k1/2@2]"]);
    }

    #[test]
    fn there_is_no_piece_before_the_first() {
        let id = RequestId { op: OpId { client: ClientId::at(0), seq: 1 }, attempt: 1 };
        let before = Step::Grant { id, name: 1, extent: Extent::Piece(0_usize.wrapping_sub(1)) };
        let op = Op::new(Key::at(0), before, &Paper);
        assert_eq!(op.to_string(), "grant c1#1: piece 0 of k1 f1");
        assert_eq!(Names::apply(&mut Directory::default(), &op).to_string(), "unchanged");
    }
}
