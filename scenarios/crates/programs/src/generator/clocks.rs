//! Steps of the wall clock, and the restarts that make them matter.

use shaketable_core::runtime::keys::{CLOCK_READINGS, clock_readers};
use shaketable_core::scenario::Scenario;
use shaketable_core::scenario::auto::sample::{log_uniform, percent, scale};
use shaketable_sim::base::rng::Stream;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::param::Value;

use super::builder::{Builder, STOPS, is_restart, planned};
use super::{earliest, group_name, may_generate, uses_sockets};
use crate::keys::search;

const LONGEST_STEP: Span = Span::secs(24 * 3600);

/// What follows a step.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Sequel {
    /// The stepped programs restart, and compare the clock with the times that they have stored.
    Restart,
    /// One node restarts. The others must reconnect, with deadlines from before the step.
    PeerRestart,
    /// All programs keep running with such deadlines.
    Nothing,
}

impl Sequel {
    /// Returns the sequel at a percentile.
    pub(super) fn at(percentile: u64, has_peers: bool) -> Sequel {
        match percentile {
            30..65 if has_peers => Sequel::PeerRestart,
            ..65 => Sequel::Restart,
            _ => Sequel::Nothing,
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Direction {
    Back,
    Forward,
}

/// Makes the group of a node track its readings of the clock.
pub(super) fn track_clock_readings(scenario: &mut Scenario, node: &str) {
    let mut names = clock_readers(&scenario.config).to_vec();
    names.push(node.parse().map_or("server", |node| group_name(scenario, node)).to_owned());
    search::set(&mut scenario.config, &CLOCK_READINGS, Value::Names(names));
}

pub(super) fn may_step_clocks(scenario: &Scenario) -> bool {
    scenario.config.get("relies-on-clock") != Some(&Value::Flag(true))
}

impl Builder<'_> {
    /// Moves clocks permanently, by more than the recovery bound. Returns whether that is allowed.
    pub(super) fn step_clocks(&mut self, node: &str, direction: Direction, start: Span) -> bool {
        // Maelstrom's checks begin at a fixed time, and cannot wait for a clock to catch up.
        if direction == Direction::Back && !uses_sockets(self.scenario) {
            return self.rewind_clocks(node, start);
        }
        let shortest = self.scenario.plan.extend_to().unwrap_or(self.scenario.plan.duration).times(2);
        let seconds = |span: Span| span.as_nanos().div_ceil(1_000_000_000);
        self.add_step(node, direction, start, |rng| {
            Span::secs(log_uniform(rng, seconds(shortest), seconds(LONGEST_STEP)))
        })
    }

    /// Sets clocks back to a time within the run, so that programs read the same times twice. The
    /// clocks pass the time of the step again before the heal, so a node can wait for that.
    pub(super) fn rewind_clocks(&mut self, node: &str, start: Span) -> bool {
        let longest = start.min(self.window - start);
        longest > Span::ZERO && self.add_step(node, Direction::Back, start, |rng| scale(longest, rng.between(25, 90)))
    }

    /// Adds a step, if the scenario allows it. Only then is its size sampled.
    fn add_step(&mut self, node: &str, direction: Direction, start: Span, size: impl Fn(&mut Stream) -> Span) -> bool {
        let jump = planned("clock-jump", node, &[("by", "0s")]).filter(|jump| may_generate(self.scenario, jump));
        let Some(mut jump) = jump else { return false };
        let size = i64::try_from(size(self.rng).as_nanos()).unwrap_or(i64::MAX);
        let step = if direction == Direction::Back { -size } else { size };
        jump.args.set("by", Value::Shifts(step, step));
        self.add([jump.at(start)]);
        true
    }

    /// Sets clocks back during the episodes of a random run.
    pub(super) fn clock_step(&mut self, sequel: Sequel) {
        let steps_all = sequel == Sequel::PeerRestart || percent(self.rng, 50);
        let node = if steps_all { "all".to_owned() } else { self.any_node() };
        // A step affects a running program only once it has started its periodic work.
        let first_percent = if sequel == Sequel::Nothing { 65 } else { 15 };
        let start = scale(self.window, self.rng.between(first_percent, 80));
        if !self.step_clocks(&node, Direction::Back, start) {
            return;
        }

        // A later restart would clear the deadlines that the step has invalidated in memory.
        let quiet_from = match sequel {
            Sequel::Restart => Instant::MAX,
            Sequel::PeerRestart => Instant::ZERO + start,
            Sequel::Nothing => Instant::ZERO,
        };
        self.faults.retain(|fault| !is_restart(fault) || earliest(fault) < quiet_from);
        let restarted = match sequel {
            Sequel::Restart => node,
            Sequel::PeerRestart => self.dependency(),
            Sequel::Nothing => return,
        };
        let delay = self.units(1, 100);
        let down = self.units(2, 30);
        self.timed(STOPS, &restarted, start + delay, down);
    }
}
