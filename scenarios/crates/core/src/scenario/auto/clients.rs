//! Samples the clients of a generated run, and their workload.

use shaketable_sim::base::rng::{Delay, Seed, Stream};
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::param::{Args, Param, Shape, Value};
use shaketable_sim::plan::Plan;
use shaketable_sim::protocol::{Mode, WorkloadType, shipped_workloads};

use super::sample::{log_uniform, multiple, percent, weighted};
use super::values::{choose, value};
use crate::scenario::Scenario;

/// The most keys that a sampled workload has.
pub(super) const MOST_KEYS: u64 = 100;

/// Attempts to sample parameters of one workload that the protocol accepts.
const ATTEMPTS: u32 = 12;

/// An access pattern. Each needs several parameters to agree, which independent samples seldom do.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Pattern {
    Mixed,
    /// Many clients poll one key, so a read falls into even a brief window of staleness.
    HotReads,
    /// Clients write many keys, so no later write repairs a lost one.
    ColdWrites,
    /// Clients write one or two keys, so their operations conflict.
    HotWrites,
    /// Clients only read, so replicas differ in their epochs and not in their data.
    ReadOnly,
}

pub(super) fn sample(run: &mut Scenario, mode: Option<Mode>, has_churn: bool, timeout: Span, rng: &mut Stream) {
    if run.script.is_some() {
        return;
    }
    let pattern = match run.plan.heal {
        Some(_) => weighted(rng, &[(5, Pattern::Mixed), (4, Pattern::ColdWrites), (1, Pattern::ReadOnly)]),
        // A short run has few operations, which must meet on the same keys.
        None if has_churn => weighted(rng, &[(2, Pattern::Mixed), (4, Pattern::HotReads), (3, Pattern::HotWrites)]),
        None => weighted(
            rng,
            &[(11, Pattern::Mixed), (3, Pattern::HotReads), (4, Pattern::ColdWrites), (3, Pattern::HotWrites)],
        ),
    };
    let before = run.plan.clients.clone();
    pacing(run, pattern, timeout, rng);
    if !run.misfits(&run.config, &run.plan).is_empty() {
        run.plan.clients = before;
    }
    workload(run, pattern, mode, rng);
    // A separate stream, so that the other runs are the same with and without this step.
    skew_and_size(run, &mut Seed(rng.clone().next()).stream("skew and size"));
}

/// Gives some runs popular keys, and some large values.
fn skew_and_size(run: &mut Scenario, rng: &mut Stream) {
    let (freedom, clients) = (&run.freedom, &mut run.plan.clients);
    let has_skew = run.workload.params.iter().any(is_skew) && clients.keys() > 3;
    if percent(rng, 20) && has_skew && freedom.may_sample("clients", "skew") {
        clients.mix.set("skew", Value::Decimal(rng.between(5, 20) * 100));
    }
    // Large values could overload a capacity that the file limits.
    let is_limited = freedom.states("fault") || run.plan.network.bandwidth.is_some();
    let is_hidden = run.workload.params.iter().any(|param| param.name == "value-size");
    let is_free = freedom.may_sample("clients", "value-size") && !is_limited && !is_hidden;
    if percent(rng, 5) && is_free && run.workload.has_values() {
        clients.value_size = Some(log_uniform(rng, 64, 4_096));
    }
}

fn is_skew(param: &Param) -> bool {
    param.name == "skew" && matches!(param.shape, Shape::Decimal(..))
}

/// Lets most runs have idle clients, so that the fault `client-request` decides when they act.
pub(super) fn await_requests(run: &mut Scenario, timeout: Span, rng: &mut Stream) {
    let is_free = ["pause", "count"].iter().all(|key| run.freedom.may_sample("clients", key));
    if is_free && run.script.is_none() && !run.plan.clients.open && !run.freedom.states("fault") && percent(rng, 75) {
        let before = run.plan.clients.clone();
        (run.plan.clients.pause, run.plan.clients.count) = (Delay::Uniform(Span::ZERO, timeout.times(12)), 12);
        if !run.misfits(&run.config, &run.plan).is_empty() {
            run.plan.clients = before;
        }
    }
}

/// Samples the number of clients and their timing.
fn pacing(run: &mut Scenario, pattern: Pattern, timeout: Span, rng: &mut Stream) {
    let (freedom, heal, clients) = (&run.freedom, run.plan.heal, &mut run.plan.clients);
    let is_hot = pattern == Pattern::HotReads;
    // Faults in the file may name any of the default clients.
    if freedom.may_sample("clients", "count") && !freedom.states("fault") && clients.rate.is_none() {
        clients.count = if is_hot { 8 } else { weighted(rng, &[(1, 1), (3, 2), (3, 3), (3, 4), (2, 6)]) };
        // Liveness cannot be required of an overloaded cluster.
        clients.count = clients.count.min(if heal.is_some() { 4 } else { 8 });
    }
    if freedom.may_sample("clients", "pause") && !clients.open {
        let (low, high) = if heal.is_some() {
            (20, 120)
        } else if is_hot {
            (8, 40)
        } else {
            (3, 150)
        };
        clients.pause = Delay::Uniform(Span::ZERO, multiple(rng, timeout, low, high));
    }
    if heal.is_none() && freedom.may_sample("clients", "timeout") && freedom.may_sample("clients", "give-up") {
        clients.timeout = multiple(rng, timeout, 12, 200);
        clients.give_up = multiple(rng, clients.timeout, 150, 1_200);
        // A retry would hide a rejected operation that took effect.
        if freedom.may_sample("clients", "on-rejection") && percent(rng, 20) {
            clients.timeout = multiple(rng, timeout, 100, 600);
            clients.give_up = clients.timeout;
            clients.gives_up_on_rejection = Some(true);
        }
    }
    // Without further writes, only the protocol's own repair can bring replicas up to date.
    if let Some(heal) = heal.filter(|_| freedom.leaves_timing() && percent(rng, 50)) {
        let faulty = heal.at.since(Instant::ZERO);
        clients.until = Some(Instant::ZERO + multiple(rng, faulty, 50, 100));
        // Pending operations must end before replicas are compared.
        run.plan.duration = run.plan.duration + clients.give_up + clients.timeout;
    }
}

/// Samples a workload that the protocol serves, and its parameters.
fn workload(run: &mut Scenario, pattern: Pattern, mode: Option<Mode>, rng: &mut Stream) {
    let usual = run.workload;
    let is_free = |key| run.freedom.may_sample("clients", key);
    let may_switch = is_free("workload")
        && usual.params.iter().all(|param| is_free(param.name))
        && !["check.level", "check.model", "check.isolation"].iter().any(|key| run.freedom.states(key));
    // Other levels apply only to some workloads, and only to some of their operations.
    let level = run.plan.level();
    if run.plan.model().is_some() || level.is_some_and(|level| !["eventual", "ordered-sequential"].contains(&level)) {
        return;
    }
    let is_candidate = |workload: &&'static WorkloadType| {
        (may_switch || workload.name == usual.name)
            && (level.is_none() || workload.history_check() == usual.history_check())
            && run.protocol.serves(workload)
    };
    let mut candidates: Vec<_> =
        run.protocol.workloads.iter().chain(shipped_workloads()).filter(is_candidate).collect();
    rng.shuffle(&mut candidates);
    let of_mode = |workload: &WorkloadType| mode.and_then(|mode| mode.workload_values(workload.params));
    // The mode's workloads come first. The file may exclude them all.
    let (suited, others): (Vec<_>, Vec<_>) = candidates.into_iter().partition(|workload| of_mode(workload).is_some());
    for workload in suited.into_iter().chain(others) {
        let of_mode = of_mode(workload).unwrap_or_default();
        for _ in 0..ATTEMPTS {
            let mut args = workload_args(workload, pattern, run.plan.heal.is_some(), rng);
            choose(&mut args, &of_mode, rng);
            for param in usual.params.iter().filter(|param| !is_free(param.name)) {
                run.plan.clients.mix.get(param.name).into_iter().for_each(|own| args.set(param.name, own.clone()));
            }
            let total: u64 = workload.weights().map(|param| args.count(param.name)).sum();
            let plan = with_workload(run, workload, &args);
            if total <= 100 && run.protocol.misfits(&run.config, &plan, (workload, None)).is_empty() {
                (run.plan, run.workload) = (plan, workload);
                return;
            }
        }
    }
}

fn workload_args(workload: &WorkloadType, pattern: Pattern, heals: bool, rng: &mut Stream) -> Args {
    let mut args = Args::defaults(workload.params);
    for param in workload.params.iter().filter(|param| !is_skew(param)) {
        let is_weight = workload.weights().any(|weight| weight.name == param.name);
        let count = match (pattern, param.name, param.shape) {
            (Pattern::HotReads, "keys", Shape::Count(low, _)) => low.max(1),
            (Pattern::HotReads, "reads", _) if is_weight => rng.between(85, 97),
            (Pattern::HotReads, ..) if is_weight => 0,
            (Pattern::HotWrites, "keys", Shape::Count(low, high)) => rng.between(1, 2).clamp(low, high),
            (Pattern::HotWrites, "reads", _) if is_weight => rng.between(0, 30),
            (Pattern::ReadOnly, "reads", _) if is_weight => 100,
            (Pattern::ReadOnly, ..) if is_weight => 0,
            (Pattern::ColdWrites, "keys", Shape::Count(low, high)) => log_uniform(rng, 8, MOST_KEYS).clamp(low, high),
            (Pattern::ColdWrites, "reads", _) if is_weight => rng.between(0, 20),
            _ if percent(rng, 50) => continue,
            _ if is_weight => weighted(rng, &[(3, 0), (2, 15), (3, 40), (1, 80), (1, 100)]),
            // Much smaller values can multiply the keys, and so the time that recovery takes.
            (_, _, Shape::Count(low, high)) if heals && param.name != "keys" => {
                let Some(&Value::Count(usual)) = args.get(param.name) else { continue };
                log_uniform(rng, usual / 2, usual.saturating_mul(2)).clamp(low, high)
            }
            _ => {
                let sampled = value(param, None, &args, Span::secs(1), true, rng);
                sampled.into_iter().for_each(|sampled| args.set(param.name, sampled));
                continue;
            }
        };
        args.set(param.name, Value::Count(count));
    }
    args
}

fn with_workload(run: &Scenario, workload: &'static WorkloadType, args: &Args) -> Plan {
    let mut plan = run.plan.clone();
    (plan.clients.workload, plan.clients.mix) = (workload.name, args.clone());
    plan
}
