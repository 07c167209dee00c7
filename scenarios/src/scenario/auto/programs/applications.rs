//! The episodes between services and their dependencies.
//!
//! Services have no leader and no quorum to aim at. Their bugs are in work that spans several of
//! them, and in the code that retries and reconnects.

use shaketable_sim::faults::trigger::{Occasion, Phase, State, Trigger};
use shaketable_sim::faults::{PlannedFault, Start};
use shaketable_sim::rng::Delay;
use shaketable_sim::time::{Instant, Span};

use super::builder::{Builder, Choice, STOPS, with_delay};
use super::{OUTAGES, earliest};
use crate::runtime::Driver;
use crate::scenario::auto::disruption::fault;
use crate::scenario::auto::sample::{log_uniform, percent, scale, weighted};

/// The faults that leave a request without its response for a while.
const DELAYS: &[Choice] =
    &[(3, "pause", &[]), (2, "isolate", &[]), (2, "isolate", &[("direction", "out"), ("clients", "true")])];

pub(super) const CONNECTION_FAULTS: &[Choice] = &[
    (2, "reset-connection", &[]),
    (2, "reset-connection", &[("connections", "all")]),
    (1, "drop-connection", &[]),
    (1, "drop-connection", &[("connections", "all")]),
    (4, "lose-response", &[]),
];

/// After a pause, responses arrive at once. After an isolation, they wait for a retransmission.
const LATE_RESPONSES: &[Choice] = &[(4, "pause", &[]), (1, "isolate", &[])];

const RESTARTS: &[Choice] = &[(5, "kill", &[]), (3, "terminate", &[]), (2, "crash", &[])];

const ABSENCES: &[Choice] =
    &[(5, "kill", &[]), (3, "terminate", &[]), (2, "crash", &[]), (1, "pause", &[]), (1, "isolate", &[])];

/// Retry budgets, watchdogs and leases expire within this range, in milliseconds.
const OUTAGE_MILLIS: (u64, u64) = (5_000, 60_000);

/// From the latency between two zones to that of an overloaded server, in milliseconds.
const SLOWNESS_MILLIS: (u64, u64) = (2, 500);

impl Builder<'_> {
    /// Stalls a service, and stops others while they wait for it.
    pub(super) fn stall_and_stop(&mut self, start: Span) -> Span {
        let (stalled, lasting) = (self.any_node(), self.units(50, 200));
        let lasting = self.timed(DELAYS, &stalled, start, lasting);
        for _ in 0..self.rng.between(1, 2) {
            let (stopped, down) = (self.any_node(), self.units(5, 100));
            let offset = scale(lasting, self.rng.between(50, 95));
            self.timed(STOPS, &stopped, start + offset, down);
        }
        lasting
    }

    /// Restarts a service while a dependency is stopped, and so has no name.
    pub(super) fn restart_in_outage(&mut self, start: Span) -> Span {
        let (stopped, outage) = (self.dependency(), Span::millis(self.rng.between(1_500, 5_000)));
        let Some(restarted) = (0..8).map(|_| self.any_node()).find(|node| *node != stopped) else { return Span::ZERO };
        let outage = self.timed(RESTARTS, &stopped, start, outage);
        self.timed(RESTARTS, &restarted, start + scale(outage, 10), scale(outage, 10));
        outage
    }

    /// Interrupts an exchange in which a service has just sent a packet.
    pub(super) fn at_packet(&mut self, start: Span) -> Span {
        let Some(kind) = self.rng.pick(self.model.messages).map(|kind| (*kind).to_owned()) else { return Span::ZERO };
        // A named port already selects a service.
        let from = self.any_node().parse().ok().filter(|_| self.model.messages.len() == 1);
        let nth = log_uniform(self.rng, 1, 12);
        let occasion = Some(Occasion::Message { kind, nth, epoch: None, from, to: None, phase: Phase::Sent });
        let node = weighted(self.rng, &[(1, "it"), (1, "sender"), (1, "random")]);
        // A stall must outlast a timeout to cause a retry.
        let (choices, lasting) =
            if percent(self.rng, 75) { (STOPS, self.units(5, 100)) } else { (DELAYS, self.units(100, 600)) };
        let fault =
            self.fault(choices, node, lasting).map(|fault| fault.when(Trigger { occasion, ..Trigger::default() }));
        self.add(fault.map(|fault| PlannedFault { from: Instant::ZERO + start, ..fault }));
        lasting.min(self.unit)
    }

    /// Breaks a connection while both programs run.
    pub(super) fn connection_fault(&mut self, start: Span) -> Span {
        let (node, lasting) = (self.any_node(), self.units(50, 300));
        self.timed(CONNECTION_FAULTS, &node, start, lasting);
        Span::ZERO
    }

    /// Delays the responses of a service. On a LAN, nothing else widens the races between requests.
    pub(super) fn slow_dependency(&mut self, start: Span) -> Span {
        let node = self.dependency();
        let has_clients = self.scenario.runtime.driver() != Driver::Programs;
        let is_alone = self.scenario.plan.nodes == 1;
        let to = if has_clients && (is_alone || percent(self.rng, 25)) { "clients" } else { "all" };
        let delay = Delay::Fixed(self.millis(SLOWNESS_MILLIS));
        let lasting = self.units(100, 600);
        let slow = with_delay(fault("slow-link", &[("from", node.as_str()), ("to", to), ("by", "0s")]), delay);
        self.add([slow.lasting(lasting, lasting).at(start)]);
        // Other faults may follow while it lasts.
        scale(lasting, 25)
    }

    /// An event that an orchestrator or the kernel causes.
    pub(super) fn platform_event(&mut self, start: Span) -> Span {
        let node = self.dependency();
        let (short, long) = (self.units(10, 100), self.units(200, 600));
        // Only services are meant for an orchestrator. The nodes of other scenarios may be scripts
        // that restart no child, and their clients may resolve a name only once.
        let is_managed = self.scenario.has_services();
        let may_move = is_managed && self.scenario.runtime.driver() != Driver::Clients;
        match self.rng.weighted(&[is_managed.into(), may_move.into(), 1]) {
            0 => self.timed(&[(1, "kill-child", &[])], &node, start, short),
            1 => self.timed(&[(1, "change-address", &[])], &node, start, short),
            _ => self.timed(&[(1, "rolling-restart", &[])], "all", start, long),
        }
    }

    /// Fails name lookups, and makes the clients of a node need one. No restart may overlap it,
    /// because many programs rightly exit if a lookup fails during their start.
    fn dns_failure(&mut self, node: &str, start: Span) {
        let (delay, lasting) = (self.units(10, 100), self.units(200, 600));
        self.timed(&[(1, "fail-dns", &[])], "all", start, lasting);
        self.timed(&[(1, "reset-connection", &[("connections", "all")])], node, start + delay, delay);
    }

    /// Samples a node, and prefers those that others are known to depend on.
    pub(super) fn dependency(&mut self) -> String {
        let dependencies = self.scenario.runtime.dependencies(self.scenario.plan.nodes);
        let dependency = self.rng.pick(&dependencies).filter(|_| percent(self.rng, 85));
        dependency.map_or_else(|| self.any_node(), ToString::to_string)
    }

    /// Applies one kind of fault to one dependency, and spares its clients: a restart would repair
    /// a client that is stuck. `percentile` selects the kind.
    pub(super) fn focus(&mut self, percentile: u64) {
        let node = self.dependency();
        let start = self.rng.span((scale(self.window, 5), scale(self.window, 30))).min(Span::secs(5));
        let is_long = percentile < 50 && self.enables(OUTAGES);
        if is_long && self.scenario.can_await_test() && percent(self.rng, 60) {
            self.disturb_after_test(&node, percentile);
        } else {
            self.disturb(&node, start, percentile);
        }
    }

    /// Adds faults that would outlast the deadlines of `during`, and makes them wait for its end.
    fn disturb_after_test(&mut self, node: &str, percentile: u64) {
        let stated_window = std::mem::replace(&mut self.window, Span::millis(2 * OUTAGE_MILLIS.1));
        self.disturb(node, self.unit, percentile);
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

    fn disturb(&mut self, node: &str, start: Span, percentile: u64) {
        match percentile {
            ..28 if self.enables(OUTAGES) => {
                let lasting = self.millis(OUTAGE_MILLIS);
                self.extend_window(start + lasting + self.unit);
                self.timed(ABSENCES, node, start, lasting);
            }
            _ if !self.enables("periodic") => {}
            ..50 => self.repeat(RESTARTS, node, start, (200, 2_000), (2_000, 6_000)),
            50..74 => self.repeat(LATE_RESPONSES, node, start, (500, 4_000), (300, 1_500)),
            74..86 => self.repeat(CONNECTION_FAULTS, node, start, (500, 2_000), (100, 2_000)),
            86..93 => self.dns_failure(node, start),
            _ => drop(self.platform_event(start)),
        }
    }

    /// Repeats one fault type. Durations and gaps are in milliseconds, because the timeouts of
    /// clients do not depend on the length of a run.
    fn repeat(&mut self, choices: &[Choice], node: &str, mut start: Span, durations: (u64, u64), gaps: (u64, u64)) {
        let Some(fault) = self.fault(choices, node, self.unit) else { return };
        for _ in 0..self.rng.between(3, 8) {
            let lasting = self.millis(durations);
            if self.enables(OUTAGES) {
                self.extend_window(start + lasting + self.unit);
            }
            let timed = PlannedFault { lasting: fault.lasting.and(Some((lasting, lasting))), ..fault.clone() };
            self.add([timed.at(start)]);
            start = start + lasting + self.millis(gaps);
        }
    }

    fn millis(&mut self, (low, high): (u64, u64)) -> Span {
        Span::millis(log_uniform(self.rng, low, high))
    }
}
