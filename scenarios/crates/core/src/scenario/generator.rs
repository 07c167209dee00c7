//! The interface to a back end's own way of generating faults.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::faults::PlannedFault;
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::Run;

use super::{Scenario, Strategy};
use crate::runtime::Cancelled;
use crate::runtime::requests::RequestSite;

/// The type of the faults that are part of the workload, and so belong to a run without faults too.
pub const OPERATOR_COMMAND: &str = "exec";

/// A run with a known way to fail, and the name under which a case records it.
pub type Pattern = (String, Scenario);

/// A saved case for which a [`Generator`] lists further runs.
pub struct PatternQuery<'a> {
    pub case: &'a Scenario,
    /// Its system without its faults, with the timeline and the workload of its origin.
    pub hunted: Scenario,
    pub seed: Seed,
    /// Whether one of its faults was aimed at a crash site.
    pub has_fault_at_site: bool,
    /// Executes a scenario with that seed.
    pub execute: &'a dyn Fn(&Scenario) -> Result<Run<AnyService>, Cancelled>,
}

/// Generates the runs of a back end's scenarios, in place of [`auto`](super::auto).
pub trait Generator: Sync {
    /// Returns whether it generates the seeds that have drawn this strategy.
    fn handles(&self, scenario: &Scenario, strategy: Strategy) -> bool;

    /// Returns the run of a seed.
    fn generate(&self, scenario: &Scenario, seed: Seed) -> Scenario;

    /// Returns whether the first generated run would have to measure the system.
    fn needs_measurement(&self, scenario: &Scenario) -> bool;

    /// Makes that measurement, if it is still due.
    fn measure(&self, scenario: &Scenario);

    /// Makes it on the calling thread, unless the flag is set before the end.
    fn measure_until(&self, scenario: &Scenario, cancellation: &Arc<AtomicBool>);

    /// Returns the name of the peers among which a group of nodes counts.
    fn peers_of(&self, scenario: &Scenario, group: &'static str) -> &'static str;

    /// Returns the scenario with the possible fault window that is closest to this one.
    fn with_fault_window(&self, scenario: &Scenario, window: Span) -> Scenario;

    /// Returns the fault that loses the response at a site, if the scenario has that site's nodes.
    fn lost_response(&self, scenario: &Scenario, site: &RequestSite) -> Option<PlannedFault>;

    /// Returns the patterns that could show the failure of a case.
    fn patterns(&self, query: PatternQuery<'_>) -> Result<Vec<Pattern>, Cancelled>;

    /// Returns the name of a pattern without its target.
    fn family<'n>(&self, pattern: &'n str) -> &'n str;
}

impl Scenario {
    /// Returns the period in which faults are injected.
    pub fn fault_window(&self) -> Span {
        self.plan.heal.map_or(self.plan.duration, |heal| heal.at.since(Instant::ZERO))
    }

    /// Returns the sets of nodes that have the same job, each with its name.
    pub fn peer_groups(&self) -> Vec<(&'static str, Vec<NodeId>)> {
        let mut merged: Vec<(&str, Vec<NodeId>)> = Vec::new();
        for (group, nodes) in self.protocol.node_kinds(&self.config, self.plan.nodes) {
            let name = self.generator.map_or(group, |generator| generator.peers_of(self, group));
            match merged.iter_mut().find(|(known, _)| *known == name) {
                Some((_, peers)) => peers.extend(nodes),
                None => merged.push((name, nodes)),
            }
        }
        merged
    }
}
