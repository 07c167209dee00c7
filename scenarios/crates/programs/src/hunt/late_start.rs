//! Finds servers that begin to serve only after the heal, even without faults. Every fault would
//! meet them before they have any data to lose.

use shaketable_core::runtime::Driver;
use shaketable_core::scenario::Scenario;
use shaketable_sim::base::time::Instant;
use shaketable_sim::protocol::AnyService;
use shaketable_sim::result::Run;
use shaketable_sim::result::remark::Remark;
use shaketable_sim::spec::history::{Operation, Outcome};

const REMEDY: &str =
    "raise `duration`, or write `start = \"ready\"` in [program] and a `ready` pattern in [program.log]";

/// Returns the gap that a run without faults shows, if it has one.
pub(super) fn gap(scenario: &Scenario, run: &Run<AnyService>) -> Option<Remark> {
    let heal = scenario.plan.heal?.at;
    let first = match scenario.runtime.driver() {
        // A script or a late `start` may leave the faults without load on purpose.
        Driver::Clients if scenario.script.is_some() || scenario.plan.clients.start >= heal => None,
        Driver::Clients => run.history.iter().filter_map(success).min(),
        Driver::Commands(_) | Driver::Programs => run.diagnosis.first_response.filter(|_| is_kept_waiting(run, heal)),
    };
    let first = first.filter(|first| *first >= heal)?;
    let reason = format!("faults under load, because they end at {heal}, and the first response comes at {first}");
    Some(Remark::decisive_gap("late-start", &reason, REMEDY))
}

fn success(operation: &Operation<AnyService>) -> Option<Instant> {
    if let Outcome::Ok { returned, .. } = operation.outcome { Some(returned.at) } else { None }
}

/// Returns whether a test command runs at the heal while the servers are idle. Its requests may
/// need no response, but the servers would then still change their disks after their start.
fn is_kept_waiting(run: &Run<AnyService>, heal: Instant) -> bool {
    let is_running =
        |command: &Operation<AnyService>| command.invoked.at < heal && success(command).is_none_or(|end| end >= heal);
    run.history.iter().any(is_running)
        && run.diagnosis.site_visits.iter().all(|visit| visit.at.as_nanos() < heal.as_nanos() / 2)
}
