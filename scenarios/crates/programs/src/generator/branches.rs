//! Derives branches: runs that equal another one up to an event.

use serde::{Deserialize, Serialize};
use shaketable_core::scenario::Scenario;
use shaketable_core::scenario::auto::sample::percent;
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::rng::Seed;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::faults::{PlannedFault, Start};
use shaketable_sim::param::Value;

use super::builder::Builder;
use super::{AT_ONCE, append, earliest, is_operator_command, move_heal, nearest_window, shorten_heal};
use crate::keys::search::{reseeds, set_reseeds};

/// The longest fault window of a branch, in units.
const BRANCH_UNITS: u64 = 8;

/// An event at which a run leaves its parent.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct BranchPoint {
    pub(crate) at: Instant,
    /// The index of the event's machine, if it has one.
    pub(crate) machine: Option<usize>,
}

/// Returns the time by which the stalled syncs of a fault have completed.
fn end_of_stall(fault: &PlannedFault) -> Option<Instant> {
    let ("slow-disk", Some(Value::Delay(by))) = (fault.kind.name, fault.args.get("by")) else { return None };
    let latest_start = if let Start::At(at) = fault.start { at } else { fault.until };
    Some(latest_start + fault.lasting?.longest() + by.longest())
}

/// Returns the time before which a run of this scenario can have branches.
pub(crate) fn branch_window(scenario: &Scenario, run: &Scenario) -> Span {
    run.fault_window().min(nearest_window(scenario, run.fault_window()))
}

/// Returns a run that equals `parent`, a run of this scenario, up to an event. `salt` selects
/// all random choices after it.
pub(crate) fn branched(scenario: &Scenario, parent: Scenario, point: BranchPoint, salt: u64) -> Scenario {
    let (mut run, at) = (parent, point.at + AT_ONCE);
    // The remaining faults keep their indexes, and thus their random streams.
    run.plan.faults.retain(|fault| earliest(fault) < at);
    for pending in run.plan.faults.iter_mut().filter(|fault| !matches!(fault.start, Start::At(_))) {
        pending.until = pending.until.min(point.at);
    }
    let mut all = reseeds(&run.config);
    all.push((at, salt));
    set_reseeds(&mut run.config, &all);

    let rng = &mut Seed(salt).stream("branch");
    let start = at.since(Instant::ZERO);
    let mut builder = Builder::new(scenario, &run.config, rng);
    builder.scale_to_failover();
    builder.window = nearest_window(scenario, start + builder.unit.times(BRANCH_UNITS));
    let mut end = start;
    // Any fault may destroy the state that made the event rare, so half of the branches have
    // none.
    let has_faults = salt.is_multiple_of(2);
    if has_faults {
        let node = point.machine.filter(|machine| *machine < scenario.plan.nodes).map(NodeId::at);
        end = builder.aim(&node.map_or("random".to_owned(), |node| node.to_string()), start);
        end = end + builder.sample_audit(end);
    }
    if has_faults && percent(builder.rng, 30) {
        builder.overlap(end);
    } else {
        builder.window = builder.window.min(end + builder.units(100, 300));
    }
    let (window, mut faults) = builder.finish();
    let stalled_until = run.plan.faults.iter().filter_map(end_of_stall).max().unwrap_or(at);
    move_heal(&mut run, nearest_window(scenario, window.max(stalled_until.since(Instant::ZERO))));
    let stated = scenario.plan.faults.iter().filter(|fault| earliest(fault) >= at);
    faults.extend(stated.filter(|fault| (has_faults && percent(rng, 50)) || is_operator_command(fault)).cloned());
    append(&mut run, faults);
    shorten_heal(&mut run);
    run
}
