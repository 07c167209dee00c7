//! The list of a hunt's patterns, in the order of their estimated cost.

use serde::{Deserialize, Serialize};
use shaketable_core::runtime::Driver;
use shaketable_core::runtime::executions::cost;
use shaketable_core::runtime::fault_classes::class_of;
use shaketable_core::scenario::Scenario;
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::rng::{Delay, Seed};
use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::time::Span;
use shaketable_sim::faults::PlannedFault;
use shaketable_sim::node::groups::ends_processes;
use shaketable_verdicts::classes::Classes;

use super::faults::IDLE_PERIOD;
use super::table::{Family, Pattern};
use super::targets::targets;
use super::{MAX_PACKED, PATTERN_LIST, pattern_run};
use crate::generator::has_services;

/// Libraries give up on a dependency within this time.
const LONGEST_OUTAGE: Span = Span::secs(30 * 60);

/// The number of events that an outage may cost, at the rate of the run without faults.
const OUTAGE_EVENTS: u64 = 200_000;

/// The operations of a burst. etcd keeps 5,000 entries for a slow follower, and some operations
/// read or fail.
const BURST_OPERATIONS: u64 = 8_000;

/// The range of the time between two operations of a burst. The rest of its run has the same pace.
const BURST_INTERVALS: (Span, Span) = (Span::millis(4), Span::millis(25));

/// One pattern on one target.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct PatternTrial {
    pub(crate) pattern: String,
    /// A node, a role or `all`, as in a fault.
    pub(crate) target: String,
    /// The longest outage that is cheap enough for this system.
    pub(crate) longest_outage: Span,
    /// Whether it is the first trial of a kind of short fault.
    pub(crate) is_first: bool,
    pub(crate) classes: Classes,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) burst: Option<Burst>,
}

/// A period in which the clients write as fast as they can.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct Burst {
    pub(super) lasting: Span,
    /// The time between two operations of one client.
    pub(super) pause: Span,
}

/// What the run without faults shows about a system.
pub(crate) struct Profile {
    pub(crate) events: u64,
    pub(crate) duration: Span,
    /// The nodes that write to their disks; `None` if that is unknown.
    pub(crate) writers: Option<Vec<NodeId>>,
    /// The time of each successful operation or test command.
    pub(crate) latencies: Vec<Span>,
}

impl Profile {
    fn longest_outage(&self) -> Span {
        let millis = self.duration.as_nanos() / 1_000_000;
        let seconds = millis.saturating_mul(OUTAGE_EVENTS) / self.events.max(1) / 1_000;
        let rounded = if seconds < 120 { seconds } else { seconds - seconds % 60 };
        Span::secs(rounded.min(LONGEST_OUTAGE.as_nanos() / 1_000_000_000)).max(Span::secs(10))
    }

    fn burst(&self, scenario: &Scenario) -> Option<Burst> {
        let clients = &scenario.plan.clients;
        if scenario.runtime.driver() != Driver::Clients || clients.open {
            return None;
        }
        let total: u64 = self.latencies.iter().map(|latency| latency.as_nanos()).sum();
        let (latency, count) = (total.checked_div(self.latencies.len() as u64)?, clients.count as u64);
        let interval = Span::nanos(latency.checked_div(count)?).clamp(BURST_INTERVALS.0, BURST_INTERVALS.1);
        let pause = Span::micros(interval.times(count).as_nanos().saturating_sub(latency) / 1_000);
        Some(Burst { lasting: Span::secs(interval.times(BURST_OPERATIONS).as_nanos() / 1_000_000_000), pause })
    }

    /// Estimates the cost of a pattern's run, which the hunted scenario has `window` for.
    fn cost(&self, trial: &PatternTrial, run: &Scenario, window: Span) -> u64 {
        let faults = &run.plan.faults;
        let is_free = |fault: &PlannedFault| fault.lasting == Some(Delay::Fixed(IDLE_PERIOD));
        let extension = if faults.iter().any(is_free) { Span::ZERO } else { run.fault_window().max(window) - window };
        let millis = |span: Span| span.as_nanos() / 1_000_000;
        let events = match trial.burst {
            Some(_) => self.events * BURST_OPERATIONS / self.latencies.len().max(1) as u64 / 2,
            None => self.events + self.events.saturating_mul(millis(extension)) / millis(self.duration).max(1),
        };
        cost(events, faults.iter().filter(|fault| ends_processes(fault.kind.name)).count() as u64)
    }
}

impl Family {
    /// Returns its share of the work. Applications mostly fail in outages, and clusters in
    /// combinations of restarts.
    fn weight(self, scenario: &Scenario) -> u64 {
        match self {
            Family::Short => 6,
            Family::Outage if has_services(scenario) => 32,
            Family::Whole | Family::Repeated | Family::Outage => 4,
            Family::Conditional(_) => 2,
        }
    }
}

/// Returns the patterns that this scenario allows, in the order of a hunt: first each kind of
/// short fault, and then the families by weighted fair queueing. The `idle` nodes have
/// no traffic without faults.
pub(crate) fn pattern_list(scenario: &Scenario, profile: &Profile, idle: &[NodeId]) -> Vec<PatternTrial> {
    let patterns: Vec<Pattern> = Pattern::all().filter(|_| scenario.freedom.enables(PATTERN_LIST)).collect();
    let mut list = Vec::new();
    for rows in patterns.chunk_by(|one, next| one.family == next.family) {
        let mut trials = Vec::new();
        for (row, pattern) in rows.iter().enumerate() {
            trials.extend(trials_of(scenario, pattern, row, profile, idle).into_iter().enumerate());
        }
        trials.compact_sort_by_key(|(round, _)| *round);
        let (family, mut spent) = (rows[0].family, 0);
        for (position, (round, (mut trial, cost))) in trials.into_iter().enumerate() {
            trial.is_first = round == 0 && matches!(family, Family::Short | Family::Whole);
            let share = if trial.is_first { 0 } else { cost / family.weight(scenario) };
            spent += share;
            // A pattern that needs a whole run takes turns with a pack.
            let turn = if family == Family::Whole { MAX_PACKED * position } else { position + 1 };
            list.push(((spent - share / 2, turn), trial));
        }
    }
    list.compact_sort_by_key(|(rank, _)| *rank);
    list.into_iter().map(|(_, trial)| trial).collect()
}

/// Returns the trials of a pattern with their costs. An action under a condition has only one,
/// whose target rotates, so that the list has the pairs of the product but not all triples.
fn trials_of(
    scenario: &Scenario,
    pattern: &Pattern,
    row: usize,
    profile: &Profile,
    idle: &[NodeId],
) -> Vec<(PatternTrial, u64)> {
    let mut targets = targets(scenario, pattern.targets(), profile.writers.as_deref(), idle, row);
    let mut most = targets.len();
    if let (Family::Conditional(condition), 1..) = (pattern.family, most) {
        targets.rotate_left((row + condition) % most);
        most = 1;
    }
    let plan = |target: String| {
        let (pattern, longest_outage) = (pattern.name(), profile.longest_outage());
        let plain =
            PatternTrial { pattern, target, longest_outage, is_first: false, classes: Classes::NONE, burst: None };
        // Only a pattern that has no faults without a burst gets one.
        [None, profile.burst(scenario)].into_iter().find_map(|burst| {
            let trial = PatternTrial { burst, ..plain.clone() };
            let run = pattern_run(scenario, std::slice::from_ref(&trial), Seed(0))?.scenario;
            let classes = run.plan.faults.iter().map(|fault| class_of(fault.kind.name)).collect();
            let cost = profile.cost(&trial, &run, scenario.fault_window());
            Some((PatternTrial { classes, ..trial }, cost))
        })
    };
    targets.into_iter().filter_map(plan).take(most).collect()
}
