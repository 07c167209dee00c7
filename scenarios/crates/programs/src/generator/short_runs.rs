//! Makes the runs of a scenario cheap: shorter, with fewer requests, and with less time to recover.
//!
//! The CPU time of a run grows with its requests, of which default clients send 400 in a second.
//! Most defects need only a few. Each of these changes applies only to keys that the file omits.
//!
//! The start of a run can cost more than all the rest, while interpreters load and compilers warm
//! up. Short runs therefore have their first seconds in common, and continue from a snapshot.

use serde::{Deserialize, Serialize};
use shaketable_commands::search::hunt::FullLimits;
use shaketable_core::runtime::Driver;
use shaketable_core::runtime::keys::test_key;
use shaketable_core::scenario::Scenario;
use shaketable_core::scenario::strategy::ELECTIONS;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::faults::Start;

use super::failover::failover_time;
use super::pace::{SIZES, slow_clients};
use super::{earliest, has_default_heal, shorten_heal, states_faults, uses_sockets, with_fault_window, without_faults};
use crate::keys::operations::value_size;
use crate::keys::search::set_reseeds;

/// The time in which a cluster forms and stores some data, before the faults of a short run.
const PRELUDE: Span = Span::secs(3);

/// The prelude replaces up to this much of a run's own time before its first fault.
const LEAD_IN: Span = Span::secs(1);

/// The longest random delay of that fault, so that it does not always meet the same state.
const JITTER_MILLIS: u64 = 300;

/// The time for which the run without faults continues after that, before its heal.
const CALM_WINDOW: Span = Span::millis(500);

/// The size that stands for all in [`saving_of_short_runs`].
const TYPICAL_SIZE: usize = 2;

/// About the length of such a run, with their heal phase.
const LENGTH: Span = Span::secs(10);

/// Short runs would only delay the others if they saved less than this factor.
const LEAST_SAVING: u64 = 5;

/// The shortest wait for a recovery. It covers a few retransmissions of TCP.
const SHORTEST_WAIT: Span = Span::secs(8);

/// The smallest short runs may have this many times the events per second of the one without
/// faults, and some more for restarts. Each larger size multiplies their budget by the same factor.
/// Nodes that flood each other would otherwise hold up the hunt for minutes.
const HEADROOM: u64 = 3;
const SPARE_EVENTS: u64 = 2_000;

/// The load from which the budget of a short run derives.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Load {
    /// See [`short_form`].
    pub(crate) size: usize,
    /// The events per second of the short run without faults.
    pub(crate) rate: u64,
}

impl Load {
    /// The assumption for that run itself.
    pub(crate) const UNMEASURED: Load = Load { size: 0, rate: 500 };

    fn budget(self, length: Span) -> u64 {
        let smallest = self.rate.saturating_mul(HEADROOM * whole_seconds(length)).saturating_add(SPARE_EVENTS);
        smallest.saturating_mul(HEADROOM.saturating_pow(self.size as u32))
    }
}

fn whole_seconds(span: Span) -> u64 {
    span.as_nanos().div_ceil(Span::secs(1).as_nanos())
}

/// The number of sizes of short runs. The smallest is 0.
pub(crate) const SHORT_SIZES: usize = SIZES.len();

/// The wait of a hunt's first run, which has no faults and so no failover to outlast.
pub(crate) const CALM_WAIT: Span = SHORTEST_WAIT;

/// Returns the scenario from which the short runs of a size derive.
pub(crate) fn short_form(scenario: &Scenario, size: usize) -> Scenario {
    let size = size.min(SIZES.len() - 1);
    let mut short = with_fault_window(scenario, SIZES[size].window.min(scenario.fault_window()));
    shorten_heal(&mut short);
    slow_clients(&mut short, size);
    short
}

/// Returns the smallest run without faults.
pub(crate) fn short_calm_run(scenario: &Scenario) -> Scenario {
    let short = short_form(scenario, 0);
    let mut run = with_fault_window(&without_faults(&short), CALM_WINDOW);
    add_prelude(&short, &mut run, 0);
    run
}

/// Lets a run of this short form begin like all others of its seed, and differ by its `salt`
/// afterwards. Returns `false`, and changes nothing, if it must differ from the start.
pub(crate) fn add_prelude(scenario: &Scenario, run: &mut Scenario, salt: u64) -> bool {
    let is_early = |start: &Start| *start == Start::At(Instant::ZERO);
    if run.plan.faults.iter().any(|fault| is_early(&fault.start))
        || value_size(&run.config) != value_size(&scenario.config)
    {
        return false;
    }
    if has_default_heal(scenario) && scenario.plan.faults.is_empty() {
        let lead_in = run.plan.faults.iter().map(earliest).min().unwrap_or_default().since(Instant::ZERO);
        let jitter = Span::millis(Seed(salt).stream("prelude").below(JITTER_MILLIS));
        postpone_faults(run, PRELUDE - lead_in.min(LEAD_IN) + jitter);
    }
    let first = run.plan.faults.iter().map(earliest).fold(Instant::ZERO + PRELUDE, Instant::min);
    if first > Instant::ZERO {
        set_reseeds(&mut run.config, &[(first, salt)]);
    }
    first > Instant::ZERO
}

/// Postpones the faults and the heal.
fn postpone_faults(scenario: &mut Scenario, delay: Span) {
    for fault in &mut scenario.plan.faults {
        match &mut fault.start {
            Start::At(at) => *at += delay,
            Start::Every(_) | Start::When(..) => fault.from += delay,
        }
        if fault.until != Instant::MAX {
            fault.until += delay;
        }
    }
    scenario.plan.heal.iter_mut().for_each(|heal| heal.at += delay);
    scenario.plan.duration = scenario.plan.duration + delay;
}

/// Returns about how many short runs have as many requests as one of the file's, if
/// a hunt should begin with them. A file that states faults has chosen what comes first.
pub(crate) fn saving_of_short_runs(scenario: &Scenario) -> Option<u64> {
    if scenario.runtime.driver() != Driver::Clients || !uses_sockets(scenario) || states_faults(scenario) {
        return None;
    }
    // The user's final check may rely on the data of the whole workload.
    if test_key(&scenario.config, "after").is_some() {
        return None;
    }
    let short = short_form(scenario, TYPICAL_SIZE);
    let pause = |run: &Scenario| u128::from(run.plan.clients.pause.longest().as_nanos().max(1));
    let saving = u128::from(scenario.plan.duration.as_nanos()) * pause(&short)
        / (u128::from(short.plan.duration.max(LENGTH).as_nanos()) * pause(scenario));
    Some(u64::try_from(saving).unwrap_or(u64::MAX)).filter(|saving| *saving >= LEAST_SAVING)
}

/// Returns the time after which a cluster that has not recovered has probably stalled.
pub(crate) fn usual_wait(scenario: &Scenario) -> Span {
    Span::secs(whole_seconds(failover_time(scenario).unwrap_or_default().times(ELECTIONS))).max(SHORTEST_WAIT)
}

/// Shortens a default recovery bound, and limits the events of a short run by its load. Returns
/// the full limits, if they are higher. Test commands keep their bound, which is a deadline.
pub(crate) fn lower_limits(scenario: &mut Scenario, wait: Span, load: Option<Load>) -> Option<FullLimits> {
    let is_stated = ["heal.within", "heal.extend-to"].iter().any(|key| scenario.freedom.states(key));
    let is_open = !is_stated && scenario.runtime.driver() == Driver::Clients;
    let full = scenario.plan.extend_to().filter(|full| is_open && *full > wait)?;
    scenario.plan.set_extend_to(Some(wait));
    let events = scenario.plan.limits.events;
    if let Some(load) = load.filter(|_| !scenario.freedom.states("limits.events")) {
        // The headroom covers a longer wait.
        scenario.plan.limits.events = events.min(load.budget(scenario.plan.duration + SHORTEST_WAIT));
    }
    Some(FullLimits { wait: full, events })
}
