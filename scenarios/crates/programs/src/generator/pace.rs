//! The sizes of short runs, and the pace of their clients.

use shaketable_core::runtime::Driver;
use shaketable_core::scenario::Scenario;
use shaketable_core::scenario::auto::sample::scale;
use shaketable_sim::base::rng::Delay;
use shaketable_sim::base::time::Span;
use shaketable_sim::param::Value;

use super::uses_sockets;

/// The load and the length of some short runs.
pub(super) struct Size {
    /// Concurrent requests can cost much more than consecutive ones.
    clients: usize,
    /// The mean time between two requests of all clients together.
    interval: Span,
    /// With only one, a write that a fault has held up would hide any loss.
    keys: u64,
    /// The period of the faults. Failovers that need more time extend it.
    pub(super) window: Span,
}

pub(super) const SIZES: [Size; 4] = [
    Size { clients: 1, interval: Span::millis(280), keys: 2, window: Span::secs(4) },
    Size { clients: 2, interval: Span::millis(100), keys: 3, window: Span::secs(4) },
    Size { clients: 4, interval: Span::millis(30), keys: u64::MAX, window: Span::secs(6) },
    Size { clients: 4, interval: Span::millis(12), keys: u64::MAX, window: Span::secs(8) },
];

/// Clients must be able to read all keys in this time. The final reads have a deadline, and may
/// have to ask each node.
const READ_BACK_MILLIS: u64 = 600;

/// Returns whether the file leaves the pace of its clients open.
fn has_default_pace(scenario: &Scenario) -> bool {
    let paced = ["clients.pause", "clients.rate", "clients.loop", "clients.script"];
    scenario.runtime.driver() == Driver::Clients
        && uses_sockets(scenario)
        && !scenario.plan.clients.open
        && !paced.iter().any(|key| scenario.freedom.states(key))
}

/// Slows default clients down to the pace of a size.
pub(super) fn slow_clients(scenario: &mut Scenario, size: usize) {
    if !has_default_pace(scenario) {
        return;
    }
    let (size, clients) = (&SIZES[size], &mut scenario.plan.clients);
    if !scenario.freedom.states("clients.count") {
        clients.count = clients.count.min(size.clients);
    }
    let mut interval = size.interval;
    if let Some(&Value::Count(mut keys)) = clients.mix.get("keys") {
        // Other workloads may need several keys in one operation.
        if ["kv", "register"].contains(&clients.workload) && !scenario.freedom.states("clients.keys") {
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
