//! Makes the runs of a scenario cheap: shorter, with fewer requests, and with less time to recover.
//!
//! The CPU time of a run grows with its requests, of which default clients send 400 in a second.
//! Most defects need only a few. Each of these changes applies only to keys that the file omits.
//!
//! The start of a run can cost more than all the rest, while interpreters load and compilers warm
//! up. Short runs therefore have their first seconds in common, and continue from a snapshot.

use serde::{Deserialize, Serialize};
use shaketable_sim::base::rng::{Delay, Seed};
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::faults::Start;
use shaketable_sim::param::Value;

use super::earliest;
use crate::runtime::Driver;
use crate::runtime::keys::operations::value_size;
use crate::runtime::keys::search::{set_reseeds, test_key};
use crate::scenario::Scenario;
use crate::scenario::auto::sample::scale;
use crate::scenario::strategy::ELECTIONS;

/// The load and the length of some short runs.
struct Size {
    /// Concurrent requests can cost much more than consecutive ones.
    clients: usize,
    /// The mean time between two requests of all clients together.
    interval: Span,
    /// With only one, a write that a fault has held up would hide any loss.
    keys: u64,
    /// The period of the faults. Failovers that need more time extend it.
    window: Span,
}

const SIZES: [Size; 4] = [
    Size { clients: 1, interval: Span::millis(280), keys: 2, window: Span::secs(4) },
    Size { clients: 2, interval: Span::millis(100), keys: 3, window: Span::secs(4) },
    Size { clients: 4, interval: Span::millis(30), keys: u64::MAX, window: Span::secs(6) },
    Size { clients: 4, interval: Span::millis(12), keys: u64::MAX, window: Span::secs(8) },
];

/// Clients must be able to read all keys in this time. The final reads have a deadline, and may
/// have to ask each node.
const READ_BACK_MILLIS: u64 = 600;

/// The time in which a cluster forms and stores some data, before the faults of a short run.
const PRELUDE: Span = Span::secs(3);

/// The prelude replaces up to this much of a run's own time before its first fault.
const LEAD_IN: Span = Span::secs(1);

/// The longest random delay of that fault, so that it does not always meet the same state.
const JITTER_MILLIS: u64 = 300;

/// The time for which the run without faults continues after that, before its heal.
const CALM_WINDOW: Span = Span::millis(500);

/// The size that stands for all in [`Scenario::saving_of_short_runs`].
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
pub struct Load {
    /// See [`Scenario::short_form`].
    pub size: usize,
    /// The events per second of the short run without faults.
    pub rate: u64,
}

impl Load {
    /// The assumption for that run itself.
    pub const UNMEASURED: Load = Load { size: 0, rate: 500 };

    fn budget(self, length: Span) -> u64 {
        let smallest = self.rate.saturating_mul(HEADROOM * whole_seconds(length)).saturating_add(SPARE_EVENTS);
        smallest.saturating_mul(HEADROOM.saturating_pow(self.size as u32))
    }
}

/// The limits of a run before a hunt has lowered them.
#[derive(Clone, Copy)]
pub struct FullLimits {
    /// The recovery bound.
    pub wait: Span,
    pub events: u64,
}

fn whole_seconds(span: Span) -> u64 {
    span.as_nanos().div_ceil(Span::secs(1).as_nanos())
}

impl Scenario {
    /// The number of sizes of short runs. The smallest is 0.
    pub const SHORT_SIZES: usize = SIZES.len();

    /// The wait of a hunt's first run, which has no faults and so no failover to outlast.
    pub const CALM_WAIT: Span = SHORTEST_WAIT;

    /// Returns whether the file leaves the pace of its clients open.
    fn has_default_pace(&self) -> bool {
        let paced = ["clients.pause", "clients.rate", "clients.loop", "clients.script"];
        self.runtime.driver() == Driver::Clients
            && self.uses_sockets()
            && !self.plan.clients.open
            && !paced.iter().any(|key| self.freedom.states(key))
    }

    /// Slows default clients down to the pace of a size.
    pub(super) fn slow_clients(&mut self, size: usize) {
        if !self.has_default_pace() {
            return;
        }
        let (size, clients) = (&SIZES[size], &mut self.plan.clients);
        if !self.freedom.states("clients.count") {
            clients.count = clients.count.min(size.clients);
        }
        let mut interval = size.interval;
        if let Some(&Value::Count(mut keys)) = clients.mix.get("keys") {
            // Other workloads may need several keys in one operation.
            if ["kv", "register"].contains(&clients.workload) && !self.freedom.states("clients.keys") {
                keys = keys.min(size.keys);
                clients.mix.set("keys", Value::Count(keys));
            }
            interval = interval.min(Span::millis(READ_BACK_MILLIS / keys.max(1)));
        }
        let mean = interval.times(clients.count as u64);
        if mean > clients.pause.longest() {
            clients.pause = Delay::Uniform(scale(mean, 20), scale(mean, 180));
        }
    }

    /// Returns the scenario from which the short runs of a size derive.
    pub fn short_form(&self, size: usize) -> Scenario {
        let size = size.min(SIZES.len() - 1);
        let mut short = self.with_fault_window(SIZES[size].window.min(self.fault_window()));
        short.shorten_heal();
        short.slow_clients(size);
        short
    }

    /// Returns the smallest run without faults.
    pub fn short_calm_run(&self) -> Scenario {
        let short = self.short_form(0);
        let mut run = short.without_faults().with_fault_window(CALM_WINDOW);
        short.add_prelude(&mut run, 0);
        run
    }

    /// Lets a run of this short form begin like all others of its seed, and differ by its `salt`
    /// afterwards. Returns `false`, and changes nothing, if it must differ from the start.
    pub fn add_prelude(&self, run: &mut Scenario, salt: u64) -> bool {
        let is_early = |start: &Start| *start == Start::At(Instant::ZERO);
        if run.plan.faults.iter().any(|fault| is_early(&fault.start))
            || value_size(&run.config) != value_size(&self.config)
        {
            return false;
        }
        if self.has_default_heal() && self.plan.faults.is_empty() {
            let lead_in = run.plan.faults.iter().map(earliest).min().unwrap_or_default().since(Instant::ZERO);
            let jitter = Span::millis(Seed(salt).stream("prelude").below(JITTER_MILLIS));
            run.postpone_faults(PRELUDE - lead_in.min(LEAD_IN) + jitter);
        }
        let first = run.plan.faults.iter().map(earliest).fold(Instant::ZERO + PRELUDE, Instant::min);
        if first > Instant::ZERO {
            set_reseeds(&mut run.config, &[(first, salt)]);
        }
        first > Instant::ZERO
    }

    /// Postpones the faults and the heal.
    fn postpone_faults(&mut self, delay: Span) {
        for fault in &mut self.plan.faults {
            match &mut fault.start {
                Start::At(at) => *at += delay,
                Start::Every(_) | Start::When(..) => fault.from += delay,
            }
            if fault.until != Instant::MAX {
                fault.until += delay;
            }
        }
        self.plan.heal.iter_mut().for_each(|heal| heal.at += delay);
        self.plan.duration = self.plan.duration + delay;
    }

    /// Returns about how many short runs have as many requests as one of the file's, if
    /// a hunt should begin with them. A file that states faults has chosen what comes first.
    pub fn saving_of_short_runs(&self) -> Option<u64> {
        if self.runtime.driver() != Driver::Clients || !self.uses_sockets() || self.states_faults() {
            return None;
        }
        // The user's final check may rely on the data of the whole workload.
        if test_key(&self.config, "after").is_some() {
            return None;
        }
        let short = self.short_form(TYPICAL_SIZE);
        let pause = |run: &Scenario| u128::from(run.plan.clients.pause.longest().as_nanos().max(1));
        let saving = u128::from(self.plan.duration.as_nanos()) * pause(&short)
            / (u128::from(short.plan.duration.max(LENGTH).as_nanos()) * pause(self));
        Some(u64::try_from(saving).unwrap_or(u64::MAX)).filter(|saving| *saving >= LEAST_SAVING)
    }

    /// Returns the time after which a cluster that has not recovered has probably stalled.
    pub fn usual_wait(&self) -> Span {
        Span::secs(whole_seconds(self.failover_time().unwrap_or_default().times(ELECTIONS))).max(SHORTEST_WAIT)
    }

    /// Shortens a default recovery bound, and limits the events of a short run by its load. Returns
    /// the full limits, if they are higher. Test commands keep their bound, which is a deadline.
    pub fn lower_limits(&mut self, wait: Span, load: Option<Load>) -> Option<FullLimits> {
        let is_stated = ["heal.within", "heal.extend-to"].iter().any(|key| self.freedom.states(key));
        let is_open = !is_stated && self.runtime.driver() == Driver::Clients;
        let full = self.plan.extend_to().filter(|full| is_open && *full > wait)?;
        self.plan.set_extend_to(Some(wait));
        let events = self.plan.limits.events;
        if let Some(load) = load.filter(|_| !self.freedom.states("limits.events")) {
            // The headroom covers a longer wait.
            self.plan.limits.events = events.min(load.budget(self.plan.duration + SHORTEST_WAIT));
        }
        Some(FullLimits { wait: full, events })
    }

    pub fn restore_limits(&mut self, full: FullLimits) {
        self.plan.set_extend_to(Some(full.wait));
        self.plan.limits.events = full.events;
    }
}
