//! Measures how long a cluster of programs takes to replace a failed node.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use shaketable_core::guard;
use shaketable_core::runtime::Driver;
use shaketable_core::runtime::executions::{Purpose, cost_of};
use shaketable_core::scenario::Scenario;
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::Span;
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::Run;
use shaketable_sim::spec::Spec;
use shaketable_sim::spec::history::{Operation, Outcome};

use super::builder::{after, planned};
use super::pace::slow_clients;
use super::{exposed_nodes, has_services, move_heal, uses_sockets};

/// A shorter interruption is the latency of a request, and no timeout.
const SHORTEST: Span = Span::millis(50);

/// The times that successive measurements allow. Most clusters need only the first, short run.
const LIMITS: [Span; 2] = [Span::secs(3), Span::secs(20)];

/// The time for a restart and some work, if no failover time is known.
const UNIT: Span = Span::millis(500);
const SERVICE_UNIT: Span = Span::millis(900);

/// The number of nodes that fail in turn if no log pattern names the leader.
const MAX_CANDIDATES: usize = 5;

/// Returns the failover time, if the cluster has one. The first call measures it with a fixed
/// seed, so a generated run still depends only on its scenario, its seed and the binaries.
pub(super) fn failover_time(scenario: &Scenario) -> Option<Span> {
    *scenario.freedom.failover.get_or_init(|| {
        if !can_fail_over(scenario) {
            return None;
        }
        // On another thread, the observers and the snapshots of the caller's run do not see it.
        thread::scope(|scope| {
            let spawned = thread::Builder::new().stack_size(guard::STACK).spawn_scoped(scope, || measure(scenario));
            let joined = spawned.unwrap_or_else(|error| guard::cannot_start_thread(&error)).join();
            joined.unwrap_or_else(|panic| std::panic::resume_unwind(panic))
        })
    })
}

/// Returns the time that the system needs to serve again after a stop.
pub(super) fn recovery_unit(scenario: &Scenario) -> Span {
    failover_time(scenario).unwrap_or(if has_services(scenario) { SERVICE_UNIT } else { UNIT })
}

fn can_fail_over(scenario: &Scenario) -> bool {
    exposed_nodes(scenario, "pause").len() >= 2 && uses_sockets(scenario)
}

/// Returns whether the first generated run would measure the failover time.
pub(crate) fn needs_failover_time(scenario: &Scenario) -> bool {
    can_fail_over(scenario) && scenario.freedom.failover.get().is_none()
}

/// Measures the failover time on the calling thread, unless the flag is set before the end.
pub(crate) fn measure_failover(scenario: &Scenario, cancellation: &Arc<AtomicBool>) {
    let mut measured = None;
    scenario.runtime.cancellable(Arc::clone(cancellation), &mut || measured = measure(scenario));
    if !cancellation.load(Ordering::Relaxed) {
        scenario.freedom.failover.get_or_init(|| measured);
    }
}

fn measure(scenario: &Scenario) -> Option<Span> {
    let failover = if scenario.fault_model().leaders {
        LIMITS.into_iter().find_map(|limit| time_to_election(scenario, limit))
    } else {
        time_to_write(scenario)
    };
    failover.filter(|failover| *failover >= SHORTEST)
}

/// Pauses the first leader, and returns the time until another node logs that it leads.
fn time_to_election(scenario: &Scenario, limit: Span) -> Option<Span> {
    const SETTLING: Span = Span::millis(200);
    let failure = after("leader", Span::ZERO, SETTLING, planned("pause", "it", &[])?);
    // This fault has no effect. Its injections record the times of the elections.
    let marker = planned("slow-disk", "all", &[("by", "0s")])?.lasting(Span::nanos(1), Span::nanos(1));
    let mut marker = after("leader", Span::ZERO, Span::ZERO, marker);
    marker.times = u32::MAX;
    let mut trial = scenario.clone();
    trial.plan.faults = vec![failure, marker];
    slow_clients(&mut trial, 0);
    let run = run_until(trial, limit.times(2));
    let failed = run.applied.iter().position(|fault| fault.kind == "pause")?;
    let elected = run.applied.get(failed + 1)?;
    Some(elected.at.since(run.applied[failed].at))
}

/// Kills the nodes in turn, and returns the longest time until a new write succeeded.
fn time_to_write(scenario: &Scenario) -> Option<Span> {
    const GAP: Span = Span::secs(1);
    if scenario.runtime.driver() != Driver::Clients || scenario.plan.nodes < 3 {
        return None;
    }
    let mut trial = scenario.clone();
    trial.plan.faults.clear();
    // The pauses of the slowest clients would be as long as many failovers.
    slow_clients(&mut trial, 1);
    let mut start = GAP.times(2);
    for node in NodeId::all(scenario.plan.nodes).take(MAX_CANDIDATES) {
        let kill = planned("kill", &node.to_string(), &[])?;
        trial.plan.faults.push(kill.lasting(LIMITS[0], LIMITS[0]).at(start));
        start = start + LIMITS[0] + GAP;
    }
    // The last restart would show nothing.
    let run = run_until(trial, start - GAP - SHORTEST);
    let writes = run.history.iter().filter(|operation| !AnyService::is_read(&operation.op));
    let successes = writes.filter_map(|write| match write.outcome {
        Outcome::Ok { returned, .. } => Some((write.invoked.at, returned.at)),
        Outcome::Failed | Outcome::Unknown => None,
    });
    let interruptions = run.applied.iter().filter_map(|kill| {
        let later = successes.clone().filter(|(invoked, _)| *invoked > kill.at);
        let resumed = later.map(|(_, returned)| returned).min()?;
        // Clients that have merely paused show no interruption.
        let is_held_up = |operation: &Operation<AnyService>| match operation.outcome {
            Outcome::Ok { returned, .. } => returned.at.since(operation.invoked.at) >= SHORTEST,
            Outcome::Failed | Outcome::Unknown => true,
        };
        let mut during = run.history.iter().filter(|operation| (kill.at..resumed).contains(&operation.invoked.at));
        during.any(is_held_up).then(|| resumed.since(kill.at))
    });
    // A longer interruption has ended with the node's return.
    interruptions.filter(|interruption| *interruption < LIMITS[0]).max()
}

fn run_until(mut scenario: Scenario, end: Span) -> Run<AnyService> {
    // Only test commands need a heal, and nothing after it is measured.
    if matches!(scenario.runtime.driver(), Driver::Commands(_)) {
        move_heal(&mut scenario, end);
    } else {
        (scenario.plan.heal, scenario.plan.duration) = (None, end);
    }
    scenario.plan.states = false;
    let run = scenario.runtime.execute(scenario.protocol, &scenario.setting(None, Seed(0)), None, None);
    Purpose::Setup.charge(1, cost_of(&run));
    run
}
