//! Writes a plan as the sections of a scenario file: network, disk, clock, clients, heal.

use shaketable_sim::param::{Args, Value};
use shaketable_sim::plan::guarantee::{CHECK_KEYS, CLIENT_KEYS, EVENTUAL};
use shaketable_sim::plan::long_runs::{self, BOUNDED, LONG_RUNS, UNBOUNDED};
use shaketable_sim::plan::safeguards::{self, ASSIGNMENT, ROUND_ROBIN};
use shaketable_sim::plan::{CheckPlan, ClientPlan, ClockPlan, DiskPlan, Heal, LIMITS, Limits, NetworkPlan, Plan};
use shaketable_sim::time::{Instant, Span};

use crate::guard::HostLimits;
use crate::programs::keys::CLIENT_COMMAND;
use crate::scenario::Scenario;
use crate::scenario::tables::RESTORE_QUORUM;

/// Returns an instant as files write it: the time since the start of the run.
pub(super) fn since_start(at: Instant) -> Span {
    at.since(Instant::ZERO)
}

/// Returns the keys of each section that give this plan. The plans are destructured without `..`,
/// so that the compiler reports a new field that is missing here.
pub(super) fn sections(scenario: &Scenario, keeps_workload: bool) -> Vec<(&'static str, Args)> {
    let (plan, scripted) = (&scenario.plan, scenario.script.is_some());
    let Plan {
        nodes: _,
        duration: _,
        network,
        disk,
        clock,
        clients,
        faults,
        heal,
        restores_quorum,
        check,
        limits,
        states: _,
        fork: _,
    } = plan;
    let mut sections = vec![
        ("network", network_args(network)),
        ("disk", disk_args(disk)),
        ("clock", clock_args(clock)),
        ("clients", client_args(clients, scripted && !keeps_workload && !scenario.protocol.hosted)),
    ];
    let mut heal_keys = heal.as_ref().map(heal_args);
    if let Some(keys) = heal_keys.as_mut().filter(|_| !restores_quorum || faults.iter().any(|it| it.permanent)) {
        keys.set(RESTORE_QUORUM, Value::Flag(*restores_quorum));
    }
    sections.extend(heal_keys.map(|keys| ("heal", keys)));
    // A file has either a level or `linearizable`, which disables the check of any level.
    let has_level = plan.level().is_some_and(|level| check.linearizable || level == EVENTUAL);
    let mut check = check_args(check);
    if has_level {
        check.remove("linearizable");
    }
    let of_level = ["level", "model", "sessions"];
    for (key, name) in CHECK_KEYS.into_iter().filter(|(key, _)| has_level || !of_level.contains(key)) {
        clients.mix.get(name).into_iter().for_each(|value| check.set(key, value.clone()));
    }
    let mut limits = limit_args(limits);
    if !long_runs::is_bounded(&clients.mix) {
        limits.set(long_runs::KEY, Value::Choice(UNBOUNDED));
    } else if plan.may_reach_bounds(scripted) {
        limits.set(long_runs::KEY, Value::Choice(BOUNDED));
    }
    sections.extend([("check", check), ("limits", limits)]);
    for (section, args) in &mut sections {
        for key in safeguards::KEYS.iter().filter(|key| key.section == *section) {
            clients.mix.get(key.stored).into_iter().for_each(|value| args.set(key.name, value.clone()));
        }
        let bound = plan.extend_to().and(plan.recovery_bound(scenario.protocol.hosted));
        if let Some((heal, bound)) = heal.zip(bound).filter(|_| *section == safeguards::EXTEND_TO.section) {
            args.set(safeguards::EXTEND_TO.name, Value::Span(bound));
            // A stated `within` must not exceed the bound. It defaults to the rest of the run.
            if bound < heal.within && heal.at + heal.within == Instant::ZERO + plan.duration {
                args.remove("within");
            }
        }
    }
    sections
}

pub(super) fn network_args(plan: &NetworkPlan) -> Args {
    let NetworkPlan { delay, client_delay, loss, duplicate, reorder, fifo } = plan;
    Args::new(vec![
        ("delay", Value::Delay(*delay)),
        ("client-delay", Value::Delay(*client_delay)),
        ("loss", Value::Odds(*loss)),
        ("duplicate", Value::Odds(*duplicate)),
        ("reorder", Value::Odds(*reorder)),
        ("order", Value::Choice(if *fifo { "fifo" } else { "any" })),
    ])
}

fn disk_args(plan: &DiskPlan) -> Args {
    let DiskPlan { sync, restart } = plan;
    Args::new(vec![("sync", Value::Delay(*sync)), ("restart", Value::Spans(restart.0, restart.1))])
}

fn clock_args(plan: &ClockPlan) -> Args {
    let ClockPlan { offset, drift } = plan;
    Args::new(vec![("offset", Value::Shifts(offset.0, offset.1)), ("drift", Value::Odds(*drift))])
}

fn client_args(plan: &ClientPlan, scripted: bool) -> Args {
    let ClientPlan { count, start, pause, open, timeout, give_up, workload, mix, script: _ } = plan;
    let mut args = Args::new(vec![
        ("count", Value::Count(*count as u64)),
        ("start", Value::Span(since_start(*start))),
        ("loop", Value::Choice(if *open { "open" } else { "closed" })),
        ("pause", Value::Delay(*pause)),
        ("timeout", Value::Span(*timeout)),
        ("give-up", Value::Span(*give_up)),
        ("workload", Value::Text((*workload).to_owned())),
    ]);
    let of_clients = |name: &str| name != LONG_RUNS && CHECK_KEYS.iter().all(|(_, stored)| *stored != name);
    for (name, value) in mix.iter().filter(|(name, _)| of_clients(name) && !safeguards::is_stored(name)) {
        let common = CLIENT_KEYS.iter().find(|(_, stored)| *stored == name);
        args.set(common.map_or(name, |(key, _)| key), value.clone());
    }
    if *open {
        // A saved case has another default.
        args.set(ASSIGNMENT.name, Value::Choice(ROUND_ROBIN));
    }
    if scripted {
        // The script replaces the parameters for drawing operations.
        ["loop", "pause"]
            .into_iter()
            .chain(mix.iter().map(|(name, _)| name))
            .filter(|name| *name != CLIENT_COMMAND)
            .for_each(|name| args.remove(name));
    }
    args
}

pub(super) fn heal_args(plan: &Heal) -> Args {
    let Heal { at, within } = plan;
    Args::new(vec![("at", Value::Span(since_start(*at))), ("within", Value::Span(*within))])
}

fn check_args(plan: &CheckPlan) -> Args {
    let CheckPlan { linearizable, at_once, invariants, states, bytes } = plan;
    let invariants = match invariants.as_deref() {
        None => vec!["all".to_owned()],
        Some([]) => vec!["none".to_owned()],
        Some(names) => names.to_vec(),
    };
    Args::new(vec![
        ("linearizable", Value::Flag(*linearizable)),
        ("at-once", Value::Flag(*at_once)),
        ("invariants", Value::Names(invariants)),
        ("states", Value::Count(*states)),
        ("bytes", Value::Count(*bytes)),
    ])
}

/// These do not determine a run, so their defaults are left out.
pub(super) fn host_limit_args(HostLimits { compute, memory_mib }: HostLimits) -> Args {
    let defaults = Args::defaults(LIMITS);
    let values = [("compute", Value::Span(compute)), ("memory-mib", Value::Count(memory_mib))];
    Args::new(values.into_iter().filter(|(name, value)| defaults.get(name) != Some(value)).collect())
}

fn limit_args(plan: &Limits) -> Args {
    let Limits { events, pending, instant } = plan;
    Args::new(vec![
        ("events", Value::Count(*events)),
        ("pending", Value::Count(*pending)),
        ("instant", Value::Count(*instant)),
    ])
}
