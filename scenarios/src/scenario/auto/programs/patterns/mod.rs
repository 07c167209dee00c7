//! Patterns: the known ways in which systems fail, each as a short sequence of faults.
//!
//! A guided hunt tries each row of [`PATTERNS`] once on each of its targets, and random runs sample
//! the same table. To add a pattern, add a row, and a function in `faults` if none fits.

mod faults;
mod targets;

use serde::{Deserialize, Serialize};
use shaketable_sim::faults::Start;
use shaketable_sim::faults::trigger::{State, Trigger};
use shaketable_sim::id::NodeId;
use shaketable_sim::rng::Seed;
use shaketable_sim::sort::CompactSort;
use shaketable_sim::time::{Instant, Span};

use super::builder::Builder;
use super::{OUTAGES, earliest};
use crate::scenario::Scenario;
use crate::scenario::auto::sample::{log_uniform, scale};
use targets::FOLLOWER;
use targets::Targets::{self, Cluster, Dependencies, Expendable, Groups, System, Writers};

/// The name in `[swarm] without` that turns the list of patterns off.
pub(super) const PATTERN_LIST: &str = "patterns";

/// Libraries give up on a dependency within this time.
const LONGEST_OUTAGE: Span = Span::secs(30 * 60);

/// Just beyond the common timeout of a minute.
const OUTAGE: Span = Span::secs(65);

/// The number of events that an outage may cost, at the rate of the run without faults.
const OUTAGE_EVENTS: u64 = 200_000;

/// The range of an outage in a random run, in milliseconds.
const RANDOM_OUTAGE_MILLIS: (u64, u64) = (5_000, 60_000);

/// The latest start of a pattern. The system has formed and stored some data by then.
const LATEST_START: Span = Span::secs(2);

struct Pattern {
    name: &'static str,
    targets: Targets,
    class: Class,
    /// Adds the faults for a target, from a time on.
    add: fn(&mut Builder<'_>, &str, Span),
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Class {
    /// It fits beside a test, and this name in `[swarm] without` disables it.
    Short(&'static str),
    /// It would outlast the deadlines of a test.
    Long,
    /// It begins beside a test that has deadlines, and outlasts them. If the test fails after its
    /// own period of faults, the run checks nothing.
    BesideTest,
    /// Services get these last, because few of them depend on the wall clock for their safety.
    Clock,
}

const PERIODIC: Class = Class::Short("periodic");
const AUDITED: Class = Class::Short("blackouts");

const fn row(name: &'static str, targets: Targets, class: Class, add: fn(&mut Builder<'_>, &str, Span)) -> Pattern {
    Pattern { name, targets, class, add }
}

/// The cheapest and most fruitful patterns come first.
const PATTERNS: &[Pattern] = &[
    row("restarts", Dependencies, PERIODIC, faults::restarts),
    row("restart with an earlier clock", Groups, Class::Clock, faults::restart_with_earlier_clock),
    row("audits", System, AUDITED, faults::audits),
    row("permanent loss", Expendable, Class::Short("failovers"), faults::permanent_loss),
    row("power losses", Groups, PERIODIC, faults::power_losses),
    row("full disk", Writers, PERIODIC, faults::full_disk),
    row("audited disk errors", Cluster, AUDITED, faults::audited_disk_errors),
    row("returning clients", Cluster, PERIODIC, faults::returning_clients),
    row("new address", Dependencies, PERIODIC, faults::new_address),
    row("outage", Dependencies, Class::Long, faults::outage),
    row("outage under load", Dependencies, Class::BesideTest, faults::outage_under_load),
    row("pauses", Dependencies, PERIODIC, faults::pauses),
    row("slow links", Dependencies, PERIODIC, faults::slow_links),
    row("spaced restarts", Dependencies, Class::Long, faults::spaced_restarts),
    row("held links", Dependencies, PERIODIC, faults::held_links),
    row("audited catch-up", Cluster, AUDITED, faults::audited_catch_up),
    row("lost responses", Groups, PERIODIC, faults::lost_responses),
    row("half-open connections", Dependencies, PERIODIC, faults::half_open_connections),
    row("failed syncs", Writers, PERIODIC, faults::failed_syncs),
    row("restarts during elections", Cluster, Class::Short("failovers"), faults::restarts_during_elections),
    row("preemption", System, PERIODIC, faults::preemption),
    row("long outage", Dependencies, Class::Long, faults::long_outage),
    row("earlier clock", System, Class::Clock, faults::earlier_clock),
    row("idle period", System, Class::Long, faults::idle_period),
    row("failed lookups", Dependencies, PERIODIC, faults::failed_lookups),
    row("killed child", Groups, PERIODIC, faults::killed_child),
    row("rolling restart", System, PERIODIC, faults::rolling_restart),
    row("isolation", Dependencies, Class::Long, faults::isolation),
    row("later clock", System, Class::Clock, faults::later_clock),
    row("restart with a later clock", Groups, Class::Clock, faults::restart_with_later_clock),
];

/// One pattern on one target.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct PatternTrial {
    pub(crate) pattern: String,
    /// A node, a role or `all`, as in a fault.
    pub(crate) target: String,
    /// The longest outage that is cheap enough for this system.
    pub(crate) longest_outage: Span,
}

/// What the run without faults shows about a system.
pub(crate) struct Profile {
    pub(crate) events: u64,
    pub(crate) duration: Span,
    /// The nodes that write to their disks; `None` if that is unknown.
    pub(crate) writers: Option<Vec<NodeId>>,
}

impl Profile {
    fn longest_outage(&self) -> Span {
        let millis = self.duration.as_nanos() / 1_000_000;
        let seconds = millis.saturating_mul(OUTAGE_EVENTS) / self.events.max(1) / 1_000;
        let rounded = if seconds < 120 { seconds } else { seconds - seconds % 60 };
        Span::secs(rounded.min(LONGEST_OUTAGE.as_nanos() / 1_000_000_000)).max(Span::secs(10))
    }
}

impl Scenario {
    /// Returns the patterns that this scenario allows, in the order of a hunt.
    pub(crate) fn pattern_list(&self, profile: &Profile) -> Vec<PatternTrial> {
        if !self.freedom.enables(PATTERN_LIST) {
            return Vec::new();
        }
        let longest_outage = profile.longest_outage();
        let mut list = Vec::new();
        for pattern in PATTERNS {
            for target in self.targets(pattern.targets, profile.writers.as_deref()) {
                // A fault of the leader affects the followers too, so their own can wait.
                let is_late = (pattern.class == Class::Clock && self.has_services()) || target == FOLLOWER;
                list.push((is_late, PatternTrial { pattern: pattern.name.to_owned(), target, longest_outage }));
            }
        }
        list.retain(|(_, trial)| self.pattern_run(trial, Seed(0)).is_some());
        list.compact_sort_by_key(|(is_late, _)| *is_late);
        list.into_iter().map(|(_, trial)| trial).collect()
    }

    /// Returns the longest outage among the patterns, if their cost limits them to `affordable`.
    pub(crate) fn longest_outage(&self, affordable: Span) -> Span {
        if self.allows_long_patterns() { affordable } else { self.fault_window() }
    }

    /// In a fixed window, a long pattern would only repeat a short one.
    fn allows_long_patterns(&self) -> bool {
        self.freedom.enables(OUTAGES) && (self.can_await_test() || self.nearest_window(OUTAGE) >= OUTAGE)
    }

    /// Returns the run of a pattern, unless the scenario rules out its faults.
    pub(crate) fn pattern_run(&self, trial: &PatternTrial, seed: Seed) -> Option<Scenario> {
        let pattern = PATTERNS.iter().find(|pattern| pattern.name == trial.pattern)?;
        let mut run = self.without_faults();
        let rng = &mut seed.stream(format_args!("{} of {}", trial.pattern, trial.target));
        let mut builder = Builder::new(self, &run.config, rng);
        builder.longest_outage = trial.longest_outage;
        builder.scale_to_failover();
        let start = scale(builder.window, 20).min(LATEST_START);
        builder.add_pattern(pattern, &trial.target, start);

        let (window, faults) = builder.finish();
        let stated = run.plan.faults.len();
        run.move_heal(window);
        run.append(faults);
        run.shorten_heal();
        (run.plan.faults.len() > stated).then_some(run)
    }
}

impl Builder<'_> {
    /// Adds one pattern to a random run. `percentile` selects it among the rows.
    pub(super) fn sample_pattern(&mut self, percentile: u64) {
        let (shortest, longest) = RANDOM_OUTAGE_MILLIS;
        self.longest_outage = Span::millis(log_uniform(self.rng, shortest, longest));
        let start = self.rng.span((scale(self.window, 5), scale(self.window, 30))).min(Span::secs(5));
        let first = percentile as usize * PATTERNS.len() / 100;
        for pattern in PATTERNS[first..].iter().chain(&PATTERNS[..first]) {
            let targets = self.scenario.targets(pattern.targets, None);
            let Some(target) = self.rng.pick(&targets) else { continue };
            self.add_pattern(pattern, target, start);
            if !self.faults.is_empty() {
                return;
            }
        }
    }

    fn add_pattern(&mut self, pattern: &Pattern, target: &str, start: Span) {
        let window = self.window;
        match pattern.class {
            Class::Short(mechanism) if !self.enables(mechanism) => {}
            Class::Clock if !self.scenario.may_step_clocks() => {}
            Class::Short(_) | Class::Clock => (pattern.add)(self, target, start),
            Class::BesideTest if !self.enables(OUTAGES) || !self.scenario.can_await_test() => {}
            Class::BesideTest => (pattern.add)(self, target, start),
            Class::Long if !self.scenario.allows_long_patterns() => {}
            Class::Long if self.scenario.can_await_test() => self.add_after_test(pattern, target),
            Class::Long => (pattern.add)(self, target, start),
        }
        if self.faults.is_empty() {
            self.window = window;
        }
    }

    /// Adds a pattern that would outlast the deadlines of `during`, and makes it wait for its end.
    fn add_after_test(&mut self, pattern: &Pattern, target: &str) {
        let stated_window = std::mem::replace(&mut self.window, faults::IDLE_PERIOD.times(2));
        (pattern.add)(self, target, self.unit);
        self.window = stated_window;
        let state = State { completed: Some(1), ..State::default() };
        for fault in &mut self.faults {
            let delay = earliest(fault).since(Instant::ZERO);
            fault.start = Start::When(Trigger { state, occasion: None }, (delay, delay));
            // The command is expected to end within the file's duration.
            let latest_start = self.scenario.plan.duration + delay;
            let lasting = fault.lasting.map_or(Span::ZERO, |(_, longest)| longest);
            self.window = self.window.max(latest_start + lasting);
        }
    }
}
