//! Checks a protocol's conditional guarantees in the runs that meet their conditions.

use shaketable_sim::base::rng::Stream;
use shaketable_sim::protocol::{Conditional, Guarantee, Restricted};

use super::sample::percent;
use crate::scenario::Scenario;

/// The percentage of runs that are changed to meet the conditions of a guarantee.
const RESTRICTED: u64 = 20;

/// The longest duration of a restricted run without faults, in failure detection timeouts.
const CALM_TIMEOUTS: u64 = 3;

impl Scenario {
    /// Enables the history check of a complete scenario that selects none, if its protocol is
    /// linearizable only under conditions and the scenario meets them.
    pub(in crate::scenario) fn with_claimed_linearizability(mut self) -> Scenario {
        let claimed = Guarantee::Linearizability;
        let is_stated = |key: &&str| self.freedom.states(&format!("check.{key}"));
        let is_claimed = |one: &Conditional| one.guarantee == claimed && one.is_met(&self.config, &self.plan);
        if !self.plan.check.linearizable
            && !self.freedom.is_minimal()
            && !claimed.keys().iter().any(is_stated)
            && self.protocol.hunt.guarantees.iter().any(is_claimed)
        {
            claimed.require(&mut self.plan);
        }
        self
    }

    /// May restrict the run to the conditions of one guarantee. Then enables the check of each
    /// guarantee whose conditions it meets. Keys in the file stay as they are.
    pub(super) fn require_guarantees(&mut self, rng: &mut Stream) {
        let is_open = |conditional: &&Conditional| {
            let guarantee = conditional.guarantee;
            (guarantee == Guarantee::Linearizability || self.plan.heal.is_some())
                && guarantee.keys().iter().all(|key| self.freedom.may_sample("check", key))
        };
        let open: Vec<Conditional> = self.protocol.hunt.guarantees.iter().filter(is_open).copied().collect();
        // A run with a heal is long and has few operations, so it suits only the other guarantees.
        let suits = |one: &&Conditional| (one.guarantee == Guarantee::Linearizability) == self.plan.heal.is_none();
        let suited: Vec<&Conditional> = open.iter().filter(suits).collect();
        if let Some(chosen) = rng.pick(&suited).filter(|_| percent(rng, RESTRICTED))
            && let Some(restricted) = chosen.restrict(&self.config, &self.plan)
            && self.may_become(&restricted)
        {
            (self.config, self.plan) = (restricted.args, restricted.plan);
            // Without faults, the later part of a run only repeats its beginning.
            if self.plan.faults.is_empty() && self.plan.heal.is_none() && self.freedom.leaves_timing() {
                self.plan.duration = self.plan.duration.min(self.fault_model().patience.times(CALM_TIMEOUTS));
            }
        }
        let met: Vec<&Conditional> = open.iter().filter(|one| one.is_met(&self.config, &self.plan)).collect();
        met.into_iter().for_each(|conditional| conditional.guarantee.require(&mut self.plan));
    }

    fn may_become(&self, restricted: &Restricted) -> bool {
        restricted.params.iter().all(|param| self.freedom.may_sample(self.protocol.name, param))
            && restricted.tables.iter().all(|table| !self.freedom.states(table))
            && self.misfits(&restricted.args, &restricted.plan).is_empty()
    }
}
