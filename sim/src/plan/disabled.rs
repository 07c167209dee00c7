//! The names of properties, and those that `disable` in `[check]` sets aside.
//!
//! A name is a signature, such as `liveness/catch-up`, or a whole check, such as `liveness`. The
//! world drops each violation that is disabled, so a new property needs no code for that.

use super::Plan;
use super::bound::{BOUNDS, SHARE};
use super::guarantee::LEADER_STABILITY;
use crate::check::invariant::Selection;

const INVARIANT: &str = "invariant/";

/// The properties whose violation leaves no run to continue.
const FATAL: [&str; 3] = ["panic", "runaway", "liveness/time-stands-still"];

/// Returns whether a violation is one of the property or check with this name. The bounds and the
/// stability of the leader are listed on their own, so they are no part of `liveness`.
pub fn covers(name: &str, signature: &str) -> bool {
    let is_separate = || {
        BOUNDS.iter().any(|(_, bound)| *bound == signature)
            || signature == SHARE
            || signature.strip_prefix("liveness/") == Some(LEADER_STABILITY)
    };
    signature.strip_prefix(name).is_some_and(|rest| rest.is_empty() || (rest.starts_with('/') && !is_separate()))
}

/// Returns whether a run can continue past a violation of this property.
pub fn can_be_disabled(name: &str) -> bool {
    FATAL.iter().all(|fatal| !covers(fatal, name))
}

/// Returns whether one of these names disables a property. The id of a hosted node's property may
/// contain slashes, so only the name of a check stands for several.
pub fn disables(names: &[String], signature: &str) -> bool {
    let includes = |name: &String| name == signature || (!name.contains('/') && covers(name, signature));
    names.iter().any(includes) && can_be_disabled(signature)
}

impl super::CheckPlan {
    /// Returns the invariants that `invariants` selects, and that `disable` does not name.
    #[doc(hidden)]
    pub fn selection(&self) -> Selection {
        let disabled = self.disabled.iter().flatten().filter_map(|name| name.strip_prefix(INVARIANT));
        self.invariants.as_deref().map(Selection::only).unwrap_or_default().without(disabled)
    }

    /// Returns whether this invariant is checked.
    #[doc(hidden)]
    pub fn enables(&self, invariant: &str) -> bool {
        self.invariants.as_ref().is_none_or(|names| names.iter().any(|name| name == invariant))
            && self.disabled.iter().flatten().all(|name| name.strip_prefix(INVARIANT) != Some(invariant))
    }
}

#[doc(hidden)]
impl Plan {
    /// Returns whether `disable` in `[check]` sets this property aside.
    pub fn disables(&self, signature: &str) -> bool {
        disables(self.disabled_properties(), signature)
    }

    /// Returns the names in `disable`.
    pub fn disabled_properties(&self) -> &[String] {
        self.check.disabled.as_deref().unwrap_or_default()
    }

    /// Adds to the [disabled properties](Plan::disabled_properties).
    pub fn disable_properties(&mut self, names: &[String]) {
        self.check.disabled.get_or_insert_default().extend_from_slice(names);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_check_stands_for_the_properties_that_reports_list_under_it() {
        let names = ["liveness", "assertion/a"].map(str::to_owned);
        for signature in ["liveness", "liveness/catch-up", "assertion/a"] {
            assert!(disables(&names, signature), "{signature}");
        }
        for signature in ["liveness/outage", "liveness/time-stands-still", "assertion/a/b", "assertion/ab"] {
            assert!(!disables(&names, signature), "{signature}");
        }
    }
}
