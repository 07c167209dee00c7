//! The result of `check`: recorded histories, and what the checkers found in them.

mod json;

pub use json::checked_json;

use crate::Exit;

/// A history, and the result of checking it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Checked {
    /// The history's file.
    pub name: String,
    /// The result, or the errors in the file. Invariant: at least one error.
    pub judged: Result<Judgeable, Vec<Wrong>>,
}

/// A history that could be read.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Judgeable {
    /// Format of the file.
    pub format: &'static str,
    /// The model against which it was checked.
    pub model: &'static str,
    /// The operations, by their outcome.
    pub outcomes: OutcomeCounts,
    /// What to know about how the history was read, or to think of if it is violated.
    pub notes: Vec<String>,
    /// The result of the check.
    pub found: Findings,
}

/// The numbers of a history's operations with each outcome.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct OutcomeCounts {
    /// They took effect.
    pub ok: u64,
    /// They had no effect.
    pub failed: u64,
    /// They may have taken effect.
    pub unknown: u64,
}

impl OutcomeCounts {
    /// Returns the number of operations.
    pub fn total(self) -> u64 {
        self.ok + self.failed + self.unknown
    }
}

/// The result of checking a history.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Findings {
    /// Number of objects.
    pub keys: u64,
    /// The consistency level that decides the exit status. Invariant: `levels` has an entry for it.
    pub asked: &'static str,
    /// One entry for each level that was checked.
    pub levels: Vec<Finding>,
    /// The strongest levels that hold: those that no other one of them implies.
    pub strongest: Vec<&'static str>,
    /// Anomalies in a history of transactions.
    pub anomalies: Vec<Anomaly>,
}

/// An error in a file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Wrong {
    /// The line, from 1; 0 for the file as a whole.
    pub line: u64,
    /// Message that describes what was found.
    pub given: String,
    /// Message that describes what is allowed there. Empty if there is nothing to say.
    pub allowed: String,
}

/// Whether a history satisfies a consistency level.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Finding {
    /// The level, as an adjective for a history: `linearizable`.
    pub level: &'static str,
    /// Whether the history satisfies it.
    pub verdict: Judged,
}

/// Whether a history satisfies a level.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Judged {
    /// The history satisfies it.
    Holds {
        /// Number of states that the search visited. `None` if there was no search.
        states: Option<u64>,
    },
    /// The history violates it.
    Violated(Violation),
    /// The check could not decide.
    Undecided {
        /// The object, if the problem is with a single one that has a name.
        key: Option<String>,
        /// The reason: a budget ran out, or the history lacks information.
        why: String,
        /// How far the search got, if that is known.
        reached: Option<Reached>,
    },
}

/// How far the search got on an object before its budget ran out.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Reached {
    /// Number of answers, from the first, that can be explained.
    pub explained: u64,
    /// The next answer, which is undecided.
    pub next: Option<Act>,
    /// Number of operations on the object that are in flight at that time, including that one.
    pub open: u64,
}

/// Evidence that a level is violated.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Violation {
    /// An answer that other operations on the same object rule out.
    Contradiction(Box<Contradiction>),
    /// Operations that the level does not allow together.
    Exclusion(Box<Exclusion>),
    /// The anomaly with this name.
    Anomaly(&'static str),
}

/// An answer that no order of operations explains, and the operations that rule it out.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Contradiction {
    /// The object, if it has a name.
    pub key: Option<String>,
    /// Number of answers before the culprit's. All of them can be explained.
    pub explained: u64,
    /// The first operation whose answer cannot be explained.
    pub culprit: Act,
    /// Answers that were possible, as far as the search looked for them.
    pub instead: Vec<String>,
    /// Whether `instead` has all possible answers.
    pub no_other: bool,
    /// Whether the story starts late. Earlier operations are then not part of it, and may have left
    /// the object in one of several states.
    pub late: bool,
    /// The other operations, in the order of their invocation: as few as the search could find that
    /// rule out the culprit's answer.
    pub story: Vec<Act>,
    /// Whether `story` has every operation on the values that it is about, so that it leaves out
    /// only operations on other values.
    pub of_values: bool,
    /// Where the culprit's answer comes from, if no operation that was invoked by then can have
    /// written it.
    pub origin: Option<Origin>,
    /// Operations on the same object from around that time that are not part of the contradiction.
    pub context: Vec<Act>,
}

/// Where a returned value comes from that no operation can have written by then.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Origin {
    /// No operation ever wrote it.
    Nobody {
        /// The value.
        value: String,
    },
    /// The operation that wrote it was invoked only after the value had been returned.
    Later {
        /// The value.
        value: String,
        /// Line of the first such operation.
        line: u64,
    },
    /// The answer lacks this value.
    Missing {
        /// The value.
        value: String,
        /// Line of an operation that put it there.
        line: u64,
    },
    /// The operation that wrote it failed.
    Failed {
        /// The value.
        value: String,
        /// Line of the first such operation.
        line: u64,
    },
}

/// Operations that no history of the level contains together.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Exclusion {
    /// Name of the pattern in the literature, if there is one.
    pub pattern: Option<&'static str>,
    /// Short description of the problem.
    pub gist: &'static str,
    /// The operation with the wrong answer, if there is a single one.
    pub culprit: Option<Act>,
    /// The other operations, in the order of their invocation.
    pub story: Vec<Act>,
    /// Sets of guarantees that do not hold together, if the level consists of several.
    pub clashes: Vec<Clash>,
}

/// A minimal set of guarantees that do not hold together: any smaller part of it does.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Clash {
    /// Names of the guarantees.
    pub guarantees: Vec<&'static str>,
    /// Operations that show it.
    pub story: Vec<Act>,
}

/// An anomaly in a history of transactions.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Anomaly {
    /// Name in the literature.
    pub name: &'static str,
    /// Short description.
    pub gist: &'static str,
    /// Publication that defines it.
    pub source: &'static str,
    /// The evidence, line by line.
    pub evidence: Vec<String>,
    /// The transactions that the evidence names, each with its name there.
    pub transactions: Vec<(String, Act)>,
}

/// An operation in a history.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Act {
    /// The process that invoked it.
    pub process: String,
    /// The operation: `read`.
    pub asked: String,
    /// The answer, if it says anything.
    pub answer: Option<String>,
    /// The invocation.
    pub from: Spot,
    /// The return, if the operation returned.
    pub to: Option<Spot>,
}

/// An event in a history.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Spot {
    /// Index among the events of clients, from 0.
    pub order: u32,
    /// Line in the file, from 1.
    pub line: u64,
    /// Time in nanoseconds, if the history has times.
    pub time: Option<u64>,
}

/// The beginning of the reason of a verdict on a history that tests nothing.
const UNTESTED: &str = "nothing was tested: ";

impl Judged {
    /// Creates the verdict on a history that tests nothing, for this reason. It is a special case
    /// of [`Judged::Undecided`].
    pub fn untested(why: &str) -> Judged {
        Judged::Undecided { key: None, why: format!("{UNTESTED}{why}"), reached: None }
    }

    /// Returns whether this verdict was created by [`Judged::untested`].
    pub fn is_untested(&self) -> bool {
        matches!(self, Judged::Undecided { why, .. } if why.starts_with(UNTESTED))
    }

    fn exit(&self) -> Exit {
        match self {
            Judged::Holds { .. } => Exit::Pass,
            Judged::Violated(_) => Exit::Violation,
            Judged::Undecided { .. } if self.is_untested() => Exit::NothingTested,
            Judged::Undecided { .. } => Exit::Inconclusive,
        }
    }
}

impl Findings {
    /// The result for the level that decides the exit status.
    pub fn decisive(&self) -> &Judged {
        let mut asked = self.levels.iter().filter(|finding| finding.level == self.asked);
        &asked.next().expect("the level that was asked for was looked at").verdict
    }
}

impl Checked {
    /// Exit status of the program if this is the only history.
    pub fn exit(&self) -> Exit {
        self.judged.as_ref().map_or(Exit::Usage, |judged| judged.found.decisive().exit())
    }
}
