//! The results of the properties that programs report: assertions, log patterns and test commands.
//!
//! All output formats and the exit code take them from [`PropertyResult::of`], so they agree.

use serde_json::{Value, json};
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::result::Coverage;
use shaketable_sim::result::properties::{PropertyKind, PropertySummary};

/// The result of a property in some runs, from the least to the most serious.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum PropertyResult {
    /// No run violated it, and some run satisfied it if its kind requires that.
    Held,
    /// The runs do not decide it, for this reason.
    NotChecked(&'static str),
    /// Some run must satisfy it, but none did, as this text explains.
    Missed(&'static str),
    /// A run violated it.
    Violated,
}

impl PropertyResult {
    /// Returns the result of a property.
    pub fn of(property: &PropertySummary<'_>) -> PropertyResult {
        use PropertyKind::*;
        let Some(kind) = property.kind else { return Self::NotChecked("disabled in [check], and never reported") };
        match (kind, property.satisfied > 0) {
            _ if property.disabled => Self::NotChecked("disabled in [check]"),
            _ if property.violated > 0 => Self::Violated,
            (Sometimes | OptionalSometimes | Reachable | Command | OptionalCommand, true) => Self::Held,
            // A run that ended early might still have violated or satisfied it.
            _ if property.passed == 0 => Self::NotChecked("no passing run"),
            (Always, true) | (AlwaysOrUnreachable | Unreachable | Never, _) => Self::Held,
            (Always | Reachable, false) => Self::Missed("never reached"),
            (Sometimes, false) => Self::Missed("never true"),
            (OptionalSometimes, false) => Self::NotChecked("never true, and not required"),
            (Command, false) => Self::Missed("never completed"),
            (OptionalCommand, false) => Self::NotChecked("never completed"),
        }
    }

    /// Returns whether a property that some run must satisfy was never satisfied.
    pub fn is_missed(self) -> bool {
        matches!(self, Self::Missed(_))
    }

    /// Returns the name in JSON.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Held => "held",
            Self::NotChecked(_) => "not-checked",
            Self::Missed(_) => "missed",
            Self::Violated => "violated",
        }
    }

    pub fn why(self) -> Option<&'static str> {
        match self {
            Self::NotChecked(why) | Self::Missed(why) => Some(why),
            Self::Held | Self::Violated => None,
        }
    }
}

/// Returns the kind that reports show. Whether a property is optional affects only its result.
pub(crate) fn kind_name(property: &PropertySummary<'_>) -> Option<&'static str> {
    let shown = match property.kind? {
        PropertyKind::OptionalCommand => PropertyKind::Command,
        PropertyKind::OptionalSometimes => PropertyKind::Sometimes,
        other => other,
    };
    Some(shown.name())
}

/// Returns whether a pass is weaker if this property has no result.
pub(crate) fn is_evidence(property: &PropertySummary<'_>) -> bool {
    !property.disabled && property.kind != Some(PropertyKind::OptionalSometimes)
}

/// Returns whether a coverage goal names a property that was missed.
pub(crate) fn is_missed(coverage: &Coverage, name: &str) -> bool {
    coverage.property(name).is_some_and(|property| PropertyResult::of(&property).is_missed())
}

/// Returns the properties of some runs, the most serious result first.
pub fn by_severity(coverage: &Coverage) -> Vec<(PropertySummary<'_>, PropertyResult)> {
    let mut rows: Vec<_> = coverage.properties().iter().map(|row| (*row, PropertyResult::of(row))).collect();
    rows.compact_sort_by_key(|&(property, result)| (std::cmp::Reverse(result), property.name));
    rows
}

/// Appends the properties of some runs to the field `checks` of an object.
pub fn add_properties_json(object: &mut Value, coverage: &Coverage) {
    for property in coverage.properties() {
        let result = PropertyResult::of(&property);
        let row = json!({
            "name": property.name,
            "result": result.name(),
            "why": result.why(),
            "kind": kind_name(&property),
            "location": (!property.location.is_empty()).then_some(property.location),
            "satisfied-runs": property.satisfied,
            "violated-runs": property.violated,
        });
        match &mut object["checks"] {
            Value::Array(checks) => checks.push(row),
            absent => *absent = json!([row]),
        }
    }
    if coverage.omits_properties {
        object["checks-truncated"] = true.into();
    }
}
