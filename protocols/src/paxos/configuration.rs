//! The servers of each slot (§3; Lamport, Malkhi & Zhou, "Reconfiguring a State Machine", 2010).
//!
//! §3: the state after the commands of all slots up to i names the servers that run slot i + α. So
//! a reconfiguration that is decided in slot i is in force from slot i + α on, and a node that
//! knows the decisions up to a slot knows the servers of the next α.
//!
//! The alternative is a stop-sign: a reconfiguration is the last command of its servers, and their
//! successors begin behind it. With several slots open at once, the old servers may have chosen
//! values behind the stop-sign before that was itself chosen, and those would be void. "Only a
//! single value is chosen" would not hold for such slots. With α, a chosen value stays chosen.

pub use super::members::Configuration;
use super::rules::Rules;
pub use super::types::EffectiveConfiguration;
use super::types::Slot;

/// The configurations that the decisions of the slots up to one have made: a part of the state on
/// which all replicas agree.
///
/// Configurations that ran none of the last α of those slots are forgotten.
#[derive(Clone, Debug)]
pub struct Configurations {
    /// A reconfiguration that is decided in slot i is in force from slot i + `alpha`. None if the
    /// members never change.
    alpha: Option<u64>,
    /// The oldest configuration that is not forgotten.
    oldest: EffectiveConfiguration,
    /// The later ones. Invariant: their slots and numbers rise.
    later: Vec<EffectiveConfiguration>,
}

impl Configurations {
    /// Returns the first configuration of a cluster. With `alpha`, the members can change.
    pub fn new(first: Configuration, alpha: Option<u64>) -> Configurations {
        let oldest = EffectiveConfiguration { from: Slot::ZERO, number: 0, configuration: first };
        Configurations { alpha, oldest, later: Vec::new() }
    }

    /// Returns how many slots behind its decision a reconfiguration is in force. None if the
    /// members never change.
    pub fn alpha(&self) -> Option<u64> {
        self.alpha
    }

    /// Returns the configuration that runs a slot, by the decisions so far. It is final if it [is
    /// settled](Configurations::settles).
    pub fn of(&self, slot: Slot) -> &Configuration {
        let tenure = self.later.iter().rev().find(|tenure| tenure.from <= slot).unwrap_or(&self.oldest);
        &tenure.configuration
    }

    /// Returns whether the servers of a slot are settled for a node that knows the decisions up to
    /// `applied`.
    pub fn settles(&self, slot: Slot, applied: Slot, rules: &dyn Rules) -> bool {
        self.alpha.is_none_or(|alpha| rules.knows_members(slot, applied, alpha))
    }

    /// Returns the known configurations that run the slots from this one on, in order.
    pub fn since(&self, slot: Slot) -> impl Iterator<Item = &Configuration> + Clone {
        let later = self.later.partition_point(|tenure| tenure.from <= slot);
        let in_force = later.checked_sub(1).map_or(&self.oldest, |place| &self.later[place]);
        std::iter::once(in_force).chain(&self.later[later..]).map(|tenure| &tenure.configuration)
    }

    /// Returns the last configuration that was decided.
    pub fn latest(&self) -> &EffectiveConfiguration {
        self.later.last().unwrap_or(&self.oldest)
    }

    /// Returns the slot after whose decision only the servers of the last configuration are needed.
    pub fn settled_by(&self) -> Slot {
        match self.alpha {
            Some(alpha) if self.latest().number > 0 => self.latest().from.plus(alpha).minus(1),
            _ => Slot::ZERO,
        }
    }

    /// Returns all configurations that are not forgotten, without the first of the cluster.
    pub fn decided(&self) -> impl Iterator<Item = &EffectiveConfiguration> {
        std::iter::once(&self.oldest).chain(&self.later).filter(|tenure| tenure.number > 0)
    }

    /// Adds a reconfiguration that was decided.
    pub fn decide(&mut self, slot: Slot, configuration: Configuration, rules: &dyn Rules) {
        if let Some(alpha) = self.alpha {
            let number = self.latest().number + 1;
            self.later.push(EffectiveConfiguration { from: rules.takes_effect(slot, alpha), number, configuration });
        }
    }

    /// Adds a configuration from a snapshot. They come in the order of their slots.
    pub fn restore(&mut self, tenure: EffectiveConfiguration) {
        self.later.push(tenure);
    }

    /// Notes that all slots up to this one are decided. Forgets configurations that ran none of the
    /// last α of them.
    pub fn advance(&mut self, applied: Slot) {
        let Some(alpha) = self.alpha else { return };
        while self.later.first().is_some_and(|tenure| tenure.from <= applied.minus(alpha).next()) {
            self.oldest = self.later.remove(0);
        }
    }
}

#[cfg(test)]
#[path = "configuration_tests.rs"]
mod tests;
