//! The episodes between services and their dependencies.
//!
//! Services have no leader and no quorum to aim at. Their bugs are in work that spans several of
//! them, and in the code that retries and reconnects.

use shaketable_core::runtime::Driver;
use shaketable_core::scenario::auto::disruption::fault;
use shaketable_core::scenario::auto::sample::{log_uniform, percent, scale, weighted};
use shaketable_sim::base::rng::Delay;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::faults::PlannedFault;
use shaketable_sim::faults::trigger::{Occasion, Phase, Trigger};

use super::builder::{Builder, Choice, ONLY_PROCESSES, STOPS, with_delay};
use super::{has_services, may_change_addresses};

/// The faults that leave a request without its response for a while.
const DELAYS: &[Choice] = &[
    (1, "pause", &[]),
    (2, "pause", ONLY_PROCESSES),
    (2, "isolate", &[]),
    (2, "isolate", &[("direction", "out"), ("clients", "true")]),
];

pub(super) const CONNECTION_FAULTS: &[Choice] = &[
    (2, "reset-connection", &[]),
    (2, "reset-connection", &[("connections", "all")]),
    (1, "drop-connection", &[]),
    (1, "drop-connection", &[("connections", "all")]),
    (4, "lose-response", &[]),
];

const RESTARTS: &[Choice] = &[(5, "kill", &[]), (3, "terminate", &[]), (2, "crash", &[])];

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
        // The nodes of other scenarios than services may be scripts that restart no child.
        let (is_managed, may_move) = (has_services(self.scenario), may_change_addresses(self.scenario));
        match self.rng.weighted(&[is_managed.into(), may_move.into(), 1]) {
            0 => self.timed(&[(1, "kill-child", &[])], &node, start, short),
            1 => self.timed(&[(1, "change-address", &[])], &node, start, short),
            _ => self.timed(&[(1, "rolling-restart", &[])], "all", start, long),
        }
    }

    /// Samples a node, and prefers those that others are known to depend on.
    pub(super) fn dependency(&mut self) -> String {
        let dependencies = self.scenario.runtime.dependencies(self.scenario.plan.nodes);
        let dependency = self.rng.pick(&dependencies).filter(|_| percent(self.rng, 85));
        dependency.map_or_else(|| self.any_node(), ToString::to_string)
    }

    fn millis(&mut self, (low, high): (u64, u64)) -> Span {
        Span::millis(log_uniform(self.rng, low, high))
    }
}
