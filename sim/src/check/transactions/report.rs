//! The result of a check of transactions.

use std::collections::BTreeSet;

use super::anomaly::Anomaly;
use super::history::{Key, Process, TransactionId, Value};
use super::level::Level;
use crate::base::sort::CompactSort;
use crate::base::sorted::Map;
use crate::check::linearizable::Reason;

/// Maximum number of values of a list that an [`Excerpt`] shows.
const SHOWN: usize = 12;

/// The result of a check: anomalies, and what follows from them and from their absence.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Report {
    pub(super) findings: Vec<Finding>,
    /// Levels for which the absence of anomalies proves nothing.
    pub(super) open: Vec<Level>,
    pub(super) revealed: Vec<TransactionId>,
    pub(super) left_out: Vec<Ambiguous>,
    /// The limit that ended a search for an order of versions, if any did.
    pub(super) exhausted: Option<Reason>,
}

/// A key that is left out of a check: a value was written to it twice, so it is unknown which write
/// a read saw.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Ambiguous {
    /// The key.
    pub key: Key,
    /// The value.
    pub value: Value,
    /// A transaction that wrote it.
    pub first: TransactionId,
    /// The other one; the same if one transaction wrote it twice.
    pub second: TransactionId,
}

/// The result for a level.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Verdict<'r> {
    /// The history satisfies this level, whatever the outcomes of transactions that are unknown.
    /// For registers, this holds if the assumptions about them are true.
    Holds,
    /// No anomaly was found that the level forbids. The history does not reveal the order of all
    /// versions, so there may be one.
    NothingFound,
    /// The history does not satisfy this level, because of this.
    Violated(&'r Finding),
}

/// One anomaly, shown by an example: the first in the history or, for cycles, the smallest that was
/// found.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Finding {
    /// The anomaly.
    pub anomaly: Anomaly,
    /// The evidence.
    pub evidence: Evidence,
}

impl Report {
    /// Returns the anomalies that were found, each once, the most serious first.
    pub fn findings(&self) -> &[Finding] {
        &self.findings
    }

    /// Returns the result for a level.
    pub fn verdict(&self, level: Level) -> Verdict<'_> {
        match self.findings.iter().find(|finding| level.forbids(finding.anomaly)) {
            Some(finding) => Verdict::Violated(finding),
            None if self.is_proven(level) => Verdict::Holds,
            None => Verdict::NothingFound,
        }
    }

    /// Returns whether this level, or one that implies it, has no violation and would have shown
    /// one.
    fn is_proven(&self, level: Level) -> bool {
        Level::ALL
            .iter()
            .any(|stronger| stronger.implies(level) && !self.open.contains(stronger) && !self.is_violated(*stronger))
    }

    fn is_violated(&self, level: Level) -> bool {
        self.findings.iter().any(|finding| level.forbids(finding.anomaly))
    }

    /// Returns the strongest levels that are not violated: none of them implies another.
    pub fn strongest(&self) -> Vec<Level> {
        let left = |level: &&Level| !self.is_violated(**level);
        let covered =
            |level: &Level| Level::ALL.iter().filter(left).any(|other| other != level && other.implies(*level));
        Level::ALL.iter().filter(left).filter(|level| !covered(level)).copied().collect()
    }

    /// Returns the keys that were left out, sorted. Because of them no level is proven; anomalies
    /// on the other keys are real all the same.
    pub fn left_out(&self) -> &[Ambiguous] {
        &self.left_out
    }

    /// Returns the transactions that committed without their clients knowing, because committed
    /// transactions have read from them.
    pub fn revealed(&self) -> &[TransactionId] {
        &self.revealed
    }
}

/// Collects anomalies.
#[derive(Clone, Default)]
pub(super) struct Findings(Map<Anomaly, Evidence>);

impl Findings {
    /// Adds an anomaly, unless there is one of the same name.
    pub(super) fn add(&mut self, anomaly: Anomaly, evidence: impl FnOnce() -> Evidence) {
        if !self.contains(anomaly) {
            self.insert(anomaly, evidence());
        }
    }

    #[cold]
    #[inline(never)]
    fn contains(&self, anomaly: Anomaly) -> bool {
        self.0.contains_key(&anomaly)
    }

    #[inline(never)]
    fn insert(&mut self, anomaly: Anomaly, evidence: Evidence) {
        self.0.insert(anomaly, evidence);
    }

    /// Returns whether there is an anomaly that the level forbids.
    #[inline(never)]
    pub(super) fn violate(&self, level: Level) -> bool {
        self.0.keys().any(|anomaly| level.forbids(*anomaly))
    }

    /// Returns all anomalies, those that most levels forbid first.
    pub(super) fn into_vec(self) -> Vec<Finding> {
        let mut all: Vec<Finding> =
            self.0.into_iter().map(|(anomaly, evidence)| Finding { anomaly, evidence }).collect();
        all.compact_sort_by_key(|found| Level::ALL.iter().filter(|level| !level.forbids(found.anomaly)).count());
        all
    }
}

/// The evidence for an anomaly.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Evidence {
    /// Transactions each of which must come before the next, and the last before the first.
    Cycle(Vec<Step>),
    /// A wrong read.
    Read {
        /// The transaction that read.
        reader: TransactionId,
        /// The key.
        key: Key,
        /// The content that it saw.
        seen: Seen,
        /// The error.
        fault: Fault,
    },
    /// Two lists of one key, neither of which is a prefix of the other.
    Lists {
        /// The key.
        key: Key,
        /// The transaction that read the one, and what it saw.
        first: (TransactionId, Seen),
        /// The transaction that read the other, and what it saw.
        second: (TransactionId, Seen),
    },
    /// Cycles, one for each way to order the versions of some keys. If there are more than six, the
    /// rest is left out.
    NoOrder(Vec<Case>),
    /// Two transactions read one version and replaced it.
    Replaced {
        /// The key.
        key: Key,
        /// The version.
        seen: Seen,
        /// One of them.
        first: TransactionId,
        /// The other.
        second: TransactionId,
    },
}

impl Evidence {
    /// Returns the transactions that the text of the evidence names.
    pub fn transactions(&self) -> BTreeSet<TransactionId> {
        // `collect` would instantiate a sort.
        let mut ids = BTreeSet::new();
        ids.extend(self.named());
        ids
    }

    fn named(&self) -> Vec<TransactionId> {
        let of_steps = |steps: &[Step]| steps.iter().flat_map(Step::transactions).collect::<Vec<_>>();
        match self {
            Evidence::Cycle(steps) => of_steps(steps),
            Evidence::NoOrder(cases) => cases.iter().flat_map(|case| of_steps(&case.cycle)).collect(),
            Evidence::Read { reader, fault, .. } => {
                let others = match fault {
                    Fault::Aborted(writer, _) | Fault::Intermediate(writer, _) | Fault::OutOfTurn(writer, _) => {
                        vec![*writer]
                    }
                    Fault::OnTop { aborted, committed, .. } => vec![*aborted, *committed],
                    Fault::Garbage(_) | Fault::Twice(_) | Fault::Future(_) | Fault::Expected(_) => Vec::new(),
                };
                others.into_iter().chain([*reader]).collect()
            }
            Evidence::Lists { first, second, .. } => vec![first.0, second.0],
            Evidence::Replaced { first, second, .. } => vec![*first, *second],
        }
    }
}

/// The error in a read.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Fault {
    /// This value was never written.
    Garbage(Value),
    /// This value occurs twice.
    Twice(Value),
    /// This transaction wrote this value, and aborted.
    Aborted(TransactionId, Value),
    /// The first value was appended by a transaction that aborted, the second, after it, by one
    /// that committed.
    OnTop {
        /// The aborted transaction.
        aborted: TransactionId,
        /// Its value.
        below: Value,
        /// The committed transaction.
        committed: TransactionId,
        /// Its value.
        above: Value,
    },
    /// This transaction wrote this value and then another one.
    Intermediate(TransactionId, Value),
    /// This transaction appended this value after others of its own, of which those right before it
    /// are missing.
    OutOfTurn(TransactionId, Value),
    /// The reader wrote this value only later.
    Future(Value),
    /// Given its own earlier operations, the reader should have seen this.
    Expected(Seen),
}

/// The content that was read of a key.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Seen {
    /// A register.
    Register(Option<Value>),
    /// A list.
    List(Excerpt),
}

/// A part of a list.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Excerpt {
    /// Whether there are others before.
    pub before: bool,
    /// Adjacent values, a dozen at most.
    pub values: Vec<Value>,
    /// Whether there are others after.
    pub after: bool,
}

impl Seen {
    /// Returns the part of a list near an index.
    #[inline(never)]
    pub(super) fn near(list: &[Value], place: usize) -> Seen {
        let begin = (place + SHOWN / 2).min(list.len()).saturating_sub(SHOWN);
        let end = (begin + SHOWN).min(list.len());
        Seen::List(Excerpt { before: begin > 0, values: list[begin..end].to_vec(), after: end < list.len() })
    }

    /// Returns the end of a list.
    #[inline(never)]
    pub(super) fn end(list: &[Value]) -> Seen {
        Seen::near(list, list.len())
    }
}

/// Why one transaction of a cycle comes before the next.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Step {
    /// The first transaction.
    pub from: TransactionId,
    /// The next one.
    pub to: TransactionId,
    /// The reason.
    pub why: Dependency,
}

impl Step {
    fn transactions(&self) -> impl Iterator<Item = TransactionId> + use<> {
        [self.from, self.to].into_iter().chain(self.why.witnesses())
    }
}

/// What follows if some versions have this order.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Case {
    /// For each key, a value that was written before another.
    pub order: Vec<(Key, Value, Value)>,
    /// Transactions each of which must then come before the next, and the last before the first.
    pub cycle: Vec<Step>,
}

/// A dependency of one transaction on another.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Dependency {
    /// ww: the first wrote a version that is followed by one that the second wrote.
    Ww {
        /// The key.
        key: Key,
        /// The value that the first wrote.
        earlier: Value,
        /// The value that the second wrote.
        later: Value,
        /// How their order is known.
        basis: Basis,
    },
    /// wr: the second read what the first wrote.
    Wr {
        /// The key.
        key: Key,
        /// The value that the first wrote.
        value: Value,
        /// The content that the second saw.
        seen: Seen,
    },
    /// rw: the first read a version that is followed by one that the second wrote.
    Rw {
        /// The key.
        key: Key,
        /// The content that the first saw.
        seen: Seen,
        /// The value that the second wrote.
        later: Value,
        /// How it is known that this is later.
        basis: Basis,
    },
    /// This process invoked the second after the first had completed.
    Process(Process),
    /// The second was invoked after the first had completed.
    RealTime,
}

impl Dependency {
    /// Returns the transactions that show the order of the versions.
    fn witnesses(&self) -> Vec<TransactionId> {
        let (Dependency::Ww { basis, .. } | Dependency::Rw { basis, .. }) = self else { return Vec::new() };
        match basis {
            Basis::Read(by, _) | Basis::Unread(Some((by, _))) | Basis::Replaced(by) => vec![*by],
            Basis::LinearizableKeys(first, second) | Basis::SequentialKeys(first, second) => vec![*first, *second],
            Basis::Unread(None) | Basis::Initial | Basis::Case => Vec::new(),
        }
    }
}

/// How the order of two versions is known.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Basis {
    /// A list that was read has one after the other.
    Read(TransactionId, Seen),
    /// The later one is in no list that was read. This is the longest of those, unless only empty
    /// lists were read.
    Unread(Option<(TransactionId, Seen)>),
    /// The earlier one is the initial version.
    Initial,
    /// It is not known: this is one of the possible orders.
    Case,
    /// This transaction read the earlier one and wrote the later one.
    Replaced(TransactionId),
    /// Keys are assumed to be linearizable. The first transaction had the earlier version and
    /// completed before the second was invoked, which had the later one.
    LinearizableKeys(TransactionId, TransactionId),
    /// Keys are assumed to be sequential. The first transaction had the earlier version, and the
    /// second, later in the same process, the later one.
    SequentialKeys(TransactionId, TransactionId),
}
