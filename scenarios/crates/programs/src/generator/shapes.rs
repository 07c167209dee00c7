//! Arranges the episodes of a run.
//!
//! Consecutive seeds cover the four shapes evenly, so that even a short hunt has each. The shares
//! and durations were tuned on the benchmark of defects. Saved cases do not depend on them.

use shaketable_core::runtime::Driver;
use shaketable_core::scenario::auto::sample::{percent, scale, stratified, weighted};
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::Span;
use shaketable_sim::result::properties::PropertyEvent;

use super::applications::CONNECTION_FAULTS;
use super::builder::{Builder, STOPS};
use super::clocks::{Sequel, may_step_clocks};
use super::episodes::DISK_ERRORS;
use super::failover::failover_time;
use super::trials::has_peers;
use super::{has_services, nearest_window};

/// The most episodes in sequence, and in each of the overlapping families. A restart costs as much
/// CPU time as the program's start, and those of services are the slowest.
const MAX_EPISODES: u64 = 24;
const MAX_SERVICE_EPISODES: u64 = 12;
const MAX_FAMILY_EPISODES: u64 = 10;

/// The number of families that overlap.
const FAMILIES: usize = 3;

/// The range of a window with overlapping families, in failover times.
const FAILOVERS: (u64, u64) = (6, 20);

/// The attempts to sample an episode that the scenario allows.
const ATTEMPTS: usize = 24;

/// The percentage of runs with a clock step.
const CLOCK_STEPS: u64 = 25;

/// The percentage of further runs in which the clocks return to a time within the run.
const CLOCK_REWINDS: u64 = 10;

/// The percentage of a lone program's runs that only preempt its threads.
const LONE_PREEMPTIONS: u64 = 20;

/// Adds the faults of an episode that starts at this time. Returns its length.
type Episode<T> = fn(&mut T, Span) -> Span;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Shape {
    /// Episodes of several types follow each other.
    Sequential,
    /// Independent families, of one type of episode each.
    Overlapping,
    /// One pattern on one target.
    Pattern,
    /// No episodes. Faults slow the workload, and some bugs need none.
    Calm,
}

/// Returns the shape at a position from 0 to 9,999, and the percentile within that shape's share.
fn shape_at(mut position: u64, has_services: bool) -> (Shape, u64) {
    let percentages = if has_services { [45, 20, 30] } else { [46, 42, 6] };
    for (shape, share) in [Shape::Sequential, Shape::Overlapping, Shape::Pattern].into_iter().zip(percentages) {
        if position < share * 100 {
            return (shape, position / share);
        }
        position -= share * 100;
    }
    (Shape::Calm, 0)
}

impl Builder<'_> {
    /// Returns the enabled episode types with their weights in sequence, or as families.
    fn episode_types(&self, shape: Shape) -> Vec<(u32, Episode<Self>)> {
        let on_lan = u32::from(self.scenario.runtime.lan_delay().is_some());
        // The weights are for a cluster, for an application, and as a family.
        let changes = u32::from(self.may_change_members());
        let table: [(&str, [u32; 3], Episode<Self>); 23] = [
            ("failovers", [4, 0, 0], Self::failover),
            ("failovers", [3, 0, 1], Self::catch_up),
            ("failovers", [0, 0, 4], Self::quick_failover),
            ("failovers", [3, 0, 2], Self::contested_election),
            ("periodic", [3, 0, 0], Self::restart),
            ("periodic", [3, 3, 1], Self::any_disruption),
            ("periodic", [1, 1, 3], Self::disk_error),
            ("periodic", [0, 0, 3], Self::slow_disk),
            ("periodic", [0, 0, 4], Self::degraded_link),
            ("periodic", [1, 3, 2], Self::connection_fault),
            ("periodic", [1, 2, 0], Self::platform_event),
            ("periodic", [0, 3 * on_lan, on_lan], Self::slow_dependency),
            ("bursts", [3, 0, 0], Self::burst),
            ("bursts", [2, 0, 0], Self::quorum_handover),
            ("bursts", [2, 0, 0], Self::crash_in_slow_sync),
            ("bursts", [1, 1, 3], Self::interrupted_recovery),
            ("bursts", [0, 8, 1], Self::stall_and_stop),
            ("bursts", [0, 6 * on_lan, on_lan], Self::restart_in_outage),
            ("blackouts", [2, 1, 1], Self::blackout),
            ("triggers", [5, 1, 5], Self::at_crash_point),
            ("triggers", [5, 1, 1], Self::at_milestone),
            ("triggers", [0, 6, 1], Self::at_packet),
            ("commands", [10 * changes, 0, 8 * changes], Self::membership_change),
        ];
        let column = if shape == Shape::Overlapping { 2 } else { usize::from(self.is_application) };
        let enabled =
            table.into_iter().filter(|(mechanism, weights, _)| weights[column] > 0 && self.enables(mechanism));
        enabled.map(|(_, weights, episode)| (weights[column], episode)).collect()
    }

    /// Adds all faults of a fresh run.
    pub(super) fn fill(&mut self, seed: Seed) {
        // Only its own threads can race in a lone program without clients.
        let is_alone = self.scenario.plan.nodes == 1 && self.scenario.runtime.driver() == Driver::Programs;
        if is_alone && stratified(seed, 1) < LONE_PREEMPTIONS * 100 {
            self.varied_preemption("all");
            if !self.faults.is_empty() {
                return;
            }
        }
        let (shape, percentile) = shape_at(stratified(seed, 0), has_services(self.scenario));
        match shape {
            Shape::Sequential => self.sequence(),
            Shape::Overlapping => {
                if self.scale_to_failover() {
                    self.window = nearest_window(self.scenario, self.window.min(self.unit.times(FAILOVERS.1)));
                }
                self.overlap(Span::ZERO);
            }
            Shape::Pattern => self.sample_pattern(percentile),
            Shape::Calm => {}
        }
        if shape == Shape::Pattern && !self.faults.is_empty() {
            return;
        }
        if shape != Shape::Calm && self.faults.is_empty() {
            // The scenario rules out this shape's faults.
            self.window = self.scenario.fault_window();
            self.sequence();
        }
        self.add_background(seed, shape == Shape::Calm);
    }

    /// Makes the measured failover time the unit, if there is one.
    pub(super) fn scale_to_failover(&mut self) -> bool {
        let Some(failover) = failover_time(self.scenario) else { return false };
        self.extend_window(failover.times(FAILOVERS.0));
        self.unit = failover.min(scale(self.window, 100 / FAILOVERS.0));
        true
    }

    fn sequence(&mut self) {
        // The other timeouts of a system, such as those of leases, are unrelated to its failover.
        if percent(self.rng, 50) {
            self.scale_to_failover();
        }
        let enabled = self.episode_types(Shape::Sequential);
        let selected: Vec<_> = enabled.iter().copied().filter(|_| percent(self.rng, 45)).collect();
        // Most runs let a cluster form, and store some data. A test may end long before the heal.
        let start = if self.is_application || percent(self.rng, 15) { self.units(1, 50) } else { self.units(50, 300) };
        let most = if self.is_application { MAX_SERVICE_EPISODES } else { MAX_EPISODES };
        if !self.add_series(&selected, start, most) {
            self.add_series(&enabled, start, most);
        }
    }

    /// Adds independent families from this time on.
    pub(super) fn overlap(&mut self, from: Span) {
        let mut types = self.episode_types(Shape::Overlapping);
        let mut families = 0;
        while families < FAMILIES && !types.is_empty() {
            let weights: Vec<u32> = types.iter().map(|(weight, _)| *weight).collect();
            let family = types.swap_remove(self.rng.weighted(&weights));
            let start = from + self.rng.span((Span::ZERO, self.unit.times(2)));
            families += usize::from(self.add_series(&[family], start, MAX_FAMILY_EPISODES));
        }
    }

    /// Fills the rest of the window with episodes, at one pace. Returns whether it has added any.
    fn add_series(&mut self, types: &[(u32, Episode<Self>)], mut start: Span, most: u64) -> bool {
        let before = self.faults.len();
        let longest_gap = self.units(30, 300);
        let slot = Span::nanos((self.window - start).as_nanos().div_ceil(most));
        while start < self.window {
            let Some(episode) = self.add_episode(types, start) else { break };
            let length = episode + self.sample_audit((start + episode).min(self.window));
            let gap = self.rng.span((Span::ZERO, longest_gap));
            start = start + (length + gap).max(slot);
        }
        self.faults.len() > before
    }

    /// Adds an episode with at least one fault, and returns its length.
    fn add_episode(&mut self, types: &[(u32, Episode<Self>)], start: Span) -> Option<Span> {
        let before = self.faults.len();
        (0..if types.is_empty() { 0 } else { ATTEMPTS }).find_map(|_| {
            let length = weighted(self.rng, types)(self, start);
            (self.faults.len() > before).then_some(length)
        })
    }

    /// Adds the faults that take no time from the episodes.
    fn add_background(&mut self, seed: Seed, is_calm: bool) {
        let scenario = self.scenario;
        // Services get their steps only from patterns.
        let position = 9_999 - stratified(seed, 1);
        let may_step = may_step_clocks(scenario) && !has_services(scenario);
        if may_step && position < CLOCK_STEPS * 100 {
            self.clock_step(Sequel::at(position / CLOCK_STEPS, has_peers(scenario)));
        }
        if !is_calm && self.enables("triggers") && percent(self.rng, 40) {
            let start = self.rng.span((Span::ZERO, scale(self.window, 60)));
            self.triggered(PropertyEvent::ANY_GOAL, start);
        }
        if !is_calm && self.enables("disk-loss") && percent(self.rng, 60) {
            (0..self.model.disks.min(scenario.plan.nodes)).for_each(|_| self.disk_loss());
        }
        // A single node has no races between nodes, so those between its threads get more runs.
        if percent(self.rng, if is_calm || scenario.plan.nodes == 1 { 40 } else { 20 }) {
            self.preemption();
        }
        if may_step && (CLOCK_STEPS..CLOCK_STEPS + CLOCK_REWINDS).contains(&(position / 100)) {
            let start = scale(self.window, self.rng.between(30, 70));
            self.rewind_clocks("all", start);
        }
    }

    /// Adds a fault of any type for an event at `start` on this node. Returns when it ends.
    pub(super) fn aim(&mut self, node: &str, start: Span) -> Span {
        let (others, all) = (format!("not({node})"), u32::from(self.enables("blackouts")));
        let target = weighted(self.rng, &[(6, node), (1, &others), (1, "random"), (all, "all")]);
        let start = start + if percent(self.rng, 60) { Span::ZERO } else { self.short_delay() };
        let (stall, down) = (self.units(30, 300), self.units(2, 60));
        let lasting = match self.rng.weighted(&[7, 1, 1, 1]) {
            0 => {
                let (fault, lasting) = self.stop_or_stall(target);
                self.add(fault.map(|fault| fault.at(start)));
                lasting
            }
            1 => self.timed(DISK_ERRORS, target, start, stall),
            2 => self.timed(CONNECTION_FAULTS, target, start, stall),
            _ => self.degrade_links_of(node, start),
        };
        start + if self.faults.is_empty() { self.timed(STOPS, "random", start, down) } else { lasting }
    }
}
