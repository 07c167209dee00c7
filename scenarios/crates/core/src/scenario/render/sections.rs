//! Writes a plan as the sections of a scenario file.

use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::param::{Args, Value};
use shaketable_sim::plan::{Heal, LIMITS};

use crate::guard::HostLimits;
use crate::scenario::Scenario;

/// Returns an instant as files write it: the time since the start of the run.
pub(super) fn since_start(at: Instant) -> Span {
    at.since(Instant::ZERO)
}

/// Returns the keys of each section that give the plan of this scenario.
pub(super) fn sections(scenario: &Scenario, keeps_workload: bool) -> Vec<(&'static str, Args)> {
    let (plan, scripted, hosted) = (&scenario.plan, scenario.script.is_some(), scenario.protocol.hosted);
    let mut sections = vec![
        ("network", plan.network.to_args()),
        ("disk", plan.disk.to_args()),
        ("clock", plan.clock.to_args()),
        ("clients", plan.clients.to_args(!scripted || keeps_workload || hosted)),
    ];
    sections.extend(plan.heal_args(hosted).map(|keys| ("heal", keys)));
    sections
        .extend([("check", plan.check.to_args()), ("limits", plan.limits.to_args(plan.may_reach_bounds(scripted)))]);
    sections
}

pub(super) fn heal_times(heal: &Heal) -> Args {
    Args::new(vec![("at", Value::Span(since_start(heal.at))), ("within", Value::Span(heal.within))])
}

/// These do not determine a run, so their defaults are left out.
pub(super) fn host_limit_args(HostLimits { compute, memory_mib }: HostLimits) -> Args {
    let defaults = Args::defaults(LIMITS);
    let values = [("compute", Value::Span(compute)), ("memory-mib", Value::Count(memory_mib))];
    Args::new(values.into_iter().filter(|(name, value)| defaults.get(name) != Some(value)).collect())
}
