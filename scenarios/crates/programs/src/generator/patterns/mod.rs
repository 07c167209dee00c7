//! Patterns: the known ways in which systems fail, each as a short sequence of faults.
//!
//! A pattern is an action on a target, perhaps under a condition. `table` names them, and `short`,
//! `faults` and `conditions` have their faults. A guided hunt works through a `list` of them, and
//! random runs sample the same table.

mod conditions;
mod containers;
mod faults;
pub(crate) mod list;
mod short;
mod table;
pub(crate) mod targets;

use std::mem::{replace, take};
use std::ops::Range;

use shaketable_core::runtime::Driver;
use shaketable_core::scenario::Scenario;
use shaketable_core::scenario::auto::sample::{log_uniform, scale};
use shaketable_sim::base::rng::{Delay, Seed};
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::faults::trigger::{State, Trigger};
use shaketable_sim::faults::{PlannedFault, Start};
use shaketable_sim::param::Value;
use shaketable_verdicts::classes::Classes;

use super::builder::Builder;
use super::clocks::{may_step_clocks, track_clock_readings};
use super::consensus::pad_values;
use super::short_runs::usual_wait;
use super::{
    OUTAGES, append, can_await_test, earliest, has_deadlines, move_heal, nearest_window, shorten_heal, states_faults,
    without_faults,
};
use table::{Class, Family, Pattern};
use targets::targets;

pub(crate) use list::{PatternTrial, Profile};

/// The name in `[swarm] without` that turns the list of patterns off.
pub(super) const PATTERN_LIST: &str = "patterns";

/// Just beyond the common timeout of a minute.
const OUTAGE: Span = Span::secs(65);

/// Many clients give up after ten seconds.
const SHORT_OUTAGE: Span = Span::secs(15);

/// The range of an outage in a random run, in milliseconds.
const RANDOM_OUTAGE_MILLIS: (u64, u64) = (5_000, 60_000);

/// The latest start of a pattern. The system has formed and stored some data by then.
const LATEST_START: Span = Span::secs(2);

/// The most patterns in a run. If it fails, each is repeated alone.
const MAX_PACKED: usize = 4;

/// A run with one or more patterns.
pub(crate) struct PatternRun {
    pub(crate) scenario: Scenario,
    /// For each pattern, the time from its turn to the end of its last fault.
    pub(crate) periods: Vec<Range<Instant>>,
}

impl PatternTrial {
    pub(crate) fn restarts(&self) -> bool {
        self.classes.suffices_for(Classes::RESTART)
    }

    pub(crate) fn is_packable(&self) -> bool {
        Pattern::named(&self.pattern).is_some_and(|pattern| pattern.family == Family::Short)
    }
}

/// Returns the longest outage among the patterns, if their cost limits them to `affordable`.
/// Returns `None` if the scenario rules them out.
pub(crate) fn longest_outage(scenario: &Scenario, affordable: Span) -> Option<Span> {
    let longest =
        if can_await_test(scenario) { affordable } else { affordable.min(nearest_window(scenario, affordable)) };
    allows_long_patterns(scenario).then_some(longest)
}

/// Returns whether a pattern needs no long outage.
pub(crate) fn is_brief(scenario: &Scenario, trial: &PatternTrial) -> bool {
    let longest = usual_wait(scenario).times(2).max(scenario.fault_window());
    let run = pattern_run(scenario, std::slice::from_ref(trial), Seed(0));
    trial.burst.is_none() && run.is_some_and(|run| run.scenario.fault_window() <= longest)
}

/// In a short, fixed window, a long pattern would only repeat a short one.
fn allows_long_patterns(scenario: &Scenario) -> bool {
    scenario.freedom.enables(OUTAGES)
        && (can_await_test(scenario) || nearest_window(scenario, OUTAGE) >= LATEST_START + SHORT_OUTAGE)
}

/// Packs the first candidate, and as many of the others as begin before `limit` and fit.
///
/// Clients check the system between two patterns. A test gives its verdict only at the end, and
/// a restart may repair the damage of an earlier pattern, so only the first one may have any.
pub(crate) fn pattern_pack(
    scenario: &Scenario,
    candidates: &[&PatternTrial],
    limit: Instant,
    seed: Seed,
) -> Vec<PatternTrial> {
    let checks_between = scenario.runtime.driver() == Driver::Clients;
    let is_final = |trial: &PatternTrial| trial.classes.suffices_for(Classes::CLOCK);
    let mut pack = Vec::from_iter(candidates.first().copied().cloned());
    for &next in candidates.iter().skip(1).filter(|next| next.is_packable() && candidates[0].is_packable()) {
        let mut larger = pack.clone();
        let before_clock = pack.iter().position(is_final).unwrap_or(pack.len());
        larger.insert(if next.restarts() && !checks_between { 0 } else { before_clock }, next.clone());
        let fits = |run: PatternRun| {
            let heal = Instant::ZERO + run.scenario.fault_window();
            run.periods.last().is_some_and(|last| last.start < limit && last.end < heal)
        };
        if pack.len() < MAX_PACKED
            && !larger[..pack.len()].iter().any(is_final)
            && (checks_between || !larger[1..].iter().any(PatternTrial::restarts))
            && pattern_run(scenario, &larger, seed).is_some_and(fits)
        {
            pack = larger;
        }
    }
    pack
}

/// Returns the run of consecutive patterns, unless the scenario rules out the faults of one.
pub(crate) fn pattern_run(scenario: &Scenario, trials: &[PatternTrial], seed: Seed) -> Option<PatternRun> {
    let (first, mut run) = (trials.first()?, without_faults(scenario));
    let rng = &mut seed.stream(format_args!("{} of {}", first.pattern, first.target));
    let mut builder = Builder::new(scenario, &run.config, rng);
    (builder.longest_outage, builder.burst) = (first.longest_outage, first.burst.map(|burst| burst.lasting));
    builder.scale_to_failover();
    let mut start = scale(builder.window, if trials.len() > 1 { 10 } else { 20 }).min(LATEST_START);
    let (mut faults, mut periods) = (Vec::new(), Vec::new());
    for trial in trials {
        builder.add_pattern(&Pattern::named(&trial.pattern)?, &trial.target, start);
        let end = (!builder.faults.is_empty()).then(|| builder.end_of_faults())?;
        periods.push(Instant::ZERO + start..Instant::ZERO + end);
        faults.append(&mut builder.faults);
        start = end + builder.recovery_time(trial);
    }

    builder.value_size.into_iter().for_each(|size| pad_values(&mut run, size));
    builder.clock_reader.iter().for_each(|node| track_clock_readings(&mut run, node));
    // Short patterns need none of the window after their recovery.
    let needed = nearest_window(scenario, start + builder.unit);
    move_heal(&mut run, if first.is_packable() { builder.window.min(needed) } else { builder.window });
    append(&mut run, faults);
    shorten_heal(&mut run);
    if let Some(burst) = first.burst {
        let clients = &mut run.plan.clients;
        clients.pause = Delay::Fixed(burst.pause);
        if let Some(&Value::Count(weight)) = clients.mix.get("reads") {
            clients.mix.set("reads", Value::Count(weight.div_ceil(10)));
        }
    }
    states_faults(&run).then_some(PatternRun { scenario: run, periods })
}

impl Builder<'_> {
    /// Adds one pattern to a random run. `percentile` selects it.
    pub(super) fn sample_pattern(&mut self, percentile: u64) {
        let (shortest, longest) = RANDOM_OUTAGE_MILLIS;
        self.longest_outage = Span::millis(log_uniform(self.rng, shortest, longest));
        let start = self.rng.span((scale(self.window, 5), scale(self.window, 30))).min(Span::secs(5));
        let (scenario, row) = (self.scenario, self.rng.below(64) as usize);
        let with_targets =
            Pattern::all().map(|pattern| (pattern, targets(scenario, pattern.targets(), None, &[], row)));
        let patterns: Vec<_> = with_targets.filter(|(_, targets)| !targets.is_empty()).collect();
        let first = percentile as usize * patterns.len() / 100;
        for (pattern, targets) in patterns[first..].iter().chain(&patterns[..first]) {
            let target = self.rng.pick(targets).expect("it has targets");
            self.add_pattern(pattern, target, start);
            if !self.faults.is_empty() {
                return;
            }
        }
    }

    /// Returns when the effects of the last fault end.
    fn end_of_faults(&self) -> Span {
        let end = |fault: &PlannedFault| {
            let delay = if let Some(Value::Delay(by)) = fault.args.get("by") { by.longest() } else { Span::ZERO };
            earliest(fault).since(Instant::ZERO) + fault.lasting.map_or(Span::ZERO, |lasting| lasting.longest()) + delay
        };
        self.faults.iter().map(end).max().unwrap_or(Span::ZERO)
    }

    /// Returns the time without faults after a pattern of a pack.
    fn recovery_time(&self, trial: &PatternTrial) -> Span {
        let percent = match (has_deadlines(self.scenario), trial.restarts()) {
            (true, true) => 120,
            (true, false) => 30,
            (false, true) => 250,
            (false, false) => 120,
        };
        scale(self.unit.max(Span::millis(700)), percent)
    }

    fn allows(&self, class: Class) -> bool {
        match class {
            Class::Timed(mechanism) => self.enables(mechanism),
            Class::Clock => may_step_clocks(self.scenario),
            Class::BesideTest => self.enables(OUTAGES) && can_await_test(self.scenario),
            Class::Long => allows_long_patterns(self.scenario),
        }
    }

    fn add_pattern(&mut self, &Pattern { condition, action, .. }: &Pattern, target: &str, start: Span) {
        let (window, class) = (self.window, condition.map_or(action.class, |condition| condition.class));
        if !self.allows(class) || !self.allows(action.class) {
            return;
        }
        if condition.is_some() {
            // A condition alone must not count as a trial of its action.
            (action.add)(self, target, start);
            self.window = window;
            if take(&mut self.faults).is_empty() {
                return;
            }
        }
        let add = |run: &mut Builder<'_>, start| match condition {
            Some(condition) => (condition.add)(run, target, start, action.add),
            None => (action.add)(run, target, start),
        };
        if class == Class::Long && can_await_test(self.scenario) {
            self.add_after_test(&add);
        } else {
            add(self, start);
        }
        if condition.is_some() && self.faults.iter().any(|fault| earliest(fault) >= Instant::ZERO + self.window) {
            self.faults.clear();
        }
        if self.faults.is_empty() {
            self.window = window;
        }
    }

    /// Adds a pattern that would outlast the deadlines of `during`, and makes it wait for its end.
    fn add_after_test(&mut self, add: &dyn Fn(&mut Builder<'_>, Span)) {
        let stated_window = replace(&mut self.window, faults::IDLE_PERIOD.times(2));
        add(self, self.unit);
        self.window = stated_window;
        let state = State { completed: Some(1), ..State::default() };
        for fault in &mut self.faults {
            let delay = earliest(fault).since(Instant::ZERO);
            fault.start = Start::When(Trigger { state, occasion: None }, (delay, delay));
            // The command is expected to end within the file's duration.
            let latest_start = self.scenario.plan.duration + delay;
            let lasting = fault.lasting.map_or(Span::ZERO, |lasting| lasting.longest());
            self.window = self.window.max(latest_start + lasting);
        }
    }
}
