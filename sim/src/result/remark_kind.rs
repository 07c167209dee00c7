//! The kinds of remarks. JSON and stored data have their names.

use std::cmp::Ordering;
use std::fmt;

use serde::{Deserialize, Serialize};

macro_rules! kinds {
    ($($(#[$doc:meta])* $variant:ident = $name:literal,)*) => {
        /// What a remark is about. Each kind that some decision depends on has a variant.
        #[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
        #[serde(from = "String", into = "String")]
        pub enum RemarkKind {
            $($(#[$doc])* $variant,)*
            /// A kind that reports only list.
            Listed(String),
        }

        impl RemarkKind {
            /// Returns the name in JSON.
            pub fn name(&self) -> &str {
                match self {
                    $(RemarkKind::$variant => $name,)*
                    RemarkKind::Listed(name) => name,
                }
            }
        }

        impl From<&str> for RemarkKind {
            fn from(name: &str) -> RemarkKind {
                match name {
                    $($name => RemarkKind::$variant,)*
                    _ => RemarkKind::Listed(name.replace(char::is_control, " ")),
                }
            }
        }
    };
}

kinds! {
    /// No run has had a stated fault.
    UninjectedFault = "uninjected-fault",
    /// Some runs lack a stated fault.
    SkippedFault = "skipped-fault",
    /// No fault has had an effect.
    NoEffectiveFault = "no-effective-fault",
    /// All reads or all writes of some runs have failed.
    IncompleteWorkload = "incomplete-workload",
    /// No fault can reach a test suite.
    UntestedSuite = "untested-suite",
    /// A server has handled concurrent requests one after the other.
    QueuedRequests = "queued-requests",
    /// A test has failed in a long outage, and cannot run twice.
    UnrepeatableTest = "unrepeatable-test",
    /// A test keeps failing after a long outage and a restart.
    UnclearRecovery = "unclear-recovery",
    /// A hunt has tried no outage beyond some length.
    LongerOutages = "longer-outages",
    /// No run of a hunt has had a fault of some classes.
    OmittedFaults = "omitted-faults",
    /// Races in some data cannot be seen.
    MaskedData = "masked-data",
    /// The results of a test suite without faults.
    Suite = "suite",
    /// A failure needs a clock fault.
    ClockFault = "clock-fault",
    /// A hosted node has logged the panic of a task.
    TaskPanic = "task-panic",
    /// A saved case no longer runs as it was recorded.
    ChangedCase = "changed-case",
}

impl From<String> for RemarkKind {
    fn from(name: String) -> RemarkKind {
        name.as_str().into()
    }
}

impl From<RemarkKind> for String {
    fn from(kind: RemarkKind) -> String {
        kind.name().to_owned()
    }
}

impl fmt::Display for RemarkKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// Reports and shards list remarks in the order of their names.
impl Ord for RemarkKind {
    fn cmp(&self, other: &RemarkKind) -> Ordering {
        self.name().cmp(other.name())
    }
}

impl PartialOrd for RemarkKind {
    fn partial_cmp(&self, other: &RemarkKind) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}
