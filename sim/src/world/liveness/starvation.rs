//! Extends the recovery bound of a Rust protocol up to `extend-to`, while it makes progress.
//!
//! Under contention, a correct cluster can starve one client for a long time while it serves the
//! others. A large snapshot takes many round trips. A bound that the user did not choose must call
//! neither a violation.

use super::extension::EXTENSIONS;
use crate::id::NodeId;
use crate::run::Verdict;
use crate::time::Span;
use crate::world::Core;

impl Core<'_> {
    /// Handles the end of a run. Returns whether it continues.
    #[cold]
    #[inline(never)]
    pub(in crate::world) fn wait_for_service(&mut self) -> bool {
        if self.hosted.is_some() || self.longer_bound().is_none() || !self.may_serve_later() {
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
        let is_extended = is_starving && self.may_serve_later() && self.double_bound();
        if is_extended {
            self.verdict = None;
        }
        is_extended
    }

    /// Doubles the bound if each of these nodes is receiving a snapshot. Returns whether it has.
    pub(super) fn wait_for_snapshots(&mut self, behind: &[NodeId]) -> bool {
        behind.iter().all(|&node| self.nodes().has_partial_snapshot(node)) && self.double_bound()
    }

    /// Returns whether the bound was extended beyond the end of the workload. No client can then
    /// observe a late recovery, so an outage is neither a violation nor a pass.
    pub(super) fn bound_outlasts_workload(&self) -> bool {
        let is_extended = self.plan.heal.is_some_and(|heal| heal.within < self.recovery.within);
        self.hosted.is_none() && is_extended && self.clients_until < self.recovery.deadline
    }

    /// Returns an inconclusive verdict if the workload ended during an outage, before the extended
    /// bound.
    #[cold]
    #[inline(never)]
    pub(in crate::world) fn unobserved_recovery(&self) -> Option<Verdict> {
        let (heal, until) = (self.plan.heal?, self.clients_until);
        let healed = self.healed.as_ref().filter(|_| self.bound_outlasts_workload())?;
        // A longer bound tolerates a longer outage, but ignores more of the early successes.
        let under_load = until.max(heal.at + heal.within).since(heal.at);
        self.find_outage(healed, heal.within).or_else(|| self.find_outage(healed, under_load))?;
        Some(Verdict::Inconclusive(format!(
            "the clients stopped at {until}, too early to confirm a recovery within the extended bound, which ends \
             at {}; raise or remove `until` in [clients]",
            self.recovery.deadline
        )))
    }

    /// Returns an inconclusive verdict if an outage violates the original bound, and has lasted
    /// throughout the last extension. It began too late to violate the extended bound.
    #[cold]
    #[inline(never)]
    pub(in crate::world) fn unfinished_outage(&self) -> Option<Verdict> {
        let (heal, healed) = (self.plan.heal?, self.healed.as_ref()?);
        let extended = healed.extended?;
        let health = self.observed_health();
        let core = self.core_since(healed, &health);
        let cut_off = self.cut_off_from_leaders(&health, &core);
        let starved = self.unserved(healed, &core, &cut_off, heal.within).into_iter().find_map(|client| {
            let since = self.clients[client.index()].unserved_since.filter(|&since| since <= extended)?;
            Some(format!("{client} has not been served since {since}"))
        });
        let story = starved.or_else(|| {
            let (_, story) = self.writes_stopped(heal.within, &|client| !cut_off.has_client(client))?;
            (healed.written? <= extended).then_some(story)
        })?;
        Some(Verdict::Inconclusive(format!("{story}; a longer run would show whether the cluster recovers")))
    }

    fn double_bound(&mut self) -> bool {
        let (Some(heal), Some(within)) = (self.plan.heal, self.longer_bound()) else { return false };
        self.recovery.within = within;
        self.recovery.deadline = heal.at + within;
        self.end = self.end.max(self.recovery.deadline);
        self.healed.iter_mut().for_each(|healed| healed.extended = Some(self.now));
        self.schedule_deadline();
        *self.coverage.milestones.entry(EXTENSIONS.into()).or_default() += 1;
        true
    }

    /// Returns whether the workload continues, and the cluster makes progress: a client was served
    /// or a lagging node advanced in the last half of the bound, or a node is receiving a snapshot.
    fn may_serve_later(&self) -> bool {
        let Some(healed) = self.healed.as_ref().filter(|_| self.now < self.clients_until) else { return false };
        self.now.since(healed.served.max(healed.caught_up)).times(2) < self.recovery.within
            || NodeId::all(self.plan.nodes).any(|node| self.nodes().has_partial_snapshot(node))
    }

    /// Returns the next bound, if time remains. A script cannot be extended.
    fn longer_bound(&self) -> Option<Span> {
        let (limit, healed) = (self.plan.extend_to()?, self.healed.as_ref()?);
        let waited = self.now.since(healed.at).max(self.recovery.within);
        (waited < limit && self.plan.clients.script.is_none()).then(|| waited.times(2).min(limit))
    }
}
