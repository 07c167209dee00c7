//! Tells builds apart: by their executables, and their hosts by one run of each protocol.

use shaketable_core::scenario::Scenario;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::sorted::Set;

use super::guide::Guides;
use crate::shards::{Executable, Probe, probes};

/// This build of the simulator and of the tested systems.
#[derive(Clone, Copy)]
pub(crate) struct Build<'a> {
    pub(crate) scenarios: &'a [Scenario],
    pub(crate) is_guided: bool,
    pub(crate) guides: Option<&'static dyn Guides>,
    pub(crate) executable: Executable,
}

impl Build<'_> {
    /// Returns the first seed of a new hunt: one near a random seed that needs no further boot.
    pub(super) fn first_seed(self, random: u64) -> u64 {
        let booted = |scenario: &Scenario| scenario.runtime.booted_seed(&scenario.config, Seed(random));
        self.scenarios.iter().find_map(booted).map_or(random, |seed| seed.0)
    }

    /// Returns the probes of a hunt from this seed. If it begins with a run without faults, that
    /// serves as the probe.
    pub(super) fn probes(self, base: u64) -> Vec<Probe> {
        let mut known = Set::new();
        let first_run = |scenario: &Scenario| self.guides?.first_run(scenario, base, self.is_guided);
        let probe = |scenario: &Scenario| match first_run(scenario) {
            Some((calm, seed)) => vec![Probe::of_calm_run(scenario, &calm, seed)],
            None => probes([(scenario, scenario.seeds.start)].into_iter()),
        };
        self.scenarios.iter().filter(|scenario| known.insert(scenario.protocol.name)).flat_map(probe).collect()
    }
}
