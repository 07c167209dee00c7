//! The service and its workload, the word count itself, and the names of a job's files.
//!
//! The words of an input split are its decimal digits, so a split fits in one piece of a file.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use serde::Serialize;
use shaketable_protocols::raft::Raft;
use shaketable_sim::base::id::{Key, OpId};
use shaketable_sim::base::rng::{Seed, Stream};
use shaketable_sim::param::{Args, Param};
use shaketable_sim::spec::files::{self, Name};
use shaketable_sim::spec::{Spec, any};
use shaketable_stores::files::names::Names;

/// With these limits, the count of a word fits in [`COUNT_BITS`].
const MAX_SPLITS: usize = 8;
const MAX_SPLIT: u64 = 9_999_999;
const COUNT_BITS: usize = 6;

/// The number of file names per job.
const NAMES: u64 = 1_000_000_000_000;
const MAX_JOB: u64 = u64::MAX / NAMES - 1;

pub(super) static PARAMS: &[Param] =
    &[Param::count("splits", 1..=MAX_SPLITS as u64, 3, "the number of input splits of a job, and so of its map tasks")];

/// A job is numbered within its directory. A number must not be used again with another input.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize)]
pub(super) struct JobId {
    pub(super) directory: Key,
    pub(super) number: u64,
}

impl JobId {
    /// Returns the job that a file belongs to.
    pub(super) fn of(directory: Key, file: Name) -> JobId {
        JobId { directory, number: file / NAMES }
    }

    pub(super) fn input(self) -> Name {
        self.number * NAMES
    }

    pub(super) fn manifest(self) -> Name {
        self.input() + 1
    }

    /// Returns the output file of a reduce attempt.
    pub(super) fn part(self, attempt: u64) -> Name {
        self.input() + 2 + attempt % (NAMES - 2)
    }

    /// Returns whether a replica of the namespace has this file of the job.
    pub(super) fn has(self, file: Name, namespace: &Raft<Names>) -> bool {
        namespace.service().object(self.directory).is_some_and(|directory| directory.files.contains_key(&file))
    }

    pub(super) fn op(self, action: files::Action) -> files::Op {
        files::Op { key: self.directory, action: Box::new(action) }
    }
}

pub(super) fn file_op(op: files::Op) -> any::Op {
    any::Op::Files(op)
}

/// The number of occurrences of each word.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default, Serialize)]
pub(super) struct Counts(pub(super) [u16; 10]);

impl Counts {
    /// The map function.
    pub(super) fn of(split: u64) -> Counts {
        let mut counts = Counts::default();
        split.to_string().bytes().for_each(|digit| counts.0[usize::from(digit - b'0')] += 1);
        counts
    }

    /// The reduce function.
    pub(super) fn sum(parts: impl IntoIterator<Item = Counts>) -> Counts {
        parts
            .into_iter()
            .fold(Counts::default(), |sum, part| Counts(std::array::from_fn(|word| sum.0[word] + part.0[word])))
    }

    /// Returns the counts as one piece of a file.
    pub(super) fn encode(self) -> u64 {
        self.0.iter().rfold(0, |piece, count| piece << COUNT_BITS | u64::from(*count))
    }

    pub(super) fn decode(piece: u64) -> Counts {
        Counts(std::array::from_fn(|word| (piece >> (word * COUNT_BITS)) as u16 % (1 << COUNT_BITS)))
    }
}

/// The jobs of a directory. The specification runs each job sequentially.
#[derive(Clone, Debug)]
pub(super) struct Jobs;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
pub(super) struct Op {
    pub(super) job: JobId,
    action: Action,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
enum Action {
    Submit(Vec<u64>),
    /// Waits until the job is committed, and reads its output.
    Output,
    Delete,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Ret {
    Done,
    /// `None` if there is no such job.
    Output(Option<Counts>),
}

impl Op {
    /// Returns the change to the job's input file, if the operation is one.
    pub(super) fn write(&self) -> Option<files::Op> {
        match &self.action {
            Action::Submit(splits) => Some(self.job.op(files::Action::Upload(self.job.input(), splits.clone()))),
            Action::Delete => Some(self.job.op(files::Action::Delete(self.job.input()))),
            Action::Output => None,
        }
    }
}

impl Spec for Jobs {
    type Op = Op;
    type Ret = Ret;
    type State = BTreeMap<u64, Vec<u64>>;

    fn key(op: &Op) -> Key {
        op.job.directory
    }

    fn part(op: &Op) -> Option<u64> {
        Some(op.job.number)
    }

    fn apply(inputs: &mut Self::State, op: &Op) -> Ret {
        match &op.action {
            Action::Submit(splits) => drop(inputs.insert(op.job.number, splits.clone())),
            Action::Delete => drop(inputs.remove(&op.job.number)),
            Action::Output => {
                return Ret::Output(
                    inputs.get(&op.job.number).map(|splits| Counts::sum(splits.iter().copied().map(Counts::of))),
                );
            }
        }
        Ret::Done
    }

    fn is_read(op: &Op) -> bool {
        op.action == Action::Output
    }

    fn final_reads(write: &Op) -> Vec<Op> {
        vec![Op { job: write.job, action: Action::Output }]
    }
}

/// In a directory of its own, each client submits a job, reads its output and deletes it.
pub(super) fn next(args: &Args, id: OpId, last: Option<&(Op, Ret)>, _: &mut Stream) -> Op {
    let number = match last {
        Some((Op { job, action: Action::Submit(_) }, _)) => return Op { job: *job, action: Action::Output },
        Some((Op { job, action: Action::Output }, _)) => return Op { job: *job, action: Action::Delete },
        Some((Op { job, action: Action::Delete }, _)) => job.number + 1,
        None => 1,
    };
    // A submission that has timed out is repeated with the same input.
    let rng = &mut Seed(number).stream(id.client);
    let splits = (0..args.count("splits")).map(|_| rng.between(1, MAX_SPLIT)).collect();
    Op { job: JobId { directory: Key::at(id.client.index()), number }, action: Action::Submit(splits) }
}

impl fmt::Display for JobId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} j{}", self.directory, self.number)
    }
}

impl fmt::Display for Op {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.action {
            Action::Output => write!(f, "output {}", self.job),
            Action::Delete => write!(f, "delete {}", self.job),
            Action::Submit(splits) => {
                write!(f, "submit {}", self.job)?;
                splits.iter().try_for_each(|split| write!(f, " {split}"))
            }
        }
    }
}

impl fmt::Display for Ret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Ret::Done => f.write_str("ok"),
            Ret::Output(None) => f.write_str("none"),
            Ret::Output(Some(counts)) => {
                f.write_str("counts")?;
                let mut present = counts.0.iter().enumerate().filter(|(_, count)| **count > 0);
                present.try_for_each(|(word, count)| write!(f, " {word}:{count}"))
            }
        }
    }
}

fn parse_op(text: &str) -> Option<Op> {
    let [verb, directory, job, splits @ ..] = &text.split_whitespace().collect::<Vec<_>>()[..] else { return None };
    let number = job.strip_prefix('j')?.parse().ok().filter(|number| *number <= MAX_JOB)?;
    let splits: Vec<u64> =
        splits.iter().map(|split| split.parse().ok().filter(|split| *split <= MAX_SPLIT)).collect::<Option<_>>()?;
    let action = match (*verb, splits.len()) {
        ("submit", 1..=MAX_SPLITS) => Action::Submit(splits),
        ("output", 0) => Action::Output,
        ("delete", 0) => Action::Delete,
        _ => return None,
    };
    Some(Op { job: JobId { directory: directory.parse().ok()?, number }, action })
}

fn parse_counts(text: &str) -> Option<Counts> {
    let mut counts = Counts::default();
    for pair in text.strip_prefix("counts")?.split_whitespace() {
        let (word, count) = pair.split_once(':')?;
        *counts.0.get_mut(word.parse::<usize>().ok()?)? = count.parse().ok()?;
    }
    Some(counts)
}

impl FromStr for Op {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Op, Self::Err> {
        parse_op(text).ok_or(
            "expected `output k1 j1`, `delete k1 j1`, or `submit k1 j1 314 15` with 1 to 8 splits of at most 7 digits",
        )
    }
}

impl FromStr for Ret {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Ret, Self::Err> {
        match text {
            "ok" => Ok(Ret::Done),
            "none" => Ok(Ret::Output(None)),
            _ => parse_counts(text)
                .map(|counts| Ret::Output(Some(counts)))
                .ok_or("expected `ok`, `none` or `counts 1:2 3:1`"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sequential_run_counts_digits() {
        let mut state = BTreeMap::new();
        for (op, ret) in [
            ("submit k1 j2 314 10", "ok"),
            ("output k1 j2", "counts 0:1 1:2 3:1 4:1"),
            ("delete k1 j2", "ok"),
            ("output k1 j2", "none"),
        ] {
            let parsed: Op = op.parse().expect("an operation");
            let result = Jobs::apply(&mut state, &parsed);
            assert_eq!((parsed.to_string(), result.to_string()), (op.to_owned(), ret.to_owned()));
            assert_eq!(ret.parse(), Ok(result));
        }
        for wrong in ["submit k1 j1", "submit k1 j1 10000000", "output k1 2", "delete k1 j1 3", "output k1 j99999999"] {
            assert!(wrong.parse::<Op>().is_err(), "{wrong}");
        }
    }

    #[test]
    fn the_largest_counts_fit_in_a_piece() {
        let counts = Counts::sum([MAX_SPLIT; MAX_SPLITS].map(Counts::of));
        assert_eq!((Counts::decode(counts.encode()), counts.0[9]), (counts, 56));
    }
}
