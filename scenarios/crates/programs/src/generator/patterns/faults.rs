//! The faults of the longer patterns. A function adds none if the essential one is ruled out.

use shaketable_core::runtime::Driver;
use shaketable_core::scenario::auto::disruption::fault;
use shaketable_core::scenario::auto::sample::scale;
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::rng::Delay;
use shaketable_sim::base::time::Span;
use shaketable_sim::faults::PlannedFault;

use super::{OUTAGE, SHORT_OUTAGE};
use crate::generator::audits::{POWER_LOSS, elects_among_three};
use crate::generator::builder::{Builder, Choice, ONLY_PROCESSES, after, planned, with_delay};
use crate::generator::clocks::Direction;
use crate::generator::trials::has_peers;
use crate::generator::{OUTAGES, has_services, may_change_addresses, may_generate};

pub(super) const KILL: &[Choice] = &[(1, "kill", &[])];
pub(super) const PAUSE: &[Choice] = &[(1, "pause", &[])];
const FULL_DISK: &[Choice] = &[(1, "full-disk", &[])];
const FAILED_SYNC: &[Choice] = &[(1, "fail-sync", &[])];

/// Connection pools, sessions and tokens expire within this time.
pub(super) const IDLE_PERIOD: Span = Span::secs(48 * 3600);

/// The work between a disk error and the restart. A log crosses several blocks in this time.
const WORK: Span = Span::secs(4);

/// The timeouts of clients do not depend on the length of a run, so neither do these stalls.
pub(super) const STALLS: [Span; 3] = [Span::millis(600), Span::millis(1_800), Span::secs(4)];

impl Builder<'_> {
    /// Postpones the heal, unless the scenario rules out long faults.
    pub(in crate::generator) fn make_room(&mut self, until: Span) {
        if self.enables(OUTAGES) {
            self.extend_window(until);
        }
    }

    /// Adds a fault, and postpones the heal for it if possible. Returns when it ends.
    pub(in crate::generator) fn inject(&mut self, choices: &[Choice], node: &str, start: Span, lasting: Span) -> Span {
        self.make_room(start + lasting + self.unit);
        start + self.timed(choices, node, start, lasting)
    }

    /// The same for a fault of links.
    pub(super) fn inject_link(&mut self, link: PlannedFault, start: Span, lasting: Span) -> Span {
        self.make_room(start + lasting + self.unit);
        self.add([link.lasting(lasting, lasting).at(start)]);
        start + lasting
    }

    /// Spreads a fault over the rest of the window. Each lasts for a third of its share.
    fn spread(&mut self, choices: &[Choice], node: &str, start: Span, times: u64) {
        let period = scale(self.window.max(start) - start, 100 / times);
        for index in 0..times {
            let jitter = self.rng.span((Span::ZERO, scale(period, 30)));
            self.timed(choices, node, start + period.times(index) + jitter, scale(period, 33));
        }
    }

    /// Returns the other ends of a node's links: its peers, or else its clients.
    pub(super) fn neighbors(&self) -> &'static str {
        if self.scenario.plan.nodes > 1 { "all" } else { "clients" }
    }
}

pub(super) fn restarts(run: &mut Builder<'_>, node: &str, start: Span) {
    run.spread(KILL, node, start, 5);
}

/// Each restart comes after the clients have reconnected, even with a backoff of seconds.
pub(super) fn spaced_restarts(run: &mut Builder<'_>, node: &str, mut start: Span) {
    for _ in 0..5 {
        let gap = run.rng.span((Span::secs(3), Span::secs(5)));
        start = run.inject(KILL, node, start, Span::secs(1)) + gap;
    }
}

pub(super) fn power_losses(run: &mut Builder<'_>, node: &str, start: Span) {
    run.spread(POWER_LOSS, node, start, 3);
}

pub(super) fn lost_responses(run: &mut Builder<'_>, node: &str, start: Span) {
    run.spread(&[(1, "lose-response", &[])], node, start, 6);
}

pub(super) fn pauses(run: &mut Builder<'_>, node: &str, mut start: Span) {
    for lasting in STALLS {
        let gap = run.units(30, 100);
        start = run.inject(PAUSE, node, start, lasting) + gap;
    }
}

/// Holds the packets of a node in one direction, and then in the other, beyond a request's
/// deadline.
pub(super) fn held_links(run: &mut Builder<'_>, node: &str, mut start: Span) {
    let others = run.neighbors();
    for lasting in [STALLS[1], STALLS[0], STALLS[1]] {
        for (from, to) in [(node, others), (others, node)] {
            let gap = run.units(30, 100);
            start = run.inject_link(fault("hold", &[("from", from), ("to", to)]), start, lasting) + gap;
        }
    }
}

/// Delays the packets to a node more and more, so that responses arrive after their retries.
pub(super) fn slow_links(run: &mut Builder<'_>, node: &str, start: Span) {
    const STEPS: u64 = 5;
    const STEP: Span = Span::millis(700);
    let link = fault("slow-link", &[("from", run.neighbors()), ("to", node), ("by", "0s")]);
    let end = start + STEP.times(STEPS) + STALLS[2];
    for step in 0..STEPS {
        let begin = start + STEP.times(step);
        run.inject_link(with_delay(link.clone(), Delay::Fixed(Span::millis(250))), begin, end - begin);
    }
}

/// A power loss closes no connection. A client that only waits for data never learns of it.
///
/// TCP must have acknowledged the request, or its retransmission would get a reset. A stalled sync
/// delays the response for long enough.
pub(super) fn half_open_connections(run: &mut Builder<'_>, node: &str, start: Span) {
    let end = run.inject(&[(1, "drop-connection", &[("connections", "all")])], node, start, STALLS[1]);
    if run.faults.is_empty() || run.fault(POWER_LOSS, node, Span::ZERO).is_none() {
        return;
    }
    let lasting = run.unit + STALLS[1];
    run.make_room(end + lasting + run.unit);
    let loss = (end + lasting).min(scale(run.window, 92)).max(end);
    // The power loss ends the stall, so that it cannot outlast the heal.
    let stall =
        planned("slow-disk", node, &[("by", "0s")]).filter(|stall| loss > end && may_generate(run.scenario, stall));
    run.faults
        .extend(stall.map(|stall| with_delay(stall, Delay::Fixed(lasting)).lasting(loss - end, loss - end).at(end)));
    run.inject(POWER_LOSS, node, loss, scale(run.unit, 30));
}

/// Returns the length of the first outage, which costs a fraction of the longest.
fn first_outage(run: &Builder<'_>) -> Span {
    scale(run.longest_outage, 20).max(OUTAGE).min(run.longest_outage)
}

pub(super) fn short_outage(run: &mut Builder<'_>, node: &str, start: Span) {
    run.inject(KILL, node, start, SHORT_OUTAGE);
}

pub(super) fn outage(run: &mut Builder<'_>, node: &str, start: Span) {
    run.inject(KILL, node, start, first_outage(run));
}

pub(super) fn long_outage(run: &mut Builder<'_>, node: &str, start: Span) {
    if run.longest_outage > first_outage(run) {
        run.inject(KILL, node, start, run.longest_outage);
    }
}

/// A pool that has no requests never notices an outage, and so never gives up reconnecting.
pub(super) fn outage_under_load(run: &mut Builder<'_>, node: &str, start: Span) {
    run.window = run.window.max(start + run.longest_outage + run.unit);
    run.timed(KILL, node, start, run.longest_outage);
}

pub(super) fn preemption(run: &mut Builder<'_>, all: &str, _: Span) {
    run.varied_preemption(all);
}

/// Leases, locks and sessions expire meanwhile, and their holder continues without noticing.
pub(super) fn long_pause(run: &mut Builder<'_>, node: &str, start: Span) {
    if has_peers(run.scenario) {
        run.inject(PAUSE, node, start, OUTAGE.min(run.longest_outage));
    }
}

/// The kernel still accepts connections and answers keepalives, so only a timeout of the request
/// ends a client's wait.
pub(super) fn paused_processes(run: &mut Builder<'_>, node: &str, start: Span) {
    run.inject(&[(1, "pause", ONLY_PROCESSES)], node, start, OUTAGE.min(run.longest_outage));
}

/// A pause of all nodes expires the same timeouts as an idle period, and costs no events. Clients,
/// templates and nodes that cannot be paused would keep running.
pub(super) fn idle_period(run: &mut Builder<'_>, all: &str, start: Span) {
    let scenario = run.scenario;
    let groups = scenario.protocol.group_rules();
    let pauses_all = groups.filter(|rules| !rules.is_setup_job).all(|rules| rules.exemption("pause").is_none());
    let is_free = pauses_all && matches!(scenario.runtime.driver(), Driver::Programs | Driver::Commands(1));
    run.inject(PAUSE, all, start, if is_free { IDLE_PERIOD } else { run.longest_outage });
}

pub(super) fn permanent_loss(run: &mut Builder<'_>, node: &str, start: Span) {
    // The others need time to discover the node first.
    let start = start.max(scale(run.window, 60));
    let loss = run.fault(&[(1, "crash", &[])], node, Span::ZERO);
    run.add(loss.map(|loss| PlannedFault { lasting: None, permanent: true, ..loss.at(start) }));
}

pub(super) fn new_address(run: &mut Builder<'_>, node: &str, start: Span) {
    if may_change_addresses(run.scenario) {
        run.inject(&[(1, "change-address", &[])], node, start, scale(run.unit, 50));
    }
}

/// Fails name lookups, and makes the clients of a node need one. No restart may overlap it,
/// because many programs rightly exit if a lookup fails during their start.
pub(super) fn failed_lookups(run: &mut Builder<'_>, node: &str, mut start: Span) {
    const ERRORS: &[Choice] = &[(1, "fail-dns", &[("error", "servfail")]), (1, "fail-dns", &[("error", "nxdomain")])];
    const TIMEOUT: &[Choice] = &[(1, "fail-dns", &[("error", "timeout")])];
    for failure in [ERRORS, TIMEOUT] {
        let (delay, lasting) = (run.units(10, 100), run.units(200, 400));
        let end = run.inject(failure, "all", start, lasting);
        if run.faults.is_empty() {
            return;
        }
        run.timed(&[(1, "reset-connection", &[("connections", "all")])], node, start + delay, delay);
        start = end + run.unit;
    }
}

/// A kill keeps what the program has written after the error.
pub(super) fn full_disk(run: &mut Builder<'_>, node: &str, start: Span) {
    work_after_disk_error(run, FULL_DISK, KILL, node, start);
}

/// Only the first write of a fault can be short, and a program often exits at a later error. Many
/// brief faults cut more writes, and let the program continue behind the partial data.
pub(super) fn brief_full_disks(run: &mut Builder<'_>, node: &str, start: Span) {
    run.spread(FULL_DISK, node, start, 24);
}

/// Only a power loss shows that the pages of a failed sync were never written.
pub(super) fn failed_syncs(run: &mut Builder<'_>, node: &str, start: Span) {
    work_after_disk_error(run, FAILED_SYNC, POWER_LOSS, node, start);
}

fn work_after_disk_error(run: &mut Builder<'_>, error: &[Choice], stop: &[Choice], node: &str, start: Span) {
    const DOWNTIME: Span = Span::millis(200);
    let end = run.inject(error, node, start, Span::millis(500));
    if run.faults.is_empty() {
        return;
    }
    run.make_room(end + WORK + run.unit);
    let restart = (end + WORK).min(scale(run.window, 92)).max(end);
    // Replicas would hide the damage of one node.
    let is_replica = has_peers(run.scenario) && !has_services(run.scenario);
    if !is_replica || run.audit(stop, restart) == Span::ZERO {
        run.timed(stop, node, restart, DOWNTIME);
    }
}

/// Services restart slowly, so they get only one.
pub(super) fn audits(run: &mut Builder<'_>, _: &str, mut start: Span) {
    if has_services(run.scenario) {
        run.audit(POWER_LOSS, scale(run.window, 60));
        return;
    }
    for _ in 0..4 {
        let work = run.units(30, 100);
        start = start + run.audit(POWER_LOSS, start) + work;
    }
}

pub(super) fn audited_disk_errors(run: &mut Builder<'_>, all: &str, mut start: Span) {
    let followers = if run.model.leaders { "not(leader)" } else { "majority" };
    for (error, node, lasting) in [
        (FAILED_SYNC, followers, Span::millis(150)),
        (FULL_DISK, all, Span::millis(1_500)),
        (FAILED_SYNC, all, Span::millis(150)),
        (FULL_DISK, followers, Span::millis(1_500)),
        (FAILED_SYNC, followers, Span::millis(300)),
    ] {
        let known = run.faults.len();
        let end = run.inject(error, node, start, lasting);
        if run.faults.len() > known {
            start = end + run.audit(POWER_LOSS, end) + scale(run.unit, 50);
        }
    }
}

/// Clients leave a node when it fails, and would never test its state after the restart.
pub(super) fn returning_clients(run: &mut Builder<'_>, _: &str, start: Span) {
    const RESTARTS: u64 = 5;
    if run.scenario.runtime.driver() != Driver::Clients {
        return;
    }
    let avoided = if run.model.leaders { "leader".to_owned() } else { NodeId::at(0).to_string() };
    let period = run.unit.times(2);
    run.inject_link(fault("cut", &[("from", "clients"), ("to", &avoided)]), start, period.times(RESTARTS + 1));
    if run.faults.is_empty() {
        return;
    }
    for index in 1..=RESTARTS {
        run.inject(KILL, &format!("not({avoided})"), start + period.times(index), Span::millis(10));
    }
}

/// A voter that forgets its vote or its term elects a second leader.
pub(super) fn restarts_during_elections(run: &mut Builder<'_>, _: &str, mut start: Span) {
    if !elects_among_three(run.scenario) || !run.enables("triggers") {
        return;
    }
    for _ in 0..3 {
        run.make_room(start + run.unit.times(6));
        for delay in [Span::ZERO, scale(run.unit, 60)] {
            let stop = run.fault(POWER_LOSS, "follower", Span::millis(1));
            run.add(stop.map(|stop| PlannedFault { times: 2, ..after("leader", start, delay, stop) }));
        }
        start = start + run.contested_election(start) + run.unit;
    }
}

pub(super) fn restart_with_earlier_clock(run: &mut Builder<'_>, node: &str, start: Span) {
    restart_after_step(run, node, Direction::Back, start);
}

pub(super) fn restart_with_later_clock(run: &mut Builder<'_>, node: &str, start: Span) {
    restart_after_step(run, node, Direction::Forward, start);
}

/// The others stall, so that the node restarts with unfinished work whose times it has stored. A
/// service stays down beyond that stall, so that its callers meet an error after the step.
fn restart_after_step(run: &mut Builder<'_>, node: &str, direction: Direction, start: Span) {
    let stall = scale(run.window, 50).min(Span::secs(2));
    run.make_room(start + stall);
    if run.fault(KILL, node, Span::ZERO).is_some() && run.step_clocks("all", direction, start + scale(stall, 50)) {
        run.inject(PAUSE, &format!("not({node})"), start, stall);
        let downtime = scale(stall, if has_services(run.scenario) { 85 } else { 10 });
        run.inject(KILL, node, start + scale(stall, 75), downtime);
    }
}
