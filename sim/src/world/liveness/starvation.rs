//! Extends the recovery bound of a Rust protocol up to `extend-to`, while it makes progress.
//!
//! Under contention, a correct cluster can starve one client for a long time while it serves the
//! others. A bound that the user did not choose must not call that a violation.

use super::extension::EXTENSIONS;
use crate::run::Verdict;
use crate::time::Span;
use crate::world::Core;

impl Core<'_> {
    /// Handles the end of a run. Returns whether it continues.
    #[cold]
    #[inline(never)]
    pub(in crate::world) fn wait_for_service(&mut self) -> bool {
        if self.hosted.is_some() || self.longer_bound().is_none() {
            return false;
        }
        self.check_service_at_end();
        self.wait_for_starved_clients()
    }

    /// Withdraws a violation of `liveness/service` if the bound can be doubled. Returns whether it
    /// has.
    pub(super) fn wait_for_starved_clients(&mut self) -> bool {
        let is_starving = matches!(&self.verdict, Some(Verdict::Violation(violation))
            if (violation.check, violation.property.as_str()) == ("liveness", "service"));
        let (Some(heal), Some(within), true) = (self.plan.heal, self.longer_bound(), is_starving) else { return false };
        self.verdict = None;
        self.recovery.within = within;
        self.recovery.deadline = heal.at + within;
        self.end = self.end.max(self.recovery.deadline);
        self.schedule_deadline();
        *self.coverage.milestones.entry(EXTENSIONS.into()).or_default() += 1;
        true
    }

    /// Returns the next bound, if time remains and a client has been served in the second half of
    /// the present one.
    fn longer_bound(&self) -> Option<Span> {
        let (limit, healed) = (self.plan.extend_to()?, self.healed.as_ref()?);
        let waited = self.now.since(healed.at).max(self.recovery.within);
        let has_workload = self.now < self.clients_until && self.plan.clients.script.is_none();
        let makes_progress = self.now.since(healed.served).times(2) < self.recovery.within;
        (waited < limit && has_workload && makes_progress).then(|| waited.times(2).min(limit))
    }
}
