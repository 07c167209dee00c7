//! The verdict of a run, and the violation that a check has found.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::base::id::OpId;
use crate::base::time::Instant;
use crate::check::invariant::ConflictingEvent;
use crate::check::{CheckKind, PropertyClass, PropertyId};
use crate::facts::view::Subject;

/// The verdict on a run.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Verdict {
    /// Every check passed.
    Pass,
    /// A check failed.
    Violation(Violation),
    /// The faults exceeded what the protocol claims to tolerate, as this text shows: nothing
    /// follows about the protocol.
    AssumptionExceeded(String),
    /// The run or a check could not be completed: nothing follows at all.
    Inconclusive(Indecision),
}

impl Verdict {
    /// Returns the verdict on a complete run that a check could not decide.
    pub fn inconclusive(why: impl Into<String>) -> Verdict {
        Verdict::Inconclusive(Indecision { why: why.into(), abort: None })
    }

    /// Returns the verdict on a run that was aborted.
    pub fn aborted(abort: Abort, why: impl Into<String>) -> Verdict {
        Verdict::Inconclusive(Indecision { why: why.into(), abort: Some(abort) })
    }

    /// Returns why the run was aborted, if it was.
    pub fn abort(&self) -> Option<Abort> {
        if let Verdict::Inconclusive(indecision) = self { indecision.abort } else { None }
    }
}

/// Why a run is inconclusive. JSON has only the explanation.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[serde(transparent)]
pub struct Indecision {
    /// The explanation for people.
    pub why: String,
    /// Why the run was aborted. `None` if it was complete, and a check was undecided.
    #[serde(skip)]
    pub abort: Option<Abort>,
}

/// The reason for which a run was aborted. It displays as the start of an explanation.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Abort {
    /// A hosted node needs an unsupported feature, or its scenario is misconfigured.
    CannotSimulate,
    /// The run exceeded `memory-mib` or the process's memory limit.
    OutOfMemory,
    /// The nodes exceeded `storm`.
    MessageStorm,
    /// The pending events or bytes exceeded `pending`.
    PendingLimit,
    /// The run reached `events`.
    EventLimit,
}

impl Abort {
    /// Returns whether the run exceeded one of its `[limits]`.
    pub fn exceeds_limits(self) -> bool {
        self != Abort::CannotSimulate
    }

    /// Returns whether a sweep skips the remaining seeds, because each would waste as much time.
    pub fn is_final(self) -> bool {
        matches!(self, Abort::CannotSimulate | Abort::OutOfMemory | Abort::MessageStorm)
    }
}

impl fmt::Display for Abort {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Abort::CannotSimulate => "cannot simulate",
            Abort::OutOfMemory => "out of memory",
            Abort::MessageStorm => "message storm",
            Abort::PendingLimit => "more than",
            Abort::EventLimit => "the run reached the limit of",
        })
    }
}

/// A check that failed.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Violation {
    /// The check that found it.
    pub check: CheckKind,
    /// What its property demands.
    #[serde(skip)]
    pub class: PropertyClass,
    /// The violated property: `election-safety`, the kind of operation that cannot be linearized,
    /// or the anomaly.
    pub property: String,
    /// When it was found, by true time.
    pub at: Instant,
    /// The explanation for people, one sentence a line.
    pub story: Vec<String>,
    /// The operations that it is about, if any: those that contradict each other, or the write that
    /// is lost.
    pub about: Vec<OpId>,
    /// When it happened, by true time, if that is known and was before it was found: a check after
    /// the heal finds what was lost long ago.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub came: Option<Instant>,
    /// The earlier states or events of nodes that it contradicts, in the order of time, if they are
    /// known: the other election in the term.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub against: Vec<ConflictingEvent>,
    /// The disputed data, or the node that makes no progress.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub subject: Option<Subject>,
    /// The messages that overload the cluster.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub flood: Option<Flood>,
    /// The bound that a figure has missed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub bound: Option<Box<MissedBound>>,
}

/// A bound that a figure of a run has missed.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, serde::Deserialize)]
pub struct MissedBound {
    /// The name of the figure, such as `p99`.
    pub figure: String,
    /// The limit, in the unit of the figure.
    pub limit: u64,
}

/// The messages that fill the longest queue, or that multiply.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, serde::Deserialize)]
pub struct Flood {
    /// Their kind.
    pub message: String,
    /// The node or client that has sent most of them.
    pub sender: String,
}

impl Violation {
    /// Creates a violation that was found at this time, with nothing but an explanation.
    pub fn new(check: CheckKind, property: impl Into<String>, at: Instant, story: Vec<String>) -> Violation {
        let property = property.into();
        Violation {
            check,
            class: check.class(),
            property,
            at,
            story,
            about: Vec::new(),
            came: None,
            against: Vec::new(),
            subject: None,
            flood: None,
            bound: None,
        }
    }

    /// Returns the violated property.
    pub fn property_id(&self) -> PropertyId {
        PropertyId { check: self.check, name: self.property.clone().into() }
    }

    /// Returns the name under which violations are counted and told apart:
    /// `invariant/election-safety`.
    pub fn signature(&self) -> String {
        format!("{}/{}", self.check, self.property)
    }
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Verdict::Pass => f.write_str("pass"),
            Verdict::Violation(violation) => write!(f, "violation of {}", violation.signature()),
            Verdict::AssumptionExceeded(proof) => write!(f, "assumption exceeded: {proof}"),
            Verdict::Inconclusive(Indecision { why, .. }) => write!(f, "inconclusive: {why}"),
        }
    }
}

/// All checks, by the first part of the signatures of their violations.
pub static CHECKS: &[(&str, &str)] = &[
    (
        "linearizability",
        "the client history is consistent with operations taking effect one at a time, each between its invocation \
         and its return",
    ),
    ("isolation", "client transactions satisfy the isolation level set by `isolation` in `[check]`"),
    ("consistency", "the client history satisfies the level and model set by `level` and `model` in `[check]`"),
    ("invariant", "the protocol's invariants hold in every state that its nodes reach"),
    (
        "liveness",
        "after the heal, every client is served and every node catches up within the bound; simulated time never stops",
    ),
    (
        "lease",
        "with `leases` in `[check]`: no leader would serve a read under its lease after a successor has committed",
    ),
    ("sequence", "the events of `sequence` in `[expect]` occur in order, in every run"),
    ("encoding", "with `Node::ENCODING`: every message, record, operation and result can be encoded and decoded"),
    ("panic", "no node panics"),
    ("runaway", "every handler and invariant returns within `compute` in `[limits]`, without a stack overflow"),
];
