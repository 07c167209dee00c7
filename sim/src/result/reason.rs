//! Why a property is open: it has neither held nor been broken.

use std::borrow::Cow;

use serde::{Deserialize, Serialize};

/// The cause of an open row. The texts must not vary between runs, or each would be listed.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Reason {
    /// The type of the cause.
    pub kind: ReasonKind,
    /// The cause, as a clause: `no read was answered`.
    pub cause: Cow<'static, str>,
    /// The change that would let the check decide, or nothing.
    #[serde(default, skip_serializing_if = "str::is_empty")]
    pub remedy: Cow<'static, str>,
}

impl Reason {
    /// Creates a reason with a remedy.
    pub fn new(kind: ReasonKind, cause: impl Into<Cow<'static, str>>, remedy: impl Into<Cow<'static, str>>) -> Reason {
        Reason { kind, cause: cause.into(), remedy: remedy.into() }
    }

    /// Creates the reason of a check that the run has given nothing to compare.
    pub fn nothing_compared(cause: impl Into<Cow<'static, str>>) -> Reason {
        Reason::new(ReasonKind::NothingCompared, cause, "")
    }

    /// Returns the cause, followed by the remedy if there is one.
    pub fn text(&self) -> String {
        if self.remedy.is_empty() { self.cause.to_string() } else { format!("{}; {}", self.cause, self.remedy) }
    }
}

/// The type of a [`Reason`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ReasonKind {
    /// The property says nothing about this protocol or workload.
    NotApplicable,
    /// The run has not had what the check compares.
    NothingCompared,
    /// The run has lost its quorum while clients were waiting.
    LostQuorum,
    /// A node or a client is down, cut off or without its data. The others decide the property.
    Skipped,
    /// A slow node or client has failed a check, and the later checks have omitted it.
    Degraded,
    /// Some hosted nodes have a role that need not recover.
    ExemptRecovery,
    /// No client has repeated a failed request within the recovery bound.
    UnobservedRecovery,
    /// The service names no read for a key that was written, or no client could send it.
    NoFinalReads,
    /// The nodes declare no log.
    NoLog,
    /// They declare one, but omit another fact.
    Undeclared,
    /// An adapter cannot see a part of its crate's state.
    HiddenState,
    /// The nodes show no digests of their states that could be compared.
    NoState,
    /// They do not show when their leases end.
    NoLeaseEnd,
    /// The log lines of leaders have no epoch.
    NoEpochs,
    /// The log lines of applied indexes have no entry.
    NoEntries,
    /// No log line shows a candidate.
    NoCandidates,
    /// No log line shows an applied index.
    NoAppliedIndex,
    /// A log pattern has captured something other than a number.
    InvalidCapture,
    /// No run has measured the figure of a bound.
    TooFewSeeds,
    /// A hunt has replaced the faults that a bound was stated for.
    UntestedBound,
}

impl ReasonKind {
    /// Returns the name in JSON, if the user can do something about the reason.
    pub fn name(self) -> Option<&'static str> {
        Some(match self {
            Self::NotApplicable | Self::NothingCompared | Self::LostQuorum => return None,
            Self::Skipped | Self::Degraded | Self::ExemptRecovery => "exempt-recovery",
            Self::UnobservedRecovery => "unobserved-recovery",
            Self::NoFinalReads => "no-final-reads",
            Self::NoLog => "no-log",
            Self::Undeclared => "undeclared",
            Self::HiddenState => "hidden-state",
            Self::NoState => "no-state",
            Self::NoLeaseEnd => "no-lease-end",
            Self::NoEpochs => "no-epochs",
            Self::NoEntries => "no-entries",
            Self::NoCandidates => "no-candidates",
            Self::NoAppliedIndex => "no-applied-index",
            Self::InvalidCapture => "invalid-capture",
            Self::TooFewSeeds => "too-few-seeds",
            Self::UntestedBound => "untested-bound",
        })
    }

    /// Returns whether it blames what the nodes show. One run in which the property has held then
    /// disproves it.
    pub fn blames_declarations(self) -> bool {
        matches!(self, Self::Undeclared | Self::NoCandidates)
    }

    /// Returns whether its cause names the bound that it is about.
    pub fn is_about_bound(self) -> bool {
        matches!(self, Self::TooFewSeeds | Self::UntestedBound)
    }

    /// Returns whether it says that a node or a client did not have to recover.
    pub fn is_exemption(self) -> bool {
        matches!(self, Self::Skipped | Self::Degraded)
    }
}
