//! The identity of a property: the check that it belongs to, and its name within that check.

use std::borrow::Cow;
use std::fmt;

use serde::{Deserialize, Serialize};

/// A check. Its name is the first part of the signatures of its violations.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum CheckKind {
    /// The history is linearizable.
    Linearizability,
    /// The transactions have their isolation level.
    Isolation,
    /// The history has the level that the scenario selects.
    Consistency,
    /// The invariants of a protocol or a workload, and the rules of consensus.
    Invariant,
    /// The cluster makes progress, and meets the bounds of the scenario.
    Liveness,
    /// Leases do not overlap.
    Lease,
    /// The expected events occur in order.
    Sequence,
    /// Values survive their encoding.
    Encoding,
    /// No node panics.
    Panic,
    /// Every handler returns.
    Runaway,
    /// The assertions of hosted nodes.
    Assertion,
    /// The log patterns of hosted nodes.
    Log,
    /// The test commands of hosted nodes.
    Command,
    /// The histories that hosted nodes record.
    History,
    /// Concurrent requests act as if they ran one after the other.
    Race,
}

impl CheckKind {
    const NAMES: [(CheckKind, &str); 15] = [
        (CheckKind::Linearizability, "linearizability"),
        (CheckKind::Isolation, "isolation"),
        (CheckKind::Consistency, "consistency"),
        (CheckKind::Invariant, "invariant"),
        (CheckKind::Liveness, "liveness"),
        (CheckKind::Lease, "lease"),
        (CheckKind::Sequence, "sequence"),
        (CheckKind::Encoding, "encoding"),
        (CheckKind::Panic, "panic"),
        (CheckKind::Runaway, "runaway"),
        (CheckKind::Assertion, "assertion"),
        (CheckKind::Log, "log"),
        (CheckKind::Command, "command"),
        (CheckKind::History, "history"),
        (CheckKind::Race, "race"),
    ];

    /// Returns the name in reports.
    pub const fn name(self) -> &'static str {
        Self::NAMES[self as usize].1
    }

    /// Returns the check with this name.
    pub fn named(name: &str) -> Option<CheckKind> {
        Self::NAMES.into_iter().find(|(_, known)| *known == name).map(|(check, _)| check)
    }

    /// Returns the class that its properties have, unless a violation states another.
    pub(super) fn class(self) -> PropertyClass {
        match self {
            CheckKind::Liveness => PropertyClass::Liveness,
            CheckKind::Sequence => PropertyClass::Sequence,
            _ => PropertyClass::Safety,
        }
    }
}

impl fmt::Display for CheckKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// What a property demands. This decides which faults may excuse its violation.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum PropertyClass {
    /// Something must never happen, however slow the cluster is.
    Safety,
    /// Clients must be served, and nodes must catch up.
    Liveness,
    /// An invariant must come to hold after the heal.
    Recovery,
    /// The final reads of hosted nodes must agree. Unlike a comparison of states, they include the
    /// nodes that a permanent fault has cut off.
    FinalReads,
    /// The events of `sequence` in `[expect]` must occur.
    Sequence,
    /// A figure must meet a bound. The user has stated it for these faults, so none excuses it.
    Bound,
}

impl PropertyClass {
    /// Returns whether more time could have satisfied the property, so that a slow node or link may
    /// excuse its violation.
    pub fn is_about_time(self) -> bool {
        matches!(self, PropertyClass::Liveness | PropertyClass::Recovery | PropertyClass::FinalReads)
    }
}

/// A property. It prints as its signature, such as `invariant/election-safety`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct PropertyId {
    /// Its check.
    pub check: CheckKind,
    /// Its name within the check. Empty for the check as a whole.
    pub name: Cow<'static, str>,
}

impl PropertyId {
    /// Clients are served after the heal.
    pub const SERVICE: PropertyId = PropertyId::new(CheckKind::Liveness, "service");
    /// A member catches up with the log.
    pub const CATCH_UP: PropertyId = PropertyId::new(CheckKind::Liveness, "catch-up");
    /// A member stops campaigning.
    pub const REJOIN: PropertyId = PropertyId::new(CheckKind::Liveness, "rejoin");
    /// A membership change completes.
    pub const MEMBERSHIP_CHANGE: PropertyId = PropertyId::new(CheckKind::Liveness, "membership-change");

    /// Returns the property with this name.
    pub const fn new(check: CheckKind, name: &'static str) -> PropertyId {
        PropertyId { check, name: Cow::Borrowed(name) }
    }

    /// Returns a check as a whole.
    pub const fn whole(check: CheckKind) -> PropertyId {
        PropertyId::new(check, "")
    }

    /// Returns the invariant with this name.
    pub const fn invariant(name: &'static str) -> PropertyId {
        PropertyId::new(CheckKind::Invariant, name)
    }

    /// Reads a signature, or the name of a check.
    pub fn parse(signature: &str) -> Option<PropertyId> {
        let (check, name) = signature.split_once('/').unwrap_or((signature, ""));
        Some(PropertyId { check: CheckKind::named(check)?, name: Cow::Owned(name.to_owned()) })
    }
}

impl fmt::Display for PropertyId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.name.is_empty() { self.check.fmt(f) } else { write!(f, "{}/{}", self.check, self.name) }
    }
}

impl From<PropertyId> for String {
    fn from(property: PropertyId) -> String {
        property.to_string()
    }
}

impl TryFrom<String> for PropertyId {
    type Error = String;

    fn try_from(signature: String) -> Result<PropertyId, String> {
        PropertyId::parse(&signature).ok_or_else(|| format!("`{signature}` belongs to no check"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_check_has_the_same_name_in_text_and_in_json() {
        for (check, name) in CheckKind::NAMES {
            assert_eq!((check.name(), CheckKind::named(name)), (name, Some(check)));
            assert_eq!(serde_json::to_value(check).unwrap(), name);
        }
    }

    #[test]
    fn a_signature_is_read_back_as_it_was_written() {
        for signature in ["liveness", "liveness/catch-up", "assertion/a/b c"] {
            assert_eq!(PropertyId::parse(signature).unwrap().to_string(), signature);
        }
        assert_eq!(PropertyId::parse("liveness/service"), Some(PropertyId::SERVICE));
        assert_eq!(PropertyId::parse("safety/all"), None);
    }
}
