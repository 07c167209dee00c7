//! The rules of consensus that a run checks.

use super::Plan;
use crate::check::rules::Rule;

#[doc(hidden)]
impl Plan {
    /// Returns whether the checks of a consensus group are switched off.
    pub fn denies_consensus(&self) -> bool {
        self.check.consensus == Some(false)
    }

    /// Returns whether a rule says anything about this run. Only linearizable reads need evidence.
    pub fn is_subject_to(&self, rule: Rule) -> bool {
        let has_linearizable_reads = self.check.linearizable && self.level().is_none_or(|it| it == "linearizable");
        has_linearizable_reads || !matches!(rule, Rule::ReadQuorum | Rule::LeaseQuorum | Rule::FreshReads)
    }

    /// Returns whether `[check]` selects a rule.
    pub fn enables_rule(&self, rule: Rule) -> bool {
        let name = rule.property().name;
        self.check.consensus.unwrap_or_else(|| self.check.enables(name)) && !self.disables(&format!("invariant/{name}"))
    }

    pub(crate) fn checks_rule(&self, rule: Rule) -> bool {
        self.is_subject_to(rule) && self.enables_rule(rule)
    }
}
