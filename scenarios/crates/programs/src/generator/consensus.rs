//! The faults and the load that only a consensus group gets: membership changes, late members and
//! large values.

use shaketable_core::scenario::auto::disruption::fault;
use shaketable_core::scenario::auto::sample::{log_uniform, percent, scale};
use shaketable_core::scenario::{Scenario, Strategy};
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::rng::{Delay, Seed};
use shaketable_sim::base::time::Span;
use shaketable_sim::param::Value;
use shaketable_sim::result::remark::Remark;

use super::audits::elects_among_three;
use super::builder::{Builder, STOPS};
use super::exposed_nodes;
use crate::keys::operations::set_value_size;

/// One in this many random runs has large values.
const LARGE_VALUE_INTERVAL: u64 = 6;

/// The smallest size of a large value.
const MIN_SIZE: u64 = 512;

/// The bytes that all clients together may send in a second. Each packet costs CPU time, and a
/// connection cannot carry a backlog of many megabytes within an election timeout.
const BYTES_PER_SECOND: u64 = 512 << 10;

/// The fewest keys of a run with large values, so that the state is larger than one request.
const KEYS: u64 = 16;

/// A longer run with large values would cost too much.
const LONGEST_WINDOW: Span = Span::secs(30);

/// The time in which a server with frequent snapshots compacts its log.
const ABSENCE: Span = Span::secs(6);

fn largest_value(scenario: &Scenario) -> Option<u64> {
    scenario.runtime.largest_value(&scenario.setting(None, Seed(0)))
}

/// Returns the gap of the large values that generated runs omit, because they do not work.
pub(crate) fn untested_values(scenario: &Scenario) -> Option<Remark> {
    (scenario.strategy != Strategy::File).then(|| scenario.runtime.untested_values(&scenario.setting(None, Seed(0))))?
}

/// Pads the values of a run, and slows its clients down if they would write too much.
pub(super) fn pad_values(scenario: &mut Scenario, size: u64) {
    set_value_size(&mut scenario.config, size);
    let clients = &mut scenario.plan.clients;
    let shortest = Span::millis(size * clients.count as u64 * 1_000 / BYTES_PER_SECOND);
    if clients.pause.longest() < shortest {
        clients.pause = Delay::Fixed(shortest);
    }
    // With one key, the templates need not send it.
    if let (Some(&Value::Count(keys @ 2..)), false) = (clients.mix.get("keys"), scenario.freedom.states("clients.keys"))
    {
        clients.mix.set("keys", Value::Count(keys.max(KEYS)));
    }
}

impl Builder<'_> {
    pub(super) fn sample_value_size(&mut self, seed: Seed) {
        let is_due = seed.0 % LARGE_VALUE_INTERVAL == LARGE_VALUE_INTERVAL - 1;
        if is_due && self.value_size.is_none() && self.window <= LONGEST_WINDOW {
            self.value_size = largest_value(self.scenario).map(|largest| log_uniform(self.rng, MIN_SIZE, largest));
        }
    }

    /// Returns whether a member can be removed, and leave a cluster that still replicates.
    pub(super) fn may_change_members(&self) -> bool {
        self.model.commands.contains(&"reconfigure") && self.scenario.plan.nodes >= 3 && self.enables("commands")
    }

    /// Requests all nodes but one as the members, and later all of them. Returns when it does so.
    fn remove_and_add(&mut self, node: &str, start: Span, absence: Span) -> Span {
        // The second request must precede the heal, or `after` would miss a node.
        let back = (start + absence).min(scale(self.window, 95));
        if start < back {
            let first = NodeId::at(0).to_string();
            let request = |members: &str| fault("reconfigure", &[("node", &first), ("members", members)]);
            self.add([request(&format!("not({node})")).at(start), request("all").at(back)]);
        }
        back.max(start)
    }

    /// Removes a member and adds it again, mostly with another fault during one of the changes.
    pub(super) fn membership_change(&mut self, start: Span) -> Span {
        let node = if self.model.leaders && percent(self.rng, 30) { "leader".to_owned() } else { self.any_node() };
        let absence = self.units(50, 400);
        let back = self.remove_and_add(&node, start, absence);
        if percent(self.rng, 75) {
            let change = if percent(self.rng, 50) { start } else { back };
            let at = change + if percent(self.rng, 50) { self.short_delay() } else { self.units(10, 100) };
            let target = if percent(self.rng, 30) { node } else { self.leader_or_random().to_owned() };
            let (disturbance, _) = self.stop_or_stall(&target);
            self.add(disturbance.map(|disturbance| disturbance.at(at)));
        }
        back - start + self.unit
    }
}

/// A follower needs a snapshot that exceeds the buffers of a socket, and returns with a high term.
pub(super) fn large_snapshot(run: &mut Builder<'_>, _: &str, start: Span) {
    if let Some(size) = largest_value(run.scenario) {
        run.inject(&[(1, "isolate", &[])], "follower", start, ABSENCE);
        run.value_size = (!run.faults.is_empty()).then_some(size);
    }
}

/// Replaces the leader, and restarts the others meanwhile, which must remember their members.
pub(super) fn replaced_leader(run: &mut Builder<'_>, _: &str, start: Span) {
    if run.may_change_members() {
        let absence = run.unit.max(Span::secs(1)).times(4);
        run.make_room(start + absence.times(2));
        run.remove_and_add(if run.model.leaders { "leader" } else { "random" }, start, absence);
        run.timed(STOPS, "all", start + scale(absence, 50), Span::millis(100));
    }
}

/// A node is absent from the first write until after a failover, so that a leader which has never
/// heard from it must fill its empty log.
pub(super) fn late_member(run: &mut Builder<'_>, _: &str, start: Span) {
    if let Some(last) = exposed_nodes(run.scenario, "isolate").pop().filter(|_| elects_among_three(run.scenario)) {
        let failover = start + run.unit;
        // A node that is down from the start would keep the clients waiting for its readiness.
        run.inject(&[(1, "isolate", &[])], &last.to_string(), Span::ZERO, failover + run.unit.times(3));
        run.inject(&[(1, "kill", &[])], "leader", failover, Span::millis(100));
    }
}
